// Diverts the API calls of an event loop's handlers to the loop's stream, so that the server can suspend a handler.

import { AsyncLocalStorage } from 'node:async_hooks';
import { ClientError, Metadata } from 'nice-grpc-common';
import type { SendMessageRequest, SendMessageResponse } from '../../../src/gen/peerster/v1/node.js';
import {
  type CallError,
  type CallResult,
  type HandlerCall,
  NetworkState,
} from '../../../src/gen/peerster/v1alpha/network.js';
import { fromGrpcError, type PeersterError } from './errors.js';

type Call = Pick<HandlerCall, 'method' | 'node' | 'request' | 'watch'>;
type Reply = Omit<CallResult, 'error'> & { readonly error: PeersterError | undefined };
interface QueuedCall {
  readonly call: Call;
  readonly signal: AbortSignal | undefined;
  readonly resolve: (reply: Reply) => void;
}
/** Performs a SendMessage call of a handler to the named node. `call` makes the call over the loop's stream. */
export type Send = (
  node: string,
  request: SendMessageRequest,
  call: () => Promise<SendMessageResponse>,
) => Promise<SendMessageResponse>;

/** In a handler, holds a function that returns the invocation to which the calls of a NetworkService client belong. */
export const handlerContext = new AsyncLocalStorage<(networks: object) => Invocation | undefined>();
/** The open event loops, which read from trailers whether another call has moved a clock or changed a node. */
export const stateListeners = new Set<WeakRef<(state: NetworkState) => void>>();
/** The event loops that are running. */
export const runningLoops = new Set<{
  readonly networks: object | undefined;
  /** Sends the loop's outputs. Called before each call on the loop's connection that bypasses the loop's stream. */
  flush(): Promise<void>;
  /** Called for each read from a watch. The server cannot tell that a condition has read a watch's buffer. */
  onWatchRead(): void;
}>();

export function reportState(trailer: Metadata): void {
  const state = trailer.get('peerster-network-state-bin');
  for (const listener of stateListeners) {
    if (listener.deref() === undefined) stateListeners.delete(listener);
    else if (state !== undefined) listener.deref()?.(NetworkState.decode(state));
  }
}

/** One run of a handler. It lasts until the handler has returned and all its calls have been served, one at a time. */
export class Invocation {
  hasEnded = false;
  private readonly calls: QueuedCall[] = [];
  private outcome: PromiseSettledResult<unknown> | undefined;
  private wake = (): void => {};

  constructor(
    readonly description: string,
    readonly send: Send,
    private readonly onCallCanceled: () => void,
  ) {}

  /** Whether the handler has a call in progress, which a later send must not overtake. */
  get isCalling(): boolean {
    return this.calls.length > 0;
  }

  /** Whether the server should end the call in progress. */
  get isCallCanceled(): boolean {
    return this.calls[0]?.signal?.aborted === true;
  }

  async start(handler: () => unknown): Promise<void> {
    [this.outcome] = await Promise.allSettled([Promise.resolve().then(() => handler())]);
    this.wake();
  }

  /** Queues a call, which `signal` cancels. The promise never settles if the handler's node stops first. */
  call(call: Call, signal: AbortSignal | undefined): Promise<Reply> {
    this.wake();
    signal?.addEventListener('abort', this.onCallCanceled); // All calls of a loop add the same listener.
    return new Promise((resolve) => this.calls.push({ call, signal, resolve }));
  }

  /** Completes the previous call, and returns the next call. Returns undefined at the end, or throws the handler's error. */
  async advance(result: CallResult | undefined): Promise<Call | undefined> {
    if (result) this.calls.shift()?.resolve({ ...result, error: result.error && (await fromCallError(result.error)) });
    for (;;) {
      // Run all promise callbacks first, so that a call that the handler does not await still belongs to the handler.
      await new Promise((resolve) => queueMicrotask(() => process.nextTick(resolve)));
      if (this.outcome?.status === 'rejected') throw this.outcome.reason;
      this.hasEnded = this.outcome !== undefined && this.calls.length === 0;
      if (this.hasEnded || this.calls.length > 0) return this.calls[0]?.call;
      await new Promise<void>((resolve) => (this.wake = resolve));
    }
  }
}

export function fromCallError({ code, message, details }: CallError): Promise<PeersterError> {
  // oxlint-disable-next-line typescript/no-unsafe-enum-assignment -- The field contains a gRPC status code.
  return fromGrpcError(new ClientError('', code, message), Metadata({ 'grpc-status-details-bin': details }));
}
