// What nodes owe for rumors: new ones are passed on and accepted in turn, own ones are given out without gaps, and what a neighbor lacks is sent to
// it.
import { hasVersionVector, type Rumor, type Status, type Want } from '../../../core/protocol/packet.js';
import { CheckOfState, KEEP, RecordTable, reliableNextId, type Seen, type TrafficCheck } from './checker-state.js';

/** New rumors in quiet times that were not passed on, while none was, that make a violation. */
const WITHHELD_LIMIT = 6;

/** ms without another rumor before and after one: under load a node may leave the forwarding to others. */
const QUIET = 30;

/** The rumors that came to one node. */
interface NodeRecord {
  lastAt: number;
  lastKey: string;
  /** A new rumor that is not passed on yet. */
  pending: { readonly seen: Seen; readonly key: string } | undefined;
  passedOn: number;
  withheld: Seen[];
}

/** G3, the second half: a new rumor is sent to one random peer other than the one that it came from. */
export class MongeringCheck extends CheckOfState implements TrafficCheck {
  readonly records = new RecordTable<NodeRecord>((record) => (record.pending = undefined));

  arrived(seen: Seen): void {
    const { packet, from, to, at } = seen;
    if (packet.kind !== 'rumor') return;
    const record = this.records.ensure(newRecord, to);
    const key = `${packet.id} ${packet.origin}`;
    const isQuiet = key === record.lastKey || at - record.lastAt >= QUIET;
    record.lastAt = at;
    record.lastKey = key;
    if (record.pending !== undefined && record.pending.key !== key && at - record.pending.seen.at < QUIET)
      record.pending = undefined;
    const { name, history } = this.state.node(to);
    const isNew =
      history.find(packet.origin, packet.id)?.first === seen && packet.id === history.announcedNextId(packet.origin);
    if (!isQuiet || !isNew || packet.text === '' || packet.origin === name) return;
    if (this.hasOthers(to, from, at)) record.pending ??= { seen, key };
  }

  sent({ packet, from, to, at }: Seen): void {
    const record = this.records.find(from);
    if (
      record?.pending === undefined ||
      packet.kind !== 'rumor' ||
      `${packet.id} ${packet.origin}` !== record.pending.key
    )
      return;
    // A rumor that first goes back to its sender is not passed on to others: later sendings depend on coins.
    if (to === record.pending.seen.from) return this.countWithheld(from, record, at);
    record.pending = undefined;
    record.passedOn++;
    this.state.violations.countKept('G3');
  }

  tick(now: number): void {
    for (const [record, node] of this.records)
      if (record.pending !== undefined && now - record.pending.seen.at >= this.state.node(node).settings.ackTimeout)
        this.countWithheld(node, record, now);
  }

  private countWithheld(node: number, record: NodeRecord, now: number): void {
    if (record.pending !== undefined) record.withheld.push(record.pending.seen);
    record.pending = undefined;
    if (record.passedOn > 0 || (!this.state.isStrict('G3') && record.withheld.length < WITHHELD_LIMIT)) return;
    const what = `did not forward any of ${record.withheld.length} new rumors to a neighbor other than the sender`;
    this.state.violations.add('G3', node, now, what, record.withheld);
  }

  /** Whether the node has other neighbors, which have been up for a while. */
  private hasOthers(node: number, from: number, now: number): boolean {
    const { neighbors, settings } = this.state.node(node);
    return [...neighbors].some((other) => other !== from && this.state.node(other).upFor(now) >= settings.ackTimeout);
  }
}

function newRecord(): NodeRecord {
  return { lastAt: Number.NEGATIVE_INFINITY, lastKey: '', pending: undefined, passedOn: 0, withheld: [] };
}

/** Arrivals of a rumor, each denied by a later Status, that make a violation. A Status that was in flight already counts for one of them. */
const DENIAL_LIMIT = 6;

