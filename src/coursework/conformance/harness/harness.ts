// The environment in which a conformance check runs.
//
// A `Harness` starts the node under test, surrounds it with `ScriptedPeer` instances, and records every datagram and
// output line in a transcript. A `Check` drives the peers and waits for the node's responses, within the limits that
// `Deadlines` defines.
//
// Checks must use only the harness's clock, because the same check runs in real time on UDP sockets (socket-harness.ts)
// and in virtual time over stdio (stdio-harness.ts).
import {
  isRumor,
  isStatusPacket,
  type Packet,
  type Rumor,
  type Status,
  statusOf,
} from '../../../core/protocol/packet.js';
import { stripLoggerFormat } from '../../../node/logging/line-reader.js';
import {
  type ClientCall,
  type CommandTemplate,
  parseClientTemplate,
  parseNodeTemplate,
} from '../../../testbed/scenario/programs/commands.js';
import type { Course } from '../../../testbed/scenario/programs/courses/course.js';
import { COURSES_BY_YEAR, type CourseYear } from '../../../testbed/scenario/programs/courses/years.js';
import type { ExternalProgram } from '../../../testbed/scenario/programs/external-program.js';
import { findBuiltProgram } from '../../../testbed/supervisor/built-program.js';
import { programFailedError } from '../../../testbed/supervisor/process-handle.js';
import type { ProcessExit } from '../../../testbed/supervisor/protocol.js';
import { decode, encode, type WirePacket } from '../../../wire/codec.js';
import { keepCourseFields } from '../../../wire/course-fields.js';
import {
  createFailedPrerequisiteError,
  type Expectation,
  InconclusiveError,
  type Requirement,
  timingViolation,
} from '../requirement.js';

/** Options for starting the node under test in one check. */
export interface CheckSetup {
  /**
   * Number of scripted peers to pass to the node at startup. Defaults to 3. The remaining peers are unknown to the
   * node.
   */
  readonly configuredPeers?: number;
  /** Whether to start the node in simple mode. */
  readonly simple?: boolean;
  /** Interval between the node's route rumors, in seconds. */
  readonly rtimer?: number;
  /** Whether to include the node's own address in its configured peers. */
  readonly includesOwnAddress?: boolean;
  /** Whether to create `SHARED_FILES` in the node's working directory. */
  readonly sharesFiles?: true;
  /**
   * Whether the check sends nonstandard encodings or invalid packets. If so, the passive checks do not apply, because
   * the node may forward the bytes unchanged or print a diagnostic.
   */
  readonly hasUnusualInput?: boolean;
}

/** A scripted exchange with one node that verifies a group of requirements. */
export interface Check {
  /** Description of the behavior that this check verifies, for each requirement that the check covers. */
  readonly requirements: Readonly<Record<Requirement, string>>;
  readonly setup?: CheckSetup;
  /** Whether the check needs features that a stdio node lacks: sockets, flags, a client program or files. */
  readonly needsSockets?: true;
  /**
   * Runs the check. Resolves if the node meets all of the check's requirements.
   *
   * @throws ViolationError at the first violated requirement.
   * @throws InconclusiveError if the check cannot continue for another reason.
   */
  run(harness: Harness): Promise<void>;
}

/** Name that the harness assigns to the node under test. */
export const TESTED_NODE_NAME = 'Tested';
/** Number of scripted peers in each harness. */
export const SCRIPTED_PEER_COUNT = 7;

