// Controls nodes written for the EPFL course (CS-438) since 2021, which expose an HTTP API.
//
// These nodes list every message that they have processed, so the testbed polls that list instead of inferring their
// state from traffic. The traffic is used only to determine when, and from which neighbor, a message arrived.
//
// Every failed request is described together with its response. A failed command ends the run. Polls and downloads run
// in the background and may fail because of injected faults, so they are reported only if an assertion fails.
import { setTimeout } from 'node:timers/promises';
import { PeersterError } from '../../core/protocol/errors.js';
import type { Rumor } from '../../core/protocol/packet.js';
import { validateMessageText } from '../../core/protocol/validation.js';
import { timeoutSignal } from '../../system/system-clock.js';
import { escapeInvisible } from '../../text/escape.js';
import { extractJsonRumors, type JsonMessage, parseJsonPacket } from '../../wire/json-packets.js';
import type { ExternalNodeInit } from '../engines/foreign-nodes/external-node.js';
import { type MessageKey, type MessageTable, SelfReportedState } from '../engines/foreign-nodes/self-reported-state.js';
import type { NodeInit } from '../engines/sockets/node-instance.js';
import type { ClientCall, ClientPlaceholder } from '../scenario/programs/commands.js';
import { findCrash } from '../supervisor/crash-report.js';
import { programFailedError } from '../supervisor/process-handle.js';
import { SupervisedInstance } from './supervised-instance.js';

/** Minimum interval between polls of a node's processed messages, in milliseconds. */
const MIN_POLL_INTERVAL_MS = 100;
/**
 * Minimum ratio of the poll interval to the duration of the previous poll. Each poll fetches the node's entire message
 * list, so polls get slower as the list grows.
 */
const POLL_INTERVAL_FACTOR = 10;

/** Delay between the last byte of an upload and the end of the request body, in milliseconds. */
const UPLOAD_EOF_DELAY_MS = 200;

/** Time that a node waits for search replies, in milliseconds. */
const SEARCH_TIMEOUT_MS = 4_000;
/** Search budget, which limits the number of nodes that a search reaches. */
const SEARCH_BUDGET = 1_000;
/**
 * Timeout for each step of a download, in milliseconds. It is long because the node retransmits lost packets itself.
 */
const DOWNLOAD_TIMEOUT_MS = 600_000;

/** Maximum length of a request or response body in an error message, in characters. */
const MAX_QUOTED_BODY_CHARS = 300;

/** A request to a node's HTTP API. */
interface HttpRequest {
  readonly path: string;
  /** Body of a POST request. If omitted, the method is GET. */
  readonly body?: string;
  /** Whether the body is a file, which is streamed. */
  readonly isUpload?: boolean;
  /** Whether the node needs the network to respond, so that `DOWNLOAD_TIMEOUT_MS` replaces the client timeout. */
  readonly isSlow?: boolean;
  /** Returns what is wrong with the body of a successful response, or false if the body is valid. */
  readonly validate?: (response: string) => string | false;
}

/** One instance of an external node that is controlled over HTTP. */
export class HttpInstance extends SupervisedInstance {
  /**
   * The tail of the publish queue. Messages are published sequentially so that the node's IDs match the testbed's IDs.
   */
  private publishQueue: Promise<unknown> = Promise.resolve();
  /** The outcome of each request whose latest attempt did not succeed, keyed by the description of the request. */
  private readonly unsuccessful = new Map<string, string>();

  /** @param httpAddress The `host:port` address of the node's HTTP API. */
  constructor(
    init: NodeInit,
    environment: Pick<ExternalNodeInit, 'directory' | 'clientTimeout' | 'record' | 'gossipAddress'>,
    private readonly httpAddress: string,
    private readonly processed = init.traffic.trackSelfReported(
      init.node,
      environment.record,
      (context) => new ProcessedMessages(context),
    ),
  ) {
    super(init, { ...environment, inferredState: processed });
  }

