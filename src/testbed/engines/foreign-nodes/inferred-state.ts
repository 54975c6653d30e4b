// Infers which rumors an external node has from the packets that it sends.
//
// An arrival alone proves nothing, because the node may drop the datagram. A Status proves that the node has all rumors
// in its version vector, and a forwarded rumor proves that the node has that rumor. When the proof appears, the
// acceptance is reported with the time of the rumor's arrival.

import { textOf } from '../../../core/protocol/content.js';
import { type Rumor, type Status, type Want, want } from '../../../core/protocol/packet.js';

/** A message that a user has given to an external node. */
export interface SubmittedMessage {
  readonly text: string;
  /** The state of the instance that received the message. */
  readonly instance: InferredState;
  /** Network time at which the program accepted the message, in milliseconds. Undefined until then. */
  acceptedAt?: number;
  /** The first time since `acceptedAt` at which the node had a neighbor, and could therefore send the message. */
  dueAt?: number;
  /** The ID under which the node has published the message. */
  id?: number;
  /** The error of the publication, if the node has exceeded its time limit. */
  error?: Error;
}

export type AcceptedMessage = SubmittedMessage & { readonly acceptedAt: number };

/**
 * The messages that an external node instance is known to have. Subclasses infer them from traffic or from the node's
 * own reports.
 */
export abstract class InferredState {
  private readonly waiters = new Set<{ readonly text: string; readonly resolve: (id: number) => void }>();
  /** The unpublished messages of all instances of the node, oldest first. */
  private submissions = new Set<SubmittedMessage>();
  /** For each published message that had to wait for a neighbor, the time at which the node accepted it, by ID. */
  private heldTimes = new Map<number, number>();
  /** The part of the error message that explains why a submitted message is considered unpublished. */
  readonly missingEvidence: string = 'the node did not send the message as a rumor with a new ID (1 or higher)';

  abstract vector(): readonly Want[];
  abstract nextId(origin: string): number;
  /** Whether the node may be holding back its unsent messages until its peers respond, instead of having dropped them. */
  abstract get mayHoldMessages(): boolean;

  /** Takes over the submissions of the node's previous instance. A program with a disk can still publish them. */
  inheritSubmissions(previous: InferredState | undefined): void {
    if (previous === undefined) return;
    this.submissions = previous.submissions;
    this.heldTimes = previous.heldTimes;
  }

  /** Tracks a message until the node publishes it. Call this method before the program receives the message. */
  addSubmission(text: string): SubmittedMessage {
    const submission = { text, instance: this };
    this.submissions.add(submission);
    return submission;
  }

  /** Stops tracking a message if the program has not accepted it. */
  discardIfRejected(submission: SubmittedMessage): void {
    if (submission.acceptedAt === undefined) this.submissions.delete(submission);
  }

  /** Returns the messages that any instance of the node has accepted, and that none has published. */
  listUnsent(): AcceptedMessage[] {
    return [...this.submissions].filter((each): each is AcceptedMessage => each.acceptedAt !== undefined);
  }

  /** Whether this instance has accepted a message that it has not published. */
  get hasUnsent(): boolean {
    return this.listUnsent().some(({ instance }) => instance === this);
  }

  /** Returns the time at which the node accepted one of its published messages, if it had no neighbor then. */
  heldSince(id: number): number | undefined {
    return this.heldTimes.get(id);
  }

  /** Returns the ID of an unpublished message, if the testbed assigns the IDs. */
  idOf(_text: string): number | undefined {
    return undefined;
  }

  /** Removes and returns the submission that a newly published payload belongs to. */
  protected takeSubmission(text: string, id: number): SubmittedMessage | undefined {
    const matching = [...this.submissions].filter((each) => each.text === text);
    const submission = matching.find(({ instance }) => instance === this) ?? matching[0];
    if (submission === undefined) return undefined;
    this.submissions.delete(submission);
    submission.id = id;
    const { acceptedAt, dueAt } = submission;
    if (acceptedAt !== undefined && dueAt !== acceptedAt) this.heldTimes.set(id, acceptedAt);
    return submission;
  }

  /** Records that a user is submitting a message to the node. Returns the payload to pass to the program. */
  prepareMessage(text: string, _at: number): string {
    return text;
  }

  /** Processes one line of the node's output. */
  addLine(_line: string, _at: number): void {}

