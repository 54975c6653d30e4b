// Uses what grpc-js and nice-grpc do not document about a call on the server.

import type { ServerHttp2Stream } from 'node:http2';
import type { ServerInterceptingCallInterface } from '@grpc/grpc-js';

/** The gRPC library's object for a call, as the first interceptor receives it, with the private members that we use. */
interface LibraryCall extends ServerInterceptingCallInterface {
  readonly stream: ServerHttp2Stream;
  /** Returns the contents of a message, which starts with its prefix. Throws a status to end the call. */
  decompressMessage(message: Buffer, encoding: string): Buffer | Promise<Buffer>;
}

/** Returns the HTTP/2 stream of a call. No earlier interceptor may have wrapped the call. */
export function streamOfCall(call: ServerInterceptingCallInterface): ServerHttp2Stream {
  return (call as LibraryCall).stream;
}

/** Replaces the method that inflates the messages of a call. No earlier interceptor may have wrapped the call. */
export function replaceDecompression(
  call: ServerInterceptingCallInterface,
  decompress: LibraryCall['decompressMessage'],
): void {
  (call as LibraryCall).decompressMessage = decompress;
}

/** Reports whether the gRPC library refused a call because of its size. The library has no hook for this case. */
export function isRequestTooLarge({ sentHeaders, sentTrailers }: ServerHttp2Stream): boolean {
  const message = (sentTrailers ?? sentHeaders)?.['grpc-message'];
  return typeof message === 'string' && message.startsWith('Received%20message') && message.includes('larger');
}

/**
 * Returns the ArrayBuffer of a large response that fills its buffer. nice-grpc passes the result to `Buffer.from`, which
 * copies a Uint8Array, once for every watcher, but only wraps an ArrayBuffer.
 */
export function avoidCopy(bytes: Uint8Array): Uint8Array {
  const canWrap = bytes.length >= MIN_WRAPPED_BYTES && bytes.length === bytes.buffer.byteLength;
  return canWrap ? (bytes.buffer as unknown as Uint8Array) : bytes;
}

/** Size from which `Buffer.from` allocates memory for a copy, instead of using its pool. */
const MIN_WRAPPED_BYTES = Buffer.poolSize / 2;
