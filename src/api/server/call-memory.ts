// Charges the requests and responses of gRPC and HTTP calls to the server's `CallBudget`.
//
// The gRPC and Connect libraries report neither partial requests nor unsent responses, so this file observes the
// underlying Node.js streams. A handler produces its next response only when little remains unsent. A stalled stream
// therefore holds one response, instead of the 16 that the gRPC library would queue.

import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import { constants, type ServerHttp2Stream } from 'node:http2';
import type { Server } from 'node:net';
import type { Readable } from 'node:stream';
import type { CallContext } from 'nice-grpc-common';
import { PeersterError } from '../../core/protocol/errors.js';
import { LIMITS } from '../../core/protocol/limits.js';
import { Waiter } from '../../node/control/change-notifier.js';
import type { LimitMonitor } from '../../node/limit-monitor.js';
import { processMemory } from '../../node/process-memory.js';
import { ACCOUNT_METADATA_KEY, CallAccount, CallBudget, type CallClass, findAccount } from '../call-budget.js';
import { mapStream, type RequestBytes, type RpcMethod, type RpcMethodInfo } from '../rpc-method.js';
import { HEALTH_CHECK_PATH } from './connection-limit.js';
import { interceptStreams, rejectStream } from './grpc-streams.js';
import { rejectRequest } from './http-handler.js';

/** Fraction of the process's memory that calls may use, up to `LIMITS.callBytes`. */
const MEMORY_FRACTION = 1 / 4;
/** Size of the unsent responses at which a gRPC handler is suspended, in bytes. */
const MAX_UNSENT_BYTES = 8_192;
/** Size of the prefix of each gRPC message, in bytes. */
const PREFIX_BYTES = 5;

/** Applies one memory budget to the gRPC and HTTP calls of a server. */
export class CallMemory {
  readonly budget: CallBudget;
  private readonly classes: ReadonlyMap<string, CallClass>;

  constructor(methods: readonly RpcMethodInfo[], limits: LimitMonitor | undefined) {
    this.budget = new CallBudget(Math.min(LIMITS.callBytes, Math.floor(MEMORY_FRACTION * processMemory())), limits);
    this.classes = new Map(methods.map((method) => [method.path, classify(method)]));
  }

  /** Applies the budget to a gRPC server. The server's `stream` listeners must already be registered. */
  watchGrpc(listener: Server): void {
    interceptStreams(listener, (stream, headers) =>
      new GrpcCall(this.budget, this.classes.get(headers[':path'] ?? '') ?? 'brief', stream).admit(headers),
    );
  }

  /** Returns true if an HTTP call may proceed. Otherwise, responds with status 429. */
  admitHttp(request: IncomingMessage, response: ServerResponse): boolean {
    const [path = ''] = (request.url ?? '').split('?', 1);
    return new HttpCall(this.budget, this.classes.get(path) ?? 'bulk', response).admit(request);
  }
}

function classify({ path, requestStream, responseStream }: RpcMethodInfo): CallClass {
  if (path === HEALTH_CHECK_PATH) return 'probe';
  if (requestStream || responseStream) return 'bulk';
  if (/\/(List|Await)/.test(path)) return 'poll';
  return path.includes('SendMessage') ? 'publish' : 'brief';
}

/** Wraps a method so that its messages are charged to the account of the call. */
export function meterMethod(method: RpcMethod): RpcMethod {
  const call: RpcMethod['call'] = (requests, context) => {
    const account = findAccount(context);
    if (account instanceof MeteredCall) return account.run(method, requests, context);
    // A call that was refused must not take effect.
    if (context.metadata.has(ACCOUNT_METADATA_KEY)) throw new PeersterError('CLOSED', 'the call has already ended');
    return method.call(requests, context);
  };
  return { ...method, call };
}

/** The accounting that both transports have in common. */
abstract class MeteredCall extends CallAccount {
  protected unsentBytes = 0;
  private receivedBytes = 0;
  /** Number of forms in which a message is in memory at the same time, for example encoded and decoded. */
  protected abstract readonly copies: number;

  async *run(method: RpcMethod, requests: RequestBytes, context: CallContext): AsyncGenerator<Uint8Array, void> {
    this.isPolling = this.callClass === 'poll';
    if (!this.isPolling) this.waitingSince = Number.POSITIVE_INFINITY;
    try {
      for await (const response of method.call(this.meterRequests(requests), context)) {
        if (!this.isOpen && method.responseStream) return;
        if (this.isOpen) this.onQueued(response.length + PREFIX_BYTES);
        yield response;
        const flushed = method.responseStream ? this.flush() : undefined;
        if (flushed !== undefined) await flushed;
      }
    } catch (error) {
      if (error instanceof PeersterError && error.code === 'DISK_FULL') this.closeConnection();
      throw error;
    } finally {
      if (!Number.isFinite(this.waitingSince)) this.waitingSince = performance.now();
    }
  }

  /** Waits until the handler of a stream may produce its next response. Returns undefined if it may do so now. */
  protected abstract flush(): Promise<void> | undefined;

