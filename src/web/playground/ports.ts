/** A call of the API, as the page sends it to the emulator in its worker. */
export interface PortCall {
  /** `/package.Service/Method`. */
  readonly path: string;
  readonly headers: readonly (readonly [name: string, value: string])[];
  /** ms that the caller waits; undefined: for ever. */
  readonly timeout: number | undefined;
  /** The encoded request, or where a stream of them is read. */
  readonly request: Uint8Array | Port;
  /** Where the encoded responses are read. */
  readonly responses: Port;
}

/** Why a call failed, as gRPC has it. */
export interface CallFailure {
  /** Of gRPC and Connect, which have the same numbers. */
  readonly code: number;
  readonly message: string;
  /** An encoded google.rpc.Status, which has the message and its details again. */
  readonly status: Uint8Array | undefined;
}

/** One end of a channel, as browsers and Node.js have it. */
export interface Port {
  postMessage(message: unknown): void;
  addEventListener(type: 'message', listener: (event: { readonly data: unknown }) => void): void;
  start(): void;
  close(): void;
}

/** What a reader asks the writer for. */
type Question = 'next' | 'leave';

/** `failure`: data that stand for an error. */
type Answer = { readonly message: Uint8Array } | { readonly failure: unknown } | 'end';

interface Source {
  readonly messages: AsyncIterable<Uint8Array>;
  /** Turns an error of the stream into data that can be sent. */
  readonly toFailure: (error: unknown) => unknown;
  /** Called when the reader leaves, before the end or after it. */
  readonly onLeave: () => void;
}

/** Gives a stream to the reader at the other end of a port, a message whenever it asks: a slow reader holds the source back. */
export function writePort(port: Port, { messages, toFailure, onLeave }: Source): void {
  const iterator = messages[Symbol.asyncIterator]();
  port.addEventListener('message', ({ data }) => {
    if ((data as Question) === 'next') return void answer(iterator, toFailure).then((reply) => port.postMessage(reply));
    port.close();
    onLeave();
    iterator.return?.().catch(() => {}); // nobody is left to hear of it
  });
  port.start();
}

async function answer(iterator: AsyncIterator<Uint8Array>, toFailure: Source['toFailure']): Promise<Answer> {
  try {
    const next = await iterator.next();
    return next.done === true ? 'end' : { message: next.value };
  } catch (error) {
    return { failure: toFailure(error) };
  }
}

/**
 * The stream that is written at the other end of a port. Throws what `toError` makes of a failure there, and the reason of `signal`, which ends the
 * stream.
 */
export async function* readPort(
  port: Port,
  signal: AbortSignal,
  toError: (failure: unknown) => Error,
): AsyncGenerator<Uint8Array, void> {
  const reader = new PortReader(port);
  signal.addEventListener('abort', reader.leave, { once: true });
  try {
    for (;;) {
      signal.throwIfAborted();
      const next = await reader.ask();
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
  private take: (next?: Answer) => void = () => {};

  constructor(private readonly port: Port) {
    port.addEventListener('message', ({ data }) => this.take(data as Answer));
    port.start();
  }

  /** Resolves with undefined if the reader leaves meanwhile. */
  ask(): Promise<Answer | undefined> {
    return new Promise((resolve) => {
      this.take = resolve;
      this.port.postMessage('next' satisfies Question);
    });
  }

  readonly leave = (): void => {
    this.port.postMessage('leave' satisfies Question);
    this.port.close();
    this.take();
  };
}