/** The program under test, with the commands and deadlines that the harness uses for it. */
export interface HarnessOptions {
  readonly program: ExternalProgram;
  /** Command that starts the node on UDP sockets. */
  readonly node: CommandTemplate;
  /** Command that runs the client. This is Peerster's own client if the program has none. */
  readonly client: CommandTemplate;
  readonly deadlines: Deadlines;
  /** Signal that aborts all checks. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Creates the harness options for a program.
 *
 * @throws PeersterError with code INVALID_SETTING if the node or client command is invalid.
 */
export function createHarnessOptions(
  program: ExternalProgram,
  profile: CourseProfile,
  signal?: AbortSignal,
): HarnessOptions {
  return {
    program,
    node: parseNodeTemplate(program.node),
    client: parseClientTemplate(program.client || [process.execPath, findBuiltProgram(), 'client', '--strict']),
    deadlines: new Deadlines(profile),
    signal,
  };
}

/**
 * Returns the peers to pass to the node at startup. The list includes the node's own address (`own`) if the setup
 * requests it.
 */
export function selectConfiguredPeers<T>(
  { configuredPeers = 3, includesOwnAddress = false }: CheckSetup,
  own: T,
  peers: readonly T[],
): readonly T[] {
  const configured = peers.slice(0, configuredPeers);
  return includesOwnAddress ? configured.toSpliced(1, 0, own) : configured;
}

/** An event in a check: a datagram between a scripted peer and the node, an output line, or a client command. */
type TranscriptEvent =
  /** A datagram that `peer` sent or received. For a received datagram, `source` is the sender's address. */
  | { readonly kind: 'sent' | 'received'; readonly peer: string; readonly bytes: Uint8Array; readonly source?: string }
  | { readonly kind: 'line' | 'client'; readonly text: string };

/** A transcript event with its time (`at`), in milliseconds since the start of the attempt. */
export type TranscriptEntry = TranscriptEvent & { readonly at: number };

/**
 * Controls the node under test, its scripted peers and its client during one attempt of a check. Subclasses provide the
 * transport and the clock.
 */
export abstract class Harness {
  readonly name = TESTED_NODE_NAME;
  readonly deadlines: Deadlines;
  /** All scripted peers. The node's configured peers come first, in the order in which they were passed to the node. */
  readonly peers: readonly ScriptedPeer[];
  /** All events of this attempt so far, in chronological order. */
  readonly transcript: TranscriptEntry[] = [];
  /**
   * Requirements that have already passed. They still count as passed if the check fails later on another requirement.
   */
  readonly passed = new Set<Requirement>();
  /** Description of how the node exited, or undefined while the node is running. */
  exitReason: string | undefined;
  /** The requirement that the node violates if it exits. A check sets it when it sends that requirement's input. */
  violatedByCrash: Requirement | undefined;
  /**
   * Error messages that are recorded if the node exits or does not start, or if the client fails to publish a message.
   * Each message includes the program's last output lines.
   */
  readonly failures: string[] = [];
  hasStarted = false;
  private readonly printed: string[] = [];

