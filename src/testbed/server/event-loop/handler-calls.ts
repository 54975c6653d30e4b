// Runs the API calls that handlers send over the stream of their event loop.

import { type CallContext, Metadata, Status } from 'nice-grpc-common';
import { toDuration } from '../../../../clients/typescript/src/durations.js';
import { WATCH_METADATA_KEY, WATCH_READY_TRAILER_KEY } from '../../../../clients/typescript/src/watch-metadata.js';
import { getRequiredScope } from '../../../api/access/method-scopes.js';
import { requireScope } from '../../../api/access/scope.js';
import { DEADLINE_METADATA_KEY } from '../../../api/call-context.js';
import { toMilliseconds } from '../../../api/messages/durations.js';
import { NETWORK_METADATA_KEY, NODE_METADATA_KEY } from '../../../api/node-route.js';
import { methodName, type RpcMethod } from '../../../api/rpc-method.js';
import { emitWarning, STATUS_DETAILS_KEY, toServerError } from '../../../api/status.js';
import { createContent } from '../../../core/protocol/content.js';
import { invalidRequest } from '../../../core/protocol/errors.js';
import { NodeServiceDefinition, SendMessageRequest } from '../../../gen/peerster/v1/node.js';
import type {
  BestEffortSend,
  CallError,
  CallResult,
  HandlerCall,
  NetworkServiceDefinition,
} from '../../../gen/peerster/v1alpha/network.js';
import type { NodeControl } from '../../../node/control/node-control.js';
import { decodePercentEncoding } from '../../../text/percent-encoding.js';
import type { NodeState } from '../../scenario/scenario-node.js';
import type { PrivateSend } from '../failure-report/trace.js';
import { describeError } from '../failure-report/traced-sends.js';
import type { HostedNetwork } from '../hosted-network.js';
import type { LoopTask } from './scheduler.js';

type NameOf<Methods> = Methods[keyof Methods] extends { name: infer Name } ? Name : never;
type MethodName = NameOf<typeof NodeServiceDefinition.methods> | NameOf<typeof NetworkServiceDefinition.methods>;
const methodNames = (...names: MethodName[]): ReadonlySet<string> => new Set(names);

/** The NetworkService methods that wait for network time. */
const WAITING_NETWORK_METHODS = methodNames('Advance', 'RunUntil', 'AwaitConverged');
/** The streaming methods that end by themselves, and wait for network time until then. */
const FINITE_STREAMS = methodNames('DownloadFile', 'SearchFiles');
/** The methods that must take effect before the next handler runs, even in real time. */
const STOPPING_METHODS = methodNames('CrashNodes', 'PauseNodes');
/** Maximum network time between a node's first refusal of a call and the report that the node has stopped. */
const STOP_REPORT_TIMEOUT_MS = 1_000;

/** Time after which a best-effort send is given up, because the node's process may have been paused meanwhile. */
const SEND_TIMEOUT_MS = 1_000;
/** The statuses with which a send ends if its node has stopped or is paused. */
const NODE_UNAVAILABLE: ReadonlySet<unknown> = new Set([Status.UNAVAILABLE, Status.DEADLINE_EXCEEDED]);
const SEND_MESSAGE = `/${NodeServiceDefinition.fullName}/SendMessage`;

function endsByItself({ path, requestStream, responseStream }: RpcMethod): boolean {
  return !requestStream && (!responseStream || FINITE_STREAMS.has(methodName(path)));
}

/**
 * Reports whether a method can wait for network time. On the emulated engine, these methods wait for nothing else. All
 * other methods can take real time, for example to build a report in slices, but they never need the clock.
 */
export function canWait(method: RpcMethod): boolean {
  return method.path.startsWith(`/${NodeServiceDefinition.fullName}/`)
    ? endsByItself(method)
    : WAITING_NETWORK_METHODS.has(methodName(method.path));
}

export class HandlerCalls {
  /**
   * @param methods The server's methods, by path.
   * @param stream The context of the loop's stream, whose credentials apply to the calls.
   */
  constructor(
    private readonly hosted: HostedNetwork,
    private readonly methods: ReadonlyMap<string, RpcMethod>,
    private readonly stream: CallContext,
  ) {}

  /** Reports whether other handlers may run while the call is in progress. */
  canSuspend({ method: path }: HandlerCall): boolean {
    const method = this.methods.get(path);
    if (method === undefined) return false;
    return this.hosted.engine.time.isVirtual ? canWait(method) : !STOPPING_METHODS.has(methodName(path));
  }

  /** Runs a call without letting it advance virtual time. Never rejects, because the result contains the error. */
  async run(task: LoopTask, call: HandlerCall): Promise<CallResult> {
    const { time } = this.hosted.engine;
    const controller = new AbortController();
    task.call = controller;
    const release = time.hold?.();
    try {
      // In real time, a node can be paused while its handler runs. Delay the call until the pause ends, because an
      // application that was paused together with its node could not make calls.
      if (task.isPaused) await this.awaitState(task, (state) => state !== 'paused', Number.POSITIVE_INFINITY);
      const result = await this.invoke(call, controller);
      if (result.error?.code === Status.UNAVAILABLE) await this.awaitOwnStop(task, call);
      return result;
    } catch (error) {
      return { responses: [], error: toCallError(error, this.createContext(call, controller.signal)) };
    } finally {
      release?.();
    }
  }

