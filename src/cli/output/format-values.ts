// Formatting helpers and the progress line that commands share. Tables are in table.ts.

import { fromTimestamp } from '../../../clients/typescript/src/durations.js';
import type { PortAccess } from '../../api/server/port-access.js';
import type { Timestamp } from '../../gen/google/protobuf/timestamp.js';
import { formatShellWord } from '../../testbed/scenario/programs/commands.js';
import { formatBytes, formatNumber } from '../../text/format.js';
import { toNetworkTime } from '../../text/network-time.js';
import type { Io } from '../io.js';

const BAR_LEVELS = '▁▂▃▄▅▆▇█';

/** Rounds a number to an integer and formats it with thousands separators, for example `12,345`. */
export function formatRounded(value: number): string {
  return formatNumber(Math.round(value));
}

/** Formats a duration in seconds with a suitable unit, for example `45 s`, `12 min` or `3 h 20 min`. */
export function formatMinutes(seconds: number): string {
  if (seconds < 99.5) return `${Math.round(seconds)} s`;
  const minutes = Math.round(seconds / 60);
  return minutes < 100 ? `${minutes} min` : `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
}

/** Formats a timestamp as an age. A virtual timestamp has no age in real time, so it is formatted as network time. */
export function formatAge(time: Timestamp | undefined): string {
  if (time === undefined) return 'never';
  const networkTime = toNetworkTime(fromTimestamp(time));
  if (networkTime !== undefined) return `at ${(networkTime / 1_000).toFixed(1)} s`;
  const seconds = (Date.now() - fromTimestamp(time)) / 1_000;
  return `${seconds < 99.5 ? `${Math.max(0, seconds).toFixed(1)} s` : formatMinutes(seconds)} ago`;
}

/** Formats a timestamp as HH:MM:SS.mmm in UTC. */
export function formatTimeOfDay(time: Timestamp | undefined): string {
  return time === undefined ? '-' : new Date(fromTimestamp(time)).toISOString().slice(11, 23);
}

/** Formats tags as `key=value,key=value` in ascending order of key, or as `-` if there are none. */
export function formatTags(tags: Readonly<Record<string, string>>): string {
  const pairs = Object.keys(tags)
    .sort()
    .map((key) => `${key}=${tags[key]}`);
  return pairs.join(',') || '-';
}

/** Formats fractions between 0 and 1 as a sparkline with one character per value. */
export function formatSparkline(fractions: readonly number[]): string {
  return fractions
    .map((value) => BAR_LEVELS[Math.min(BAR_LEVELS.length - 1, Math.floor(value * BAR_LEVELS.length))])
    .join('');
}

/**
 * Prints a table. If there are no rows, prints `hint` to standard error instead, so that scripts receive empty output.
 */
export async function printList(
  headings: readonly string[],
  rows: readonly (readonly string[])[],
  hint: string,
  io: Pick<Io, 'out' | 'err'>,
): Promise<void> {
  if (rows.length === 0) return io.err(`${hint}\n`);
  // Loaded on demand, so that commands without a table, such as `peerster send`, do not load string-width.
  const { formatTable } = await import('./table.js');
  io.out(formatTable(headings, rows));
}

/** Formats an API message as one line of proto3 JSON. */
export function formatJsonMessage<Message>(type: { toJSON(message: Message): unknown }, message: Message): string {
  return `${JSON.stringify(type.toJSON(message))}\n`;
}

/**
 * Returns the command with which the user can start this program from any directory. The command is normally
 * `peerster`. If `file` is a .cjs file or a project-local npm installation, it is not on the PATH, so its path is
 * returned instead.
 */
export function programName(file = ''): string {
  return /\.cjs$|\/\.bin\//.test(file) ? formatShellWord(file) : 'peerster';
}

/**
 * Formats the credential options that a local client needs to reach a server, for example ` --tls DIR`. Returns an
 * empty string if none are needed.
 */
export function formatCredentials(access: PortAccess | undefined): string {
  const { tls, tokenFile } = access ?? {};
  const options = [
    ...(tls === undefined ? [] : ['--tls', tls]),
    ...(tokenFile === undefined || tls !== undefined ? [] : ['--token-file', tokenFile]),
  ];
  return options.map((word) => ` ${formatShellWord(word)}`).join('');
}

/** Minimum interval between updates of a progress line. */
const UPDATE_INTERVAL_MS = 200;
/** Width of a progress bar, in characters. */
const PROGRESS_BAR_WIDTH = 30;

/**
 * A line on standard error that is overwritten with each update. If standard error is not a terminal, an update is
 * instead printed on its own line every `logIntervalMs` milliseconds, or never by default.
 */
export class ProgressLine {
  private shownAt = 0;
  private loggedAt = performance.now();

  constructor(
    private readonly io: Io,
    private readonly logIntervalMs = Number.POSITIVE_INFINITY,
  ) {}

  /** Reports whether enough time has passed since the last update to show another. */
  isDue(): boolean {
    return performance.now() - this.shownAt >= UPDATE_INTERVAL_MS;
  }

  show(text: string): void {
    this.shownAt = performance.now();
    if (!this.io.isInteractive) {
      if (this.shownAt - this.loggedAt < this.logIntervalMs) return;
      this.loggedAt = this.shownAt;
      return this.io.err(`${text}\n`);
    }
    // A line that wraps cannot be overwritten, because a carriage return goes back only to the start of its last row.
    const line = `\r\u001B[K${text.slice(0, (process.stderr.columns || 80) - 1)}`;
    if (this.io.progress === undefined) this.io.err(line);
    else this.io.progress(line);
  }

  clear(): void {
    if (this.io.isInteractive) this.io.err('\r\u001B[K');
  }
}

/** Formats a progress bar with a percentage and a transfer rate, given in bytes per second. */
export function formatProgressBar(done: number, total: number, rate: number, rest = ''): string {
  const fraction = total === 0 ? 0 : Math.min(1, done / total);
  const full = Math.round(fraction * PROGRESS_BAR_WIDTH);
  return `[${'#'.repeat(full)}${'-'.repeat(PROGRESS_BAR_WIDTH - full)}] ${Math.floor(fraction * 100)}%  ${formatBytes(rate)}/s${rest}`;
}
