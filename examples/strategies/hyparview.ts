// HyParView (Leitão, Pereira and Rodrigues 2007, "HyParView: a membership protocol for reliable gossip-based broadcast"): a node has a small active view, whose links
// both ends know and all rumors take, and a larger passive view, from which it replaces neighbors that are gone. A node joins by the first one that it knows.
//
//   peerster network run examples/networks/hyparview.yaml
import type { Peer, Strategy, StrategyContext } from 'peerster';

/** With the names of the paper. `joining`: ms in which all nodes join. `period`: ms between shuffles; a neighbor that is silent for so long is gone. */
export const parameters = { active: 5, passive: 30, arwl: 6, prwl: 3, ka: 3, kp: 4, joining: 10_000, period: 1_000 };

const KINDS = ['JOIN', 'FORWARDJOIN', 'CONNECT', 'DISCONNECT', 'NEIGHBOR', 'SHUFFLE', 'SHUFFLEREPLY', 'ALIVE'] as const;
type Kind = (typeof KINDS)[number];

export default (node: StrategyContext<typeof parameters>): Strategy => {
  const { parameters: size, random } = node;
  const active = new Map<string, Peer>();
  const passive = new Set<string>();
  /** Neighbors that have shown in this period that they are there. */
  const alive = new Set<string>();
  /** How many nodes have shown that this one is in their active views. */
  let inDegree = 0;
  /** Whom this node has asked to be its neighbors, and who have not answered yet. */
  let candidates: string[] = [];

  const tell = (to: Peer | undefined, kind: Kind, steps = 0, addresses: readonly string[] = []): void => {
    if (to !== undefined) node.sendMessage(new TextEncoder().encode(JSON.stringify([kind, steps, ...addresses])), to);
  };
  const pick = (from: Iterable<string>, count: number): string[] => {
    const all = [...from];
    return Array.from(
      { length: Math.min(count, all.length) },
      () => all.splice(random.below(all.length), 1)[0] as string,
    );
  };
  const anyActive = (except = ''): Peer | undefined => {
    const [chosen = ''] = pick(active.keys(), 2).filter((each) => each !== except);
    return active.get(chosen);
  };

  const addPassive = (address: string): void => {
    if (address === node.address || active.has(address) || passive.has(address)) return;
    if (passive.size >= size.passive) passive.delete(pick(passive, 1)[0] as string);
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
    for (const dropped of pick(active.keys(), active.size - size.active + 1)) {
      tell(active.get(dropped), 'DISCONNECT');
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
    for (const peer of active.values()) tell(peer, 'ALIVE');
    tell(anyActive(), 'SHUFFLE', size.arwl, [node.address, ...pick(active.keys(), size.ka), ...pick(passive, size.kp)]);
    for (const address of candidates) passive.delete(address);
    candidates = pick(passive, size.active - active.size);
    for (const address of candidates) tell(node.connect(address), 'NEIGHBOR', active.size === 0 ? 1 : 0); // 1: it must not refuse
  };
  node.after(random.below(size.joining), () => {
    const contact = node.peers.at(0);
    if (contact !== undefined) addActive(node.addressOf(contact), contact);
    tell(contact, 'JOIN');
  });
  node.after(size.joining, () => node.every(size.period, shuffle));

  const handlers: Record<Kind, (from: Peer, sender: string, steps: number, addresses: readonly string[]) => void> = {
    JOIN(from, sender) {
      addActive(sender, from);
      for (const peer of active.values()) if (peer !== from) tell(peer, 'FORWARDJOIN', size.arwl, [sender]);
    },
    FORWARDJOIN(_from, sender, steps, [joining = '']) {
      const next = steps > 0 ? anyActive(sender) : undefined;
      if (steps === size.prwl) addPassive(joining);
      if (next !== undefined) return tell(next, 'FORWARDJOIN', steps - 1, [joining]);
      addActive(joining);
      tell(active.get(joining), 'CONNECT');
    },
    CONNECT: (from, sender) => addActive(sender, from),
    DISCONNECT: (_from, sender) => remove(sender, true),
    NEIGHBOR(from, sender, mustAccept) {
      if (mustAccept === 1 || active.size < size.active) addActive(sender, from);
      tell(from, active.has(sender) ? 'CONNECT' : 'DISCONNECT');
    },
    SHUFFLE(_from, sender, steps, addresses) {
      const next = steps > 0 ? anyActive(sender) : undefined;
      if (next !== undefined) return tell(next, 'SHUFFLE', steps - 1, addresses);
      tell(node.connect(addresses[0] ?? ''), 'SHUFFLEREPLY', 0, pick(passive, addresses.length));
      addresses.forEach(addPassive);
    },
    SHUFFLEREPLY: (_from, _sender, _steps, addresses) => addresses.forEach(addPassive),
    ALIVE(from, sender) {
      inDegree++;
      if (active.has(sender)) alive.add(sender);
      else tell(from, 'DISCONNECT');
    },
  };

  return {
    onRumor(rumor, from) {
      for (const peer of active.values()) if (peer !== from) node.send(rumor, peer);
    },
    onMessage(content, from) {
      const message = read(content);
      candidates = candidates.filter((address) => address !== node.addressOf(from));
      if (message !== undefined) handlers[message.kind](from, node.addressOf(from), message.steps, message.addresses);
    },
  };
};

/** Undefined for what this strategy does not write: anybody can send such bytes. */
function read(content: Uint8Array): { kind: Kind; steps: number; addresses: string[] } | undefined {
  try {
    const [kind, steps, ...addresses] = JSON.parse(new TextDecoder().decode(content));
    const areShort =
      addresses.length <= 8 && addresses.every((each: unknown) => typeof each === 'string' && each.length <= 100);
    return KINDS.includes(kind) && steps <= 16 && areShort ? { kind, steps, addresses } : undefined;
  } catch {
    return undefined;
  }
}
