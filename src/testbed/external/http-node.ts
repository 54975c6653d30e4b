// Nodes of the course since 2021: they are controlled over HTTP, and list every message that they have processed. So nothing is inferred of what they hold.
import { setTimeout } from 'node:timers/promises';
import { PeersterError } from '../../core/protocol/errors.js';
import type { Rumor } from '../../core/protocol/packet.js';
import { validateMessageText } from '../../core/protocol/validation.js';
import { extractJsonRumors, type JsonMessage, parseJsonPacket } from '../../wire/json-packets.js';
import type { ExternalNodeInit } from '../engines/external-node.js';
import { type MessageKey, type MessageTable, SelfReportedState } from '../engines/inference/self-reported-state.js';
import type { NodeInit } from '../engines/sockets/node-instance.js';
import type { ClientCall, ClientPlaceholder } from '../scenario/programs/commands.js';
import { programFailed } from '../supervisor/process-handle.js';
import { SupervisedInstance } from './supervised-instance.js';

/** ms between two requests for what a node has processed, and how many times as long as the last answer took: the list grows all the time. */
const READ_INTERVAL = 100;
const READ_SHARE = 10;

/** ms. */
const LATE_END = 200;

/** ms that a node waits for answers to a search, the nodes that it asks, and ms that each step of a download may take: it repeats what is lost by itself. */
const SEARCH_TIME = 4_000;
const MOST_ASKED = 1_000;
const DOWNLOAD_TIME = 600_000;

/** One instance of such a node. */
export class HttpInstance extends SupervisedInstance {
  /** Texts go to the node one after another, so that each has the id by which it is known here. */
  private lastText: Promise<unknown> = Promise.resolve();

  /** `httpAddress`: of the node. */
  constructor(
    init: NodeInit,
    facts: Pick<ExternalNodeInit, 'directory' | 'clientTimeout' | 'record' | 'gossipAddress'>,
    private readonly httpAddress: string,
    private readonly texts = init.traffic.trackSelfReported(
      init.node,
      facts.record,
      (holder) => new ProcessedTexts(holder),
    ),
  ) {
    super(init, { ...facts, inferredState: texts });
  }

  /** To be called once its ports are open: says who its neighbors are. */
  async begin(): Promise<void> {
    if (this.init.peers.length > 0) await this.post('/messaging/peers', this.init.peers);
    this.texts.table.watchFiles((content, name) => void this.download(content, name).catch(() => {})); // it lacks it then
    void this.readUntilEnd();
  }

  override publish(text: string): Promise<number> {
    validateMessageText(text);
    return this.takeTurn(() => this.broadcast(text));
  }

