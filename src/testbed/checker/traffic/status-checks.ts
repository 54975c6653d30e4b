// What nodes owe for Statuses: they are answered where something is missing, acknowledge rumors, come by themselves from time to time, and end in
// silence where two nodes agree.
import { hasVersionVector, type Rumor, type Want } from '../../../core/protocol/packet.js';
import { CheckOfState, KEEP, RecordTable, type Seen, type TrafficCheck } from './checker-state.js';

/** Equal Statuses to one neighbor in a second that make a violation. A node may repeat what it lacks ten times. */
const REPEAT_LIMIT = 100;
const WINDOW = 1_000;

interface StatusSeries {
  readonly began: number;
  /** The content of the Statuses. */
  readonly vector: readonly Want[];
  count: number;
  evidence: Seen[];
}

/** G14: an exchange of Statuses ends. A node does not answer each Status with the same one while no rumor comes. */
export class StatusLoopCheck extends CheckOfState implements TrafficCheck {
  /** By node and neighbor. After a stall of the machine all that waited comes at once. */
  readonly records = new RecordTable<StatusSeries>();

  sent(seen: Seen): void {
    const { packet, from, to, at } = seen;
    if (!hasVersionVector(packet) || packet.scope.kind !== 'all') return;
    const vector = packet.want;
    const series = this.records.find(from, to);
    if (series === undefined || !areEqual(series.vector, vector) || at - series.began > WINDOW)
      return void this.records.set({ began: at, vector, count: 1, evidence: [seen] }, from, to);
    this.state.violations.countKept('G14');
    series.evidence = [...series.evidence.slice(-3), seen];
    if (++series.count !== REPEAT_LIMIT) return;
    const what = `sent the same Status to ${this.state.node(to).name} ${REPEAT_LIMIT} times within ${Math.round(at - series.began)} ms`;
    this.state.violations.add('G14', from, at, what, series.evidence);
  }

  /** After a rumor the same Status is due again, as an acknowledgment. */
  arrived({ packet, from, to }: Seen): void {
    if (packet.kind === 'rumor') this.records.delete(to, from);
  }
}

function areEqual(one: readonly Want[], other: readonly Want[]): boolean {
  return (
    one.length === other.length &&
    one.every(({ identifier, nextId }, at) => identifier === other[at]?.identifier && nextId === other[at]?.nextId)
  );
}

/** ms within which a Status counts as an answer. Anti-entropy rarely sends one so soon by chance. */
const ANSWER_TIME = 30;

/** Answers to idle Statuses that make a violation, and their share of all idle Statuses. */
const ANSWERED_LIMIT = 12;
const ANSWERED_SHARE = 0.5;

interface IdleLink {
  /** A Status that shows that the two are in sync, and is not answered yet. */
  open: Seen | undefined;
  /** When a rumor last came from there: a Status may acknowledge it. */
  rumorAt: number;
  idle: number;
  answered: Seen[];
}

/** G14 for single answers: a Status of a peer that is in sync is not answered by a Status. Lossy links hide a loop, but not these. */
export class IdleStatusCheck extends CheckOfState implements TrafficCheck {
  /** By the node that may answer, and its neighbor. What was seen before a stall of the machine still counts. */
  readonly records = new RecordTable<IdleLink>(undefined, (record) => (record.open = undefined));

  arrived(seen: Seen): void {
    const { packet, from, to, at } = seen;
    const record = this.records.ensure(newRecord, to, from);
    if (packet.kind === 'rumor') [record.rumorAt, record.open] = [at, undefined];
    if (!hasVersionVector(packet) || packet.scope.kind !== 'all' || at - record.rumorAt < ANSWER_TIME) return;
    const { announced } = this.state.node(to).history;
    const inSync =
      packet.want.length === announced.size &&
      packet.want.every(({ identifier, nextId }) => announced.get(identifier) === nextId);
    if (!inSync || record.open !== undefined) return;
    record.idle++;
    record.open = seen;
  }

