// Files among nodes of the course since 2021. A file is cut into chunks, and the metafile lists their keys; both lie in one store under their SHA-256. The
// catalog has the nodes from which each key can be had, and searches fill it.
import { createHash, randomUUID } from 'node:crypto';
import { EventEmitter, on, once } from 'node:events';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { RE2JS } from 're2js';
import { invalidRequest, PeersterError } from '../../core/protocol/errors.js';
import { ensureDirectory } from '../../node/storage/ensure-directory.js';
import { timeoutSignal } from '../../node/udp/system-clock.js';
import type { JsonMessage, JsonPacket } from '../../wire/json-packets.js';

/** Named as the flags of the course's program. */
export interface FileOptions {
  /** Where chunks and names are kept; unset: in memory. */
  readonly storagefolder?: string | undefined;
  /** Bytes. */
  readonly chunksize: number;
  /** A request without an answer goes out again after so many ms, `backoffretry` times, after `backofffactor` times the last wait each. */
  readonly backoffinitial: number;
  readonly backofffactor: number;
  readonly backoffretry: number;
}

/** The node that shares the files. */
interface Host {
  readonly address: string;
  readonly neighbors: readonly string[];
  /** `nextHop`: that of its table, unless told otherwise. Throws NO_ROUTE. */
  unicast(destination: string, message: JsonMessage, nextHop?: string): void;
}

/** What a node has of a file. */
interface FoundFile {
  readonly Name: string;
  readonly Metahash: string;
  /** For each chunk its key as bytes in base64; null: the node does not have it. */
  readonly Chunks: readonly (string | null)[] | null;
}

/** The four messages about files: each has some of these. */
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

/** A request that comes again so soon is a copy that the network has made, ms. */
const COPY_TIME = 500;
/** Chunks of a file: an answer to a search has 91 bytes for each. */
const MOST_CHUNKS = 650;
/** Characters of the files that one answer names: it must fit a datagram with what is around them. */
const MOST_BYTES = 60_000;

export class JsonFiles {
  /** The nodes that have a key. */
  readonly catalog = new Map<string, Set<string>>();
  private readonly blobs: Store;
  private readonly names: Store;
  /** Has an event for each answer: by the id of a search, and by the key and the node of a download, whose repetitions have other ids. */
  private readonly answers = new EventEmitter().setMaxListeners(0);
  /** Ids of requests that came in the last COPY_TIME. */
  private readonly recent = new Set<string>();

  constructor(
    private readonly host: Host,
    private readonly options: FileOptions,
  ) {
    this.blobs = new Store(options.storagefolder, 'blob');
    this.names = new Store(options.storagefolder, 'naming');
  }

  /** Returns the metahash. Throws INVALID_REQUEST for a file that others could not get. */
  upload(bytes: Uint8Array): string {
    const { chunksize } = this.options;
    if (bytes.length > MOST_CHUNKS * chunksize)
      throw invalidRequest(
        `file too large: its chunk list does not fit in a datagram; start the node with --chunksize ${Math.ceil(bytes.length / MOST_CHUNKS)} or more`,
      );
    const keys: string[] = [];
    for (let at = 0; at < bytes.length; at += chunksize) keys.push(this.add(bytes.subarray(at, at + chunksize)));
    return this.add(Buffer.from(keys.join('\n')));
  }

  /** Throws UNKNOWN_FILE where no node gives a block. */
  async download(metahash: string): Promise<Uint8Array> {
    const chunks: Uint8Array[] = [];
    for (const key of keysIn(await this.fetch(metahash))) chunks.push(await this.fetch(key));
    return Buffer.concat(chunks);
  }

  /** Throws INVALID_REQUEST for a name that cannot be that of a file in the storage directory. */
  tag(name: string, metahash: string): void {
    this.names.set(name, Buffer.from(metahash));
  }

  /** The metahash; empty where the name is not known. */
  resolve(name: string): string {
    return this.names.get(name)?.toString() ?? '';
  }

  /** Notes that a node has a key. */
  note(key: string, node: string): void {
    if (node === this.host.address) return;
    this.catalog.set(key, (this.catalog.get(key) ?? new Set()).add(node));
  }

