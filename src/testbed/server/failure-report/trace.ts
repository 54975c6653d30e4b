// The trace of a network: what its applications did and what happened to them, recorded when it happens.
//
// Every form of a failure report is derived from the trace. Each category of events has its own bounded buffer, so that
// frequent events never displace rare events. Nodes are identified by name, and times are in milliseconds of network
// time. The order of two events is given by their times, and then by their sequence numbers.

import { fromTimestamp } from '../../../../clients/typescript/src/durations.js';
import type { Content } from '../../../core/protocol/content.js';
import { hasEpoch, nodeNameOf } from '../../../core/protocol/epoch.js';
import type { MemberChangeReason } from '../../../core/protocol/member.js';
import { MessageKind, type NodeMessage } from '../../../gen/peerster/v1/node.js';
import { originOf } from '../../../text/origin.js';
import { hashContent } from '../../checker/reused-ids.js';
import type { Engine } from '../../engines/engine.js';
import type { NetworkObserver, NodeStateChange } from '../../engines/network-observer.js';
import { NO_NODE, type Recorder } from '../../recording/recorder.js';
import { isPartition } from '../../recording/run-trace.js';
import type { ActiveFault, ActiveFaults } from '../../scenario/faults/active-faults.js';
import type { LinkFault } from '../../scenario/faults/fault.js';
import { describeLinkFault } from '../../scenario/faults/fault.js';
import { describeLinks } from '../../scenario/faults/link-selector.js';
import { isSelfOrganizing } from '../../scenario/membership.js';
import { chooseAccepted, isSameLogEntry, SentMessage, SentMessageIndex } from './message-index.js';
import { type Send, sampleMessages } from './message-sample.js';
import { createBestEffortPreview, createPreview, hashPayload, type Payload, shorten } from './preview.js';
import { RunDigest } from './run-digest.js';

/** Maximum number of sends, deliveries and waits. A full buffer drops its oldest quarter. */
export const MAX_TRAFFIC_EVENTS = 20_000;
/** Maximum number of log lines. A full buffer drops its oldest quarter. */
const MAX_LOG_LINES = 8_000;
/** Size of the sample that remains of the dropped sends. */
const MAX_SAMPLED_SENDS = 1_000;
/** Maximum number of changes in each category. A full buffer drops its older half. */
const MAX_CHANGES = 2_000;
/** Maximum number of occurrences that are retained of one change. Further occurrences are only counted. */
const MAX_OCCURRENCES = 16;
/** Period within which the observations of one member change are combined. */
export const MEMBER_WINDOW_MS = 2_000;

export const NODE_CHANGES: Readonly<Record<NodeStateChange, string>> = {
  added: 'added',
  crashed: 'killed',
  restarted: 'restarted with memory kept',
  'restarted-without-state': 'restarted with memory lost',
  paused: 'paused',
  resumed: 'resumed',
  removed: 'removed',
};

export const UNEXPECTED_EXIT = 'exited unexpectedly';

/** The position of an event in the trace. */
export interface Stamp {
  readonly at: number;
  readonly sequence: number;
}

/** The start of an application's handler for a message, or the arrival at a node that runs no application. */
export interface TracedDelivery extends Stamp {
  readonly kind: 'deliver' | 'arrive';
  readonly node: string;
  readonly message: SentMessage;
  /** Set if an application on this node has received the message before. */
  readonly repeat?: 'duplicate' | 'replay' | undefined;
}

/** An event that is described by a text. */
export interface Note extends Stamp {
  readonly kind: 'wait' | 'resume' | 'error' | 'gap' | 'log' | 'app' | 'node' | 'link' | 'member' | 'fault' | 'heal';
  /** Empty if the event belongs to no node. */
  readonly node: string;
  readonly text: string;
}

export type TraceEvent = Send | TracedDelivery | Note;

