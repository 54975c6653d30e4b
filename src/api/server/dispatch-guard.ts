// Confines an exception during the dispatch of a connection or a call to that connection.
//
// Dispatch is the synchronous work of a server's event listeners: access control, the limits, and the routing in the
// gRPC library. It cannot leave the core in an inconsistent state, because RPC handlers report their exceptions through
// promises. There is deliberately no process-wide handler. An exception in the core must end the process, and an
// embedded node does not own its process.

import { IncomingMessage } from 'node:http';
import type { Http2Session, ServerHttp2Stream } from 'node:http2';
import type { Server, Socket } from 'node:net';
import { inspect } from 'node:util';
import { setLogger } from '@grpc/grpc-js';
import type { LimitMonitor } from '../../node/limit-monitor.js';
import { wrapListeners } from '../../system/patches/server-events.js';
import { emitWarning } from '../status.js';

export type Connection = Socket | Http2Session;

/** The first argument of each of the `DISPATCH_EVENTS`. */
type Subject = Connection | IncomingMessage | ServerHttp2Stream;

const DISPATCH_EVENTS = new Set(['connection', 'secureConnection', 'session', 'stream', 'request']);
/** Maximum length of a logged message of the gRPC library, in characters. */
const MAX_MESSAGE_LENGTH = 200;

/** The monitor of the server that is dispatching right now. All servers of a process share the library's logger. */
let activeMonitor: LimitMonitor | undefined;

// The build bundles the gRPC library, so this logger does not affect an application's own copy.
setLogger({
  debug: console.error,
  info: console.error,
  error(message: unknown) {
    if (activeMonitor === undefined) return console.error(message);
    // The text after the colon quotes the value of a header, which may be a credential.
    const cause = String(message).replace(/: .*/s, '').slice(0, MAX_MESSAGE_LENGTH);
    activeMonitor.warn('the gRPC library reported a problem with a request', { cause });
  },
});

export class DispatchGuard {
  constructor(
    private readonly close: (connection: Connection) => void,
    private readonly monitor: LimitMonitor | undefined,
  ) {}

  /** Guards all current and future listeners of a TCP, TLS, HTTP/1.1 or HTTP/2 server. */
  watch(server: Server): void {
    wrapListeners(server, DISPATCH_EVENTS, (subject, dispatch) => this.run(subject as Subject, dispatch));
  }

  /** Calls `dispatch`. If it throws, logs the exception and closes the connection of `subject`. */
  run(subject: Subject, dispatch: () => void): void {
    // Node.js throws an `error` event that has no listener, and the libraries remove their listeners early. The event
    // needs no handling because `close` follows it.
    subject.on('error', ignore);
    const connection = connectionOf(subject);
    const outerMonitor = activeMonitor;
    activeMonitor = this.monitor;
    try {
      dispatch();
    } catch (error) {
      if (connection !== undefined) this.close(connection);
      const message = 'closed a connection after an internal error';
      if (this.monitor === undefined) emitWarning(message, error);
      else this.monitor.warn(message, { cause: inspect(error) });
    } finally {
      activeMonitor = outerMonitor;
    }
  }
}

function connectionOf(subject: Subject): Connection | undefined {
  if (subject instanceof IncomingMessage) return subject.socket;
  return 'respond' in subject ? subject.session : subject;
}

function ignore(): void {}
