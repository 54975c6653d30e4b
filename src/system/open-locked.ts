// Opens a file with an exclusive lock. The operating system holds the lock, so the lock is released even if the process
// is killed. See docs/design/storage.md for the rationale.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, constants, openSync } from 'node:fs';
import { delimiter } from 'node:path';
import { text } from 'node:stream/consumers';

/** Flags that lock a file while opening it: O_EXLOCK and O_NONBLOCK on macOS, and libuv's UV_FS_O_EXLOCK on Windows. */
const LOCKING_FLAGS: Partial<Record<NodeJS.Platform, number>> = { darwin: 0x24, win32: 0x1000_0000 };
/**
 * Error codes that indicate that a file could not be opened because it is already locked: EAGAIN on macOS and EBUSY on
 * Windows.
 */
const LOCKED_CODES = ['EAGAIN', 'EBUSY'];
/** Directories that are searched for `flock` after the PATH, which can be empty in services and test harnesses. */
const STANDARD_DIRECTORIES = ['/usr/bin', '/bin', '/usr/local/bin', '/run/current-system/sw/bin'];

/**
 * Opens or creates a file and locks it exclusively until the file is closed.
 *
 * @returns The file descriptor, or undefined if the file is already locked.
 * @throws The file system error if the file cannot be opened for any other reason.
 */
export async function openAndLockFile(path: string): Promise<number | undefined> {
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

/**
 * Locks an open file by running the `flock` program. The lock belongs to the open file description, so it outlives that
 * program. Returns false if the file is already locked.
 */
async function lock(fd: number): Promise<boolean> {
  const PATH = [process.env['PATH'], ...STANDARD_DIRECTORIES].filter(Boolean).join(delimiter);
  const env = { ...process.env, PATH };
  const program = spawn('flock', ['-n', '3'], { env, stdio: ['ignore', 'ignore', 'pipe', fd] });
  const [[status], stderr] = await Promise.all([
    once(program, 'close'),
    text(program.stderr as NodeJS.ReadableStream),
  ]).catch(({ code, message }: NodeJS.ErrnoException) => {
    if (code !== 'ENOENT') throw new Error(`cannot run flock to acquire the lock: ${message}`);
    throw new Error(
      'locking requires the flock program, which was not found (on Linux, install the util-linux package)',
    );
  });
  if (status !== 0 && (status !== 1 || stderr !== '')) throw new Error(`cannot acquire the lock: ${stderr.trim()}`);
  return status === 0;
}
