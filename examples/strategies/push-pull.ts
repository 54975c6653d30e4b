// Push-pull gossip (Karp et al. 2000, "Randomized rumor spreading"). In each round, every node contacts a random
// neighbor, and the two nodes exchange the rumors that they had at the start of the round.
//
//   peerster network run examples/networks/push-pull.yaml
import type { Rumor, Strategy, StrategyContext } from 'peerster';

/**
 * - `round`: round length in milliseconds. Must be longer than the round-trip time.
 * - `rounds`: number of rounds for which a node spreads each rumor.
 */
export const parameters = { round: 1_000, rounds: 16 };

const PULL_REQUEST = new Uint8Array();

export default (node: StrategyContext<typeof parameters>): Strategy => {
  const { round, rounds } = node.parameters;
  /** Maps each rumor received in an earlier round to its number of remaining rounds. */
  const active = new Map<Rumor, number>();
  const receivedThisRound: Rumor[] = [];

  node.every(round, () => {
    for (const [rumor, roundsLeft] of active) {
      if (roundsLeft > 1) active.set(rumor, roundsLeft - 1);
      else active.delete(rumor);
    }
    for (const rumor of receivedThisRound.splice(0)) active.set(rumor, rounds);
    const partner = node.randomPeer();
    if (partner === undefined) return;
    for (const rumor of active.keys()) node.send(rumor, partner);
    node.sendMessage(PULL_REQUEST, partner);
  });

  return {
    onRumor: (rumor) => void receivedThisRound.push(rumor),
    onMessage(_request, from) {
      for (const rumor of active.keys()) node.send(rumor, from);
    },
  };
};
