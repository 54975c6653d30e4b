// State for the Files panel: download and upload queues, file searches, and the rows of the file table. Downloads and
// searches run on the node, so the UI can reattach to them after a lost connection.

import { type Client, Code, ConnectError } from '@connectrpc/connect';
import { type ReadonlySignal, type Signal, signal } from '@preact/signals';
import { LIMITS } from '../../core/protocol/limits.js';
import {
  type DownloadFileResponse,
  type DownloadProgress,
  type NodeFile,
  type NodeService,
  type RunningDownload,
  SearchEndReason,
  type SearchFilesResponse,
  type SearchMatch,
} from '../../gen/web/peerster/v1/node_pb.js';
import { formatBytes } from '../../text/format.js';
import { describeError, type FileTransfer, isConnectionError, type NodeRef } from '../api/api.js';
import { wait } from '../ui/browser.js';

/** Delay before reattaching to a download after a lost connection, in milliseconds. */
const DOWNLOAD_RETRY_DELAY_MS = 1_000;

/** Identifies an entry of a node's file list. */
type FileId = Pick<RunningDownload, 'name' | 'metahash'>;

/** The parameters of a file download. */
interface Download {
  readonly metahash: string;
  /** Name under which the node saves the file. */
  readonly name: string;
  /** Names of the nodes to download from. If empty, the node uses the sources found by searches. */
  readonly sources: readonly string[];
}

/**
 * State of a download. `waiting` means that the node is downloading the file but the UI is not yet streaming its
 * progress.
 */
type DownloadState =
  | { readonly kind: 'waiting' }
  | { readonly kind: 'running'; readonly progress: DownloadProgress | undefined }
  | { readonly kind: 'stopped'; readonly reason: string };

export interface TrackedDownload extends Download {
  readonly state: ReadonlySignal<DownloadState>;
}

interface DownloadEntry extends TrackedDownload {
  readonly state: Signal<DownloadState>;
}

type FileClient = Pick<Client<typeof NodeService>, 'downloadFile' | 'cancelDownload' | 'searchFiles'>;

/**
 * The downloads that were started from this page. The node runs all downloads concurrently, but the UI streams the
 * progress of only one at a time because browsers limit the connections per server.
 */
export class Downloads {
  private readonly entries = signal<readonly DownloadEntry[]>([]);
  private isWatching = false;

  constructor(
    private readonly client: FileClient,
    private readonly stop: AbortSignal,
  ) {}

  /** The unfinished downloads, in the order in which they were started. */
  get all(): ReadonlySignal<readonly TrackedDownload[]> {
    return this.entries;
  }

  /** Starts a download or resumes a stopped download. Does nothing if the download is already active. */
  start({ metahash, name, sources }: Download): void {
    const known = this.entries.value.find((entry) => entry.metahash === metahash);
    if (known !== undefined && known.state.value.kind !== 'stopped') return;
    const entry = { metahash, name, sources, state: signal<DownloadState>({ kind: 'waiting' }) };
    this.entries.value = [...this.entries.value.filter((other) => other !== known), entry];
    if (this.isWatching) void this.startInBackground(entry);
    else void this.watchAll();
  }

  /** Cancels a download. The node keeps the downloaded chunks so that the download can be resumed. */
  async cancel({ metahash }: FileId): Promise<void> {
    await this.client.cancelDownload({ metahash });
    const entry = this.entries.value.find((other) => other.metahash === metahash);
    if (entry?.state.value.kind === 'waiting') entry.state.value = { kind: 'stopped', reason: 'canceled' };
  }

  /** Removes a download from the list. */
  dismiss({ metahash }: Download): void {
    this.entries.value = this.entries.value.filter((entry) => entry.metahash !== metahash);
  }

  /** Starts a download on the node without streaming its progress. */
  private async startInBackground(entry: DownloadEntry): Promise<void> {
    const call = new AbortController();
    try {
      for await (const _started of this.request(entry, call.signal)) break;
    } catch (error) {
      if (!isConnectionError(error)) entry.state.value = { kind: 'stopped', reason: describeError(error) };
    } finally {
      call.abort();
    }
  }

