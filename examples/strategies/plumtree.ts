// Plumtree (Leitão et al. 2007, "Epidemic broadcast trees"): rumors go at once along a tree, which forms by itself, and all other neighbors are only told
// that they are there. Who has been told and does not get a rumor asks for it, and so mends the tree.
//
//   peerster network run examples/networks/plumtree.yaml
import type { Peer, Rumor, Strategy, StrategyContext } from 'peerster';

/** ms that a node waits for a rumor of which it was told, and then for each neighbor that it asks. */
export const parameters = { patience: 500, retry: 250 };

type Kind = 'IHAVE' | 'GRAFT' | 'PRUNE';

/** A rumor of which this node was told. */
interface Missing {
  readonly holders: Peer[];
  cancel: () => void;
}

export default (node: StrategyContext<typeof parameters>): Strategy => {
  const { patience, retry } = node.parameters;
  /** Whether a neighbor gets rumors at once. */
  const eager = node.perPeer(() => true);
  const missing = new Map<string, Missing>();

  const tell = (kind: Kind, { origin, id }: Pick<Rumor, 'origin' | 'id'>, to: Peer): void => {
    node.sendMessage(new TextEncoder().encode(JSON.stringify([kind, origin, id])), to);
  };

  const graft = (origin: string, id: number): void => {
    const rumor = missing.get(`${id} ${origin}`);
    const holder = rumor?.holders.shift();
    if (rumor === undefined || holder === undefined) return void missing.delete(`${id} ${origin}`);
    eager.set(holder, true);
    tell('GRAFT', { origin, id }, holder);
    rumor.cancel = node.after(retry, () => graft(origin, id));
  };

  const onAnnounced = (origin: string, id: number, holder: Peer): void => {
    if (node.rumor(origin, id) !== undefined) return;
    const rumor = missing.get(`${id} ${origin}`);
    if (rumor !== undefined) rumor.holders.push(holder);
    else missing.set(`${id} ${origin}`, { holders: [holder], cancel: node.after(patience, () => graft(origin, id)) });
  };

  return {
    onRumor(rumor, from) {
      missing.get(`${rumor.id} ${rumor.origin}`)?.cancel();
      missing.delete(`${rumor.id} ${rumor.origin}`);
      if (from !== undefined) eager.set(from, true);
      for (const peer of node.peers) {
        if (peer === from) continue;
        if (eager.get(peer)) node.send(rumor, peer);
        else tell('IHAVE', rumor, peer);
      }
    },
    onDuplicate(rumor, from) {
      eager.set(from, false);
      tell('PRUNE', rumor, from);
    },
    onMessage(content, from) {
      const message = read(content);
      if (message === undefined) return;
      const [kind, origin, id] = message;
      if (kind === 'IHAVE') return onAnnounced(origin, id, from);
      eager.set(from, kind === 'GRAFT');
      const rumor = kind === 'GRAFT' ? node.rumor(origin, id) : undefined;
      if (rumor !== undefined) node.send(rumor, from);
    },
  };
};

/** Undefined for what this strategy does not write: anybody can send such bytes. */
function read(content: Uint8Array): readonly [Kind, string, number] | undefined {
  try {
    const [kind, origin, id] = JSON.parse(new TextDecoder().decode(content));
    const isKind = kind === 'IHAVE' || kind === 'GRAFT' || kind === 'PRUNE';
    return isKind && typeof origin === 'string' && Number.isInteger(id) ? [kind, origin, id] : undefined;
  } catch {
    return undefined;
  }
}
