import type { Client } from '@connectrpc/connect';
import { type ReadonlySignal, type Signal, signal } from '@preact/signals';
import { formatBytes } from '../../core/format.js';
import { LIMITS } from '../../core/protocol/limits.js';
import {
  type DownloadProgress,
  type NodeFile,
  type NodeService,
  SearchEndReason,
  type SearchFilesResponse,
  type SearchMatch,
} from '../../gen/web/peerster/v1/node_pb.js';
import { describeError, type FileTransfer, isLost, type NodeName } from '../api/api.js';
import { wait } from '../ui/browser.js';

/** ms after which a download is asked for again where the connection was lost. */
const RETRY = 1_000;

/** A file to get. */
interface Download {
  readonly metahash: string;
  /** To save it under. */
  readonly name: string;
  /** Names of the nodes to ask; none: whoever a search has found. */
  readonly sources: readonly string[];
}

/** `waiting`: the node is at it, but the page does not follow it yet. */
type DownloadState =
  | { readonly kind: 'waiting' }
  | { readonly kind: 'running'; readonly progress: DownloadProgress | undefined }
  | { readonly kind: 'stopped'; readonly why: string };

export interface FollowedDownload extends Download {
  readonly state: ReadonlySignal<DownloadState>;
}

interface DownloadEntry extends FollowedDownload {
  readonly state: Signal<DownloadState>;
}

type FileClient = Pick<Client<typeof NodeService>, 'downloadFile' | 'cancelDownload'>;

/**
 * The downloads that this page follows. The node works at all of them at once, whether somebody follows them or not; the page follows one after
 * another, because a browser has few connections to a server.
 */
export class Downloads {
  private readonly entries = signal<readonly DownloadEntry[]>([]);
  private isFollowing = false;

  constructor(
    private readonly client: FileClient,
    private readonly stop: AbortSignal,
  ) {}

  /** Those that are not done, in the order in which they were asked for. */
  get all(): ReadonlySignal<readonly FollowedDownload[]> {
    return this.entries;
  }

  /** Starts a download, or goes on with one that has stopped. */
  start({ metahash, name, sources }: Download): void {
    const known = this.entries.value.find((entry) => entry.metahash === metahash);
    if (known !== undefined && known.state.value.kind !== 'stopped') return;
    const entry = { metahash, name, sources, state: signal<DownloadState>({ kind: 'waiting' }) };
    this.entries.value = [...this.entries.value.filter((other) => other !== known), entry];
    if (this.isFollowing) void this.begin(entry);
    else void this.followAll();
  }

  /** Ends a download. Its chunks are kept, so that it can go on. */
  async cancel({ metahash }: Download): Promise<void> {
    await this.client.cancelDownload({ metahash });
    const entry = this.entries.value.find((other) => other.metahash === metahash);
    if (entry?.state.value.kind === 'waiting') entry.state.value = { kind: 'stopped', why: 'canceled' };
  }

  /** Shows a download that has stopped no longer. */
  forget({ metahash }: Download): void {
    this.entries.value = this.entries.value.filter((entry) => entry.metahash !== metahash);
  }

  /** Starts a download at the node without following it. */
  private async begin(entry: DownloadEntry): Promise<void> {
    const call = new AbortController();
    try {
      for await (const _started of this.client.downloadFile(toRequest(entry), { signal: call.signal })) break;
    } catch (error) {
      if (!isLost(error)) entry.state.value = { kind: 'stopped', why: describeError(error) };
    } finally {
      call.abort();
    }
  }

  private async followAll(): Promise<void> {
    this.isFollowing = true;
    for (let next = this.nextWaiting; next !== undefined && !this.stop.aborted; next = this.nextWaiting)
      await this.follow(next);
    this.isFollowing = false;
  }

  private get nextWaiting(): DownloadEntry | undefined {
    return this.entries.value.find(({ state }) => state.value.kind === 'waiting');
  }

  /** Follows a download to its end, over lost connections too: the same call again goes on with it. */
  private async follow(entry: DownloadEntry): Promise<void> {
    entry.state.value = { kind: 'running', progress: undefined };
    while (!this.stop.aborted) {
      try {
        for await (const { event } of this.client.downloadFile(toRequest(entry), { signal: this.stop })) {
          if (event.case === 'progress') entry.state.value = { kind: 'running', progress: event.value };
          if (event.case === 'file') return this.forget(entry);
        }
      } catch (error) {
        if (!isLost(error)) return void (entry.state.value = { kind: 'stopped', why: describeError(error) });
      }
      await wait(RETRY);
    }
  }
}

function toRequest({ metahash, name, sources }: Download) {
  return { metahash, name, sources: [...sources] };
}