  /**
   * Creates a harness. All addresses have the form `ip:port`.
   *
   * @param directory Working directory of the node and its client, or an empty string if they use no files.
   */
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
      return new ScriptedPeer(each, send, (ms, callback) => this.after(ms, callback));
    });
  }

  /** Time since the start of the attempt, in milliseconds. */
  abstract readonly now: number;
  /**
   * Starts the node, and resolves when the node accepts datagrams or has exited.
   *
   * @throws InconclusiveError if the node does neither in time.
   */
  protected abstract startNode(): Promise<void>;
  /** Sends a datagram to the node from the scripted peer with index `from`. */
  protected abstract send(bytes: Uint8Array, from: number): void;
  /** Waits, or advances virtual time, until the next event or for at most `ms` milliseconds. */
  protected abstract waitForEvent(ms: number): Promise<void>;
  /** Schedules a callback to run after `ms` milliseconds. Returns a function that cancels the callback. */
  protected abstract after(ms: number, callback: () => void): () => void;
  /** Runs a client command and returns its exit status and output, even if the command fails. */
  abstract tryClient(call: ClientCall): Promise<ProcessExit>;
  /**
   * Name of the program that handles client commands, for use in error messages. Undefined if Peerster's own client
   * handles them, because that client is not under test.
   */
  protected abstract readonly clientUnderTest: 'the client' | 'the node' | undefined;
  abstract close(): Promise<void>;

  /** Longest event-loop stall of the checker process during this attempt, in milliseconds. */
  get lag(): number {
    return 0;
  }

  /** Returns whether another process occupies one of the node's ports. Call this method only after `close`. */
  async hasPortConflict(): Promise<boolean> {
    return false;
  }

  /**
   * Starts the node under test.
   *
   * @throws InconclusiveError if the node fails to start.
   */
  async start(): Promise<void> {
    await this.startNode();
    this.checkRunning();
    this.hasStarted = true;
  }

  peer(number: number): ScriptedPeer {
    return this.peers[number] as ScriptedPeer;
  }

  /** Returns the node's output lines starting at index `from`, without logger decorations such as timestamps. */
  lines(from = 0): readonly string[] {
    return this.printed.slice(from);
  }

  /** Records that requirements have passed. Call this method only after the check's last test of each requirement. */
  markPassed(...requirements: readonly Requirement[]): void {
    for (const requirement of requirements) this.passed.add(requirement);
  }

  /**
   * Calls `find` after every event until it returns a value other than false or undefined.
   *
   * @returns The value of `find`, or undefined if `ms` milliseconds pass first.
   * @throws InconclusiveError if the node exits or the run is aborted.
   */
  async waitFor<T>(find: () => T | false | undefined, ms = this.deadlines.reply): Promise<T | undefined> {
    const end = this.now + ms;
    for (;;) {
      const found = find();
      if (found !== undefined && found !== false) return found;
      const left = end - this.now;
      if (left <= 0) return undefined;
      this.checkRunning();
      await this.waitForEvent(Math.min(left, ABORT_POLL_INTERVAL_MS));
    }
  }

  /** Like `waitFor`, but treats a timeout as a violation of `requirement` and throws ViolationError. */
  async expect<T>(
    requirement: Requirement,
    expected: Expectation,
    find: () => T | false | undefined,
    ms = this.deadlines.reply,
  ): Promise<T> {
    const found = await this.waitFor(find, ms);
    if (found !== undefined) return found;
    const [description, packet] = typeof expected === 'string' ? [expected] : expected;
    const inTime = `${description} within ${ms} ms`;
    throw timingViolation(requirement, packet === undefined ? inTime : [inTime, packet], ms);
  }

  async wait(ms: number): Promise<void> {
    await this.waitFor(() => false, ms);
  }

  /** Throws InconclusiveError if the node has exited or the run has been aborted. */
  checkRunning(): void {
    if (this.options.signal?.aborted === true) throw new InconclusiveError('the run was interrupted');
    if (this.exitReason !== undefined) throw new InconclusiveError(`the node is no longer running: ${this.exitReason}`);
  }

  /**
   * Returns the error for a rumor that the node did not acknowledge. The error blames the requirement to acknowledge
   * every rumor (G5) if `peer` has received no Status since datagram index `from`. It blames the requirement to track
   * each origin's next ID (G2) if Status packets arrived but none of them included the rumor.
   */
  createMissingAckError(peer: ScriptedPeer, from: number): InconclusiveError {
    return createFailedPrerequisiteError(peer.statuses(from).length > 0 ? 'G2' : 'G5');
  }

  /**
   * Sends a rumor from `peer` and returns the Status that acknowledges the rumor.
   *
   * @throws InconclusiveError if no acknowledgment arrives in time.
   */
  async sendAndAwaitAck(peer: ScriptedPeer, rumor: Rumor): Promise<Status> {
    const from = peer.received.length;
    peer.send(rumor);
    const status = await this.waitFor(() =>
      peer.statuses(from).find((each) => getNextId(each, rumor.origin) === rumor.id + 1),
    );
    if (status === undefined) throw this.createMissingAckError(peer, from);
    return status;
  }

  /**
   * Sends a rumor from `peer`, so that the node learns a route to the rumor's origin. The method waits for the
   * acknowledgment but does not require it, because a node that fails to acknowledge rumors (G5) can still route
   * packets.
   */
  async announceRoute(peer: ScriptedPeer, rumor: Rumor): Promise<void> {
    const from = peer.received.length;
    peer.send(rumor);
    await this.waitFor(() => peer.statuses(from).some((each) => getNextId(each, rumor.origin) > rumor.id));
  }

  /**
   * Runs a client command to completion. A failure to publish a plain message is also recorded in `failures`, because
   * every client must support that command.
   *
   * @throws InconclusiveError if the command fails.
   */
  async runClient(call: ClientCall): Promise<void> {
    const exit = await this.tryClient(call);
    if (exit.status === 0) return;
    const { clientUnderTest } = this;
    if (clientUnderTest !== undefined && Object.keys(call).join() === 'text')
      this.failures.push(programFailedError(clientUnderTest, exit).message);
    const reason = exit.crash ?? exit.lines.at(-1)?.text ?? exit.reason;
    if (clientUnderTest === undefined)
      throw new InconclusiveError(
        `Peerster's own client cannot control the node (${reason}); use --client to specify the node's client`,
        { kind: 'no-client' },
      );
    const problem = clientUnderTest === 'the node' ? 'the node rejected the message' : 'the client failed';
    throw new InconclusiveError(`${problem}: ${reason}`, { kind: 'crashed' });
  }

  /**
   * Records a datagram that the node sent from address `source`, and delivers it to the scripted peer with index
   * `peer`.
   */
  protected onDatagram(peer: number, bytes: Uint8Array, source: string): void {
    const receiver = this.peer(peer);
    this.record({ kind: 'received', peer: receiver.address, bytes, source });
    receiver.receive(bytes);
  }

  protected onLine(text: string): void {
    this.printed.push(stripLoggerFormat(text));
    this.record({ kind: 'line', text });
  }

  /**
   * Records that the node has exited.
   *
   * @param reason Short description of the exit.
   * @param failure Full error message, including the node's last output lines.
   */
  protected onExit(reason: string, failure: string): void {
    this.exitReason = reason;
    this.failures.push(failure);
  }

  protected record(event: TranscriptEvent): void {
    this.transcript.push({ ...event, at: this.now });
  }
}