  sent(seen: Seen): void {
    const { packet, from, to, at } = seen;
    const record = this.records.find(from, to);
    if (packet.kind !== 'status' || record?.open === undefined) return;
    const time = at - record.open.at;
    if (time > ANSWER_TIME) {
      record.open = undefined;
      return this.state.violations.countKept('G14');
    }
    record.answered = [...record.answered, record.open, seen];
    record.open = undefined;
    const times = record.answered.length / 2;
    const isRepeated = times >= ANSWERED_LIMIT && times >= ANSWERED_SHARE * record.idle;
    if (!isRepeated && !(this.state.isStrict('G14') && time === 0)) return; // one of anti-entropy is rarely due in that very ms
    const what = `replied with a Status to ${times} of ${record.idle} Status packets from ${this.state.node(to).name}, although the two nodes were in sync`;
    this.state.violations.add('G14', from, at, what, record.answered);
  }

  tick(now: number): void {
    for (const [record] of this.records)
      if (record.open !== undefined && now - record.open.at > ANSWER_TIME) record.open = undefined;
  }
}

function newRecord(): IdleLink {
  return { open: undefined, rumorAt: Number.NEGATIVE_INFINITY, idle: 0, answered: [] };
}

/** Rumors without an answer, and their share of all that were followed: some Statuses go to the sender by chance. */
const UNANSWERED_LIMIT = 6;
const UNANSWERED_SHARE = 1 / 3;

interface RumorLink {
  /** A rumor that came and is not answered yet. */
  open: Seen | undefined;
  answered: number;
  readonly unanswered: Seen[];
}

/**
 * G5: a rumor is answered with a Status to its sender (X13: or with what takes its place). In time is half of the timeout after which the sender would give up; what comes
 * within the timeout counts neither way.
 */
export class AcknowledgmentCheck extends CheckOfState implements TrafficCheck {
  /** By the node that is to answer, and its neighbor. */
  readonly records = new RecordTable<RumorLink>((record) => (record.open = undefined));

  arrived(seen: Seen): void {
    const { packet, from, to, at } = seen;
    const node = this.state.node(to);
    if (packet.kind !== 'rumor' || node.upFor(at) < node.settings.ackTimeout) return;
    this.records.ensure(() => ({ open: undefined, answered: 0, unanswered: [] }), to, from).open ??= seen;
  }

  sent({ packet, from, to, at }: Seen): void {
    if (packet.kind !== 'status' && packet.kind !== 'tree') return;
    const record = this.records.find(from, to);
    if (record?.open === undefined) return;
    if (at - record.open.at <= this.state.node(from).settings.ackTimeout / 2) {
      record.answered++;
      this.state.violations.countKept('G5');
    }
    record.open = undefined;
  }

  tick(now: number): void {
    for (const [record, node, neighbor] of this.records) {
      const { open } = record;
      if (open === undefined || now - open.at <= this.state.node(node).settings.ackTimeout) continue;
      record.open = undefined;
      record.unanswered.push(open);
      this.report(record, node, neighbor, now);
    }
  }

  private report({ answered, unanswered }: RumorLink, node: number, neighbor: number, now: number): void {
    const missed = unanswered.length;
    if (!this.state.isStrict('G5') && (missed < UNANSWERED_LIMIT || missed < UNANSWERED_SHARE * (missed + answered)))
      return;
    const within = this.state.node(node).settings.ackTimeout;
    const what = `did not acknowledge ${missed} of ${missed + answered} rumors from ${this.state.node(neighbor).name} with a Status within ${within} ms`;
    this.state.violations.add('G5', node, now, what, unanswered);
  }
}

/** Periods of anti-entropy, each with the longest jitter, without a Status that make a violation. */
const SILENT_PERIODS = 5;

/** A1 and A2: a node sends its Status in each period, whatever else it does. */
export class AntiEntropyCheck extends CheckOfState implements TrafficCheck {
  /** By node: its last Status, or since when one has been due. */
  readonly records = new RecordTable<{ readonly at: number; readonly evidence: readonly Seen[] }>();

  sent(seen: Seen): void {
    if (seen.packet.kind !== 'status') return;
    if (this.records.find(seen.from) !== undefined) this.state.violations.countKept('A1');
    this.records.set({ at: seen.at, evidence: [seen] }, seen.from);
  }

  tick(now: number): void {
    for (const [number, node] of this.state.nodes) {
      const { antiEntropy, antiEntropyJitter, gossips } = node.settings;
      const period = antiEntropy * (1 + antiEntropyJitter);
      const isDue = gossips && period > 0 && node.upFor(now) >= 0 && node.neighbors.size > 0;
      if (isDue) this.checkSilence(number, now, (this.state.isStrict('A1') ? 2 : SILENT_PERIODS) * period);
      else this.records.delete(number);
    }
  }

