// What a node holds, as far as its own datagrams show it: a Status shows its vector, a rumor that it passes on shows that it has it.
import { type Rumor, type Status, type Want, want } from '../../../core/protocol/packet.js';

/** What one instance of an external node holds, as far as that is known. */
export abstract class ExternalState {
  private readonly waiters = new Set<{ readonly text: string; readonly resolve: (id: number) => void }>();
  /** What is missing while a text that it took is not known to be published, in words. */
  readonly unseen: string = 'no rumor with that text and a new ID (1 or higher) was sent';

  abstract vector(): readonly Want[];
  abstract nextId(origin: string): number;

  /** A user publishes a text at the node. Returns what the node is to be given in its place. */
  give(text: string, _at: number): string {
    return text;
  }

  /** It has printed a line. */
  addLine(_line: string, _at: number): void {}

  /** Resolves with the id of the next rumor of its own with this text. Rejects with the signal's reason. */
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

  /** A rumor of its own is published. Of several who wait for the same text the first one gets its id. */
  protected resolveWaiter(text: string, id: number): void {
    const waiter = [...this.waiters].find((one) => one.text === text);
    if (waiter !== undefined && this.waiters.delete(waiter)) waiter.resolve(id);
  }
}

/** Infers the state of one instance of a node from its traffic. */
export class InferredNode extends ExternalState {
  private readonly origins = new Map<string, InferredOrigin>();
  /** Own ids that have left it. */
  private readonly sentIds = new Set<number>();

  /** `onAccepted`: of each origin in the order of the ids, but for a rumor that the node claimed to hold before it came. */
  constructor(
    readonly name: string,
    private readonly onAccepted: (origin: string, id: number, arrival: Arrival) => void,
  ) {
    super();
  }

  /** From its own Statuses and the rumors that it sent. */
  vector(): readonly Want[] {
    return [...this.origins].flatMap(([origin, { nextId }]) => (nextId > 1 ? [want(origin, nextId)] : []));
  }

  nextId(origin: string): number {
    return this.origins.get(origin)?.nextId ?? 1;
  }

  hasArrived({ origin, id }: Rumor): boolean {
    return this.origins.get(origin)?.hasArrived(id) ?? false;
  }

  /** A rumor was handed to it. */
  received({ origin, id, text }: Rumor, arrival: Arrival): void {
    this.originOf(origin).addArrival(id, text !== '', arrival);
  }

  /** It sent a rumor, which it holds then. Returns whether it is one of its own that was not seen before. */
  sent(rumor: Rumor, at: number): boolean {
    const { origin, id, text } = rumor;
    const inferred = this.originOf(origin);
    const isFirst = origin === this.name && !this.sentIds.has(id) && !inferred.isFromAnother(id);
    if (isFirst) this.sentIds.add(id);
    if (isFirst) this.received(rumor, { at, from: -1 });
    if (origin === this.name) inferred.advance(id + 1);
    else inferred.forward(id);
    this.reportAccepted(origin, inferred, at);
    if (isFirst && text !== '') this.resolveWaiter(text, id);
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

/** In place of the node that brought a rumor. */
export const UNKNOWN_NODE = -2;

/** The arrival of a rumor at a node, which may hold it since then. */
export interface Arrival {
  readonly at: number;
  /** −1: it is the node's own. */
  readonly from: number;
}

/** Arrivals kept of one rumor: a node may drop one that comes too early, so that a later one counts. */
const MOST_ARRIVALS = 4;

/** Rumors of one origin that came and are not known to be held. */
const MOST_UNREPORTED = 65_536;

/** After so many ms what is missing before an own rumor is not waited for any more. */
const GAP_TIMEOUT = 1_000;

/**
 * The rumors of one origin that one node holds, inferred from its traffic. An arrival is no proof: the datagram may be lost in the node's
 * socket. The node's own Status is one, for all rumors before the next id; that it forwards a rumor is one for that rumor alone, because a
 * node may forward what came before its turn (G4). The acceptance is then reported with the time of the arrival.
 */
class InferredOrigin {
  /** The next id that the node expects, as far as it has shown. */
  nextId = 1;
  /** All ids before are reported. */
  private nextToReport = 1;
  /** Ids above `nextToReport` that are reported: the node claimed to hold an earlier one that has not come to it. */
  private readonly reportedAhead = new Set<number>();
  private lastReportedAt = 0;
  /** Arrivals that are not reported yet. Route rumors, which have no text, never are. */
  private readonly unreported = new Map<number, { readonly hasText: boolean; readonly arrivals: Arrival[] }>();
  /** Ids above `nextId` that the node has forwarded. */
  private readonly forwarded = new Set<number>();

  /** The rumor was handed to the node, or left it as one of its own. */
  addArrival(id: number, hasText: boolean, arrival: Arrival): void {
    if (id < this.nextToReport || this.reportedAhead.has(id)) return;
    const known = this.unreported.get(id);
    if (known === undefined && this.unreported.size < MOST_UNREPORTED)
      this.unreported.set(id, { hasText, arrivals: [arrival] });
    else if (known !== undefined && known.arrivals.length < MOST_ARRIVALS) known.arrivals.push(arrival);
  }

  /** Whether it came before. */
  hasArrived(id: number): boolean {
    return id < this.nextId || this.unreported.has(id);
  }

  /** Whether it came to the node before, and not out of it. */
  isFromAnother(id: number): boolean {
    const from = this.unreported.get(id)?.arrivals[0]?.from;
    return from === undefined ? id > 0 && id < this.nextToReport : from >= 0;
  }

  /** The node shows that it holds all before `nextId`. */
  advance(nextId: number): void {
    if (nextId > this.nextId) this.nextId = nextId;
    while (this.forwarded.delete(this.nextId)) this.nextId++;
  }

  /** The node shows that it holds this rumor of another origin. */
  forward(id: number): void {
    if (id < this.nextId || this.forwarded.size >= MOST_UNREPORTED) return;
    this.forwarded.add(id);
    this.advance(this.nextId);
  }

  /** What has become known to be held, in the order of the ids. `isOwn`: the node is the origin. */
  *takeAccepted(now: number, isOwn: boolean): Generator<[id: number, arrival: Arrival]> {
    // An own rumor that no datagram has shown yet will be sent later, which shows its time and whether it has a text.
    if (isOwn && this.isOverdue(now)) this.nextToReport = Math.min(this.nextId, ...this.unreported.keys());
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
    if (hasText) yield [id, this.acceptedBy(arrivals)];
  }

  /** What came after the rumor before it, or, if it came early and was kept aside, at the first time. */
  private acceptedBy(arrivals: readonly Arrival[]): Arrival {
    const arrival = (arrivals.find(({ at }) => at >= this.lastReportedAt) ?? arrivals[0]) as Arrival;
    this.lastReportedAt = Math.max(this.lastReportedAt, arrival.at);
    return { at: this.lastReportedAt, from: arrival.from };
  }

  private isOverdue(now: number): boolean {
    for (const { arrivals } of this.unreported.values())
      if (now - (arrivals[0] as Arrival).at > GAP_TIMEOUT) return true;
    return false;
  }
}
