import {
  closeSync,
  constants,
  existsSync,
  fstatSync,
  fsyncSync,
  openSync,
  readdirSync,
  readSync,
  renameSync,
  rmSync,
} from 'node:fs';
import { open, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { readProcFile } from '../../proc-file.js';
import { OpenFile } from '../blobs/open-file.js';
import { ensureDirectory } from '../ensure-directory.js';
import type { LogDisk, LogFile, OnDone, Progress } from './log-disk.js';

/** Where the log is in a node's data directory; where a compaction writes it anew; and where the old one is until the new one is in its place. */
const DIRECTORIES = { log: 'log', written: 'log.new', old: 'log.old' } as const;

export function logDirectory(dataDirectory: string, which: keyof typeof DIRECTORIES = 'log'): string {
  return join(dataDirectory, DIRECTORIES[which]);
}

/** Of a file that is not kept yet: nothing in it was ever reported as saved. */
const NEW = '.new';

/** The disk of the log in a data directory that is this process's own. A compaction that was interrupted is finished, or removed, as a new file is. */
export function openLogDirectory(dataDirectory: string): DirectoryDisk {
  if (!existsSync(logDirectory(dataDirectory)) && existsSync(logDirectory(dataDirectory, 'written')))
    finishReplacing(dataDirectory);
  for (const which of ['written', 'old'] as const)
    rmSync(logDirectory(dataDirectory, which), { recursive: true, force: true });
  const disk = new DirectoryDisk(logDirectory(dataDirectory));
  for (const name of disk.list()) if (name.endsWith(NEW)) rmSync(join(logDirectory(dataDirectory), name));
  return disk;
}

/**
 * Has a log written anew, and puts it in the place of the old one. Where `write` throws, nothing of the new one stays: its disk may be full. A file system
 * may do after a power cut what came later and not what came before: so nothing of the old log is removed until the new one has its name for good.
 */
export async function replaceLog(
  dataDirectory: string,
  write: (disk: DirectoryDisk) => void | Promise<void>,
): Promise<void> {
  try {
    await write(new DirectoryDisk(logDirectory(dataDirectory, 'written')));
  } catch (error) {
    rmSync(logDirectory(dataDirectory, 'written'), { recursive: true, force: true });
    throw error;
  }
  syncDirectoryNow(logDirectory(dataDirectory, 'written'));
  renameSync(logDirectory(dataDirectory), logDirectory(dataDirectory, 'old'));
  finishReplacing(dataDirectory);
  syncDirectoryNow(dataDirectory);
  rmSync(logDirectory(dataDirectory, 'old'), { recursive: true });
}

function finishReplacing(dataDirectory: string): void {
  renameSync(logDirectory(dataDirectory, 'written'), logDirectory(dataDirectory));
}

/** The directory of a log on this machine. It is made with its first file. */
export class DirectoryDisk implements LogDisk {
  /** Containers share it with their machine: it is of the kernel. */
  readonly bootId = readProcFile('/proc/sys/kernel/random/boot_id').trim();
  /** Called after each sync of a file, with its duration in ms. */
  onSync: (ms: number) => void = () => {};
  /** Read before the log is, which a running node may continue meanwhile. */
  readonly progress: Progress | undefined;
  private noting = Promise.resolve();

  /** `isReadOnly`: for who only looks at the log of a running node. */
  constructor(
    private readonly directory: string,
    private readonly options: { readonly isReadOnly: boolean } = { isReadOnly: false },
  ) {
    this.progress = readProgress(listDirectory(join(directory, '..', PROGRESS)));
  }

  list(): readonly string[] {
    return listDirectory(this.directory);
  }

  open(name: string): LogFile {
    return this.openFile(name, this.options.isReadOnly ? constants.O_RDONLY : constants.O_RDWR);
  }

  create(name: string): LogFile {
    ensureDirectory(this.directory);
    return this.openFile(`${name}${NEW}`, constants.O_RDWR | constants.O_CREAT | constants.O_EXCL);
  }

  keep(name: string, onDone: OnDone): void {
    report(this.giveName(join(this.directory, name)), onDone);
  }

  remove(name: string, onDone: OnDone): void {
    report(
      rm(join(this.directory, name), { force: true }).then(() => syncDirectory(this.directory)),
      onDone,
    );
  }

  noteProgress({ end, nextOwnId }: Progress, onDone: () => void): void {
    const write = (): Promise<void> => writeProgress(join(this.directory, '..', PROGRESS), `${end}.${nextOwnId}`);
    this.noting = this.noting
      .then(write)
      .catch(() => {})
      .then(onDone);
  }

  /** Syncs the directory, and the one that it is in: it may be new, too. */
  private async giveName(path: string): Promise<void> {
    if (existsSync(`${path}${NEW}`)) await rename(`${path}${NEW}`, path); // a node that was killed may have done it, and not synced it
    await syncDirectory(this.directory);
    await syncDirectory(join(this.directory, '..'));
  }

  private openFile(name: string, flags: number): LogFile {
    return new DirectoryFile(openSync(join(this.directory, name), flags, 0o600), (ms) => this.onSync(ms));
  }
}

function listDirectory(path: string): readonly string[] {
  try {
    return readdirSync(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}

/**
 * A directory in the data directory with one empty file, whose name says how far the log has come. Whoever copies a backup over a data directory writes over all
 * contents, and leaves the names: there are two then, and the higher one counts.
 */
const PROGRESS = 'log.progress';

function readProgress(names: readonly string[]): Progress | undefined {
  const found = names.flatMap((name) =>
    /^\d{1,15}\.\d{1,10}$/.test(name) ? [name.split('.').map(Number) as [number, number]] : [],
  );
  if (found.length === 0) return undefined;
  return {
    end: Math.max(...found.map(([end]) => end)),
    nextOwnId: Math.max(...found.map(([, nextOwnId]) => nextOwnId)),
  };
}

/** Gives the file its new name, and removes what else is there. */
async function writeProgress(directory: string, name: string): Promise<void> {
  ensureDirectory(directory);
  const [first, ...others] = (await readdir(directory)).filter((each) => each !== name);
  if (first === undefined) await writeFile(join(directory, name), '');
  else await rename(join(directory, first), join(directory, name));
  for (const other of others) await rm(join(directory, other));
}

class DirectoryFile implements LogFile {
  readonly identity: string;
  readonly size: number;
  private readonly file: OpenFile;

  constructor(
    private readonly fd: number,
    private readonly onSync: (ms: number) => void,
  ) {
    const { ino, birthtimeNs, size } = fstatSync(fd, { bigint: true });
    this.identity = `${ino}-${birthtimeNs}`; // the number alone may come again after the original was removed
    this.size = Number(size);
    this.file = new OpenFile(fd);
  }

  read(at: number, target: Uint8Array): void {
    for (let done = 0; done < target.length; ) {
      const count = readSync(this.fd, target, done, target.length - done, at + done);
      if (count === 0) throw new Error('a log segment was truncated unexpectedly');
      done += count;
    }
  }

  write(at: number, bytes: Uint8Array, onDone: OnDone): void {
    report(this.file.write(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length), at), onDone);
  }

  sync(onDone: OnDone): void {
    const start = performance.now();
    report(
      this.file.sync().finally(() => this.onSync(performance.now() - start)),
      onDone,
    );
  }

  close(): void {
    void this.file.close();
  }
}

function report(work: Promise<void>, onDone: OnDone): void {
  void work.then(() => onDone(null), onDone);
}

function syncDirectoryNow(directory: string): void {
  if (process.platform === 'win32') return;
  const fd = openSync(directory, constants.O_RDONLY);
  try {
    fsyncSync(fd);
  } finally {
    closeSync(fd);
  }
}

/** Windows cannot sync a directory, and need not. */
async function syncDirectory(directory: string): Promise<void> {
  if (process.platform === 'win32') return;
  const handle = await open(directory);
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}
