// Runs programs written for the broadcast workload of Maelstrom (https://github.com/jepsen-io/maelstrom).
//
// Such a program exchanges JSON messages on standard input and output, which are connected to named pipes.
// `MaelstromInstance` takes the place of Maelstrom. It forwards messages between nodes as UDP datagrams, and acts as
// the client that broadcasts numbers and reads them back. `BroadcastSet` tracks the numbers that a node has stored.
//
// As in Maelstrom, the clients are `c0`, `c1` and so on, and the broadcast values are the integers from 0, which
// reports map back to the original messages. Replies that match no request are ignored. A node can write logs to
// standard error.
//
// A `read` response confirms that a node has a value. The delivery time is that of the first message that carried the
// value to the node, so the polling interval does not affect latencies. If an earlier message contains the same number
// for another purpose, such as a hop count, the time can be up to one polling interval too early.
import { constants, openSync } from 'node:fs';
import { Socket } from 'node:net';
import { join } from 'node:path';
import { setInterval, setTimeout as sleep } from 'node:timers/promises';
import { formatAddress } from '../../core/protocol/address.js';
import { PeersterError } from '../../core/protocol/errors.js';
import { LIMITS } from '../../core/protocol/limits.js';
import { validateMessageText } from '../../core/protocol/validation.js';
import { UdpPeer } from '../../node/udp/addresses/address-book.js';
import { UdpSocket } from '../../node/udp/udp-socket.js';
import { timeoutSignal } from '../../system/system-clock.js';
import { type ExternalPrograms, launchOptionsFor } from '../builds/external-programs.js';
import type { ExternalNodeEnvironment } from '../engines/foreign-nodes/external-node.js';
import { SelfReportedState } from '../engines/foreign-nodes/self-reported-state.js';
import type { NodeInit } from '../engines/sockets/node-instance.js';
import { parseMessagesCommand } from '../scenario/programs/commands.js';
import { findBroadcastNumbers, toMaelstromId } from '../scenario/programs/courses/maelstrom.js';
import type { ExternalProgram } from '../scenario/programs/external-program.js';
import { makePipes, type ProcessHandle, programFailedError } from '../supervisor/process-handle.js';
import { LineSplitter } from '../supervisor/supervised-process.js';
import { SupervisedInstance } from './supervised-instance.js';

/**
 * Starts a node that uses Maelstrom's protocol, and resolves when it is ready.
 *
 * @throws PROGRAM_FAILED or INVALID_REQUEST. The node's process is killed first.
 */
export async function launchMaelstrom(
  init: NodeInit,
  environment: ExternalNodeEnvironment,
  program: ExternalProgram,
  programs: ExternalPrograms,
): Promise<SupervisedInstance> {
  const directory = await programs.createDirectory();
  const pipes = { input: join(directory, 'input'), output: join(directory, 'output') };
  await makePipes(Object.values(pipes)); // Named pipes let the messages bypass the supervisor process.
  const [input, output] = [openPipe(pipes.input, 'writable'), openPipe(pipes.output, 'readable')];
  const instance = new MaelstromInstance(init, environment, (line) => input.write(`${line}\n`));
  const argv = parseMessagesCommand(program.node);
  const process = programs.supervisor.launch({ argv, ...launchOptionsFor(program, environment.directory), pipes });
  const splitter = new LineSplitter(MAX_LINE_CHARS);
  output.setEncoding('utf8').on('data', (chunk: string) => {
    for (const line of splitter.read(chunk)) receiveLine(line, instance, process);
  });
  void process.exited.then(() => {
    for (const socket of [input, output]) socket.destroy();
    instance.socket.close();
  });
  const describeMissing = () => instance.describePending();
  await instance.start(process, program.limits.start, () => instance.initialize(), describeMissing);
  void instance.pollUntilStopped();
  return instance;
}

/** Maximum line length, in UTF-16 code units. This is enough for a `read` reply with a million messages. */
const MAX_LINE_CHARS = 8 * 2 ** 20;

/**
 * Opens a named pipe in read-write mode, so that it neither waits for the other end nor fails when the other end
 * closes.
 */
