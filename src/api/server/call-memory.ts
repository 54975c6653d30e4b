// Charges the requests and responses of gRPC and HTTP calls to the server's `CallBudget`.
//
// The gRPC library and the Connect library of the HTTP gateway report neither partial requests nor unsent responses, so
// this file observes the underlying Node.js streams. ../call-budget.ts explains accounts and eviction. A call goes
// through these steps:
//
// 1. Its headers arrive. Before a library sees the call, `admit` opens an account and adds its ID to the headers.
// 2. Its body arrives. `meterBody` charges each chunk, so an incomplete request counts too.
// 3. The library starts the handler. `meterMethod` finds the account by its ID, and `MeteredCall.run` charges each
//    response until it has been sent. The handler of a stream produces its next response only when little remains
//    unsent. A stalled stream therefore keeps one large response in memory, instead of the 16 that the gRPC library
//    would queue.
// 4. The stream or the response closes, which closes the account.
//
// The budget can evict the call at any step. `abort` then ends the call, and the later steps find a closed account.
//
// Read `MeteredCall` first. `GrpcCall` and `HttpCall` add what is specific to their transport.

import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import { constants, type ServerHttp2Stream } from 'node:http2';
import type { Server } from 'node:net';
import type { Readable } from 'node:stream';
import { unzipSync } from 'node:zlib';
import { type ServerInterceptingCall, type ServerInterceptor, status } from '@grpc/grpc-js';
import type { CallContext } from 'nice-grpc-common';
import { limitError, PeersterError } from '../../core/protocol/errors.js';
import { LIMITS } from '../../core/protocol/limits.js';
import { Waiter } from '../../node/control/change-notifier.js';
import type { LimitMonitor } from '../../node/limit-monitor.js';
import { replaceDecompression, streamOfCall } from '../../system/patches/grpc-call.js';
import { interceptStreams } from '../../system/patches/server-events.js';
import { interceptChunks, observeWrites } from '../../system/patches/stream-traffic.js';
import { processMemory } from '../../system/process-memory.js';
import { getRequiredScope, isPublic } from '../access/method-scopes.js';
import {
  ACCOUNT_METADATA_KEY,
  CallAccount,
  CallBudget,
  type CallClass,
  type CallProfile,
  findAccount,
} from '../call-budget.js';
import { mapStream, type RequestBytes, type RpcMethod, type RpcMethodInfo } from '../rpc-method.js';
import { endCall } from './grpc-streams.js';
import { pathOf, rejectRequest } from './http-handler.js';

/** Fraction of the process's memory that calls may use, up to `LIMITS.callBytes`. */
const MEMORY_FRACTION = 1 / 4;
/** Size of the unsent responses at which a gRPC handler is suspended, in bytes. */
const MAX_UNSENT_BYTES = 8_192;
/** Size of the prefix of each gRPC message, in bytes. It consists of a compression flag and a big-endian length. */
const PREFIX_BYTES = 5;
/** Charge for the objects in which the gRPC library queues one request message, in bytes. */
const MESSAGE_OVERHEAD_BYTES = 256;
/** Maximum factor by which DEFLATE data grows when it is inflated. */
const MAX_INFLATION_FACTOR = 1_032;
/** Size up to which a message is inflated before it is charged, in bytes. */
const MAX_UNCHARGED_INFLATION_BYTES = 262_144;
/** The headers in which the protocols of the gateway announce a compressed request. */
const ENCODING_HEADERS = ['content-encoding', 'connect-content-encoding', 'grpc-encoding'];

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
      new GrpcCall(
        this.budget,
        this.profileOf(headers[':path'] ?? '', stream.session ?? stream, 'brief'),
        stream,
      ).admit(headers),
    );
  }

  /** Returns true if an HTTP call may proceed. Otherwise, responds with status 429. */
  admitHttp(request: IncomingMessage, response: ServerResponse): boolean {
    return new HttpCall(this.budget, this.profileOf(pathOf(request), request.socket, 'bulk'), response).admit(request);
  }

  /** `defaultClass` applies to a path that is not a method, for example a file of the web UI. */
  private profileOf(path: string, connection: object, defaultClass: CallClass): CallProfile {
    return {
      callClass: this.classes.get(path) ?? defaultClass,
      isReadOnly: getRequiredScope(path) === 'read',
      connection,
    };
  }
}

