// Intercepts and ends gRPC calls at the HTTP/2 layer, below the gRPC library.

import {
  constants,
  type Http2Server,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
  type ServerHttp2Stream,
} from 'node:http2';
import type { Server } from 'node:net';
import type { PeersterError } from '../../core/protocol/errors.js';
import { MAX_TIMER_DELAY_MS } from '../../node/udp/system-clock.js';
import { STATUS_DETAILS_KEY, toStatus } from '../status.js';

/** Passes a call to the current `stream` listeners of a server only if `admit` returns true. */
export function interceptStreams(
  server: Server,
  admit: (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => boolean,
): void {
  const accept = server.listeners('stream');
  server.removeAllListeners('stream');
  server.on('stream', (stream: ServerHttp2Stream, headers: IncomingHttpHeaders, ...rest: unknown[]) => {
    if (admit(stream, headers)) for (const each of accept) each.call(server, stream, headers, ...rest);
  });
}

/** Milliseconds per unit of the `grpc-timeout` header, for the units in which its eight digits can overflow a timer. */
const TIMEOUT_UNITS_MS: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1_000 };

/**
 * Removes deadlines that are too distant for a timer. The gRPC library truncates a timeout to 32 bits, which would end
 * the call early. The client still enforces its own deadline.
 */
export function ignoreDistantDeadlines(server: Server): void {
  interceptStreams(server, (_stream, headers) => {
    const [, amount, unit = ''] = /(\d{1,8})\s*([HMS])/.exec(String(headers['grpc-timeout'])) ?? [];
    if (Number(amount) * (TIMEOUT_UNITS_MS[unit] ?? 0) > MAX_TIMER_DELAY_MS) delete headers['grpc-timeout'];
    return true;
  });
}

/** HTTP/2 receive windows, in bytes. The default of 64 KiB per round trip would throttle a distant client. */
const WINDOW_BYTES = { stream: 1_048_576, connection: 8_388_608 };

/** Raises the receive windows. A window allocates nothing, and `CallMemory` charges the data as it arrives. */
export function raiseReceiveWindows(listener: Server): void {
  const server = listener as Http2Server;
  server.updateSettings({ initialWindowSize: WINDOW_BYTES.stream });
  server.on('session', (session) => session.setLocalWindowSize(WINDOW_BYTES.connection));
}

/** Rejects a call with a gRPC trailers-only response, as the library does when a handler throws. */
export function rejectStream(stream: ServerHttp2Stream, error: PeersterError): void {
  stream.on('error', () => {}); // Ignore errors from a client that has already disconnected.
  if (stream.destroyed || stream.closed) return;
  stream.respond(
    { ':status': 200, 'content-type': 'application/grpc+proto', ...statusHeaders(error) },
    { endStream: true },
  );
  stream.close(constants.NGHTTP2_NO_ERROR);
}

/**
 * Ends a response that has already started, sending `error` in the trailers instead of the library's status. If the
 * client does not read the trailers, the next invocation resets the stream.
 */
export function abortStream(stream: ServerHttp2Stream, error: PeersterError): void {
  if (stream.destroyed || stream.writableEnded) return stream.close(constants.NGHTTP2_REFUSED_STREAM);
  // Ignore errors, because the gRPC library may still write to the stream after it has ended.
  stream.on('error', () => {});
  stream.removeAllListeners('wantTrailers');
  stream.once('wantTrailers', () => stream.sendTrailers(statusHeaders(error)));
  stream.end();
}

function statusHeaders(cause: PeersterError): OutgoingHttpHeaders {
  const { error, details } = toStatus(cause);
  return {
    'grpc-status': String(error.code),
    'grpc-message': encodeURI(error.details),
    [STATUS_DETAILS_KEY]: Buffer.from(details).toString('base64'),
  };
}
