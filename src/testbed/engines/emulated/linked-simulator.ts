// Keeps the links of an emulated network in step with the peer lists of its nodes, whichever of the two changes first.

import type { Node } from '../../../core/node.js';
import type { Peer } from '../../../core/protocol/context.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import { checkLinksCanChange, isSelfOrganizing } from '../../scenario/membership.js';
import { ChosenLinks } from '../chosen-links.js';
import { type Neighbors, selfLinkError } from '../engine.js';
import { DeferredInputs, type LinkChange } from './node-table.js';
import { Simulator } from './simulator.js';
import type { VirtualTime } from './virtual-time.js';

/** A simulator with the link commands of `Engine`. */
export abstract class LinkedSimulator extends Simulator {
  abstract readonly time: VirtualTime;
  /** Maintains the links if the cluster is self-organizing. */
  protected readonly chosenLinks = isSelfOrganizing(this.options)
    ? new ChosenLinks((a, b, isUp) => (isUp ? this.addLink(a, b) : this.removeLink(a, b, false)))
    : undefined;

  abstract nodeOf(peer: Peer): number | undefined;

  async link(a: number, b: number): Promise<void> {
    this.checkLink(a, b, false);
    this.addLink(a, b);
    this.changeNode(a, { other: b, isLinked: true });
    this.changeNode(b, { other: a, isLinked: true });
    this.time.scheduleSlice();
  }

  async unlink(a: number, b: number): Promise<void> {
    this.checkLink(a, b, true);
    this.disconnect(a, b);
  }

  async restorePeer(index: number, other: number): Promise<void> {
    if (this.hasPeer(index, other)) return;
    this.changeNode(index, { other, isLinked: true });
    this.time.scheduleSlice();
  }

  areLinked(a: number, b: number): boolean {
    return this.links.has(a, b);
  }

  neighbors(index: number): Neighbors {
    return this.links.of(index);
  }

  private checkLink(a: number, b: number, isLinked: boolean): void {
    checkLinksCanChange(this.options);
    for (const node of [a, b]) this.nodes.check(node, ['up', 'paused', 'down']);
    if (a === b && !isLinked) throw selfLinkError(this.names[a] as string);
    if (a !== b && this.areLinked(a, b) === isLinked) return;
    throw new PeersterError(
      'INVALID_STATE',
      `${this.names[a]} and ${this.names[b]} are ${isLinked ? 'not linked' : 'already linked'}`,
    );
  }

  private disconnect(a: number, b: number): void {
    this.removeLink(a, b);
    this.changeNode(a, { other: b, isLinked: false });
    this.changeNode(b, { other: a, isLinked: false });
  }

  protected disconnectAll(index: number): void {
    for (const other of [...this.links.of(index)]) this.disconnect(index, other);
  }

  protected onMemberStep(index: number): void {
    const { state, core } = this.nodes.at(index);
    if (state === 'up')
      this.chosenLinks?.update(
        index,
        [...core.neighbors].map(({ port }) => port), // Array.from with a function is several times as slow.
      );
    else if (core.membership?.hasLeft === true && this.leaving.delete(index))
      this.defer(() => this.disconnectAll(index));
  }

  /** Updates a node's peers immediately, or defers the change until the node is up again. */
  protected changeNode(index: number, change: LinkChange): void {
    const node = this.nodes.at(index);
    const peer = this.peer(change.other);
    if (node.state === 'up')
      this.runStep(index, (core) => void (change.isLinked ? core.addPeer(peer) : core.removePeer(peer)));
    else if (node.state !== 'removed') (node.deferred ??= new DeferredInputs()).changes.push(change);
  }

  protected addLink(a: number, b: number): void {
    this.links.add(a, b);
    this.note(`link ${a} ${b}`);
    this.observers.onLinkChange(this.now, a, b, true);
  }

  private removeLink(a: number, b: number, isCut = true): void {
    this.links.remove(a, b, isCut);
    this.note(`unlink ${a} ${b}`);
    this.observers.onLinkChange(this.now, a, b, false, !isCut);
  }

  /** Adds and removes links to match a node's peer list after an API call has changed the list. */
  protected syncLinksWithPeers(index: number): void {
    const known = new Set(Array.from(this.node(index).neighbors, ({ port }) => port));
    for (const other of [...this.links.of(index)]) {
      if (known.delete(other)) continue;
      this.observers.onPeerUnlisted(this.now, index, other);
      this.removeIfUnknown(index, other, true);
    }
    for (const other of known) {
      this.addLink(index, other);
      this.observers.onPeerUnlisted(this.now, other, index);
    }
  }

  /**
   * Removes the link after a node has dropped a peer. The link stays if the other node still lists this node as a peer.
   */
  protected removeIfUnknown(index: number, other: number, isCut: boolean): void {
    if (this.areLinked(index, other) && !this.hasPeer(other, index)) this.removeLink(index, other, isCut);
  }

  /** Reports whether a node lists a linked node as a peer, or will do so when it is up again. */
  private hasPeer(index: number, other: number): boolean {
    // The node may not have been created yet. If so, it will list the other node as a peer when it starts.
    const core: Node | undefined = this.node(index);
    const deferred = this.nodes.at(index).deferred?.changes.findLast((change) => change.other === other);
    return deferred?.isLinked ?? (core === undefined || core.neighbors.indexOf(this.peer(other)) >= 0);
  }

  /**
   * Recreates the link to a newly discovered peer if necessary. The link may have been removed when the strategies on
   * both nodes disconnected.
   */
  protected onPeerDiscovered(index: number, peer: Peer): void {
    const other = this.nodeOf(peer);
    if (other !== undefined && this.chosenLinks === undefined && !this.areLinked(index, other))
      this.addLink(index, other);
  }
}