function classify({ path, requestStream, responseStream }: RpcMethodInfo): CallClass {
  if (isPublic(path)) return 'healthProbe';
  if (requestStream || responseStream) return 'bulk';
  if (/\/(List|Await)/.test(path)) return 'poll';
  return path.includes('SendMessage') ? 'publish' : 'brief';
}

/** Wraps a method so that its messages are charged to the account of the call. */
export function meterMethod(method: RpcMethod): RpcMethod {
  const call: RpcMethod['call'] = (requests, context) => {
    const account = findAccount(context);
    if (account instanceof MeteredCall) return account.run(method, requests, context);
    // An ID without an account means that the call ended before its handler started. A send whose client has received
    // RESOURCE_EXHAUSTED must not publish its message after all. In-process calls have no ID.
    if (context.metadata.has(ACCOUNT_METADATA_KEY)) throw new PeersterError('CLOSED', 'the call has already ended');
    return method.call(requests, context);
  };
  return { ...method, call };
}

/** The accounting that both transports have in common. */
abstract class MeteredCall extends CallAccount {
  /** Size of the responses that the handler has produced and the transport has not sent yet. */
  protected unsentBytes = 0;
  private headerBytes = 0;
  /** Size of the buffered part of the request body. */
  protected receivedBytes = 0;
  /** Charge for each buffered request message in addition to its size, in bytes. */
  protected messageOverhead = 0;
  /** Whether the handler has started and reads a stream of requests. */
  private hasRequestStream = false;
  /** Number of forms in which a message is in memory at the same time, for example encoded and decoded. */
  protected abstract readonly copies: number;

  /** Runs the handler of the call, and charges its requests and responses. */
  async *run(method: RpcMethod, requests: RequestBytes, context: CallContext): AsyncGenerator<Uint8Array, void> {
    this.isPolling = this.profile.callClass === 'poll';
    // The call no longer waits for its client. A poll keeps its time, so that it can be evicted after a long wait.
    if (!this.isPolling) this.waitingSince = Number.POSITIVE_INFINITY;
    try {
      for await (const response of method.call(this.meterRequests(requests), context)) {
        // A closed account means that the call has ended. A unary method must still yield its response, because
        // `readUnaryResponse` would otherwise return undefined to the code that encodes the response.
        if (!this.isOpen && method.responseStream) return;
        if (this.isOpen) this.onQueued(response.length + PREFIX_BYTES);
        yield response;
        // Awaiting only if necessary saves a promise for each response.
        const flushed = method.responseStream ? this.flush() : undefined;
        if (flushed !== undefined) await flushed;
      }
    } catch (error) {
      // Another node may still have space, but a load balancer moves a client only when the client reconnects.
      if (error instanceof PeersterError && error.code === 'DISK_FULL') this.closeConnection();
      throw error;
    } finally {
      // The handler has ended, so a call that stays open is waiting for its client again.
      if (!Number.isFinite(this.waitingSince)) this.waitingSince = performance.now();
    }
  }

  /** Waits until the handler of a stream may produce its next response. Returns undefined if it may do so now. */
  protected abstract flush(): Promise<void> | undefined;

  /** Closes the connection once its calls have ended. */
  protected abstract closeConnection(): void;

  /** Like `tryOpen`, but also charges the request headers and adds the ID of the account to them. */
  protected tryOpenWith(headers: IncomingHttpHeaders): boolean {
    for (const name in headers) this.headerBytes += name.length + String(headers[name]).length;
    if (this.tryOpen()) this.setReceived(0);
    headers[ACCOUNT_METADATA_KEY] = this.id;
    return this.isOpen;
  }

  /**
   * Charges incoming data as it arrives, even while `body` is paused. Discards the data of a call that has ended.
   *
   * @param sizeAfter Returns the charged size of the body after a chunk has arrived.
   */
  protected meterBody(body: Readable, sizeAfter = (chunk: Buffer) => this.receivedBytes + chunk.length): void {
    interceptChunks(body, (chunk) => {
      this.setReceived(sizeAfter(chunk));
      return this.isOpen;
    });
  }

  /**
   * Releases the charge for sent bytes. The client is reading, so the time until the call counts as stalled restarts.
   */
  protected onSent(bytes: number): void {
    this.unsentBytes -= bytes;
    this.resize('responses', this.copies * this.unsentBytes);
    this.waitingSince = this.unsentBytes > 0 ? performance.now() : Number.POSITIVE_INFINITY;
  }