  /** Resolves with the ID of the node's next own rumor with this payload. Rejects if the signal aborts. */
  async waitForPublished(text: string, signal: AbortSignal): Promise<number> {
    signal.throwIfAborted();
    return new Promise((resolve, reject) => {
      const waiter = { text, resolve };
      this.waiters.add(waiter);
      signal.addEventListener('abort', () => this.waiters.delete(waiter) && reject(signal.reason as Error), {
        once: true,
      });
    });
  }

  /** Passes the ID of a newly published rumor to the oldest waiter for that payload. */
  protected resolveWaiter(text: string, id: number): void {
    const waiter = [...this.waiters].find((one) => one.text === text);
    if (waiter !== undefined && this.waiters.delete(waiter)) waiter.resolve(id);
  }
}

/** The state of an external node instance, inferred from the Status packets and rumors that the node sends. */
export class TrafficInferredState extends InferredState {
  private readonly origins = new Map<string, InferredOrigin>();
  /** IDs of the node's own rumors that it has sent, or has received back after a restart. */
  private readonly ownIds = new Set<number>();

  /**
   * @param onAccepted Called for each accepted rumor, in ID order per origin. A rumor may be reported out of order if
   *   the
   *   node's Status listed it before it arrived.
   */
  constructor(
    readonly name: string,
    private readonly onAccepted: (origin: string, id: number, arrival: Arrival) => void,
  ) {
    super();
  }

  /** Returns the node's version vector, as inferred from the Status packets and rumors that the node has sent. */
  vector(): readonly Want[] {
    return [...this.origins].flatMap(([origin, { nextId }]) => (nextId > 1 ? [want(origin, nextId)] : []));
  }

  nextId(origin: string): number {
    return this.origins.get(origin)?.nextId ?? 1;
  }

  /** True if the node's Status claims a rumor of its own that has not been seen yet. */
  get mayHoldMessages(): boolean {
    return this.nextId(this.name) - 1 > this.ownIds.size;
  }

  hasArrived({ origin, id }: Rumor): boolean {
    return this.origins.get(origin)?.hasArrived(id) ?? false;
  }

  /** Records that a rumor was delivered to the node. */
  received({ origin, id, kind }: Rumor, arrival: Arrival): void {
    if (origin === this.name) this.ownIds.add(id);
    this.originOf(origin).addArrival(id, kind === 'rumor', arrival);
  }

  /**
   * Records that the node sent a rumor and therefore has it. Returns whether the rumor is a newly published rumor of
   * this node.
   */
  sent(rumor: Rumor, at: number): boolean {
    const { origin, id, kind } = rumor;
    const inferred = this.originOf(origin);
    const isFirst = origin === this.name && !this.ownIds.has(id);
    if (isFirst) {
      // The time for which a node holds back a message is part of the message's latency.
      const { dueAt = at } = this.takeSubmission(textOf(rumor), id) ?? {};
      this.received(rumor, { at: dueAt, from: -1 });
    }
    if (origin === this.name) inferred.advance(id + 1);
    else inferred.forward(id);
    this.reportAccepted(origin, inferred, at);
    if (isFirst && kind === 'rumor') this.resolveWaiter(textOf(rumor), id);
    return isFirst;
  }

  sentStatus({ want: wants }: Status, at: number): void {
    for (const { identifier, nextId } of wants) {
      const inferred = this.originOf(identifier);
      inferred.advance(nextId);
      this.reportAccepted(identifier, inferred, at);
    }
  }

  private originOf(origin: string): InferredOrigin {
    let inferred = this.origins.get(origin);
    if (inferred === undefined) this.origins.set(origin, (inferred = new InferredOrigin()));
    return inferred;
  }

  private reportAccepted(origin: string, inferred: InferredOrigin, now: number): void {
    for (const [id, arrival] of inferred.takeAccepted(now, origin === this.name)) this.onAccepted(origin, id, arrival);
  }
}

/** Placeholder for `Arrival.from` if the sender of a rumor is unknown. */
export const UNKNOWN_SENDER = -2;

/** The time at which a rumor arrived at a node, and the node that sent it. */
export interface Arrival {
  readonly at: number;
  /** Index of the sending node, -1 if the node published the rumor itself, or UNKNOWN_SENDER. */
  readonly from: number;
}

/**
 * Maximum number of arrivals to store per rumor. More than one is needed because a node may drop a rumor that arrives
 * out of order and accept a later copy. If all stored copies came too early, a later copy replaces the last.
 */
const MAX_ARRIVALS_PER_RUMOR = 4;

/** Time to wait for a gap in a node's own rumor IDs to be filled before skipping the gap, in milliseconds. */
const GAP_TIMEOUT_MS = 1_000;