function openPipe(path: string, use: 'readable' | 'writable'): Socket {
  const fd = openSync(path, constants.O_RDWR | constants.O_NONBLOCK);
  const socket = new Socket({ fd, readable: use === 'readable', writable: use === 'writable' });
  return socket.on('error', () => {}); // Errors mean that the process has exited, which the supervisor reports.
}

/** Handles one output line. An invalid line kills the node, just as it would abort a Maelstrom test. */
function receiveLine(line: string, instance: MaelstromInstance, process: ProcessHandle): void {
  try {
    instance.receive(line);
  } catch (error) {
    if (!(error instanceof MessageError)) throw error;
    void process.killForInvalidLine(`the process wrote ${error.message}`, line);
  }
}

/** Interval between `read` requests, in milliseconds. */
const READ_INTERVAL_MS = 100;

/** Time after which an unanswered `read` request is abandoned, in milliseconds. This is Maelstrom's client timeout. */
const READ_TIMEOUT_MS = 5_000;

/** Delay before a request is repeated after an error reply, in milliseconds. */
const RETRY_DELAY_MS = 100;

/** The error codes `not-supported` and `malformed-request`, which a repeated request would only cause again. */
const PERMANENT_ERROR_CODES: readonly unknown[] = [10, 12];

/** The services that Maelstrom offers to nodes. They are meant for other workloads than broadcast. */
const SERVICES = ['lin-kv', 'seq-kv', 'lww-kv', 'lin-tso'];

/** Maximum length of a message body that is quoted in an error, in UTF-16 code units. */
const MAX_QUOTED_CHARS = 200;

/** A client request that the node has not replied to. */
interface PendingRequest {
  readonly body: MessageBody & { readonly type: string };
  /** Network time after which an error reply is no longer retried, in milliseconds. */
  readonly deadline: number;
  readonly onReply: (reply: MessageBody) => void;
}

/**
 * An external node that uses Maelstrom's protocol. As in Maelstrom's broadcast workload, a client sends requests, and
 * the replies reveal which messages the node has. The node may send to any other node, whatever the topology. Each such
 * message is sent as one UDP datagram, so link faults apply to it.
 */
export class MaelstromInstance extends SupervisedInstance {
  private readonly nodeId = toMaelstromId(this.index);
  /** As in Maelstrom, each node has its own client, so a client ID and a `msg_id` identify a request in the network. */
  private readonly clientId = `c${this.index}`;
  private readonly pending = new Map<unknown, PendingRequest>();
  private lastId = 0;
  /** The most recent message to the client that did not complete a request. It may explain a timeout. */
  private lastRejected: MessageBody | undefined;
  /** Datagrams for nodes that have not started yet. Nodes start at different times, which must not lose messages. */
  private readonly held: { readonly bytes: Uint8Array; readonly to: number }[] = [];

  /** @param write Writes a line to the node's standard input. */
  constructor(
    init: NodeInit,
    environment: ExternalNodeEnvironment,
    private readonly write: (line: string) => void,
    private readonly broadcasts = init.traffic.trackSelfReported(
      init.node,
      environment.record,
      (context) => new BroadcastSet(context),
    ),
    readonly socket = UdpSocket.open({ host: '127.0.0.1', port: 0, family: 4 }, () => {}),
  ) {
    super(init, { ...environment, inferredState: broadcasts, gossipAddress: formatAddress(socket.address) });
    socket.receive((bytes, host, port) => {
      const message = verifyChecksum(bytes);
      if (message !== undefined && init.network.nodeOf({ host, port }) !== undefined) write(message);
    });
  }

  /** Sends the `init`, `topology` and `read` requests, and resolves when the node has replied to all three. */
  async initialize(): Promise<void> {
    const ids = [...this.init.network.names.keys()].map(toMaelstromId);
    await this.request({ type: 'init', node_id: this.nodeId, node_ids: ids });
    await this.sendTopology();
    await this.read();
  }

