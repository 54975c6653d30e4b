// What a check works with: the node under test, scripted peers around it, a transcript of their datagrams, and waits that end as its failure. Checks know
// no clock but that of the harness: the node runs on sockets in real time (socket-nodes.ts), or over stdio in virtual time (stdio-nodes.ts).
import { type Packet, type Rumor, type Status, status, want } from '../../../core/protocol/packet.js';
import { bareLine } from '../../../node/logging/line-reader.js';
import type { Course } from '../../../testbed/scenario/courses/course.js';
import { COURSES_BY_YEAR, type CourseYear } from '../../../testbed/scenario/courses/years.js';
import {
  type ClientCall,
  type CommandTemplate,
  parseClientTemplate,
  parseNodeTemplate,
} from '../../../testbed/scenario/programs/commands.js';
import type { ExternalProgram } from '../../../testbed/scenario/programs/external-program.js';
import { findBuiltProgram } from '../../../testbed/supervisor/built-program.js';
import { programFailed } from '../../../testbed/supervisor/process-handle.js';
import type { ProcessExit } from '../../../testbed/supervisor/protocol.js';
import { type Bundle, decode, encode } from '../../../wire/codec.js';
import { type Expectation, hiddenBy, InconclusiveError, type Requirement, timingViolation } from '../requirement.js';

/** How the node under test is started for a check. */
export interface CheckSetup {
  /** Peers in the node's arguments; default 3. The harness has more peers than these. */
  readonly configuredPeers?: number;
  /** The node is started in simple mode. */
  readonly simple?: boolean;
  /** Seconds between its route rumors. */
  readonly rtimer?: number;
  /** The node's own address is among its configured peers. */
  readonly ownAddress?: boolean;
  /** The directory of the node has SHARED_FILES. */
  readonly sharesFiles?: true;
  /** The check sends bytes that no node writes, so the form of forwarded datagrams is not checked. */
  readonly hasUnusualInput?: boolean;
}

/** A scripted dialogue with one node that checks some requirements. */
export interface Check {
  /** The observable part of each requirement, in words. */
  readonly requirements: Readonly<Record<Requirement, string>>;
  readonly setup?: CheckSetup;
  /** It is about what a stdio node does not have: sockets, flags, a client, files. */
  readonly needsSockets?: true;
  /** The requirement that a node breaks by ending during this check. */
  readonly brokenByCrash?: Requirement;
  /**
   * Resolves when the node has kept all requirements. Throws ViolationError at the first broken one, and InconclusiveError where the check
   * cannot go on for another reason.
   */
  run(harness: Harness): Promise<void>;
}

/** The name of the node under test, and how many scripted peers are around it. */
export const NAME = 'Tested';
export const PEERS = 7;

/** A program under test, and how it is checked. */
export interface HarnessOptions {
  readonly program: ExternalProgram;
  /** The commands of the program for sockets; without a client that of this program. */
  readonly node: CommandTemplate;
  readonly client: CommandTemplate;
  readonly deadlines: Deadlines;
  /** Stops all checks. */
  readonly signal?: AbortSignal | undefined;
}

/** Throws INVALID_SETTING for commands that cannot be. */
export function harnessOptionsFor(program: ExternalProgram, profile: Profile, signal?: AbortSignal): HarnessOptions {
  return {
    program,
    node: parseNodeTemplate(program.node),
    client: parseClientTemplate(program.client || [process.execPath, findBuiltProgram(), 'client', '-strict']),
    deadlines: new Deadlines(profile),
    signal,
  };
}

/** The peers with which the node is configured, of all that are around it. */
export function configuredPeers<T>(
  { configuredPeers = 3, ownAddress = false }: CheckSetup,
  own: T,
  peers: readonly T[],
): readonly T[] {
  const configured = peers.slice(0, configuredPeers);
  return ownAddress ? configured.toSpliced(1, 0, own) : configured;
}

/** A datagram between a scripted peer and the node, a line that the node printed, or a command of its user. */
type Happening =
  /** `source`: the address from which the node sent it. */
  | { readonly kind: 'sent' | 'received'; readonly peer: string; readonly bytes: Uint8Array; readonly source?: string }
  | { readonly kind: 'line' | 'client'; readonly text: string };

