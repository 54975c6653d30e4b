// What all checks of the traffic share: the nodes with what each has sent, received and shown to hold, and what was found, each requirement once for
// each node, however often it was broken.
import type { Packet, Rumor, Status } from '../../../core/protocol/packet.js';
import type { Settings } from '../../../core/protocol/settings.js';
import type { ObservedDatagram } from '../../engines/network-observer.js';
import type { TrafficRequirement } from '../../scenario/traffic-requirements.js';

/** The settings that checks hold a node to: ms, hops, probabilities. */
export type CheckedSettings = Pick<
  Settings,
  'ackTimeout' | 'antiEntropy' | 'antiEntropyJitter' | 'hopLimit' | 'coin'
> & {
  /** False in simple mode. */
  readonly gossips: boolean;
};

/** Names and settings of nodes. Read once for each node, when it has sent or got something. */
export interface NodeDirectory {
  nameOf(node: number): string;
  settingsOf(node: number): CheckedSettings;
  /** Requirements that are broken with the first time that is seen. Else most of them are only if it is seen again and again. */
  readonly strict?: ReadonlySet<string> | undefined;
}

/** A datagram with one of its packets. */
export interface Seen<P extends Packet = Packet> extends ObservedDatagram {
  readonly packet: P;
}

/** A node as its traffic shows it. */
class CheckedNode {
  readonly neighbors = new Set<number>();
  /** Of its present instance. */
  history = new NodeHistory();
  /** ms since which it has been up without a break; undefined: it is down. */
  upSince: number | undefined = 0;
  private knownName: string | undefined;
  private knownSettings: CheckedSettings | undefined;

  constructor(
    private readonly number: number,
    private readonly directory: NodeDirectory,
  ) {}

  get name(): string {
    return (this.knownName ??= this.directory.nameOf(this.number));
  }

  get settings(): CheckedSettings {
    return (this.knownSettings ??= this.directory.settingsOf(this.number));
  }

  /** The ms for which it has been up without a break; −1: it is down. */
  upFor(now: number): number {
    return this.upSince === undefined ? -1 : now - this.upSince;
  }
}

/** What all checks share: the nodes, and the violations found. */
export class CheckerState {
  /** By number. */
  readonly nodes = new Map<number, CheckedNode>();

  constructor(
    private readonly directory: NodeDirectory,
    readonly violations: Violations,
  ) {}

  isStrict(requirement: TrafficRequirement): boolean {
    return this.directory.strict?.has(requirement) === true;
  }

  node(number: number): CheckedNode {
    let node = this.nodes.get(number);
    if (node === undefined) this.nodes.set(number, (node = new CheckedNode(number, this.directory)));
    return node;
  }

  /** A new instance of a node begins. */
  forget(node: number): void {
    this.node(node).history = new NodeHistory();
  }

  setLink(a: number, b: number, isUp: boolean): void {
    for (const [one, other] of [
      [a, b],
      [b, a],
    ] as const) {
      const { neighbors, history } = this.node(one);
      if (isUp) neighbors.add(other);
      else neighbors.delete(other);
      history.forget(other);
    }
  }
}

/** More nodes than a network has. */
const MOST_NODES = 2 ** 24;

/** The records of one traffic check: one for each node, or for each node and neighbor. */
export class RecordTable<T> {
  /** By one number for two: a Map finds it faster than a text. */
  private readonly records = new Map<number, T>();

  /**
   * `disturb`: what a record loses when the node, its neighbor or their link changes; `stall`: when the machine stood still. By default it is deleted, and
   * both are the same.
   */
  constructor(
    private readonly disturb?: (record: T) => void,
    private readonly stall = disturb,
  ) {}

  find(node: number, neighbor = node): T | undefined {
    return this.records.get(node * MOST_NODES + neighbor);
  }

  /** The record, which is created if there is none. */
  ensure(create: () => T, node: number, neighbor = node): T {
    return this.find(node, neighbor) ?? this.set(create(), node, neighbor);
  }

  set(record: T, node: number, neighbor = node): T {
    this.records.set(node * MOST_NODES + neighbor, record);
    return record;
  }

  delete(node: number, neighbor = node): void {
    this.records.delete(node * MOST_NODES + neighbor);
  }

  *[Symbol.iterator](): Generator<readonly [record: T, node: number, neighbor: number]> {
    for (const [key, record] of this.records) yield [record, Math.floor(key / MOST_NODES), key % MOST_NODES];
  }

  /**
   * Something was done to a node or to its links: it owes nothing any more. `isReborn`: a new instance of it begins, of which nothing is known. No
   * `changed` node: the machine stood still, and none owes anything.
   */
  reset(changed?: number, isReborn = false): void {
    const change = changed === undefined ? this.stall : this.disturb;
    for (const [record, node, neighbor] of this) {
      if (changed !== undefined && changed !== node && changed !== neighbor) continue;
      if (change === undefined || (isReborn && changed === node)) this.delete(node, neighbor);
      else change(record);
    }
  }
}

/** For records that outlast every change but a new instance. */
export const KEEP = (): void => {};

/** A rumor that came to a node. */
interface ReceivedRumor {
  readonly first: ObservedDatagram;
  readonly rumor: Rumor;
  /** Rumors with the same id and another text. */
  others: readonly Rumor[];
}

/** Rumors remembered of one node; beyond them no check that depends on them is made. */
const MOST_RUMORS = 200_000;

/** A Status without `route`, range or list that is shorter than this is no part of a larger one. */
const WHOLE_STATUS_BYTES = 7_000;

