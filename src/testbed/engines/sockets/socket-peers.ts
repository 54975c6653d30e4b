// Keeps the links of a network on real sockets in step with the peer lists of its nodes. With a fixed topology, the links
// decide and the nodes are told their peers. In a self-organizing cluster, the nodes decide and the links follow.

import { setImmediate } from 'node:timers/promises';
import { formatAddress } from '../../../core/protocol/address.js';
import type { Peer } from '../../../core/protocol/context.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import type { PeerChange } from '../../../node/control/node-control.js';
import { resolveHosts } from '../../../node/udp/addresses/hosts.js';
import { parseAddress } from '../../../system/address.js';
import { checkLinksCanChange } from '../../scenario/membership.js';
import type { SocketAddress } from '../../scenario/programs/courses/course.js';
import { ChosenLinks } from '../chosen-links.js';
import { checkNewPeer, type Engine, type PeerLinks, selfLinkError, unknownAddressError } from '../engine.js';
import type { NetworkObservers } from '../network-observer.js';
import type { NodeSlot } from './node-instance.js';
import { type NodeInstance } from './node-instance.js';
import { pollSockets, type SocketLinks } from './socket-links.js';

/** Delay before a failed request for a node's peers is repeated, in milliseconds. */
const PEER_RETRY_DELAY_MS = 1_000;

/** The private parts of `SocketEngine` that `SocketPeers` uses. */
interface SocketPeersHost {
  readonly socketLinks: SocketLinks;
  readonly observers: NetworkObservers;
  readonly isSelfOrganizing: boolean;
  slotOf(node: number): NodeSlot;
  /** Runs `act` with the first node's slot, after the earlier commands of all the nodes. */
  command<T>(nodes: readonly number[], act: (slot: NodeSlot) => Promise<T>): Promise<T>;
  isClosing(): boolean;
}

export class SocketPeers implements PeerLinks {
  /** Maintains the links if the cluster is self-organizing. */
  readonly chosenLinks: ChosenLinks | undefined;
  /**
   * Node indexes by every address (ip:port) that has led to the node: its gossip addresses and the addresses of its
   * links. An entry outlives its socket, because a client may still use the address.
   */
  private readonly nodeByAddress = new Map<string, number>();

  constructor(
    private readonly engine: Engine,
    private readonly host: SocketPeersHost,
  ) {
    if (host.isSelfOrganizing) this.chosenLinks = new ChosenLinks((a, b, isUp) => this.onChosenLink(a, b, isUp));
  }

  /** Records the addresses of a node's new instance. */
  onAttached(node: number, gossipAddress: string): void {
    this.nodeByAddress.set(gossipAddress, node);
    if (this.chosenLinks !== undefined) this.nodeByAddress.set(this.addressOf(node, node), node);
  }

  link(a: number, b: number): Promise<void> {
    return this.host.command([a, b], async () => {
      checkLinksCanChange(this.engine);
      for (const node of [a, b]) this.host.slotOf(node).checkState('up', 'paused', 'down');
      if (a === b) throw selfLinkError(this.engine.names[a] as string);
      if (this.engine.areLinked(a, b)) throw this.linkError(a, b, 'are already linked');
      await this.openLink(a, b);
      const results = await Promise.allSettled([this.addPeer(a, b), this.addPeer(b, a)]);
      // The link exists even if a hung node failed to add the peer.
      this.host.observers.onLinkChange(this.engine.time.now, a, b, true);
      for (const each of results) if (each.status === 'rejected') throw each.reason;
    });
  }

  unlink(a: number, b: number): Promise<void> {
    return this.host.command([a, b], () => {
      checkLinksCanChange(this.engine);
      return this.closeLink(a, b);
    });
  }

  restorePeer(node: number, other: number): Promise<void> {
    return this.host.command([node, other], async () => {
      const { unlisted } = this.host.slotOf(node);
      await this.refreshUnlisted(node);
      if (!unlisted.has(other)) return;
      await this.addPeer(node, other);
      unlisted.delete(other);
    });
  }

  async changePeer(node: number, change: PeerChange, address: string): Promise<string> {
    const other = await this.findByAddress(address);
    if (other !== undefined && this.chosenLinks !== undefined)
      return this.host.command([node], () => this.changeUnlinkedPeer(node, change, other));
    if (other !== undefined)
      return this.host.command([node, other], () =>
        change === 'add' ? this.addLinkedPeer(node, other) : this.removeLinkedPeer(node, other),
      );
    // A node outside the network becomes a peer if it sends a packet to a node's gossip address.
    if ((await this.listPeers(node)).includes(address)) return address;
    throw unknownAddressError(address);
  }

