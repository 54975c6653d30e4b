// Sets the receive windows and ends gRPC calls at the HTTP/2 layer, below the gRPC library.

import { constants, type Http2Server, type Http2Session, type ServerHttp2Stream } from 'node:http2';
import type { Server } from 'node:net';
import {
  Metadata,
  type ServerInterceptingCall,
  type ServerInterceptingCallInterface,
  type ServerInterceptor,
  status,
} from '@grpc/grpc-js';
import { Status } from 'nice-grpc-common';
import type { PeersterError } from '../../core/protocol/errors.js';
import { streamOfCall } from '../../system/patches/grpc-call.js';
import { STATUS_DETAILS_KEY, toStatus } from '../status.js';

/** HTTP/2 receive windows, in bytes. The default of 64 KiB per round trip would throttle a distant client. */
const WINDOW_BYTES = { stream: 1_048_576, connection: 8_388_608 };

/** Raises the receive windows. A window allocates nothing, and `CallMemory` charges the data as it arrives. */
export function raiseReceiveWindows(listener: Server): void {
  const server = listener as Http2Server;
  server.updateSettings({ initialWindowSize: WINDOW_BYTES.stream });
  server.on('session', (session) => session.setLocalWindowSize(WINDOW_BYTES.connection));
}

const libraryCalls = new WeakMap<ServerHttp2Stream, ServerInterceptingCallInterface>();

/** Lets `endCall` end a call through the library. No earlier interceptor may wrap the call. */
export const registerCall: ServerInterceptor = (_method, call) => {
  libraryCalls.set(streamOfCall(call), call);
  return call as ServerInterceptingCall;
};

/** Time in which a call's status is written, in milliseconds. An earlier ping or reset could overtake the status. */
const RESET_DELAY_MS = 100;

/** The streams that wait for a session's next ping. A session has an entry while one of these pings is in flight. */
const streamsToReset = new WeakMap<Http2Session, ServerHttp2Stream[]>();

/**
 * Resets a stream whose client is still sending, once a ping has shown that the client has read the status. If a slow
 * client reads the status together with the reset, gRPC for Python reports CANCELLED instead. After a reset with
 * NO_ERROR, a Node.js client would wait forever for its pending writes.
 */
function resetAfterStatus(stream: ServerHttp2Stream): void {
  const { session } = stream;
  if (session === undefined || stream.closed || stream.state.remoteClose) return;
  const queued = streamsToReset.get(session);
  // Node.js allows only ten pings in flight, and the library closes the connection if its keepalive is refused.
  if (queued !== undefined) return void queued.push(stream);
  pingAndReset(session, [stream]);
}

/** The keepalive ends a connection that never responds. */
function pingAndReset(session: Http2Session, streams: readonly ServerHttp2Stream[]): void {
  if (streams.length === 0 || session.destroyed) return void streamsToReset.delete(session);
  const next: ServerHttp2Stream[] = [];
  streamsToReset.set(session, next);
  session.ping(() => {
    for (const stream of streams) if (!stream.destroyed) stream.close(constants.NGHTTP2_CANCEL);
    pingAndReset(session, next);
  });
}

/**
 * Ends a call with an error, before or after the library has received it. If the client does not read the status, the
 * next invocation resets the stream.
 */
export function endCall(stream: ServerHttp2Stream, cause: PeersterError): void {
  if (stream.destroyed || stream.closed) return;
  if (stream.writableEnded) return stream.close(constants.NGHTTP2_REFUSED_STREAM);
  if (!stream.headersSent) setTimeout(resetAfterStatus, RESET_DELAY_MS, stream).unref();
  const { error, details } = toStatus(cause);
  const metadata = new Metadata();
  metadata.set(STATUS_DETAILS_KEY, Buffer.from(details));
  const call = libraryCalls.get(stream);
  if (call !== undefined)
    return call.sendStatus({
      code: status[Status[error.code] as keyof typeof status],
      details: error.details,
      metadata,
    });
  const fields = { 'grpc-status': error.code, 'grpc-message': encodeURI(error.details), ...metadata.toHttp2Headers() };
  stream.resume().respond({ ':status': 200, 'content-type': 'application/grpc+proto', ...fields }, { endStream: true });
}
