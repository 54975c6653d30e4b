// The protocol for RPCs between the main thread and the emulator worker.
//
// Each stream has its own MessageChannel. The reader sends `next` to request one message or `leave` to close the
// stream. The writer replies to each `next` with a message, a failure or `end`. This pull model provides backpressure.

/** An RPC as sent from the main thread to the emulator worker. */
export interface PortCall {
  /** Method path in the form `/package.Service/Method`. */
  readonly path: string;
  readonly headers: readonly (readonly [name: string, value: string])[];
  /** Timeout of the call in milliseconds, or undefined for no timeout. */
  readonly timeout: number | undefined;
  /** The encoded request, or the port from which to read a stream of requests. */
  readonly request: Uint8Array | Port;
  /** The port to which the worker writes the encoded responses. */
  readonly responses: Port;
}

/** The gRPC status of a failed call. */
export interface CallFailure {
  /** The status code. gRPC and Connect use the same numeric codes. */
  readonly code: number;
  readonly message: string;
  /** An encoded google.rpc.Status that contains the message and the error details. */
  readonly status: Uint8Array | undefined;
}

/** The subset of MessagePort that browsers and Node.js have in common. */
export interface Port {
  postMessage(message: unknown): void;
  addEventListener(type: 'message', listener: (event: { readonly data: unknown }) => void): void;
  start(): void;
  close(): void;
}

/** A message from the reader of a stream to the writer. */
type ReaderRequest = 'next' | 'leave';

/** The writer's reply to `next`: a message, a serialized error or the end of the stream. */
type WriterReply = { readonly message: Uint8Array } | { readonly failure: unknown } | 'end';

interface Source {
  readonly messages: AsyncIterable<Uint8Array>;
  /** Converts a stream error to a value that can be sent through a port. */
  readonly toFailure: (error: unknown) => unknown;
  /** Called when the reader closes the stream, whether or not the stream has ended. */
  readonly onLeave: () => void;
}

/**
 * Serves a stream to the reader at the other end of a port. Sends one message per request, so a slow reader applies
 * backpressure to the source.
 */
export function writeStreamToPort(port: Port, { messages, toFailure, onLeave }: Source): void {
  const iterator = messages[Symbol.asyncIterator]();
  port.addEventListener('message', ({ data }) => {
    if ((data as ReaderRequest) === 'next')
      return void nextReply(iterator, toFailure).then((reply) => port.postMessage(reply));
    port.close();
    onLeave();
    iterator.return?.().catch(() => {}); // Errors are ignored because the reader is gone.
  });
  port.start();
}

async function nextReply(iterator: AsyncIterator<Uint8Array>, toFailure: Source['toFailure']): Promise<WriterReply> {
  try {
    const next = await iterator.next();
    return next.done === true ? 'end' : { message: next.value };
  } catch (error) {
    return { failure: toFailure(error) };
  }
}

/**
 * Reads the stream that `writeStreamToPort` serves at the other end of a port.
 *
 * @throws The result of `toError` if the writer reports a failure, or the abort reason if `signal` is aborted.
 */
export async function* readStreamFromPort(
  port: Port,
  signal: AbortSignal,
  toError: (failure: unknown) => Error,
): AsyncGenerator<Uint8Array, void> {
  const reader = new PortReader(port);
  signal.addEventListener('abort', reader.leave, { once: true });
  try {
    for (;;) {
      signal.throwIfAborted();
      const next = await reader.requestNext();
      if (next === 'end') return;
      if (next !== undefined && 'failure' in next) throw toError(next.failure);
      if (next !== undefined) yield next.message;
    }
  } finally {
    signal.removeEventListener('abort', reader.leave);
    reader.leave();
  }
}

class PortReader {
  private deliver: (next?: WriterReply) => void = () => {};

  constructor(private readonly port: Port) {
    port.addEventListener('message', ({ data }) => this.deliver(data as WriterReply));
    port.start();
  }

  /** Requests the next message. Resolves to undefined if the reader is closed first. */
  requestNext(): Promise<WriterReply | undefined> {
    return new Promise((resolve) => {
      this.deliver = resolve;
      this.port.postMessage('next' satisfies ReaderRequest);
    });
  }

  readonly leave = (): void => {
    this.port.postMessage('leave' satisfies ReaderRequest);
    this.port.close();
    this.deliver();
  };
}
