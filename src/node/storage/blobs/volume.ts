// The file in which a store keeps its blocks, and the journal that says where each one is: that of a data directory is there again after a restart.
import { closeSync, constants, fstatSync, ftruncateSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CHUNK_BYTES } from '../../../core/files/blocks.js';
import { HASH_BYTES, toHex } from '../../../core/hashing/hash.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import { ensureDirectory } from '../ensure-directory.js';
import { openLocked } from '../open-locked.js';
import { OpenFile, writeFullySync } from './open-file.js';
import { sha256 } from './sha256.js';

/** The file in which a store keeps its blocks. */
export interface Volume {
  /** Of the file of slots. While it is open, a data directory is this node's alone. */
  readonly fd: number;
  readonly blocks: BlockIndex;
  /** How many slots are taken: a number of whole pages, since each run begins with a page of its own. */
  readonly slots: number;
  /** Where the slots of this run are noted; undefined where nothing outlives the node. */
  readonly journal: Journal | undefined;
}

/** A block, or blocks that follow one another in the store as they do in their file: these are read as one. */
export interface Extent {
  /** The slot of the first. */
  readonly slot: number;
  readonly bytes: number;
}

/** 32-bit words of a hash, and of an entry of the index: the hash, the slot of its block plus one, and the bytes. */
const HASH_WORDS = HASH_BYTES / 4;
const ENTRY_WORDS = HASH_WORDS + 2;

/**
 * Where the blocks in a file are, by their hashes (64 hex digits): a hash table in an array of numbers, 50 to 110 bytes a block. A Map ends at 2^24 entries,
 * which are 128 GiB of chunks, and the memory for its keys long before.
 */
class BlockIndex {
  /** Each entry stands in the first free place from the one that its hash names; 0 in the place of its slot: free. */
  private entries = new Uint32Array(1_024 * ENTRY_WORDS);
  private count = 0;
  /** The entry that is looked for, or comes next. */
  private readonly wanted = new Uint32Array(ENTRY_WORDS);
  private readonly wantedHash = Buffer.from(this.wanted.buffer, 0, HASH_BYTES);

  get(hash: string): Extent | undefined {
    this.wantedHash.write(hash, 'hex');
    const at = this.find(this.wanted);
    const end = this.entries[at + HASH_WORDS] as number;
    return end === 0 ? undefined : { slot: end - 1, bytes: this.entries[at + HASH_WORDS + 1] as number };
  }

  set(hash: string, { slot, bytes }: Extent): void {
    this.wantedHash.write(hash, 'hex');
    this.wanted.set([slot + 1, bytes], HASH_WORDS);
    const at = this.find(this.wanted);
    if (this.entries[at + HASH_WORDS] === 0) this.count++;
    this.entries.set(this.wanted, at);
    if (this.count * ENTRY_WORDS > 0.75 * this.entries.length) this.grow();
  }

  /** Where the entry with the same hash begins, or would begin. */
  private find(wanted: Uint32Array): number {
    const { entries } = this;
    let at = ((wanted[0] as number) * ENTRY_WORDS) % entries.length;
    while (entries[at + HASH_WORDS] !== 0 && !hasHash(entries, at, wanted)) at = (at + ENTRY_WORDS) % entries.length;
    return at;
  }

  private grow(): void {
    const { entries } = this;
    this.entries = new Uint32Array(2 * entries.length);
    for (let at = 0; at < entries.length; at += ENTRY_WORDS) {
      const entry = entries.subarray(at, at + ENTRY_WORDS);
      if (entry[HASH_WORDS] !== 0) this.entries.set(entry, this.find(entry));
    }
  }
}

/** Compared word by word, which takes a tenth of a call of `Buffer.compare`. */
function hasHash(entries: Uint32Array, at: number, wanted: Uint32Array): boolean {
  for (let word = 0; word < HASH_WORDS; word++) if (entries[at + word] !== wanted[word]) return false;
  return true;
}

/** A file without a name where the system has such: whatever ends the node, nothing of it stays behind. Throws DISK_FAILED. */
export function openTemporaryVolume(): Volume {
  try {
    const directory = mkdtempSync(join(tmpdir(), 'peerster-'));
    const fd = openSync(join(directory, 'blocks'), 'wx+', 0o600);
    removeDirectory(directory);
    return { fd, blocks: new BlockIndex(), slots: 0, journal: undefined };
  } catch (error) {
    throw new PeersterError('DISK_FAILED', `cannot create a temporary chunk store: ${(error as Error).message}`);
  }
}

/** Where an open file cannot be removed, it goes when the process ends. */
function removeDirectory(directory: string): void {
  try {
    rmSync(directory, { recursive: true });
  } catch {
    process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
  }
}

/** Slots that are read and written together: 512 KiB. Each costs two visits to another thread, which smaller ones would spend their time with. */
export const PAGE_SLOTS = 64;
export const PAGE_BYTES = PAGE_SLOTS * CHUNK_BYTES;

