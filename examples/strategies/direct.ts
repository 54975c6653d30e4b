// Direct delivery. A publisher hands its own rumors to each node that it meets, and no node relays them. It is the usual
// baseline for epidemic routing, with the fewest transmissions and the longest delays.
//
// As in epidemic.ts, the publisher asks for the peer's highest ID before each batch, so that the link does not overflow.
//
//   peerster network run examples/networks/cars.yaml --strategy examples/strategies/direct.ts --set antiEntropy=0
import type { Peer, Strategy, StrategyContext } from 'peerster';

/** Size of a batch. It is half of a link's default queue. */
const BATCH_BYTES = 32_768;
/** Estimated size of a rumor's packet without the payload. */
const HEADER_BYTES = 100;
/** Time after which a question is repeated. */
const RETRY_MS = 1_000;

export default (node: StrategyContext): Strategy => {
  const contacts = node.perPeer(() => ({ round: 0, lastId: -1, cancelRetry: undefined as (() => void) | undefined }));
  const lastIds = new Map<string, number>();
  const encode = (text: string): Uint8Array => new TextEncoder().encode(text);

  function ask(peer: Peer): void {
    const contact = contacts.get(peer);
    const isSent = lastIds.has(node.origin) && node.sendMessage(encode(`ask ${contact.round} ${node.origin}`), peer);
    contact.cancelRetry = isSent ? node.after(RETRY_MS, () => ask(peer)) : undefined;
  }

  function sendAfter(lastId: number, peer: Peer): void {
    const contact = contacts.get(peer);
    let bytes = 0;
    for (
      let next = node.rumor(node.origin, lastId + 1);
      next && bytes < BATCH_BYTES;
      next = node.rumor(node.origin, next.id + 1)
    ) {
      node.send(next, peer);
      bytes += HEADER_BYTES + (next.data ?? encode(next.text)).length;
    }
    contact.round++;
    // If the previous batch had no effect, the next round waits for the timer.
    if (bytes > 0 && lastId === contact.lastId) return;
    contact.cancelRetry?.();
    contact.lastId = bytes > 0 ? lastId : -1;
    // The node sends the batch after this callback, so an immediate question would overtake it.
    contact.cancelRetry = bytes > 0 ? node.after(0, () => ask(peer)) : undefined;
  }

  return {
    onPeerAdded: ask,
    onRumor({ origin, id }, from) {
      lastIds.set(origin, id);
      if (from === undefined)
        for (const peer of node.peers) if (contacts.get(peer).cancelRetry === undefined) ask(peer);
    },
    onMessage(content, from) {
      const [, kind, round, value = ''] = /^(ask|have) (\d{1,15}) (.+)$/.exec(new TextDecoder().decode(content)) ?? [];
      if (kind === 'ask') node.sendMessage(encode(`have ${round} ${lastIds.get(value) ?? 0}`), from);
      if (kind === 'have' && Number(round) === contacts.get(from).round && /^\d+$/.test(value))
        sendAfter(Number(value), from);
    },
  };
};
