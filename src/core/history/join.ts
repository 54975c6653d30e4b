// Joining with only recent history, or none (H7 in docs/reference/protocol.md).
//
// A node that starts without rumors and with a `joinHistory` limit first reads a neighbor's version vector, page by
// page. The vector separates the history from the rumors that are published later. The neighbor rewinds it to the moment
// at which the join began, so a message that is published during the handshake counts as new. For each origin, the node
// declines all but the last `joinHistory` IDs of the history. Neighbors push history as soon as they hear from the node,
// so it ignores their rumors until the vector is complete. Origins that appear later are fetched in full.
//
// Only the first message of an epoch names the previous epoch. If the node declines that message, it does not wait for
// the previous epoch, so a publisher's runs can arrive in any order.
//
// An empty vector may come from another node that is joining. It therefore ends the join only for that neighbor.

import type { NodeComponents } from '../delivery/components.js';
import { solicitStatus } from '../delivery/statuses.js';
import type { Overlay } from '../membership/overlay.js';
import type { Peer } from '../protocol/context.js';
import { LIMITS } from '../protocol/limits.js';
import { Capability, historyPacket, type Status, type StatusContent, statusOf, type Want } from '../protocol/packet.js';
import type { Timer } from '../protocol/timers.js';
import type { History } from './history.js';

/** The search for the version vector that decides which rumors a joining node declines. */
export class Join implements Timer {
  isDone = false;
  /** The last origin name that the pages have covered so far. */
  private after = '';
  /** Time of the first contact with a neighbor, plus `historyTimeout`. After that, the node fetches all history. */
  private deadline = Number.POSITIVE_INFINITY;
  private readonly emptyPeers = new Set<Peer>();
  /** The neighbors that have been asked for a page outside the periodic requests. */
  private readonly greeted = new Set<Peer>();
  /** Time at which the node first had a neighbor to ask. */
  private startedAt: number | undefined;

  constructor(
    private readonly parts: NodeComponents,
    private readonly history: History,
    private readonly node: { readonly membership: { readonly overlay: Overlay } | undefined },
  ) {
    if (parts.peers.count > 0) this.onPeerAdded();
  }

  onPeerAdded(): void {
    const { timers, now } = this.parts.context;
    this.startedAt ??= now;
    if (!this.isDone) timers.armBy(this, now);
  }

  /** Returns whether a peer's rumors must be ignored for now, because they may be part of the declined history. */
  holdsRumorsFrom(peer: Peer): boolean {
    if (!this.isAwaited(peer)) return false;
    this.onContact();
    return true;
  }

  onStatus(packet: StatusContent, from: Peer): void {
    if (!this.isAwaited(from)) return;
    this.onContact();
    const status = statusOf(packet);
    const isVector = packet.kind === 'status' || packet.kind === 'capabilityQuery';
    if (isVector && this.history.isTrusted(from) && this.isNextPage(status)) return this.onPage(status, from);
    // The first Status reveals the peer's capabilities, and an answered challenge lets the peer send a large reply.
    if (packet.kind !== 'challenge' && packet.kind !== 'poll' && this.greeted.has(from)) return;
    this.greeted.add(from);
    this.request(from);
  }

  fire(now: number): void {
    const { peers, context, settings } = this.parts;
    if (now >= this.deadline || this.areAllEmpty) return this.end();
    const awaited = this.listAwaited();
    for (const peer of awaited) this.request(peer);
    const isRecent = this.elapsed < settings.historyTimeout || this.deadline < Number.POSITIVE_INFINITY;
    if (peers.count > 0) context.timers.arm(this, now + (isRecent ? RETRY_INTERVAL_MS : IDLE_RETRY_INTERVAL_MS));
  }

  /** Whether no neighbor has any history. A member first waits for its links, because its first neighbor may lag. */
  private get areAllEmpty(): boolean {
    if (this.emptyPeers.size === 0 || this.listAwaited().length > 0) return false;
    const { peers, settings } = this.parts;
    const overlay = this.node.membership?.overlay;
    if (overlay === undefined) return true;
    const wantedLinks = Math.min(settings.minNeighbors, settings.maxNeighbors, overlay.listLinkCandidates().length);
    return overlay.hasJoined && peers.count >= wantedLinks;
  }