  /** The names that fit, here and among `budget` nodes, after `timeout` ms. Throws INVALID_REQUEST. */
  async searchAll(pattern: string, budget: number, timeout: number): Promise<readonly string[]> {
    const names = new Set(this.ownFiles(pattern).map(({ Name }) => Name));
    for await (const { Name } of this.search(pattern, budget, timeout)) names.add(Name);
    return [...names];
  }

  /**
   * A name that fits, of a file that one node has whole; empty where there is none. Up to `Retry` rounds, each of `timeout` ms: the first asks `Initial`
   * nodes, the next ones `Factor` times as many. Throws INVALID_REQUEST.
   */
  async searchFirst(pattern: string, { Initial, Factor, Retry }: SearchBudgets, timeout: number): Promise<string> {
    const own = this.ownFiles(pattern).find(isWhole);
    if (own !== undefined) return own.Name;
    for (let round = 0; round < Retry; round++)
      for await (const file of this.search(pattern, Initial * Factor ** round, timeout))
        if (isWhole(file)) return file.Name;
    return '';
  }

  process({ Header, Msg }: JsonPacket): void {
    const payload = Msg.Payload as unknown as Payload;
    if (Msg.Type === 'datarequest') this.answer(payload, Header.Source);
    if (Msg.Type === 'datareply')
      this.answers.emit(`${payload.Key} ${Header.Source}`, Buffer.from(payload.Value ?? '', 'base64'));
    if (Msg.Type === 'searchrequest') this.answerSearch(payload, Header);
    if (Msg.Type === 'searchreply') this.learn(payload, Header.Source);
  }

  private add(block: Uint8Array): string {
    const key = keyOf(block);
    this.blobs.set(key, Buffer.from(block));
    return key;
  }

  private async fetch(key: string): Promise<Uint8Array> {
    const held = this.blobs.get(key);
    if (held !== undefined) return held;
    const sources = [...(this.catalog.get(key) ?? [])];
    const source = sources[Math.floor(Math.random() * sources.length)];
    if (source === undefined)
      throw new PeersterError('UNKNOWN_FILE', `no node is known to have ${key}; search for the file first`);
    const block = await this.request(key, source).catch(() => undefined); // there is no route to it
    // The metahash of 2021 and 2022 is that of the hashes themselves, joined.
    if (block !== undefined && (keyOf(block) === key || keyOf(Buffer.from(keysIn(block).join(''), 'hex')) === key)) {
      this.blobs.set(key, block);
      return block;
    }
    this.catalog.get(key)?.delete(source);
    throw new PeersterError(
      'UNKNOWN_FILE',
      `cannot download ${key} from ${source}: ${block === undefined ? 'no response' : 'the node does not have the data'}`,
    );
  }

  /** Undefined: no answer came. Each repetition has an id of its own: many nodes answer an id only once. */
  private async request(Key: string, source: string): Promise<Buffer | undefined> {
    const { backoffinitial, backofffactor, backoffretry } = this.options;
    for (let attempt = 0; attempt <= backoffretry; attempt++) {
      this.host.unicast(source, { Type: 'datarequest', Payload: { RequestID: randomUUID(), Key } });
      const answer = once(this.answers, `${Key} ${source}`, {
        signal: timeoutSignal(backoffinitial * backofffactor ** attempt),
      });
      const [block] = (await answer.catch(() => [])) as Buffer[]; // the time is over
      if (block !== undefined) return block;
    }
    return undefined;
  }

  private answer({ RequestID, Key }: Payload, source: string): void {
    if (this.isCopy(RequestID)) return;
    const Value = this.blobs.get(Key)?.toString('base64') ?? null;
    try {
      this.host.unicast(source, { Type: 'datareply', Payload: { RequestID, Key, Value } });
    } catch {
      // Whoever has no way back sends nothing.
    }
  }

  private isCopy(id: string): boolean {
    if (this.recent.has(id)) return true;
    this.recent.add(id);
    setTimeout(() => this.recent.delete(id), COPY_TIME).unref();
    return false;
  }

  /** The files of all answers, until `timeout` is over. */
  private async *search(Pattern: string, Budget: number, timeout: number): AsyncGenerator<FoundFile, void> {
    const RequestID = randomUUID();
    const answers = on(this.answers, `search ${RequestID}`, { signal: timeoutSignal(timeout) });
    this.forward({ RequestID, Origin: this.host.address, Pattern, Budget }, this.host.neighbors);
    try {
      for await (const [files] of answers) yield* files as readonly FoundFile[];
    } catch {
      // The time is over.
    }
  }

