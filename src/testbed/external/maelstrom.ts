// Programs written for Maelstrom: messages go through their standard input and output, by named pipes. What stands here takes the place of Maelstrom:
// it passes their messages on as datagrams, and is the client that broadcasts numbers and reads them back.
import { constants, openSync } from 'node:fs';
import { Socket } from 'node:net';
import { join } from 'node:path';
import { setInterval } from 'node:timers/promises';
import { formatAddress } from '../../core/protocol/address.js';
import { PeersterError } from '../../core/protocol/errors.js';
import { LIMITS } from '../../core/protocol/limits.js';
import { validateMessageText } from '../../core/protocol/validation.js';
import { UdpPeer } from '../../node/udp/addresses/address-book.js';
import { timeoutSignal } from '../../node/udp/system-clock.js';
import { UdpSocket } from '../../node/udp/udp-socket.js';
import type { ExternalNodeEnvironment } from '../engines/external-node.js';
import { SelfReportedState } from '../engines/inference/self-reported-state.js';
import type { NodeInit } from '../engines/sockets/node-instance.js';
import { findBroadcastNumbers } from '../scenario/courses/maelstrom.js';
import { parseMessagesCommand } from '../scenario/programs/commands.js';
import type { ExternalProgram } from '../scenario/programs/external-program.js';
import { makePipes, type ProcessHandle, programFailed } from '../supervisor/process-handle.js';
import { LineSplitter } from '../supervisor/supervised-process.js';
import { type ExternalPrograms, surroundingsOf } from './build/external-programs.js';
import { SupervisedInstance } from './supervised-instance.js';

/** Starts a node that speaks Maelstrom's protocol. Resolves once it is ready. Throws PROGRAM_FAILED, INVALID_REQUEST; nothing is left of it then. */
export async function launchMaelstrom(
  init: NodeInit,
  place: ExternalNodeEnvironment,
  program: ExternalProgram,
  programs: ExternalPrograms,
): Promise<SupervisedInstance> {
  const directory = await programs.createDirectory();
  const pipes = { input: join(directory, 'input'), output: join(directory, 'output') };
  await makePipes(Object.values(pipes)); // its lines need not go through its supervisor
  const [input, output] = [openPipe(pipes.input, 'writable'), openPipe(pipes.output, 'readable')];
  const instance = new MaelstromInstance(init, place, (line) => input.write(`${line}\n`));
  const argv = parseMessagesCommand(program.node);
  const process = programs.supervisor.launch({ argv, ...surroundingsOf(program, place.directory), pipes });
  const splitter = new LineSplitter(LONGEST_LINE);
  output.setEncoding('utf8').on('data', (chunk: string) => {
    for (const line of splitter.read(chunk)) receiveLine(line, instance, process);
  });
  void process.exited.then(() => {
    for (const socket of [input, output]) socket.destroy();
    instance.socket.close();
  });
  const describeMissing = () => `no reply to ${instance.unanswered}`;
  await instance.start(process, program.limits.start, () => instance.begin(), describeMissing);
  void instance.readUntilEnd();
  return instance;
}

/** UTF-16 units of the longest line: an answer with a million texts. */
const LONGEST_LINE = 8 * 2 ** 20;

/** Opened for both directions, a pipe neither waits for its other end nor fails when that is closed. */
function openPipe(path: string, use: 'readable' | 'writable'): Socket {
  const fd = openSync(path, constants.O_RDWR | constants.O_NONBLOCK);
  const socket = new Socket({ fd, readable: use === 'readable', writable: use === 'writable' });
  return socket.on('error', () => {}); // the process has ended, which its supervisor reports
}

/** A line that is wrong ends the node, as Maelstrom ends a test. */
function receiveLine(line: string, instance: MaelstromInstance, process: ProcessHandle): void {
  try {
    instance.receive(line);
  } catch (error) {
    if (!(error instanceof MessageError)) throw error;
    void process.killForInvalidLine(`the process wrote ${error.message}`, line);
  }
}

/** ms between two requests for what a node holds. */
const READ_INTERVAL = 100;

/** The name of the client, as Maelstrom names its own. */
const CLIENT = 'c1';

/**
 * An external node that speaks Maelstrom's protocol. It is driven as by Maelstrom itself in its broadcast workload: a client sends requests, whose answers
 * show what the node holds. Its messages to others are carried by a socket, a datagram each, so the links of the network apply to them.
 */
export class MaelstromInstance extends SupervisedInstance {
  private readonly pending = new Map<
    unknown,
    { readonly type: string; readonly onAnswer: (answer: MessageBody) => void }
  >();
  private lastId = 0;
  /** Names of all nodes that were ever linked with it: it may not know yet that one no longer is. */
  private readonly linked: Set<string>;

