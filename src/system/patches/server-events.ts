// Finds the HTTP/2 servers that the gRPC library creates, and intervenes in the events of servers.

import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Server as HttpServer } from 'node:http';
import type { Http2Server, Http2Session, IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import type { AddressInfo, Server, Socket } from 'node:net';

/** Diagnostics channel on which Node.js reports each server that starts listening (since 20.16 and 22.3). */
const LISTEN_CHANNEL = 'tracing:net.server.listen:asyncStart';

/** A bound port and its listeners, one for each address of the host. */
export interface BoundPort {
  readonly port: number;
  /** The listening servers. Empty if this version of Node.js does not report them. */
  readonly listeners: readonly Server[];
}

/**
 * Calls `bind` and returns the port together with its listeners, which the gRPC libraries do not expose.
 *
 * The connection injector of grpc-js is not sufficient. It hides the HTTP/2 sessions and streams, which access control,
 * the connection limit and the memory budget intercept. nice-grpc also provides no access to the injector.
 */
export async function findListeners(bind: () => Promise<number>): Promise<BoundPort> {
  const servers: Server[] = [];
  const onListen = (message: unknown): void => void servers.push((message as { readonly server: Server }).server);
  subscribe(LISTEN_CHANNEL, onListen);
  try {
    const port = await bind();
    // Filter by port, because unrelated servers may have started listening at the same time.
    return { port, listeners: servers.filter((server) => (server.address() as AddressInfo | null)?.port === port) };
  } finally {
    unsubscribe(LISTEN_CHANNEL, onListen);
  }
}

/** Passes a call to the current `stream` listeners of a server only if it is still open and `admit` returns true. */
export function interceptStreams(
  server: Server,
  admit: (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => boolean,
): void {
  const accept = server.listeners('stream');
  server.removeAllListeners('stream');
  server.on('stream', (stream: ServerHttp2Stream, headers: IncomingHttpHeaders, ...rest: unknown[]) => {
    // A reset can arrive together with the headers, and the gRPC library throws if it responds to a closed stream.
    if (stream.closed || stream.destroyed) stream.resume();
    else if (admit(stream, headers)) for (const each of accept) each.call(server, stream, headers, ...rest);
  });
}

/** Removes the `connection` listeners of an HTTP/2 server, and returns a function that passes a socket to them. */
export function takeOverConnections(server: Server): (socket: Socket) => void {
  const accept = server.listeners('connection');
  server.removeAllListeners('connection');
  return (socket) => accept.forEach((each) => each.call(server, socket));
}

/** Lets `run` call all current and future listeners of the given events. `subject` is the event's first argument. */
export function wrapListeners(
  server: Server,
  events: ReadonlySet<string>,
  run: (subject: unknown, callListeners: () => void) => void,
): void {
  const emit = server.emit.bind(server);
  server.emit = (event: string, ...args: unknown[]): boolean => {
    if (!events.has(event)) return emit(event, ...args);
    run(args[0], () => emit(event, ...args));
    return true;
  };
}

/**
 * Reports each new session with its real socket, which the `session` event does not provide. Node.js emits that event
 * from within its own `connection` listener, so the session belongs to the socket that was accepted last.
 */
export function onSessionWithSocket(server: Server, onSession: (session: Http2Session, socket: Socket) => void): void {
  let accepted: Socket;
  server.prependListener('connection', (socket: Socket) => (accepted = socket));
  (server as Http2Server).on('session', (session) => onSession(session, accepted));
}

/** Makes an HTTP server that has no port of its own track its connections and enforce its timeouts. */
export function enableTimeouts(server: HttpServer): void {
  server.emit('listening');
}
