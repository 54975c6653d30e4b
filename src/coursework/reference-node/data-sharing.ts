// File sharing and search, as the EPFL course has specified them since 2021.
//
// A file is split into chunks, and its metafile lists the keys of the chunks, one per line. Chunks and metafiles share
// one blob store, in which the key is the hexadecimal SHA-256 hash of the contents. A naming store maps file names to
// metahashes. The catalog records which nodes have each key, and is populated from search replies.

import { randomUUID } from 'node:crypto';
import { EventEmitter, on, once } from 'node:events';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { RE2JS } from 're2js';
import { setBounded } from '../../core/collections.js';
import { invalidRequest, PeersterError } from '../../core/protocol/errors.js';
import { ensureDirectory } from '../../system/ensure-directory.js';
import { toLocalFileName } from '../../system/partial-files.js';
import { sha256Hex } from '../../system/sha256.js';
import { timeoutSignal } from '../../system/system-clock.js';
import type { JsonMessage, JsonPacket } from '../../wire/json-packets.js';
import { checkFields } from './json-socket.js';
import { COURSE_LIMITS, isShortString, type LimitReporter, RecentIds, WorkBudget } from './limits.js';

/** File-sharing options. The property names match the command-line flags of the EPFL course's node. */
export interface DataSharingOptions {
  /** Directory in which to persist blobs and file names. If undefined, they are stored only in memory. */
  readonly storagefolder?: string | undefined;
  /** Chunk size, in bytes. */
  readonly chunksize: number;
  /** Time to wait for the reply to a data request before the first retry, in milliseconds. */
  readonly backoffinitial: number;
  /** Factor by which the wait grows after each retry. */
  readonly backofffactor: number;
  /** Maximum number of retries of a data request. */
  readonly backoffretry: number;
}

/** The node operations that file sharing depends on. */
interface DataSharingHost {
  readonly address: string;
  readonly neighbors: readonly string[];
  readonly limits: LimitReporter;
  /**
   * Sends a message to one node. `nextHop` defaults to the routing table's entry. Throws NO_ROUTE if there is no entry.
   */
  unicast(destination: string, message: JsonMessage, nextHop?: string): void;
}

/** An entry in a search reply. It lists which chunks of a file the replying node has. */
interface FoundFile {
  readonly Name: string;
  readonly Metahash: string;
  /** Base64-encoded key of each chunk, or null for a chunk that the node does not have. */
  readonly Chunks: readonly (string | null)[] | null;
}

/** The combined fields of the four file-sharing messages. Each message type uses a subset of these fields. */
interface Payload {
  readonly RequestID: string;
  readonly Key: string;
  readonly Value: string | null;
  readonly Origin: string;
  readonly Pattern: string;
  readonly Budget: number;
  readonly Responses: readonly FoundFile[] | null;
}

type SearchBudgets = Readonly<Record<'Initial' | 'Factor' | 'Retry', number>>;

/** Time window in which a request with a previously seen ID is treated as a duplicate, in milliseconds. */
const DUPLICATE_WINDOW_MS = 500;
/** Maximum number of chunks per file. A search reply needs 91 bytes per chunk and must fit in one datagram. */
const MAX_CHUNKS = 650;
/**
 * Maximum length of the JSON file list in one search reply, in characters. The limit leaves space in the datagram for
 * the packet header.
 */
const MAX_SEARCH_REPLY_CHARS = 60_000;

/** Stores, serves, searches for and downloads files on behalf of a node. */
export class DataSharingService {
  /** Maps each chunk key or metahash to the addresses of the remote nodes that have the data. */
  readonly catalog = new Map<string, Set<string>>();
  private readonly blobs: Store;
  private readonly names: Store;
  /**
   * Emits an event for each reply. For a search reply, the event name is the request ID. For a data reply, it is the
   * blob key and the sender, because the request ID changes with each retry.
   */
  private readonly replies = new EventEmitter().setMaxListeners(0);
  /** IDs of the requests that arrived within the last `DUPLICATE_WINDOW_MS`. */
  private readonly recent = new RecentIds(DUPLICATE_WINDOW_MS);
  /** Maps the request ID of each of the node's latest searches to the number of files that it may still accept. */
  private readonly searches = new Map<string, number>();
  private readonly searchTime = new WorkBudget(COURSE_LIMITS.searchMsPerSecond);
  private catalogEntries = 0;

