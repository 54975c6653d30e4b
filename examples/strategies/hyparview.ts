// HyParView (Leitão, Pereira and Rodrigues 2007, "HyParView: a membership protocol for reliable gossip-based
// broadcast"). Each node floods rumors over a small, symmetric active view. It also keeps a larger passive view, from
// which it replaces failed neighbors. A node joins the overlay through its first peer.
//
//   peerster network run examples/networks/hyparview.yaml
import type { Peer, Strategy, StrategyContext } from 'peerster';

/**
 * - `active`, `passive`: maximum sizes of the two views.
 * - `arwl`, `prwl`: active and passive random walk lengths, as in the paper.
 * - `ka`, `kp`: number of active and passive entries in a shuffle, as in the paper.
 * - `joining`: length of the initial phase in which all nodes join, in milliseconds.
 * - `period`: shuffle interval in milliseconds. A neighbor that is silent for a whole period is considered failed.
 */
export const parameters = { active: 5, passive: 30, arwl: 6, prwl: 3, ka: 3, kp: 4, joining: 10_000, period: 1_000 };

const KINDS = ['JOIN', 'FORWARDJOIN', 'CONNECT', 'DISCONNECT', 'NEIGHBOR', 'SHUFFLE', 'SHUFFLEREPLY', 'ALIVE'] as const;
type Kind = (typeof KINDS)[number];

export default (node: StrategyContext<typeof parameters>): Strategy => {
  const { parameters: size, random } = node;
  const active = new Map<string, Peer>();
  const passive = new Set<string>();
  /** Neighbors that were added or sent a heartbeat (ALIVE) in this period. */
  const alive = new Set<string>();
  /** Number of heartbeats received in this period, one from each node that has this node in its active view. */
  let inDegree = 0;
  /** Nodes that have not yet replied to a NEIGHBOR request from this node. */
  let candidates: string[] = [];

  const sendControl = (to: Peer | undefined, kind: Kind, ttl = 0, addresses: readonly string[] = []): void => {
    if (to !== undefined) node.sendMessage(new TextEncoder().encode(JSON.stringify([kind, ttl, ...addresses])), to);
  };
  const sample = (from: Iterable<string>, count: number): string[] => {
    const all = [...from];
    return Array.from(
      { length: Math.min(count, all.length) },
      () => all.splice(random.below(all.length), 1)[0] as string,
    );
  };
  const randomActivePeer = (except = ''): Peer | undefined => {
    const [chosen = ''] = sample(active.keys(), 2).filter((each) => each !== except);
    return active.get(chosen);
  };

  const addPassive = (address: string): void => {
    if (address === node.address || active.has(address) || passive.has(address)) return;
    if (passive.size >= size.passive) passive.delete(sample(passive, 1)[0] as string);
    passive.add(address);
  };
  const remove = (address: string, isAlive: boolean): void => {
    const peer = active.get(address);
    active.delete(address);
    if (peer !== undefined) node.disconnect(peer);
    if (isAlive) addPassive(address);
  };
  const addActive = (address: string, peer = node.connect(address)): void => {
    if (peer === undefined || active.has(address)) return;
    for (const dropped of sample(active.keys(), active.size - size.active + 1)) {
      sendControl(active.get(dropped), 'DISCONNECT');
      remove(dropped, true);
    }
    passive.delete(address);
    active.set(address, peer);
    alive.add(address);
  };

  const shuffle = (): void => {
    for (const address of active.keys()) if (!alive.has(address)) remove(address, false);
    node.record('in_degree', inDegree);
    node.record('passive', passive.size);
    alive.clear();
    inDegree = 0;
    for (const peer of active.values()) sendControl(peer, 'ALIVE');
    sendControl(randomActivePeer(), 'SHUFFLE', size.arwl, [
      node.address,
      ...sample(active.keys(), size.ka),
      ...sample(passive, size.kp),
    ]);
    for (const address of candidates) passive.delete(address);
    candidates = sample(passive, size.active - active.size);
    // A node without neighbors sends a high-priority request (1), which the recipient must accept.
    for (const address of candidates) sendControl(node.connect(address), 'NEIGHBOR', active.size === 0 ? 1 : 0);
  };
  node.after(random.below(size.joining), () => {
    const contact = node.peers.at(0);
    if (contact !== undefined) addActive(node.addressOf(contact), contact);
    sendControl(contact, 'JOIN');
  });
  node.after(size.joining, () => node.every(size.period, shuffle));

  const handlers: Record<Kind, (from: Peer, sender: string, ttl: number, addresses: readonly string[]) => void> = {
    JOIN(from, sender) {
      addActive(sender, from);
      for (const peer of active.values()) if (peer !== from) sendControl(peer, 'FORWARDJOIN', size.arwl, [sender]);
    },
    FORWARDJOIN(_from, sender, ttl, [joining = '']) {
      const next = ttl > 0 ? randomActivePeer(sender) : undefined;
      if (ttl === size.prwl) addPassive(joining);
      if (next !== undefined) return sendControl(next, 'FORWARDJOIN', ttl - 1, [joining]);
      addActive(joining);
      sendControl(active.get(joining), 'CONNECT');
    },
    CONNECT: (from, sender) => addActive(sender, from),
    DISCONNECT: (_from, sender) => remove(sender, true),
    NEIGHBOR(from, sender, mustAccept) {
      if (mustAccept === 1 || active.size < size.active) addActive(sender, from);
      sendControl(from, active.has(sender) ? 'CONNECT' : 'DISCONNECT');
    },
    SHUFFLE(_from, sender, ttl, addresses) {
      const next = ttl > 0 ? randomActivePeer(sender) : undefined;
      if (next !== undefined) return sendControl(next, 'SHUFFLE', ttl - 1, addresses);
      sendControl(node.connect(addresses[0] ?? ''), 'SHUFFLEREPLY', 0, sample(passive, addresses.length));
      addresses.forEach(addPassive);
    },
    SHUFFLEREPLY: (_from, _sender, _steps, addresses) => addresses.forEach(addPassive),
    ALIVE(from, sender) {
      inDegree++;
      if (active.has(sender)) alive.add(sender);
      else sendControl(from, 'DISCONNECT');
    },
  };

  return {
    onRumor(rumor, from) {
      for (const peer of active.values()) if (peer !== from) node.send(rumor, peer);
    },
    onMessage(content, from) {
      const message = parseMessage(content);
      candidates = candidates.filter((address) => address !== node.addressOf(from));
      if (message !== undefined) handlers[message.kind](from, node.addressOf(from), message.ttl, message.addresses);
    },
  };
};

/** Parses a strategy message. Returns undefined if it is malformed, because any peer can send arbitrary bytes. */
function parseMessage(content: Uint8Array): { kind: Kind; ttl: number; addresses: string[] } | undefined {
  try {
    const [kind, ttl, ...addresses] = JSON.parse(new TextDecoder().decode(content));
    const areAddressesValid =
      addresses.length <= 8 && addresses.every((each: unknown) => typeof each === 'string' && each.length <= 100);
    return KINDS.includes(kind) && ttl <= 16 && areAddressesValid ? { kind, ttl, addresses } : undefined;
  } catch {
    return undefined;
  }
}