type UploadState =
  | { readonly kind: 'waiting' }
  | { readonly kind: 'running'; readonly share: number }
  | { readonly kind: 'failed'; readonly why: string };

/** A file of the user on its way to the node. */
export interface Upload {
  readonly file: File;
  readonly state: ReadonlySignal<UploadState>;
}

interface UploadEntry extends Upload {
  readonly state: Signal<UploadState>;
  readonly stop: AbortController;
}

/** Files that the user shares, one after another. What was shared is in the node's own list. */
export class Uploads {
  /** Files that were shared so far. */
  readonly shared = signal(0);
  private readonly entries = signal<readonly UploadEntry[]>([]);
  private isRunning = false;

  constructor(
    private readonly files: Pick<FileTransfer, 'upload'>,
    private readonly node: NodeName | undefined,
  ) {}

  /** Those that are not done. */
  get all(): ReadonlySignal<readonly Upload[]> {
    return this.entries;
  }

  /** `names`: of the files that the node has. None is replaced: another one of the same name is shared as `notes (2).txt`. */
  add(files: Iterable<File>, names: ReadonlySet<string>): void {
    const taken = new Set(names);
    const added = Array.from(files, (given) => {
      const name = freeName(given.name, taken);
      taken.add(name);
      const file = name === given.name ? given : new File([given], name, { type: given.type });
      return { file, state: signal(firstState(file)), stop: new AbortController() };
    });
    this.entries.value = [...this.entries.value, ...added];
    void this.run();
  }

  /** Ends an upload, or shows one no longer that has failed. */
  remove(upload: Upload): void {
    this.entries.value.find((entry) => entry === upload)?.stop.abort();
    this.replace(upload, undefined);
  }

  private async run(): Promise<void> {
    if (this.isRunning) return;
    this.isRunning = true;
    for (let next = this.nextWaiting; next !== undefined; next = this.nextWaiting) await this.send(next);
    this.isRunning = false;
  }

  private get nextWaiting(): UploadEntry | undefined {
    return this.entries.value.find(({ state }) => state.value.kind === 'waiting');
  }

  private async send(entry: UploadEntry): Promise<void> {
    const onProgress = (share: number): void => void (entry.state.value = { kind: 'running', share });
    onProgress(0);
    try {
      await this.files.upload(entry.file, this.node, onProgress, entry.stop.signal);
      this.replace(entry, undefined);
      this.shared.value++;
    } catch (error) {
      entry.state.value = { kind: 'failed', why: describeError(error) };
    }
  }

  private replace(upload: Upload, next: UploadEntry | undefined): void {
    this.entries.value = this.entries.value.flatMap((entry) => (entry === upload ? (next ?? []) : entry));
  }
}

function firstState({ size }: File): UploadState {
  if (size > LIMITS.fileBytes)
    return {
      kind: 'failed',
      why: `file size ${formatBytes(size)} exceeds the limit of ${formatBytes(LIMITS.fileBytes)}; split it into smaller files`,
    };
  return { kind: 'waiting' };
}

/** A file of the node, or one that it is getting, as a row of the list. */
export interface FileRow {
  readonly name: string;
  readonly metahash: string;
  /** Bytes; 0: not known yet. */
  readonly size: number;
  readonly storedChunkCount: number;
  /** 0: not known yet. */
  readonly chunkCount: number;
  /** Of this page; undefined where there is none. */
  readonly download: FollowedDownload | undefined;
}

/** Whether the node has all of it. */
export function isComplete({
  storedChunkCount,
  chunkCount,
}: Pick<FileRow, 'storedChunkCount' | 'chunkCount'>): boolean {
  return chunkCount > 0 && storedChunkCount === chunkCount;
}

/** What the node has, each with its download, and downloads of which nothing has come yet. The newest first. */
export function toFileRows(files: readonly NodeFile[], downloads: readonly FollowedDownload[]): readonly FileRow[] {
  const find = (file: NodeFile): FollowedDownload | undefined =>
    downloads.find(({ metahash, name }) => metahash === file.metahash && name === file.name);
  const present = files.map((file) => ({
    name: file.name,
    metahash: file.metahash,
    size: Number(file.sizeBytes),
    storedChunkCount: Number(file.storedChunkCount),
    chunkCount: Number(file.chunkCount),
    download: find(file),
  }));
  const shown = new Set(present.map(({ download }) => download));
  const coming = downloads.filter((download) => !shown.has(download));
  const absent = coming.map((download) => ({
    name: download.name,
    metahash: download.metahash,
    size: 0,
    storedChunkCount: 0,
    chunkCount: 0,
    download,
  }));
  return [...present, ...absent].toReversed();
}

/** ms after which a search is asked for again where the connection was lost. */
const SEARCH_RETRY = 1_000;
/** ms after the end of a search for the answers that come late. */
const LATE = 2_000;

