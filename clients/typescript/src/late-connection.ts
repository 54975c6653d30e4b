import { type CallOptions, ClientError, Status } from 'nice-grpc-common';
import { NodeServiceDefinition } from '../../../src/gen/peerster/v1/node.js';
import { NetworkServiceDefinition } from '../../../src/gen/peerster/v1alpha/network.js';
import type { ServerConnection } from './connect.js';
import type { Credentials } from './credentials.js';
import { CallError, CLIENT_CLOSED, withLimit } from './errors.js';

/**
 * A connection to the UIPort of a node or to a server of networks, at `host:port`. gRPC is loaded with the first call: a program that only
 * emulates networks does without it. Credentials that are not given are as the environment says.
 */
export function connectLate(address: string, credentials: Credentials = {}): ServerConnection {
  return openLate(address, async () => {
    const [{ connectToServer }, { withEnvironment }] = await Promise.all([
      import('./connect.js'),
      import('./credentials.js'),
    ]);
    return connectToServer(address, withEnvironment(credentials));
  });
}

/** A connection that `make` opens with the first call. */
export function openLate(address: string, make: () => Promise<ServerConnection>): ServerConnection {
  const open = once(make);
  const calls = new OpenCalls();
  return {
    address,
    networks: lateClient(NetworkServiceDefinition, calls, async () => (await open()).networks),
    node: (selection) => lateClient(NodeServiceDefinition, calls, async () => (await open()).node(selection)),
    close: async () => {
      calls.close();
      const opened = await open().catch(() => undefined); // its calls say why there is none
      await opened?.close();
    },
  };
}

interface Definition {
  readonly fullName: string;
  readonly methods: Readonly<Record<string, { readonly name: string; readonly responseStream: boolean }>>;
}
type Method = (request: unknown, options?: CallOptions) => unknown;

/** A client that is made with its first call. */
function lateClient<Client extends object>(
  { fullName, methods }: Definition,
  calls: OpenCalls,
  make: () => Promise<Client>,
): Client {
  const client = once(make);
  const lateMethods = Object.entries(methods).map(([key, { name, responseStream }]): [string, Method] => {
    const path = `/${fullName}/${name}`;
    const stream = (request: unknown, options: CallOptions = {}) =>
      calls.follow(path, options, async function* begin(ending) {
        const method = ((await client()) as Readonly<Record<string, Method>>)[key] as Method;
        return responseStream ? yield* method(request, ending) as AsyncIterable<unknown> : method(request, ending);
      });
    const call: Method = async (request, options) => {
      try {
        return (await stream(request, options).next()).value;
      } catch (error) {
        throw withLimit(error, path, options?.signal);
      }
    };
    return [key, responseStream ? stream : call];
  });
  return Object.fromEntries(lateMethods) as Client;
}

function once<T>(make: () => Promise<T>): () => Promise<T> {
  let made: Promise<T> | undefined;
  return () => (made ??= make());
}

/** The calls of a connection. They end with it: gRPC itself lets a stream go on, and its reader and process with it. */
class OpenCalls {
  private readonly open = new Set<AbortController>();
  private isClosed = false;

  /** Ends all calls, also later ones, with the reason CLIENT_CLOSED. */
  close(): void {
    this.isClosed = true;
    for (const call of this.open) call.abort();
  }

  /** What a call yields and returns. `begin` gets its options with a signal that ends it. */
  async *follow(path: string, options: CallOptions, begin: (options: CallOptions) => AsyncGenerator): AsyncGenerator {
    if (this.isClosed) throw closedError(path);
    const { signal } = options;
    const call = new AbortController();
    this.open.add(call);
    signal?.addEventListener('abort', () => call.abort(signal.reason), { signal: call.signal });
    if (signal?.aborted) call.abort(signal.reason);
    try {
      return yield* begin({ ...options, signal: call.signal });
    } catch (error) {
      throw this.isClosed ? closedError(path) : error;
    } finally {
      this.open.delete(call);
      call.abort(); // the caller's signal may live much longer
    }
  }
}

function closedError(path: string): CallError {
  return new CallError(new ClientError(path, Status.CANCELLED, 'the client is closed'), CLIENT_CLOSED, {});
}