  /** Charges a response that the handler has produced. Throws MEMORY_BUDGET_EXCEEDED if it does not fit. */
  private onQueued(bytes: number): void {
    this.isPolling = false;
    if (this.unsentBytes === 0) this.waitingSince = performance.now();
    if (!this.tryResize('responses', this.copies * (this.unsentBytes + bytes))) throw this.budget.createError();
    this.unsentBytes += bytes;
  }

  /** A single request stays charged until the call ends, and a streamed request until the handler takes it. */
  private meterRequests(requests: RequestBytes): RequestBytes {
    if (requests instanceof Uint8Array) {
      this.setReceived(requests.length);
      if (this.isOpen) return requests;
      throw this.budget.createError();
    }
    this.hasRequestStream = true;
    // Starts `incompleteSince` for the bytes that have arrived before the handler.
    this.setReceived(this.receivedBytes);
    return mapStream(requests, (request) => {
      this.incompleteSince = Number.POSITIVE_INFINITY;
      this.setReceived(Math.max(0, this.receivedBytes - request.length - PREFIX_BYTES - this.messageOverhead));
      return request;
    });
  }

  /** The name of the limit on the size of a request. A health check needs no credentials, so its limit is lower. */
  protected get sizeLimit(): 'publicRequestBytes' | 'requestBytes' {
    return this.profile.callClass === 'healthProbe' ? 'publicRequestBytes' : 'requestBytes';
  }

  /** Sets the size of the buffered requests. Evicts the call if they do not fit. */
  protected setReceived(bytes: number): void {
    this.receivedBytes = bytes;
    if (this.hasRequestStream && bytes > 0) this.incompleteSince = Math.min(this.incompleteSince, performance.now());
    const total = this.headerBytes + bytes;
    // The gRPC library and the gateway enforce `requestBytes` themselves.
    if (this.sizeLimit === 'publicRequestBytes' && total > LIMITS.publicRequestBytes) this.refuseSize();
    else this.resize('requests', this.copies * total);
  }

  protected refuseSize(): void {
    const message = `the request exceeds the limit of ${LIMITS[this.sizeLimit]} bytes`;
    if (this.isOpen) this.evict(limitError('REQUEST_TOO_LARGE', this.sizeLimit, message));
  }
}

class GrpcCall extends MeteredCall {
  protected readonly copies = 2;
  /** Wakes `flush` when a write completes or the account closes. */
  private readonly waiter = new Waiter();

  constructor(
    budget: CallBudget,
    profile: CallProfile,
    private readonly stream: ServerHttp2Stream,
  ) {
    super(budget, profile);
  }

  /** Opens the account and starts to observe the stream. Returns false if the call was refused. */
  admit(headers: IncomingHttpHeaders): boolean {
    if (!this.tryOpenWith(headers)) return false;
    this.stream.once('close', () => this.close());
    // An empty message has only a prefix on the wire, but takes far more memory in the library's queue, so a flood of
    // them would exceed the budget unnoticed. Calls that may write are exempt, because a legitimate publisher can fill
    // its whole receive window with tiny messages.
    if (this.profile.isReadOnly || this.profile.callClass === 'healthProbe')
      this.messageOverhead = MESSAGE_OVERHEAD_BYTES;
    const counter = new MessageCounter();
    this.meterBody(
      this.stream,
      (chunk) => this.receivedBytes + chunk.length + this.messageOverhead * counter.count(chunk),
    );
    observeWrites(this.stream, (bytes) => {
      this.onSent(bytes);
      this.waiter.wake();
    });
    if (/gzip|deflate/.test(String(headers['grpc-encoding']))) compressedCalls.set(this.stream, this);
    return this.isOpen;
  }

  /**
   * Inflates a message and charges its new size. Throws a gRPC status if the message is invalid or the call has ended.
   */
  inflate(compressed: Buffer): Buffer {
    const otherBytes = this.receivedBytes - compressed.length;
    const maxBytes = Math.min(LIMITS[this.sizeLimit], MAX_INFLATION_FACTOR * compressed.length);
    // The inflated size is unknown in advance. Charging `maxBytes` first would make a short message count as a large
    // call, which may not use the reserve. So only a message that proves to be large is charged before it is inflated
    // in full.
    let message = this.tryInflate(compressed, Math.min(maxBytes, MAX_UNCHARGED_INFLATION_BYTES));
    if (message === undefined) {
      this.setReceived(otherBytes + maxBytes);
      message = this.tryInflate(compressed, maxBytes);
    }
    if (message === undefined) this.refuseSize();
    else this.setReceived(otherBytes + message.length);
    if (message === undefined || !this.isOpen) throw inflationError();
    return message;
  }

