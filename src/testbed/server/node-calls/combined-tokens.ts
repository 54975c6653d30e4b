// The resume tokens of a watch of all nodes.
//
// A combined token is `*` followed by a JSON object with one entry per node. Every message carries such a token, so a
// token that listed a thousand nodes would cost far more than its message. When a token gets too long, the server
// therefore saves it as a *checkpoint*. Later tokens name that checkpoint, and list only the entries that have changed
// since. The tokens of a small network never need a checkpoint.

import { createHash } from 'node:crypto';
import { invalidRequest, PeersterError } from '../../../core/protocol/errors.js';

/** Length above which a token is replaced by a checkpoint. This length is enough for about 70 nodes. */
const MAX_TOKEN_LENGTH = 2_048;
/** Total length of one network's checkpoints above which the least recently used are discarded. */
const MAX_CHECKPOINTS_LENGTH = 32 * 1_024 * 1_024;
/** Number of entries per node that a chain of checkpoints may have. This limit bounds the work of resuming a watch. */
const MAX_CHAIN_ENTRIES_PER_NODE = 4;
/** Length of a checkpoint's ID, which is 132 bits of a hash. */
const ID_LENGTH = 22;

/** The combined token of a client that has not read anything yet. */
export const INITIAL_TOKEN = '*{}';
/** The key whose value is an ID from `WatchStarts`. No node has this name. */
export const START_KEY = '';
/** The key whose value is the ID of the checkpoint that supplies the other entries. No node has this name. */
const CHECKPOINT_KEY = '*';

/** Matches the entry of one node: an optional resume token, followed by an optional `@TIME`. */
const ENTRY_PATTERN = /^([\w~]{17})?(@\d{1,15}(\.\d+)?)?$/;
const ID_PATTERN = /^[\w-]+$/;

interface Checkpoint {
  /** A hash of `text`, so that runs are reproducible and another network cannot give the ID a different meaning. */
  readonly id: string;
  /** The saved token. */
  readonly text: string;
  /** The checkpoint that `text` names. It remains reachable here after `TokenCheckpoints` has discarded it. */
  readonly parent: Checkpoint | undefined;
  /** Number of entries in this checkpoint and its ancestors. */
  readonly entryCount: number;
}

/** The checkpoints of one network, from the least to the most recently used. */
export class TokenCheckpoints {
  private readonly byId = new Map<string, Checkpoint>();
  private length = 0;
  private newest: Checkpoint | undefined;

  constructor(private readonly maxLength = MAX_CHECKPOINTS_LENGTH) {}

  /** Stores a checkpoint as the most recently used one. */
  keep(checkpoint: Checkpoint): void {
    if (checkpoint === this.newest) return;
    if (!this.byId.delete(checkpoint.id)) this.length += checkpoint.text.length;
    for (const { id, text } of this.byId.values()) {
      if (this.length <= this.maxLength) break;
      this.byId.delete(id);
      this.length -= text.length;
    }
    this.byId.set(checkpoint.id, (this.newest = checkpoint));
  }

  /** Throws RESUME_TOKEN_EXPIRED if the checkpoint is unknown. */
  get(id: string): Checkpoint {
    const checkpoint = this.byId.get(id);
    if (checkpoint !== undefined) return checkpoint;
    throw new PeersterError(
      'RESUME_TOKEN_EXPIRED',
      'resume_token belongs to a different network, or is too old. Omit the token to receive only new messages, or set from_beginning instead to start at the oldest message',
    );
  }
}

/**
 * The resume tokens of all nodes, by node name.
 *
 * If a node was unavailable when a watch of new messages started, its entry has the form `TOKEN@TIME`, with the time in
 * milliseconds since the Unix epoch. Messages that the node accepted before that time are not new. An empty entry
 * removes the entry of a checkpoint.
 */
export class ResumeTokens {
  private readonly byNode = new Map<string, string>();
  private checkpoint: Checkpoint | undefined;
  /** The JSON fragment of each entry that has changed since `checkpoint`. */
  private readonly parts = new Map<string, string>();
  private cachedText: string | undefined;