/** A group of identical events, for example several nodes crashing or several nodes detecting one failure. */
export interface Change extends Stamp {
  /** Time of the last occurrence. */
  until: number;
  readonly action: string;
  /** The observed member, if this is a member change. */
  readonly member: string;
  /** The first `MAX_OCCURRENCES` of the `count` occurrences. */
  readonly occurrences: (Stamp & { readonly subject: string })[];
  count: number;
}

/** The most recent changes of one category. */
export class ChangeBuffer {
  readonly changes: Change[] = [];
  /** Number of occurrences, including the discarded occurrences. */
  total = 0;
  /** The change that further occurrences can join, by member. */
  private readonly open = new Map<string, Change>();

  constructor(private readonly windowMs = 0) {}

  add({ at, sequence }: Stamp, action: string, subject: string, member = ''): void {
    this.total++;
    const open = this.open.get(member);
    const isOpen = open?.action === action && at - open.at <= this.windowMs;
    if (isOpen && open.occurrences.every((each) => each.subject !== subject)) {
      open.until = Math.max(open.until, at);
      if (open.count++ < MAX_OCCURRENCES) open.occurrences.push({ at, sequence, subject });
      return;
    }
    if (this.changes.length === MAX_CHANGES) {
      this.changes.splice(0, MAX_CHANGES / 2);
      this.open.clear();
    }
    const change = { at, sequence, until: at, action, member, occurrences: [{ at, sequence, subject }], count: 1 };
    this.changes.push(change);
    this.open.set(member, change);
  }

  /** Prevents further occurrences from joining an earlier change, because another event lies between them. */
  seal(): void {
    if (this.open.size > 0) this.open.clear();
  }
}

/** The fields of a SendMessage request that describe a private message. */
export interface PrivateSend {
  readonly destination: string;
  readonly payload: Payload;
  readonly bestEffort: boolean;
  readonly requestId?: string;
}

export class Trace {
  /** Number of events so far, which is also the sequence number of the next event. */
  sequence = 0;
  readonly faults = new ChangeBuffer();
  readonly nodes = new ChangeBuffer();
  readonly applications = new ChangeBuffer();
  /** The errors that have ended handlers and background tasks. Each action is the text of an error. */
  readonly errors = new ChangeBuffer();
  /** The first error of each kind, even if `errors` has discarded it. Errors of one kind differ only in numbers. */
  readonly firstErrors = new Map<string, Change>();
  readonly links = new ChangeBuffer();
  readonly members = new ChangeBuffer(MEMBER_WINDOW_MS);
  /** The period in which the initial nodes discovered each other. */
  initialJoin: (Stamp & { until: number }) | undefined;
  /** The latest sends, deliveries and waits. */
  readonly traffic: TraceEvent[] = [];
  /** A sample of the sends that precede `traffic`. */
  sampledSends: Send[] = [];
  readonly logs: Note[] = [];
  /** Numbers of events, including the dropped events. `traffic` includes `sends`, which includes `bestEffort`. */
  readonly totals = { traffic: 0, sends: 0, bestEffort: 0, logs: 0 };
  /** The nodes that have run an application. */
  readonly applicationNodes = new Set<string>();
  readonly digest = new RunDigest();
  readonly isNodeName = (word: string): boolean => this.engine.find(word) !== undefined;
  private readonly index = new SentMessageIndex();
  private latestPrivate: SentMessage | undefined;
  /** Names of the nodes that were added or restarted after the start. */
  private readonly lateNodes = new Set<string>();
  /** The highest published ID of each origin. */
  private readonly lastIds = new Map<string, number>();