  /** Returns undefined if the message has more than `maxOutputLength` bytes, or if the call has ended. */
  private tryInflate(compressed: Buffer, maxOutputLength: number): Buffer | undefined {
    if (!this.isOpen) return undefined;
    try {
      // The copy releases the rest of the chunk that zlib has allocated.
      return compressed.length === 0 ? compressed : Buffer.from(unzipSync(compressed, { maxOutputLength }));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE') return undefined;
      throw inflationError();
    }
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
    const hasResponded = stream.headersSent;
    if (!stream.writableEnded) endCall(stream, error);
    if (!hasResponded) return;
    // If the client does not read, the status queues behind the unread responses, and their memory stays in use. A
    // reset frees that memory. gRPC clients report this reset code as RESOURCE_EXHAUSTED.
    stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM);
    stream.destroy();
  }

  protected closeConnection(): void {
    this.stream.session?.close();
  }
}

/** The accounts of the gRPC calls that have announced compression. */
const compressedCalls = new WeakMap<ServerHttp2Stream, GrpcCall>();

/**
 * Charges compressed messages by their inflated size. The library would inflate all messages at once as they arrive,
 * before any interceptor receives them, and has no option to limit that. No earlier interceptor may wrap the call.
 */
export const meterInflation: ServerInterceptor = (_method, call) => {
  const account = compressedCalls.get(streamOfCall(call));
  if (account !== undefined)
    replaceDecompression(call, (message, encoding) => {
      const contents = message.subarray(PREFIX_BYTES);
      return encoding === 'identity' ? contents : account.inflate(contents);
    });
  return call as ServerInterceptingCall;
};

/** Finds the message boundaries in a gRPC request body without buffering the body. */
class MessageCounter {
  /** Number of bytes of the current prefix that have arrived, or 0 outside a prefix. */
  private prefixOffset = 0;
  /** Number of bytes of the current message that have not arrived. Incomplete while `prefixOffset` is positive. */
  private remainingBytes = 0;

  /** Returns the number of messages whose prefix ends in the next chunk of the body. */
  count(chunk: Buffer): number {
    let messages = 0;
    for (let offset = 0; offset < chunk.length;) {
      if (this.prefixOffset === 0 && this.remainingBytes > 0) {
        const skipped = Math.min(this.remainingBytes, chunk.length - offset);
        this.remainingBytes -= skipped;
        offset += skipped;
        continue;
      }
      const byte = chunk.readUInt8(offset++);
      // The first byte of a prefix is the compression flag, and the others are the length.
      if (this.prefixOffset > 0) this.remainingBytes = 256 * this.remainingBytes + byte;
      this.prefixOffset = (this.prefixOffset + 1) % PREFIX_BYTES;
      if (this.prefixOffset === 0) messages++;
    }
    return messages;
  }
}

/** Returns an error that the gRPC library sends as the status of the call, unless the call has already ended. */
function inflationError(): Error {
  return Object.assign(new Error(), { code: status.INTERNAL, details: 'cannot decompress the request' });
}

class HttpCall extends MeteredCall {
  protected readonly copies = 4;

  constructor(
    budget: CallBudget,
    profile: CallProfile,
    private readonly response: ServerResponse,
  ) {
    super(budget, profile);
  }

  /** Opens the account and starts to observe the request. Returns false if the account could not be opened. */
  admit(request: IncomingMessage): boolean {
    if (!this.tryOpenWith(request.headers)) return false;
    // If a client pipelines requests and disconnects, the responses that are still queued emit no `close`, and their
    // accounts would stay open forever. Each call therefore also listens to the socket, which can have many such
    // listeners.
    const { socket } = request;
    const close = (): void => {
      socket.off('close', close);
      this.close();
    };
    socket.setMaxListeners(0).on('close', close);
    this.response.once('close', close);
    // Until the library has inflated a request, the request counts with the largest size that it could have.
    const isCompressed = ENCODING_HEADERS.some((name) => (request.headers[name] ?? 'identity') !== 'identity');
    const addInflated = (chunk: Buffer): number =>
      Math.min(this.receivedBytes + MAX_INFLATION_FACTOR * chunk.length, LIMITS.requestBytes);
    // PUT is a file upload. Its body is streamed instead of collected in memory, and TCP slows a fast client down.
    if (request.method !== 'PUT') this.meterBody(request, isCompressed ? addInflated : undefined);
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
