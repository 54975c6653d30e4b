// The messages of the large-log check: a generated history, and a check of what one reader receives.

import { randomInt } from 'node:crypto';
import { promisify } from 'node:util';
import { joinOrigin } from '../../../src/core/protocol/epoch.js';
import { rumor } from '../../../src/core/protocol/packet.js';
import type { NodeMessage } from '../../../src/gen/peerster/v1/node.js';
import { openLogDirectory } from '../../../src/node/storage/log/directory-disk.js';
import { LogStore } from '../../../src/node/storage/log/log-store.js';

const ORIGINS = 200;
export const MESSAGE_BYTES = 8_000;
const EPOCH = '00000000000000aa';
/** The generated messages are two weeks old, so their origins have ended. */
const PUBLISHED_AT = Date.now() - 14 * 86_400_000;
const MESSAGES_PER_WRITE = 500;

/** Writes a log of `count` messages, which the origins have published in turn. */
export async function generateLog(directory: string, count: number): Promise<void> {
  const options = { sync: 'always', retention: {}, now: Date.now, random: () => randomInt(2 ** 32) } as const;
  const store = new LogStore(openLogDirectory(directory), options);
  for (let index = 0; index < count; index++) {
    const [name, id, at] = [`writer-${index % ORIGINS}`, Math.floor(index / ORIGINS) + 1, PUBLISHED_AT + index];
    const cluster = { publishedAt: at, requestId: '', requestIndex: 0, previous: undefined };
    const message = rumor(joinOrigin(name, EPOCH), id, createPayload(name, id), undefined, cluster);
    store.append({ kind: 'message', message, receivedFrom: '127.0.0.1:5000', at });
    if (index % MESSAGES_PER_WRITE > 0) continue;
    store.flush();
    await promisify(store.whenSaved.bind(store))();
  }
  await promisify(store.close.bind(store))();
}

function createPayload(origin: string, id: number): string {
  return `${origin}:${id} `.padEnd(MESSAGE_BYTES, '.');
}

/** Checks that a reader receives a log from its beginning, in order, without gaps, duplicates or altered payloads. */
export class ReadTrace {
  resumeToken = '';
  generatedCount = 0;
  /** The payloads of the messages that clients have published during the check. */
  readonly published = new Set<string>();
  private readonly lastIds = new Map<string, number>();

  /** Throws if the message is not the expected one. */
  add({ origin, epoch = '', id, text, gap, offset }: NodeMessage): void {
    const key = `${origin}@${epoch}`;
    const lastId = this.lastIds.get(key) ?? 0;
    if (gap !== undefined) throw new Error(`received a gap for ${key}:${gap.firstId}-${gap.lastId}`);
    if (id <= lastId) throw new Error(`received ${key}:${id} after ID ${lastId}`);
    this.lastIds.set(key, id);
    if (epoch !== EPOCH) this.published.add(text);
    else if (text === createPayload(origin, lastId + 1)) this.generatedCount++;
    else throw new Error(`${key}:${lastId + 1} is missing or altered`);
    if (Number(offset) !== this.generatedCount + this.published.size) throw new Error(`jumped to offset ${offset}`);
  }
}
