// Observes the data that passes through a stream that a library reads or writes.

import type { Readable, Writable } from 'node:stream';

/**
 * Calls `admit` with each chunk that a stream has buffered, and then with each chunk as it arrives, even while the
 * stream is paused. Discards an arriving chunk if `admit` returns false.
 */
export function interceptChunks(body: Readable, admit: (chunk: Buffer) => boolean): void {
  // The first request of a connection can already have buffered data when the server emits the request.
  for (const chunk of Reflect.get(body, 'readableBuffer') as Iterable<Buffer>) admit(chunk);
  // Node.js passes each incoming chunk to `push`. A `data` listener would miss the chunks that a paused stream buffers.
  const push = body.push.bind(body);
  body.push = (chunk: Buffer | null) => (chunk !== null && !admit(chunk)) || push(chunk);
}

/** Reports the size of each completed write. The gRPC library writes one message at a time, with a callback. */
export function observeWrites(stream: Writable, onWritten: (bytes: number) => void): void {
  const write = stream.write.bind(stream);
  const observedWrite = (message: Buffer, callback: (error?: Error | null) => void): boolean =>
    write(message, (error) => {
      onWritten(message.length);
      callback(error);
    });
  stream.write = observedWrite as typeof write;
}
