import { randomBytes } from 'node:crypto';
import { rmSync, statSync } from 'node:fs';
import { appendFile } from 'node:fs/promises';

/** A file that sets disk space aside, so that the log can start a segment on a full disk. */
export class ReserveFile {
  constructor(private readonly path: string) {}

  /** Grows the file to `bytes`, or deletes the file if `bytes` is 0. On a full disk, the file keeps what it could get. */
  async resize(bytes: number): Promise<void> {
    if (bytes === 0) return this.release();
    const missing = bytes - (statSync(this.path, { throwIfNoEntry: false })?.size ?? 0);
    // A file system with compression would allocate no space for zeros.
    if (missing > 0) await appendFile(this.path, randomBytes(missing), { mode: 0o600 });
  }

  release(): void {
    rmSync(this.path, { force: true });
  }
}
