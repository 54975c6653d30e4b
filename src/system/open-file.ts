// Low-level file access for the block store: a file descriptor wrapper and helpers for complete and durable I/O.

import { close, closeSync, fdatasync, ftruncate, read, readSync, write, writeSync } from 'node:fs';
import { open, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';

/**
 * Wraps a file descriptor and delays closing it until all pending I/O has finished. Reads and writes are queued in a
 * thread pool. If the descriptor were closed early, its number could be reused and the queued operations would affect
 * another file.
 */
export class OpenFile {
  private readonly pending = new Set<Promise<void>>();
  private isClosed = false;

  constructor(readonly fd: number) {}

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
      for (let from = 0; from < bytes.length;)
        from += checkProgress(await call((done) => write(this.fd, bytes, from, bytes.length - from, at + from, done)));
    });
  }

  /** Sets the size of the file, in bytes. */
  truncate(size: number): Promise<void> {
    return this.track(async () => void (await call((done) => ftruncate(this.fd, size, done))));
  }

  /** Flushes completed writes to disk with fdatasync, so that they survive a power failure. */
  sync(): Promise<void> {
    return this.track(async () => void (await call((done) => fdatasync(this.fd, done))));
  }

  /** Closes the file after all pending I/O has finished. Later operations reject. Call this method only once. */
  async close(): Promise<void> {
    // Wait in a loop, because a completed write may cause its caller to start another operation, such as a sync.
    while (this.pending.size > 0) await Promise.allSettled(this.pending);
    this.isClosed = true;
    try {
      // Windows cannot replace an open file or rename its directory, and not every caller can wait for this method.
      if (process.platform === 'win32') closeSync(this.fd);
      else await call((done) => close(this.fd, done));
    } catch {
      // The descriptor is released anyway, and callers that need durability have already synced the file.
    }
  }

  private track(operation: () => Promise<void>): Promise<void> {
    if (this.isClosed) return Promise.reject(new Error('the file is closed'));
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

/** Returns the number of bytes that a write has accepted. Throws if it is 0, because the caller would loop forever. */
function checkProgress(count: number): number {
  if (count === 0) throw new Error('the file system accepted no data');
  return count;
}

/** Synchronously writes all of `bytes` at offset `at`. File system errors propagate to the caller. */
export function writeFullySync(fd: number, bytes: Buffer, at: number): void {
  for (let done = 0; done < bytes.length;)
    done += checkProgress(writeSync(fd, bytes, done, bytes.length - done, at + done));
}

/** Synchronously reads `length` bytes at offset `at`. Throws if the file is too short. */
export function readFullySync(fd: number, length: number, at: number): Buffer {
  const bytes = Buffer.allocUnsafe(length);
  if (readSync(fd, bytes, 0, length, at) < length) throw new Error('unexpected end of file');
  return bytes;
}

/** Suffix of a file or directory that is still being written. */
const TEMPORARY_SUFFIX = '.new';

/** Replaces the contents of a file, so that either the old or the new contents survive a power failure. */
export async function replaceDurably(path: string, bytes: Uint8Array): Promise<void> {
  await rename(await writeReplacement(path, bytes), path);
  await syncDirectory(dirname(path));
}

/** Writes and syncs the new contents of a file under a temporary name. Returns the temporary path. */
export async function writeReplacement(path: string, bytes: Uint8Array): Promise<string> {
  const temporary = path + TEMPORARY_SUFFIX;
  const handle = await open(temporary, 'w', 0o600);
  try {
    await handle.writeFile(bytes);
    await handle.sync();
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  } finally {
    await handle.close();
  }
  return temporary;
}

/** Syncs the entries of a directory. Does nothing on Windows, which neither supports nor requires this. */
export async function syncDirectory(directory: string): Promise<void> {
  if (process.platform === 'win32') return;
  const handle = await open(directory);
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}