/** The next rumor of an origin, as it comes again and again. */
interface RepeatedRumor {
  readonly id: number;
  /** By neighbor: it has come from there since the last Status toward it. */
  readonly unanswered: Map<number, Seen>;
  denials: number;
  firstAt: number;
  lastAt: number;
  evidence: Seen[];
}

/** G3, the first half: a rumor that is the next of its origin is stored. A node that stores it names it in the Statuses that follow. */
export class AcceptanceCheck extends CheckOfState implements TrafficCheck {
  /** By node and origin. */
  readonly records = new RecordTable<Map<string, RepeatedRumor>>();

  arrived(seen: Seen): void {
    const { packet, from, to } = seen;
    const { name, history } = this.state.node(to);
    if (packet.kind !== 'rumor' || packet.text === '' || packet.origin === name) return;
    if (history.isIncomplete || packet.id !== history.announcedNextId(packet.origin)) return;
    this.recordOf(packet, to).unanswered.set(from, seen);
  }

  sent(seen: Seen): void {
    const { packet, from } = seen;
    if (!hasVersionVector(packet)) return;
    for (const [origin, record] of this.records.find(from) ?? []) this.checkStatus(packet, seen, origin, record);
  }

  private recordOf({ origin, id }: Rumor, node: number): RepeatedRumor {
    const records = this.records.ensure(() => new Map(), node);
    const known = records.get(origin);
    if (known?.id === id) return known;
    const [firstAt, lastAt] = [Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY];
    const record: RepeatedRumor = { id, unanswered: new Map(), denials: 0, firstAt, lastAt, evidence: [] };
    records.set(origin, record);
    return record;
  }

  private checkStatus(status: Status, seen: Seen, origin: string, record: RepeatedRumor): void {
    const { from, to, at, bytes } = seen;
    const nextId = reliableNextId(status, origin, bytes);
    if (nextId === undefined) return;
    if (nextId > record.id) {
      this.state.violations.countKept('G3');
      return void this.records.find(from)?.delete(origin);
    }
    const received = record.unanswered.get(to);
    const { ackTimeout } = this.state.node(from).settings;
    if (received === undefined || at - record.lastAt < ackTimeout / 4) return;
    record.unanswered.delete(to);
    record.denials++;
    record.firstAt = Math.min(record.firstAt, at);
    record.lastAt = at;
    record.evidence = [...record.evidence.slice(-6), received, seen];
    const isRepeated = record.denials >= DENIAL_LIMIT && at - record.firstAt >= 2 * ackTimeout;
    if (!isRepeated && !this.state.isStrict('G3')) return;
    const what = `reported rumor ${record.id} from ${origin} as missing after receiving it in sequence${record.denials > 1 ? ` ${record.denials} times` : ''}`;
    this.state.violations.add('G3', from, at, what, record.evidence);
    this.records.find(from)?.delete(origin);
  }
}

/** Requests for an own rumor without an answer, and later rumors sent meanwhile, that make a violation. */
const REQUEST_LIMIT = 6;

interface OwnRumorRecord {
  readonly sent: Map<number, Seen<Rumor>>;
  /** The first id that has not been sent, how often a neighbor asked for it, and what shows that. */
  missing: number;
  requests: number;
  sentSince: number;
  evidence: Seen[];
}

/** G1 and I6: the ids and texts of a node's own rumors. */
export class OwnRumorCheck extends CheckOfState implements TrafficCheck {
  readonly records = new RecordTable<OwnRumorRecord>((own) => resetMissing(own, own.missing));

  sent(seen: Seen): void {
    const { packet, from, at } = seen;
    if (packet.kind !== 'rumor' || packet.origin !== this.state.node(from).name) return;
    if (packet.id === 0) return this.state.violations.add('G1', from, at, 'originated a rumor with ID 0', [seen]);
    this.checkText({ ...seen, packet });
  }

