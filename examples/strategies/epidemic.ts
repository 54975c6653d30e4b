// Epidemic routing (Vahdat and Becker 2000, "Epidemic routing for partially-connected ad hoc networks"). A node carries
// every rumor that it has received. When two nodes meet, each offers its rumors and requests the ones that it is missing.
//
//   peerster network run examples/networks/cars.yaml --strategy examples/strategies/epidemic.ts --set antiEntropy=0
import type { Peer, Strategy, StrategyContext } from 'peerster';

export default (node: StrategyContext): Strategy => {
  /** The highest ID of each origin. Rumors arrive in ID order, so this node also has all lower IDs. */
  const lastIds = new Map<string, number>();
  const sendControl = (kind: 'offer' | 'request', id: number, origin: string, to: Peer): void =>
    void node.sendMessage(new TextEncoder().encode(`${kind} ${id} ${origin}`), to);

  return {
    onPeerAdded(peer) {
      for (const [origin, id] of lastIds) sendControl('offer', id, origin, peer);
    },
    onRumor({ origin, id }, from) {
      lastIds.set(origin, id);
      for (const peer of node.peers) if (peer !== from) sendControl('offer', id, origin, peer);
    },
    onMessage(content, from) {
      const [, kind, digits, origin] = /^(offer|request) (\d+) (.+)$/s.exec(new TextDecoder().decode(content)) ?? [];
      if (origin === undefined) return;
      const lastId = lastIds.get(origin) ?? 0;
      if (kind === 'offer' && Number(digits) > lastId) sendControl('request', lastId + 1, origin, from);
      if (kind !== 'request') return;
      for (let id = Number(digits); id <= lastId; id++) {
        const rumor = node.rumor(origin, id);
        if (rumor !== undefined) node.send(rumor, from);
      }
    },
  };
};
