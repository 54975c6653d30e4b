// Keeps a node's configured peers in line with the addresses that the user wrote.
//
// A host name stands for all of its addresses except the node's own, so one name can list a whole cluster, as a
// headless Kubernetes Service does. Names are resolved again periodically.
//
// Invariants:
// - A failed lookup removes no peer.
// - An address that has left a name is removed only after it has gone silent, because DNS responses can be partial. It
//   also stays while another entry refers to it.
// - An address that the user removed is not added again while the name keeps resolving to it.

import type { Node, PeerInfo } from '../../../core/node.js';
import { formatAddress } from '../../../core/protocol/address.js';
import type { Peer } from '../../../core/protocol/context.js';
import type { Address } from '../../../system/address.js';
import type { DiagnosticReporter } from '../../logging/logger.js';
import type { UdpPeer } from './address-book.js';

/** Interval between checks. A name is resolved at every check while it has no peers or one of its peers is silent. */
const CHECK_INTERVAL_MS = 5_000;
/** Interval between lookups of a name whose peers are all sending packets. */
const REFRESH_INTERVAL_MS = 15_000;
/** Time without a packet after which a peer counts as silent. */
const SILENCE_TIMEOUT_MS = 10_000;
/**
 * Number of anti-entropy periods per peer to wait for a peer's first packet. A peer that has as many peers as this node
 * stays silent for longer with a probability of about e^-10.
 */
const FIRST_PACKET_PERIODS = 10;

interface ConfiguredPeersOptions {
  /** Returns all peers at an address, including this node. Throws INVALID_ADDRESS. */
  readonly resolve: (address: Address) => Promise<readonly UdpPeer[]>;
  readonly node: Pick<Node, 'listPeers' | 'settings' | 'simple'>;
  /** Runs one step of the node. */
  readonly command: <T>(act: (node: Pick<Node, 'addPeer' | 'removePeer'>) => T) => T;
  /** Returns false while the node is paused. */
  readonly isRunning: () => boolean;
  readonly report: DiagnosticReporter;
}

/** An address as the user wrote it. */
interface Entry {
  readonly address: Address;
  /** The peers that were added for this address. */
  readonly peers: Set<UdpPeer>;
  /** The peers that the user removed individually. */
  readonly excluded: Set<UdpPeer>;
  /** Monotonic time at which the last lookup ended, or undefined while a lookup is running. */
  resolvedAt: number | undefined;
  /** The last problem that was logged, so that it is not logged again after every lookup. */
  problem: string | undefined;
}

/** The addresses and host names that were passed at startup or to AddPeer. */
export class ConfiguredPeers {
  private readonly entries = new Map<string, Entry>();
  /** The peers that have never sent a packet, with the monotonic time at which they were added. */
  private readonly unanswered = new Map<Peer, { readonly addedAt: number; isReported: boolean }>();
  private timer: NodeJS.Timeout | undefined;

  constructor(private readonly options: ConfiguredPeersOptions) {}

  /**
   * Tracks an address whose peers the node already has.
   *
   * @param resolved The peers at the address, or the error of a failed lookup.
   */
  track(address: Address, resolved: readonly UdpPeer[] | Error): void {
    const name = formatAddress(address);
    const peers = this.entries.get(name)?.peers ?? new Set();
    const entry: Entry = { address, peers, excluded: new Set(), resolvedAt: performance.now(), problem: undefined };
    this.entries.set(name, entry);
    if (!(resolved instanceof Error)) for (const peer of resolved) if (!peer.isSelf) this.attach(entry, peer);
    if (address.family === 0) this.reportProblem(entry, resolved);
    this.timer ??= setInterval(() => this.check(), CHECK_INTERVAL_MS).unref();
  }

  /** Adds all peers at an address and returns the first. Returns undefined if the address has only this node. */
  async add(address: Address): Promise<PeerInfo | undefined> {
    const peers = await this.options.resolve(address);
    const added = peers.map((peer) => this.options.command((node) => node.addPeer(peer))).find(Boolean);
    if (added !== undefined) this.track(address, peers);
    return added;
  }

  /** Removes all peers at an address. Returns whether there were any. A tracked name needs no lookup. */
  async remove(address: Address): Promise<boolean> {
    const name = formatAddress(address);
    const peers = [...(this.entries.get(name)?.peers ?? (await this.options.resolve(address)))];
    const wasPeer = this.options.command((node) => peers.map((peer) => node.removePeer(peer)).includes(true));
    this.entries.delete(name);
    for (const peer of peers) this.exclude(peer);
    return wasPeer;
  }

  *peers(): Iterable<UdpPeer> {
    for (const { peers, excluded } of this.entries.values()) yield* [...peers, ...excluded];
  }

  /** Returns the tracked host names as `host:port`, including names that have no peers at the moment. */
  hostnames(): string[] {
    return [...this.entries].flatMap(([name, { address }]) => (address.family === 0 ? [name] : []));
  }

  /** Returns the address of a peer as the user wrote it. */
  nameOf(peer: Peer): string {
    const numeric = formatAddress(peer);
    if (this.entries.has(numeric)) return numeric;
    for (const [name, { peers }] of this.entries) if (peers.has(peer as UdpPeer)) return name;
    return numeric;
  }

  stop(): void {
    clearInterval(this.timer);
    this.entries.clear();
  }

  private attach(entry: Entry, peer: UdpPeer): void {
    entry.peers.add(peer);
    if (!this.unanswered.has(peer)) this.unanswered.set(peer, { addedAt: performance.now(), isReported: false });
  }

