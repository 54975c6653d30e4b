// The server side of the clients' event loops (PollEventLoop).
//
// A loop stores, for each node, the state that it last reported to the client and a feed of the node's events. Nothing
// is queued for lifecycle events: the next one follows from comparing the reported state with the node's state.
//
// In real time, a deadline can pass while the request is on its way, and the timers of a busy client can be overdue all
// the time. Each node may therefore return one message or member change per deadline even if the deadline has passed.
// Otherwise, such a client would never receive a message. A negative deadline returns only lifecycle events.

import { randomUUID } from 'node:crypto';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { toMilliseconds } from '../../api/messages/durations.js';
import { stringToEnum } from '../../api/messages/enums.js';
import type { NodeRoute } from '../../api/node-route.js';
import { GRPC_STATUS_CODES } from '../../api/status-codes.js';
import { invalidRequest, PeersterError } from '../../core/protocol/errors.js';
import * as api from '../../gen/peerster/v1alpha/network.js';
import { Waiter } from '../../node/control/change-notifier.js';
import type { Engine } from '../engines/engine.js';
import type { NodeStateChange } from '../engines/network-observer.js';
import { roundToMicroseconds } from '../scenario/links/link-rule.js';
import { type ApplicationFeed, DirectFeed, type EventPayload, StreamFeed, statusOf } from './application-feeds.js';
import type { MemoryAccount } from './memory-budget.js';
import { estimateWatchOfAll } from './memory-estimates.js';
import { resolveNodeIndex } from './select-nodes.js';

/** Maximum number of loops per network. A client that exits without closing its loop leaves the loop behind. */
const MAX_LOOPS = 64;

/** The parts of a `HostedNetwork` that event loops use. */
interface LoopHost {
  readonly engine: Engine;
  readonly nodeRoutes: { to(node: number): NodeRoute };
  readonly memory: MemoryAccount;
  readonly closing: AbortSignal;
}

/** The event loops of one network. */
export class EventLoops {
  /** Loops by ID, from the least to the most recently polled. */
  private readonly loops = new Map<string, PolledLoop>();

  constructor(private readonly host: LoopHost) {}

  /** Handles PollEventLoop. Throws the errors that network.proto lists, CLOSED, or the abort reason of the signal. */
  async poll(request: api.PollEventLoopRequest, signal: AbortSignal): Promise<api.PollEventLoopResponse> {
    const { engine, closing } = this.host;
    closing.throwIfAborted();
    if (request.deadline === undefined) throw invalidRequest('deadline is required');
    // At time 0, only a negative deadline is in the past.
    const isNegative = request.deadline.seconds < 0n || request.deadline.nanos < 0;
    const deadline = isNegative ? -1 : roundToMicroseconds(toMilliseconds(request.deadline, 'deadline'));
    const isKept = request.nodes.length > 0;
    if (!isKept) this.delete(request.loopId);
    const loopId = isKept ? request.loopId || randomUUID() : '';
    const loop = isKept && request.loopId !== '' ? this.find(loopId) : new PolledLoop(this.host);
    try {
      if (isKept) {
        loop.update(request);
        this.keep(loopId, loop);
      }
      // `close` does not reach a loop without nodes, so the call itself must end when the network closes.
      const event = await loop.next(deadline, isKept ? signal : AbortSignal.any([signal, closing]));
      return { loopId, time: toDuration(engine.time.now), event };
    } catch (error) {
      // The client never learns the ID of a loop whose first call fails.
      if (request.loopId === '') {
        this.loops.delete(loopId);
        loop.close();
      }
      closing.throwIfAborted();
      throw error;
    } finally {
      if (!isKept) loop.close();
    }
  }

  close(): void {
    for (const id of this.loops.keys()) this.delete(id);
  }

  private find(id: string): PolledLoop {
    const loop = this.loops.get(id);
    if (loop === undefined) throw loopDeletedError();
    return loop;
  }

  private keep(id: string, loop: PolledLoop): void {
    this.loops.delete(id);
    this.loops.set(id, loop);
    if (this.loops.size > MAX_LOOPS) this.delete(this.loops.keys().next().value as string);
  }

  private delete(id: string): void {
    this.loops.get(id)?.close();
    this.loops.delete(id);
  }
}

function loopDeletedError(): PeersterError {
  return new PeersterError(
    'INVALID_STATE',
    `the event loop no longer exists: it was closed, the network was created again, or the network has more than ${MAX_LOOPS} loops; create a new loop`,
  );
}

/** One event loop. */
class PolledLoop {
  /** Applications by node index, in ascending order. */
  private applications = new Map<number, Application>();
  /** The node indexes of the names in the previous request. A removed node stays valid while the client lists it. */
  private indexes = new Map<string, number>();
  /** The node that returned the latest message or member change. */
  private lastTurn = -1;
  private eventCount = 0n;
  private last: { readonly application: Application; readonly payload: EventPayload } | undefined;
  /** Ends the call in progress. */
  private call: { readonly controller: AbortController; readonly waiter: Waiter } | undefined;
  private readonly stopObserving: () => void;
  private readonly wake = (): void => this.call?.waiter.wake();

