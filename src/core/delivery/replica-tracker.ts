// Counts the neighbors that have stored this node's messages, which implements `min_replicas` (X26 to X28 in
// docs/reference/protocol.md).
//
// A version vector cannot prove that a message is stored. The neighbor may not have written the message to disk, may
// have skipped it with a gap, or may have another message under the same ID. The tracker therefore asks each Peerster
// neighbor for a receipt (see receipt-issuer.ts) and counts the distinct names in the receipts. Course nodes issue no
// receipts and have no disk, so their version vectors count instead.
//
// Invariant: only recent evidence counts. A confirmation expires after `CONFIRMATION_TTL_MS`, and is revoked as soon as
// the neighbor reports that it is missing the messages. The tracker keeps polling while a caller waits.

import { Capability, MAX_RECEIPT_RANGES, type MessageRange, type Status, want } from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';
import type { Timer } from '../protocol/timers.js';
import type { NodeComponents } from './components.js';
import type { Delivery } from './delivery.js';
import { POLL_INTERVAL_MS } from './progress-tracker.js';
import { ReceiptIssuer } from './receipt-issuer.js';
import { challengeStatusFor } from './statuses.js';

/** A caller's wait for replicas. */
export interface ReplicaRequest {
  /** Returns the number of distinct neighbors that have recently confirmed the messages. */
  count(): number;
  cancel(): void;
}

interface PendingRequest {
  /** The messages to replicate, or undefined if the caller only waits for the neighbors to report their state. */
  readonly range: MessageRange | undefined;
  /** The latest confirmation from each address. `node` is the name of a Peerster node or the port of a course node. */
  readonly confirmations: Map<Peer, { readonly node: string | number; readonly at: number }>;
  /** The neighbors that were asked for a receipt as soon as they had acknowledged the messages. */
  readonly prompted: Set<Peer>;
  pollAt: number;
}

/** Counts how many neighbors have stored this node's own messages. Created on first use to save memory. */
export class ReplicaTracker implements Timer {
  /**
   * Counter that tells callers who are waiting for replicas to check again. It increases when a neighbor reports new
   * progress, and periodically while a request is pending.
   */
  version = 0;
  /** Answers the requests of the neighbors' trackers. */
  readonly issuer: ReceiptIssuer;
  /** The neighbors whose last Status showed none of this node's IDs beyond those that this node has. */
  private readonly reported = new Set<Peer>();
  private readonly requests = new Set<PendingRequest>();

  constructor(
    private readonly parts: NodeComponents,
    private readonly node: { readonly delivery: Delivery },
  ) {
    this.issuer = new ReceiptIssuer(parts);
  }

  /** Number of neighbors that have reported their state and have no unknown rumors from a previous run of this node. */
  get reportCount(): number {
    return this.reported.size;
  }

  /**
   * Offers a range of this node's messages to the neighbors, regardless of the dissemination strategy, and polls the
   * neighbors until the request is canceled. Without a range, only polls the neighbors for their state.
   */
  request(range?: MessageRange): ReplicaRequest {
    const { context } = this.parts;
    // Wait for the next event-loop iteration, or the poll would be sent before the rumor that it asks about.
    const request: PendingRequest = { range, confirmations: new Map(), prompted: new Set(), pollAt: context.now + 1 };
    this.requests.add(request);
    context.timers.armBy(this, request.pollAt);
    return {
      count: () => {
        const recent = [...request.confirmations.values()].filter(({ at }) => context.now - at <= CONFIRMATION_TTL_MS);
        return new Set(recent.map(({ node }) => node)).size;
      },
      cancel: () => void this.requests.delete(request),
    };
  }

  /** Updates the confirmations from a neighbor's version vector. */
  onStatus(status: Status, from: Peer): void {
    if (this.parts.peers.isUnvalidated(from)) return;
    this.recordReport(status, from);
    const acknowledged: MessageRange[] = [];
    for (const request of this.requests) {
      const { range, confirmations, prompted } = request;
      const nextId = range && nextIdIn(status, range.origin);
      if (range === undefined || nextId === undefined) continue;
      if (nextId <= range.lastId) confirmations.delete(from);
      else if (!this.issuesReceipts(from)) this.onCourseAcknowledgment(request, range, nextId, from);
      else if (!confirmations.has(from) && !prompted.has(from)) {
        prompted.add(from);
        acknowledged.push(range);
      }
    }
    this.requestReceipts(acknowledged, from);
  }

