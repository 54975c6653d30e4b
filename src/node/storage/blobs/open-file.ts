import { close, fdatasync, read, write, writeSync } from 'node:fs';

/**
 * A file that is closed only after its last pending read or write. Reads and writes wait in threads, and the number of a file that was closed
 * meanwhile may be that of the next one opened: what still waits would go there.
 */
export class OpenFile {
  private readonly pending = new Set<Promise<void>>();

  constructor(private readonly fd: number) {}

  /** Fills `target` from byte `at` on. Rejects where the file ends before. */
  read(target: Buffer, at: number): Promise<void> {
    return this.track(async () => {
      const count = await call((done) => read(this.fd, target, 0, target.length, at, done));
      if (count < target.length) throw new Error('unexpected end of file');
    });
  }

  /** Writes all `bytes`, which must not change before: a disk that is nearly full takes a part of them, and only the next write says why. */
  write(bytes: Buffer, at: number): Promise<void> {
    return this.track(async () => {
      for (let from = 0; from < bytes.length; )
        from += await call((done) => write(this.fd, bytes, from, bytes.length - from, at + from, done));
    });
  }

  /** Resolves once what was written before is on the disk, whatever happens to the machine. */
  sync(): Promise<void> {
    return this.track(async () => void (await call((done) => fdatasync(this.fd, done))));
  }

  /** Resolves when it is closed and nothing more comes. To be called once, and nothing after it. */
  async close(): Promise<void> {
    while (this.pending.size > 0) await Promise.allSettled(this.pending); // who waited for a write may sync it now
    await call((done) => close(this.fd, () => done(null)));
  }

  private track(act: () => Promise<void>): Promise<void> {
    const work = act();
    const forget = (): void => void this.pending.delete(work);
    this.pending.add(work);
    work.then(forget, forget);
    return work;
  }
}

function call(start: (done: (error: Error | null, count?: number) => void) => void): Promise<number> {
  return new Promise((resolve, reject) =>
    start((error, count = 0) => (error === null ? resolve(count) : reject(error))),
  );
}

/** Writes at once. Throws what the system throws. */
export function writeFullySync(fd: number, bytes: Buffer, at: number): void {
  for (let done = 0; done < bytes.length; ) done += writeSync(fd, bytes, done, bytes.length - done, at + done);
}
