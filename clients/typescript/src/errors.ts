import { type CallOptions, ClientError, type ClientMiddleware, type Metadata, Status } from 'nice-grpc-common';

const OF_NODES = new Set([
  'TIMED_OUT',
  'PROGRAM_FAILED',
  'CLOSED',
  'NO_ROUTE',
  'NO_SOURCE',
  'SOURCES_UNRESPONSIVE',
  'CORRUPT_FILE',
]);

/** The reason of a call whose client was closed, before or meanwhile. */
export const CLIENT_CLOSED = 'CLIENT_CLOSED';

/** What the methods of `Node` and `Network` fail with. */
export class CallError extends ClientError {
  /**
   * `reason`: the node's own, such as TEXT_TOO_LONG or UNKNOWN_NODE (docs/api.md has the list); CLIENT_CLOSED where this client was closed;
   * INVALID_CREDENTIALS where its certificates or token cannot be used; UNTRUSTED_SERVER where they do not vouch for who answers; '' where no node
   * answered. `metadata`: what a program may want to know, such as `missing` of TIMED_OUT. `code` is the canonical gRPC code,
   * `details` the sentence.
   */
  constructor(
    { path, code, details }: ClientError,
    readonly reason: string,
    readonly metadata: Readonly<Record<string, string>>,
  ) {
    super(path, code, details);
    this.name = 'CallError';
  }

  /** Whether a node did not do what it should, as against a call that was wrong or nobody there to answer it. */
  get blamesNodes(): boolean {
    return OF_NODES.has(this.reason);
  }
}

/** How the names of methods begin that change nothing. */
const READING = /^(Get|List|Watch|Await|Explain)/;
/** They do more where they are repeated. All others leave as it is what is so already. */
const ADDING = new Set(['CreateNetwork', 'AddNodes', 'AddFaults', 'RunTimeline', 'Advance', 'RunUntil']);

/** What a call fails with: where an `AbortSignal.timeout` has ended it, an error that says whether it may still be carried out, and be repeated. */
export function withLimit(error: unknown, path: string, signal: AbortSignal | undefined): unknown {
  const isLate = signal?.aborted && (signal.reason as Partial<Error> | undefined)?.name === 'TimeoutError';
  if (!isLate || error instanceof ClientError) return error;
  const method = path.slice(path.lastIndexOf('/') + 1);
  const open = READING.test(method) ? '' : `; it may still be carried out: ${adviceOn(method)}`;
  return new CallError(
    new ClientError(path, Status.DEADLINE_EXCEEDED, `${method} had no answer in time${open}`),
    '',
    {},
  );
}

function adviceOn(method: string): string {
  if (method === 'SendMessage') return 'a repeat publishes the text again, unless both have the same request id';
  return ADDING.has(method) ? 'see first whether it was, for a repeat does it again' : 'repeating it is safe';
}

/** Makes a CallError of whatever a call fails with. Costs a generator for each call, and each response of a stream. */
export const explaining: ClientMiddleware = async function* explaining(call, options) {
  let trailer: Metadata | undefined;
  const noting: CallOptions = {
    ...options,
    onTrailer: (metadata) => {
      trailer = metadata;
      options.onTrailer?.(metadata);
    },
  };
  try {
    return yield* call.next(call.request as never, noting);
  } catch (error) {
    throw error instanceof ClientError ? await toCallError(error, trailer) : error;
  }
};

/**
 * The error with what its trailer says of it. The library that reads it is loaded with the first error: that takes a third as long as loading
 * all of gRPC.
 */
export async function toCallError(error: ClientError, trailer: Metadata | undefined): Promise<CallError> {
  const failure = explainConnectionFailure(error);
  if (failure !== undefined)
    return new CallError(new ClientError(error.path, failure.code, failure.message), failure.reason, {});
  const { errorDetailsClientMiddleware, RichClientError } = await import('nice-grpc-error-details');
  const failed = {
    next: (_: unknown, options: CallOptions): never => {
      if (trailer !== undefined) options.onTrailer?.(trailer);
      throw error;
    },
  };
  try {
    await errorDetailsClientMiddleware(failed as never, {}).next();
  } catch (rich) {
    const extra = rich instanceof RichClientError ? rich.extra : [];
    for (const detail of extra)
      if (detail.$type === 'google.rpc.ErrorInfo' && detail.domain === 'peerster')
        return new CallError(error, detail.reason, detail.metadata);
  }
  return new CallError(error, '', {});
}

/** Why there is no connection that can be trusted. */
interface ConnectionFailure {
  readonly code: Status;
  readonly reason: string;
  readonly message: string;
}

/** What OpenSSL says of the other side, and what that means. grpc-js passes on the sentence, and not its code. */
const FAILURES: readonly (readonly [pattern: RegExp, message: string])[] = [
  [/certificate has expired/, "the server's certificate has expired: renew it there with peerster tls renew DIR"],
  [/certificate is not yet valid/, "the server's certificate is not valid yet: compare the clocks of the two machines"],
  [
    /does not match certificate's altnames/,
    "the server's certificate lacks the name peerster, which every server's has",
  ],
  [
    /self.signed certificate|local issuer certificate|verify the first certificate|certificate signature failure/,
    "the server's certificate is of another authority than ca.pem: copy ca.pem, client.pem and client-key.pem from the directory of its -tls again",
  ],
  [
    /wrong version number/,
    'the server speaks no TLS: start it with -tls=DIR, or connect without a directory of certificates',
  ],
];

/** The status of a call, as gRPC has it. */
interface CallStatus {
  readonly code: Status;
  readonly details: string;
}

/** Whether a call came to no server. grpc-js has no code for that, only this sentence. */
export function isUnanswered({ code, details }: CallStatus): boolean {
  return code === Status.UNAVAILABLE && details.startsWith('No connection established');
}

/** Explains the status of a call that came to no server, because there is none that its directory of certificates vouches for. */
export function explainConnectionFailure(status: CallStatus): ConnectionFailure | undefined {
  if (!isUnanswered(status)) return undefined;
  const known = FAILURES.find(([pattern]) => pattern.test(status.details));
  return known && { code: Status.UNAUTHENTICATED, reason: 'UNTRUSTED_SERVER', message: known[1] };
}