/** A datagram that a scripted peer received from the node. */
interface ReceivedDatagram {
  readonly bytes: Uint8Array;
  /** The decoded packet, or undefined if the datagram is malformed. */
  readonly packet: WirePacket | undefined;
}

/**
 * Delay before a scripted peer responds to a Status, in milliseconds. The delay gives the node time to process the rest
 * of a burst of rumors, which avoids needless retransmissions.
 */
const RETRANSMIT_DELAY_MS = 20;

/**
 * A simulated neighbor of the node under test, controlled by a check.
 *
 * The peer's only automatic behavior is to retransmit a rumor that it sent earlier if the node's Status requests that
 * rumor. This is necessary because datagrams can be lost, and because the node may process them out of order.
 */
export class ScriptedPeer {
  readonly received: ReceivedDatagram[] = [];
  /**
   * Callback for each decoded packet from the node. The callback runs after the packet has been added to `received`.
   */
  onPacket: ((packet: WirePacket) => void) | undefined;
  /** Rumors that this peer has sent to the node, retained for retransmission. */
  private readonly sentRumors: Rumor[] = [];
  private cancelRetransmit = (): void => {};

  constructor(
    /** Address of this peer, as `ip:port`. */
    readonly address: string,
    /** Sends a raw datagram to the node. */
    readonly sendBytes: (bytes: Uint8Array) => void,
    /** Schedules a callback to run after `ms` milliseconds. Returns a function that cancels the callback. */
    private readonly after: (ms: number, callback: () => void) => () => void,
  ) {}

  send(packet: Packet): void {
    if (isRumor(packet)) this.sentRumors.push(packet);
    this.sendBytes(encode(packet, 'course'));
  }

  /** Returns the received packets of the given kind, skipping the first `from` datagrams. */
  packetsOf<K extends Packet['kind']>(kind: K, from = 0): readonly Extract<Packet, { kind: K }>[] {
    return this.packets(from).filter((packet): packet is Extract<Packet, { kind: K }> => packet.kind === kind);
  }

  statuses(from = 0): readonly Status[] {
    return this.packetsOf('status', from);
  }

  rumors(from = 0): readonly Rumor[] {
    return this.packets(from).filter(isRumor);
  }

  packets(from = 0): readonly WirePacket[] {
    return this.received.slice(from).flatMap(({ packet }) => packet ?? []);
  }

  /**
   * Records and decodes a datagram from the node, and passes the packet to `onPacket`. Like a course node, the peer
   * skips the fields that the course does not define.
   */
  receive(bytes: Uint8Array): void {
    const packet = decode(keepCourseFields(bytes), 'course');
    const decoded = typeof packet === 'string' ? undefined : isStatusPacket(packet) ? statusOf(packet) : packet;
    this.received.push({ bytes, packet: decoded });
    if (decoded === undefined) return;
    if (decoded.kind === 'status') this.scheduleRetransmit(decoded);
    this.onPacket?.(decoded);
  }

  /**
   * Schedules the retransmission of a rumor that `status` requests. A newer Status cancels the pending retransmission.
   */
  private scheduleRetransmit(status: Status): void {
    this.cancelRetransmit();
    this.cancelRetransmit = this.after(RETRANSMIT_DELAY_MS, () => {
      const missing = this.sentRumors.find(({ origin, id }) => id === getNextId(status, origin));
      if (missing !== undefined) this.send(missing);
    });
  }
}

