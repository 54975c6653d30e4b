// Rumor mongering with feedback and a counter (Demers et al. 1987, "Epidemic algorithms for replicated database
// maintenance"). In each cycle, a node sends every active rumor to a random neighbor. The node stops spreading a rumor
// after k consecutive recipients report that they already had it.
//
//   peerster network run examples/networks/counter.yaml
import type { Rumor, Strategy, StrategyContext } from 'peerster';

/**
 * - `k`: number of consecutive duplicates after which a node stops spreading a rumor.
 * - `cycle`: cycle length in milliseconds. Must be longer than the round-trip time.
 */
export const parameters = { k: 2, cycle: 1_000 };

/** A rumor that this node is still spreading. */
interface ActiveRumor {
  readonly rumor: Rumor;
  /** Number of consecutive recipients that already had the rumor. */
  duplicateStreak: number;
  /** Whether the most recent recipient already had the rumor. */
  wasDuplicate: boolean;
}

export default (node: StrategyContext<typeof parameters>): Strategy => {
  const { k, cycle } = node.parameters;
  const active = new Map<string, ActiveRumor>();
  /** Rumors first received in this cycle. Further copies in the same cycle do not count as duplicates. */
  const receivedThisCycle = new Set<string>();

  node.every(cycle, () => {
    receivedThisCycle.clear();
    for (const entry of active.values()) {
      if (!entry.wasDuplicate) entry.duplicateStreak = 0;
      entry.wasDuplicate = false;
      const peer = node.randomPeer();
      if (peer !== undefined) node.send(entry.rumor, peer);
    }
  });

  return {
    onRumor(rumor) {
      active.set(keyOf(rumor), { rumor, duplicateStreak: 0, wasDuplicate: false });
      receivedThisCycle.add(keyOf(rumor));
    },
    onDuplicate(rumor, from) {
      if (!receivedThisCycle.has(keyOf(rumor))) node.sendMessage(new TextEncoder().encode(keyOf(rumor)), from);
    },
    onMessage(content) {
      const key = new TextDecoder().decode(content);
      const entry = active.get(key);
      if (entry === undefined) return;
      entry.wasDuplicate = true;
      if (++entry.duplicateStreak >= k) active.delete(key);
    },
  };
};

function keyOf({ origin, id }: Rumor): string {
  return `${id} ${origin}`;
}
