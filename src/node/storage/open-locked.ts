import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, constants, openSync } from 'node:fs';
import { text } from 'node:stream/consumers';

/** Flags with which a system locks a file as it opens it, where it can: macOS's O_EXLOCK and O_NONBLOCK, and libuv's UV_FS_O_EXLOCK. */
const LOCKING_FLAGS: Partial<Record<NodeJS.Platform, number>> = { darwin: 0x24, win32: 0x1000_0000 };
/** What these systems answer where the file is locked already. */
const LOCKED_CODES = ['EAGAIN', 'EBUSY'];

/**
 * Opens a file, made if need be, and locks it for as long as it is open. Undefined where it is locked already. Throws what the system throws.
 * docs/decisions/disk.md says why the lock is the system's own.
 */
export async function openLocked(path: string): Promise<number | undefined> {
  const flags = LOCKING_FLAGS[process.platform];
  let fd: number | undefined;
  try {
    fd = openSync(path, constants.O_RDWR | constants.O_CREAT | (flags ?? 0), 0o600);
    if (flags !== undefined || (await lock(fd))) return fd;
  } catch (error) {
    if (!LOCKED_CODES.includes((error as NodeJS.ErrnoException).code ?? '')) {
      if (fd !== undefined) closeSync(fd);
      throw error;
    }
  }
  if (fd !== undefined) closeSync(fd);
  return undefined;
}

/** Locks an open file by the program flock: the lock belongs to the open file, not to who asked for it. Returns false where another has it. */
async function lock(fd: number): Promise<boolean> {
  const program = spawn('flock', ['-n', '3'], { stdio: ['ignore', 'ignore', 'pipe', fd] });
  const [[status], complaint] = await Promise.all([
    once(program, 'close'),
    text(program.stderr as NodeJS.ReadableStream),
  ]).catch(({ code, message }: NodeJS.ErrnoException) => {
    if (code !== 'ENOENT') throw new Error(`cannot run flock to acquire the lock: ${message}`);
    throw new Error(
      'locking requires the flock program, which was not found (on Linux, install the util-linux package)',
    );
  });
  if (status !== 0 && (status !== 1 || complaint !== ''))
    throw new Error(`cannot acquire the lock: ${complaint.trim()}`);
  return status === 0;
}
