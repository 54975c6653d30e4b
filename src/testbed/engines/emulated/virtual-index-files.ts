import type { DiskCallback, IndexFiles, ReadableFile } from '../../../node/storage/log/log-disk.js';

/** The index files of a simulated disk. Writes take no time and no space, so they do not affect a run. */
export class VirtualIndexFiles implements IndexFiles {
  /** The writes to each file, by segment number. */
  readonly files = new Map<number, Uint8Array[]>();

  /** @param afterRead Schedules the completion of a background read. */
  constructor(private readonly afterRead: (act: () => void) => void) {}

  open(number: number): ReadableFile {
    const writes = this.files.get(number);
    if (writes === undefined) throw new Error(`segment ${number} has no index`);
    const bytes = new Uint8Array(writes.reduce((sum, { length }) => sum + length, 0));
    let size = 0;
    for (const write of writes) {
      bytes.set(write, size);
      size += write.length;
    }
    const read = (at: number, target: Uint8Array): void => target.set(bytes.subarray(at, at + target.length));
    const readInBackground = (at: number, target: Uint8Array, onDone: DiskCallback): void => {
      read(at, target);
      this.afterRead(() => onDone(null));
    };
    return { size, read, readInBackground, close: () => {} };
  }

  write(number: number, at: number, bytes: Uint8Array, onDone: DiskCallback): void {
    if (at === 0) this.writeNow(number, bytes);
    else this.files.get(number)?.push(bytes.slice());
    onDone(null);
  }

  writeNow(number: number, bytes: Uint8Array): void {
    this.files.set(number, [bytes.slice()]);
  }

  remove(number: number, onDone: DiskCallback): void {
    this.files.delete(number);
    onDone(null);
  }
}
