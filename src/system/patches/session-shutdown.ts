// Keeps the shutdown of an HTTP/2 session out of the frame parser.
//
// Node.js destroys a session as soon as it parses a GOAWAY or an invalid frame, and it resets each new stream of a closed
// session at once. In both cases the parser continues with freed state, so a few frames from an anonymous client abort
// the process or corrupt its heap (nodejs/node#64113 and #64850). Node.js 20 did not receive the fixes.

import type { Http2Server, Http2Session } from 'node:http2';
import type { Server } from 'node:net';
import { runAfterParsing } from './after-parsing.js';
import { interceptStreams } from './server-events.js';

/** Replaces `close` and `destroy` in each session of a server with versions that are safe to call at any time. */
export function deferSessionShutdown(listener: Server): void {
  const closing = new WeakSet<Http2Session>();
  // Ignore calls that arrive while the session is closing. The GOAWAY frame reports them as unprocessed, so the client
  // may repeat them.
  interceptStreams(listener, ({ session }) => session !== undefined && !closing.has(session));
  (listener as Http2Server).on('session', (session) => {
    const [close, destroy] = [session.close.bind(session), session.destroy.bind(session)];
    let openStreams = 0;
    const endIfDrained = (): void => {
      if (openStreams > 0) return;
      // `close` lets the socket end without a reset, but by itself it would leave the parser running.
      close();
      destroy();
    };
    session.on('stream', (stream) => {
      if (stream.destroyed) return;
      openStreams++;
      stream.once('close', () => {
        openStreams--;
        if (closing.has(session)) runAfterParsing(endIfDrained);
      });
    });
    session.close = (onClose) => {
      if (session.destroyed) return;
      if (onClose !== undefined) session.once('close', onClose);
      if (closing.has(session)) return;
      closing.add(session);
      session.goaway();
      runAfterParsing(endIfDrained);
    };
    session.destroy = (...args) => {
      closing.add(session);
      runAfterParsing(() => destroy(...args));
    };
  });
}
