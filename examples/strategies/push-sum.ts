// Push-sum (Kempe, Dobra and Gehrke 2003, "Gossip-based computation of aggregate information"): every node learns the mean of all numbers. It has a sum, at first
// its own number, and a weight, at first 1. In each round it sends half of both to a random neighbor, which adds them to its own. As nothing gets lost, sum / weight
// goes to the mean everywhere.
//
//   peerster network run examples/networks/push-sum.yaml
import type { Strategy, StrategyContext } from 'peerster';

/** `round`: ms, longer than a message takes. */
export const parameters = { round: 1_000 };

export default (node: StrategyContext<typeof parameters>): Strategy => {
  let sum = Number(node.name.slice(1)); // the number of n7 is 7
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
      const [moreSum = 0, moreWeight = 0] = new Float64Array(content.slice().buffer);
      sum += moreSum;
      weight += moreWeight;
      node.record('estimate', sum / weight);
    },
  };
};