  constructor(
    private readonly host: DataSharingHost,
    private readonly options: DataSharingOptions,
  ) {
    this.blobs = new Store(options.storagefolder, 'blob');
    this.names = new Store(options.storagefolder, 'naming');
  }

  /**
   * Splits a file into chunks, stores the chunks and the metafile, and returns the metahash.
   *
   * @throws PeersterError with code INVALID_REQUEST if the file has too many chunks for a search reply.
   */
  upload(bytes: Uint8Array): string {
    const { chunksize } = this.options;
    if (bytes.length > MAX_CHUNKS * chunksize)
      throw invalidRequest(
        `file too large: its chunk list does not fit in a datagram; start the node with --chunk-size ${Math.ceil(bytes.length / MAX_CHUNKS)} or more`,
      );
    const keys: string[] = [];
    for (let at = 0; at < bytes.length; at += chunksize) keys.push(this.add(bytes.subarray(at, at + chunksize)));
    return this.add(Buffer.from(keys.join('\n')));
  }

  /**
   * Returns the contents of a file, downloading any missing blocks from the nodes in the catalog.
   *
   * @throws PeersterError with code UNKNOWN_FILE if a block cannot be retrieved.
   */
  async download(metahash: string): Promise<Uint8Array> {
    const chunks: Uint8Array[] = [];
    for (const key of parseMetafile(await this.fetch(metahash))) chunks.push(await this.fetch(key));
    return Buffer.concat(chunks);
  }

  /**
   * Associates a file name with a metahash.
   *
   * @throws PeersterError with code INVALID_REQUEST if the name cannot be stored in the storage directory.
   */
  tag(name: string, metahash: string): void {
    // Avoid Node's buffer pool, because each small buffer would keep 8 KiB of unrelated data in memory.
    this.names.set(name, Buffer.alloc(Buffer.byteLength(metahash), metahash));
  }

  /** Returns the metahash for a file name, or an empty string if the name is unknown. */
  resolve(name: string): string {
    return this.names.get(name)?.toString() ?? '';
  }

  /** Records in the catalog that a remote node has the data for `key`. */
  addToCatalog(key: string, node: string): void {
    if (node === this.host.address || this.catalog.get(key)?.has(node) === true) return;
    if (this.catalogEntries >= COURSE_LIMITS.catalogEntries) this.shrinkCatalog();
    this.catalog.set(key, (this.catalog.get(key) ?? new Set()).add(node));
    this.catalogEntries++;
  }

  /**
   * Searches this node and up to `budget` other nodes for `timeout` milliseconds, and returns all file names that match
   * `pattern`. As the course specifies, a name in this node's naming store counts even if its metafile is missing.
   *
   * @throws PeersterError with code INVALID_REQUEST if the pattern is invalid or too large.
   */
  async searchAll(pattern: string, budget: number, timeout: number): Promise<readonly string[]> {
    const expression = compile(pattern);
    const names = new Set([...this.names.keys()].filter((name) => expression.matcher(name).find()));
    for await (const { Name } of this.search(pattern, budget, timeout)) names.add(Name);
    return [...names];
  }