  /** Broadcasts a message and resolves with its ID when the node has acknowledged it. */
  override async publish(text: string): Promise<number> {
    validateMessageText(text);
    const late = timeoutSignal(this.clientTimeout);
    const timeoutElapsed = new Promise<undefined>((resolve) =>
      late.addEventListener('abort', () => resolve(undefined), { once: true }),
    );
    const { number, id } = this.broadcasts.publish(text, this.now);
    const acknowledged = this.request({ type: 'broadcast', message: number }, () =>
      this.broadcasts.addAcknowledged(number, this.now),
    );
    if ((await Promise.race([acknowledged.then(() => id), this.ended, timeoutElapsed])) !== undefined) return id;
    const explanation = `timed out after ${this.clientTimeout / 1_000} s waiting for the node to acknowledge a "broadcast" request${this.describeLastRejected()}`;
    throw programFailedError(this.name, { reason: explanation, lines: await this.printed(), timedOut: true });
  }

  supports(): boolean {
    return false;
  }

  async callClient(): Promise<void> {
    throw new PeersterError(
      'UNSUPPORTED',
      `${this.name} uses the Maelstrom protocol, which supports only broadcast messages`,
    );
  }

  async addPeer(): Promise<void> {
    void this.sendTopology();
  }

  async removePeer(): Promise<void> {
    void this.sendTopology();
  }

  /** Sends a `read` request and records the messages in the reply. */
  read(): Promise<void> {
    const askedAt = this.now;
    return this.request({ type: 'read' }, ({ messages }) => {
      // Go encodes a nil slice as null.
      if (!Array.isArray(messages ?? []))
        throw new MessageError('a "read" reply whose "messages" field is not an array');
      this.broadcasts.addReadReply((messages ?? []) as readonly unknown[], askedAt, this.now);
    });
  }

  /** Periodically sends the held messages and a `read` request, until the node stops. */
  async pollUntilStopped(): Promise<void> {
    try {
      for await (const _ of setInterval(READ_INTERVAL_MS, undefined, { signal: this.ending })) {
        for (const { bytes, to } of this.held.splice(0)) this.send(bytes, to);
        await Promise.race([this.read(), sleep(READ_TIMEOUT_MS, undefined, { ref: false })]);
      }
    } catch {
      // The node has stopped.
    }
  }

  /**
   * Handles a line that the node wrote to standard output.
   *
   * @throws MessageError if the line violates the protocol.
   */
  receive(line: string): void {
    const { id, dest, body } = parseMessage(line);
    if (/^c\d+$/.test(dest)) {
      if (dest === this.clientId) this.receiveReply(body);
      else this.lastRejected = body;
      return;
    }
    // Maelstrom adds an `id` to every message. The line is not encoded again, because that would round large integers.
    const message = id === undefined ? line.replace('{', `{"id":${++this.lastId},`) : line;
    if (dest === this.nodeId) this.write(message);
    else this.send(toDatagram(message, dest), this.findNode(dest));
  }

  /** Describes the pending requests for an error message. */
  describePending(): string {
    const types = [...this.pending.values()].map(({ body }) => `"${body.type}"`);
    return `no reply to ${types.join(', ')}${this.describeLastRejected()}`;
  }

  private describeLastRejected(): string {
    if (this.lastRejected === undefined) return '';
    const body = JSON.stringify(this.lastRejected).slice(0, MAX_QUOTED_CHARS);
    if (this.lastRejected.type === 'error') return `; the last error reply was ${body}`;
    return `; ${body} was ignored, because a reply must go to the request's "src" and have its "msg_id" as "in_reply_to"`;
  }

  private get now(): number {
    return this.init.time.now;
  }

  /** Sends the node a `topology` request that lists the neighbors of every node. */
  private sendTopology(): Promise<void> {
    const { network } = this.init;
    const topology = network.names.map((_, node) => [
      toMaelstromId(node),
      [...network.neighbors(node)].map(toMaelstromId),
    ]);
    return this.request({ type: 'topology', topology: Object.fromEntries(topology) });
  }

  /** Returns the index of the node with a Maelstrom ID. Throws MessageError if there is no such node. */
  private findNode(id: string): number {
    const { length } = this.init.network.names;
    const node = Number(/^n(0|[1-9]\d*)$/.exec(id)?.[1]);
    if (node < length) return node;
    if (SERVICES.includes(id))
      throw new MessageError(`a message to the service "${id}", but Maelstrom's services are not supported`);
    throw new MessageError(`a message to unknown node "${id}"; the node IDs are n0 to ${toMaelstromId(length - 1)}`);
  }

