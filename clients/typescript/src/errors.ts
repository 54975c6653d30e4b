// The package's public error type, and the conversion of gRPC failures to that type.

import { type CallOptions, ClientError, type ClientMiddleware, type Metadata, Status } from 'nice-grpc-common';

/**
 * The values of {@link PeersterError.reason}: the server's reasons (docs/reference/api.md), the client's own reasons,
 * or an empty string if no server responded. A newer server can send a reason that is not listed here.
 */
export type ErrorReason =
  // Reasons from a node or a network server.
  | 'BACKLOG_FULL'
  | 'CLOSED'
  | 'CORRUPT_FILE'
  | 'DISK_FAILED'
  | 'DISK_FULL'
  | 'DOWNLOAD_CANCELED'
  | 'FILE_CHANGED'
  | 'HANDOVER_FAILED'
  | 'IDS_EXHAUSTED'
  | 'INVALID_ADDRESS'
  | 'INVALID_FILE'
  | 'INVALID_NAME'
  | 'INVALID_REQUEST'
  | 'INVALID_SETTING'
  | 'INVALID_STATE'
  | 'INVALID_TEXT'
  | 'MEMORY_BUDGET_EXCEEDED'
  | 'MESSAGE_DISCARDED'
  | 'MESSAGE_SKIPPED'
  | 'MISSING_SCOPE'
  | 'NAME_IN_USE'
  | 'NO_ROUTE'
  | 'NO_SOURCE'
  | 'OFFSET_OUT_OF_RANGE'
  | 'PROGRAM_FAILED'
  | 'REPLICAS_UNAVAILABLE'
  | 'REQUEST_ID_REUSED'
  | 'REQUEST_TOO_LARGE'
  | 'RESUME_TOKEN_EXPIRED'
  | 'SOURCES_UNRESPONSIVE'
  | 'TEXT_TOO_LONG'
  | 'TIMED_OUT'
  | 'TOO_FEW_PEERS'
  | 'TOO_MANY_CONNECTIONS'
  | 'TOO_MANY_FILES'
  | 'TOO_MANY_PEERS'
  | 'TOO_MANY_SEARCHES'
  | 'TOO_MANY_STREAMS'
  | 'UNAUTHENTICATED'
  | 'UNKNOWN_FAULT'
  | 'UNKNOWN_FILE'
  | 'UNKNOWN_NETWORK'
  | 'UNKNOWN_NODE'
  | 'UNKNOWN_SEARCH'
  | 'UNREADABLE_FILE'
  | 'UNSUPPORTED'
  | 'WRITE_FAILED'
  // Reasons from this client.
  | 'CLIENT_CLOSED'
  | 'HANDLER_FAILED'
  | 'INVALID_CREDENTIALS'
  | 'NOT_STARTED'
  | 'UNTRUSTED_SERVER'
  | '';

/** Reasons that indicate a misbehaving node, as opposed to an invalid call or an unreachable server. */
const NODE_FAILURE_REASONS = new Set<ErrorReason>([
  'TIMED_OUT',
  'PROGRAM_FAILED',
  'CLOSED',
  'NO_ROUTE',
  'NO_SOURCE',
  'SOURCES_UNRESPONSIVE',
  'CORRUPT_FILE',
  'HANDLER_FAILED',
]);

/** Status codes that gRPC reports when a server stops or a connection breaks. */
const TRANSIENT_CODES: ReadonlySet<Status> = new Set([
  Status.UNAVAILABLE,
  Status.UNKNOWN,
  Status.INTERNAL,
  Status.CANCELLED,
]);

/** Error reason for a call that failed because the client was closed before or during the call. */
export const CLIENT_CLOSED = 'CLIENT_CLOSED';

/**
 * The error thrown by `Node`, `Network` and `EmbeddedNode`. Branch on `reason`, and show `message` to users.
 *
 * @example
 * ```ts
 * try {
 *   await node.send('hello', { destination: 'bob' });
 * } catch (error) {
 *   if (!(error instanceof PeersterError) || error.reason !== 'NO_ROUTE') throw error;
 * }
 * ```
 */
export class PeersterError extends Error {
  override readonly name = 'PeersterError';

  constructor(
    /** Canonical gRPC status code, for example `StatusCode.NOT_FOUND`. */
    readonly code: Status,
    /**
     * Machine-readable cause, for example `TEXT_TOO_LONG`. docs/reference/api.md lists the server's reasons. The client
     * adds `CLIENT_CLOSED`, `INVALID_CREDENTIALS`, `UNTRUSTED_SERVER`, `NOT_STARTED` and `HANDLER_FAILED` (a handler in
     * an event loop failed). Empty if no server responded.
     */
    readonly reason: ErrorReason,
    message: string,
    /** Details that depend on the reason, for example `missing` for `TIMED_OUT`. */
    readonly metadata: Readonly<Record<string, string>> = {},
    /** The underlying error, if any, for example from the file system. Available as `cause`. */
    cause?: unknown,
  ) {
    super(message, cause === undefined ? {} : { cause });
  }