  private checkSilence(node: number, now: number, limit: number): void {
    const { at, evidence } = this.records.ensure(() => ({ at: now, evidence: [] }), node);
    if (now - at < limit) return;
    this.state.violations.add(
      'A1',
      node,
      now,
      `sent no Status for ${Math.round(now - at)} ms, although it has neighbors`,
      evidence,
    );
    this.records.delete(node);
  }
}

/** Times that a node has sent one rumor before its coins are checked. */
const LEAST_SENT = 80;

/** The share of them that went to peers known to hold it. Each follows a coin that showed heads: fair ones do not reach it in millions of rumors. */
const REDUNDANT_SHARE = 0.8;

/** A coin that the user has set above this probability may reach that share by chance. */
const FAIR_COIN = 0.55;

/** Rumors followed at one node; then the count begins anew. */
const MOST_FOLLOWED = 4_096;

interface SendRecord {
  sent: number;
  redundant: number;
  evidence: Seen[];
  /** All of them, where the requirement is strict. */
  readonly sendings: Seen[];
}

/** G13: each sending of a rumor flips one coin, so that it does not go on and on to peers that are known to hold it. */
export class CoinCheck extends CheckOfState implements TrafficCheck {
  /** By node and rumor. */
  readonly records = new RecordTable<Map<string, SendRecord>>(KEEP);
  /** By node and neighbor, where the requirement is strict. */
  private readonly lastStatuses = new RecordTable<Seen>();

  arrived(seen: Seen): void {
    if (hasVersionVector(seen.packet) && this.state.isStrict('G13')) this.lastStatuses.set(seen, seen.to, seen.from);
  }

  sent(seen: Seen): void {
    const { packet, from, to, at } = seen;
    const { settings, history } = this.state.node(from);
    // The route rumor of a reference node comes again and again under the id of its next text.
    if (packet.kind !== 'rumor' || packet.text === '' || settings.coin > FAIR_COIN) return;
    const { id, origin } = packet;
    const record = this.recordOf(from, `${id} ${origin}`);
    record.sent++;
    if (this.state.isStrict('G13') && !history.isIncomplete) this.checkCoin(record.sendings, seen, packet);
    if ((history.nextIdAt(to, origin) ?? 1) <= id) return;
    record.redundant++;
    record.evidence = [...record.evidence.slice(-3), seen];
    if (record.sent < LEAST_SENT || record.redundant < REDUNDANT_SHARE * record.sent)
      return this.state.violations.countKept('G13');
    const what = `sent rumor ${id} from ${origin} ${record.sent} times, including ${record.redundant} times to peers that had already reported having it`;
    this.state.violations.add('G13', from, at, what, record.evidence);
  }

  /** A second coin shows where the time for a Status ends, and every sending was acknowledged before. */
  private checkCoin(sendings: Seen[], seen: Seen, { id, origin }: Rumor): void {
    const { from, at } = seen;
    const { history, settings } = this.state.node(from);
    const heardAt = (peer: number): number => this.lastStatuses.find(from, peer)?.at ?? 0;
    const isQuiet = [...sendings, seen].every(({ to }) => at - heardAt(to) > ANSWER_TIME);
    const isHeld = (sent: Seen): boolean => heardAt(sent.to) > sent.at && (history.nextIdAt(sent.to, origin) ?? 1) > id;
    const late = sendings.find((sent) => Math.abs(at - sent.at - settings.ackTimeout) < ANSWER_TIME);
    const isSecond = late !== undefined && isQuiet && sendings.every(isHeld);
    sendings.push(seen);
    if (!isSecond) return;
    const what = `sent rumor ${id} from ${origin} again after the acknowledgment timeout, although ${this.state.node(late.to).name} had acknowledged it`;
    this.state.violations.add('G13', from, at, what, [late, this.lastStatuses.find(from, late.to) as Seen, seen]);
  }

  private recordOf(node: number, rumor: string): SendRecord {
    const records = this.records.ensure(() => new Map(), node);
    if (records.size > MOST_FOLLOWED) records.clear();
    let record = records.get(rumor);
    if (record === undefined) records.set(rumor, (record = { sent: 0, redundant: 0, evidence: [], sendings: [] }));
    return record;
  }
}