  private async watchAll(): Promise<void> {
    this.isWatching = true;
    for (let next = this.nextWaiting; next !== undefined && !this.stop.aborted; next = this.nextWaiting)
      await this.watch(next);
    this.isWatching = false;
  }

  private get nextWaiting(): DownloadEntry | undefined {
    return this.entries.value.find(({ state }) => state.value.kind === 'waiting');
  }

  /**
   * Streams a download's progress until it ends. After a lost connection, repeating the call reattaches to the
   * download.
   */
  private async watch(entry: DownloadEntry): Promise<void> {
    entry.state.value = { kind: 'running', progress: undefined };
    while (!this.stop.aborted) {
      try {
        for await (const { event } of this.request(entry, this.stop)) {
          if (event.case === 'progress') entry.state.value = { kind: 'running', progress: event.value };
          if (event.case === 'file') return this.dismiss(entry);
        }
      } catch (error) {
        if (!isConnectionError(error))
          return void (entry.state.value = { kind: 'stopped', reason: describeError(error) });
      }
      await wait(DOWNLOAD_RETRY_DELAY_MS);
    }
  }

  /** Requests a download. If the node knows no source, for example after a restart, searches for one first. */
  private async *request(
    { metahash, name, sources }: Download,
    signal: AbortSignal,
  ): AsyncGenerator<DownloadFileResponse> {
    const download = () => this.client.downloadFile({ metahash, name, sources: [...sources] }, { signal });
    try {
      return yield* download();
    } catch (error) {
      if (ConnectError.from(error).code !== Code.NotFound) throw error;
    }
    const hasEnded = new AbortController();
    const search = this.client.searchFiles(
      { keywords: [metahash] },
      { signal: AbortSignal.any([signal, hasEnded.signal]) },
    );
    for await (const { event } of search) {
      if (event.case !== 'found') continue;
      hasEnded.abort(); // Frees the connection. The node continues the search, and adds the sources that it finds.
      return yield* download();
    }
    throw new ConnectError('a search found no node that has this file', Code.NotFound);
  }
}

type UploadState =
  | { readonly kind: 'waiting' }
  | { readonly kind: 'running'; readonly fraction: number }
  | { readonly kind: 'failed'; readonly reason: string };

/** A local file that is being uploaded to the node. */
export interface Upload {
  readonly file: File;
  readonly state: ReadonlySignal<UploadState>;
}

interface UploadEntry extends Upload {
  readonly state: Signal<UploadState>;
  readonly stop: AbortController;
}

/** A queue that uploads files one at a time. Finished uploads leave the queue and appear in the node's file list. */
export class Uploads {
  /** Number of uploads that have succeeded. */
  readonly completedCount = signal(0);
  private readonly entries = signal<readonly UploadEntry[]>([]);
  private isRunning = false;

  constructor(
    private readonly files: Pick<FileTransfer, 'upload'>,
    private readonly node: NodeRef | undefined,
  ) {}

  /** The queued, running and failed uploads. */
  get all(): ReadonlySignal<readonly Upload[]> {
    return this.entries;
  }

  /**
   * Queues files for upload. A file whose name is taken is renamed, for example to `notes (2).txt`.
   *
   * @param names Names of the node's existing files.
   */
  add(files: Iterable<File>, names: ReadonlySet<string>): void {
    const pending = this.entries.value.filter(({ state }) => state.value.kind !== 'failed');
    const taken = new Set([...names, ...pending.map(({ file }) => file.name)]);
    const added = Array.from(files, (original) => {
      const name = uniqueName(original.name, taken);
      taken.add(name);
      const file = name === original.name ? original : new File([original], name, { type: original.type });
      return { file, state: signal(initialUploadState(file)), stop: new AbortController() };
    });
    this.entries.value = [...this.entries.value, ...added];
    void this.run();
  }