  constructor(
    private readonly engine: Engine,
    faults: ActiveFaults,
    /** The network replaces its recorder when the warm-up ends. */
    private readonly network: { readonly recorder: Recorder },
    private readonly hasStorage: boolean,
  ) {
    for (const fault of faults.list()) if (!fault.isBase) this.recordFault(fault, true);
    faults.onChange((fault, isActive) => this.recordFault(fault, isActive));
    engine.observe({
      onNodeChange: (at, node, change) => this.recordNode(at, node, change),
      onLinkChange: (at, a, b, isUp) => {
        if (isSelfOrganizing(engine)) return; // Omit these changes, because members open and close links routinely.
        const [action, link] = [isUp ? 'link added' : 'link removed', `${this.nameOf(a)}-${this.nameOf(b)}`];
        this.links.add(this.stamp(at), action, link);
        this.digest.add(at, `${action} ${link}`);
      },
      wants: (kind) => kind === 'member' && engine.membership !== undefined,
      onEvent: (at, node, event) => {
        if (event.kind === 'member') this.recordMember(at, this.nameOf(node), event.member.name, event.reason);
      },
      onAccepted: (at, node, origin, id, from, content) => {
        // Check the origin too. On real sockets, `from` is also NO_NODE for a message from an unknown address.
        const isPublication = from === NO_NODE && nodeNameOf(origin) === this.nameOf(node);
        if (isPublication && content !== undefined) this.recordBroadcast(at, node, origin, id, content);
      },
    });
  }

  /** Returns the position for an event that happens now, or at the given time. */
  stamp(at = this.engine.time.now): Stamp {
    return { at, sequence: this.sequence++ };
  }

  /** Records a private message before it is sent. If the request ID is a retry, returns the existing record. */
  recordPrivateSend(
    node: number,
    { destination: name, payload, bestEffort, requestId = '' }: PrivateSend,
  ): SentMessage {
    const { engine, index } = this;
    if (this.latestPrivate === undefined && engine.time.isVirtual)
      engine.observe({
        onPacket: this.onPacket,
        wants: (kind) => kind === 'client' || kind === 'dropped',
        onEvent: (at, source, event) => index.onEvent(at, this.nameOf(source), event),
      });
    const [origin, preview] = [this.nameOf(node), (bestEffort ? createBestEffortPreview : createPreview)(payload)];
    const destination = this.isNodeName(name) ? name : shorten(name).normalize();
    const isRetried = (each: SentMessage) => each.requestId === requestId;
    let message = requestId === '' ? undefined : index.listIdentical(origin, destination, preview.hash).find(isRetried);
    if (message === undefined) {
      message = new SentMessage(bestEffort ? 'best-effort' : 'private', origin, destination, preview);
      message.requestId = shorten(requestId);
      index.add(message);
      this.addSend(engine.time.now, message);
    }
    message.failure = undefined;
    return (this.latestPrivate = message);
  }

  /** Records that the application on a node begins to handle a message. */
  recordDelivery({ at, sequence }: Stamp, node: number, received: NodeMessage): void {
    const { kind, origin, destination, gap } = received;
    const name = this.nameOf(node);
    if (gap !== undefined) {
      const skipped = `messages ${gap.firstId} to ${gap.lastId} of ${this.network.recorder.origins.format(originOf(received))}`;
      return this.recordNote({ at, sequence }, 'gap', node, skipped);
    }
    const isPrivate = kind === MessageKind.MESSAGE_KIND_PRIVATE;
    if (!isPrivate && kind !== MessageKind.MESSAGE_KIND_RUMOR && kind !== MessageKind.MESSAGE_KIND_SIMPLE) return;
    // The log of a node also contains the private messages that the node has sent.
    if (isPrivate && origin === name && destination !== name) return;
    const payload = received.data ?? received.text;
    const hash = hashPayload(payload);
    const [message, repeat] = isPrivate
      ? this.findPrivate(node, received, hash)
      : ([this.findRumor(originOf(received), received.id, origin, payload, hash), 'replay'] as const);
    const isRepeated = message.receivers.includes(name);
    if (!isRepeated) message.receivers.push(name);
    this.addTraffic({ kind: 'deliver', at, sequence, node: name, message, repeat: isRepeated ? repeat : undefined });
    this.digest.addDelivery(at, `${origin} ${name}`, hash);
  }

