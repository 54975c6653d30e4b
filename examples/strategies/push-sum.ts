// Push-sum (Kempe, Dobra and Gehrke 2003, "Gossip-based computation of aggregate information") computes the mean of
// the values of all nodes. Each node starts with a sum equal to its own value and a weight of 1. In each round, it sends
// half of both to a random neighbor, which adds them to its own. If no packets are lost, the totals are conserved and
// sum / weight converges to the mean on every node.
//
//   peerster network run examples/networks/push-sum.yaml
import type { Strategy, StrategyContext } from 'peerster';

/** `round`: round length in milliseconds. Must be longer than the one-way delay. */
export const parameters = { round: 1_000 };

export default (node: StrategyContext<typeof parameters>): Strategy => {
  let sum = Number(node.name.slice(1)); // For example, node n7 has the value 7.
  let weight = 1;
  node.record('estimate', sum / weight);

  node.every(node.parameters.round, () => {
    const peer = node.randomPeer();
    const halves = new Float64Array([sum / 2, weight / 2]);
    if (peer === undefined || !node.sendMessage(new Uint8Array(halves.buffer), peer)) return;
    sum /= 2;
    weight /= 2;
  });

  return {
    onMessage(content) {
      if (content.length !== 16) return;
      const [receivedSum = 0, receivedWeight = 0] = new Float64Array(content.slice().buffer);
      sum += receivedSum;
      weight += receivedWeight;
      node.record('estimate', sum / weight);
    },
  };
};
