// Records the events that a failure report shows, in bounded memory.
//
// `NetworkEventLog` cannot supply them, because packets displace its older entries and it has no payloads. Here, each
// category of events has its own buffer, so that frequent events never displace rare events. Deliveries are not
// recorded, because the report reads them from the network's `Recorder`. Times are in milliseconds of network time.

import type { Content } from '../../../core/protocol/content.js';
import { hasEpoch } from '../../../core/protocol/epoch.js';
import type { MemberChangeReason } from '../../../core/protocol/member.js';
import { formatPayload } from '../../../text/payload.js';
import type { Engine } from '../../engines/engine.js';
import type { NodeStateChange } from '../../engines/network-observer.js';
import { NO_NODE } from '../../recording/recorder.js';
import { describeLinkFault, isPartition } from '../../recording/run-history.js';
import type { ActiveFault, ActiveFaults } from '../../scenario/faults/active-faults.js';
import { describeLinks } from '../../scenario/faults/link-selector.js';
import { isSelfOrganizing } from '../../scenario/membership.js';
import { type SampledMessage, sampleMessages } from './message-sample.js';

/** Maximum number of entries in each buffer. A full buffer is reduced to at most half of this size. */
const MAX_ENTRIES = 2_000;
const MAX_PAYLOAD_CHARACTERS = 140;
/** Maximum number of names in a list. Further names are only counted. */
export const MAX_NAMES = 5;
/** Period within which the observations of one member change are combined. */
export const MEMBER_WINDOW_MS = 2_000;

const NODE_CHANGES: Readonly<Record<NodeStateChange, string>> = {
  added: 'added',
  crashed: 'killed',
  restarted: 'restarted with memory kept',
  'restarted-without-state': 'restarted with memory lost',
  paused: 'paused',
  resumed: 'resumed',
  removed: 'removed',
};

/** The same change to several nodes or links, or the same observation by several nodes. */
export interface Change {
  readonly at: number;
  /** Time of the last occurrence. */
  until: number;
  readonly action: string;
  /** The observed member, if this is a member change. */
  readonly member: string;
  /** The first `MAX_NAMES` of the `count` subjects. */
  readonly subjects: string[];
  count: number;
  /** Position among all recorded events, which orders events that have the same time. */
  readonly sequence: number;
}

/** The most recent changes of one category. */
class ChangeBuffer {
  readonly changes: Change[] = [];
  /** Number of occurrences, including the discarded occurrences. */
  total = 0;
  /** The change that further occurrences can join, by member. */
  private readonly open = new Map<string, Change>();

  constructor(
    private readonly nextSequence: () => number,
    private readonly windowMs = 0,
  ) {}

  add(at: number, action: string, subject: string, member = ''): void {
    this.total++;
    const open = this.open.get(member);
    if (open?.action === action && at - open.at <= this.windowMs && !open.subjects.includes(subject)) {
      open.until = Math.max(open.until, at);
      if (open.count++ < MAX_NAMES) open.subjects.push(subject);
      return;
    }
    if (this.changes.length === MAX_ENTRIES) {
      this.changes.splice(0, MAX_ENTRIES / 2);
      this.open.clear();
    }
    const change = { at, until: at, action, member, subjects: [subject], count: 1, sequence: this.nextSequence() };
    this.changes.push(change);
    this.open.set(member, change);
  }
}

/** Records the faults, node changes, link changes, member changes and publications of a network. */
export class TimelineRecorder {
  private sequence = 0;
  private readonly nextSequence = () => this.sequence++;
  readonly faults = new ChangeBuffer(this.nextSequence);
  readonly nodes = new ChangeBuffer(this.nextSequence);
  readonly links = new ChangeBuffer(this.nextSequence);
  readonly members = new ChangeBuffer(this.nextSequence, MEMBER_WINDOW_MS);
  /** The period in which the initial nodes discovered each other. */
  initialJoin: { readonly at: number; until: number; readonly sequence: number } | undefined;
  messages: SampledMessage[] = [];
  /** Number of publications, including the publications that are no longer in `messages`. */
  messageCount = 0;
  readonly isNodeName = (word: string): boolean => this.engine.find(word) !== undefined;
  private readonly activeFaults = new Map<string, string>();
  /** Names of the nodes that were added or restarted after the start. */
  private readonly lateNodes = new Set<string>();
  /** The highest published ID of each origin. */
  private readonly lastIds = new Map<string, number>();

