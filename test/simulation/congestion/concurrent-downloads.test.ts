// Runs several downloads at once over a line of nodes whose links are slow or have a queue of only a few datagrams.

import { expect, test } from 'vitest';
import { Random } from '../../../src/core/protocol/random.js';
import type { MemoryDisk } from '../../../src/testbed/engines/emulated/memory-disk.js';
import { DROP } from '../../../src/testbed/scenario/links/link-rule.js';
import { bandwidth } from '../../../src/testbed/scenario/links/rate-limited-queue.js';
import { seededBytes } from '../../support/bytes.js';
import { LinkRules } from '../../support/link-rules.js';
import { delayAndLoss, openLine, type PathScenario } from './paths.js';

const HOPS = 3;
const FILE_BYTES = 150_000;
const MAX_DATAGRAM_BYTES = 1_472;

/** The source and the downloading node of each download. */
const LAYOUTS = {
  'by one node': [
    [0, 3],
    [0, 3],
    [0, 3],
    [0, 3],
  ],
  'by several nodes': [
    [0, 3],
    [0, 2],
    [0, 1],
    [0, 3],
  ],
  'from several nodes': [
    [0, 3],
    [1, 3],
    [2, 3],
    [0, 3],
  ],
} as const;

/** Starts the downloads one second apart, and returns the error message or the final state of each. */
async function simulateDownloads(
  layout: keyof typeof LAYOUTS,
  path: PathScenario['path'],
  seed: number,
): Promise<readonly string[]> {
  const rules = new LinkRules((_from, _to, bytes) => (bytes > MAX_DATAGRAM_BYTES ? DROP : 0));
  const network = openLine({ seed, path, hops: HOPS, mode: 'default' }, rules);
  const run = (ms: number): void => void network.runUntil(() => false, ms);
  run(3_000);
  for (let node = 0; node <= HOPS; node++) network.act(node, (core) => core.publish('hello'));
  run(5_000);
  rules.add(bandwidth(path.bytesPerSecond, path.queueBytes));
  rules.add(delayAndLoss(path, new Random(seed).fork('datagrams'), 0));

  const downloads = LAYOUTS[layout].map(([source, node], index) => {
    const name = `file ${index}`;
    const bytes = seededBytes(FILE_BYTES, 10 * seed + index);
    const { metahash } = network.act(source, ({ files }) =>
      files.share((network.fileDisk(source) as MemoryDisk).index(name, bytes)),
    );
    run(1_000);
    return network.act(node, ({ files }) => files.download(metahash, name, [`n${source}`]));
  });
  network.runUntil(() => downloads.every(({ hasEnded }) => hasEnded), 3_600_000);
  await network.close();
  return downloads.map(({ error, state }) => error?.message ?? state);
}

for (const layout of Object.keys(LAYOUTS) as (keyof typeof LAYOUTS)[])
  test.each([
    { bytesPerSecond: 4_000, queueBytes: 3_000, delayMs: 20, jitter: 0, loss: 0 },
    { bytesPerSecond: 4_000, queueBytes: 8_192, delayMs: 100, jitter: 0.5, loss: 0.02 },
    { bytesPerSecond: 32_000, queueBytes: 3_000, delayMs: 100, jitter: 0, loss: 0 },
    { bytesPerSecond: 1_200, queueBytes: 32_768, delayMs: 20, jitter: 0, loss: 0 },
  ])(
    `concurrent downloads ${layout} finish at $bytesPerSecond B/s with queues of $queueBytes bytes`,
    { tags: ['slow'] },
    async (path) => {
      expect(await simulateDownloads(layout, path, 1)).toEqual(LAYOUTS[layout].map(() => 'done'));
    },
  );
