// The peer sampling service (Jelasity et al. 2007, "Gossip-based peer sampling"): each node has a view of a few others, and in each cycle exchanges half of it with one of
// them. So views change all the time, and are nearly random samples of all nodes. They begin with the neighbors of the topology.
//
//   peerster network run examples/networks/peer-sampling.yaml
import type { Peer, Strategy, StrategyContext } from 'peerster';

/**
 * `size`, `healer` and `swapper` are c, H and S of the paper: where a view gets too large, its H oldest entries go first, and then S of those that the other node has got.
 * `cycle`: ms. `liar`: an attacker. Liars know one another, and send nothing but their own addresses.
 */
export const parameters = { size: 30, healer: 0, swapper: 15, cycle: 1_000, liar: false };

/** In how many views each node is: counted over all nodes of the network, which no node can know by itself. They share this module. */
const inDegrees = new Map<string, number>();
const liars: string[] = [];

export default (node: StrategyContext<typeof parameters>): Strategy => {
  const { size, healer, swapper, cycle, liar } = node.parameters;
  /** By address: how many exchanges ago its node has sent it. */
  const view = new Map<string, number>();
  let asked: readonly string[] = [];
  if (liar) liars.push(node.address);

  const pick = (from: Iterable<string>, count: number): string[] => {
    const rest = [...from];
    return Array.from({ length: Math.min(count, rest.length) }, () =>
      rest.splice(node.random.below(rest.length), 1),
    ).flat();
  };
  const findOldest = (): string[] =>
    healer === 0 ? [] : [...view.keys()].sort((a, b) => (view.get(b) ?? 0) - (view.get(a) ?? 0)).slice(0, healer);
  const count = (by: number): void => {
    for (const address of view.keys()) inDegrees.set(address, (inDegrees.get(address) ?? 0) + by);
  };

  /** What another node gets beside the address of this one: half of the view, and its oldest entries only where there are no others. */
  const choose = (): string[] => {
    if (liar) return pick(liars, size / 2 - 1);
    const oldest = findOldest();
    const others = [...view.keys()].filter((address) => !oldest.includes(address));
    return [...pick(others, size / 2 - 1), ...oldest].slice(0, size / 2 - 1);
  };
  const send = (kind: 'question' | 'answer', addresses: readonly string[], to: Peer): void => {
    const entries = addresses.map((address) => [address, view.get(address) ?? 0]);
    node.sendMessage(new TextEncoder().encode(JSON.stringify([kind, [node.address, 0], ...entries])), to);
  };
  /** `sent`: what the other node has got. */
  const merge = (received: readonly Entry[], sent: readonly string[]): void => {
    count(-1);
    for (const [address, age] of received)
      if (address !== node.address) view.set(address, Math.min(age, view.get(address) ?? age));
    for (const address of [...findOldest(), ...sent.slice(0, swapper)]) if (view.size > size) view.delete(address);
    for (const address of pick(view.keys(), view.size - size)) view.delete(address);
    for (const [address, age] of view) view.set(address, age + 1);
    count(1);
  };

  merge(
    Array.from(node.peers, (peer) => [node.addressOf(peer), 0]),
    [],
  );
  const exchange = (): void => {
    const partner = node.connect(pick(view.keys(), 1)[0] ?? '');
    asked = choose();
    if (partner !== undefined) send('question', asked, partner);
  };
  node.after(node.random.below(cycle), () => node.every(cycle, exchange));
  if (!liar) node.every(cycle, () => node.record('in_degree', inDegrees.get(node.address) ?? 0));

  return {
    onMessage(content, from) {
      const [kind, ...received] = read(content);
      const sent = kind === 'question' ? choose() : asked;
      if (kind === 'question') send('answer', sent, from);
      merge(received, sent);
      node.disconnect(from); // the view has its address
    },
  };
};

type Entry = readonly [address: string, age: number];

/** Empty for what this strategy does not write: anybody can send such bytes. */
function read(content: Uint8Array): [kind?: string, ...entries: Entry[]] {
  try {
    const [kind, ...entries] = JSON.parse(new TextDecoder().decode(content));
    const areEntries = entries.every(
      ([address, age]: Entry) => typeof address === 'string' && address.length < 50 && age >= 0,
    );
    return areEntries ? [kind, ...entries] : [];
  } catch {
    return [];
  }
}
