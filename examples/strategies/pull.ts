// Pull with feedback and a counter (Demers et al. 1987, "Epidemic algorithms for replicated database maintenance", table 3): in each cycle every node asks a random
// neighbor for rumors. That one sends those that it still spreads, and stops spreading a rumor after k cycles in which all who got it had it already.
//
//   peerster network run examples/networks/pull.yaml
import type { Rumor, Strategy, StrategyContext } from 'peerster';

/** `cycle`: ms, longer than a question, its answer and the feedback take. */
export const parameters = { k: 1, cycle: 1_000 };

/** A rumor that this node spreads. */
interface Spreading {
  readonly rumor: Rumor;
  /** Cycles in a row in which it was sent in vain. */
  counter: number;
  /** In this cycle: how often it was sent, and how often in vain. */
  sent: number;
  known: number;
}

const QUESTION = new Uint8Array();

export default (node: StrategyContext<typeof parameters>): Strategy => {
  const { k, cycle } = node.parameters;
  const active = new Map<string, Spreading>();

  node.every(cycle, () => {
    for (const [key, spreading] of active) {
      const { sent, known } = spreading;
      if (sent > 0) spreading.counter = known === sent ? spreading.counter + 1 : 0;
      if (spreading.counter >= k) active.delete(key);
      spreading.sent = spreading.known = 0;
    }
    const peer = node.randomPeer();
    if (peer !== undefined) node.sendMessage(QUESTION, peer);
  });

  return {
    onRumor: (rumor) => void active.set(keyOf(rumor), { rumor, counter: 0, sent: 0, known: 0 }),
    onDuplicate: (rumor, from) => void node.sendMessage(new TextEncoder().encode(keyOf(rumor)), from),
    onMessage(content, from) {
      const spreading = active.get(new TextDecoder().decode(content));
      if (spreading !== undefined) spreading.known++;
      if (content.length > 0) return;
      for (const each of active.values()) if (node.send(each.rumor, from)) each.sent++;
    },
  };
};

function keyOf({ origin, id }: Rumor): string {
  return `${id} ${origin}`;
}
