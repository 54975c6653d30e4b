// Rumor mongering with feedback and a counter (Demers et al. 1987, "Epidemic algorithms for replicated database maintenance"): in each cycle a node sends a
// rumor to a random neighbor, until k of them in a row have held it already.
//
//   peerster network run examples/networks/counter.yaml
import type { Rumor, Strategy, StrategyContext } from 'peerster';

/** `cycle`: ms, longer than an answer takes. */
export const parameters = { k: 2, cycle: 1_000 };

/** A rumor that this node spreads. */
interface Spreading {
  readonly rumor: Rumor;
  /** Neighbors in a row that have held it already. */
  known: number;
  /** Whether that is so of the last one. */
  wasKnown: boolean;
}

export default (node: StrategyContext<typeof parameters>): Strategy => {
  const { k, cycle } = node.parameters;
  const active = new Map<string, Spreading>();
  /** What came in this cycle: whoever sends it too does not do so in vain. */
  const fresh = new Set<string>();

  node.every(cycle, () => {
    fresh.clear();
    for (const spreading of active.values()) {
      if (!spreading.wasKnown) spreading.known = 0;
      spreading.wasKnown = false;
      const peer = node.randomPeer();
      if (peer !== undefined) node.send(spreading.rumor, peer);
    }
  });

  return {
    onRumor(rumor) {
      active.set(keyOf(rumor), { rumor, known: 0, wasKnown: false });
      fresh.add(keyOf(rumor));
    },
    onDuplicate(rumor, from) {
      if (!fresh.has(keyOf(rumor))) node.sendMessage(new TextEncoder().encode(keyOf(rumor)), from);
    },
    onMessage(content) {
      const key = new TextDecoder().decode(content);
      const spreading = active.get(key);
      if (spreading === undefined) return;
      spreading.wasKnown = true;
      if (++spreading.known >= k) active.delete(key);
    },
  };
};

function keyOf({ origin, id }: Rumor): string {
  return `${id} ${origin}`;
}
