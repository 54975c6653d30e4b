// Exposes running file searches and downloads as async generators, which the streaming RPCs and the library API
// consume.

import type { Download } from '../../core/files/download.js';
import { PeersterError } from '../../core/protocol/errors.js';
import type { EventKind, Match } from '../../core/protocol/events.js';
import { utf8Length } from '../../core/protocol/utf8.js';
import type { Search } from '../../core/search/searches.js';
import type { NodeClock } from '../../system/system-clock.js';
import { quoteInput } from '../../text/format.js';
import { checkInputLimit } from '../../text/input-limits.js';
import type { ChangeNotifier } from './change-notifier.js';
import type { NodeControl } from './node-control.js';

/** Starts a download, or adds sources to a running one. Throws the errors of `FileSharing.download`. */
export function startDownload(control: NodeControl, metahash: string, name: string, from: readonly string[]): Download {
  checkInputLimit('downloadSources', from.length, 'the list of sources');
  for (const source of from) checkInputLimit('nodeName', utf8Length(source), `the source ${quoteInput(source)}`);
  return control.command(({ files, routes }) => {
    const added = routes.resolveDestinations(from);
    const running = [...files.running].find(({ spec }) => spec.metahash === metahash.toLowerCase());
    const known = running?.scheduler.sources.map((source) => source.name) ?? [];
    const all = new Set([...known, ...added]);
    // Searches can find more sources than a caller may name. A call that adds none only follows the download.
    if (all.size > known.length) checkInputLimit('downloadSources', all.size, 'the total number of sources');
    return files.download(metahash, name, added);
  });
}

const SEARCH_EVENTS: ReadonlySet<EventKind> = new Set<EventKind>(['found', 'search-ended']);

/** Yields the matches of a search until the search ends or `signal` is aborted. Throws CLOSED if the node closes. */
export async function* followSearch(
  control: Pick<NodeControl, 'onEvent' | 'clock'>,
  notifier: ChangeNotifier,
  search: Search,
  signal: AbortSignal | undefined,
): AsyncGenerator<Match, void> {
  const waiter = notifier.register(signal);
  const unsubscribe = control.onEvent(SEARCH_EVENTS, () => waiter.wake());
  const endWait = control.clock.beginWait();
  try {
    for (let yielded = 0; signal?.aborted !== true; await waiter.wait()) {
      notifier.checkOpen();
      for (; yielded < search.matches.length; yielded++) yield search.matches[yielded] as Match;
      if (search.endReason !== undefined) return;
    }
  } finally {
    endWait();
    unsubscribe();
    notifier.unregister(waiter);
  }
}

/** A snapshot of a download's progress. */
export interface TransferProgress {
  readonly storedChunkCount: number;
  /** Total number of chunks in the file, or 0 if the number is not known yet. */
  readonly chunkCount: number;
  readonly receivedBytes: number;
  /** Download rate since the previous snapshot, in bytes per second. */
  readonly rate: number;
  /**
   * The nodes that the file is downloaded from, with the number of blocks received from each node. A source is
   * unresponsive if it has not replied to its most recent requests.
   */
  readonly sources: readonly { readonly name: string; readonly blocks: number; readonly unresponsive: boolean }[];
}

/** Interval between progress reports for a download. */
const PROGRESS_INTERVAL_MS = 250;
const END_EVENTS: ReadonlySet<EventKind> = new Set<EventKind>(['reconstructed', 'download-failed']);

/**
 * Yields the progress of a download periodically until the download ends or `signal` is aborted. A slow reader can miss
 * the final state. Throws CLOSED if the node closes.
 */
export async function* followDownload(
  control: Pick<NodeControl, 'onEvent' | 'clock' | 'files'>,
  notifier: ChangeNotifier,
  download: Download,
  signal: AbortSignal | undefined,
): AsyncGenerator<TransferProgress, void> {
  const { clock } = control;
  const waiter = notifier.register(signal);
  const unsubscribe = control.onEvent(END_EVENTS, () => waiter.wake());
  const meter = new ProgressMeter(download, clock);
  let cancelTimer = clock.after(PROGRESS_INTERVAL_MS, () => waiter.wake());
  const endWait = clock.beginWait();
  try {
    while (signal?.aborted !== true) {
      notifier.checkOpen();
      // A crash after the caller has seen the result must not bring back the file that the download has replaced.
      if (download.hasEnded) return await control.files.saveList?.();
      await waiter.wait();
      const progress = meter.read();
      if (progress === undefined) continue;
      yield progress;
      cancelTimer();
      cancelTimer = clock.after(PROGRESS_INTERVAL_MS, () => waiter.wake());
    }
  } finally {
    endWait();
    cancelTimer();
    unsubscribe();
    notifier.unregister(waiter);
  }
}

/**
 * Cancels a download and keeps the chunks received so far. Throws UNKNOWN_FILE if no download is running for the
 * metahash.
 */
export function cancelDownload(control: Pick<NodeControl, 'command'>, metahash: string): void {
  if (control.command(({ files }) => files.cancel(metahash))) return;
  throw new PeersterError('UNKNOWN_FILE', 'no download is in progress for this metahash');
}

/** Measures a download's progress, and the transfer rate between consecutive readings. */
class ProgressMeter {
  private lastReadAt: number;
  private lastBytes: number;

  constructor(
    private readonly download: Download,
    private readonly clock: NodeClock,
  ) {
    this.lastReadAt = clock.now();
    this.lastBytes = download.receivedBytes;
  }

  /**
   * Returns the current progress, or undefined if the download is still running and the previous reading is too recent.
   */
  read(): TransferProgress | undefined {
    const { download } = this;
    const elapsed = this.clock.now() - this.lastReadAt;
    if (elapsed < PROGRESS_INTERVAL_MS / 2 && !download.hasEnded) return undefined;
    const rate = ((download.receivedBytes - this.lastBytes) * 1_000) / Math.max(elapsed, 1);
    this.lastReadAt += elapsed;
    this.lastBytes = download.receivedBytes;
    return {
      storedChunkCount: download.file?.storedChunkCount ?? 0,
      chunkCount: download.chunkCount ?? 0,
      receivedBytes: download.receivedBytes,
      rate,
      sources: download.scheduler.sources.map(({ name, blocksReceived, isUnresponsive }) => ({
        name,
        blocks: blocksReceived,
        unresponsive: isUnresponsive,
      })),
    };
  }
}