  /** A Status of a neighbor shows which of the node's rumors it lacks. */
  arrived(seen: Seen): void {
    const { packet, to, bytes, at } = seen;
    const own = this.records.find(to);
    if (own === undefined || !hasVersionVector(packet)) return;
    if (reliableNextId(packet, this.state.node(to).name, bytes) !== own.missing || !this.claimsToHold(to, own.missing))
      return;
    own.requests++;
    own.evidence.push(seen);
    const limit = this.state.isStrict('G1') ? 1 : REQUEST_LIMIT;
    if (own.requests >= limit && own.sentSince >= limit) this.reportSkipped(to, at, own);
  }

  private checkText(seen: Seen<Rumor>): void {
    const { packet: rumor, from, at } = seen;
    const own = this.records.ensure(
      () => ({ sent: new Map(), missing: 1, requests: 0, sentSince: 0, evidence: [] }),
      from,
    );
    const before = own.sent.get(rumor.id);
    if (before === undefined) {
      own.sent.set(rumor.id, seen);
      this.state.violations.countKept('G1');
    } else if (!isSameText(before.packet, rumor))
      this.state.violations.add('I6', from, at, 'sent two different messages with the same rumor ID', [before, seen]);
    else this.state.violations.countKept('I6');
    while (own.sent.has(own.missing)) resetMissing(own, own.missing + 1);
    if (rumor.id > own.missing) own.sentSince++;
  }

  /** Whether the node announced the id and did not receive it from others, as one of a former instance. */
  private claimsToHold(node: number, id: number): boolean {
    const { name, history } = this.state.node(node);
    return history.announcedNextId(name) > id && history.find(name, id) === undefined;
  }

  private reportSkipped(node: number, at: number, own: OwnRumorRecord): void {
    const what = `skipped rumor ID ${own.missing}: it sent higher IDs, but never that one, although neighbors requested it ${own.requests} times`;
    this.state.violations.add('G1', node, at, what, [...[...own.sent.values()].slice(-2), ...own.evidence.slice(-2)]);
    resetMissing(own, own.missing);
  }
}

function resetMissing(own: OwnRumorRecord, missing: number): void {
  own.missing = missing;
  own.requests = 0;
  own.sentSince = 0;
  own.evidence = [];
}

/** The route rumor of a reference node has the id of a text that comes later. */
function isSameText(one: Rumor, other: Rumor): boolean {
  return one.text === other.text || one.text === '' || other.text === '';
}

/** R6 and I6: a rumor that a node forwards has come to it, with that text. */
export class ForwardedRumorCheck extends CheckOfState implements TrafficCheck {
  sent(seen: Seen): void {
    const { packet, from, at } = seen;
    const { violations } = this.state;
    const { name, history } = this.state.node(from);
    if (packet.kind !== 'rumor' || packet.origin === name || history.isIncomplete) return;
    const received = history.find(packet.origin, packet.id);
    if (received === undefined)
      return violations.add(
        'R6',
        from,
        at,
        `sent rumor ${packet.id} from ${packet.origin} without having received it`,
        [seen],
      );
    violations.countKept('R6');
    if ([received.rumor, ...received.others].some(({ text }) => text === packet.text))
      return violations.countKept('I6');
    const what = `changed the text of rumor ${packet.id} from ${packet.origin} before forwarding it`;
    violations.add('I6', from, at, what, [received.first, seen]);
  }
}

/** G2: the rumors that a vector names have come to its node. */
export class VectorCheck extends CheckOfState implements TrafficCheck {
  /** By node and origin: the id before which all rumors have come. */
  readonly records = new RecordTable<Map<string, number>>(KEEP);

  sent(seen: Seen): void {
    if (hasVersionVector(seen.packet) && !this.state.node(seen.from).history.isIncomplete)
      for (const want of seen.packet.want) this.check(want, seen);
  }