  /** Splits the budget of a request as evenly as possible; what is left over goes to random neighbors. */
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

  /** A request that has come back on a circle is not passed on again. It may have the id of an earlier round, which was seconds ago. */
  private answerSearch(request: Payload, { Source, RelayedBy }: JsonPacket['Header']): void {
    const others = this.host.neighbors.filter((node) => node !== RelayedBy && node !== Source);
    const { RequestID, Origin, Pattern, Budget } = request;
    if (Budget > 1 && !this.isCopy(RequestID)) this.forward({ ...request, Budget: Budget - 1 }, others);
    for (const Responses of inDatagrams(compile(Pattern) === undefined ? [] : this.ownFiles(Pattern)))
      this.host.unicast(Origin, { Type: 'searchreply', Payload: { RequestID, Responses } }, Source);
  }

  private learn({ RequestID, Responses }: Payload, source: string): void {
    for (const { Name, Metahash, Chunks } of Responses ?? []) {
      if (!this.names.takes(Name)) continue;
      this.tag(Name, Metahash);
      this.note(Metahash, source);
      for (const key of Chunks ?? []) if (key !== null) this.note(Buffer.from(key, 'base64').toString(), source);
    }
    this.answers.emit(`search ${RequestID}`, Responses ?? []);
  }

  /** The files of which this node has the metafile, and whose name fits. Throws INVALID_REQUEST. */
  private ownFiles(pattern: string): readonly FoundFile[] {
    const expression = compile(pattern);
    if (expression === undefined)
      throw invalidRequest(`invalid pattern "${pattern}": must be a regular expression in Go (RE2) syntax`);
    return [...this.names.keys()].flatMap((Name) => {
      const Metahash = this.resolve(Name);
      const metafile = expression.matcher(Name).find() ? this.blobs.get(Metahash) : undefined;
      if (metafile === undefined) return [];
      return {
        Name,
        Metahash,
        Chunks: keysIn(metafile).map((key) => (this.blobs.has(key) ? Buffer.from(key).toString('base64') : null)),
      };
    });
  }
}

/** Files in as many lists as it takes datagrams; an empty one for none. */
function inDatagrams(files: readonly FoundFile[]): readonly (readonly FoundFile[])[] {
  if (files.length < 2 || JSON.stringify(files).length <= MOST_BYTES) return [files];
  const half = files.length >> 1;
  return [...inDatagrams(files.slice(0, half)), ...inDatagrams(files.slice(half))];
}

function keyOf(block: Uint8Array): string {
  return createHash('sha256').update(block).digest('hex');
}

function keysIn(metafile: Uint8Array): readonly string[] {
  const keys = Buffer.from(metafile).toString().split('\n');
  return keys.filter((key) => key !== '');
}

function isWhole({ Chunks }: FoundFile): boolean {
  return Chunks?.every((key) => key !== null) === true;
}

/** Undefined for what is no pattern. */
function compile(pattern: string): RE2JS | undefined {
  try {
    return RE2JS.compile(pattern);
  } catch {
    return undefined;
  }
}

/** Bytes that file systems take. */
const LONGEST_FILE_NAME = 255;

/** Values by key, in memory and, where there is a directory for them, as files there. */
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

  /** Whether a key can be the name of a file where this is a directory. */
  takes(key: string): boolean {
    return this.directory === undefined || (key !== '' && Buffer.byteLength(fileNameOf(key)) <= LONGEST_FILE_NAME);
  }

  override set(key: string, value: Buffer): this {
    if (!this.takes(key))
      throw invalidRequest(`invalid file name "${key}": must be between 1 and ${LONGEST_FILE_NAME} bytes long`);
    if (this.directory !== undefined) writeFileSync(join(this.directory, fileNameOf(key)), value);
    return super.set(key, value);
  }
}

/** What no system takes in a name is %XX there. A name may come from another node: it must not lead out of the directory. */
function fileNameOf(key: string): string {
  return key.replace(/^\.+$|[/\\:?"<>|\0]|%(?=[0-7][\dA-F])/g, (found) =>
    encodeURIComponent(found).replaceAll('.', '%2E'),
  );
}