  /** Sends a datagram to another node, or holds the datagram if that node is starting for the first time. */
  private send(bytes: Uint8Array, to: number): void {
    const { network, links } = this.init;
    if (network.state(to) === 'removed') return;
    if (network.gossipAddress(to) === undefined) {
      this.held.push({ bytes, to });
      return;
    }
    const address = links.addressOf(to, this.index);
    if (address !== undefined) this.socket.send(bytes, new UdpPeer(address.host, address.port, address.host));
  }

  /**
   * Sends a request and resolves when the node replies. `onReply` receives the reply body and may throw MessageError.
   */
  private request(body: PendingRequest['body'], onReply: PendingRequest['onReply'] = () => {}): Promise<void> {
    return new Promise((resolve) =>
      this.sendRequest({ body, deadline: this.now + this.clientTimeout, onReply: (reply) => resolve(onReply(reply)) }),
    );
  }

  private sendRequest(request: PendingRequest): void {
    const id = ++this.lastId;
    this.pending.set(id, request);
    this.write(JSON.stringify({ id, src: this.clientId, dest: this.nodeId, body: { ...request.body, msg_id: id } }));
  }

  /** Handles a message to the client. Like Maelstrom's clients, it ignores a message that matches no pending request. */
  private receiveReply(body: MessageBody): void {
    const request = this.pending.get(body.in_reply_to);
    if (request === undefined || body.type === 'error') this.lastRejected = body;
    if (request === undefined) return;
    const { type } = request.body;
    if (body.type === 'error') {
      // Maelstrom tolerates a failed operation, but not a failed setup.
      const isOperation = type === 'broadcast' || type === 'read';
      if (!isOperation || PERMANENT_ERROR_CODES.includes(body.code) || this.now > request.deadline)
        throw new MessageError(`an error reply to "${type}"`);
      setTimeout(() => this.pending.delete(body.in_reply_to) && this.sendRequest(request), RETRY_DELAY_MS).unref();
      return;
    }
    if (body.type !== `${type}_ok`) throw new MessageError(`a reply to "${type}" whose type is not "${type}_ok"`);
    this.pending.delete(body.in_reply_to);
    request.onReply(body);
  }
}

/**
 * The body of a Maelstrom message. Client requests and their replies have a `type`. Messages between nodes may contain
 * any fields.
 */
interface MessageBody {
  readonly type?: unknown;
  readonly msg_id?: unknown;
  readonly in_reply_to?: unknown;
  /** The error code, if `type` is `error`. */
  readonly code?: unknown;
  readonly [field: string]: unknown;
}

/** A Maelstrom message, which is encoded as one JSON object per line. */
interface MaelstromMessage {
  readonly id: unknown;
  /** The ID of the sending node or client. */
  readonly src: string;
  readonly dest: string;
  readonly body: MessageBody;
}

/**
 * An error for a line of output that violates Maelstrom's protocol. The error message is worded to follow "the process
 * wrote".
 */
class MessageError extends Error {}

/** Parses an output line, and throws MessageError if it is not a valid Maelstrom message. */
function parseMessage(line: string): MaelstromMessage {
  const message = parseJson(line);
  if (!isObject(message)) throw new MessageError('a line that is not a JSON object');
  const { id, src, dest, body } = message;
  if (typeof src !== 'string' || typeof dest !== 'string')
    throw new MessageError('a message without the string fields "src" and "dest"');
  if (!isObject(body)) throw new MessageError('a message whose "body" is not an object');
  return { id, src, dest, body };
}