  private check({ identifier, nextId }: Want, seen: Seen): void {
    const { from, at } = seen;
    const { name, history } = this.state.node(from);
    if (identifier === name) return;
    const checked = this.records.ensure(() => new Map(), from);
    for (let id = checked.get(identifier) ?? 1; id < nextId; id++) {
      if (history.find(identifier, id) === undefined) {
        const what = `reported next ID ${nextId} for origin ${identifier} without having received rumor ${id}`;
        return this.state.violations.add('G2', from, at, what, [seen]);
      }
      checked.set(identifier, id + 1);
    }
    this.state.violations.countKept('G2');
  }
}

/** Statuses that show the same lack, and are followed by nothing that the neighbor lacks, that make a violation. */
const LACK_LIMIT = 6;
/** The same where the requirement is to be kept each time: two may come while the rumor is on its way, and is lost. */
const STRICT_LACK_LIMIT = 3;
/**
 * Acknowledgment timeouts between Statuses that count. A node may leave alone what is on its way to the neighbor until that long after it
 * was sent, and Statuses come in bunches, as the neighbor acknowledges one rumor after another.
 */
const LEAST_DISTANCE = 1.5;

interface UnservedRequest {
  readonly origin: string;
  readonly nextId: number;
  readonly since: number;
  /** Those that count. */
  readonly evidence: Seen[];
  lastAt: number;
}

/** G10: a peer that lacks rumors is sent one of them. Any of them will do: a node chooses among the origins. */
export class MissingRumorCheck extends CheckOfState implements TrafficCheck {
  /** By node, and its neighbor that lacks something. */
  readonly records = new RecordTable<UnservedRequest>();

  arrived(seen: Seen): void {
    const { packet, from, to, at, bytes } = seen;
    if (!hasVersionVector(packet)) return;
    const lack = this.records.find(to, from);
    if (lack !== undefined) {
      const nextId = reliableNextId(packet, lack.origin, bytes);
      if (nextId === lack.nextId) return this.countRepeat(lack, seen);
      if (nextId === undefined) return;
    }
    this.records.delete(to, from);
    const node = this.state.node(to);
    if (node.upFor(at) < node.settings.ackTimeout) return;
    for (const [origin, held] of node.history.announced) {
      const nextId = reliableNextId(packet, origin, bytes);
      if (nextId === undefined || nextId >= held || nextId < 1) continue;
      // A reference node does not keep route rumors, and is not sent them for ever.
      if (packet.route !== undefined && !node.history.hasText(origin, nextId, origin === node.name)) continue;
      return void this.records.set({ origin, nextId, since: at, evidence: [seen], lastAt: at }, to, from);
    }
  }

  /** A rumor that the neighbor lacked was sent. */
  sent({ packet, from, to }: Seen): void {
    if (packet.kind !== 'rumor' || this.records.find(from, to) === undefined) return;
    if (packet.id < (this.state.node(from).history.nextIdAt(to, packet.origin) ?? 1)) return;
    this.records.delete(from, to);
    this.state.violations.countKept('G10');
  }

  private countRepeat(lack: UnservedRequest, seen: Seen): void {
    const { origin, nextId, since } = lack;
    const { from, to, at } = seen;
    const { ackTimeout, antiEntropy } = this.state.node(to).settings;
    if (at - lack.lastAt < LEAST_DISTANCE * ackTimeout) return;
    lack.evidence.push(seen);
    lack.lastAt = at;
    const isRepeated = lack.evidence.length >= LACK_LIMIT && at - since >= 3 * Math.max(ackTimeout, antiEntropy);
    if (!isRepeated && !(this.state.isStrict('G10') && lack.evidence.length >= STRICT_LACK_LIMIT)) return;
    const what = `did not send ${this.state.node(from).name} any of its missing rumors, such as rumor ${nextId} from ${origin}, which was requested ${lack.evidence.length} times`;
    this.state.violations.add('G10', to, at, what, lack.evidence);
    this.records.delete(to, from);
  }
}