  /** Whether the server stopped or the connection broke, so that a later call may succeed. */
  get isTransient(): boolean {
    return TRANSIENT_CODES.has(this.code) && this.reason !== CLIENT_CLOSED;
  }

  /** Whether a node or its application misbehaved, as opposed to an invalid call or an unreachable server. */
  get isNodeFailure(): boolean {
    return NODE_FAILURE_REASONS.has(this.reason);
  }

  /** Returns the status name, the reason and the message on one line. */
  override toString(): string {
    return `${this.name}: ${Status[this.code]}${this.reason === '' ? '' : ` (${this.reason})`}: ${this.message}`;
  }
}

/** The `TypeError` for an argument of the wrong type. `grade` must distinguish it from a bug in an application. */
export class ArgumentTypeError extends TypeError {}

/** Returns the error for an operation that this kind of node does not support. */
export function unsupportedError(message: string): PeersterError {
  return new PeersterError(Status.UNIMPLEMENTED, 'UNSUPPORTED', message);
}

/** Returns the error for an operation that is not possible in the client's current state. */
export function invalidStateError(message: string): PeersterError {
  return new PeersterError(Status.FAILED_PRECONDITION, 'INVALID_STATE', message);
}

/** Returns the error for an argument that the client rejects without calling the server. */
export function invalidRequestError(message: string, cause?: unknown): PeersterError {
  return new PeersterError(Status.INVALID_ARGUMENT, 'INVALID_REQUEST', message, {}, cause);
}

/** Returns the error for a peer on another machine that gossips on a loopback address. */
export function loopbackPeerError(apiAddress: string, gossipAddress: string): PeersterError {
  return new PeersterError(
    Status.INVALID_ARGUMENT,
    'INVALID_ADDRESS',
    `the node at ${apiAddress} gossips on ${gossipAddress}, which other machines cannot reach; start it with --gossip-addr=0.0.0.0:PORT, or pass its gossip address if both nodes run on one machine`,
  );
}

/** Throws `UNSUPPORTED` if fake timers have replaced `process.nextTick`, without which Node.js streams hang. */
export function requireRealNextTick(): void {
  if (typeof process !== 'undefined' && 'clock' in Reflect.get(process, 'nextTick'))
    throw unsupportedError(
      'Node.js sockets do not work while process.nextTick is faked; remove "nextTick" from toFake',
    );
}

/** Returns `error` as a PeersterError if it is transient, otherwise undefined. Also accepts unconverted gRPC errors. */
export function asTransientError(error: unknown): PeersterError | undefined {
  const converted = error instanceof ClientError ? new PeersterError(error.code, '', error.details) : error;
  return converted instanceof PeersterError && converted.isTransient ? converted : undefined;
}

const READ_ONLY_METHOD = /^(Get|List|Watch|Await|Explain)/;
/**
 * Methods that are not safe to retry, because a second call would fail or repeat their effect. SendMessage and
 * BatchSendMessages are handled separately.
 */
const NON_IDEMPOTENT_METHODS = new Set([
  'CreateNetwork',
  'AddNodes',
  'CrashNodes',
  'RestartNodes',
  'PauseNodes',
  'ResumeNodes',
  'RemoveLinks',
  'AddFaults',
  'RunTimeline',
  'Advance',
  'RunUntil',
]);

/**
 * Converts an abort by `AbortSignal.timeout` to a DEADLINE_EXCEEDED error that states whether a retry is safe. Returns
 * any other error unchanged.
 */
export function explainTimeout(error: unknown, path: string, signal: AbortSignal | undefined): unknown {
  const hasTimedOut = signal?.aborted && (signal.reason as Partial<Error> | undefined)?.name === 'TimeoutError';
  if (!hasTimedOut || error instanceof PeersterError) return error;
  const method = path.slice(path.lastIndexOf('/') + 1);
  const advice = READ_ONLY_METHOD.test(method) ? '' : `; the call may still take effect, ${retryAdvice(method)}`;
  return new PeersterError(Status.DEADLINE_EXCEEDED, '', `${method} timed out${advice}`, {}, signal.reason);
}

function retryAdvice(method: string): string {
  if (method === 'SendMessage' || method === 'BatchSendMessages')
    return 'so a retry may publish a duplicate unless both calls use the same request ID';
  return NON_IDEMPOTENT_METHODS.has(method) ? 'so check the result before you retry' : 'but it is safe to retry';
}

/**
 * Middleware that converts gRPC errors to PeersterError. It adds a generator step to every call and stream response.
 */
