// Epidemic routing (Vahdat and Becker 2000, "Epidemic routing for partially-connected ad hoc networks"). A node carries
// every rumor that it has received. When two nodes meet, each offers its rumors and requests the ones that it is missing.
//
// A link drops what does not fit in its queue, so the exchange has rounds. A node offers some origins, the peer replies
// with its highest ID of each, and the node sends one batch of rumors. The next offer follows the batch through the link,
// so the next reply shows what has arrived.
//
//   peerster network run examples/networks/cars.yaml --strategy examples/strategies/epidemic.ts --set antiEntropy=0
import type { Peer, Strategy, StrategyContext } from 'peerster';

/** Size of a batch. It is half of a link's default queue. */
const BATCH_BYTES = 32_768;
/** Estimated size of a rumor's packet without the payload. */
const HEADER_BYTES = 100;
/** Size of the origins and IDs in a control message, which can have at most 1,024 bytes. */
const SUMMARY_BYTES = 900;
/** Time after which an offer is repeated. */
const RETRY_MS = 1_000;

export default (node: StrategyContext): Strategy => {
  /** The highest ID of each origin. Rumors arrive in ID order, so this node also has all lower IDs. */
  const lastIds = new Map<string, number>();
  const contacts = node.perPeer(() => ({
    /** The origins of which the peer may be missing rumors. */
    unconfirmed: new Set<string>(),
    round: 0,
    lastReply: '',
    /** Set while an offer is scheduled or unanswered. */
    cancelRetry: undefined as (() => void) | undefined,
  }));
  const encode = (text: string): Uint8Array => new TextEncoder().encode(text);

  function offer(peer: Peer): void {
    const contact = contacts.get(peer);
    contact.cancelRetry = undefined;
    let bytes = 0;
    const origins = [...contact.unconfirmed].filter((origin) => (bytes += encode(origin).length + 12) < SUMMARY_BYTES);
    if (origins.length > 0 && node.sendMessage(encode([`offer ${contact.round}`, ...origins].join('\n')), peer))
      contact.cancelRetry = node.after(RETRY_MS, () => offer(peer));
  }

  /** @param lines The peer's highest ID of each offered origin, in the form `ID ORIGIN`. */
  function sendBatch(peer: Peer, lines: readonly string[]): void {
    const contact = contacts.get(peer);
    let bytes = 0;
    for (const line of lines) {
      const [, digits = '0', origin = ''] = /^(\d+) (.+)$/.exec(line) ?? [];
      let rumor = node.rumor(origin, Number(digits) + 1);
      if (rumor === undefined) contact.unconfirmed.delete(origin);
      for (; rumor !== undefined && bytes < BATCH_BYTES; rumor = node.rumor(origin, rumor.id + 1)) {
        node.send(rumor, peer);
        bytes += HEADER_BYTES + (rumor.data ?? encode(rumor.text)).length;
      }
    }
    contact.round++;
    // If the previous batch had no effect, the next round waits for the timer.
    const reply = lines.join('\n');
    if (bytes > 0 && reply === contact.lastReply) return;
    contact.lastReply = bytes > 0 ? reply : '';
    contact.cancelRetry?.();
    // The node sends the batch after this callback, so an immediate offer would overtake it.
    contact.cancelRetry = node.after(0, () => offer(peer));
  }

  function announce(origins: Iterable<string>, peer: Peer): void {
    const contact = contacts.get(peer);
    for (const origin of origins) contact.unconfirmed.add(origin);
    if (contact.cancelRetry === undefined) offer(peer);
  }

  return {
    onPeerAdded: (peer) => announce(lastIds.keys(), peer),
    onRumor({ origin, id }, from) {
      lastIds.set(origin, id);
      for (const peer of node.peers) if (peer !== from) announce([origin], peer);
    },
    onMessage(content, from) {
      const [title = '', ...lines] = new TextDecoder().decode(content).split('\n');
      const [, round] = /^offer (\d+)$/.exec(title) ?? [];
      if (round !== undefined) {
        const reply = encode(
          [`have ${round}`, ...lines.map((origin) => `${lastIds.get(origin) ?? 0} ${origin}`)].join('\n'),
        );
        if (reply.length <= 1_024) node.sendMessage(reply, from);
      }
      // A repeated offer causes a second reply, which must not cause a second batch.
      if (title === `have ${contacts.get(from).round}`) sendBatch(from, lines);
    },
    // A node that has restarted from its disk learns its highest IDs from the duplicates.
    onDuplicate({ origin, id }) {
      if (id === (lastIds.get(origin) ?? 0) + 1) lastIds.set(origin, id);
    },
  };
};