  /** Cancels an upload, or dismisses a failed upload. */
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
    const onProgress = (fraction: number): void => void (entry.state.value = { kind: 'running', fraction });
    onProgress(0);
    try {
      await this.files.upload(entry.file, this.node, onProgress, entry.stop.signal);
      this.replace(entry, undefined);
      this.completedCount.value++;
    } catch (error) {
      entry.state.value = { kind: 'failed', reason: describeError(error) };
    }
  }

  private replace(upload: Upload, next: UploadEntry | undefined): void {
    this.entries.value = this.entries.value.flatMap((entry) => (entry === upload ? (next ?? []) : entry));
  }
}

function initialUploadState({ size }: File): UploadState {
  if (size > LIMITS.fileBytes)
    return {
      kind: 'failed',
      reason: `file size ${formatBytes(size)} exceeds the limit of ${formatBytes(LIMITS.fileBytes)}; split it into smaller files`,
    };
  return { kind: 'waiting' };
}

/** A row of the file table, representing a stored file or a download in progress. */
export interface FileRow {
  readonly name: string;
  readonly metahash: string;
  /** File size in bytes, or 0 if not yet known. */
  readonly size: number;
  readonly storedChunkCount: number;
  /** Total number of chunks, or 0 if not yet known. */
  readonly chunkCount: number;
  /** The download that this page started for the file, if any. */
  readonly download: TrackedDownload | undefined;
  /** Whether the node is downloading the file, also if another client has started the download. */
  readonly isDownloading: boolean;
}

/** Reports whether the node has all chunks of a file. */
export function isComplete({
  storedChunkCount,
  chunkCount,
}: Pick<FileRow, 'storedChunkCount' | 'chunkCount'>): boolean {
  return chunkCount > 0 && storedChunkCount === chunkCount;
}

/**
 * Merges the node's files with the downloads. Downloads without an entry among the files come first, followed by the
 * files from newest to oldest.
 *
 * @param tracked The downloads that this page has started.
 * @param running The downloads that the node reports.
 */
export function toFileRows(
  files: readonly NodeFile[],
  tracked: readonly TrackedDownload[],
  running: readonly FileId[] = [],
): readonly FileRow[] {
  const isSame = (a: FileId) => (b: FileId) => a.metahash === b.metahash && a.name === b.name;
  const listed: (FileId & Partial<NodeFile>)[] = [...files];
  for (const download of [...running, ...tracked]) if (!listed.some(isSame(download))) listed.push(download);
  return listed.toReversed().map((file) => {
    const download = tracked.find(isSame(file));
    return {
      name: file.name,
      metahash: file.metahash,
      size: Number(file.sizeBytes ?? 0),
      storedChunkCount: Number(file.storedChunkCount ?? 0),
      chunkCount: Number(file.chunkCount ?? 0),
      download,
      isDownloading: running.some(isSame(file)) || (download !== undefined && download.state.value.kind !== 'stopped'),
    };
  });
}

/** Delay before reattaching to a search after a lost connection, in milliseconds. */
const SEARCH_RETRY_DELAY_MS = 1_000;
/** Time to wait after a search ends before checking for late results, in milliseconds. */
const LATE_RESULTS_DELAY_MS = 2_000;

const END_REASON_LABELS: Readonly<Record<SearchEndReason, string>> = {
  [SearchEndReason.UNSPECIFIED]: 'ended',
  [SearchEndReason.FOUND]: 'finished',
  [SearchEndReason.EXHAUSTED]: 'ended: no more nodes responded',
  [SearchEndReason.CANCELED]: 'stopped',
};

/** A search for files on other nodes, with the results found so far. */
export class FileSearch {
  readonly files: Signal<readonly FoundFile[]> = signal([]);
  /** Description of how the search ended, or undefined while the search is running. */
  readonly end: Signal<string | undefined> = signal(undefined);
  private id = 0;
  private readonly detached = new AbortController();

  /** @param budget Maximum number of nodes to reach. If 0, the search expands until it finds enough files. */
  constructor(
    private readonly client: Pick<Client<typeof NodeService>, 'searchFiles' | 'cancelSearch'>,
    readonly keywords: readonly string[],
    private readonly budget: number,
  ) {}