  recordNote({ at, sequence }: Stamp, kind: Note['kind'], node: number | undefined, text: string): void {
    const note = { kind, at, sequence, node: node === undefined ? '' : this.nameOf(node), text: shorten(text) };
    if (kind !== 'log') return this.addTraffic(note);
    this.sealChanges();
    this.totals.logs++;
    if (this.logs.push(note) > MAX_LOG_LINES) this.logs.splice(0, MAX_LOG_LINES / 4);
  }

  recordError(stamp: Stamp, node: number | undefined, text: string): void {
    this.sealChanges();
    this.errors.add(stamp, shorten(text), node === undefined ? '' : this.nameOf(node));
    this.errors.seal();
    const error = this.errors.changes.at(-1) as Change;
    const kind = error.action.replaceAll(/(?<![:\d])\d+/g, '#');
    if (!this.firstErrors.has(kind)) this.firstErrors.set(kind, error);
    if (this.firstErrors.size > MAX_CHANGES) this.firstErrors.delete(this.firstErrors.keys().next().value as string);
  }

  recordApplication(stamp: Stamp, node: number, action: 'started' | 'stopped'): void {
    this.applicationNodes.add(this.nameOf(node));
    this.applications.add(stamp, action, this.nameOf(node));
  }

  private nameOf(node: number): string {
    return this.engine.names[node] as string;
  }

  /** Records that a fault has started, or that it has ended if `fault` is undefined. */
  private recordFault(fault: ActiveFault, isActive: boolean): void {
    const [stamp, action, description] = [this.stamp(), isActive ? 'fault' : 'healed', describeActiveFault(fault)];
    this.faults.add(stamp, `${action} ${fault.id}`, description);
    this.digest.add(stamp.at, `${action} ${description}`);
  }

  private recordNode(at: number, node: number, change: NodeStateChange): void {
    const name = this.nameOf(node);
    if (at > 0 && (change === 'added' || change === 'restarted-without-state')) this.lateNodes.add(name);
    this.nodes.add(this.stamp(at), this.describeNodeChange(node, change), name);
    this.digest.add(at, `${change} ${name}`);
  }

  private describeNodeChange(node: number, change: NodeStateChange): string {
    if (change === 'crashed' && this.engine.instance(node).failure !== undefined) return UNEXPECTED_EXIT;
    if (change !== 'restarted-without-state') return NODE_CHANGES[change];
    // External programs and applications can keep data in their own files, which the server cannot observe.
    if (this.engine.instance(node).external !== undefined) return 'restarted';
    if (this.hasStorage) return 'restarted with storage kept';
    return this.applicationNodes.has(this.nameOf(node))
      ? 'restarted with a new application instance'
      : NODE_CHANGES[change];
  }

  private recordMember(at: number, observer: string, member: string, reason: MemberChangeReason): void {
    if (reason !== 'joined' || this.lateNodes.has(observer) || this.lateNodes.has(member)) {
      if (observer !== member) this.members.add(this.stamp(at), reason, observer, member);
      return;
    }
    this.initialJoin ??= { ...this.stamp(at), until: at };
    this.initialJoin.until = at;
  }

  private recordBroadcast(at: number, node: number, origin: string, id: number, content: Content): void {
    const isNewId = id === 0 || id > (this.lastIds.get(origin) ?? 0);
    if (isNewId) this.lastIds.set(origin, id);
    // A restarted node reports its stored log again, with the original times. In the course mode, it can also reuse the
    // ID of a message or of a route rumor. The index contains only messages.
    else if (!this.index.hasRumor(origin, id) && (hasEpoch(origin) || at < this.network.recorder.startedAt(node)))
      return;
    const message = this.findRumor(origin, id, this.nameOf(node), content.payload, hashPayload(content.payload));
    if (message.number !== 0) return;
    message.topic = content.attributes.topic;
    if (!isNewId) message.rumor = { origin, id, hash: hashContent(content) };
    this.addSend(at, message);
  }

