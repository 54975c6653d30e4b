// The format of an event loop's local socket, which `OpenLoop.socket_key` in network.proto specifies.

/** Size of `OpenLoop.socket_key`. The client sends the first half, and the server replies with the second half. */
export const SOCKET_KEY_BYTES = 32;
const PREFIX_BYTES = 4;

/** Returns a message with its length in front. */
export function toFrame(message: Uint8Array): Buffer {
  const frame = Buffer.allocUnsafe(PREFIX_BYTES + message.length);
  frame.writeUInt32BE(message.length);
  frame.set(message, PREFIX_BYTES);
  return frame;
}

/**
 * Returns a function that takes the chunks of a socket and passes each complete message to `onMessage`.
 *
 * @param checkSize - Receives the announced size of a message before the message is buffered, and may throw.
 */
export function splitFrames(
  onMessage: (message: Buffer) => void,
  checkSize?: (bytes: number) => void,
): (chunk: Buffer) => void {
  let chunks: Buffer[] = [];
  let missingBytes = PREFIX_BYTES;
  return (chunk) => {
    chunks.push(chunk);
    if ((missingBytes -= chunk.length) > 0) return;
    let rest = chunks.length === 1 ? chunk : Buffer.concat(chunks);
    for (;;) {
      const size = rest.length < PREFIX_BYTES ? 0 : rest.readUInt32BE();
      checkSize?.(size);
      if ((missingBytes = PREFIX_BYTES + size - rest.length) > 0) break;
      onMessage(rest.subarray(PREFIX_BYTES, PREFIX_BYTES + size));
      rest = rest.subarray(PREFIX_BYTES + size);
    }
    chunks = rest.length === 0 ? [] : [rest];
  };
}