  /** Streams results until the search ends, reconnecting if necessary, and then checks once more for late results. */
  async run(): Promise<void> {
    while (this.end.value === undefined && !this.detached.signal.aborted) {
      try {
        await this.read();
      } catch (error) {
        if (!isConnectionError(error)) this.end.value = `failed: ${describeError(error)}`;
        else await wait(SEARCH_RETRY_DELAY_MS);
      }
    }
    await wait(LATE_RESULTS_DELAY_MS);
    // Ignore a failure of this last request for late results, because the existing results remain valid.
    if (this.id > 0 && !this.detached.signal.aborted) await this.read().catch(() => {});
  }

  async cancel(): Promise<void> {
    await this.client.cancelSearch({ searchId: this.id });
  }

  /** Stops streaming results. The node may continue the search. */
  detach(): void {
    this.detached.abort();
  }

  /** Starts or reattaches to the search and reads all matches from the beginning. */
  private async read(): Promise<void> {
    const request = { keywords: [...this.keywords], budget: BigInt(this.budget), searchId: this.id };
    for await (const { event } of this.client.searchFiles(request, { signal: this.detached.signal }))
      this.handleEvent(event);
  }

  private handleEvent(event: SearchFilesResponse['event']): void {
    if (event.case === 'started') this.id = event.value.searchId;
    else if (event.case === 'found') this.files.value = addMatch(this.files.value, event.value);
    else if (event.case === 'ended') this.end.value = END_REASON_LABELS[event.value.reason];
  }
}

/** Splits a search query into keywords at whitespace and commas. */
export function parseKeywords(text: string): readonly string[] {
  return text.split(/[\s,]+/).filter((keyword) => keyword !== '');
}

/** A node that has some or all chunks of a file. */
interface FileSource {
  readonly node: string;
  /** Indexes of the chunks that the node has, starting at 1. */
  readonly chunks: readonly number[];
}

/** A file found by a search, with all nodes that reported it. */
export interface FoundFile {
  readonly metahash: string;
  /** The file name reported by the first node that responded. */
  readonly name: string;
  readonly chunkCount: number;
  readonly sources: readonly FileSource[];
}

/** Returns `files` with a search match merged in. A newer match from a node replaces that node's older match. */
export function addMatch(
  files: readonly FoundFile[],
  { fileName, metahash, node, chunks, chunkCount }: SearchMatch,
): readonly FoundFile[] {
  const source = { node, chunks };
  const known = files.find((file) => file.metahash === metahash);
  if (known === undefined)
    return [...files, { metahash, name: fileName, chunkCount: Number(chunkCount), sources: [source] }];
  const isKnown = known.sources.some((other) => other.node === node);
  const sources = isKnown
    ? known.sources.map((other) => (other.node === node ? source : other))
    : [...known.sources, source];
  return files.map((file) => (file === known ? { ...known, sources } : file));
}

/** Describes which nodes have the complete file and which have only some chunks. */
export function describeAvailability({ sources, chunkCount }: FoundFile): string {
  const whole = sources.filter(({ chunks }) => chunks.length === chunkCount).map(({ node }) => node);
  const parts = sources
    .filter(({ chunks }) => chunks.length < chunkCount)
    .map(({ node, chunks }) => `${chunks.length} of ${chunkCount} chunks on ${node}`);
  return [...(whole.length > 0 ? [`complete on ${whole.join(', ')}`] : []), ...parts].join('; ');
}

/** Reports whether every chunk of a file is available on at least one node. */
export function isAvailable({ sources, chunkCount }: FoundFile): boolean {
  return new Set(sources.flatMap(({ chunks }) => chunks)).size >= chunkCount;
}

/** Returns `name` if it is not taken, and otherwise a numbered variant such as `notes (2).txt`. */
export function uniqueName(name: string, taken: ReadonlySet<string>): string {
  const [, stem = name, extension = ''] = /^(.+?)(\.[^.]*)?$/s.exec(name) ?? [];
  for (let candidate = name, number = 2; ; number++) {
    if (!taken.has(candidate)) return candidate;
    candidate = `${stem} (${number})${extension}`;
  }
}