/** A slot's number (4 bytes), the bytes of the block in it (2), both big-endian, and its hash. */
const RECORD_BYTES = 4 + 2 + HASH_BYTES;

/** The list of the blocks of a data directory, to which those of this run are added. Only a block's hash shows whether its record is true. */
class Journal {
  private readonly fd: number;
  private readonly file: OpenFile;
  private unsaved: Buffer[] = [];
  /** Bytes of the records that the file has for certain. A torn one may follow, left by a full disk or a crash: it is written over. */
  private savedBytes: number;

  /** Throws what the system throws. */
  constructor(path: string) {
    this.fd = openSync(path, constants.O_RDWR | constants.O_CREAT, 0o600);
    this.file = new OpenFile(this.fd);
    const { size } = fstatSync(this.fd);
    this.savedBytes = size - (size % RECORD_BYTES);
  }

  /** To be written by the next `save`. */
  append(slot: number, length: number, hash: string): void {
    const record = Buffer.allocUnsafe(RECORD_BYTES);
    record.writeUInt32BE(slot);
    record.writeUInt16BE(length, 4);
    record.write(hash, 6, 'hex');
    this.unsaved.push(record);
  }

  /** At once: a second of a quick download is some 500 KB of it. Throws what the system throws; the next call tries again. */
  save(): void {
    const records = Buffer.concat(this.unsaved);
    writeFullySync(this.fd, records, this.savedBytes);
    this.savedBytes += records.length;
    this.unsaved = [];
  }

  /** Resolves once what was written is on the disk, whatever happens to the machine. */
  sync(): Promise<void> {
    return this.file.sync();
  }

  close(): void {
    void this.file.close();
  }
}

/**
 * The blocks in a directory that outlives its node: `chunks`, a file of slots, and `chunks.index`, the list of their contents. After a crash
 * the two may disagree: each block is hashed again, and those with another hash are left out. Throws DISK_FAILED.
 */
export async function openDataDirectory(directory: string): Promise<Volume> {
  try {
    ensureDirectory(directory);
    const fd = await openLocked(join(directory, 'chunks'));
    if (fd === undefined)
      throw new PeersterError(
        'DISK_FAILED',
        `data directory ${directory} is in use by another node; give each node its own directory`,
      );
    return await openVolume(directory, fd);
  } catch (error) {
    if (error instanceof PeersterError) throw error;
    throw new PeersterError(
      'DISK_FAILED',
      `cannot open data directory ${directory}: ${(error as Error).message}${adviceFor(error as NodeJS.ErrnoException)}`,
    );
  }
}

/** A directory of the host in a container, or one that root has made, belongs to somebody else than the node runs as. */
function adviceFor({ code }: NodeJS.ErrnoException): string {
  return code === 'EACCES'
    ? `; the node runs as user ${process.getuid?.()}, which needs write access to the directory`
    : '';
}

/** `fd`: of the file of slots; closed where this fails. */
async function openVolume(directory: string, fd: number): Promise<Volume> {
  const path = join(directory, 'chunks.index');
  let journal: Journal | undefined;
  try {
    journal = new Journal(path);
    const { size } = fstatSync(fd);
    const pages = Math.ceil(size / PAGE_BYTES);
    ftruncateSync(fd, pages * PAGE_BYTES); // whole pages, as they are read
    return { fd, blocks: await verifyBlocks(fd, readFileSync(path), size), slots: pages * PAGE_SLOTS, journal };
  } catch (error) {
    journal?.close();
    closeSync(fd);
    throw error;
  }
}

/** The blocks whose hashes match their records. `journal`: an incomplete last record is left out. */
async function verifyBlocks(fd: number, journal: Buffer, size: number): Promise<BlockIndex> {
  const blocks = new BlockIndex();
  const file = new OpenFile(fd);
  const page = Buffer.alloc(PAGE_BYTES);
  let number = -1;
  // They are in the order of their slots, unless a machine lost the end of `chunks` with its power: a page is then read twice.
  for (let record = 0; record + RECORD_BYTES <= journal.length; record += RECORD_BYTES) {
    const [slot, bytes] = [journal.readUInt32BE(record), journal.readUInt16BE(record + 4)];
    const hash = journal.toString('hex', record + 6, record + RECORD_BYTES);
    const at = slot * CHUNK_BYTES;
    if (bytes > CHUNK_BYTES || at + bytes > size || blocks.get(hash) !== undefined) continue;
    if (number !== Math.floor(at / PAGE_BYTES))
      await file.read(page, (number = Math.floor(at / PAGE_BYTES)) * PAGE_BYTES);
    if (toHex(sha256(page.subarray(at % PAGE_BYTES, (at % PAGE_BYTES) + bytes))) === hash)
      blocks.set(hash, { slot, bytes });
  }
  return blocks;
}
