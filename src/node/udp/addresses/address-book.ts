// Interns peer addresses, so that the core can compare peers by identity and use them as map keys.

import type { Peer } from '../../../core/protocol/context.js';
import { canonicalHost } from '../../../system/address.js';

/**
 * Maps each address to a single `UdpPeer` object, so that peers can be compared with `===`.
 *
 * Source addresses can be spoofed, so the cache is bounded by using two generations. A lookup moves a peer into the
 * young generation. When the young generation is full, the old generation is discarded, except for the pinned peers.
 */
export class AddressBook {
  private young = new Map<number, Map<string, UdpPeer>>();
  private old = new Map<number, Map<string, UdpPeer>>();
  private count = 0;

  constructor(private readonly options: AddressBookOptions) {}

  /**
   * Returns the peer for a numeric address that a socket reported. Looking up a recently used address allocates no
   * memory.
   */
  intern(host: string, port: number): UdpPeer {
    return this.young.get(port)?.get(host) ?? this.find(host, port);
  }

  /** Total number of cached addresses in the young and old generations. */
  get size(): number {
    return this.count + countAddresses(this.old);
  }

  private find(host: string, port: number): UdpPeer {
    const canonical = canonicalHost(host);
    const { family, isSelf } = this.options;
    const known = this.young.get(port)?.get(canonical) ?? this.old.get(port)?.get(canonical);
    const peer = known ?? createPeer(canonical, port, family, isSelf);
    if (this.count >= GENERATION_SIZE) this.startGeneration();
    this.insert(canonical, peer);
    // Also cache the non-canonical spelling so that the next lookup takes the fast path.
    if (canonical !== host) this.insert(host, peer);
    return peer;
  }

  private insert(host: string, peer: UdpPeer): void {
    let hosts = this.young.get(peer.port);
    if (hosts === undefined) this.young.set(peer.port, (hosts = new Map()));
    if (!hosts.has(host)) this.count++;
    hosts.set(host, peer);
  }

  private startGeneration(): void {
    this.old = this.young;
    this.young = new Map();
    this.count = 0;
    for (const peer of this.options.pinned()) this.insert(peer.host, peer);
  }
}

/** Maximum number of addresses in one generation. Each address uses about 200 bytes. */
const GENERATION_SIZE = 4_096;

type AddressPredicate = (host: string, port: number) => boolean;

interface AddressBookOptions {
  /** Address family of the node's socket. */
  readonly family: 4 | 6;
  readonly isSelf: AddressPredicate;
  /** Returns the peers that are in use and must not be evicted from the cache. Called before each eviction. */
  readonly pinned: () => Iterable<UdpPeer>;
}

function countAddresses(generation: ReadonlyMap<number, ReadonlyMap<string, UdpPeer>>): number {
  let sum = 0;
  for (const hosts of generation.values()) sum += hosts.size;
  return sum;
}

/** A peer of a UDP node. `host` is a numeric address in canonical form. */
export class UdpPeer implements Peer {
  constructor(
    readonly host: string,
    readonly port: number,
    /**
     * The host in the form that the node's socket requires. An IPv6 socket addresses IPv4 hosts as `::ffff:a.b.c.d`.
     */
    readonly target: string,
    private readonly isOwnAddress?: AddressPredicate,
  ) {}

  /** Whether the address belongs to this node at the moment. An address can pass from one machine to another. */
  get isSelf(): boolean {
    return this.isOwnAddress?.(this.host, this.port) === true;
  }
}

/** Creates a peer for a canonical numeric host, to be reached through a socket of the given address family. */
export function createPeer(host: string, port: number, family: 4 | 6, isSelf?: AddressPredicate): UdpPeer {
  return new UdpPeer(host, port, family === 6 && !host.includes(':') ? `::ffff:${host}` : host, isSelf);
}