  /**
   * Parses a combined token, which may be empty.
   *
   * @throws INVALID_REQUEST if the token is malformed, and RESUME_TOKEN_EXPIRED if its checkpoint is unknown.
   */
  constructor(
    text: string,
    private readonly checkpoints: TokenCheckpoints,
  ) {
    const entries = parseEntries(text || INITIAL_TOKEN);
    const id = entries.get(CHECKPOINT_KEY);
    this.checkpoint = id === undefined ? undefined : checkpoints.get(id);
    const chain: Checkpoint[] = [];
    for (let each = this.checkpoint; each !== undefined; each = each.parent) chain.push(each);
    for (const each of chain.reverse()) this.writeAll(parseEntries(each.text));
    this.parts.clear();
    this.writeAll(entries);
  }

  /** The names of the nodes that have an entry. */
  get nodes(): string[] {
    return [...this.byNode.keys()].filter((key) => key !== START_KEY);
  }

  /** Returns the combined token, and keeps the checkpoint that it needs. */
  toText(): string {
    this.cachedText ??= this.format();
    if (this.cachedText.length > MAX_TOKEN_LENGTH) {
      this.saveCheckpoint();
      this.cachedText = this.format();
    }
    if (this.checkpoint !== undefined) this.checkpoints.keep(this.checkpoint);
    return this.cachedText;
  }

  /** Returns the resume token of a node, or undefined if there is none yet. */
  get(node: string): string | undefined {
    return this.byNode.get(node)?.split('@')[0] || undefined;
  }

  /**
   * Returns the time from when the watch found a node unavailable to when that node accepted a message, in
   * milliseconds. Returns Infinity if the node was never unavailable. A negative result means that the message predates
   * the watch.
   */
  ageOf(node: string, acceptedAt: number): number {
    return acceptedAt - Number(this.absentAt(node) ?? Number.NEGATIVE_INFINITY);
  }

  markAbsent(node: string, at: number): void {
    this.write(node, `${this.get(node) ?? ''}@${at}`);
  }

  set(node: string, token: string): void {
    const absentAt = this.absentAt(node);
    this.write(node, absentAt === undefined ? token : `${token}@${absentAt}`);
  }

  /** Deletes the entry of a removed node, so that the entries do not grow without bound. */
  remove(node: string): void {
    this.write(node, '');
  }

  private absentAt(node: string): string | undefined {
    return this.byNode.get(node)?.split('@')[1];
  }

  private writeAll(entries: ReadonlyMap<string, string>): void {
    for (const [key, text] of entries) if (key !== CHECKPOINT_KEY) this.write(key, text);
  }

  private write(node: string, text: string): void {
    if ((this.byNode.get(node) ?? '') === text) return;
    if (text === '') this.byNode.delete(node);
    else this.byNode.set(node, text);
    if (text === '' && this.checkpoint === undefined) this.parts.delete(node);
    else this.parts.set(node, formatEntry(node, text));
    this.cachedText = undefined;
  }

  private format(): string {
    const parts = [...this.parts.values()];
    if (this.checkpoint !== undefined) parts.push(formatEntry(CHECKPOINT_KEY, this.checkpoint.id));
    return `*{${parts.join()}}`;
  }

  private saveCheckpoint(): void {
    const countEntries = (): number => (this.checkpoint?.entryCount ?? 0) + this.parts.size;
    if (countEntries() > MAX_CHAIN_ENTRIES_PER_NODE * this.byNode.size) {
      // Start a new chain with a checkpoint that has every entry.
      this.checkpoint = undefined;
      this.parts.clear();
      for (const [node, text] of this.byNode) this.parts.set(node, formatEntry(node, text));
    }
    const text = this.format();
    const id = createHash('sha256').update(text).digest('base64url').slice(0, ID_LENGTH);
    this.checkpoint = { id, text, parent: this.checkpoint, entryCount: countEntries() };
    this.parts.clear();
  }
}

function formatEntry(key: string, text: string): string {
  return `${JSON.stringify(key)}:"${text}"`;
}

function parseEntries(text: string): ReadonlyMap<string, string> {
  try {
    const entries = text.startsWith('*{')
      ? Object.entries(JSON.parse(text.slice(1)) as Record<string, string>)
      : undefined;
    const isValid = ([key, value]: [string, unknown]): boolean =>
      typeof value === 'string' &&
      (key === START_KEY || key === CHECKPOINT_KEY ? ID_PATTERN : ENTRY_PATTERN).test(value);
    if (entries?.every(isValid) === true) return new Map(entries);
  } catch {
    // Malformed JSON is reported below.
  }
  throw invalidRequest(
    'invalid resume_token: the token was not returned by a watch of all nodes. Omit it to watch new messages, or set from_beginning to start at the oldest message',
  );
}
