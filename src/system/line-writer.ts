// Buffered output for standard output and standard error. A slow or absent reader must not stall the node, so output
// for a full pipe or a halted terminal is queued up to a limit and then dropped.
//
// Windows has no non-blocking writes. A pipe is written in the background there, and a halted console still blocks.

import { fstatSync, writeSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { LIMITS } from '../core/protocol/limits.js';
import { isDiskFullError } from './disk-full.js';
import { openStandardStream, openWindowsPipe, setBlocking, writeToPipe } from './patches/standard-streams.js';

/**
 * Writes lines to a file descriptor in order, batching the lines of one event-loop iteration. Writes are synchronous
 * but do not block on a full pipe. Instead, the remaining bytes are queued and retried. Call `close` before the process
 * exits to drain the queue.
 */
export class LineWriter {
  private buffer = '';
  /** Encoded output that the file descriptor has not accepted yet. */
  private queue: Buffer[] = [];
  private queuedBytes = 0;
  private scheduled = false;
  private retrying = false;
  private isBroken = false;
  /** The standard stream of the file descriptor, if writing to the file descriptor could block. */
  private readonly stream: NodeJS.WriteStream | undefined;
  /** The standard stream of the file descriptor, if it is a pipe on Windows. */
  private readonly windowsPipe: NodeJS.WriteStream | undefined;
  /** Whether the first queued buffer is being written to `windowsPipe`. */
  private isWriting = false;
  /** Number of lines dropped because the reader was too slow, the pipe was closed or the disk was full. */
  droppedLines = 0;

  /** @param onLoss Called whenever lines are dropped. Not called if the reader closed the pipe or the terminal. */
  constructor(
    private readonly fd: number,
    private readonly onLoss: (lines: number, reason: string) => void = () => {},
  ) {
    if (fd !== 1 && fd !== 2) return;
    if (process.platform === 'win32') this.windowsPipe = openWindowsPipe(fd);
    else if (canBlock(fd)) this.stream = openStandardStream(fd);
  }

  /** Number of lines that are waiting for the reader. */
  get queuedLines(): number {
    return this.queue.reduce((sum, bytes) => sum + countLines(bytes), 0);
  }

  /** Buffers complete lines, which are written by the end of the current event-loop iteration. */
  write(lines: string): void {
    if (this.isBroken || lines === '') return;
    this.buffer += lines;
    if (this.buffer.length >= FLUSH_THRESHOLD_CHARS) this.flush();
    else if (!this.scheduled) this.schedule();
  }

  /** Writes as much buffered output as the file descriptor accepts without blocking. */
  readonly flush = (): void => {
    this.scheduled = false;
    if (this.buffer !== '') this.enqueue(Buffer.from(this.buffer));
    this.buffer = '';
    if (this.windowsPipe !== undefined) return this.writeInBackground(this.windowsPipe);
    // Set the mode every time, because starting a child process that inherits the stream makes it blocking again.
    if (this.stream !== undefined && this.queue.length > 0) setBlocking(this.stream, false);
    while (this.queue.length > 0) if (!this.writeOne()) return;
  };

  /**
   * Waits until all buffered output is written or a timeout expires. The wait blocks the process, except for a pipe on
   * Windows. The writer remains usable afterward.
   *
   * @param timeout Maximum total time to wait for a slow reader, in milliseconds.
   * @param stallTimeout Maximum time to wait while the reader makes no progress, in milliseconds.
   */
  async close(timeout = 100, stallTimeout = timeout): Promise<void> {
    this.flush();
    const end = performance.now() + timeout;
    let remaining = this.queuedBytes;
    for (
      let stallDeadline = performance.now() + stallTimeout;
      remaining > 0 && performance.now() < Math.min(end, stallDeadline);
    ) {
      if (this.isWriting) await sleep(RETRY_DELAY_MS);
      else Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, RETRY_DELAY_MS);
      this.flush();
      if (this.queuedBytes < remaining) stallDeadline = performance.now() + stallTimeout;
      remaining = this.queuedBytes;
    }
  }

  private schedule(): void {
    this.scheduled = true;
    setImmediate(this.flush);
  }

  private retrySoon(): void {
    if (this.retrying) return;
    this.retrying = true;
    setTimeout(() => {
      this.retrying = false;
      this.flush();
    }, RETRY_DELAY_MS);
  }

  private enqueue(bytes: Buffer): void {
    if (this.queuedBytes + bytes.length > LIMITS.queuedOutputBytes)
      return this.drop(countLines(bytes), 'the reader is not keeping up');
    this.queue.push(bytes);
    this.queuedBytes += bytes.length;
  }

  /** Attempts to write the first queued buffer. Returns false if the file descriptor accepts no more data for now. */
  private writeOne(): boolean {
    const bytes = this.queue[0] as Buffer;
    try {
      const written = writeSync(this.fd, bytes);
      this.queuedBytes -= written;
      if (written === bytes.length) this.queue.shift();
      else this.queue[0] = bytes.subarray(written);
      return true;
    } catch (error) {
      return this.onWriteError(error as NodeJS.ErrnoException);
    }
  }

  /** Starts writing the queue, unless a write is in progress. */
  private writeInBackground(pipe: NodeJS.WriteStream): void {
    if (this.isWriting || this.queue.length === 0) return;
    const first = this.queue[0] as Buffer;
    // `close` notices the reader's progress only when a write completes, so each write is small.
    const bytes = first.subarray(0, MAX_BACKGROUND_WRITE_BYTES);
    if (bytes.length < first.length) this.queue.splice(0, 1, bytes, first.subarray(bytes.length));
    this.isWriting = true;
    writeToPipe(pipe, bytes, (error) => {
      this.isWriting = false;
      // A pipe fails only if its reader is gone, which Windows reports with various codes.
      if (error) return void this.onWriteError({ code: 'EPIPE' });
      this.queue.shift();
      this.queuedBytes -= bytes.length;
      this.writeInBackground(pipe);
    });
  }

  private onWriteError(error: Pick<NodeJS.ErrnoException, 'code' | 'errno'>): boolean {
    const { code } = error;
    if (code === 'EAGAIN') {
      this.retrySoon();
      return false;
    }
    // EPIPE is permanent because the reader is gone, and so is EIO from a terminal that has been closed. Other errors,
    // such as a full disk, may be temporary, so only the queued output is dropped.
    this.isBroken = code === 'EPIPE' || (code === 'EIO' && this.stream?.isTTY === true);
    const lines = this.queuedLines;
    this.queue = [];
    this.queuedBytes = 0;
    this.drop(lines, isDiskFullError(error) ? 'the disk is full' : String(code));
    return false;
  }

  private drop(lines: number, reason: string): void {
    this.droppedLines += lines;
    if (!this.isBroken) this.onLoss(lines, reason);
  }
}

function countLines(bytes: Buffer): number {
  let count = 0;
  for (let at = bytes.indexOf(10); at >= 0; at = bytes.indexOf(10, at + 1)) count++;
  return count;
}

/**
 * Buffer length that triggers an immediate flush, in UTF-16 code units. Beyond this length, concatenating strings costs
 * more than writing.
 */
const FLUSH_THRESHOLD_CHARS = 65_536;
/** Delay between attempts to write to a full pipe. */
const RETRY_DELAY_MS = 5;
const MAX_BACKGROUND_WRITE_BYTES = 65_536;

/** Reports whether a file descriptor may be a pipe, a socket or a terminal. */
function canBlock(fd: number): boolean {
  try {
    const stat = fstatSync(fd);
    return stat.isFIFO() || stat.isSocket() || stat.isCharacterDevice();
  } catch {
    return false;
  }
}