/** `at`: ms since the start of the attempt. */
export type TranscriptEntry = Happening & { readonly at: number };

/** The node under test, with its scripted peers and its client: on sockets, or over stdio. */
export abstract class Harness {
  readonly name = NAME;
  readonly deadlines: Deadlines;
  /** The configured ones come first, in their order. */
  readonly peers: readonly ScriptedPeer[];
  /** What happened so far, in order. */
  readonly transcript: TranscriptEntry[] = [];
  /** Requirements that are known to be kept even if a later one of the same check is broken. */
  readonly kept = new Set<Requirement>();
  /** How the node ended, in words; undefined while it runs. */
  endReason: string | undefined;
  /** The node that ended by itself and the client that could not publish a text, each with its last lines. */
  readonly failures: string[] = [];
  hasStarted = false;
  private readonly printed: string[] = [];

  /** Addresses are `ip:port`. `directory`: in which node and client run; empty where they share no files. */
  constructor(
    protected readonly options: HarnessOptions,
    readonly address: string,
    peerAddresses: readonly string[],
    readonly directory = '',
  ) {
    this.deadlines = options.deadlines;
    this.peers = peerAddresses.map((each, number) => {
      const send = (bytes: Uint8Array): void => {
        this.record({ kind: 'sent', peer: each, bytes });
        this.send(bytes, number);
      };
      return new ScriptedPeer(each, send, (ms, act) => this.after(ms, act));
    });
  }

  /** ms since the start of the attempt. */
  abstract readonly now: number;
  /** Resolves once the node takes datagrams, or has ended. Throws InconclusiveError where it does neither. */
  protected abstract startNode(): Promise<void>;
  /** `from`: the number of a peer. */
  protected abstract send(bytes: Uint8Array, from: number): void;
  /** Lets time pass until something may have changed, for `ms` at most. */
  protected abstract pass(ms: number): Promise<void>;
  /** Does something later. Returns a function that cancels it. */
  protected abstract after(ms: number, act: () => void): () => void;
  /** Runs a user's command. Resolves with how it ended. */
  abstract tryClient(call: ClientCall): Promise<ProcessExit>;
  /** What takes such commands, if that is under test, too. */
  protected abstract readonly checkedClient: 'the client' | 'the node' | undefined;
  abstract close(): Promise<void>;

  /** The longest time, ms, for which this program got no processor while the node ran. */
  get lag(): number {
    return 0;
  }

  /** Whether another program has taken what the node needs. Only to be asked once it is closed. */
  async wasHindered(): Promise<boolean> {
    return false;
  }

  /** Throws InconclusiveError where the node does not start. */
  async start(): Promise<void> {
    await this.startNode();
    this.checkRunning();
    this.hasStarted = true;
  }

  peer(number: number): ScriptedPeer {
    return this.peers[number] as ScriptedPeer;
  }

  /** The lines that the node has printed after the first `from`, without what a logger puts around them. */
  lines(from = 0): readonly string[] {
    return this.printed.slice(from);
  }

  markKept(...requirements: readonly Requirement[]): void {
    for (const requirement of requirements) this.kept.add(requirement);
  }

  /** Calls `probe` at every change until it finds something; undefined after `ms`. Throws InconclusiveError where the node is gone. */
  async waitFor<T>(probe: () => T | false | undefined, ms = this.deadlines.reply): Promise<T | undefined> {
    const end = this.now + ms;
    for (;;) {
      const found = probe();
      if (found !== undefined && found !== false) return found;
      const left = end - this.now;
      if (left <= 0) return undefined;
      this.checkRunning();
      await this.pass(Math.min(left, LONGEST_WAIT));
    }
  }

  /** As `waitFor`, but throws ViolationError after `ms`. */
  async expect<T>(
    requirement: Requirement,
    expected: Expectation,
    probe: () => T | false | undefined,
    ms = this.deadlines.reply,
  ): Promise<T> {
    const found = await this.waitFor(probe, ms);
    if (found !== undefined) return found;
    const [words, packet] = typeof expected === 'string' ? [expected] : expected;
    const inTime = `${words} within ${ms} ms`;
    throw timingViolation(requirement, packet === undefined ? inTime : [inTime, packet], ms);
  }

