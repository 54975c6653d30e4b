// Plumtree (Leitão, Pereira and Rodrigues 2007, "Epidemic broadcast trees"). Nodes push rumors eagerly along a
// self-organizing spanning tree and send only an announcement (IHAVE) to their other neighbors. A duplicate removes a
// link from the tree (PRUNE). If an announced rumor does not arrive in time, the node requests it (GRAFT), which also
// repairs the tree.
//
//   peerster network run examples/networks/plumtree.yaml
import type { Peer, Rumor, Strategy, StrategyContext } from 'peerster';

/**
 * - `timeout`: time to wait for an announced rumor before sending GRAFT, in milliseconds.
 * - `retry`: time to wait for a reply to GRAFT before trying the next announcer, in milliseconds.
 */
export const parameters = { timeout: 500, retry: 250 };

type Kind = 'IHAVE' | 'GRAFT' | 'PRUNE';

/** A rumor that was announced to this node but has not arrived yet. */
interface MissingRumor {
  readonly announcers: Peer[];
  cancel: () => void;
}

export default (node: StrategyContext<typeof parameters>): Strategy => {
  const { timeout, retry } = node.parameters;
  /** Whether each neighbor is an eager peer, which receives full rumors instead of announcements. */
  const eager = node.perPeer(() => true);
  const missing = new Map<string, MissingRumor>();

  const sendControl = (kind: Kind, { origin, id }: Pick<Rumor, 'origin' | 'id'>, to: Peer): void => {
    node.sendMessage(new TextEncoder().encode(JSON.stringify([kind, origin, id])), to);
  };

  const graft = (origin: string, id: number): void => {
    const rumor = missing.get(`${id} ${origin}`);
    const announcer = rumor?.announcers.shift();
    if (rumor === undefined || announcer === undefined) return void missing.delete(`${id} ${origin}`);
    eager.set(announcer, true);
    sendControl('GRAFT', { origin, id }, announcer);
    rumor.cancel = node.after(retry, () => graft(origin, id));
  };

  const onAnnounced = (origin: string, id: number, announcer: Peer): void => {
    if (node.rumor(origin, id) !== undefined) return;
    const rumor = missing.get(`${id} ${origin}`);
    if (rumor !== undefined) rumor.announcers.push(announcer);
    else
      missing.set(`${id} ${origin}`, { announcers: [announcer], cancel: node.after(timeout, () => graft(origin, id)) });
  };

  return {
    onRumor(rumor, from) {
      missing.get(`${rumor.id} ${rumor.origin}`)?.cancel();
      missing.delete(`${rumor.id} ${rumor.origin}`);
      if (from !== undefined) eager.set(from, true);
      for (const peer of node.peers) {
        if (peer === from) continue;
        if (eager.get(peer)) node.send(rumor, peer);
        else sendControl('IHAVE', rumor, peer);
      }
    },
    onDuplicate(rumor, from) {
      eager.set(from, false);
      sendControl('PRUNE', rumor, from);
    },
    onMessage(content, from) {
      const message = parseMessage(content);
      if (message === undefined) return;
      const [kind, origin, id] = message;
      if (kind === 'IHAVE') return onAnnounced(origin, id, from);
      eager.set(from, kind === 'GRAFT');
      const rumor = kind === 'GRAFT' ? node.rumor(origin, id) : undefined;
      if (rumor !== undefined) node.send(rumor, from);
    },
  };
};

/** Parses a strategy message. Returns undefined if it is malformed, because any peer can send arbitrary bytes. */
function parseMessage(content: Uint8Array): readonly [Kind, string, number] | undefined {
  try {
    const [kind, origin, id] = JSON.parse(new TextDecoder().decode(content));
    const isKind = kind === 'IHAVE' || kind === 'GRAFT' || kind === 'PRUNE';
    return isKind && typeof origin === 'string' && Number.isInteger(id) ? [kind, origin, id] : undefined;
  } catch {
    return undefined;
  }
}
