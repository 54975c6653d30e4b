// Simulates joiners whose neighbors have discarded history that other members retain (H9 in
// docs/reference/extensions.md).

import { describe, expect, test } from 'vitest';
import type { Peer } from '../../../src/core/protocol/context.js';
import { joinOrigin } from '../../../src/core/protocol/epoch.js';
import { LIMITS } from '../../../src/core/protocol/limits.js';
import { rumor } from '../../../src/core/protocol/packet.js';
import type { Settings } from '../../../src/core/protocol/settings.js';
import { entryAt } from '../../support/messages.js';
import { replayHint, seeds } from '../../support/seeds.js';
import { EmulatedCluster } from './emulated-cluster.js';

const NODES = 20;
const MESSAGES = 60;
const RETAINED = 10;

/** Returns a cluster in which only the added members, whose indexes follow `NODES`, retain more than `RETAINED`. */
async function publishHistory(seed: number, added: readonly number[], isEncrypted = false): Promise<EmulatedCluster> {
  const cluster = new EmulatedCluster({ seed, nodes: NODES, isEncrypted, settings: { maxLogEntries: RETAINED } });
  cluster.run(5_000);
  for (const maxLogEntries of added) await addMember(cluster, { maxLogEntries });
  cluster.run(5_000);
  cluster.runPublishing(6_000, MESSAGES, [1]);
  cluster.run(2_000);
  return cluster;
}

function addMember({ faults, network }: EmulatedCluster, settings: Partial<Settings>): Promise<number> {
  const name = `n${network.names.length}`;
  faults.addNode(name);
  return network.add({ name, settings });
}

/** Returns the gaps in a node's log as `first-last`, and the number of messages. */
function historyOf({ network }: EmulatedCluster, node: number): { gaps: string[]; messages: number } {
  const { log } = network.node(node);
  const entries = Array.from({ length: log.end }, (_, position) => entryAt(log, position));
  const gaps = entries.flatMap(({ gap }) => (gap === undefined ? [] : [`${gap.firstId}-${gap.lastId}`]));
  return { gaps, messages: entries.length - gaps.length };
}

describe('a joiner whose neighbors have discarded history', () => {
  test.each([false, true])(
    'fetches it from the only member that retains it (encrypted: %s)',
    { tags: ['slow'] },
    async (isEncrypted) => {
      for (const seed of seeds(3)) {
        const cluster = await publishHistory(seed, [1_000], isEncrypted);
        const joiner = await addMember(cluster, { maxLogEntries: 1_000 });
        cluster.run(10_000);
        expect(historyOf(cluster, joiner), replayHint(seed)).toEqual({ gaps: [], messages: MESSAGES });
        expect(cluster.failureReportsSince(0), replayHint(seed)).toEqual([]);
      }
    },
  );

  test('skips only what no member retains', { tags: ['slow'] }, async () => {
    for (const seed of seeds(3)) {
      const cluster = await publishHistory(seed, [20, 40, 30]);
      const joiner = await addMember(cluster, { maxLogEntries: 1_000 });
      cluster.run(10_000);
      expect(historyOf(cluster, joiner), replayHint(seed)).toEqual({ gaps: ['1-20'], messages: 40 });
    }
  });

  test('skips only what no member retains if there are more origins than waits', { tags: ['slow'] }, async () => {
    const origins = LIMITS.historyWaits + 100;
    for (const seed of seeds(1)) {
      const cluster = new EmulatedCluster({ seed, nodes: 3, settings: { maxLogEntries: origins, maxNeighbors: 3 } });
      const keeper = await addMember(cluster, { maxLogEntries: 2 * origins });
      // These members take the keeper's free links, so that the joiner must search for the keeper.
      for (let added = 0; added < 3; added++) await addMember(cluster, {});
      cluster.run(5_000);
      const fields = {
        publishedAt: cluster.network.time.toWall(cluster.now),
        requestId: '',
        requestIndex: 0,
        previous: undefined,
      };
      for (const id of [1, 2, 3]) {
        cluster.network.act(keeper, (core) => {
          for (let index = 0; index < origins; index++) {
            const origin = joinOrigin(`former${index}`, index.toString(16).padStart(16, 'a'));
            core.receive(rumor(origin, id, 'x', undefined, fields), core.neighbors.at(0) as Peer);
          }
        });
        cluster.run(2_000);
      }
      const joiner = await addMember(cluster, { maxLogEntries: 4 * origins });
      cluster.run(20_000);
      const { gaps, messages } = historyOf(cluster, joiner);
      expect([new Set(gaps), messages], replayHint(seed)).toEqual([new Set(['1-1']), 2 * origins]);
    }
  });

  test('skips without a timeout if all members answer, and makes none of them a peer', { tags: ['slow'] }, async () => {
    for (const seed of seeds(3)) {
      const cluster = await publishHistory(seed, []);
      const joiner = await addMember(cluster, { maxLogEntries: 1_000 });
      cluster.run(4_000);
      expect(historyOf(cluster, joiner), replayHint(seed)).toEqual({ gaps: ['1-50'], messages: RETAINED });
      for (const node of cluster.running)
        expect(cluster.network.node(node).neighbors.length, replayHint(seed)).toBe(cluster.neighborsOf(node).length);
    }
  });

  test('waits for its seed node if its first member link leads to an isolated member', async () => {
    for (const seed of seeds(3)) {
      const cluster = new EmulatedCluster({ seed, nodes: 2 });
      const isolated = await addMember(cluster, { maxLogEntries: RETAINED });
      cluster.run(2_000);
      cluster.runPublishing(3_000, MESSAGES, [1]);
      cluster.run(1_000);
      const heal = cluster.partition([0, 1]);
      cluster.run(5_000);
      const joiner = await addMember(cluster, {});
      cluster.network.act(joiner, ({ membership }) => membership?.join([`n${isolated}`]));
      cluster.run(1_000);
      expect(cluster.neighborsOf(joiner), replayHint(seed)).toEqual([isolated]);
      heal();
      cluster.run(10_000);
      expect(historyOf(cluster, joiner), replayHint(seed)).toEqual({ gaps: [], messages: MESSAGES });
    }
  });

  test('skips after a timeout if the member that retains it does not answer', { tags: ['slow'] }, async () => {
    for (const seed of seeds(3)) {
      const cluster = await publishHistory(seed, [1_000]);
      await cluster.network.crash(NODES);
      const joiner = await addMember(cluster, { maxLogEntries: 1_000 });
      cluster.run(4_000);
      expect(historyOf(cluster, joiner), replayHint(seed)).toEqual({ gaps: [], messages: 0 });
      cluster.run(10_000);
      expect(historyOf(cluster, joiner), replayHint(seed)).toEqual({ gaps: ['1-50'], messages: RETAINED });
    }
  });
});