  publishFile(content: string): Promise<number> {
    return this.takeTurn(async () => {
      const { time } = this.init;
      const name = `file-${this.texts.table.size + 1}.txt`;
      const { given, id } = this.texts.publish(content, time.now, `${this.name}/${name}`); // it waits for no other one
      const metahash = await this.call('/datasharing/upload', {
        method: 'POST',
        body: withLateEnd(given),
        duplex: 'half',
      });
      await this.post('/datasharing/naming', [name, metahash]);
      this.texts.addHeld(given, time.now);
      this.texts.table.addFile(given, name);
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
        `${this.name} is controlled over HTTP, and the testbed supports only text messages for such nodes`,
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
    const { given, id } = this.texts.publish(text, this.init.time.now);
    await this.post('/messaging/broadcast', toChat(given));
    await this.read();
    return id;
  }

  private takeTurn(publish: () => Promise<number>): Promise<number> {
    const published = this.lastText.then(publish);
    this.lastText = published.catch(() => {});
    return published;
  }

  private async readUntilEnd(): Promise<void> {
    while (!this.ending.aborted) {
      const began = performance.now();
      await this.read().catch(() => {}); // it is paused, or ends
      await setTimeout(Math.max(READ_INTERVAL, READ_SHARE * (performance.now() - began)), undefined, { ref: false });
    }
  }

  private async read(): Promise<void> {
    const answer = await this.call('/registry/messages');
    const messages = parseMessages(answer);
    const why = `the response to /registry/messages is not a list of messages: ${answer.slice(0, 100)}`;
    if (messages === undefined) throw programFailed(this.name, { reason: why, lines: await this.printed() });
    this.texts.addProcessed(messages, this.init.time.now);
  }

  /** Searches a file until it is found, and asks for it once. */
  private async download(content: MessageKey, name: string): Promise<void> {
    if (this.texts.holds(content)) return;
    const search = { Pattern: `^${name}$`, Budget: MOST_ASKED, Timeout: `${SEARCH_TIME}ms` };
    while (!(await this.post('/datasharing/searchAll', search, DOWNLOAD_TIME)).includes(name))
      this.ending.throwIfAborted();
    const metahash = await this.call(`/datasharing/naming?name=${name}`, {}, DOWNLOAD_TIME);
    const downloaded = await this.call(`/datasharing/download?key=${metahash}`, {}, DOWNLOAD_TIME);
    if (downloaded === content) this.texts.addHeld(content, this.init.time.now);
  }

  private post(path: string, body: unknown, timeout?: number): Promise<string> {
    return this.call(path, { method: 'POST', body: JSON.stringify(body) }, timeout);
  }

  /** The answer to a request. Throws PROGRAM_FAILED where there is none in time, or the node refuses it, and CLOSED where it has ended. */
  private async call(path: string, request: RequestInit = {}, timeout = this.clientTimeout): Promise<string> {
    const signal = AbortSignal.any([this.ending, AbortSignal.timeout(timeout)]);
    try {
      const answer = await fetch(`http://${this.httpAddress}${path}`, { ...request, signal });
      const text = await answer.text();
      if (answer.ok) return text;
      throw new Error(`request to ${path} failed with status ${answer.status}: ${text.trim()}`);
    } catch (error) {
      this.ending.throwIfAborted();
      const isLate = signal.aborted;
      const lines = await this.printed();
      const { message, cause } = error as Error; // only a closed connection has a cause, as where Go prints that the handler has panicked
      const panics = lines.flatMap(({ text }) => /http: (panic) serving \S+(: .*)/.exec(text)?.slice(1).join('') ?? []);
      const unanswered = `no response to ${path}`;
      const reason = cause === undefined ? message : `${unanswered}: ${panics.at(-1) ?? (cause as Error).message}`;
      const why = isLate ? `${unanswered} within ${timeout / 1_000} s` : reason;
      throw programFailed(this.name, { reason: why, lines, timedOut: isLate });
    }
  }
}

/** The end comes after all bytes: many nodes drop what they read together with it, and the tests of the course do not show that. */
async function* withLateEnd(content: string): AsyncGenerator<Uint8Array> {
  yield Buffer.from(content);
  await setTimeout(LATE_END);
}

/** Undefined for anything but a list of messages. */
function parseMessages(answer: string): readonly JsonMessage[] | undefined {
  try {
    const messages = (JSON.parse(answer) ?? []) as readonly JsonMessage[];
    return messages.every(({ Type }) => typeof Type === 'string') ? messages : undefined;
  } catch {
    return undefined;
  }
}

function toChat(text: string): JsonMessage {
  return { Type: 'chat', Payload: { Message: text } };
}

/** The texts that one instance of such a node has processed. One that it has processed twice is reported twice. */
class ProcessedTexts extends SelfReportedState {
  /** Messages of its list that were read. */
  private read = 0;
  /** The last id of each origin that came in its turn. */
  private readonly lastIds = new Map<string, number>();

  get table(): MessageTable {
    return this.context.table;
  }

  holds(text: MessageKey): boolean {
    return this.reported.has(text);
  }

  /** A text is published at the node. The same text has a number behind it the next time, so that the two can be told apart. */
  publish(text: string, at: number, origin = this.context.name): { readonly given: string; readonly id: number } {
    const { table } = this.context;
    const given = table.find(text) === undefined ? text : `${text} #${table.size + 1}`;
    this.arrivals.set(given, { from: -1, at });
    return { given, id: table.add(origin, given, given).id };
  }

  /** A node takes the texts of an origin in their order, but may process them side by side: one that is early is reported after those before it. */
  addHeld(text: MessageKey, now: number): void {
    if (this.reported.has(text)) return this.accept(text, now); // once more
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
      const isNext = Sequence === (this.lastIds.get(Origin) ?? 0) + 1; // nodes drop what is early, and get it again
      if (isNext) this.lastIds.set(Origin, Sequence);
      const known = this.arrivals.get(text as string);
      if (typeof text === 'string' && (known === undefined || (isNext && known.from >= 0)))
        this.arrivals.set(text, { from, at });
    }
  }

  /** `messages`: all that it has processed since its start. */
  addProcessed(messages: readonly JsonMessage[], now: number): void {
    for (const { Type, Payload } of messages.slice(this.read)) {
      const text = Payload?.Message;
      if (Type !== 'chat' || typeof text !== 'string' || this.context.table.find(text) === undefined) continue;
      this.addHeld(text, now);
    }
    this.read = Math.max(this.read, messages.length);
  }
}
