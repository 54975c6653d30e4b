// Checks what the watchers of a cluster have received against the cluster's delivery guarantees. The cluster simulation
// and the soak test share this checker, which uses no code from the node.
//
// 1. Identity: an origin, an epoch and an ID never refer to two messages, and a message has only one identity.
// 2. Order: a watcher receives each message at most once, in ID order, and passes no message without a gap.
// 3. Epochs: a watcher receives the end of a node's previous epoch, or a gap, before the first message of the next
//    epoch. Only that first message names the previous epoch, so the rule does not apply if a gap covers the message.
// 4. Completeness: every acknowledged message that survives reaches every watcher, or is covered by a gap.
// 5. Necessity: no gap covers a message that a reachable neighbor offered, unless the node chose to skip history.

/** One epoch of a node, which has its own sequence of IDs. */
export interface EpochName {
  readonly origin: string;
  readonly epoch: string;
}

export interface Identity extends EpochName {
  readonly id: number;
}

/** A message. Its text must be unique within the checked run. */
export interface CheckedMessage extends Identity {
  readonly text: string;
}

export interface CheckedGap extends EpochName {
  readonly firstId: number;
  readonly lastId: number;
  /** The IDs in the gap that a reachable neighbor offered when the node skipped them. */
  readonly offeredIds: readonly number[];
}

export type WatchEvent = CheckedMessage | CheckedGap;

/** The events that a watcher received from one log. A lost or restored disk starts a new trace. */
export interface WatchTrace {
  readonly name: string;
  readonly events: readonly WatchEvent[];
  /** Whether the log had already discarded entries when the watch began, so that the start of the trace is unknown. */
  readonly isPartial?: boolean;
  /** The epochs whose last record damage has erased. The node must fetch that record again, after later epochs. */
  readonly forgottenEpochs?: readonly EpochName[];
}

/** Collects the acknowledged messages of a run, and checks watch traces against them. */
export class TraceChecker {
  /** Descriptions of the violations that have been found so far. */
  readonly failures = new Set<string>();
  readonly acknowledged: CheckedMessage[] = [];
  /** Number of times that the order of two epochs has been checked. */
  orderedEpochCount = 0;
  /** The text of every known message, by epoch and ID. Any other ID may belong to a route rumor. */
  private readonly texts = new Map<string, Map<number, string>>();
  private readonly identities = new Map<string, string>();
  /** The message that precedes the first message of each epoch. */
  private readonly predecessors = new Map<string, Identity>();

  onAcknowledged(message: CheckedMessage): void {
    this.acknowledged.push(message);
    this.checkIdentity(message);
  }

  /** Records the last message that a node had published, according to its log, before it published in `epoch`. */
  onEpochStarted(epoch: EpochName, predecessor: Identity): void {
    this.predecessors.set(keyOf(epoch), predecessor);
  }

  /** Checks every rule except completeness. Pass all traces at once, because each can reveal further messages. */
  checkTraces(traces: readonly WatchTrace[]): void {
    for (const { events } of traces) for (const event of events) if ('text' in event) this.checkIdentity(event);
    for (const trace of traces) this.checkOrder(trace);
  }

  /** Checks that a trace accounts for all of `survivors`. */
  checkComplete(trace: WatchTrace, survivors: readonly Identity[]): void {
    const missing = findMissing(trace, survivors);
    if (missing.length > 0)
      this.failures.add(
        `${trace.name} has neither a message nor a gap for ${missing.length} IDs, starting with ${format(missing[0] as Identity)}`,
      );
  }

  private checkIdentity(message: CheckedMessage): void {
    const { id, text } = message;
    const texts = this.texts.get(keyOf(message)) ?? new Map<number, string>();
    this.texts.set(keyOf(message), texts);
    const [knownText, knownIdentity] = [texts.get(id) ?? text, this.identities.get(text) ?? format(message)];
    if (knownText !== text)
      this.failures.add(`${format(message)} identifies both ${quote(knownText)} and ${quote(text)}`);
    if (knownIdentity !== format(message))
      this.failures.add(`${quote(text)} is both ${knownIdentity} and ${format(message)}`);
    texts.set(id, knownText);
    this.identities.set(text, knownIdentity);
  }

  private checkOrder(trace: WatchTrace): void {
    const { name, events, isPartial = false, forgottenEpochs = [] } = trace;
    const forgotten = new Set(forgottenEpochs.map(keyOf));
    const lastIds = new Map<string, number>();
    /** For each epoch, the ID up to which the first message of a later epoch has ruled out further events. */
    const closedIds = new Map<string, number>();
    const fail = (problem: string): void => void this.failures.add(`${name} ${problem}`);
    for (const event of events) {
      const key = keyOf(event);
      const [firstId, lastId] = rangeOf(event);
      const first = format({ ...event, id: firstId });
      const reached = lastIds.get(key) ?? (isPartial ? firstId - 1 : 0);
      if (firstId <= reached) fail(`received ${first} twice or out of order`);
      else if (firstId <= (closedIds.get(key) ?? 0)) fail(`received ${first} after a later epoch`);
      const [passed] = this.listMessageIds(event, reached + 1, firstId - 1);
      if (passed !== undefined) fail(`passed ${format({ ...event, id: passed })} without a gap`);
      const predecessor = 'text' in event && !lastIds.has(key) ? this.predecessors.get(key) : undefined;
      const isOrdered = predecessor !== undefined && !forgotten.has(keyOf(predecessor));
      if (isOrdered && this.listMessageIds(event, 1, firstId - 1).length === 0) {
        this.orderedEpochCount++;
        const previous = keyOf(predecessor);
        if ((lastIds.get(previous) ?? (isPartial ? predecessor.id : 0)) < predecessor.id)
          fail(`received ${first} before ${format(predecessor)} of the previous epoch`);
        else closedIds.set(previous, predecessor.id);
      }
      lastIds.set(key, Math.max(reached, lastId));
      if (!('text' in event)) this.checkGap(event, fail);
    }
  }

  private checkGap(gap: CheckedGap, fail: (problem: string) => void): void {
    const range = `${format({ ...gap, id: gap.firstId })}-${gap.lastId}`;
    const offered = gap.offeredIds.find((id) => this.texts.get(keyOf(gap))?.has(id));
    if (gap.firstId > gap.lastId) fail(`reported the empty gap ${range}`);
    if (offered !== undefined) fail(`skipped ${range} although a neighbor offered ID ${offered}`);
  }

  private listMessageIds(epoch: EpochName, firstId: number, lastId: number): readonly number[] {
    if (firstId > lastId) return [];
    return [...(this.texts.get(keyOf(epoch))?.keys() ?? [])].filter((id) => id >= firstId && id <= lastId);
  }
}

/** Returns the messages that a trace has not reached yet, with either a message or a gap. */
export function findMissing({ events }: WatchTrace, messages: readonly Identity[]): readonly Identity[] {
  const lastIds = new Map(events.map((event) => [keyOf(event), rangeOf(event)[1]]));
  return messages.filter((message) => message.id > (lastIds.get(keyOf(message)) ?? 0));
}

function rangeOf(event: WatchEvent): readonly [firstId: number, lastId: number] {
  return 'text' in event ? [event.id, event.id] : [event.firstId, event.lastId];
}

function keyOf({ origin, epoch }: EpochName): string {
  return `${origin}@${epoch}`;
}

function format(identity: Identity): string {
  return `${keyOf(identity)}:${identity.id}`;
}

function quote(text: string): string {
  return JSON.stringify(text.slice(0, 24));
}