  /**
   * Sends a best-effort message from the node of a task, as a SendMessage call would. Never rejects. Returns the error
   * of the call, unless the node is unavailable.
   */
  async send({ id, node }: LoopTask, { destination, payload }: BestEffortSend): Promise<CallError | undefined> {
    const { engine, trace } = this.hosted;
    try {
      if (node === undefined) throw invalidRequest(`task ${id} has no node to send from; use a call instead`);
      const send = { destination, payload: payload?.value ?? '', bestEffort: true };
      const state = engine.state(node);
      const control = engine.time.isVirtual && state === 'up' ? engine.control(node) : undefined;
      if (state === 'paused') trace.recordPrivateSend(node, send).failure = `${engine.names[node]} is paused`;
      else if (control !== undefined) this.sendDirectly(control, node, send);
      else if (state === 'up') return await this.sendByCall(node, send);
    } catch (error) {
      const failure = toCallError(error, { ...this.stream, trailer: Metadata() });
      if (!NODE_UNAVAILABLE.has(failure.code)) return failure;
    }
    return undefined;
  }

  /** Bypasses the layers of the API, which cost several times as much as the send. */
  private sendDirectly(control: NodeControl, node: number, send: PrivateSend): void {
    const { trace, commands } = this.hosted;
    const message = trace.recordPrivateSend(node, send);
    commands.omit(`a private message from ${control.info.name}`);
    try {
      control.command(({ services }) => services.sendBestEffort(createContent(send.payload), send.destination));
    } catch (error) {
      message.failure = describeError(error);
      throw error;
    }
  }

  private async sendByCall(node: number, { destination, payload }: PrivateSend): Promise<CallError | undefined> {
    const content = typeof payload === 'string' ? { text: payload } : { data: payload };
    const message = SendMessageRequest.fromPartial({ ...content, destination, bestEffort: true });
    const call = {
      taskId: 0,
      method: SEND_MESSAGE,
      node: encodeURIComponent(this.hosted.engine.names[node] as string),
      request: SendMessageRequest.encode(message).finish(),
      timeout: toDuration(SEND_TIMEOUT_MS),
      handler: '',
    };
    const { error } = await this.invoke(call, new AbortController());
    return NODE_UNAVAILABLE.has(error?.code) ? undefined : error;
  }

  private async invoke(call: HandlerCall, controller: AbortController): Promise<CallResult> {
    const { time } = this.hosted.engine;
    const method = this.findMethod(call.method);
    const context = this.createContext(call, controller.signal);
    const timeoutMs = call.timeout && toMilliseconds(call.timeout, 'timeout');
    let hasTimedOut = false;
    const expire = (): void => {
      hasTimedOut = true;
      controller.abort();
    };
    const cancelTimer = timeoutMs === undefined ? undefined : time.at(time.now + timeoutMs, expire);
    const responses: Uint8Array[] = [];
    try {
      for await (const response of method.call(call.request, context)) responses.push(response);
      return { responses, error: undefined, watchReady: context.trailer.has(WATCH_READY_TRAILER_KEY) || undefined };
    } catch (error) {
      const timeout = { code: Status.DEADLINE_EXCEEDED, message: 'Deadline exceeded', details: new Uint8Array() };
      return { responses, error: hasTimedOut ? timeout : toCallError(error, context) };
    } finally {
      cancelTimer?.();
    }
  }

  private findMethod(path: string): RpcMethod {
    const [method, scope] = [this.methods.get(path), getRequiredScope(path)];
    if (method === undefined || scope === undefined || !endsByItself(method))
      throw invalidRequest(`invalid method "${path}": must be a unary method, a file download or a file search`);
    if (scope !== 'public') requireScope(this.stream, scope, methodName(path));
    return method;
  }

  private createContext({ node, watch }: HandlerCall, signal: AbortSignal): CallContext {
    const metadata = Metadata(this.stream.metadata).set(NETWORK_METADATA_KEY, encodeURIComponent(this.hosted.name));
    metadata.delete(DEADLINE_METADATA_KEY);
    if (node !== '') metadata.set(NODE_METADATA_KEY, encodeURIComponent(decodePercentEncoding(node)));
    if (watch) metadata.set(WATCH_METADATA_KEY, watch.replace(/[^ -~]/g, '?')); // Metadata must be printable ASCII.
    return { metadata, signal, peer: this.stream.peer, header: Metadata(), trailer: Metadata(), sendHeader: () => {} };
  }

  /** Delays the error of a node that is about to stop, because an application ends together with its node. */
  private async awaitOwnStop(task: LoopTask, call: HandlerCall): Promise<void> {
    const { engine, stoppingNodes } = this.hosted;
    if (task.node === undefined || engine.find(decodePercentEncoding(call.node)) !== task.node) return;
    if (stoppingNodes.has(task.node)) await this.awaitState(task, (state) => state !== 'up', Number.POSITIVE_INFINITY);
    else if (!engine.time.isVirtual && (await this.isUnreachable(call)))
      await this.awaitState(task, (state) => state !== 'up', STOP_REPORT_TIMEOUT_MS);
  }

  private async isUnreachable(call: HandlerCall): Promise<boolean> {
    const getNodeCall = { ...call, method: `/${NodeServiceDefinition.fullName}/GetNode`, request: new Uint8Array() };
    return (await this.invoke(getNodeCall, new AbortController())).error !== undefined;
  }

  private async awaitState(task: LoopTask, isAwaited: (state: NodeState) => boolean, timeoutMs: number): Promise<void> {
    const { engine } = this.hosted;
    await engine.time.until(() => isAwaited(engine.state(task.node as number)), timeoutMs, task.call?.signal);
  }
}

/** Converts an exception to the status with which a call in the given context would end. */
export function toCallError(error: unknown, context: CallContext): CallError {
  const { code, details: message } = toServerError(error, context, emitWarning);
  return { code, message, details: context.trailer.get(STATUS_DETAILS_KEY) ?? new Uint8Array() };
}