  /**
   * Runs an expanding-ring search for a matching file that a single node has in full.
   *
   * The search runs up to `Retry` rounds of `timeout` milliseconds each. The first round has a budget of `Initial`, and
   * each later round multiplies the budget by `Factor`.
   *
   * @returns The name of the first such file, or an empty string if none is found.
   * @throws PeersterError with code INVALID_REQUEST if the pattern is invalid or too large.
   */
  async searchFirst(pattern: string, { Initial, Factor, Retry }: SearchBudgets, timeout: number): Promise<string> {
    const own = [...this.findLocalNames(compile(pattern))].find((name) => hasAllChunks(this.describe(name)));
    if (own !== undefined) return own;
    for (let round = 0; round < Retry; round++)
      for await (const file of this.search(pattern, Initial * Factor ** round, timeout))
        if (hasAllChunks(file)) return file.Name;
    return '';
  }

  /** Handles a file-sharing message and ignores any other message. Throws if the message is malformed. */
  process({ Header, Msg }: JsonPacket): void {
    const payload = Msg.Payload as unknown as Payload;
    if (Msg.Type === 'datarequest') this.handleDataRequest(payload, Header.Source);
    if (Msg.Type === 'datareply')
      this.replies.emit(`data ${payload.Key} ${Header.Source}`, decodeBase64(payload.Value ?? ''));
    if (Msg.Type === 'searchrequest') this.handleSearchRequest(payload, Header);
    if (Msg.Type === 'searchreply') this.handleSearchReply(payload, Header.Source);
  }

  /** Evicts the oldest keys until a quarter of the catalog is free. */
  private shrinkCatalog(): void {
    for (const [key, nodes] of this.catalog) {
      if (this.catalogEntries <= 0.75 * COURSE_LIMITS.catalogEntries) break;
      this.catalog.delete(key);
      this.catalogEntries -= nodes.size;
    }
    this.host.limits.reached('catalogEntries', 'the catalog is full; evicted its oldest keys');
  }

  private add(block: Uint8Array): string {
    const key = sha256Hex(block);
    this.blobs.set(key, Buffer.from(block));
    return key;
  }

  private async fetch(key: string): Promise<Uint8Array> {
    const stored = this.blobs.get(key);
    if (stored !== undefined) return stored;
    const sources = [...(this.catalog.get(key) ?? [])];
    const source = sources[Math.floor(Math.random() * sources.length)];
    if (source === undefined)
      throw new PeersterError('UNKNOWN_FILE', `no node is known to have ${key}; search for the file first`);
    // The request throws if there is no route to the source. Treat that as a missing response.
    const block = await this.request(key, source).catch(() => undefined);
    if (block !== undefined && (sha256Hex(block) === key || hashMetafile2021(block) === key)) {
      this.blobs.set(key, block);
      return block;
    }
    if (this.catalog.get(key)?.delete(source) === true) this.catalogEntries--;
    if (this.catalog.get(key)?.size === 0) this.catalog.delete(key);
    throw new PeersterError(
      'UNKNOWN_FILE',
      `cannot download ${key} from ${source}: ${block === undefined ? 'no response' : 'the node does not have the data'}`,
    );
  }

  /**
   * Requests a block with exponential backoff, and returns undefined if no reply arrives. Each retry uses a new request
   * ID because many nodes respond to each ID only once.
   */
  private async request(Key: string, source: string): Promise<Buffer | undefined> {
    const { backoffinitial, backofffactor, backoffretry } = this.options;
    for (let attempt = 0; attempt <= backoffretry; attempt++) {
      this.host.unicast(source, { Type: 'datarequest', Payload: { RequestID: randomUUID(), Key } });
      const reply = once(this.replies, `data ${Key} ${source}`, {
        signal: timeoutSignal(backoffinitial * backofffactor ** attempt),
      });
      const [block] = (await reply.catch(() => [])) as Buffer[]; // The promise rejects on timeout.
      if (block !== undefined) return block;
    }
    return undefined;
  }

  private handleDataRequest(request: Payload, source: string): void {
    checkFields(request, ['RequestID', 'Key']);
    const { RequestID, Key } = request;
    if (this.isDuplicate(RequestID)) return;
    const Value = this.blobs.get(Key)?.toString('base64') ?? null;
    try {
      this.host.unicast(source, { Type: 'datareply', Payload: { RequestID, Key, Value } });
    } catch {
      // There is no route back to the requester, so drop the reply.
    }
  }

