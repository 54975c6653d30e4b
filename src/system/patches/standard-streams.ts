// Keeps writes to standard output and standard error from blocking the process.

/**
 * Sets whether writes to a standard stream block. Node.js writes to terminals synchronously, so Ctrl-S or a stalled
 * SSH connection would stop the whole process, including its signal handlers. There is no public API for the mode.
 * Node.js reopens a terminal for each stream if it can, so the change does not affect the shell.
 */
export function setBlocking(stream: NodeJS.WriteStream, isBlocking: boolean): void {
  if (process.platform === 'win32') return;
  (stream as StandardStream)._handle?.setBlocking?.(isBlocking);
}

/** A standard stream with the undocumented properties that Node.js sets on it. */
interface StandardStream extends NodeJS.WriteStream {
  readonly _type?: string;
  readonly _handle?: { setBlocking?(isBlocking: boolean): void };
}

/** Returns standard output or standard error, and ignores its errors. */
export function openStandardStream(fd: 1 | 2): NodeJS.WriteStream {
  return (fd === 1 ? process.stdout : process.stderr).on('error', () => {});
}

/** Prepares a standard stream for background writes. Returns undefined unless the stream is a usable pipe. */
export function openWindowsPipe(fd: 1 | 2): NodeJS.WriteStream | undefined {
  try {
    const stream: StandardStream = openStandardStream(fd);
    if (stream._type !== 'pipe') return undefined;
    stream._handle?.setBlocking?.(false);
    return stream;
  } catch {
    return undefined;
  }
}

/**
 * Writes to a pipe from `openWindowsPipe` in the background. Node.js overrides `_write` on the stream with a blocking
 * call, so this function calls the asynchronous original. `fs.write` is no alternative, because the process cannot exit
 * while a thread of its pool is blocked.
 */
export function writeToPipe(pipe: NodeJS.WriteStream, bytes: Buffer, onWritten: (error?: Error | null) => void): void {
  (Object.getPrototypeOf(pipe) as NodeJS.WriteStream)._write.call(pipe, bytes, 'buffer' as BufferEncoding, onWritten);
}