  /** Closes the connection once its calls have ended. A load balancer moves a client only on a new connection. */
  protected abstract closeConnection(): void;

  /** Like `open`, but also charges the request headers and adds the ID of the account to them. */
  protected openWith(headers: IncomingHttpHeaders): boolean {
    let bytes = 0;
    for (const name in headers) bytes += name.length + String(headers[name]).length;
    if (this.open()) this.setReceived(bytes);
    headers[ACCOUNT_METADATA_KEY] = this.id;
    return this.isOpen;
  }

  /** Charges incoming data as it arrives, even while `body` is paused. Discards the data of a call that has ended. */
  protected meterBody(body: Readable): void {
    const push = body.push.bind(body);
    body.push = (chunk: Buffer | null) => {
      if (chunk === null) return push(chunk);
      this.setReceived(this.receivedBytes + chunk.length);
      return !this.isOpen || push(chunk);
    };
  }

  protected onSent(bytes: number): void {
    this.unsentBytes -= bytes;
    this.resize('responses', this.copies * this.unsentBytes);
    this.waitingSince = this.unsentBytes > 0 ? performance.now() : Number.POSITIVE_INFINITY;
  }

  private onQueued(bytes: number): void {
    this.isPolling = false;
    if (this.unsentBytes === 0) this.waitingSince = performance.now();
    if (!this.tryResize('responses', this.copies * (this.unsentBytes + bytes))) throw this.budget.createError();
    this.unsentBytes += bytes;
  }

  /** A single request stays charged until the call ends, and a streamed request until the handler takes it. */
  private meterRequests(requests: RequestBytes): RequestBytes {
    if (requests instanceof Uint8Array) {
      // A compressed request is larger than the data that arrived.
      if (this.tryResize('requests', this.copies * Math.max(this.receivedBytes, requests.length))) return requests;
      throw this.budget.createError();
    }
    return mapStream(requests, (request) => {
      this.setReceived(Math.max(0, this.receivedBytes - request.length - PREFIX_BYTES));
      return request;
    });
  }

  private setReceived(bytes: number): void {
    this.receivedBytes = bytes;
    this.resize('requests', this.copies * bytes);
  }
}

class GrpcCall extends MeteredCall {
  protected readonly copies = 2;
  private readonly waiter = new Waiter();

  constructor(
    budget: CallBudget,
    callClass: CallClass,
    private readonly stream: ServerHttp2Stream,
  ) {
    super(budget, callClass);
  }

  admit(headers: IncomingHttpHeaders): boolean {
    if (!this.openWith(headers)) return false;
    this.stream.once('close', () => this.close());
    this.meterBody(this.stream);
    this.meterWrites();
    return true;
  }

  override close(): void {
    super.close();
    this.waiter.wake();
  }

  protected flush(): Promise<void> | undefined {
    if (!this.isOpen || this.unsentBytes < MAX_UNSENT_BYTES) return undefined;
    return this.waiter.wait().then(() => this.flush());
  }

  protected abort(error: PeersterError): void {
    const { stream } = this;
    if (!stream.headersSent) return rejectStream(stream, error);
    // Trailers would queue behind the unread data. gRPC clients report this reset as RESOURCE_EXHAUSTED.
    stream.on('error', () => {}).close(constants.NGHTTP2_ENHANCE_YOUR_CALM);
    stream.destroy();
  }

  protected closeConnection(): void {
    this.stream.session?.close();
  }

  /** Observes the completion of each write. The gRPC library writes one message at a time, with a callback. */
  private meterWrites(): void {
    const write = this.stream.write.bind(this.stream);
    const meteredWrite = (message: Buffer, callback: (error?: Error | null) => void): boolean =>
      write(message, (error) => {
        this.onSent(message.length);
        this.waiter.wake();
        callback(error);
      });
    this.stream.write = meteredWrite as typeof write;
  }
}

class HttpCall extends MeteredCall {
  protected readonly copies = 4;

  constructor(
    budget: CallBudget,
    callClass: CallClass,
    private readonly response: ServerResponse,
  ) {
    super(budget, callClass);
  }

  admit(request: IncomingMessage): boolean {
    if (!this.openWith(request.headers)) return false;
    // A pipelined response that is still queued does not report the end of its connection.
    const { socket } = request;
    const close = (): void => {
      socket.off('close', close);
      this.close();
    };
    socket.setMaxListeners(0).on('close', close);
    this.response.once('close', close);
    // A file upload is not buffered, because TCP slows the client down.
    if (request.method !== 'PUT') this.meterBody(request);
    return true;
  }

  /** The gateway asks for the next response only after the socket has taken the previous response. */
  protected flush(): undefined {
    this.onSent(this.unsentBytes);
  }

  protected abort(error: PeersterError): void {
    if (this.response.headersSent) this.response.destroy();
    else rejectRequest(this.response.setHeader('connection', 'close'), 429, error.message);
  }

  protected closeConnection(): void {
    const { response } = this;
    if (response.headersSent) response.once('finish', () => response.req.socket.end());
    else response.setHeader('connection', 'close');
  }
}
