// Flooding: each node forwards a new rumor once to every neighbor except the sender.
//
//   peerster network run examples/networks/flood.yaml
//   peerster node --strategy=examples/strategies/flood.ts
import type { Strategy, StrategyContext } from 'peerster';

export default (node: StrategyContext): Strategy => ({
  onRumor(rumor, from) {
    for (const peer of node.peers) if (peer !== from) node.send(rumor, peer);
  },
});
