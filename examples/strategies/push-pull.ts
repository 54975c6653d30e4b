// Push-pull (Karp et al. 2000, "Randomized rumor spreading"): in each round every node calls a random neighbor, and each of the two sends the other the
// rumors that it had when the round began.
//
//   peerster network run examples/networks/push-pull.yaml
import type { Rumor, Strategy, StrategyContext } from 'peerster';

/** `round`: ms, longer than an answer takes. `rounds`: for how many a node spreads a rumor. */
export const parameters = { round: 1_000, rounds: 16 };

const CALL = new Uint8Array();

export default (node: StrategyContext<typeof parameters>): Strategy => {
  const { round, rounds } = node.parameters;
  /** Rumors of earlier rounds, with the rounds that are left for each. */
  const active = new Map<Rumor, number>();
  const fresh: Rumor[] = [];

  node.every(round, () => {
    for (const [rumor, left] of active) {
      if (left > 1) active.set(rumor, left - 1);
      else active.delete(rumor);
    }
    for (const rumor of fresh.splice(0)) active.set(rumor, rounds);
    const partner = node.randomPeer();
    if (partner === undefined) return;
    for (const rumor of active.keys()) node.send(rumor, partner);
    node.sendMessage(CALL, partner);
  });

  return {
    onRumor: (rumor) => void fresh.push(rumor),
    onMessage(_call, from) {
      for (const rumor of active.keys()) node.send(rumor, from);
    },
  };
};
