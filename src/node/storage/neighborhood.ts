import { fromHex, toHex } from '../../core/hashing/hash.js';
import type { Node } from '../../core/node.js';
import { formatAddress } from '../../core/protocol/address.js';
import type { Peer } from '../../core/protocol/context.js';
import type { RestoredOrigin } from '../../core/rumors/log.js';
import type { LogStore } from './log/log-store.js';

const PEER = 'peer/';
const ORIGIN = 'origin/';
/** `RestoredState.losses`. */
export const LOSSES = 'losses';

/** Route rumors of an origin that need not be noted: a restarted node gets so many again from its peers. */
const MANY_ROUTE_RUMORS = 256;

/** These values are part of the on-disk log format, which is why `learnt` keeps its British spelling. */
type PeerKind = 'configured' | 'learnt';

interface NotedOrigin {
  readonly nextId: number;
  /** An address; empty where there is none. */
  readonly nextHop: string;
  /** In hex; empty where none is known. */
  readonly key: string;
  /** `RestoredOrigin.nextHash`, in the same way. */
  readonly nextHash: string;
}

/** The peers and routes of a node, as facts of its log. The routes that its messages show are not among them. */
export class Neighborhood {
  private peers: ReadonlyMap<string, PeerKind>;
  private readonly origins = new Map<string, NotedOrigin>();

  /**
   * `given`: the peers that the user names at each start, as written. The log does not configure them: the user may leave one out next time. `forgetPeers`: those
   * of earlier runs are gone, or other nodes have their addresses now.
   */
  constructor(
    private readonly store: Pick<LogStore, 'facts' | 'setFact'>,
    private readonly given: ReadonlySet<string>,
    forgetPeers = false,
  ) {
    const peers = new Map<string, PeerKind>();
    for (const [key, value] of store.facts) {
      if (key.startsWith(PEER)) peers.set(key.slice(PEER.length), value as PeerKind);
      if (key.startsWith(ORIGIN)) this.origins.set(key.slice(ORIGIN.length), parseOrigin(value, forgetPeers));
    }
    this.peers = peers;
    if (forgetPeers) this.notePeers(new Map());
  }

  /** Addresses, or the host names that a user has given. */
  peersOf(kind: PeerKind): string[] {
    return [...this.peers].flatMap(([address, of]) => (of === kind ? [address] : []));
  }

  listOrigins(peerOf: (address: string) => Peer): RestoredOrigin[] {
    return Array.from(this.origins, ([name, { nextId, nextHop, key, nextHash }]) => ({
      name,
      nextId,
      nextHop: nextHop === '' ? undefined : peerOf(nextHop),
      key: fromHex(key),
      nextHash: fromHex(nextHash),
    }));
  }

  /** Notes what has changed. `nameOf`: how the user has written a configured peer. `isLast`: the node ends. */
  note(node: Node, nameOf: (peer: Peer) => string, isLast: boolean): void {
    this.notePeers(this.listKnownPeers(node, nameOf));
    this.store.setFact(LOSSES, node.losses);
    const isKeyNoted = (name: string): boolean => (this.origins.get(name)?.key ?? '') !== '';
    for (const origin of node.listOriginsBeyondLog(isKeyNoted)) this.noteOrigin(origin, isLast ? 1 : MANY_ROUTE_RUMORS);
  }

  /** The peers that a restarted node needs: those that a user has added, and learned ones that have shown that they are at their addresses. */
  private listKnownPeers(node: Node, nameOf: (peer: Peer) => string): ReadonlyMap<string, PeerKind> {
    const known = new Map<string, PeerKind>();
    for (const { peer, configured, heardAt } of node.listPeers()) {
      const address = formatAddress(peer);
      const name = configured ? nameOf(peer) : address;
      if (configured && !this.given.has(name)) known.set(name, 'configured');
      else if (!node.isUnvalidated(peer) && (heardAt !== undefined || this.peers.has(address)))
        known.set(address, 'learnt');
    }
    return known;
  }

  private notePeers(peers: ReadonlyMap<string, PeerKind>): void {
    for (const address of this.peers.keys()) if (!peers.has(address)) this.store.setFact(PEER + address, undefined);
    for (const [address, kind] of peers) if (this.peers.get(address) !== kind) this.store.setFact(PEER + address, kind);
    this.peers = peers;
  }

  /** A key stays, also while the node runs without signatures. */
  private noteOrigin({ name, nextId, nextHop, key, nextHash }: RestoredOrigin, enough: number): void {
    const noted = this.origins.get(name);
    const known = {
      nextId,
      nextHop: nextHop === undefined ? '' : formatAddress(nextHop),
      key: key ? toHex(key) : (noted?.key ?? ''),
      nextHash: nextHash ? toHex(nextHash) : '',
    };
    const isSame = noted?.nextHop === known.nextHop && noted.key === known.key && noted.nextHash === known.nextHash;
    if (isSame && nextId - noted.nextId < enough) return;
    this.origins.set(name, known);
    const signing = [known.key, known.nextHash].filter((hex) => hex !== '');
    this.store.setFact(ORIGIN + name, JSON.stringify([nextId, known.nextHop, ...signing]));
  }
}

function parseOrigin(value: string, forgetPeers: boolean): NotedOrigin {
  const [nextId, nextHop, key = '', nextHash = ''] = JSON.parse(value) as [number, string, string?, string?];
  return { nextId, nextHop: forgetPeers ? '' : nextHop, key, nextHash };
}
