import { fstatSync, writeSync } from 'node:fs';

/**
 * Lines to a file descriptor: one write a turn, in order, and none lost when the process ends by way of `close`. Writing is
 * synchronous, but a full pipe is not waited for: the rest is kept and tried again.
 */
export class LineWriter {
  private buffer = '';
  /** Encoded and refused so far by a full pipe. */
  private queue: Buffer[] = [];
  private unread = 0;
  private scheduled = false;
  private retrying = false;
  private isBroken = false;
  private hasReportedLoss = false;
  /** Bytes dropped: the reader did not read, is gone, or the disk is full. */
  dropped = 0;

  /** `onLoss` is called once, with the reason, when lines are lost that have a reader. */
  constructor(
    private readonly fd: number,
    private readonly onLoss: (why: string) => void = () => {},
  ) {
    // Node makes a pipe non-blocking only when it opens it as a stream; a blocked write would stop the whole node, signals included.
    const stream = fd === 1 ? () => process.stdout : fd === 2 ? () => process.stderr : undefined;
    if (stream !== undefined && isPipe(fd)) stream().on('error', () => {});
  }

  /** Adds whole lines; they are written at the end of this turn of the event loop. */
  write(lines: string): void {
    if (this.isBroken || lines === '') return;
    this.buffer += lines;
    if (this.buffer.length >= FLUSH_AT) this.flush();
    else if (!this.scheduled) this.schedule();
  }

  /** Writes now whatever the descriptor takes without waiting. */
  readonly flush = (): void => {
    this.scheduled = false;
    if (this.buffer !== '') this.enqueue(Buffer.from(this.buffer));
    this.buffer = '';
    while (this.queue.length > 0) if (!this.writeOne()) return;
  };

  /**
   * Writes everything, waiting up to `timeout` ms for a slow reader, but no more than `stallTimeout` ms for one that takes nothing. The
   * writer can be used after it.
   */
  close(timeout = 100, stallTimeout = timeout): void {
    this.flush();
    const end = performance.now() + timeout;
    let left = this.unread;
    for (let giveUp = performance.now() + stallTimeout; left > 0 && performance.now() < Math.min(end, giveUp); ) {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, RETRY);
      this.flush();
      if (this.unread < left) giveUp = performance.now() + stallTimeout;
      left = this.unread;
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
    }, RETRY);
  }

  private enqueue(bytes: Buffer): void {
    if (this.unread + bytes.length > UNREAD_LIMIT) {
      this.dropped += bytes.length;
      this.reportLoss('the reader is not keeping up');
      return;
    }
    this.queue.push(bytes);
    this.unread += bytes.length;
  }

  /** Whether to go on: false when the descriptor takes no more for now. */
  private writeOne(): boolean {
    const bytes = this.queue[0] as Buffer;
    try {
      const written = writeSync(this.fd, bytes);
      this.unread -= written;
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
    // EPIPE is final: there is no reader. Anything else (a full disk) may pass, so only what could not be written is dropped.
    this.isBroken = code === 'EPIPE';
    if (!this.isBroken) this.reportLoss(code === 'ENOSPC' ? 'the disk is full' : String(code));
    this.dropped += this.unread;
    this.queue = [];
    this.unread = 0;
    return false;
  }

  private reportLoss(why: string): void {
    if (this.hasReportedLoss) return;
    this.hasReportedLoss = true;
    this.onLoss(why);
  }
}

/** Text kept before it is written within a turn: past this the pieces cost more than the write. In UTF-16 units. */
const FLUSH_AT = 65_536;
/** Bytes kept for a reader that does not read; what comes beyond is dropped and counted, so that the node neither stops nor swells. */
const UNREAD_LIMIT = 64 * 1_048_576;
/** Between attempts to write to a full pipe, ms. */
const RETRY = 5;

function isPipe(fd: number): boolean {
  try {
    const stat = fstatSync(fd);
    return stat.isFIFO() || stat.isSocket();
  } catch {
    return false;
  }
}
