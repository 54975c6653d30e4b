// Tests that the files of emulated nodes survive a restart exactly if the nodes have disks.

import { expect, test } from 'vitest';
import { Random } from '../../src/core/protocol/random.js';
import { settings } from '../../src/core/protocol/settings.js';
import type { MemoryDisk } from '../../src/testbed/engines/emulated/memory-disk.js';
import { RELIABLE_DISK } from '../../src/testbed/scenario/disk-behavior.js';
import { makeLinks } from '../../src/testbed/scenario/topology/registry.js';
import { seededBytes } from '../support/bytes.js';
import { openSimulator } from '../support/simulator.js';

test.each([
  ['with a disk serves', RELIABLE_DISK, 'done'],
  ['without a disk has lost', undefined, 'failed'],
])('an emulated node %s its files after a restart, and stops serving deleted files', (_, disks, outcome) => {
  const simulator = openSimulator({
    links: makeLinks('line', 2, new Random(1)),
    seed: 1,
    settings: settings({ routeRumorInterval: 1_000, downloadIdleTimeout: 2_000 }),
    disks,
  });
  const share = (name: string, seed: number): string =>
    simulator.act(0, ({ files }) =>
      files.share((simulator.network.fileDisk(0) as MemoryDisk).index(name, seededBytes(20_000, seed))),
    ).metahash;
  const hashes = [share('kept', 1), share('deleted', 2)] as const;
  simulator.act(0, ({ files }) => files.delete(hashes[1]));
  simulator.run(2_000);
  simulator.stopNode(0);
  simulator.startNode(0, 'lost');
  simulator.run(3_000);
  const downloads = hashes.map((hash) => simulator.act(1, ({ files }) => files.download(hash, hash, ['n1'])));
  simulator.run(5_000);
  expect(downloads.map(({ state }) => state)).toEqual([outcome, 'failed']);
});