  /** Records that the node named `holder` has stored the given messages. */
  onReceipt(ranges: readonly MessageRange[], holder: string, from: Peer): void {
    const { context, peers } = this.parts;
    if (holder === context.name || peers.isUnvalidated(from)) return;
    for (const request of this.requests)
      if (ranges.some((range) => isSameRange(range, request.range))) this.confirm(request, holder, from);
  }

  removePeer(peer: Peer): void {
    this.reported.delete(peer);
    for (const { confirmations, prompted } of this.requests) {
      confirmations.delete(peer);
      prompted.delete(peer);
    }
  }

  fire(now: number): void {
    const due = [...this.requests].filter(({ pollAt }) => pollAt <= now);
    for (const request of due) request.pollAt = now + POLL_INTERVAL_MS;
    for (const { pollAt } of this.requests) this.parts.context.timers.armBy(this, pollAt);
    if (due.length === 0) return;
    const ranges = due.flatMap(({ range }) => range ?? []);
    for (const { origin, lastId } of ranges) {
      const rumor = this.parts.rumors.find(origin)?.get(lastId);
      if (rumor !== undefined) this.node.delivery.offerToAll(rumor);
    }
    this.poll(ranges);
    this.version++; // Wake the waiting callers so that they can check their timeouts.
  }

  private recordReport(status: Status, from: Peer): void {
    const { origin } = this.parts.context;
    const nextId = nextIdIn(status, origin);
    if (nextId === undefined) return;
    if (nextId > this.parts.rumors.nextIdOf(origin)) this.reported.delete(from);
    else if (!this.reported.has(from)) {
      this.reported.add(from);
      this.version++;
    }
  }

  /**
   * Counts a course node whose version vector covers the messages. A course node does not state its name, but it
   * listens on a single port, so addresses with the same port count once. IDs that this node has not assigned yet come
   * from a previous run, and show that the neighbor has other messages under this node's IDs.
   */
  private onCourseAcknowledgment(request: PendingRequest, { origin }: MessageRange, nextId: number, from: Peer): void {
    if (nextId > this.parts.rumors.nextIdOf(origin)) request.confirmations.delete(from);
    else this.confirm(request, from.port, from);
  }

  private confirm({ confirmations }: PendingRequest, node: string | number, from: Peer): void {
    confirmations.set(from, { node, at: this.parts.context.now });
    this.version++;
  }

  private issuesReceipts(peer: Peer): boolean {
    return this.parts.peers.hasCapability(peer, Capability.routes);
  }

  /**
   * Asks the neighbors for their state and for receipts. The tree strategy delays its acknowledgments, but a poll is
   * answered immediately. Course nodes are skipped, because they acknowledge each offer.
   */
  private poll(ranges: readonly MessageRange[]): void {
    const { peers, vector, context } = this.parts;
    const origins = ranges.length === 0 ? [context.origin] : [...new Set(ranges.map(({ origin }) => origin))];
    const status = vector.withEntries(origins.map((origin) => want(origin, this.parts.rumors.nextIdOf(origin))));
    for (const peer of peers.all) {
      if (ranges.length === 0 && this.reported.has(peer)) continue;
      // The reply of an unknown peer reveals whether the peer supports polling.
      if (!peers.areCapabilitiesKnown(peer)) context.outbox.send(challengeStatusFor(this.parts, peer), peer);
      else if (peers.hasCapability(peer, Capability.bundles)) context.outbox.send({ kind: 'poll', status }, peer);
      if (this.issuesReceipts(peer)) this.requestReceipts(ranges, peer);
    }
  }

  private requestReceipts(ranges: readonly MessageRange[], peer: Peer): void {
    const { context, vector } = this.parts;
    for (let at = 0; at < ranges.length; at += MAX_RECEIPT_RANGES) {
      const batch = ranges.slice(at, at + MAX_RECEIPT_RANGES);
      context.outbox.send({ kind: 'receiptRequest', ranges: batch, status: vector.withEntries([]) }, peer);
    }
  }
}

/** Returns the next ID that a Status reports for an origin, or undefined if the Status does not cover the origin. */
function nextIdIn({ want: wants, scope }: Status, origin: string): number | undefined {
  return wants.find(({ identifier }) => identifier === origin)?.nextId ?? (scope.kind === 'all' ? 1 : undefined);
}

function isSameRange(a: MessageRange, b: MessageRange | undefined): boolean {
  return a.lastId === b?.lastId && a.firstId === b.firstId && a.digest === b.digest && a.origin === b.origin;
}

/**
 * Time for which a confirmation counts, in milliseconds. A neighbor that has not renewed its confirmation may have
 * crashed and lost the messages. The time spans several polls to tolerate packet loss.
 */
const CONFIRMATION_TTL_MS = 1_000;
