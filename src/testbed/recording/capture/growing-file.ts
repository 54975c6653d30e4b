import { closeSync, openSync } from 'node:fs';
import { invalidRequest } from '../../../core/protocol/errors.js';
import { writeFullySync } from '../../../node/storage/blobs/open-file.js';

/** Bytes that are gathered before they are written. */
const CHUNK = 65_536;

/** A new file that grows. Of its content, only the last chunk is in memory. */
export class GrowingFile {
  private readonly file: number;
  private parts: Uint8Array[] = [];
  private size = 0;
  /** Bytes that the file has. */
  private written = 0;

  /** Writes `head` at once, so that a full disk is reported here. Throws INVALID_REQUEST where the file cannot be made. */
  constructor(
    private readonly path: string,
    head: Uint8Array,
  ) {
    try {
      this.file = openSync(path, 'w');
    } catch (error) {
      throw invalidRequest(`cannot write ${path}: ${(error as Error).message}`);
    }
    this.add(head);
    this.flush();
  }

  /** Throws an Error that names the file where the disk takes no more. */
  add(bytes: Uint8Array): void {
    this.parts.push(bytes);
    this.size += bytes.length;
    if (this.size >= CHUNK) this.flush();
  }

  close(): void {
    try {
      this.flush();
    } finally {
      closeSync(this.file);
    }
  }

  private flush(): void {
    const bytes = Buffer.concat(this.parts);
    this.parts = [];
    this.size = 0;
    try {
      writeFullySync(this.file, bytes, this.written);
    } catch (error) {
      throw new Error(`cannot write ${this.path}: ${(error as Error).message}`, { cause: error });
    }
    this.written += bytes.length;
  }
}
