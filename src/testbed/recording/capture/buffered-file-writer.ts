import { closeSync, openSync } from 'node:fs';
import { invalidRequest } from '../../../core/protocol/errors.js';
import { writeFullySync } from '../../../system/open-file.js';

/** Amount of buffered data that triggers a write. */
const FLUSH_THRESHOLD_BYTES = 65_536;

/** Writes a new file sequentially, buffering only a small amount of data in memory. */
export class BufferedFileWriter {
  private readonly fd: number;
  private parts: Uint8Array[] = [];
  private size = 0;
  /** Number of bytes written to the file so far. */
  private written = 0;

  /**
   * Creates the file and immediately writes `head`, so that a full disk is detected early. Throws INVALID_REQUEST if
   * the file cannot be created.
   */
  constructor(
    private readonly path: string,
    head: Uint8Array,
  ) {
    try {
      this.fd = openSync(path, 'w');
    } catch (error) {
      throw invalidRequest(`cannot write ${path}: ${(error as Error).message}`);
    }
    this.append(head);
    this.flush();
  }

  /** Appends bytes to the file. If a write fails, throws an error that includes the path. */
  append(bytes: Uint8Array): void {
    this.parts.push(bytes);
    this.size += bytes.length;
    if (this.size >= FLUSH_THRESHOLD_BYTES) this.flush();
  }

  close(): void {
    try {
      this.flush();
    } finally {
      closeSync(this.fd);
    }
  }

  private flush(): void {
    const bytes = Buffer.concat(this.parts);
    this.parts = [];
    this.size = 0;
    try {
      writeFullySync(this.fd, bytes, this.written);
    } catch (error) {
      throw new Error(`cannot write ${this.path}: ${(error as Error).message}`, { cause: error });
    }
    this.written += bytes.length;
  }
}
