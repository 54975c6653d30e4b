// Push-pull anti-entropy, as in section 1.3 of Demers et al. 1987, "Epidemic algorithms for replicated database
// maintenance". See section A of docs/reference/protocol.md.
//
// Once per period, a node sends a Status to a random peer. The Status contains the node's version vector, which lists
// the next ID that the node expects from each origin. The peer resolves the differences in `Delivery.onStatus`: it
// pushes the rumors that the node is missing, and pulls the rumors that it is missing itself by replying with its own
// vector. Every rumor therefore reaches every connected node eventually, whatever missing ranges the dissemination
// strategy has left. A large version vector is compared by fingerprints instead (reconciliation.ts).

import type { NodeComponents } from '../delivery/components.js';
import type { Delivery } from '../delivery/delivery.js';
import { fullStatusFor } from '../delivery/statuses.js';
import { MAX_STATUS_PING_BYTES } from '../peers/amplification-limiter.js';
import type { Peer } from '../protocol/context.js';
import { Capability, type Status } from '../protocol/packet.js';
import type { Timer } from '../protocol/timers.js';
import type { Dissemination } from './dissemination.js';
import type { Reconciliation } from './reconciliation.js';

/** The periodic timer that sends this node's version vector to a random peer. */
export class AntiEntropy implements Timer {
  /**
   * The peer that was chosen in the previous anti-entropy period. The next period skips this peer, so a node with two
   * neighbors alternates between them.
   */
  private lastPeer: Peer | undefined;
  /** Number of large version vectors that were sent to each peer that has never sent a Status. */
  private unanswered: WeakMap<Peer, number> | undefined;

  constructor(
    private readonly parts: NodeComponents,
    private readonly node: AntiEntropyHost,
  ) {
    const { context, settings } = parts;
    // The random phase and the jitter in `fire` keep nodes that start together from sending at the same time.
    const first = Math.ceil(context.random.fraction() * settings.antiEntropy);
    if (settings.antiEntropy > 0) context.timers.arm(this, context.now + first);
  }

  fire(now: number): void {
    const { antiEntropy, antiEntropyJitter } = this.parts.settings;
    const wait = antiEntropy * (1 + antiEntropyJitter * (2 * this.parts.context.random.fraction() - 1));
    this.parts.context.timers.arm(this, now + Math.ceil(wait));
    const { delivery, strategy } = this.node;
    // This is the only periodic timer that most nodes have, so it also discards idle state.
    strategy.prune?.();
    delivery.prune();
    this.parts.peers.departures?.ping();
    // A peer that has stopped responding gets an additional Status, so that it catches up quickly when it returns.
    const silentPeer = delivery.findSilentPeer();
    // Skip the exchange if the strategy has already sent the vector in this period. Do not skip it during a repair of
    // holes in the log, because `sendVector` also requests the missing messages from some peers.
    const canSkip =
      this.node.holeRepair?.isActive !== true && strategy.hasSentVectorSince?.(now - antiEntropy) === true;
    if (canSkip) return silentPeer === undefined ? undefined : this.sendVector(silentPeer);
    const peer = this.parts.peers.pick(this.lastPeer) ?? this.lastPeer;
    if (silentPeer !== undefined && silentPeer !== peer) this.sendVector(silentPeer);
    if (peer === undefined || !this.parts.peers.has(peer) || this.parts.peers.isDeparted(peer)) return;
    this.lastPeer = peer;
    this.sendVector(peer);
  }

  /**
   * Sends the version vector to a peer. If the vector is large and the peer supports fingerprints, sends only the
   * fingerprint.
   *
   * If the peer cannot answer history queries, the vector also requests the messages that are missing from the log.
   */
  sendVector(peer: Peer): void {
    const { context, peers, vector } = this.parts;
    if (peers.sendBudgetFor(peer) < MAX_STATUS_PING_BYTES) return;
    const request = peers.hasCapability(peer, Capability.history)
      ? undefined
      : this.node.holeRepair?.createRewoundStatus(peer);
    const supportsPartial = peers.hasCapability(peer, Capability.bundles);
    if (supportsPartial && this.prefersFingerprint) this.node.reconciliation.start(peer);
    else if (supportsPartial || request === undefined) context.outbox.send(fullStatusFor(this.parts, peer), peer);
    if (!supportsPartial && !vector.fits(MAX_SMALL_VECTOR_BYTES)) this.queryIfStatusesAreLost(peer);
    if (request !== undefined) context.outbox.send(request, peer);
  }

  /** Whether to send a fingerprint instead of the version vector, if the peer supports fingerprints. */
  private get prefersFingerprint(): boolean {
    const { mode, rumors, vector } = this.parts;
    // Each member that publishes adds an entry to the vector, so idle traffic would grow with the size of the cluster.
    // A fingerprint has a constant size.
    if (this.node.membership !== undefined && rumors.origins.length > 0) return true;
    return mode.prefersFingerprint || !vector.fits(MAX_SMALL_VECTOR_BYTES);
  }

  /**
   * Sends a small Status to a peer whose Statuses do not arrive (U7). If the path drops large datagrams, two nodes with
   * large vectors would otherwise never learn that they can exchange fragments. A peer that has sent other packets gets
   * a capability query. A silent peer may be a course node that has not started, and gets an ordinary Status.
   */
  private queryIfStatusesAreLost(peer: Peer): void {
    const { context, peers, vector } = this.parts;
    if (vector.capabilities === 0 || peers.areCapabilitiesKnown(peer)) return;
    this.unanswered ??= new WeakMap();
    const count = (this.unanswered.get(peer) ?? 0) + 1;
    this.unanswered.set(peer, count);
    if (count % LARGE_VECTORS_PER_QUERY !== 0) return;
    const isSilent = peers.lastHeard(peer) === undefined;
    if (isSilent) context.outbox.send(vector.toSingleStatus([], SMALL_STATUS_BYTES), peer);
    else context.outbox.send({ kind: 'capabilityQuery', status: vector.withEntries([]) }, peer);
  }
}

/** The parts of `Broadcast` that anti-entropy uses. */
interface AntiEntropyHost {
  readonly strategy: Dissemination;
  readonly delivery: Delivery;
  readonly reconciliation: Reconciliation;
  readonly holeRepair: { readonly isActive: boolean; createRewoundStatus(peer: Peer): Status | undefined } | undefined;
  /** Undefined if membership is disabled. */
  readonly membership: object | undefined;
}

/**
 * Maximum size of a version vector that is sent in full instead of as a fingerprint, in bytes. A datagram of this size
 * is not fragmented on common links.
 */
const MAX_SMALL_VECTOR_BYTES = 1_200;

/** Size of the entries of a Status that passes any path, in bytes. IPv4 guarantees datagrams of 576 bytes. */
const SMALL_STATUS_BYTES = 500;

/** Number of unanswered large version vectors before each small Status. A reachable peer sends a Status sooner. */
const LARGE_VECTORS_PER_QUERY = 5;