  constructor(private readonly host: LoopHost) {
    this.stopObserving = host.engine.observe({
      onNodeChange: (_at, node, change) => {
        this.applications.get(node)?.onNodeChange(change);
        this.wake();
      },
    });
  }

  /** Applies the node list and the event count of a request. */
  update({ nodes, eventCount }: api.PollEventLoopRequest): void {
    const isResponseLost = this.last !== undefined && eventCount === this.eventCount - 1n;
    if (eventCount !== this.eventCount && !isResponseLost)
      throw invalidRequest(`invalid event_count ${eventCount}: the loop has returned ${this.eventCount} events`);
    if (
      nodes.length !== this.indexes.size ||
      new Set(nodes).size < nodes.length ||
      !nodes.every((name) => this.indexes.has(name))
    )
      this.setNodes(nodes);
    if (isResponseLost) this.last?.application.putBack(this.last.payload);
    this.eventCount = eventCount;
    this.last = undefined;
  }

  private setNodes(names: readonly string[]): void {
    const { host, applications: previous } = this;
    const indexes = new Map(names.map((name) => [name, this.indexes.get(name) ?? resolveNodeIndex(host.engine, name)]));
    const nodes = [...new Set(indexes.values())].sort((a, b) => a - b);
    host.memory.check([estimateWatchOfAll(nodes.filter((node) => !previous.has(node)).length)]);
    this.indexes = indexes;
    this.applications = new Map(
      nodes.map((node) => [node, previous.get(node) ?? new Application(host, node, this.wake)]),
    );
    for (const [node, application] of previous) if (!this.applications.has(node)) application.close();
  }

  /** Waits for the next event. Returns undefined if the deadline is reached first. */
  async next(deadline: number, callSignal: AbortSignal): Promise<api.ApplicationEvent | undefined> {
    // The newer call wins, because it may arrive before the cancellation of the call that it replaces.
    this.call?.controller.abort(new PeersterError('INVALID_STATE', 'another call is polling this event loop'));
    const [controller, waiter] = [new AbortController(), new Waiter()];
    this.call = { controller, waiter };
    const { signal } = controller;
    const cancel = (): void => controller.abort(callSignal.reason);
    callSignal.throwIfAborted();
    callSignal.addEventListener('abort', cancel);
    signal.addEventListener('abort', () => waiter.wake());
    const { time } = this.host.engine;
    const isLate = deadline < roundToMicroseconds(time.now);
    try {
      return await (time.isVirtual
        ? this.nextInVirtualTime(deadline, isLate, signal)
        : this.nextInRealTime(deadline, isLate, signal, waiter));
    } finally {
      callSignal.removeEventListener('abort', cancel);
    }
  }

  private async nextInVirtualTime(
    deadline: number,
    isLate: boolean,
    signal: AbortSignal,
  ): Promise<api.ApplicationEvent | undefined> {
    if (isLate) return this.take(() => false);
    const { time } = this.host.engine;
    // Wait even if an event is ready, so that everything else that is due at this instant happens first.
    for (;;) {
      const isReady = await time.until(
        () => this.select(() => true) !== undefined,
        Math.max(0, deadline - time.now),
        signal,
      );
      signal.throwIfAborted();
      const event = this.take(() => true);
      if (event !== undefined || !isReady) return event;
    }
  }

  private async nextInRealTime(
    deadline: number,
    isLate: boolean,
    signal: AbortSignal,
    waiter: Waiter,
  ): Promise<api.ApplicationEvent | undefined> {
    let hasExpired = isLate;
    const cancelTimer = this.host.engine.time.at(deadline, () => {
      hasExpired = true;
      waiter.wake();
    });
    try {
      for (; ; await waiter.wait()) {
        signal.throwIfAborted();
        // Wait for nodes that have just come up, even past the deadline, so that this call reports their start.
        if ([...this.applications.values()].filter((each) => each.connect() === 'opening').length > 0) continue;
        const event = this.take((each) => !isLate || (deadline >= 0 && each.servedDeadline !== deadline));
        if (this.last !== undefined && event?.payload?.$case !== 'lifecycle')
          this.last.application.servedDeadline = deadline;
        if (event !== undefined || hasExpired) return event;
      }
    } finally {
      cancelTimer();
    }
  }

  /** Returns the application that has the next event. `mayDeliver` restricts all events except lifecycle events. */
  private select(mayDeliver: (application: Application) => boolean): Application | undefined {
    for (const application of this.applications.values()) if (application.hasLifecycleEvent) return application;
    let first: Application | undefined;
    for (const application of this.applications.values()) {
      if (!mayDeliver(application) || !application.isReady()) continue;
      if (application.node > this.lastTurn) return application;
      first ??= application;
    }
    return first;
  }

