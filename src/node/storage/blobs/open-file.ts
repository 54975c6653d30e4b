// Low-level file access for the block store: a file descriptor wrapper and a helper for complete writes.

import { close, fdatasync, read, write, writeSync } from 'node:fs';

/**
 * Wraps a file descriptor and delays closing it until all pending I/O has finished. Reads and writes are queued in a
 * thread pool. If the descriptor were closed early, its number could be reused and the queued operations would affect
 * another file.
 */
export class OpenFile {
  private readonly pending = new Set<Promise<void>>();

  constructor(private readonly fd: number) {}

  /** Fills `target` with the bytes at offset `at`. Rejects if the file is too short. */
  read(target: Buffer, at: number): Promise<void> {
    return this.track(async () => {
      const count = await call((done) => read(this.fd, target, 0, target.length, at, done));
      if (count < target.length) throw new Error('unexpected end of file');
    });
  }

  /**
   * Writes all of `bytes` at offset `at`. The caller must not modify `bytes` until the write completes. Short writes
   * are continued because a nearly full disk accepts part of the data and reports the error only on the next write.
   */
  write(bytes: Buffer, at: number): Promise<void> {
    return this.track(async () => {
      for (let from = 0; from < bytes.length; )
        from += await call((done) => write(this.fd, bytes, from, bytes.length - from, at + from, done));
    });
  }

  /** Flushes completed writes to disk with fdatasync, so that they survive a power failure. */
  sync(): Promise<void> {
    return this.track(async () => void (await call((done) => fdatasync(this.fd, done))));
  }

  /**
   * Closes the file after all pending I/O has finished. Call this method only once, and do not use the file afterward.
   */
  async close(): Promise<void> {
    // Wait in a loop, because a completed write may cause its caller to start another operation, such as a sync.
    while (this.pending.size > 0) await Promise.allSettled(this.pending);
    await call((done) => close(this.fd, () => done(null)));
  }

  private track(operation: () => Promise<void>): Promise<void> {
    const work = operation();
    const untrack = (): void => void this.pending.delete(work);
    this.pending.add(work);
    work.then(untrack, untrack);
    return work;
  }
}

function call(start: (done: (error: Error | null, count?: number) => void) => void): Promise<number> {
  return new Promise((resolve, reject) =>
    start((error, count = 0) => (error === null ? resolve(count) : reject(error))),
  );
}

/** Synchronously writes all of `bytes` at offset `at`. File system errors propagate to the caller. */
export function writeFullySync(fd: number, bytes: Buffer, at: number): void {
  for (let done = 0; done < bytes.length; ) done += writeSync(fd, bytes, done, bytes.length - done, at + done);
}
