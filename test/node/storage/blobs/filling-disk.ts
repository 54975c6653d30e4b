// Simulates a disk that runs out of space, for block store tests.

import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

const { write, writeSync } = fs;

type OnWritten = (error: Error | null, bytes: number) => void;

/**
 * Simulates a full disk by patching node:fs. Write number `fullAt` (counting from 1) is cut short, and later writes
 * fail until `freeSpace` is called.
 */
export class FillingDisk {
  writes = 0;

  constructor(private fullAt: number) {
    const writeSome = (
      fd: number,
      bytes: Uint8Array,
      offset: number,
      length: number,
      at: number,
      onWritten: OnWritten,
    ): void => {
      const taken = this.take(length);
      if (taken > 0) write(fd, bytes, offset, taken, at, onWritten);
      else setImmediate(onWritten, fullError(), 0);
    };
    const writeSomeSync = (
      fd: number,
      bytes: Uint8Array,
      offset = 0,
      length = bytes.length,
      at: number | null = null,
    ): number => {
      const taken = this.take(length);
      if (taken === 0 && length > 0) throw fullError();
      return writeSync(fd, bytes, offset, taken, at);
    };
    Object.assign(fs, { write: writeSome, writeSync: writeSomeSync });
    syncBuiltinESMExports();
  }

  /** Whether the disk has become full. */
  get wasFull(): boolean {
    return this.writes >= this.fullAt;
  }

  freeSpace(): void {
    Object.assign(fs, { write, writeSync });
    syncBuiltinESMExports();
  }

  private take(length: number): number {
    this.writes++;
    if (this.writes < this.fullAt) return length;
    return this.writes === this.fullAt ? Math.floor(length / 2) : 0;
  }
}

function fullError(): Error {
  return Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' });
}