  async wait(ms: number): Promise<void> {
    await this.waitFor(() => false, ms);
  }

  /** Throws InconclusiveError where the node is gone, or somebody has stopped the run. */
  checkRunning(): void {
    if (this.options.signal?.aborted === true) throw new InconclusiveError('the run was interrupted');
    if (this.endReason !== undefined)
      throw new InconclusiveError(
        `the node is no longer running: ${[this.endReason, ...this.lines().slice(-3)].join(': ')}`,
      );
  }

  /** The error where no Status to a peer after its first `from` datagrams acknowledges a rumor: none came (G5), or they do not cover it (G2). */
  unacknowledged(peer: ScriptedPeer, from: number): InconclusiveError {
    return hiddenBy(peer.statuses(from).length > 0 ? 'G2' : 'G5');
  }

  /** Sends a rumor from a peer and returns the Status that acknowledges it. Throws InconclusiveError without one. */
  async sendUntilHeld(peer: ScriptedPeer, rumor: Rumor): Promise<Status> {
    const from = peer.received.length;
    peer.send(rumor);
    const status = await this.waitFor(() =>
      peer.statuses(from).find((each) => nextIdIn(each, rumor.origin) === rumor.id + 1),
    );
    if (status === undefined) throw this.unacknowledged(peer, from);
    return status;
  }

  /** Runs a user's command to its end. Throws InconclusiveError where it fails. Every text can be published. */
  async runClient(call: ClientCall): Promise<void> {
    const exit = await this.tryClient(call);
    if (exit.status === 0) return;
    const { checkedClient } = this;
    if (checkedClient !== undefined && Object.keys(call).join() === 'text')
      this.failures.push(programFailed(checkedClient, exit).message);
    const reason = exit.lines.at(-1)?.text ?? exit.why;
    throw new InconclusiveError(
      checkedClient === 'the node'
        ? `the node rejected the message: ${reason}`
        : `the client failed: ${reason}; use --client to specify the client command`,
    );
  }

  /** A datagram came from the node. `source`: the address that it came from. */
  protected onDatagram(peer: number, bytes: Uint8Array, source: string): void {
    const receiver = this.peer(peer);
    this.record({ kind: 'received', peer: receiver.address, bytes, source });
    receiver.receive(bytes);
  }

  protected onLine(text: string): void {
    this.printed.push(bareLine(text));
    this.record({ kind: 'line', text });
  }

  /** The node is over. `failure`: the same as `why`, with its last lines. */
  protected onEnd(why: string, failure: string): void {
    this.endReason = why;
    this.failures.push(failure);
  }

  protected record(happening: Happening): void {
    this.transcript.push({ ...happening, at: this.now });
  }
}

/** A datagram from the node. */
interface ReceivedDatagram {
  readonly bytes: Uint8Array;
  /** Undefined where it cannot be decoded. */
  readonly packet: Packet | Bundle | undefined;
}

/** Ms from a Status to its answer: by then the node has read what was sent together with the rumor that the Status acknowledges. */
const ANSWER_DELAY = 20;

/**
 * A peer of the node that a check plays. By itself it does what every peer does for another one: it sends a rumor again for which a Status of the node
 * asks. Datagrams may be lost, and a node may read them in another order than they came.
 */
export class ScriptedPeer {
  readonly received: ReceivedDatagram[] = [];
  /** Called with each packet that comes, after it has been recorded. */
  onPacket: ((packet: Packet | Bundle) => void) | undefined;
  /** From here to the node. */
  private readonly sentRumors: Rumor[] = [];
  private cancelAnswer = (): void => {};

  constructor(
    /** `ip:port`. */
    readonly address: string,
    /** Sends the node a datagram. */
    readonly sendBytes: (bytes: Uint8Array) => void,
    /** Does something in so many ms. Returns a function that cancels it. */
    private readonly after: (ms: number, act: () => void) => () => void,
  ) {}

  send(packet: Packet): void {
    if (packet.kind === 'rumor') this.sentRumors.push(packet);
    this.sendBytes(encode(packet, 'course'));
  }