  /** Configures the node's peers and starts polling. Call this method after the node has opened its ports. */
  async initialize(): Promise<void> {
    if (this.init.peers.length > 0) await this.post('/messaging/peers', this.init.peers);
    // `describeFailedRequests` reports download errors.
    this.processed.table.watchFiles((content, name) => void this.download(content, name).catch(() => {}));
    void this.pollUntilStopped();
  }

  override describeFailedRequests(): readonly string[] {
    return [...this.unsuccessful].map(([request, outcome]) => `${this.name}: ${request} ${outcome}`);
  }

  override publish(text: string): Promise<number> {
    validateMessageText(text);
    return this.enqueuePublish(() => this.broadcast(text));
  }

  publishFile(content: string): Promise<number> {
    return this.enqueuePublish(async () => {
      const { time } = this.init;
      const name = `file-${this.processed.table.size + 1}.txt`;
      // Give each file its own origin so that its delivery does not wait for earlier files.
      const { given, id } = this.processed.publish(content, time.now, `${this.name}/${name}`);
      const metahash = await this.call({ path: '/datasharing/upload', body: given, isUpload: true });
      await this.post('/datasharing/naming', [name, metahash]);
      this.processed.addDelivered(given, time.now);
      this.processed.table.addFile(given, name);
      return id;
    });
  }

  supports(placeholder: ClientPlaceholder): boolean {
    return placeholder === 'text' || placeholder === 'dest';
  }

  async callClient({ text, dest, ...others }: ClientCall): Promise<void> {
    if (text === undefined || dest === undefined || Object.values(others).some((value) => value !== undefined))
      throw new PeersterError(
        'UNSUPPORTED',
        `${this.name} uses the HTTP interface, for which the testbed supports only text messages`,
      );
    const address = this.init.addressOf(dest);
    if (address === undefined) throw new PeersterError('UNKNOWN_NODE', `unknown node "${dest}"`);
    await this.post('/messaging/unicast', { Dest: address, Msg: toChat(text) });
  }

  async addPeer(address: string): Promise<void> {
    await this.post('/messaging/peers', [address]);
  }

  async removePeer(address: string): Promise<void> {
    await this.post('/messaging/routing', { Origin: address, RelayAddr: '' });
  }

  private async broadcast(text: string): Promise<number> {
    const { given, id } = this.processed.publish(text, this.init.time.now);
    const submission = this.processed.addSubmission(given);
    try {
      await this.post('/messaging/broadcast', toChat(given));
      this.markAccepted(submission);
    } finally {
      this.processed.discardIfRejected(submission);
    }
    await this.read();
    return id;
  }

  private enqueuePublish(publish: () => Promise<number>): Promise<number> {
    const published = this.publishQueue.then(this.backlog.add(this.init.time)).then(publish);
    this.publishQueue = published.catch(() => {});
    return published;
  }

  private async pollUntilStopped(): Promise<void> {
    while (!this.ending.aborted) {
      const began = performance.now();
      await this.read().catch(() => {}); // Polls fail while the node is paused or exiting.
      await setTimeout(Math.max(MIN_POLL_INTERVAL_MS, POLL_INTERVAL_FACTOR * (performance.now() - began)), undefined, {
        ref: false,
      });
    }
  }

  private async read(): Promise<void> {
    let messages: readonly JsonMessage[] | undefined;
    const validate = (response: string) => {
      messages = parseMessages(response);
      return messages === undefined && 'is not a list of messages';
    };
    await this.call({ path: '/registry/messages', validate });
    this.processed.addProcessed(messages ?? [], this.init.time.now);
  }

  /** Searches for a file until it is found, then makes one attempt to download it. */
  private async download(content: MessageKey, name: string): Promise<void> {
    if (this.processed.has(content)) return;
    const search: HttpRequest = {
      path: '/datasharing/searchAll',
      body: JSON.stringify({ Pattern: `^${name}$`, Budget: SEARCH_BUDGET, Timeout: `${SEARCH_TIMEOUT_MS}ms` }),
      isSlow: true,
      validate: (response) => !response.includes(name) && 'does not list the file',
    };
    // Pause between searches, because a faulty node may respond at once and would then be polled in a tight loop. The
    // loop also ends when the node stops, because `send` then throws.
    while ((await this.send(search)).isInvalid) await setTimeout(MIN_POLL_INTERVAL_MS);
    const metahash = await this.call({
      path: `/datasharing/naming?name=${name}`,
      isSlow: true,
      validate: (response) => response === '' && 'is not the metahash of the file',
    });
    await this.call({
      path: `/datasharing/download?key=${metahash}`,
      isSlow: true,
      validate: (response) => response !== content && 'differs from the uploaded file',
    });
    this.processed.addDelivered(content, this.init.time.now);
  }