  private take(mayDeliver: (application: Application) => boolean): api.ApplicationEvent | undefined {
    const application = this.select(mayDeliver);
    if (application === undefined) return undefined;
    const payload = application.take();
    if (payload.$case !== 'lifecycle') this.lastTurn = application.node;
    this.last = { application, payload };
    this.eventCount++;
    const isStart = payload.$case === 'lifecycle' && payload.value === toLifecycle('started');
    return { node: application.name, payload, hasMembership: isStart && application.hasMembership };
  }

  close(): void {
    this.call?.controller.abort(loopDeletedError());
    this.stopObserving();
    for (const application of this.applications.values()) application.close();
  }
}

type Lifecycle = 'started' | 'stopped' | 'paused' | 'resumed';

function toLifecycle(lifecycle: Lifecycle): api.ApplicationLifecycle {
  return stringToEnum(api.ApplicationLifecycle, lifecycle);
}

/** The server's view of the application on one node. */
class Application {
  readonly name: string;
  hasMembership = false;
  /** In real time, the deadline of the call that returned the latest message or member change. */
  servedDeadline: number | undefined;
  /** The latest lifecycle event that was returned. */
  private reported: Lifecycle = 'stopped';
  /** The feed of the node's current run. It is closed when the node stops, which also reveals a quick restart. */
  private feed: ApplicationFeed | undefined;
  private wasFeedLost = false;
  private hasUnreportedPause = false;
  /** A message or member change whose response did not reach the client. */
  private unreceived: EventPayload | undefined;
  /** A lifecycle event whose response did not reach the client. It can overtake `unreceived`. */
  private unreceivedLifecycle: EventPayload | undefined;

  constructor(
    private readonly host: LoopHost,
    readonly node: number,
    private readonly wake: () => void,
  ) {
    this.name = host.engine.names[node] as string;
  }

  onNodeChange(change: NodeStateChange): void {
    if (change === 'paused') this.hasUnreportedPause = true;
    if (change === 'crashed' || change === 'removed') this.close();
  }

  /** Opens the feed if the application is about to start. Returns the state of the feed while the node is up. */
  connect(): ApplicationFeed['state'] | undefined {
    const { engine, nodeRoutes } = this.host;
    if (this.feed?.state === 'lost') {
      this.close();
      this.wasFeedLost = true;
    }
    if (engine.state(this.node) !== 'up') return undefined;
    if (this.reported === 'stopped')
      this.feed ??= engine.time.isVirtual
        ? new DirectFeed(engine, this.node)
        : new StreamFeed({ findRoute: () => nodeRoutes.to(this.node), onChange: this.wake, isRetry: this.wasFeedLost });
    return this.feed?.state;
  }

  get hasLifecycleEvent(): boolean {
    return this.unreceivedLifecycle !== undefined || this.nextLifecycle() !== undefined;
  }

  /** Reports whether a message or a member change is ready. */
  isReady(): boolean {
    if (this.reported === 'stopped' || this.reported === 'paused') return false;
    try {
      return this.unreceived !== undefined || this.feed?.isReady() === true;
    } catch (error) {
      if (statusOf(error) !== GRPC_STATUS_CODES.RESUME_TOKEN_EXPIRED) throw error;
      throw new PeersterError(
        'RESUME_TOKEN_EXPIRED',
        `${this.name} has discarded a message that its application has not received, because its log is full; increase the maxLogEntries or maxLogBytes setting. The log must fit all messages that arrive at once, for example after a restart, or while the event loop is not running`,
      );
    }
  }

  /** Returns the next event. Call this method only if there is a lifecycle event or the application is ready. */
  take(): EventPayload {
    const { unreceived, unreceivedLifecycle } = this;
    this.unreceivedLifecycle = undefined;
    if (unreceivedLifecycle !== undefined) return unreceivedLifecycle;
    const lifecycle = this.nextLifecycle();
    if (lifecycle === undefined) {
      this.unreceived = undefined;
      return unreceived ?? (this.feed as ApplicationFeed).take();
    }
    if (lifecycle === 'started') {
      this.connect();
      this.hasMembership = this.feed?.hasMembership === true;
    }
    if (lifecycle === 'stopped') this.unreceived = undefined;
    if (lifecycle !== 'resumed') this.hasUnreportedPause = false;
    this.reported = lifecycle;
    return { $case: 'lifecycle', value: toLifecycle(lifecycle) };
  }

  putBack(payload: EventPayload): void {
    if (payload.$case === 'lifecycle') this.unreceivedLifecycle = payload;
    else this.unreceived = payload;
  }

  close(): void {
    this.feed?.close();
    this.feed = undefined;
    this.wasFeedLost = false;
  }

  private nextLifecycle(): Lifecycle | undefined {
    const { engine } = this.host;
    const state = engine.state(this.node);
    if (this.reported === 'stopped')
      return state === 'up' && (engine.time.isVirtual || this.feed?.state === 'open') ? 'started' : undefined;
    if (this.feed === undefined) return 'stopped';
    if (this.reported === 'paused') return state === 'up' ? 'resumed' : undefined;
    return this.hasUnreportedPause ? 'paused' : undefined;
  }
}