  /** Returns whether a request has arrived recently. If there are too many requests to tell, the result is true. */
  private isDuplicate(id: string): boolean {
    const count = this.recent.add(id);
    if (count === undefined) this.host.limits.reached('recentIds', 'receiving too many requests; dropped a request');
    return count !== 1;
  }

  /** Sends a search request and yields the files in each reply until `timeout` milliseconds have passed. */
  private async *search(Pattern: string, Budget: number, timeout: number): AsyncGenerator<FoundFile, void> {
    const RequestID = randomUUID();
    setBounded(this.searches, RequestID, COURSE_LIMITS.searchMatches, COURSE_LIMITS.searches);
    const replies = on(this.replies, `search ${RequestID}`, { signal: timeoutSignal(timeout) });
    this.forward({ RequestID, Origin: this.host.address, Pattern, Budget }, this.host.neighbors);
    try {
      for await (const [files] of replies) yield* files as readonly FoundFile[];
    } catch {
      // The timeout ends the iteration by aborting it.
    }
  }

  /**
   * Sends a search request to neighbors, splitting its budget as evenly as possible. Randomly chosen neighbors receive
   * the remainder.
   */
  private forward(
    request: Pick<Payload, 'RequestID' | 'Origin' | 'Pattern' | 'Budget'>,
    neighbors: readonly string[],
  ): void {
    const shuffled = neighbors.map((node) => [Math.random(), node] as const).toSorted(([a], [b]) => a - b);
    const { length } = shuffled;
    for (const [at, [, node]] of shuffled.entries()) {
      const Budget = Math.floor(request.Budget / length) + (at < request.Budget % length ? 1 : 0);
      if (Budget > 0) this.host.unicast(node, { Type: 'searchrequest', Payload: { ...request, Budget } }, node);
    }
  }

  /**
   * Replies to a search request and forwards it. A recent duplicate is not forwarded, which stops requests from
   * looping. Request IDs expire quickly because a later round of the same search may reuse the ID.
   */
  private handleSearchRequest(request: Payload, { Source, RelayedBy }: JsonPacket['Header']): void {
    checkFields(request, ['RequestID', 'Origin']);
    const { RequestID, Origin, Pattern, Budget } = request;
    const { limits } = this.host;
    if (typeof Pattern !== 'string' || Pattern.length > COURSE_LIMITS.patternLength)
      return limits.reached('patternLength', 'dropped a search request whose pattern is missing or too long');
    const start = processorTime();
    const deadline = start + this.searchTime.available;
    if (deadline <= start) return limits.reached('searchMsPerSecond', 'too busy searching; dropped a search request');
    try {
      if (Budget > 1 && !this.isDuplicate(RequestID)) {
        if (Budget > COURSE_LIMITS.searchBudget)
          limits.reached('searchBudget', 'reduced the budget of a search request');
        const others = this.host.neighbors.filter((node) => node !== RelayedBy && node !== Source);
        this.forward({ RequestID, Origin, Pattern, Budget: Math.min(Budget, COURSE_LIMITS.searchBudget) - 1 }, others);
      }
      for (const Responses of splitIntoBatches(this.findResponses(Pattern, deadline)))
        this.host.unicast(Origin, { Type: 'searchreply', Payload: { RequestID, Responses } }, Source);
    } finally {
      this.searchTime.spend(processorTime() - start);
    }
  }

  /** Returns the files to list in response to a remote search. An invalid or oversized pattern matches no files. */
  private findResponses(pattern: string, deadline: number): readonly FoundFile[] {
    let expression: RE2JS;
    try {
      expression = compile(pattern);
    } catch {
      this.host.limits.reached('patternSize', 'did not search for a pattern that is invalid or too large');
      return [];
    }
    const files: FoundFile[] = [];
    let characters = 0;
    for (const name of this.findLocalNames(expression, deadline)) {
      const file = this.describe(name);
      characters += JSON.stringify(file).length;
      if (characters > COURSE_LIMITS.searchResponseChars) {
        this.host.limits.reached('searchResponseChars', 'too many files match a search; sent a partial reply');
        break;
      }
      files.push(file);
    }
    return files;
  }