/** The rumors and Statuses that one instance of a node received and sent. */
class NodeHistory {
  /** More came than is remembered, or a damaged datagram came, whose effect on the node is unknown. */
  isIncomplete = false;
  /** By origin, the highest next id in the node's own Statuses. */
  readonly announced = new Map<string, number>();
  /** By neighbor and origin: the next id in the last Status that came. */
  private readonly neighborVectors = new Map<number, Map<string, number>>();
  /** Ids of own rumors sent with a text. */
  private readonly ownTexts = new Set<number>();
  /** By origin and id. */
  private readonly received = new Map<string, ReceivedRumor>();

  /** The rumor, if it ever came to the node. */
  find(origin: string, id: number): ReceivedRumor | undefined {
    return this.received.get(`${id} ${origin}`);
  }

  announcedNextId(origin: string): number {
    return this.announced.get(origin) ?? 1;
  }

  /** The next id of an origin in the last Status of a neighbor; undefined: the neighbor has sent none. */
  nextIdAt(neighbor: number, origin: string): number | undefined {
    return this.neighborVectors.get(neighbor)?.get(origin);
  }

  addOwnRumor({ id, text }: Rumor): void {
    if (text !== '') this.ownTexts.add(id);
  }

  /** Whether it is known that a rumor which it may hold has a text. */
  hasText(origin: string, id: number, isOwn: boolean): boolean {
    return isOwn ? this.ownTexts.has(id) : (this.find(origin, id)?.rumor.text ?? '') !== '';
  }

  addReceived(rumor: Rumor, first: ObservedDatagram): void {
    const known = this.find(rumor.origin, rumor.id);
    if (known === undefined) {
      if (this.received.size >= MOST_RUMORS) this.isIncomplete = true;
      else this.received.set(`${rumor.id} ${rumor.origin}`, { first, rumor, others: [] });
    } else if (known.rumor.text !== rumor.text && known.others.length < 4) known.others = [...known.others, rumor];
  }

  addNeighborStatus(status: Status, { from, bytes }: ObservedDatagram): void {
    const vector = this.neighborVectors.get(from) ?? new Map<string, number>();
    this.neighborVectors.set(from, vector);
    if (status.scope.kind === 'all' && bytes.length < WHOLE_STATUS_BYTES)
      for (const origin of vector.keys()) vector.set(origin, 1);
    for (const { identifier, nextId } of status.want) vector.set(identifier, nextId);
  }

  addOwnStatus({ want }: Status): void {
    for (const { identifier, nextId } of want)
      if (nextId > this.announcedNextId(identifier)) this.announced.set(identifier, nextId);
  }

  /** Drops the vector of a neighbor whose link changed: it may be old when the link is back. */
  forget(neighbor: number): void {
    this.neighborVectors.delete(neighbor);
  }
}

/** The next id of an origin in a Status; undefined: the Status does not show it reliably. */
export function reliableNextId({ want, scope }: Status, origin: string, bytes: Uint8Array): number | undefined {
  const entry = want.find(({ identifier }) => identifier === origin);
  if (entry !== undefined) return entry.nextId;
  return scope.kind === 'all' && bytes.length < WHOLE_STATUS_BYTES ? 1 : undefined;
}

/** A check that works with what all of them share. */
export abstract class CheckOfState {
  constructor(protected readonly state: CheckerState) {}
}

/** A check of some requirements against traffic. It never reports a node that keeps them: what traffic does not prove, it lets pass. */
export interface TrafficCheck {
  readonly records?: Pick<RecordTable<unknown>, 'reset'>;
  /** A node sent a packet. The node's history has it already. */
  sent?(seen: Seen): void;
  /** A packet was handed to a node's socket. */
  arrived?(seen: Seen): void;
  /** The time is `now`, and everything that was sent before has been seen. */
  tick?(now: number): void;
}

/** A requirement that a node has broken. Times are ms of the network's time. */
export interface DetectedViolation {
  readonly requirement: TrafficRequirement;
  /** The node's number. */
  readonly node: number;
  readonly at: number;
  /** What the node did, as text. */
  readonly description: string;
  readonly evidence: readonly ObservedDatagram[];
  /** How often it was seen. */
  count: number;
}

/** Datagrams shown for one violation. */
const MOST_EVIDENCE = 8;

/** The violations found: the first one for each requirement and node. */
export class Violations {
  /** The requirements that could have been broken, and how often each was not. */
  readonly checked = new Map<TrafficRequirement, number>();
  private readonly found = new Map<string, DetectedViolation>();

  /** `onViolation`: called with each violation as it is found. */
  constructor(private readonly onViolation: (violation: DetectedViolation) => void = () => {}) {}

  countKept(requirement: TrafficRequirement, times = 1): void {
    this.checked.set(requirement, (this.checked.get(requirement) ?? 0) + times);
  }

  add(
    requirement: TrafficRequirement,
    node: number,
    at: number,
    description: string,
    evidence: readonly ObservedDatagram[],
  ): void {
    this.countKept(requirement, 0);
    const key = `${requirement} ${node}`;
    const known = this.found.get(key);
    if (known !== undefined) return void known.count++;
    const violation = { requirement, node, at, description, evidence: evidence.slice(-MOST_EVIDENCE), count: 1 };
    this.found.set(key, violation);
    this.onViolation(violation);
  }

  /** By time, and those of one ms by requirement. */
  get all(): readonly DetectedViolation[] {
    const order = [...this.checked.keys()];
    return [...this.found.values()].toSorted(
      (a, b) => a.at - b.at || order.indexOf(a.requirement) - order.indexOf(b.requirement),
    );
  }
}
