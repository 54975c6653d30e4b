// Accesses files in the directory of a running program, which may be hostile.
//
// Suppose that a node replaces `_Downloads` with a symbolic link to /etc, or its download with a link to /dev/zero. The
// testbed runs outside the sandbox, perhaps as root, and would follow these links. Checking the path first is not enough,
// because the node can plant the link just after the check.

import { constants, type FileHandle, open } from 'node:fs/promises';
import { join, sep } from 'node:path';
import { PeersterError } from '../../core/protocol/errors.js';

/**
 * Opens a regular file below `root` for reading, without following any symbolic link.
 *
 * @param path Path relative to `root`.
 * @throws UNKNOWN_FILE if the file is missing, or INVALID_FILE if it is not a regular file.
 */
export async function openProgramFile(root: string, path: string): Promise<FileHandle> {
  const file = await withProgramPath(root, path, (pinned) => openEntry(pinned, path));
  if ((await file.stat()).isFile()) return file;
  await file.close();
  throw new PeersterError('INVALID_FILE', `${path} is not a regular file`);
}

/**
 * Calls `use` with a path whose parent directories the program cannot replace. Node.js has no `openat`, so the function
 * opens each directory and refers to it through /proc. Other systems have no sandbox, and get the plain path.
 *
 * @throws UNKNOWN_FILE if a parent directory is missing, or INVALID_FILE if it is a symbolic link.
 */
export async function withProgramPath<T>(root: string, path: string, use: (pinned: string) => Promise<T>): Promise<T> {
  const [name = '', ...rest] = path.split(sep);
  if (name === '..') throw new PeersterError('INVALID_FILE', `${path} is outside the node's directory`);
  if (rest.length === 0 || process.platform !== 'linux') return use(join(root, path));
  const directory = await openEntry(join(root, name), name);
  try {
    return await withProgramPath(`/proc/self/fd/${directory.fd}`, join(...rest), use);
  } finally {
    await directory.close();
  }
}

async function openEntry(path: string, name: string): Promise<FileHandle> {
  try {
    // Without O_NONBLOCK, opening a named pipe would wait for a writer.
    return await open(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') throw new PeersterError('UNKNOWN_FILE', `no such file: ${name}`);
    throw new PeersterError(
      'INVALID_FILE',
      `cannot open ${name}: ${code === 'ELOOP' ? 'it is a symbolic link' : code}`,
    );
  }
}
