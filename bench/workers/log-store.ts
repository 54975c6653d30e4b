// Exercises the on-disk log, without a node, for the `log` benchmark.

import { fdatasync, openSync, write } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { openLogDirectory } from '../../src/node/storage/log/directory-disk.js';
import { type LogStore, openLogStore } from '../../src/node/storage/log/log-store.js';
import type { StoredMessage } from '../../src/node/storage/log/records.js';
import { LogRestorer } from '../../src/node/storage/open-node-storage.js';
import { handleRequests } from '../harness/handle-requests.js';

interface LogLocation {
  readonly directory: string;
}

interface Load extends LogLocation {
  readonly writers: number;
  readonly ms: number;
}

const TEXT = 'x'.repeat(150);
/** Number of origins in a generated log. */
const ORIGINS = 1_000;

handleRequests({ append, bare, fill, open });

/** Runs concurrent writers, each of which waits until its previous message is durable. Returns messages per second. */
async function append({ writers, ms, directory }: Load): Promise<{ readonly rate: number }> {
  const { store } = openLog(directory);
  let isFlushing = false;
  let appended = 0;
  const start = performance.now();
  const flush = (): void => {
    isFlushing = false;
    store.flush();
  };
  const runWriter = async (origin: string): Promise<void> => {
    for (let id = 1; performance.now() - start < ms; id++) {
      store.append(message(origin, id));
      if (!isFlushing) setImmediate(flush);
      isFlushing = true;
      await waitUntilDurable(store);
      appended++;
    }
  };
  await Promise.all(Array.from({ length: writers }, (_, writer) => runWriter(`writer ${writer}`)));
  const seconds = (performance.now() - start) / 1_000;
  await close(store);
  return { rate: appended / seconds };
}

/** The baseline for `append`. Writes and syncs the same number of payload bytes in a plain loop. */
async function bare({ writers, ms, directory }: Load): Promise<{ readonly rate: number }> {
  const [writeBytes, sync] = [promisify(write), promisify(fdatasync)];
  const fd = openSync(join(directory, 'bare'), 'w');
  const bytes = Buffer.alloc(writers * TEXT.length, TEXT);
  const start = performance.now();
  let rounds = 0;
  for (; performance.now() - start < ms; rounds++) {
    await writeBytes(fd, bytes, 0, bytes.length, rounds * bytes.length);
    await sync(fd);
  }
  return { rate: (rounds * writers * 1_000) / (performance.now() - start) };
}

/** Creates a log that contains `messages` messages. */
async function fill({ messages, directory }: LogLocation & { readonly messages: number }): Promise<void> {
  const { store } = openLog(directory);
  for (let at = 0; at < messages; at++) {
    store.append(message(`node ${at % ORIGINS}`, Math.floor(at / ORIGINS) + 1));
    if (at % 10_000 !== 9_999) continue;
    store.flush();
    await waitUntilDurable(store);
  }
  await close(store);
}

/** Opens the log that `fill` created. Returns the elapsed time and the number of restored messages. */
async function open({ directory }: LogLocation): Promise<{ readonly seconds: number; readonly messages: number }> {
  const start = performance.now();
  const { store, messages } = openLog(directory);
  const seconds = (performance.now() - start) / 1_000;
  await close(store);
  return { seconds, messages };
}

/** Opens the log in `directory`. `messages` is the number of messages that a node would restore from it. */
function openLog(directory: string): { readonly store: LogStore; readonly messages: number } {
  const restorer = new LogRestorer(() => ({ host: '127.0.0.1', port: 5_000 }), { fromWall: (at) => at });
  const options = { sync: 'always', retention: {}, now: Date.now, random: () => 7 } as const;
  const store = openLogStore(openLogDirectory(directory), options, restorer);
  return { store, messages: restorer.entries.end - restorer.entries.start };
}

function message(origin: string, id: number): StoredMessage {
  return {
    kind: 'rumor',
    origin,
    id,
    text: TEXT,
    destination: undefined,
    receivedFrom: '127.0.0.1:5000',
    at: Date.now(),
    raw: undefined,
  };
}

function waitUntilDurable(store: LogStore): Promise<void> {
  return new Promise((resolve, reject) =>
    store.whenSaved((error) => (error === undefined ? resolve() : reject(error))),
  );
}

function close(store: LogStore): Promise<void> {
  return new Promise((resolve, reject) => store.close((error) => (error === undefined ? resolve() : reject(error))));
}
