// Buffered output for standard output and standard error. A slow or absent reader must not stall the node, so output
// for a full pipe is queued up to a limit and then dropped.

import { fstatSync, writeSync } from 'node:fs';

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
  private hasReportedLoss = false;
  /** Number of bytes dropped because the reader was too slow, the pipe was closed or the disk was full. */
  droppedBytes = 0;

  /**
   * @param onLoss Called with the reason the first time that output is dropped. Not called if the reader closed the
   *   pipe.
   */
  constructor(
    private readonly fd: number,
    private readonly onLoss: (reason: string) => void = () => {},
  ) {
    // A blocking write would stall the whole node, including its signal handlers. Accessing `process.stdout` or
    // `process.stderr` makes Node.js switch the underlying pipe to non-blocking mode.
    const stream = fd === 1 ? () => process.stdout : fd === 2 ? () => process.stderr : undefined;
    if (stream !== undefined && isPipe(fd)) stream().on('error', () => {});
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
    while (this.queue.length > 0) if (!this.writeOne()) return;
  };

  /**
   * Blocks until all buffered output is written or a timeout expires. The writer remains usable afterward.
   *
   * @param timeout Maximum total time to wait for a slow reader, in milliseconds.
   * @param stallTimeout Maximum time to wait while the reader makes no progress, in milliseconds.
   */
  close(timeout = 100, stallTimeout = timeout): void {
    this.flush();
    const end = performance.now() + timeout;
    let remaining = this.queuedBytes;
    for (
      let stallDeadline = performance.now() + stallTimeout;
      remaining > 0 && performance.now() < Math.min(end, stallDeadline);
    ) {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, RETRY_DELAY_MS);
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
    if (this.queuedBytes + bytes.length > MAX_QUEUED_BYTES) {
      this.droppedBytes += bytes.length;
      this.reportLoss('the reader is not keeping up');
      return;
    }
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
      return this.onWriteError((error as NodeJS.ErrnoException).code);
    }
  }

  private onWriteError(code: string | undefined): boolean {
    if (code === 'EAGAIN') {
      this.retrySoon();
      return false;
    }
    // EPIPE is permanent because the reader is gone. Other errors, such as a full disk, may be temporary, so only the
    // queued output is dropped.
    this.isBroken = code === 'EPIPE';
    if (!this.isBroken) this.reportLoss(code === 'ENOSPC' ? 'the disk is full' : String(code));
    this.droppedBytes += this.queuedBytes;
    this.queue = [];
    this.queuedBytes = 0;
    return false;
  }

  private reportLoss(reason: string): void {
    if (this.hasReportedLoss) return;
    this.hasReportedLoss = true;
    this.onLoss(reason);
  }
}

/**
 * Buffer length that triggers an immediate flush, in UTF-16 code units. Beyond this length, concatenating strings costs
 * more than writing.
 */
const FLUSH_THRESHOLD_CHARS = 65_536;
/**
 * Maximum amount of output to queue for a stalled reader. Further output is dropped and counted, so that the node
 * neither blocks nor runs out of memory.
 */
const MAX_QUEUED_BYTES = 64 * 1_048_576;
/** Delay between attempts to write to a full pipe. */
const RETRY_DELAY_MS = 5;

function isPipe(fd: number): boolean {
  try {
    const stat = fstatSync(fd);
    return stat.isFIFO() || stat.isSocket();
  } catch {
    return false;
  }
}