  private handleSearchReply({ RequestID, Responses }: Payload, source: string): void {
    const { limits } = this.host;
    const remaining = this.searches.get(RequestID);
    if (remaining === undefined) return limits.reached('searches', 'ignored a reply to an unknown search');
    const listed = Responses ?? [];
    if (listed.length > remaining) limits.reached('searchMatches', 'a search found too many files; ignored the rest');
    const files = listed.slice(0, remaining);
    this.searches.set(RequestID, remaining - files.length);
    this.replies.emit(
      `search ${RequestID}`,
      files.filter((file) => this.learn(file, source)),
    );
  }

  /** Adds a file from a search reply to the naming store and the catalog. Returns false if the entry is invalid. */
  private learn({ Name, Metahash, Chunks }: FoundFile, source: string): boolean {
    const chunks = (Chunks ?? []).filter((key) => key !== null).map((key) => decodeBase64(key).toString());
    const keys = [Metahash, ...chunks];
    if (!isShortString(Name) || !keys.every(isShortString)) {
      this.host.limits.reached('fieldLength', 'ignored a search result whose name or key is missing or too long');
      return false;
    }
    if (!this.names.has(Name) && this.names.size >= COURSE_LIMITS.names)
      this.host.limits.reached('names', 'the naming store is full; did not store the name of a search result');
    else if (this.names.isValidKey(Name) && this.resolve(Name) !== Metahash) this.tag(Name, Metahash);
    for (const key of keys) this.addToCatalog(key, source);
    return true;
  }

  /**
   * Yields the names of the local files that match `expression`, until `deadline` on the clock of `processorTime`. A
   * file counts as local if this node has its metafile.
   */
  private *findLocalNames(expression: RE2JS, deadline = Number.POSITIVE_INFINITY): Generator<string, void> {
    for (const name of this.names.keys()) {
      if (!this.blobs.has(this.resolve(name))) continue;
      if (expression.matcher(name).find()) yield name;
      if (processorTime() > deadline)
        return this.host.limits.reached('searchMsPerSecond', 'a search took too long; sent a partial reply');
    }
  }

  /** Returns the search reply entry for a local file. */
  private describe(Name: string): FoundFile {
    const Metahash = this.resolve(Name);
    const keys = parseMetafile(this.blobs.get(Metahash) as Buffer);
    return {
      Name,
      Metahash,
      Chunks: keys.map((key) => (this.blobs.has(key) ? Buffer.from(key).toString('base64') : null)),
    };
  }
}

/** Splits a list of files into batches that each fit in one datagram. An empty list yields one empty batch. */
function splitIntoBatches(files: readonly FoundFile[]): readonly (readonly FoundFile[])[] {
  if (files.length < 2 || JSON.stringify(files).length <= MAX_SEARCH_REPLY_CHARS) return [files];
  const half = files.length >> 1;
  return [...splitIntoBatches(files.slice(0, half)), ...splitIntoBatches(files.slice(half))];
}

/** Decodes a byte field. The type check matters because `Buffer.from({ length })` allocates `length` bytes. */
function decodeBase64(text: unknown): Buffer {
  if (typeof text !== 'string') throw invalidRequest('Value and Chunks must contain base64 strings');
  return Buffer.from(text, 'base64');
}