/** Returns the next ID that a Status requests for `origin`, or 1 if the Status omits that origin. */
export function getNextId(status: Status, origin: string): number {
  return status.want.find(({ identifier }) => identifier === origin)?.nextId ?? 1;
}

/**
 * Time to wait before concluding that a packet or output line will not appear, in milliseconds. This is long enough for
 * the node to process its pending input and for packets that were sent together to arrive.
 */
export const SETTLE_TIME_MS = 200;

/** Maximum interval between checks for an aborted run while waiting, in milliseconds. */
const ABORT_POLL_INTERVAL_MS = 200;

/**
 * Timing and protocol variant that the node under test is expected to follow. Both depend on the year of the EPFL
 * course.
 */
export interface CourseProfile {
  /** The node's acknowledgment timeout, in milliseconds. */
  readonly ack: number;
  /** The node's anti-entropy interval, in milliseconds. */
  readonly antiEntropy: number;
  /** Year of the EPFL course. If undefined, the checks accept the behavior of both 2018 and 2019. */
  readonly year?: CourseYear;
}

export function getCourseProfile(year: CourseYear): CourseProfile {
  const { ackTimeout, antiEntropy } = COURSES_BY_YEAR[year].times;
  return { ack: ackTimeout, antiEntropy, year };
}

/**
 * Default deadline for a response that does not depend on a protocol timeout, in milliseconds. The deadline is generous
 * because a program may load much of its code when the first packet arrives. For example, one Java node took 1.8 s on a
 * busy machine.
 */
const DEFAULT_REPLY_TIMEOUT_MS = 5_000;

/**
 * Deadlines for conformance checks, in milliseconds. They are derived from the node's own timeouts, with enough margin
 * for a correct node on a busy machine.
 */
export class Deadlines {
  /** @param reply Deadline for a response that does not depend on a protocol timeout, in milliseconds. */
  constructor(
    readonly profile: CourseProfile,
    readonly reply = DEFAULT_REPLY_TIMEOUT_MS,
  ) {}

  get course(): Course {
    return COURSES_BY_YEAR[this.profile.year ?? 2018];
  }

  /**
   * Deadline for a Status reply once the node has warmed up. The deadline never exceeds the acknowledgment timeout,
   * after which a real peer would stop waiting. It is also short enough that periodic anti-entropy packets are unlikely
   * to be mistaken for several replies in a row.
   */
  get promptReply(): number {
    return Math.min(this.reply, this.profile.ack);
  }

  /** Deadline for a packet that the node sends only after an acknowledgment times out. */
  get afterAckTimeout(): number {
    return 2 * this.profile.ack + this.reply;
  }

  /**
   * Returns whether `hopLimit` is valid for a packet that has just left its source. The expected value is 9, or 10 for
   * a 2018 node that does not count its own hop.
   */
  isSourceHopLimit(hopLimit: number): boolean {
    return hopLimit === 9 || (hopLimit === 10 && !this.course.decrementsAtOrigin);
  }

  /** Returns the deadline for receiving the given number of anti-entropy Status packets. */
  afterPeriods(periods: number): number {
    return 2 * periods * this.profile.antiEntropy + this.reply;
  }
}

/**
 * Waits for an output line that contains `line`. Like `grep` in the test scripts of the EPFL course, the match allows a
 * prefix such as a timestamp.
 *
 * @throws ViolationError if no such line appears in time.
 */
export async function expectLine(harness: Harness, requirement: `O${number}`, line: string): Promise<void> {
  const found = await harness.waitFor(() => harness.lines().some((each) => each.includes(line)));
  if (found === undefined) throw timingViolation(requirement, `the line "${line}"`, harness.deadlines.reply);
}

/** Like `expectLine`, but also waits for a later PEERS line. Other output may appear between the two lines. */
export async function expectLineAndPeers(harness: Harness, requirement: `O${number}`, line: string): Promise<void> {
  await expectLine(harness, requirement, line);
  const at = harness.lines().findIndex((each) => each.includes(line));
  const peers = () => harness.lines(at + 1).some((each) => each.includes('PEERS'));
  if ((await harness.waitFor(peers)) === undefined)
    throw timingViolation(requirement, `a PEERS line after "${line}"`, harness.deadlines.reply);
}