  constructor(
    private readonly engine: Engine,
    faults: ActiveFaults,
  ) {
    for (const fault of faults.list()) if (!fault.isBase) this.recordFault(fault.id, fault);
    faults.onChange((id) =>
      this.recordFault(
        id,
        faults.list().findLast((each) => each.id === id),
      ),
    );
    engine.observe({
      onNodeChange: (at, node, change) => this.recordNode(at, node, change),
      onLinkChange: (at, a, b, isUp) => {
        if (isSelfOrganizing(engine)) return; // Such nodes open and close links routinely.
        this.links.add(at, isUp ? 'link added' : 'link removed', `${engine.names[a]}-${engine.names[b]}`);
      },
      wants: (kind) => kind === 'member' && engine.membership !== undefined,
      onEvent: (at, node, event) => {
        if (event.kind === 'member')
          this.recordMember(at, engine.names[node] as string, event.member.name, event.reason);
      },
      onAccepted: (at, node, origin, id, from, content) => {
        if (from === NO_NODE && content !== undefined) this.recordMessage(at, node, origin, id, content);
      },
    });
  }

  /** Records that a fault has started, or that it has ended if `fault` is undefined. */
  private recordFault(id: string, fault: ActiveFault | undefined): void {
    const description = fault === undefined ? (this.activeFaults.get(id) ?? id) : describeActiveFault(fault);
    if (fault === undefined) this.activeFaults.delete(id);
    else this.activeFaults.set(id, description);
    this.faults.add(this.engine.time.now, `${fault === undefined ? 'healed' : 'fault'} ${id}`, description);
  }

  private recordNode(at: number, node: number, change: NodeStateChange): void {
    const name = this.engine.names[node] as string;
    if (at > 0 && (change === 'added' || change === 'restarted-without-state')) this.lateNodes.add(name);
    const hasExited = change === 'crashed' && this.engine.failureOf?.(node) !== undefined;
    this.nodes.add(at, hasExited ? 'exited unexpectedly' : NODE_CHANGES[change], name);
  }

  private recordMember(at: number, observer: string, member: string, reason: MemberChangeReason): void {
    if (reason !== 'joined' || this.lateNodes.has(observer) || this.lateNodes.has(member)) {
      if (observer !== member) this.members.add(at, reason, observer, member);
      return;
    }
    this.initialJoin ??= { at, until: at, sequence: this.nextSequence() };
    this.initialJoin.until = at;
  }

  private recordMessage(at: number, node: number, origin: string, id: number, content: Content): void {
    const text = shortenPayload(content.payload);
    if (id > (this.lastIds.get(origin) ?? 0)) this.lastIds.set(origin, id);
    else if (id > 0 && !this.reusesId(origin, id, text)) return; // A restarted node reports its stored log again.
    const { topic } = content.attributes;
    this.messageCount++;
    this.messages.push({
      at,
      sequence: this.nextSequence(),
      publisher: this.engine.names[node] as string,
      channel: topic && `[${topic}]`,
      text,
      omitted: 0,
      phase: this.faults.total + this.nodes.total,
      rumor: id === 0 ? undefined : { origin, id },
    });
    if (this.messages.length < MAX_ENTRIES) return;
    const { isNodeName } = this;
    this.messages = sampleMessages(this.messages, {
      limit: MAX_ENTRIES / 2,
      isNodeName,
      situationOf: ({ phase }) => phase,
    });
  }

  /** Reports whether a different message had this ID, which is possible outside a cluster after a loss of state. */
  private reusesId(origin: string, id: number, text: string): boolean {
    if (hasEpoch(origin)) return false;
    const earlier = this.messages.findLast(({ rumor }) => rumor?.id === id && rumor.origin === origin);
    return earlier !== undefined && earlier.text !== text;
  }
}

/** Describes a fault and its links, for example `partition between n1 and n2, n3`. */
export function describeActiveFault(fault: ActiveFault): string {
  return isPartition(fault) ? `partition ${describeLinks(fault.on)}` : describeLinkFault(fault);
}

export function shortenPayload(payload: string | Uint8Array): string {
  const text = formatPayload(payload);
  return text.length <= MAX_PAYLOAD_CHARACTERS ? text : `${text.slice(0, MAX_PAYLOAD_CHARACTERS)}…`;
}
