// Peer sampling service (Jelasity et al. 2007, "Gossip-based peer sampling"). Each node keeps a partial view of the
// network, initially its neighbors in the topology. In each cycle, it exchanges half of the view with a random member of
// that view. The views change constantly and approximate uniform random samples of all nodes.
//
//   peerster network run examples/networks/peer-sampling.yaml
import type { Peer, Strategy, StrategyContext } from 'peerster';

/**
 * - `size`, `healer`, `swapper`: the paper's c, H and S. If a view exceeds c entries, the node first drops up to H of
 *   the oldest entries, then up to S of the entries that it just sent, and then random entries.
 * - `cycle`: cycle length in milliseconds.
 * - `liar`: makes the node an attacker. Attackers collude and advertise only each other's addresses.
 */
export const parameters = { size: 30, healer: 0, swapper: 15, cycle: 1_000, liar: false };

/**
 * Number of views that contain each address. A real node could not compute this metric, but all emulated nodes share
 * this module.
 */
const inDegrees = new Map<string, number>();
const liars: string[] = [];

export default (node: StrategyContext<typeof parameters>): Strategy => {
  const { size, healer, swapper, cycle, liar } = node.parameters;
  /** Maps each address in the view to its age, counted in exchanges. */
  const view = new Map<string, number>();
  let lastSent: readonly string[] = [];
  if (liar) liars.push(node.address);

  const sample = (from: Iterable<string>, count: number): string[] => {
    const rest = [...from];
    return Array.from({ length: Math.min(count, rest.length) }, () =>
      rest.splice(node.random.below(rest.length), 1),
    ).flat();
  };
  const findOldest = (): string[] =>
    healer === 0 ? [] : [...view.keys()].sort((a, b) => (view.get(b) ?? 0) - (view.get(a) ?? 0)).slice(0, healer);
  const adjustInDegrees = (by: number): void => {
    for (const address of view.keys()) inDegrees.set(address, (inDegrees.get(address) ?? 0) + by);
  };

  /** Selects half of the view to send along with this node's address. The oldest entries are a last resort. */
  const selectEntries = (): string[] => {
    if (liar) return sample(liars, size / 2 - 1);
    const oldest = findOldest();
    const others = [...view.keys()].filter((address) => !oldest.includes(address));
    return [...sample(others, size / 2 - 1), ...oldest].slice(0, size / 2 - 1);
  };
  const send = (kind: 'request' | 'reply', addresses: readonly string[], to: Peer): void => {
    const entries = addresses.map((address) => [address, view.get(address) ?? 0]);
    node.sendMessage(new TextEncoder().encode(JSON.stringify([kind, [node.address, 0], ...entries])), to);
  };
  /** Merges the received entries into the view. `sent` lists the addresses that this node sent in the exchange. */
  const merge = (received: readonly Entry[], sent: readonly string[]): void => {
    adjustInDegrees(-1);
    for (const [address, age] of received)
      if (address !== node.address) view.set(address, Math.min(age, view.get(address) ?? age));
    for (const address of [...findOldest(), ...sent.slice(0, swapper)]) if (view.size > size) view.delete(address);
    for (const address of sample(view.keys(), view.size - size)) view.delete(address);
    for (const [address, age] of view) view.set(address, age + 1);
    adjustInDegrees(1);
  };

  merge(
    Array.from(node.peers, (peer) => [node.addressOf(peer), 0]),
    [],
  );
  const exchange = (): void => {
    const partner = node.connect(sample(view.keys(), 1)[0] ?? '');
    lastSent = selectEntries();
    if (partner !== undefined) send('request', lastSent, partner);
  };
  node.after(node.random.below(cycle), () => node.every(cycle, exchange));
  if (!liar) node.every(cycle, () => node.record('in_degree', inDegrees.get(node.address) ?? 0));

  return {
    onMessage(content, from) {
      const [kind, ...received] = parseMessage(content);
      const sent = kind === 'request' ? selectEntries() : lastSent;
      if (kind === 'request') send('reply', sent, from);
      merge(received, sent);
      node.disconnect(from); // The view keeps the address for later exchanges.
    },
  };
};

type Entry = readonly [address: string, age: number];

/** Parses a strategy message. Returns [] if it is malformed, because any peer can send arbitrary bytes. */
function parseMessage(content: Uint8Array): [kind?: string, ...entries: Entry[]] {
  try {
    const [kind, ...entries] = JSON.parse(new TextDecoder().decode(content));
    const areEntriesValid = entries.every(
      ([address, age]: Entry) => typeof address === 'string' && address.length < 50 && age >= 0,
    );
    return areEntriesValid ? [kind, ...entries] : [];
  } catch {
    return [];
  }
}
