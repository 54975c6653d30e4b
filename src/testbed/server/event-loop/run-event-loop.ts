// The handler of RunEventLoop.

import type { CallContext } from 'nice-grpc-common';
import type { RpcMethod } from '../../../api/rpc-method.js';
import { invalidRequest } from '../../../core/protocol/errors.js';
import type * as api from '../../../gen/peerster/v1alpha/network.js';
import { Waiter } from '../../../node/control/change-notifier.js';
import { withinBudget } from '../memory/admission.js';
import type { NetworkRegistry } from '../network-registry.js';
import { LoopSession } from './loop-session.js';

const MAX_LOOPS_PER_NETWORK = 64;
/** Maximum number of requests that a client may send before it has received the responses to earlier requests. */
const MAX_QUEUED_REQUESTS = 16;

/** The local socket of a loop. See loop-socket.ts. */
interface LoopSocket {
  readonly address: string;
  /** Sends a response. If the client has not connected, returns false and accepts no later connection. */
  respond(response: api.RunEventLoopResponse): boolean;
  close(): void;
}

/** Opens a socket that passes its requests to the reader. Returns undefined if the system does not allow that. */
export type OfferSocket = (key: Uint8Array, requests: RequestReader) => Promise<LoopSocket | undefined>;

/**
 * Runs an event loop until the client ends the stream. Throws INVALID_REQUEST, UNKNOWN_NETWORK or CLOSED.
 *
 * @param methods The methods that handlers can call, by path.
 * @param offerSocket Undefined if the clients are in this process.
 */
export async function* runEventLoop(
  networks: NetworkRegistry,
  methods: ReadonlyMap<string, RpcMethod>,
  requests: AsyncIterable<api.RunEventLoopRequest>,
  call: CallContext,
  offerSocket: OfferSocket | undefined,
): AsyncGenerator<api.RunEventLoopResponse> {
  let session: LoopSession | undefined;
  const reader = new RequestReader(requests, () => session?.interrupt());
  const first = (await reader.next())?.action;
  if (first?.$case !== 'open') throw invalidRequest('the first request of an event loop must set "open"');
  const hosted = networks.find(first.value.network);
  if (hosted.eventLoopCount === MAX_LOOPS_PER_NETWORK)
    throw invalidRequest(`the network already has ${MAX_LOOPS_PER_NETWORK} event loops; close those that are unused`);
  const opened = (session = new LoopSession(hosted, first.value, methods, call));
  const signals = [call.signal, hosted.closing];
  for (const signal of signals) signal.addEventListener('abort', reader.end);
  hosted.eventLoopCount++;
  let socket: LoopSocket | undefined;
  try {
    if (first.value.socketKey.length > 0) socket = await offerSocket?.(first.value.socketKey, reader);
    yield opened.describe(socket?.address);
    for (let request = await reader.next(); request !== undefined; request = await reader.next()) {
      const response = await withinBudget(hosted, () => opened.handle(request));
      hosted.checkOpen();
      if (socket?.respond(response) !== true) yield response;
    }
    hosted.memory.stopped.throwIfAborted();
    hosted.checkOpen();
  } finally {
    hosted.eventLoopCount--;
    for (const signal of signals) signal.removeEventListener('abort', reader.end);
    opened.close();
    socket?.close();
  }
}

/** Reads requests ahead, so that an interrupt or the end of the stream takes effect while another request waits. */
class RequestReader {
  private readonly queue: api.RunEventLoopRequest[] = [];
  private readonly waiter = new Waiter();
  private hasEnded = false;
  private failure: Error | undefined;

  constructor(
    requests: AsyncIterable<api.RunEventLoopRequest>,
    private readonly interrupt: () => void,
  ) {
    this.read(requests).then(this.end, this.fail);
  }

  /** Returns the next request, or undefined at the end of the stream. */
  async next(): Promise<api.RunEventLoopRequest | undefined> {
    while (this.queue.length === 0 && !this.hasEnded) await this.waiter.wait();
    if (this.failure !== undefined) throw this.failure;
    if (this.hasEnded) this.interrupt();
    return this.queue.shift();
  }

  readonly end = (): void => {
    this.hasEnded = true;
    this.waiter.wake();
    this.interrupt();
  };

  readonly fail = (error: unknown): void => {
    this.failure ??= error as Error;
    this.end();
  };

  /** Throws INVALID_REQUEST if too many requests are waiting. */
  add(request: api.RunEventLoopRequest): void {
    if (request.action?.$case === 'interrupt') this.interrupt();
    else if (this.queue.push(request) > MAX_QUEUED_REQUESTS)
      throw invalidRequest('too many pending requests; wait for each response before sending the next request');
    this.waiter.wake();
  }

  private async read(requests: AsyncIterable<api.RunEventLoopRequest>): Promise<void> {
    for await (const request of requests) this.add(request);
  }
}