const ENDS: Readonly<Record<SearchEndReason, string>> = {
  [SearchEndReason.UNSPECIFIED]: 'ended',
  [SearchEndReason.FOUND]: 'finished',
  [SearchEndReason.EXHAUSTED]: 'ended: no more nodes responded',
  [SearchEndReason.CANCELED]: 'stopped',
};

/** A search for files of other nodes, with what it has found so far. */
export class FileSearch {
  readonly files: Signal<readonly FoundFile[]> = signal([]);
  /** How it ended; undefined while it goes on. */
  readonly end: Signal<string | undefined> = signal(undefined);
  private id = 0;
  private readonly left = new AbortController();

  /** `budget`: how many nodes it may reach; 0: more and more, until enough is found. */
  constructor(
    private readonly client: Pick<Client<typeof NodeService>, 'searchFiles' | 'cancelSearch'>,
    readonly keywords: readonly string[],
    private readonly budget: number,
  ) {}

  /** Follows the search to its end, over lost connections too, and looks once more for late answers. */
  async run(): Promise<void> {
    while (this.end.value === undefined && !this.left.signal.aborted) {
      try {
        await this.read();
      } catch (error) {
        if (!isLost(error)) this.end.value = `failed: ${describeError(error)}`;
        else await wait(SEARCH_RETRY);
      }
    }
    await wait(LATE);
    if (this.id > 0 && !this.left.signal.aborted) await this.read().catch(() => {}); // what was found stays
  }

  async cancel(): Promise<void> {
    await this.client.cancelSearch({ searchId: this.id });
  }

  /** Follows it no longer; the node may go on. */
  leave(): void {
    this.left.abort();
  }

  /** Reads all matches from the first one on. */
  private async read(): Promise<void> {
    const request = { keywords: [...this.keywords], budget: BigInt(this.budget), searchId: this.id };
    for await (const { event } of this.client.searchFiles(request, { signal: this.left.signal })) this.take(event);
  }

  private take(event: SearchFilesResponse['event']): void {
    if (event.case === 'started') this.id = event.value.searchId;
    else if (event.case === 'found') this.files.value = addMatch(this.files.value, event.value);
    else if (event.case === 'ended') this.end.value = ENDS[event.value.reason];
  }
}

/** The keywords in what the user wrote: separated by blanks or commas. */
export function readKeywords(text: string): readonly string[] {
  return text.split(/[\s,]+/).filter((keyword) => keyword !== '');
}

/** A node that has a file, or some chunks of it. */
interface Holder {
  readonly node: string;
  /** Numbers, from 1. */
  readonly chunks: readonly number[];
}

/** A file that a search has found, at one node or several. */
export interface FoundFile {
  readonly metahash: string;
  /** As the first node calls it. */
  readonly name: string;
  readonly chunkCount: number;
  readonly holders: readonly Holder[];
}

/** The files with a match added. A newer match of a node takes the place of its older one. */
export function addMatch(
  files: readonly FoundFile[],
  { fileName, metahash, node, chunks, chunkCount }: SearchMatch,
): readonly FoundFile[] {
  const holder = { node, chunks };
  const known = files.find((file) => file.metahash === metahash);
  if (known === undefined)
    return [...files, { metahash, name: fileName, chunkCount: Number(chunkCount), holders: [holder] }];
  const isKnown = known.holders.some((other) => other.node === node);
  const holders = isKnown
    ? known.holders.map((other) => (other.node === node ? holder : other))
    : [...known.holders, holder];
  return files.map((file) => (file === known ? { ...known, holders } : file));
}

/** Who has how much of it. */
export function describeHolders({ holders, chunkCount }: FoundFile): string {
  const whole = holders.filter(({ chunks }) => chunks.length === chunkCount).map(({ node }) => node);
  const parts = holders
    .filter(({ chunks }) => chunks.length < chunkCount)
    .map(({ node, chunks }) => `${chunks.length} of ${chunkCount} chunks on ${node}`);
  return [...(whole.length > 0 ? [`complete on ${whole.join(', ')}`] : []), ...parts].join('; ');
}

/** Whether the nodes have all of it together. */
export function isAvailable({ holders, chunkCount }: FoundFile): boolean {
  return new Set(holders.flatMap(({ chunks }) => chunks)).size >= chunkCount;
}

/** A name that no other file has: `notes.txt`, or `notes (2).txt`. */
export function freeName(name: string, taken: ReadonlySet<string>): string {
  const [, stem = name, ending = ''] = /^(.+?)(\.[^.]*)?$/s.exec(name) ?? [];
  for (let free = name, number = 2; ; number++) {
    if (!taken.has(free)) return free;
    free = `${stem} (${number})${ending}`;
  }
}