  /** Stops tracking a peer that was removed, and any entry that has no other peer. */
  private exclude(peer: UdpPeer): void {
    this.unanswered.delete(peer);
    for (const [name, { peers, excluded }] of this.entries) {
      if (!peers.delete(peer)) continue;
      excluded.add(peer);
      if (peers.size === 0) this.entries.delete(name);
    }
  }

  private check(): void {
    if (!this.options.isRunning()) return;
    const known = new Map(this.options.node.listPeers(performance.now()).map((info) => [info.peer, info]));
    // The testbed removes peers directly from the core, bypassing this class. Exclude such peers here too, so that the
    // next lookup of their host name does not add them again.
    for (const { peers } of this.entries.values())
      for (const peer of peers) if (!known.get(peer)?.configured) this.exclude(peer);
    this.removeOwnAddresses();
    this.reportUnanswered(known);
    const now = performance.now();
    const isSilent = (peer: Peer): boolean =>
      now - (known.get(peer)?.heardAt ?? Number.NEGATIVE_INFINITY) >= SILENCE_TIMEOUT_MS;
    for (const entry of this.entries.values()) {
      const { address, peers, resolvedAt } = entry;
      if (address.family !== 0 || resolvedAt === undefined) continue;
      const silent = [...peers].filter(isSilent);
      if (peers.size === 0 || silent.length > 0 || now - resolvedAt >= REFRESH_INTERVAL_MS)
        void this.refresh(entry, silent);
    }
  }

  /**
   * Removes the peers of host names whose addresses have passed to this node. `refresh` adds them again if the node moves
   * on. A numeric peer stays, because removing it would also delete it from the data directory.
   */
  private removeOwnAddresses(): void {
    for (const { address, peers } of this.entries.values())
      for (const peer of peers) {
        if (address.family !== 0 || !peer.isSelf) continue;
        peers.delete(peer);
        this.unanswered.delete(peer);
        this.options.command((node) => node.removePeer(peer));
      }
  }

  private async refresh(entry: Entry, silent: readonly UdpPeer[]): Promise<void> {
    entry.resolvedAt = undefined;
    let resolved = await this.options.resolve(entry.address).catch((error: Error) => error);
    entry.resolvedAt = performance.now();
    if (this.entries.get(formatAddress(entry.address)) !== entry || !this.options.isRunning()) return;
    try {
      if (!(resolved instanceof Error)) this.update(entry, new Set(resolved), silent);
    } catch (error) {
      resolved = error as Error; // The peer list is full.
    }
    this.reportProblem(entry, resolved);
  }

  private update(entry: Entry, resolved: ReadonlySet<UdpPeer>, silent: readonly UdpPeer[]): void {
    const { command, report } = this.options;
    const name = formatAddress(entry.address);
    for (const peer of entry.excluded) if (!resolved.has(peer)) entry.excluded.delete(peer);
    for (const peer of silent) {
      if (resolved.has(peer) || !entry.peers.delete(peer)) continue;
      report('info', `${name} no longer resolves to ${formatAddress(peer)}`);
      if ([...this.entries.values()].some(({ peers }) => peers.has(peer))) continue;
      this.unanswered.delete(peer);
      command((node) => node.removePeer(peer));
    }
    for (const peer of resolved) {
      if (peer.isSelf || entry.peers.has(peer) || entry.excluded.has(peer)) continue;
      command((node) => node.addPeer(peer));
      this.attach(entry, peer);
      report('info', `${name} now resolves to ${formatAddress(peer)}`);
    }
  }

  /** Logs when a name starts or stops yielding peers. */
  private reportProblem(entry: Entry, resolved: readonly UdpPeer[] | Error): void {
    const address = formatAddress(entry.address);
    let problem: string | undefined;
    if (resolved instanceof Error) problem = resolved.message;
    else if (resolved.every(({ isSelf }) => isSelf)) problem = `${address} resolves only to this node's own address`;
    if (problem === entry.problem) return;
    entry.problem = problem;
    if (problem === undefined) return this.options.report('info', `${address} resolves to peers again`, { address });
    // It is normal for every node of a cluster to have the same list of names, including its own name.
    this.options.report(resolved instanceof Error ? 'warn' : 'info', `${problem}; retrying`, { address });
  }

  /** Warns once about each peer that has never sent a packet, and logs when such a peer finally does. */
  private reportUnanswered(known: ReadonlyMap<Peer, PeerInfo>): void {
    const { node, report } = this.options;
    if (node.simple) return; // Peers do not respond in simple mode.
    const timeout = Math.max(SILENCE_TIMEOUT_MS, FIRST_PACKET_PERIODS * node.settings.antiEntropy * known.size);
    for (const [peer, state] of this.unanswered) {
      const info = known.get(peer);
      const address = formatAddress(peer);
      if (info?.heardAt !== undefined) {
        this.unanswered.delete(peer);
        if (state.isReported) report('info', `peer ${address} has responded`, { address });
        continue;
      }
      const isOverdue = info?.reachability === 'unreachable' || performance.now() - state.addedAt >= timeout;
      if (state.isReported || !isOverdue) continue;
      state.isReported = true;
      const name = this.nameOf(peer);
      report(
        'warn',
        `peer ${address}${name === address ? '' : ` (${name})`} has never responded; check that it is running, that its --gossip-addr accepts packets at this address, that firewalls allow UDP in both directions, and that both nodes run in the same mode (compare their startup lines, and use --course if the peer is a course node)`,
        { address },
      );
    }
  }
}
