// Creates an on-disk log, without a node, for the `log` benchmark.

import { createContent } from '../../src/core/protocol/content.js';
import { joinOrigin } from '../../src/core/protocol/epoch.js';
import { PLAIN_MODE } from '../../src/core/protocol/node-mode.js';
import { rumor } from '../../src/core/protocol/packet.js';
import { openLogDirectory } from '../../src/node/storage/log/directory-disk.js';
import { LogStore } from '../../src/node/storage/log/log-store.js';
import type { StoredEntry } from '../../src/node/storage/log/records.js';
import { encodeClusterName } from '../../src/wire/cluster-name.js';
import { handleRequests } from '../harness/handle-requests.js';

const CONTENT = createContent('x'.repeat(150));
/** Number of origins in a generated log. */
const ORIGINS = 1_000;
const EPOCH = '0123456789abcdef';

handleRequests({ fill });

/** Creates a log of the default mode that contains `messages` messages. */
async function fill({ messages, directory }: { readonly messages: number; readonly directory: string }): Promise<void> {
  const store = openLog(directory);
  store.setMetadata('cluster', encodeClusterName(PLAIN_MODE));
  for (let at = 0; at < messages; at++) {
    store.append(message(joinOrigin(`node ${at % ORIGINS}`, EPOCH), Math.floor(at / ORIGINS) + 1));
    if (at % 10_000 !== 9_999) continue;
    store.flush();
    await waitUntilDurable(store);
  }
  await close(store);
}

function openLog(directory: string): LogStore {
  const options = { sync: 'always', retention: {}, now: Date.now, random: () => 7 } as const;
  return new LogStore(openLogDirectory(directory), options);
}

function message(origin: string, id: number): StoredEntry {
  return {
    kind: 'message',
    message: rumor(origin, id, CONTENT),
    receivedFrom: '127.0.0.1:5000',
    at: Date.now(),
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