  /** The packets of one kind that came after the first `from` datagrams. */
  packetsOf<K extends Packet['kind']>(kind: K, from = 0): readonly Extract<Packet, { kind: K }>[] {
    return this.packets(from).filter((packet): packet is Extract<Packet, { kind: K }> => packet.kind === kind);
  }

  statuses(from = 0): readonly Status[] {
    return this.packetsOf('status', from);
  }

  rumors(from = 0): readonly Rumor[] {
    return this.packetsOf('rumor', from);
  }

  packets(from = 0): readonly (Packet | Bundle)[] {
    return this.received.slice(from).flatMap(({ packet }) => packet ?? []);
  }

  /** A datagram has come from the node. */
  receive(bytes: Uint8Array): void {
    const packet = decode(bytes, 'course');
    const decoded = typeof packet === 'string' ? undefined : packet;
    this.received.push({ bytes, packet: decoded });
    if (decoded === undefined) return;
    if (decoded.kind === 'status') this.answerSoon(decoded);
    this.onPacket?.(decoded);
  }

  /** Of several Statuses in short time the last one is answered. */
  private answerSoon(status: Status): void {
    this.cancelAnswer();
    this.cancelAnswer = this.after(ANSWER_DELAY, () => {
      const missing = this.sentRumors.find(({ origin, id }) => id === nextIdIn(status, origin));
      if (missing !== undefined) this.send(missing);
    });
  }
}

/** The next id that a Status names for an origin; 1: it names none. */
export function nextIdIn(status: Status, origin: string): number {
  return status.want.find(({ identifier }) => identifier === origin)?.nextId ?? 1;
}

/** Ms in which what was sent is read, and in which what was sent at the same time as something that has come comes too. */
export const SETTLING = 200;

/** Ms between two checks whether the run was stopped. */
const LONGEST_WAIT = 200;

/** What differs between the years of the course. Timeouts are those of the node under test, ms. */
export interface Profile {
  /** How long it waits for the acknowledgment of a rumor. */
  readonly ack: number;
  /** Between two Statuses of anti-entropy. */
  readonly antiEntropy: number;
  /** undefined: where the years differ, either way is right. */
  readonly year?: CourseYear;
}

export function profileOf(year: CourseYear): Profile {
  const { ackTimeout, antiEntropy } = COURSES_BY_YEAR[year].times;
  return { ack: ackTimeout, antiEntropy, year };
}

/** Limit for an answer that waits for no timeout, ms. A program may load much of its code with the first packet: in Java that took 1.8 s on a busy machine. */
const REPLY_TIME = 5_000;

/** The deadlines of checks: multiples of the node's own timeouts, so that a correct node under load meets them. */
export class Deadlines {
  /** `reply`: limit for an answer that waits for no timeout, ms. */
  constructor(
    readonly profile: Profile,
    readonly reply = REPLY_TIME,
  ) {}

  get course(): Course {
    return COURSES_BY_YEAR[this.profile.year ?? 2018];
  }

  /**
   * Limit for a Status that answers, but for the first one: after it the other side gives up waiting. One of anti-entropy rarely comes so soon several
   * times.
   */
  get promptReply(): number {
    return Math.min(this.reply, this.profile.ack);
  }

  /** Limit for what a node sends after an acknowledgment timeout. */
  get afterAckTimeout(): number {
    return 2 * this.profile.ack + this.reply;
  }

  /** Whether a packet may leave its source with this hop limit: in 2018 the source took nothing off. */
  isSourceHopLimit(hopLimit: number): boolean {
    return hopLimit === 9 || (hopLimit === 10 && !this.course.decrementsAtOrigin);
  }

  /** Limit for `periods` Statuses of anti-entropy. */
  afterPeriods(periods: number): number {
    return 2 * periods * this.profile.antiEntropy + this.reply;
  }
}

/** Ms without a rumor after which none is in flight. */
const QUIET_TIME = 150;

/** Rumors that are acknowledged, far more than a fair coin makes: a node that always sends on would never come to an end. */
const MOST_ANSWERED = 500;

/**
 * Peers that share one vector and acknowledge every rumor, so that the node is always in sync with all of them.
 */
