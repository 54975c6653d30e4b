// Generates the inputs of the scaling benchmark's rows from their seed.

import { createCipheriv } from 'node:crypto';
import type { Node } from '../../clients/typescript/src/index.js';
import { type StartNodeOptions, startNode } from '../../clients/typescript/src/testing/index.js';
import type { Random } from '../../src/core/protocol/random.js';
import type { Trial } from './drivers.js';

const BATCH_MESSAGES = 1_000;

export const times = <T>(count: number, create: (index: number) => T): T[] =>
  Array.from({ length: count }, (_, index) => create(index));

export const lines = (count: number, create: (index: number) => string): string =>
  `${times(count, create).join('\n')}\n`;

/** Calls `action` for each index, one call at a time. */
export async function repeat(count: number, action: (index: number) => Promise<unknown>): Promise<void> {
  for (let index = 0; index < count; index++) await action(index);
}

/** Reads items until the iterable ends or `limit` is reached, and returns their number. */
export async function countOf(items: AsyncIterable<unknown>, limit = Number.POSITIVE_INFINITY): Promise<number> {
  let count = 0;
  for await (const _ of items) if (++count === limit) break;
  return count;
}

/** Returns a text of about 10 to 100 characters. */
export const randomText = (random: Random): string => `${random.next().toString(36)} `.repeat(1 + random.below(12));

/** Returns the key stream of a seeded cipher, which is much faster than drawing each byte. */
export function randomBytes(random: Random, length: number): Buffer {
  const key = Buffer.from(times(16, () => random.below(256)));
  return createCipheriv('aes-128-ctr', key, Buffer.alloc(16)).update(Buffer.alloc(length));
}

/** Returns the links of a connected graph on n1, n2 and so on, with one link to an earlier node for each later node. */
export const randomTree = ({ n, random }: Trial): [string, string][] =>
  times(n - 1, (index) => [`n${index + 2}`, `n${1 + random.below(index + 1)}`]);

/** Publishes `n` messages in batches. */
export function publish({ n, random }: Trial, node: Node): Promise<void> {
  return repeat(Math.ceil(n / BATCH_MESSAGES), (batch) =>
    node.sendBatch(times(Math.min(BATCH_MESSAGES, n - batch * BATCH_MESSAGES), () => randomText(random))),
  );
}

/** Starts a node whose log has `n` messages. */
export async function startNodeWithLog(trial: Trial, options?: StartNodeOptions): ReturnType<typeof startNode> {
  const node = await startNode(options);
  await publish(trial, node);
  return node;
}

/** Shares small files named file-0, file-1 and so on, and returns their metahashes. */
export async function shareFiles({ random }: Trial, node: Node, count: number): Promise<string[]> {
  const metahashes: string[] = [];
  await repeat(count, async (index) =>
    metahashes.push((await node.share(`file-${index}`, randomBytes(random, 1_000))).metahash),
  );
  return metahashes;
}

/** Starts the nodes ann and bob, and waits until each has a route to the other. */
export async function startPair(options: StartNodeOptions = {}): Promise<[ann: Node, bob: Node]> {
  const ann = await startNode({ name: 'ann' });
  const bob = await startNode({ name: 'bob', peers: [ann], ...options });
  await ann.awaitMessage(await bob.send('hello'), PATIENT);
  await bob.awaitMessage(await ann.send('hello'), PATIENT);
  return [ann, bob];
}

/** Options of a wait that must not time out on a loaded machine. */
export const PATIENT = { timeout: 300_000 };