  private post(path: string, body: unknown): Promise<string> {
    return this.call({ path, body: JSON.stringify(body) });
  }

  /** Like `send`, but returns the response body and also throws PROGRAM_FAILED if that body is invalid. */
  private async call(request: HttpRequest): Promise<string> {
    const { text, isInvalid } = await this.send(request);
    if (isInvalid) throw await this.createError(describeRequest(request));
    return text;
  }

  /**
   * Sends an HTTP request to the node and records the outcome.
   *
   * @throws PROGRAM_FAILED if the node rejects the request or does not respond, or CLOSED if the node has stopped.
   */
  private async send(request: HttpRequest): Promise<{ readonly text: string; readonly isInvalid: boolean }> {
    const { path, body, isUpload, isSlow, validate } = request;
    const { unsuccessful } = this;
    const described = describeRequest(request);
    const timeout = isSlow ? DOWNLOAD_TIMEOUT_MS : this.clientTimeout;
    const signal = AbortSignal.any([this.ending, timeoutSignal(timeout)]);
    if (isSlow && !unsuccessful.has(described)) unsuccessful.set(described, 'got no response before the run ended');
    try {
      const response = await fetch(`http://${this.httpAddress}${path}`, {
        ...(body !== undefined && { method: 'POST', body: isUpload ? withDelayedEof(body) : body, duplex: 'half' }),
        signal,
      });
      const text = await readBody(response);
      const problem = response.ok && (validate?.(text) ?? false);
      if (response.ok && problem === false) unsuccessful.delete(described);
      else
        unsuccessful.set(
          described,
          `returned status ${response.status} with ${describeBody(text)}${problem === false ? '' : `, which ${problem}`}`,
        );
      if (response.ok) return { text, isInvalid: problem !== false };
    } catch (error) {
      this.ending.throwIfAborted();
      // Go closes the connection and logs a message when an HTTP handler panics.
      const crash = findCrash(await this.printed());
      const reason =
        crash === undefined
          ? (((error as Error).cause ?? error) as Error).message
          : `the handler crashed: ${escapeInvisible(crash.summary)}`;
      unsuccessful.set(described, `got no response${signal.aborted ? ` within ${timeout / 1_000} s` : `: ${reason}`}`);
    }
    throw await this.createError(described, signal.aborted);
  }

  private async createError(request: string, timedOut = false): Promise<PeersterError> {
    const reason = `${request} ${this.unsuccessful.get(request)}`;
    return programFailedError(this.name, { reason, lines: await this.printed(), timedOut });
  }
}

function describeRequest({ path, body }: HttpRequest): string {
  return body === undefined ? `GET ${excerpt(path)}` : `POST ${path} with ${describeBody(body)}`;
}

function describeBody(body: string): string {
  return body.trim() === '' ? 'an empty body' : `body ${excerpt(body)}`;
}

/** Returns the beginning of a text as a single printable line. */
function excerpt(text: string): string {
  const line = escapeInvisible(
    text
      .slice(0, MAX_QUOTED_BODY_CHARS)
      .trim()
      .replaceAll(/\s*\n\s*/g, ' '),
  );
  return text.length > MAX_QUOTED_BODY_CHARS ? `${line}…` : line;
}

/**
 * Streams the content and delays the end of the stream. Many submissions discard the bytes that they read together with
 * EOF, a bug that the course's own tests do not detect.
 */
