// Nodes whose protocol nobody here reads say themselves what they hold: by printed lines, or by Maelstrom's answers to `read`. Each text stands for a
// rumor, so that reports and assertions are the same as for all other nodes.
import { type Rumor, rumor, type Want, want } from '../../../core/protocol/packet.js';
import { type Arrival, ExternalState, UNKNOWN_NODE } from './inferred-node.js';

/** What nodes call a text: itself, or a number in its place. */
export type TextKey = string | number;

/** The texts that the nodes of a network hold, by what they call them. */
export class TextTable {
  private readonly rumors = new Map<unknown, Rumor>();
  /** By origin, in the order of the ids. */
  private readonly keys = new Map<string, TextKey[]>();
  /** The nodes that have held each text, by number; the first one first. */
  readonly holders = new Map<TextKey, Set<number>>();
  /** The texts that are contents of files, with the names of these. */
  private readonly files = new Map<TextKey, string>();
  private readonly onFile: ((content: TextKey, name: string) => void)[] = [];
  /** The nodes that users gave a text to, by text. */
  readonly given = new Map<string, string>();

  /** Gives a text the next id of its origin. */
  add(origin: string, text: string, key: TextKey): Rumor {
    const ofOrigin = this.keys.get(origin) ?? [];
    this.keys.set(origin, ofOrigin);
    const added = rumor(origin, ofOrigin.push(key), text);
    this.rumors.set(key, added);
    this.holders.set(key, new Set());
    return added;
  }

  addFile(content: TextKey, name: string): void {
    this.files.set(content, name);
    for (const listener of this.onFile) listener(content, name);
  }

  /** Calls `listener` with each file, also with those that are there. */
  watchFiles(listener: (content: TextKey, name: string) => void): void {
    this.onFile.push(listener);
    for (const [content, name] of this.files) listener(content, name);
  }

  get size(): number {
    return this.rumors.size;
  }

  get origins(): readonly string[] {
    return [...this.keys.keys()];
  }

  /** Undefined for what no node holds, or was given. */
  find(key: unknown): Rumor | undefined {
    return this.rumors.get(key);
  }

  /** Undefined for an id that its origin has not reached. */
  keyOf(origin: string, id: number): TextKey | undefined {
    return this.keys.get(origin)?.[id - 1];
  }
}

/** What the texts of a node need. */
export interface TextHolder {
  /** Of the network. */
  readonly table: TextTable;
  /** The number of the node. */
  readonly node: number;
  readonly name: string;
  /** To be called for each new text. `arrival`: of the datagram that brought it. */
  readonly onAccepted: (rumor: Rumor, arrival: Arrival) => void;
}

/** The texts that one instance of a node holds, by its own word. Subclasses know how it says so. */
export abstract class HeldTexts extends ExternalState {
  /** How each text came to it first. */
  protected readonly arrivals = new Map<TextKey, Arrival>();
  /** What it has said that it holds. */
  protected readonly shown = new Set<unknown>();
  private readonly nextIds = new Map<string, number>();
  /** The neighbors that have sent it something; the last one at the end. */
  private readonly senders = new Set<number>();

  constructor(protected readonly holder: TextHolder) {
    super();
  }

  vector(): readonly Want[] {
    return this.holder.table.origins
      .map((origin) => want(origin, this.nextId(origin)))
      .filter(({ nextId }) => nextId > 1);
  }

  /** The first id that it lacks: a set may have later ones. */
  nextId(origin: string): number {
    let id = this.nextIds.get(origin) ?? 1;
    while (this.shown.has(this.holder.table.keyOf(origin, id) ?? Number.NaN)) id++;
    this.nextIds.set(origin, id);
    return id;
  }

  /** A datagram was handed to the node. */
  addDatagram(_bytes: Uint8Array, from: number, _at: number): void {
    this.senders.delete(from);
    this.senders.add(from);
  }

  /** Reports a text that is new. Where no datagram is known to have brought it, the last one from a node that holds it did, as far as one did. */
  protected accept(key: TextKey, now: number): void {
    const { table, node, onAccepted } = this.holder;
    const holders = table.holders.get(key) as Set<number>;
    const senders = [...this.senders];
    const from = senders.findLast((sender) => holders.has(sender)) ?? senders.at(-1) ?? UNKNOWN_NODE;
    holders.add(node);
    onAccepted(table.find(key) as Rumor, this.arrivals.get(key) ?? { from, at: now });
  }
}

/** The texts of a node that prints a line for each. What it holds first, and no user has published, is its own. */
export class PrintedTexts extends HeldTexts {
  override readonly unseen = 'no output line reported its delivery';

  /** `pattern`: fits these lines; its first group, or else all that fits, is the text. */
  constructor(
    holder: TextHolder,
    private readonly pattern: RegExp,
  ) {
    super(holder);
  }

  /** The same text has a number behind it the next time, so that nodes can tell the two apart. */
  override give(text: string, at: number): string {
    const { table, name } = this.holder;
    const unique = table.given.has(text) ? `${text} #${table.given.size + 1}` : text;
    table.given.set(unique, name);
    this.arrivals.set(unique, { from: -1, at });
    return unique;
  }

  override addLine(line: string, at: number): void {
    const [all, text = all] = this.pattern.exec(line) ?? [];
    if (text === undefined || this.shown.has(text)) return;
    const { table, name } = this.holder;
    const { origin, id } = table.find(text) ?? table.add(table.given.get(text) ?? name, text, text);
    const isNew = table.holders.get(text)?.size === 0; // a restarted node gets its old texts back from others
    if (origin === name && isNew && !this.arrivals.has(text)) this.arrivals.set(text, { from: -1, at });
    this.shown.add(text);
    this.accept(text, at);
    if (origin === name) this.resolveWaiter(text, id);
  }
}
