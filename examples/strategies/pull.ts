// Pull with feedback and a counter (Demers et al. 1987, "Epidemic algorithms for replicated database maintenance",
// table 3). In each cycle, every node requests rumors from a random neighbor, which replies with its active rumors. A
// node stops spreading a rumor after k consecutive cycles in which every recipient already had it.
//
//   peerster network run examples/networks/pull.yaml
import type { Rumor, Strategy, StrategyContext } from 'peerster';

/**
 * - `k`: number of consecutive cycles with only duplicates after which a node stops spreading a rumor.
 * - `cycle`: cycle length in milliseconds. Must be long enough for a request, its reply and the feedback.
 */
export const parameters = { k: 1, cycle: 1_000 };

/** A rumor that this node is still spreading. */
interface ActiveRumor {
  readonly rumor: Rumor;
  /** Number of consecutive cycles in which every recipient already had the rumor. */
  counter: number;
  /** Number of copies sent in this cycle. */
  sent: number;
  /** Number of recipients in this cycle that already had the rumor. */
  duplicates: number;
}

const PULL_REQUEST = new Uint8Array();

export default (node: StrategyContext<typeof parameters>): Strategy => {
  const { k, cycle } = node.parameters;
  const active = new Map<string, ActiveRumor>();

  node.every(cycle, () => {
    for (const [key, entry] of active) {
      const { sent, duplicates } = entry;
      if (sent > 0) entry.counter = duplicates === sent ? entry.counter + 1 : 0;
      if (entry.counter >= k) active.delete(key);
      entry.sent = entry.duplicates = 0;
    }
    const peer = node.randomPeer();
    if (peer !== undefined) node.sendMessage(PULL_REQUEST, peer);
  });

  return {
    onRumor: (rumor) => void active.set(keyOf(rumor), { rumor, counter: 0, sent: 0, duplicates: 0 }),
    onDuplicate: (rumor, from) => void node.sendMessage(new TextEncoder().encode(keyOf(rumor)), from),
    onMessage(content, from) {
      const entry = active.get(new TextDecoder().decode(content));
      if (entry !== undefined) entry.duplicates++;
      if (content.length > 0) return;
      for (const each of active.values()) if (node.send(each.rumor, from)) each.sent++;
    },
  };
};

function keyOf({ origin, id }: Rumor): string {
  return `${id} ${origin}`;
}