  private get elapsed(): number {
    const { now } = this.parts.context;
    return now - (this.startedAt ?? now);
  }

  private isNextPage({ scope, capabilities, want }: Status): boolean {
    if (scope.kind === 'listed') return false;
    // A current vector may include new messages, so it is used only if the peer cannot send a rewound one.
    if (scope.kind === 'all')
      return want.length === 0 || (capabilities & this.parts.vector.capabilities & Capability.history) === 0;
    return scope.after <= this.after && (scope.upTo === undefined || scope.upTo > this.after);
  }

  private onPage({ want, scope }: Status, from: Peer): void {
    const upTo = scope.kind === 'range' ? scope.upTo : undefined;
    if (want.length === 0 && upTo === undefined && this.after === '') {
      this.emptyPeers.add(from);
      if (this.areAllEmpty) this.end();
      return;
    }
    const declined = want.filter((entry) => entry.identifier > this.after && this.decline(entry, from));
    this.history.announce(declined.map(({ identifier }) => identifier));
    if (upTo === undefined) return this.end();
    this.after = upTo;
    this.deadline = this.parts.context.now + this.parts.settings.historyTimeout;
    this.request(from);
  }

  /** Declines the older history of one origin. Returns whether the node has skipped it immediately. */
  private decline({ identifier, nextId }: Want, from: Peer): boolean {
    const { rumors, settings } = this.parts;
    const wantedId = nextId - settings.joinHistory;
    if (wantedId <= rumors.nextIdOf(identifier)) return false;
    const isValid = nextId <= LIMITS.maxRumorId + 1 && rumors.isValidOrigin(identifier);
    const origin = isValid ? rumors.getOrAddOrigin(identifier, from) : undefined;
    if (origin !== undefined) this.history.decline(origin, wantedId, from);
    return origin?.nextId === wantedId;
  }

  private request(peer: Peer): void {
    const { context, peers, vector } = this.parts;
    const isCapable = peers.hasCapability(peer, Capability.history);
    const age = Math.min(MAX_AGE_MS, Math.ceil(this.elapsed + Math.min(this.elapsed, MAX_TRANSIT_ALLOWANCE_MS)));
    if (isCapable) context.outbox.send(historyPacket('list', [], vector.capabilities, this.after, age), peer);
    else solicitStatus(this.parts, peer);
  }

  private listAwaited(): readonly Peer[] {
    const { peers } = this.parts;
    const awaited: Peer[] = [];
    for (let at = 0; at < peers.count && awaited.length < MAX_ASKED_PEERS; at++)
      if (this.isAwaited(peers.at(at))) awaited.push(peers.at(at));
    return awaited;
  }

  private isAwaited(peer: Peer): boolean {
    return !this.isDone && !this.emptyPeers.has(peer) && this.parts.mode.isAuthorized(peer);
  }

  private onContact(): void {
    const { context, settings } = this.parts;
    this.startedAt ??= context.now;
    this.deadline = Math.min(this.deadline, context.now + settings.historyTimeout);
    context.timers.armBy(this, context.now + RETRY_INTERVAL_MS);
  }

  private end(): void {
    this.isDone = true;
    this.parts.context.timers.disarm(this);
  }
}

/** Interval between requests for the vector, in milliseconds. It is short because new messages wait for the reply. */
const RETRY_INTERVAL_MS = 100;

/** Interval between requests when no neighbor has responded since startup, in milliseconds. */
const IDLE_RETRY_INTERVAL_MS = 1_000;

/** Maximum time that is added to the age in a request to make up for the request's own transit, in milliseconds. */
const MAX_TRANSIT_ALLOWANCE_MS = 100;

/** The largest age that a request can state, in milliseconds. */
const MAX_AGE_MS = 2 ** 32 - 1;

/** Maximum number of neighbors that are asked for their vector at a time. */
const MAX_ASKED_PEERS = 8;