/** Returns the CPU time of this process, in milliseconds. Elapsed time would cut searches short on a busy machine. */
function processorTime(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

/**
 * Returns the metahash as defined in 2021 and 2022, which is the hash of the concatenated binary chunk hashes. Returns
 * undefined if the block contains anything but chunk hashes, because the metahash would not cover that data.
 */
function hashMetafile2021(block: Uint8Array): string | undefined {
  const keys = parseMetafile(block);
  return keys.every((key) => /^[\da-f]{64}$/.test(key)) ? sha256Hex(Buffer.from(keys.join(''), 'hex')) : undefined;
}

function parseMetafile(metafile: Uint8Array): readonly string[] {
  const keys = Buffer.from(metafile).toString().split('\n');
  return keys.filter((key) => key !== '');
}

function hasAllChunks({ Chunks }: FoundFile): boolean {
  return Chunks?.every((key) => key !== null) === true;
}

/** Compiles a regular expression in RE2 syntax. Throws INVALID_REQUEST if the pattern is invalid or too large. */
function compile(pattern: string): RE2JS {
  const { patternLength, patternSize } = COURSE_LIMITS;
  if (pattern.length > patternLength || estimateExpandedSize(pattern) > patternSize)
    throw invalidRequest(
      `pattern too large: use at most ${patternLength} characters, or ${patternSize} after repetitions such as {100} are expanded`,
    );
  try {
    return RE2JS.compile(pattern);
  } catch {
    throw invalidRequest(`invalid pattern "${pattern}": must be a regular expression in Go (RE2) syntax`);
  }
}

/**
 * Returns an upper estimate of a pattern's length after its counted repetitions are expanded. Matching takes linear
 * time, but compiling expands the repetitions, so the size must be checked first. A repetition that may apply to a
 * group is assumed to repeat the whole pattern.
 */
function estimateExpandedSize(pattern: string): number {
  let size = pattern.length;
  let factor = 1;
  for (const [, group, min, max] of pattern.matchAll(/(\)|\\E)?\{(\d+)(?:,(\d*))?\}/g)) {
    const count = Math.max(1, Number(min), Number(max ?? 0));
    if (group === undefined) size += count;
    else factor *= count;
  }
  return size * factor;
}

/** Maximum length of a file name on common file systems, in bytes. */
const MAX_FILE_NAME_BYTES = 255;

/**
 * An in-memory key-value store. If a directory is configured, the store also persists each entry as a file and loads
 * the existing files at startup.
 */
class Store extends Map<string, Buffer> {
  private readonly directory: string | undefined;

  constructor(parent: string | undefined, name: string) {
    super();
    if (parent === undefined) return;
    const directory = join(parent, name);
    ensureDirectory(directory);
    for (const { name: file } of readdirSync(directory, { withFileTypes: true }).filter(
      (entry) => !entry.isDirectory(),
    )) {
      const key = file.replace(/%[0-7][\dA-F]/g, (code) => decodeURIComponent(code));
      this.set(key, readFileSync(join(directory, file)));
    }
    this.directory = directory;
  }

  /**
   * Returns whether `key` can be stored. A persistent store requires a nonempty key whose escaped form fits in a file
   * name.
   */
  isValidKey(key: string): boolean {
    return (
      this.directory === undefined || (key !== '' && Buffer.byteLength(escapeFileName(key)) <= MAX_FILE_NAME_BYTES)
    );
  }

  override set(key: string, value: Buffer): this {
    if (!this.isValidKey(key))
      throw invalidRequest(`invalid file name "${key}": must be between 1 and ${MAX_FILE_NAME_BYTES} bytes long`);
    if (this.directory !== undefined) writeFileSync(join(this.directory, escapeFileName(key)), value);
    return super.set(key, value);
  }
}

/**
 * Converts a key to a file name by percent-encoding unsafe characters. Keys can come from other nodes, so the result
 * must not escape the storage directory.
 */
function escapeFileName(key: string): string {
  const escaped = key.replace(/^\.+$|[/\\:?"<>|\0]|%(?=[0-7][\dA-F])/g, (found) =>
    encodeURIComponent(found).replaceAll('.', '%2E'),
  );
  return toLocalFileName(escaped);
}
