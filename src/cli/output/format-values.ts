import type { PortAccess } from '../../api/access/port-access.js';
import { formatBytes, formatNumber } from '../../core/format.js';
import { formatShellWord } from '../../testbed/scenario/programs/commands.js';
import type { Io } from '../io.js';

const BAR_LEVELS = '▁▂▃▄▅▆▇█';

/** A number rounded to a whole one, as `12,345`. */
export function formatWhole(value: number): string {
  return formatNumber(Math.round(value));
}

/** A whole number as `12,345`, any other as `1.50`. */
export function formatDecimal(value: number): string {
  return Number.isFinite(value) && !Number.isInteger(value) ? value.toFixed(2) : formatNumber(value);
}

/** `45 s`, `12 min`, `3 h 20 min`. */
export function formatMinutes(seconds: number): string {
  if (seconds < 99.5) return `${Math.round(seconds)} s`;
  const minutes = Math.round(seconds / 60);
  return minutes < 100 ? `${minutes} min` : `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
}

/** Shares from 0 to 1 as bars of one character each. */
export function formatCurve(shares: readonly number[]): string {
  return shares
    .map((share) => BAR_LEVELS[Math.min(BAR_LEVELS.length - 1, Math.floor(share * BAR_LEVELS.length))])
    .join('');
}

/** Prints a table. In place of an empty one standard error shows what to do next, so that a script reads nothing. */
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

/** A message of the API as a line of proto3 JSON. */
export function formatJsonMessage<Message>(type: { toJSON(message: Message): unknown }, message: Message): string {
  return `${JSON.stringify(type.toJSON(message))}\n`;
}

/** The command that starts the program `file` from any directory. One that npm has installed for a project only is not on the PATH. */
export function programName(file = ''): string {
  return /\.cjs$|\/\.bin\//.test(file) ? formatShellWord(file) : 'peerster';
}

/** The options by which a command on this machine reaches a server: ` --tls DIR`; empty where it needs none. */
export function formatCredentials(access: PortAccess | undefined): string {
  const { tls, tokenFile } = access ?? {};
  const options = [
    ...(tls === undefined ? [] : ['--tls', tls]),
    ...(tokenFile === undefined || tls !== undefined ? [] : ['--token-file', tokenFile]),
  ];
  return options.map((word) => ` ${formatShellWord(word)}`).join('');
}

/** Ms between two updates. */
const UPDATE_INTERVAL = 200;
/** Characters of a bar. */
const WIDTH = 30;

/** A line on standard error that is overwritten with each update. Nothing is shown unless standard error is a terminal. */
export class ProgressLine {
  private shownAt = 0;

  constructor(private readonly io: Io) {}

  /** Whether it is time for an update. */
  isDue(): boolean {
    return performance.now() - this.shownAt >= UPDATE_INTERVAL;
  }

  show(text: string): void {
    this.shownAt = performance.now();
    if (this.io.isInteractive) this.io.err(`\r\u001B[K${text}`);
  }

  clear(): void {
    if (this.io.isInteractive) this.io.err('\r\u001B[K');
  }
}

/** A progress bar with percentage and rate. `rate`: bytes a second. */
export function formatProgressBar(done: number, all: number, rate: number, rest = ''): string {
  const part = all === 0 ? 0 : Math.min(1, done / all);
  const full = Math.round(part * WIDTH);
  return `[${'#'.repeat(full)}${'-'.repeat(WIDTH - full)}] ${Math.floor(part * 100)}%  ${formatBytes(rate)}/s${rest}`;
}