  async toSeedAddress(node: number, address: string): Promise<string> {
    if (this.engine.membership === undefined) return address; // The node reports that membership is disabled.
    const other = await this.findByAddress(address);
    if (other === undefined) throw unknownAddressError(address);
    if (other === node) return this.engine.gossipAddress(node) ?? address;
    const seed = this.engine.names[other] as string;
    if (this.chosenLinks === undefined && !this.engine.areLinked(node, other))
      throw new PeersterError(
        'INVALID_ADDRESS',
        `${this.engine.names[node]} has no link to ${seed}; link the two nodes first`,
      );
    // The members of the local engine address each other by name (see `createConnections`).
    return this.engine.kind === 'local' ? seed : this.addressOf(other, node);
  }

  toGossipAddress(address: string): string {
    const node = this.nodeByAddress.get(address);
    return (node === undefined ? undefined : this.engine.gossipAddress(node)) ?? address;
  }

  onPeerChange(node: number, peer: Peer | undefined): void {
    void this.refreshChosenLinks(node);
    // If a client adds a peer through a node's UIPort, that node reports no event. The peer then discovers the node and
    // reports an event, so refresh the links of both nodes.
    const other = peer && this.engine.nodeOf(peer);
    if (other !== undefined) void this.refreshChosenLinks(other);
  }

  /** Updates the links of a self-organizing cluster from the current peers of a node, if the node is up. */
  async refreshChosenLinks(node: number): Promise<void> {
    if (this.chosenLinks === undefined) return;
    await setImmediate(); // A node in this process may be in the middle of changing its peers.
    const slot = this.host.slotOf(node);
    const { instance } = slot;
    const isUp = (): boolean => !this.host.isClosing() && slot.instance === instance && slot.state === 'up';
    // A node that does not respond keeps its last known peers until a later attempt succeeds.
    const retry = () =>
      void this.engine.time.at(this.engine.time.now + PEER_RETRY_DELAY_MS, () => void this.refreshChosenLinks(node));
    const addresses = isUp() ? await instance?.listPeers?.().catch(() => (isUp() ? retry() : undefined)) : undefined;
    const peers = addresses?.flatMap((address) => this.engine.nodeOf(parseAddress(address, 'peer')) ?? []);
    if (peers !== undefined && isUp()) this.chosenLinks.update(node, peers);
  }

  private onChosenLink(a: number, b: number, isUp: boolean): void {
    this.host.slotOf(a).neighbors[isUp ? 'add' : 'delete'](b);
    this.host.slotOf(b).neighbors[isUp ? 'add' : 'delete'](a);
    this.host.observers.onLinkChange(this.engine.time.now, a, b, isUp);
  }

  /** Adds or removes a fixed peer in a self-organizing cluster, whose links follow the nodes' peers. */
  private async changeUnlinkedPeer(node: number, change: PeerChange, other: number): Promise<string> {
    const instance = this.host.slotOf(node).requireUp();
    if (change === 'add') checkNewPeer(this.engine, node, other);
    const address = this.addressOf(other, node);
    await (change === 'add' ? instance.addPeer(address) : instance.removePeer(address));
    await this.refreshChosenLinks(node);
    return address;
  }

  /** Opens a link without adding the nodes to each other's peers. */
  async openLink(a: number, b: number): Promise<void> {
    await this.host.socketLinks.link(a, b);
    this.joinSlots(a, b);
  }

  /**
   * Synchronously links `node` to `other` on behalf of a dissemination strategy. The link stays open after the nodes
   * disconnect.
   *
   * @returns The address at which `node` reaches `other`, or undefined if `other` was removed or no socket is
   *   available.
   */
  linkForStrategy(node: number, other: number): SocketAddress | undefined {
    // With membership, an attempt to reach a node must not create a link that the topology does not have.
    if (this.engine.membership !== undefined) return this.host.socketLinks.addressOf(other, node);
    if (this.engine.state(other) === 'removed') return undefined;
    if (!this.engine.areLinked(node, other)) {
      try {
        void this.host.socketLinks.link(node, other);
      } catch {
        return undefined;
      }
      this.joinSlots(node, other);
      this.host.observers.onLinkChange(this.engine.time.now, node, other, true);
    }
    return this.host.socketLinks.addressOf(other, node);
  }

  private joinSlots(a: number, b: number): void {
    for (const [node, other] of [
      [a, b],
      [b, a],
    ] as const) {
      this.host.slotOf(node).neighbors.add(other);
      // The address is missing if the engine closed while the link was being opened.
      const address = this.host.socketLinks.addressOf(other, node);
      if (address !== undefined) this.nodeByAddress.set(formatAddress(address), other);
    }
  }

