// A flood: a new rumor goes to every other neighbor, once.
//
//   peerster network run examples/networks/flood.yaml
//   peerster node -spreading=examples/rules/flood.ts
import type { RuleNode, SpreadingRule } from 'peerster';

export default (node: RuleNode): SpreadingRule => ({
  onRumor(rumor, from) {
    for (const peer of node.peers) if (peer !== from) node.send(rumor, peer);
  },
});
