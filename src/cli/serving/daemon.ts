// The standard streams, limit monitor and shutdown deadline of a command that runs until it is stopped. See "Run a node
// as a service" in docs/guides/monitoring.md. The signal handlers are in io.ts.

import { LimitMonitor } from '../../node/limit-monitor.js';
import type { LogFields } from '../../node/logging/log-options.js';
import { LineWriter } from '../../system/line-writer.js';
import type { Io } from '../io.js';

/**
 * Maximum duration of a shutdown, unless a node may drain for longer. The value is below the 30 s after which
 * Kubernetes kills a process, so that the log shows what happened.
 */
const SHUTDOWN_TIMEOUT_MS = 20_000;
/** Minimum time that a node gets to leave its cluster and save its data after its drain. */
const MIN_CLOSE_TIMEOUT_MS = 5_000;
/**
 * Maximum time to wait at shutdown for a slow reader to consume the output. A node must exit within 300 ms of SIGTERM.
 */
const DRAIN_TIMEOUT_MS = 200;
/** Maximum time to wait at shutdown for a reader that consumes no output at all. */
const STALLED_TIMEOUT_MS = 80;

/** Formats a log entry as one line, without the newline. */
export type LogFormatter = (level: 'warn' | 'error', message: string, fields: LogFields) => string;

/**
 * Keeps a long-running command independent of its surroundings. Output never blocks or ends the process, even if the
 * reader stalls, the pipe is closed or the disk is full. A shutdown that hangs ends the process with status 1.
 */
export class Daemon {
  readonly stop: AbortSignal;
  readonly out: LineWriter;
  readonly err: LineWriter;
  readonly limits: LimitMonitor;
  private deadline: NodeJS.Timeout | undefined;

  /**
   * @param logsWarnings Whether to log the limits that the process reaches and the lines that it drops.
   * @param drainTimeout The `drainTimeout` setting of the command's node, in milliseconds.
   */
  constructor(
    io: Io,
    private readonly format: LogFormatter,
    private readonly logsWarnings = true,
    private readonly drainTimeout = 0,
  ) {
    this.limits = new LimitMonitor((_, message, fields) => this.warn(message, fields));
    // Record the loss later, because logging it writes to standard error, which may be in the middle of a flush.
    const open = (fd: number, stream: string): LineWriter =>
      new LineWriter(fd, (lines, reason) =>
        queueMicrotask(() => this.limits.record('queuedOutputBytes', lines, { stream, reason })),
      );
    this.out = open(io.outFd, 'stdout');
    this.err = open(io.errFd, 'stderr');
    this.stop = io.stopSignal();
    this.stop.addEventListener('abort', this.beginShutdown);
  }

  /** Starts the shutdown deadline. A stop signal does so automatically. */
  readonly beginShutdown = (): void => {
    const timeout = Math.max(SHUTDOWN_TIMEOUT_MS, this.drainTimeout + MIN_CLOSE_TIMEOUT_MS);
    this.deadline ??= setTimeout(() => {
      const message = `shutdown did not finish within ${timeout / 1_000} s; exiting anyway`;
      this.err.write(`${this.format('error', message, {})}\n`);
      void this.close().then(() => process.exit(1));
    }, timeout).unref();
  };

  /**
   * Writes the remaining output, as far as the readers accept it in time, and logs the number of lines that were lost.
   *
   * @param stoppedAt Value of `performance.now()` from which the time limit is measured.
   */
  async close(stoppedAt = performance.now()): Promise<void> {
    this.stop.removeEventListener('abort', this.beginShutdown);
    clearTimeout(this.deadline);
    const drain = (writer: LineWriter): Promise<void> =>
      writer.close(stoppedAt + DRAIN_TIMEOUT_MS - performance.now(), STALLED_TIMEOUT_MS);
    await drain(this.out);
    const lines = this.limits.countOf('queuedOutputBytes') + this.out.queuedLines;
    if (lines > 0) this.warn('some lines of output could not be written', { lines });
    await drain(this.err);
  }

  private warn(message: string, fields: LogFields = {}): void {
    if (this.logsWarnings) this.err.write(`${this.format('warn', message, fields)}\n`);
  }
}

/** Runs a command as a `Daemon`. The command receives an `Io` that writes through the daemon's streams. */
export async function runAsDaemon(
  io: Io,
  format: LogFormatter,
  run: (io: Io, daemon: Daemon) => Promise<void>,
): Promise<void> {
  const daemon = new Daemon(io, format);
  // Inherit from `io` instead of copying it. A copy would evaluate getters such as `isInputTerminal`, which make
  // Node.js open the standard streams.
  const redirected: Io = Object.assign(Object.create(io) as Io, {
    out: (text: string) => daemon.out.write(text),
    err: (text: string) => daemon.err.write(text),
  });
  try {
    await run(redirected, daemon);
  } finally {
    await daemon.close();
  }
}