/**
 * Tracks which rumors from one origin a node has. A Status confirms all IDs below its next ID. A forwarded rumor
 * confirms only its own ID, because a node may forward a rumor that arrived out of order (G4).
 */
class InferredOrigin {
  /** The lowest ID that the node is not yet known to have. */
  nextId = 1;
  /** The lowest ID that has been neither reported nor skipped. */
  private nextToReport = 1;
  /**
   * IDs above `nextToReport` that have already been reported. This happens if the node's Status lists an earlier rumor
   * that never arrived.
   */
  private readonly reportedAhead = new Set<number>();
  private lastReportedAt = 0;
  /** Arrivals of the rumors that are not reported yet, by ID. Route rumors are tracked here but never reported. */
  private readonly unreported = new Map<number, { readonly hasText: boolean; readonly arrivals: Arrival[] }>();
  /** IDs above `nextId` that the node has forwarded. */
  private readonly forwarded = new Set<number>();

  /** Records that a rumor was delivered to the node, or that the node published the rumor. */
  addArrival(id: number, hasText: boolean, arrival: Arrival): void {
    if (id < this.nextToReport || this.reportedAhead.has(id)) return;
    const known = this.unreported.get(id);
    if (known === undefined) return void this.unreported.set(id, { hasText, arrivals: [arrival] });
    const { arrivals } = known;
    if (arrivals.length < MAX_ARRIVALS_PER_RUMOR) arrivals.push(arrival);
    else if (!arrivals.some((each) => this.isAcceptable(each))) arrivals[arrivals.length - 1] = arrival;
  }

  /** Returns whether the rumor has already arrived or the node is otherwise known to have it. */
  hasArrived(id: number): boolean {
    return id < this.nextId || this.unreported.has(id);
  }

  /** Records that the node is known to have all rumors below `nextId`. */
  advance(nextId: number): void {
    if (nextId > this.nextId) this.nextId = nextId;
    while (this.forwarded.delete(this.nextId)) this.nextId++;
  }

  /** Records that the node forwarded a rumor of another origin. */
  forward(id: number): void {
    if (id < this.nextId) return;
    this.forwarded.add(id);
    this.advance(this.nextId);
  }

  /**
   * Yields the rumors whose acceptance has been confirmed since the last call, in ID order. `isOwn` is true if the node
   * is the origin.
   */
  *takeAccepted(now: number, isOwn: boolean): Generator<[id: number, arrival: Arrival]> {
    // If there is a gap in the node's own rumor IDs, skip it only after a timeout. The node normally sends the missing
    // rumor later, and that packet shows when it was published and whether it has a payload.
    if (isOwn && this.isOverdue(now))
      this.nextToReport = [...this.unreported.keys()].reduce((a, b) => Math.min(a, b), this.nextId);
    while (this.nextToReport < this.nextId && this.unreported.has(this.nextToReport))
      yield* this.take(this.nextToReport);
    if (isOwn || this.unreported.size === 0 || this.nextToReport >= this.nextId) return;
    const claimed = [...this.unreported.keys()].filter((id) => id < this.nextId);
    for (const id of claimed.sort((a, b) => a - b)) yield* this.take(id);
  }

  private *take(id: number): Generator<[id: number, arrival: Arrival]> {
    const { hasText, arrivals } = this.unreported.get(id) as { hasText: boolean; arrivals: Arrival[] };
    this.unreported.delete(id);
    this.reportedAhead.add(id);
    while (this.reportedAhead.delete(this.nextToReport)) this.nextToReport++;
    if (hasText) yield [id, this.chooseArrival(arrivals)];
  }

  /**
   * Chooses which arrival of a rumor the node accepted. This is the first arrival after the preceding rumor was
   * accepted. If there is no such arrival, the node must have buffered the earliest copy until the preceding rumor
   * arrived. The node's own publication takes precedence over the copies that come back to the node.
   */
  private chooseArrival(arrivals: readonly Arrival[]): Arrival {
    const arrival = (arrivals.find((each) => this.isAcceptable(each)) ?? arrivals[0]) as Arrival;
    this.lastReportedAt = Math.max(this.lastReportedAt, arrival.at);
    return { at: this.lastReportedAt, from: arrival.from };
  }

  private isAcceptable({ at, from }: Arrival): boolean {
    return from === -1 || at >= this.lastReportedAt;
  }

  private isOverdue(now: number): boolean {
    for (const { arrivals } of this.unreported.values())
      if (now - (arrivals[0] as Arrival).at > GAP_TIMEOUT_MS) return true;
    return false;
  }
}