export const errorMiddleware: ClientMiddleware = async function* errorMiddleware(call, options) {
  let trailer: Metadata | undefined;
  const optionsWithTrailer: CallOptions = {
    ...options,
    onTrailer: (metadata) => {
      trailer = metadata;
      options.onTrailer?.(metadata);
    },
  };
  try {
    return yield* call.next(call.request as never, optionsWithTrailer);
  } catch (error) {
    throw error instanceof ClientError ? await fromGrpcError(error, trailer) : error;
  }
};

/**
 * Converts a gRPC error, taking the reason and metadata from the call's trailer. The library that decodes the trailer
 * is loaded only when the first error occurs, because it would add a third to gRPC's load time.
 */
export async function fromGrpcError(error: ClientError, trailer: Metadata | undefined): Promise<PeersterError> {
  const tlsFailure = explainConnectionFailure(error);
  if (tlsFailure !== undefined) return tlsFailure;
  if (isUnreachable(error) && error.details.includes('ECONNREFUSED')) {
    // grpc-js appends this label even if it has no note.
    const details = error.details.replace(/\.? Resolution note: $/, '');
    const hint = /ECONNREFUSED (127\.|::1:)/.test(details) ? '' : `; ${REMOTE_ACCESS_HINT}`;
    return new PeersterError(error.code, '', `${details}; check that the server is running${hint}`, {}, error);
  }
  const { errorDetailsClientMiddleware, RichClientError } = await import('nice-grpc-error-details');
  // The library exposes its decoder only as middleware, so replay the failure through it.
  const failedCall = {
    next: (_: unknown, options: CallOptions): never => {
      if (trailer !== undefined) options.onTrailer?.(trailer);
      throw error;
    },
  };
  try {
    await errorDetailsClientMiddleware(failedCall as never, {}).next();
  } catch (richError) {
    const details = richError instanceof RichClientError ? richError.extra : [];
    for (const detail of details)
      if (detail.$type === 'google.rpc.ErrorInfo' && detail.domain === 'peerster')
        return new PeersterError(error.code, detail.reason as ErrorReason, error.details, detail.metadata);
  }
  return new PeersterError(error.code, '', error.details, {}, error);
}

/** Advice for a refused connection. Servers listen only on the loopback interface by default. */
const REMOTE_ACCESS_HINT =
  'to accept connections from other machines, a node needs --ui-addr and a network server needs --host';

/** OpenSSL error texts and their explanations. grpc-js passes on only the text, not the error code. */
const TLS_FAILURES: readonly (readonly [pattern: RegExp, message: string])[] = [
  [/certificate has expired/, `the server's certificate has expired; run "peerster tls renew DIR" on the server`],
  [/certificate is not yet valid/, "the server's certificate is not valid yet; check the clocks of both machines"],
  [/does not match certificate's altnames/, `the server's certificate does not include the required name "peerster"`],
  [
    /self.signed certificate|local issuer certificate|verify the first certificate|certificate signature failure/,
    "the server's certificate is not signed by the CA in ca.pem; copy ca.pem, client.pem and client-key.pem from the server's --tls directory again",
  ],
  [
    /unable to get issuer certificate/,
    "ca.pem has the intermediate CA of the server's certificate but not its root CA; append the root certificate to ca.pem",
  ],
  [
    /wrong version number/,
    'the server does not use TLS; start it with --tls=DIR, or connect without a certificate directory',
  ],
];

/** The status of a failed call, as reported by grpc-js or nice-grpc. */
interface GrpcStatus {
  readonly code: Status;
  readonly details: string;
}

/** Returns whether a call failed because no connection could be established. grpc-js reports this only as text. */
export function isUnreachable(error: GrpcStatus | PeersterError): boolean {
  const text = error instanceof PeersterError ? error.message : error.details;
  return error.code === Status.UNAVAILABLE && text.startsWith('No connection established');
}

/** Returns an `UNTRUSTED_SERVER` error if the call failed in the TLS handshake, otherwise undefined. */
function explainConnectionFailure(status: GrpcStatus): PeersterError | undefined {
  if (!isUnreachable(status)) return undefined;
  const failure = TLS_FAILURES.find(([pattern]) => pattern.test(status.details));
  const message = failure?.[1] ?? explainOtherTlsFailure(status.details);
  return message === undefined ? undefined : new PeersterError(Status.UNAUTHENTICATED, 'UNTRUSTED_SERVER', message);
}

/**
 * OpenSSL's dozens of reasons for rejecting a certificate have no common marker. But grpc-js prints the name `Error` only
 * for a failure before the HTTP/2 handshake, so every such failure that does not come from the socket comes from TLS.
 */
function explainOtherTlsFailure(details: string): string | undefined {
  const cause = /Last error: Error(?: \[\w+\])?: (.*?)\s*\. Resolution note/s.exec(details)?.[1];
  if (cause === undefined || /^(connect|read|write) (?!EPROTO)|socket|unexpected eof/i.test(cause)) return undefined;
  return `the TLS handshake failed: ${cause}; check the server's certificate and ca.pem`;
}