  /** `write`: writes a line to the node. */
  constructor(
    init: NodeInit,
    place: ExternalNodeEnvironment,
    private readonly write: (line: string) => void,
    private readonly texts = init.traffic.trackSelfReported(
      init.node,
      place.record,
      (holder) => new BroadcastSet(holder),
    ),
    readonly socket = UdpSocket.open({ host: '127.0.0.1', port: 0, family: 4 }, () => {}),
  ) {
    super(init, { ...place, inferredState: texts, gossipAddress: formatAddress(socket.address) });
    this.linked = new Set(this.neighborsOf(init.node));
    socket.receive((bytes, host, port) => {
      const message = unseal(bytes);
      if (message !== undefined && init.network.nodeOf({ host, port }) !== undefined) write(message);
    });
  }

  /** Resolves once the node has answered everything that the workload asks for. */
  async begin(): Promise<void> {
    await this.request({ type: 'init', node_id: this.name, node_ids: this.init.network.names });
    await this.sendTopology();
    await this.read();
  }

  /** Resolves with the id of a text once the node has acknowledged it. */
  override async publish(text: string): Promise<number> {
    validateMessageText(text);
    const late = timeoutSignal(this.clientTimeout);
    const isLate = new Promise<undefined>((resolve) =>
      late.addEventListener('abort', () => resolve(undefined), { once: true }),
    );
    const { number, id } = this.texts.publish(text, this.now);
    const isTaken = this.request({ type: 'broadcast', message: number }, () =>
      this.texts.addAcknowledged(number, this.now),
    );
    if ((await Promise.race([isTaken.then(() => id), this.ended, isLate])) !== undefined) return id;
    const why = `timed out after ${this.clientTimeout / 1_000} s waiting for the node to acknowledge a "broadcast" request`;
    throw programFailed(this.name, { reason: why, lines: await this.printed(), timedOut: true });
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
    for (const name of this.neighborsOf(this.index)) this.linked.add(name);
    void this.sendTopology();
  }

  async removePeer(): Promise<void> {
    void this.sendTopology();
  }

  /** Asks the node what it holds. */
  read(): Promise<void> {
    const askedAt = this.now;
    return this.request({ type: 'read' }, ({ messages }) => {
      // Go writes an empty list as null.
      if (!Array.isArray(messages ?? []))
        throw new MessageError('a "read" reply whose "messages" field is not an array');
      this.texts.addAnswer((messages ?? []) as readonly unknown[], askedAt, this.now);
    });
  }

  /** Asks the node again and again what it holds. */
  async readUntilEnd(): Promise<void> {
    try {
      for await (const _ of setInterval(READ_INTERVAL, undefined, { signal: this.ending })) await this.read();
    } catch {
      // The node has ended.
    }
  }

  /** Handles a line that the node wrote. Throws MessageError. */
  receive(line: string): void {
    const { dest, body } = parseMessage(line);
    if (dest === CLIENT) this.receiveAnswer(body);
    else if (dest === this.name) this.write(line);
    else this.send(line, dest);
  }

  /** The requests that have no answer yet, in words. */
  get unanswered(): string {
    return [...this.pending.values()].map(({ type }) => `"${type}"`).join(', ');
  }

  private get now(): number {
    return this.init.time.now;
  }

  /** Sends the node the neighbors of all nodes. */
  private sendTopology(): Promise<void> {
    const { network } = this.init;
    const topology = network.names.map((name, node) => [name, this.neighborsOf(node)]);
    return this.request({ type: 'topology', topology: Object.fromEntries(topology) });
  }

  private neighborsOf(node: number): readonly string[] {
    const { network } = this.init;
    return [...network.neighbors(node)].map((neighbor) => network.names[neighbor] as string);
  }

  /** Sends a message to a node. One to a former neighbor is lost. Throws MessageError where it can reach nobody. */
  private send(message: string, to: string): void {
    const node = this.init.network.find(to);
    if (node === undefined) throw new MessageError(`a message to unknown node "${to}"`);
    if (!this.linked.has(to)) {
      const advice = 'a node that chooses its own neighbors requires "topology: complete"';
      throw new MessageError(`a message to "${to}", which is not its neighbor; ${advice}`);
    }
    const bytes = seal(message);
    if (bytes.length > LIMITS.datagramBytes)
      throw new MessageError(
        `a message of ${bytes.length} bytes to "${to}", which exceeds the datagram limit of ${LIMITS.datagramBytes} bytes`,
      );
    const address = this.init.links.addressOf(node, this.index);
    if (address !== undefined) this.socket.send(bytes, new UdpPeer(address.host, address.port, address.host, false));
  }

  /** Resolves once the answer has come. `onAnswer`: called with it; may throw MessageError. */
  private request(
    body: MessageBody & { readonly type: string },
    onAnswer: (answer: MessageBody) => void = () => {},
  ): Promise<void> {
    const id = ++this.lastId;
    return new Promise((resolve) => {
      this.pending.set(id, { type: body.type, onAnswer: (answer) => resolve(onAnswer(answer)) });
      this.write(JSON.stringify({ src: CLIENT, dest: this.name, body: { ...body, msg_id: id } }));
    });
  }

