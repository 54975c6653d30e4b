// State inference for external nodes whose packets the testbed cannot decode. These nodes report their own messages,
// either in output lines or in responses to Maelstrom's `read`. Each message is mapped to a synthetic rumor with an
// origin and an ID, so that reports and assertions work as they do for other nodes.
import { type Rumor, rumor, type Want, want } from '../../../core/protocol/packet.js';
import { type Arrival, InferredState, UNKNOWN_SENDER } from './inferred-state.js';

/** The value by which nodes refer to a message: the payload itself, or a number that replaces the payload. */
export type MessageKey = string | number;

/** A network-wide table that maps self-reported messages to synthetic rumors. */
export class MessageTable {
  private readonly rumors = new Map<unknown, Rumor>();
  /** Message keys by origin, in ID order. */
  private readonly keys = new Map<string, MessageKey[]>();
  /** For each message, the indexes of the nodes that have reported it, earliest first. */
  readonly replicas = new Map<MessageKey, Set<number>>();
  /** Names of the published files, keyed by the message that represents each file's contents. */
  private readonly files = new Map<MessageKey, string>();
  private readonly fileListeners: ((content: MessageKey, name: string) => void)[] = [];
  /** For each payload that a user submitted, the name of the node that received it. */
  readonly submittedTo = new Map<string, string>();

  /** Registers a message under the origin's next ID and returns its synthetic rumor. */
  add(origin: string, text: string, key: MessageKey): Rumor {
    const originKeys = this.keys.get(origin) ?? [];
    this.keys.set(origin, originKeys);
    const added = rumor(origin, originKeys.push(key), text);
    this.rumors.set(key, added);
    this.replicas.set(key, new Set());
    return added;
  }

  addFile(content: MessageKey, name: string): void {
    this.files.set(content, name);
    for (const listener of this.fileListeners) listener(content, name);
  }

  /** Calls `listener` for every existing and future file. */
  watchFiles(listener: (content: MessageKey, name: string) => void): void {
    this.fileListeners.push(listener);
    for (const [content, name] of this.files) listener(content, name);
  }

  get size(): number {
    return this.rumors.size;
  }

  get origins(): readonly string[] {
    return [...this.keys.keys()];
  }

  /** Returns the synthetic rumor for a message key, or undefined if the key is not registered. */
  find(key: unknown): Rumor | undefined {
    return this.rumors.get(key);
  }

  /** Returns the key of an origin's message, or undefined if that ID has not been assigned. */
  keyOf(origin: string, id: number): MessageKey | undefined {
    return this.keys.get(origin)?.[id - 1];
  }
}

/** The identity of a self-reporting node and its connection to the rest of the network. */
export interface SelfReportContext {
  /** The message table that all nodes of the network share. */
  readonly table: MessageTable;
  /** The node's index. */
  readonly node: number;
  readonly name: string;
  /** Called for each message that is new to the node. `arrival` describes the datagram that delivered the message. */
  readonly onAccepted: (rumor: Rumor, arrival: Arrival) => void;
}

/**
 * The state of an external node instance according to the node's own reports. Subclasses parse a specific report
 * format.
 */
export abstract class SelfReportedState extends InferredState {
  /** The first known arrival of each message. */
  protected readonly arrivals = new Map<MessageKey, Arrival>();
  /** Keys of the messages that the node has reported. */
  protected readonly reported = new Set<unknown>();
  private readonly nextIds = new Map<string, number>();
  /** Neighbors that have sent the node a datagram, with the most recent sender last. */
  private readonly senders = new Set<number>();

  constructor(protected readonly context: SelfReportContext) {
    super();
  }

  vector(): readonly Want[] {
    return this.context.table.origins
      .map((origin) => want(origin, this.nextId(origin)))
      .filter(({ nextId }) => nextId > 1);
  }

  /** Always true, because an unknown protocol may deliver a message only after a quorum has confirmed it. */
  get mayHoldMessages(): boolean {
    return true;
  }

  override idOf(text: string): number | undefined {
    return this.context.table.find(text)?.id;
  }

  /** Returns the lowest ID that the node is missing. The node may have messages with higher IDs. */
  nextId(origin: string): number {
    let id = this.nextIds.get(origin) ?? 1;
    while (this.reported.has(this.context.table.keyOf(origin, id) ?? Number.NaN)) id++;
    this.nextIds.set(origin, id);
    return id;
  }

  /** Records that a datagram was delivered to the node. */
  addDatagram(_bytes: Uint8Array, from: number, _at: number): void {
    this.senders.delete(from);
    this.senders.add(from);
  }

  /**
   * Reports that the node has accepted a new message. If the datagram that delivered the message is unknown, the sender
   * has to be guessed. The guess is the most recent sender that has the message or, failing that, the most recent
   * sender of any datagram.
   */
  protected accept(key: MessageKey, now: number): void {
    const { table, node, onAccepted } = this.context;
    const replicas = table.replicas.get(key) as Set<number>;
    const senders = [...this.senders];
    const from = senders.findLast((sender) => replicas.has(sender)) ?? senders.at(-1) ?? UNKNOWN_SENDER;
    replicas.add(node);
    const accepted = table.find(key) as Rumor;
    if (typeof key === 'string') this.takeSubmission(key, accepted.id);
    onAccepted(accepted, this.arrivals.get(key) ?? { from, at: now });
  }
}

/**
 * The state of a node that prints one line per delivered message. If a printed message was not submitted by a user, the
 * first node to print it is treated as its origin.
 */
export class OutputInferredState extends SelfReportedState {
  override readonly missingEvidence = 'the node did not print a delivery line for the message';

  /**
   * @param pattern Matches the delivery lines. The payload is the first capture group, or the whole match if there is
   *   no group.
   */
  constructor(
    context: SelfReportContext,
    private readonly pattern: RegExp,
  ) {
    super(context);
  }

  /** Appends a number to a repeated payload so that every message is unique. */
  override prepareMessage(text: string, at: number): string {
    const { table, name } = this.context;
    const unique = table.submittedTo.has(text) ? `${text} #${table.submittedTo.size + 1}` : text;
    table.submittedTo.set(unique, name);
    this.arrivals.set(unique, { from: -1, at });
    return unique;
  }

  override addLine(line: string, at: number): void {
    const [all, text = all] = this.pattern.exec(line) ?? [];
    if (text === undefined || this.reported.has(text)) return;
    const { table, name } = this.context;
    const { origin, id } = table.find(text) ?? table.add(table.submittedTo.get(text) ?? name, text, text);
    // A restarted node may receive its own old message from a peer, which must not count as a new publication.
    const isNew = table.replicas.get(text)?.size === 0;
    if (origin === name && isNew && !this.arrivals.has(text)) this.arrivals.set(text, { from: -1, at });
    this.reported.add(text);
    this.accept(text, at);
    if (origin === name) this.resolveWaiter(text, id);
  }
}