function withDelayedEof(content: string): ReadableStream<Uint8Array> {
  return new ReadableStream({
    start: (stream) => stream.enqueue(Buffer.from(content)),
    pull: (stream) => setTimeout(UPLOAD_EOF_DELAY_MS).then(() => stream.close()),
  });
}

/** Parses a JSON array of messages. Returns undefined if the response has any other form. */
function parseMessages(response: string): readonly JsonMessage[] | undefined {
  try {
    const messages = (JSON.parse(response) ?? []) as readonly JsonMessage[];
    return messages.every(({ Type }) => typeof Type === 'string') ? messages : undefined;
  } catch {
    return undefined;
  }
}

function toChat(text: string): JsonMessage {
  return { Type: 'chat', Payload: { Message: text } };
}

/**
 * Tracks the messages that one instance of an HTTP node has processed. A message that is processed twice is reported
 * twice.
 */
class ProcessedMessages extends SelfReportedState {
  /** Number of entries in the node's message list that have already been examined. */
  private readCount = 0;
  /** The last sequence number that arrived in order, by origin. */
  private readonly lastIds = new Map<string, number>();

  get table(): MessageTable {
    return this.context.table;
  }

  has(text: MessageKey): boolean {
    return this.reported.has(text);
  }

  /**
   * Registers a message published at this node, and returns its ID and the text to submit. A repeated text gets a
   * numeric suffix to make it unique.
   */
  publish(text: string, at: number, origin = this.context.name): { readonly given: string; readonly id: number } {
    const { table } = this.context;
    const given = table.find(text) === undefined ? text : `${text} #${table.size + 1}`;
    this.arrivals.set(given, { from: -1, at });
    return { given, id: table.add(origin, given, given).id };
  }

  /**
   * Records that the node has processed a message. A node accepts each origin's messages in order, but may process them
   * concurrently and finish out of order. A message is therefore reported only after all earlier messages from its
   * origin.
   */
  addDelivered(text: MessageKey, now: number): void {
    if (this.reported.has(text)) return this.accept(text, now); // Report the duplicate delivery.
    const { table } = this.context;
    const { origin } = table.find(text) as Rumor;
    const first = this.nextId(origin);
    this.reported.add(text);
    for (let id = first; id < this.nextId(origin); id++) this.accept(table.keyOf(origin, id) as MessageKey, now);
  }

  override addDatagram(bytes: Uint8Array, from: number, at: number): void {
    super.addDatagram(bytes, from, at);
    const packet = parseJsonPacket(bytes);
    for (const { Origin, Sequence, Msg } of packet === undefined ? [] : extractJsonRumors(packet)) {
      const text = Msg.Payload?.Message;
      // Nodes drop out-of-order rumors and receive them again later, so prefer the in-order arrival.
      const isNext = Sequence === (this.lastIds.get(Origin) ?? 0) + 1;
      if (isNext) this.lastIds.set(Origin, Sequence);
      const known = this.arrivals.get(text as string);
      if (typeof text === 'string' && (known === undefined || (isNext && known.from >= 0)))
        this.arrivals.set(text, { from, at });
    }
  }

  /**
   * Records the new entries in `messages`, the complete list of messages that the node has processed since it started.
   */
  addProcessed(messages: readonly JsonMessage[], now: number): void {
    for (const { Type, Payload } of messages.slice(this.readCount)) {
      const text = Payload?.Message;
      if (Type !== 'chat' || typeof text !== 'string' || this.context.table.find(text) === undefined) continue;
      this.addDelivered(text, now);
    }
    this.readCount = Math.max(this.readCount, messages.length);
  }
}

/** Maximum size of a response. The node chooses the size, and the testbed has no memory limit. */
const MAX_RESPONSE_BYTES = 32 * 2 ** 20;

async function readBody({ body }: Response): Promise<string> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of (body ?? []) as AsyncIterable<Uint8Array>) {
    bytes += chunk.length;
    if (bytes > MAX_RESPONSE_BYTES) throw new Error(`the response has more than ${MAX_RESPONSE_BYTES} bytes`);
    chunks.push(chunk);
  }
  return new TextDecoder().decode(Buffer.concat(chunks));
}
