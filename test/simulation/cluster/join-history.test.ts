import { describe, expect, test } from 'vitest';
import { clusterMode } from '../../../src/core/protocol/node-mode.js';
import { Random } from '../../../src/core/protocol/random.js';
import { settings } from '../../../src/core/protocol/settings.js';
import { EmulatedEngine } from '../../../src/testbed/engines/emulated/emulated-engine.js';
import { RELIABLE_DISK } from '../../../src/testbed/scenario/disk-behavior.js';
import { makeLinks } from '../../../src/testbed/scenario/topology/registry.js';
import { auditor } from '../../support/auditor.js';
import { entryAt } from '../../support/messages.js';

/** Number of messages in each epoch. The joiner wants the short epochs in full. */
const EPOCH_LENGTHS = [5, 1, 4, 6, 2, 5, 4, 3];
const JOIN_HISTORY = 2;

describe('a node that joins a cluster with recent history', () => {
  test('receives the last messages of every run of a node', async () => {
    const network = EmulatedEngine.open({
      seed: 1,
      mode: clusterMode('test'),
      settings: settings({}),
      nodes: [{ name: 'alice' }, { name: 'bob' }],
      links: makeLinks('line', 2, new Random(1)),
      behavior: { transitTime: () => 5, extraCopies: () => 0, changeOf: () => undefined },
      storage: RELIABLE_DISK,
      auditor,
    });
    const expected: string[] = [];
    for (const [epoch, length] of EPOCH_LENGTHS.entries()) {
      const texts = Array.from({ length }, (_, index) => `${epoch}.${index}`);
      for (const text of texts) network.act(0, (node) => node.publish(text));
      expected.push(...texts.slice(-JOIN_HISTORY));
      await network.time.until(() => false, 1_000);
      await network.crash(0);
      await network.restart(0, 'lost');
    }

    const joiner = await network.add({ name: 'carol', settings: { joinHistory: JOIN_HISTORY } });
    await network.link(joiner, 1);
    // Stop well before `historyTimeout`, so that a needless wait fails the test.
    await network.time.until(() => false, 2_000);
    const { log } = network.node(joiner);
    const entries = Array.from({ length: log.end }, (_, position) => entryAt(log, position));
    await network.close();

    // The runs can arrive in any order. The sort is stable, so it keeps the order within each run.
    const received = entries.filter(({ kind }) => kind === 'rumor').map(({ text }) => text);
    expect(received.sort((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10))).toEqual(expected);
  });
});