export class SyncedPeers {
  private readonly nextIds = new Map<string, number>();
  /** Every rumor that came, with its receiver. */
  readonly deliveries: { readonly peer: ScriptedPeer; readonly rumor: Rumor }[] = [];

  /** `held`: the initial vector. Without it the peers acknowledge all rumors that have come so far. */
  constructor(
    private readonly harness: Harness,
    held?: Status,
  ) {
    for (const { identifier, nextId } of held?.want ?? []) this.nextIds.set(identifier, nextId);
    for (const peer of this.harness.peers) {
      for (const rumor of held === undefined ? peer.rumors() : []) this.acknowledge(rumor, peer);
      peer.onPacket = (packet) => packet.kind === 'rumor' && this.acknowledge(packet, peer);
    }
  }

  /** Sends the node a rumor from the first peer. Resolves with the peer to which the node forwards it first. */
  async spread(rumor: Rumor): Promise<ScriptedPeer> {
    const from = this.deliveries.length;
    this.recordNextId(rumor);
    await this.harness.sendUntilHeld(this.harness.peer(0), rumor);
    const arrived = () =>
      this.deliveries.slice(from).find((each) => each.rumor.id === rumor.id && each.rumor.origin === rumor.origin);
    const first = await this.harness.waitFor(arrived);
    if (first === undefined) throw hiddenBy('G3');
    return first.peer;
  }

  /** Gives the node rumors. Resolves once it holds them and none is in flight. */
  async giveRumors(...rumors: readonly Rumor[]): Promise<void> {
    for (const rumor of rumors) await this.spread(rumor);
    await this.expectQuiet(QUIET_TIME);
    for (const peer of this.harness.peers) peer.onPacket = undefined;
  }

  /** Waits until no rumor has come for `quiet` ms, or `limit` ms have passed, or `enough`. Resolves with whether the node is done with all that it has sent. */
  async waitUntilQuiet(quiet: number, limit: number, enough: () => boolean = () => false): Promise<boolean> {
    const end = this.harness.now + limit;
    let count = -1;
    while (count < this.deliveries.length && this.harness.now < end && !enough()) {
      count = this.deliveries.length;
      await this.harness.waitFor(() => this.deliveries.length > count + 20 || enough(), quiet);
    }
    return count === this.deliveries.length && count <= MOST_ANSWERED;
  }

  /** Resolves once no rumor has come for `quiet` ms. Throws InconclusiveError for a node that still passes them on: what it sends then answers nothing. */
  async expectQuiet(quiet: number): Promise<void> {
    if (!(await this.waitUntilQuiet(quiet, this.harness.deadlines.reply))) throw hiddenBy('G12');
  }

  vector(): Status {
    return status([...this.nextIds].map(([origin, nextId]) => want(origin, nextId)));
  }

  private acknowledge(rumor: Rumor, peer: ScriptedPeer): void {
    this.deliveries.push({ peer, rumor });
    this.recordNextId(rumor);
    if (this.deliveries.length <= MOST_ANSWERED) peer.send(this.vector());
  }

  private recordNextId({ origin, id }: Rumor): void {
    this.nextIds.set(origin, Math.max(id + 1, this.nextIds.get(origin) ?? 1));
  }
}

/**
 * Waits for a line that contains the text, as `grep` does in the scripts of the course: dates or names may stand before it. Throws
 * ViolationError.
 */
export async function expectLine(harness: Harness, requirement: `O${number}`, line: string): Promise<void> {
  const found = await harness.waitFor(() => harness.lines().some((each) => each.includes(line)));
  if (found === undefined) throw timingViolation(requirement, `the line "${line}"`, harness.deadlines.reply);
  harness.markKept(requirement);
}

/** As `expectLine`, for a line that PEERS follows, after whatever other parts of the node print meanwhile. */
export async function expectLineAndPeers(harness: Harness, requirement: `O${number}`, line: string): Promise<void> {
  await expectLine(harness, requirement, line);
  const at = harness.lines().findIndex((each) => each.includes(line));
  const peers = () => harness.lines(at + 1).some((each) => each.includes('PEERS'));
  if ((await harness.waitFor(peers)) === undefined)
    throw timingViolation(requirement, `a PEERS line after "${line}"`, harness.deadlines.reply);
}