  private receiveAnswer(body: MessageBody): void {
    const { type, in_reply_to: id } = body;
    const request = this.pending.get(id);
    if (request === undefined)
      throw new MessageError('an unexpected reply: "in_reply_to" must be the "msg_id" of a pending request');
    if (type === 'error') throw new MessageError(`an error reply to "${request.type}"`);
    if (type !== `${request.type}_ok`)
      throw new MessageError(`a reply to "${request.type}" whose type is not "${request.type}_ok"`);
    this.pending.delete(id);
    request.onAnswer(body);
  }
}

/** What a message says. Between nodes it is free; requests of clients and their answers have a type. */
interface MessageBody {
  readonly type?: unknown;
  readonly msg_id?: unknown;
  readonly in_reply_to?: unknown;
  readonly [field: string]: unknown;
}

/** A message of Maelstrom's protocol: a JSON object on a line. */
interface MaelstromMessage {
  /** Names of nodes, or of a client. */
  readonly src: string;
  readonly dest: string;
  readonly body: MessageBody;
}

/** What is wrong with a line of a node, in words that follow "it wrote". */
class MessageError extends Error {}

/** Throws MessageError. */
function parseMessage(line: string): MaelstromMessage {
  const message = parseJson(line);
  if (!isObject(message)) throw new MessageError('a line that is not a JSON object');
  const { src, dest, body } = message;
  if (typeof src !== 'string' || typeof dest !== 'string')
    throw new MessageError('a message without the string fields "src" and "dest"');
  if (!isObject(body)) throw new MessageError('a message whose "body" is not an object');
  return { src, dest, body };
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

/** The first number that is broadcast in the place of a text: many nodes take nothing else. Six digits are hardly ever anything else in a message. */
const FIRST_NUMBER = 100_000;

/** ms after its acknowledgment from which a node must have a text in every answer: it may store what it has acknowledged a moment later. */
const STORING_TIME = 1_000;

/**
 * The texts that one instance of a node holds, each as a number. Its answers to `read` prove it. The time of an acceptance is that of the first
 * message with the number, so it does not depend on how often the node is asked.
 */
export class BroadcastSet extends SelfReportedState {
  /** Of each number that the node has acknowledged or shown: when every answer must have it. */
  private readonly dueTimes = new Map<number, number>();

  /** The node is given a text to publish. Returns the number in its place, and its id. Two texts have two numbers, also if they are equal. */
  publish(text: string, at: number): { readonly number: number; readonly id: number } {
    const { table, name } = this.context;
    const number = FIRST_NUMBER + table.size;
    this.arrivals.set(number, { from: -1, at });
    return { number, id: table.add(name, text, number).id };
  }

  override addDatagram(message: Uint8Array, from: number, at: number): void {
    super.addDatagram(message, from, at);
    for (const number of findBroadcastNumbers(message))
      if (!this.arrivals.has(number) && this.context.table.find(number) !== undefined)
        this.arrivals.set(number, { from, at });
  }

  /** The node has acknowledged a text that it was given. */
  addAcknowledged(number: number, now: number): void {
    this.hold(number, now, now + STORING_TIME);
  }

  /** The node has answered a `read` of `askedAt`. Throws MessageError. */
  addAnswer(messages: readonly unknown[], askedAt: number, now: number): void {
    const answer = new Set(messages);
    if (answer.size < messages.length) throw new MessageError('a "read" reply that contains a duplicate message');
    for (const number of answer) this.show(number, now);
    for (const [number, due] of this.dueTimes) {
      if (due > askedAt || answer.has(number)) continue;
      throw new MessageError(
        `a "read" reply that omits message ${number}, which it had already ${this.reported.has(number) ? 'returned' : 'acknowledged'}`,
      );
    }
  }

  private show(number: unknown, now: number): void {
    if (this.reported.has(number)) return;
    if (this.context.table.find(number) === undefined)
      throw new MessageError(`a "read" reply that contains ${JSON.stringify(number)}, which was never broadcast`);
    this.reported.add(number);
    this.hold(number as number, now, now);
  }

  private hold(number: number, now: number, due: number): void {
    const known = this.dueTimes.get(number);
    this.dueTimes.set(number, Math.min(due, known ?? due));
    if (known === undefined) this.accept(number, now);
  }
}

/** A message with a last byte that makes the exclusive or of all bytes 0: no longer so if a link has flipped a bit. */
function seal(message: string): Uint8Array {
  const bytes = Buffer.from(`${message}\0`);
  bytes[bytes.length - 1] = exclusiveOr(bytes);
  return bytes;
}

/** Undefined for a damaged message: Maelstrom's nodes count on a network that damages none. */
function unseal(bytes: Uint8Array): string | undefined {
  return exclusiveOr(bytes) === 0 ? Buffer.from(bytes.subarray(0, -1)).toString() : undefined;
}

function exclusiveOr(bytes: Uint8Array): number {
  return bytes.reduce((sum, byte) => sum ^ byte, 0);
}