  /** Creates the message if it is unknown. A node in another process can report a send after its delivery. */
  private findRumor(origin: string, id: number, node: string, payload: Payload, hash: number): SentMessage {
    const known = this.index.findRumor(origin, id, hash);
    if (known !== undefined) return known;
    const message = new SentMessage('broadcast', node, '', createPreview(payload, hash));
    if (id === 0) return message;
    message.rumor = { origin, id };
    this.index.add(message);
    return message;
  }

  /** Returns the message, and the kind of repetition in case the node has received the message before. */
  private findPrivate(node: number, received: NodeMessage, hash: number): [SentMessage, TracedDelivery['repeat']] {
    const { origin, offset, acceptTime } = received;
    const [name, kind] = [this.nameOf(node), received.bestEffort ? 'best-effort' : 'private'] as const;
    const at = fromTimestamp(acceptTime) - this.engine.time.toWall(0);
    const acceptance = { at, offset, startedAt: this.network.recorder.startedAt(node) };
    const identical = this.index.listIdentical(origin, name, hash).filter((each) => each.kind === kind);
    const preview = received.bestEffort ? createBestEffortPreview : createPreview;
    const message =
      chooseAccepted(identical, acceptance) ??
      new SentMessage(kind, origin, name, preview(received.data ?? received.text, hash));
    const repeat = isSameLogEntry(message, acceptance) ? 'replay' : 'duplicate';
    if (kind === 'private') message.logEntry ??= { offset, at };
    return [message, repeat];
  }

  private readonly onPacket: NonNullable<NetworkObserver['onPacket']> = (at, from, to, kind, _b, delay, _r, packet) => {
    if (kind !== 'private' && kind !== 'fragment') return;
    if (!(packet instanceof Uint8Array) && packet?.kind === 'private')
      return this.index.onPacket(at, this.nameOf(from), this.nameOf(to), delay, packet);
    // The path of an encoded or fragmented message is unknown, but the message has left its origin.
    const message = this.latestPrivate as SentMessage;
    if (message.sentAt === at && message.origin === this.nameOf(from))
      message.transit ??= { packetId: 0, arrivals: [] };
  };

  private addSend(at: number, message: SentMessage): void {
    const { origin: node, kind, destination, topic, payload } = message;
    message.number = ++this.totals.sends;
    if (kind === 'best-effort') this.totals.bestEffort++;
    message.sentAt = at;
    const phase = this.faults.total + this.nodes.total;
    this.addTraffic({ kind: 'send', at, sequence: this.sequence++, node, message, omitted: 0, phase });
    this.digest.add(at, `${kind} ${node} ${destination}${topic}`, payload.hash);
  }

  private addTraffic(event: TraceEvent): void {
    this.sealChanges();
    this.totals.traffic++;
    if (this.traffic.push(event) <= MAX_TRAFFIC_EVENTS) return;
    const dropped = this.traffic.splice(0, MAX_TRAFFIC_EVENTS / 4).filter((each) => each.kind === 'send');
    this.sampledSends = this.sample([...this.sampledSends, ...dropped], MAX_SAMPLED_SENDS);
  }

  /** Returns at most `limit` of the sends, preferring rare messages and the messages around each fault. */
  sample(sends: readonly Send[], limit: number, preferred?: ReadonlySet<SentMessage>): Send[] {
    return sampleMessages(sends, { limit, isNodeName: this.isNodeName, situationOf: ({ phase }) => phase, preferred });
  }

  private sealChanges(): void {
    this.nodes.seal();
    this.links.seal();
  }
}

export function byTime(a: Stamp, b: Stamp): number {
  return a.at - b.at || a.sequence - b.sequence;
}

/** Describes a fault and its links, for example `partition between n1 and n2, n3`. */
export function describeActiveFault(fault: LinkFault): string {
  return isPartition(fault) ? `partition ${describeLinks(fault.on)}` : describeLinkFault(fault);
}