function parseJson(line: string): unknown {
  try {
    return JSON.parse(line);
  } catch {
    throw new MessageError('a line that is not valid JSON; write logs to standard error');
  }
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/**
 * Time that a node has to store a message after acknowledging it, in milliseconds. After this grace period, every
 * `read` reply must include the message.
 */
const STORE_GRACE_MS = 1_000;

/**
 * Tracks the broadcast numbers that one instance of a node has stored, as shown by its `read` replies. The delivery
 * time is the arrival time of the first message that contained the number, so it does not depend on the polling
 * interval. A message may contain the same number for another purpose, such as a hop count, so an arrival is discarded
 * if a later `read` shows that the node does not have the number.
 */
export class BroadcastSet extends SelfReportedState {
  /**
   * Maps each broadcast number that the node has acknowledged or returned to a deadline. After the deadline, every
   * `read` reply must include the number.
   */
  private readonly dueTimes = new Map<number, number>();
  /**
   * Numbers that a `read` reply omitted shortly after they arrived. The request may have overtaken the datagram, so the
   * arrival is kept until another datagram contains the number or `STORE_GRACE_MS` has passed.
   */
  private readonly doubtful = new Set<unknown>();

  /**
   * Registers a message published at this node, and returns its ID and the number that represents it. As in Maelstrom,
   * the numbers count up from 0. Every message gets a new number, even if its text is a duplicate.
   */
  publish(text: string, at: number): { readonly number: number; readonly id: number } {
    const { table, name } = this.context;
    const number = table.size;
    this.arrivals.set(number, { from: -1, at });
    return { number, id: table.add(name, text, number).id };
  }

  override addDatagram(message: Uint8Array, from: number, at: number): void {
    super.addDatagram(message, from, at);
    for (const number of findBroadcastNumbers(message))
      if ((this.doubtful.delete(number) || !this.arrivals.has(number)) && this.context.table.find(number) !== undefined)
        this.arrivals.set(number, { from, at });
  }

  /** Records that the node has acknowledged a `broadcast` request. */
  addAcknowledged(number: number, now: number): void {
    this.markStored(number, now, now + STORE_GRACE_MS);
  }

  /**
   * Records the reply to a `read` request that was sent at `askedAt`. Duplicates are accepted, as in Maelstrom.
   *
   * @throws MessageError if the reply contains an unknown number, or omits a number that the node must have.
   */
  addReadReply(messages: readonly unknown[], askedAt: number, now: number): void {
    const reply = new Set(messages);
    for (const number of reply) this.addReturned(number, now);
    this.doubtful.clear();
    for (const [number, { from, at }] of this.arrivals) {
      if (from < 0 || at >= askedAt || reply.has(number)) continue;
      if (askedAt - at > STORE_GRACE_MS) this.arrivals.delete(number);
      else this.doubtful.add(number);
    }
    for (const [number, due] of this.dueTimes) {
      if (due > askedAt || reply.has(number)) continue;
      throw new MessageError(
        `a "read" reply that omits message ${number}, which the node had already ${this.reported.has(number) ? 'returned' : 'acknowledged'}`,
      );
    }
  }

  private addReturned(number: unknown, now: number): void {
    if (this.reported.has(number)) return;
    if (this.context.table.find(number) === undefined)
      throw new MessageError(`a "read" reply that contains ${JSON.stringify(number)}, which was never broadcast`);
    this.reported.add(number);
    this.markStored(number as number, now, now);
  }

  private markStored(number: number, now: number, due: number): void {
    const known = this.dueTimes.get(number);
    this.dueTimes.set(number, Math.min(due, known ?? due));
    if (known === undefined) this.accept(number, now);
  }
}

/**
 * Encodes a message and appends a checksum byte that makes the XOR of all bytes zero, so that a flipped bit can be
 * detected.
 *
 * @throws MessageError if the message does not fit in a datagram.
 */
function toDatagram(message: string, dest: string): Uint8Array {
  const bytes = Buffer.from(`${message}\0`);
  if (bytes.length > LIMITS.datagramBytes)
    throw new MessageError(
      `a message of ${bytes.length} bytes to "${dest}", which exceeds the datagram limit of ${LIMITS.datagramBytes} bytes`,
    );
  bytes[bytes.length - 1] = exclusiveOr(bytes);
  return bytes;
}

/**
 * Verifies and removes the checksum. Returns undefined for a corrupted message, because Maelstrom nodes assume that the
 * network never corrupts messages.
 */
function verifyChecksum(bytes: Uint8Array): string | undefined {
  return exclusiveOr(bytes) === 0 ? Buffer.from(bytes.subarray(0, -1)).toString() : undefined;
}

function exclusiveOr(bytes: Uint8Array): number {
  return bytes.reduce((sum, byte) => sum ^ byte, 0);
}