  /** Returns the index of the node that a name or an address refers to, or undefined if there is no such node. */
  private async findByAddress(text: string): Promise<number | undefined> {
    const known = this.engine.find(text) ?? this.nodeByAddress.get(text);
    if (known !== undefined) return known;
    try {
      const address = parseAddress(text, 'peer');
      const [host] = await resolveHosts(address, { host: '0.0.0.0', port: 0, family: 4 });
      const peer = { host, port: address.port };
      return this.nodeByAddress.get(formatAddress(peer)) ?? this.engine.nodeOf(peer);
    } catch {
      return undefined;
    }
  }

  /** Makes `other` a peer of `node` and links them if necessary. `other` discovers `node` from its first packet. */
  private async addLinkedPeer(node: number, other: number): Promise<string> {
    const slot = this.host.slotOf(node);
    slot.checkState('up');
    checkNewPeer(this.engine, node, other);
    if (!this.engine.areLinked(node, other)) {
      await this.openLink(node, other);
      this.host.observers.onLinkChange(this.engine.time.now, node, other, true);
      this.markUnlisted(other, node);
    }
    await this.addPeer(node, other);
    slot.unlisted.delete(other);
    return this.addressOf(other, node);
  }

  /** Removes `other` from the peers of `node`, and closes their link unless `other` still has `node` as a peer. */
  private async removeLinkedPeer(node: number, other: number): Promise<string> {
    const slot = this.host.slotOf(node);
    const instance = slot.requireUp();
    if (!this.engine.areLinked(node, other)) return this.engine.gossipAddress(other) ?? instance.gossipAddress;
    const address = this.addressOf(other, node);
    await instance.removePeer(address);
    this.markUnlisted(node, other);
    await this.refreshUnlisted(other);
    if (this.host.slotOf(other).unlisted.has(node)) await this.closeLink(node, other);
    return address;
  }

  private markUnlisted(node: number, other: number): void {
    this.host.slotOf(node).unlisted.add(other);
    this.host.observers.onPeerUnlisted(this.engine.time.now, node, other);
  }

  /**
   * Updates `NodeSlot.unlisted` with the peers that a node has discovered since the last check. Call this method before
   * pausing or crashing the node, because it cannot be queried afterward. A hung node keeps its last known state.
   */
  async refreshUnlisted(node: number): Promise<void> {
    const { unlisted, state } = this.host.slotOf(node);
    if (unlisted.size === 0 || state !== 'up') return;
    for (const address of await this.listPeers(node).catch(() => []))
      unlisted.delete(this.engine.nodeOf(parseAddress(address, 'peer')) ?? -1);
  }

  private async listPeers(node: number): Promise<readonly string[]> {
    const instance = this.host.slotOf(node).requireUp();
    return instance.listPeers?.() ?? instance.external?.record.peers().map(({ peer }) => formatAddress(peer)) ?? [];
  }

  /** Closes a link, then removes each node from the other's peers. Throws INVALID_STATE if the nodes are not linked. */
  async closeLink(a: number, b: number): Promise<void> {
    if (!this.engine.areLinked(a, b)) throw this.linkError(a, b, 'are not linked');
    const [ofA, ofB] = [this.addressOf(a, b), this.addressOf(b, a)];
    const [slotA, slotB] = [this.host.slotOf(a), this.host.slotOf(b)];
    this.host.socketLinks.unlink(a, b);
    slotA.neighbors.delete(b);
    slotB.neighbors.delete(a);
    slotA.unlisted.delete(b);
    slotB.unlisted.delete(a);
    this.host.observers.onLinkChange(this.engine.time.now, a, b, false);
    await Promise.all([
      slotA.runWhenUp((instance) => removeUnlinkedPeer(instance, ofB)),
      slotB.runWhenUp((instance) => removeUnlinkedPeer(instance, ofA)),
    ]);
  }

  private linkError(a: number, b: number, reason: string): PeersterError {
    return new PeersterError('INVALID_STATE', `${this.engine.names[a]} and ${this.engine.names[b]} ${reason}`);
  }

  private addPeer(node: number, peer: number): Promise<void> {
    const address = this.addressOf(peer, node);
    return this.host.slotOf(node).runWhenUp((instance) => instance.addPeer(address));
  }

  /** Returns the address at which `seenBy` reaches its neighbor `node`. */
  addressOf(node: number, seenBy: number): string {
    return formatAddress(this.host.socketLinks.addressOf(node, seenBy) as SocketAddress);
  }
}

/**
 * Removes the peer at a closed link's address. A datagram that is still in the node's socket buffer makes the node
 * rediscover the peer, so the removal is repeated after the node has read its socket.
 */
async function removeUnlinkedPeer(instance: NodeInstance, address: string): Promise<void> {
  await instance.removePeer(address);
  if (instance.external !== undefined) return;
  await pollSockets();
  await instance.removePeer(address);
}
