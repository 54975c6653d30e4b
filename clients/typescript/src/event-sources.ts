// The two sources of events for `EventLoop`: a network, through PollEventLoop, and a standalone node, through watches.

import { EventEmitter, once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { Status } from 'nice-grpc-common';
import {
  type ApplicationEvent,
  ApplicationLifecycle,
  NetworkEngine,
} from '../../../src/gen/peerster/v1alpha/network.js';
import { fromDuration, toDuration } from './durations.js';
import { asTransientError, PeersterError } from './errors.js';
import type { Network } from './network.js';
import type { Node } from './node.js';
import { MAX_TIMER_MS, MIN_BACKOFF_MS } from './timeouts.js';

/** A deadline that has always passed, so that a poll returns only lifecycle events. */
export const PAST = -1_000;

/** Provides an event loop with nodes, events and time. All times are in milliseconds. */
export interface EventSource {
  readonly isVirtual: boolean;
  /** The network's seed. Undefined for a standalone node. */
  readonly seed: bigint | undefined;
  /** Returns the current time, or in virtual time, the time of the latest response. */
  now(): number;
  /** Fetches the time and the seed. */
  refresh(): Promise<void>;
  /** Returns the nodes that names, ranges and patterns select, in the order of the network. */
  select(selectors: readonly string[]): Promise<readonly Node[]>;
  /** Starts reporting the events of the nodes. */
  add(nodes: readonly Node[]): Promise<void>;
  /** Returns the next event, or undefined when the deadline is reached. */
  poll(deadline: number, signal: AbortSignal): Promise<ApplicationEvent | undefined>;
  /** Describes why the network has not converged. Returns an empty string if it has. */
  explain(): Promise<string>;
  close(): Promise<void>;
}

/** The events of a network's nodes. */
export class NetworkSource implements EventSource {
  isVirtual = true;
  seed: bigint | undefined;
  private readonly request = { loopId: '', nodes: [] as string[], eventCount: 0n };
  private time = 0;
  private receivedAt = 0;

  constructor(private readonly network: Network) {}

  now(): number {
    return this.time + (this.isVirtual ? 0 : performance.now() - this.receivedAt);
  }

  async refresh(): Promise<void> {
    const { rpc, name } = this.network;
    const { network } = await rpc.getNetwork({ network: name });
    this.isVirtual = network?.engine === NetworkEngine.NETWORK_ENGINE_EMULATED;
    this.seed = network?.seed;
    [this.time, this.receivedAt] = [fromDuration(network?.time), performance.now()];
  }

  async select(selectors: readonly string[]): Promise<readonly Node[]> {
    await this.network.nodeStatuses();
    const names = this.network.nodes.map(({ name }) => name);
    const selected = new Set(selectors.flatMap((selector) => resolveSelector(selector, names)));
    return names.filter((name) => selected.has(name)).map((name) => this.network.node(name));
  }

  async add(nodes: readonly Node[]): Promise<void> {
    for (const { name } of nodes) this.request.nodes.push(name);
  }

  async poll(deadline: number, signal: AbortSignal): Promise<ApplicationEvent | undefined> {
    const { request, network } = this;
    const { loopId, time, event } = await network.rpc.pollEventLoop(
      { ...request, network: network.name, deadline: toDuration(deadline) },
      { signal },
    );
    request.loopId = loopId;
    if (event !== undefined) request.eventCount++;
    [this.time, this.receivedAt] = [fromDuration(time), performance.now()];
    return event;
  }

  async explain(): Promise<string> {
    const { converged, description } = await this.network.explain();
    return converged ? '' : description;
  }

  async close(): Promise<void> {
    const { rpc, name } = this.network;
    const { loopId } = this.request;
    // The call fails if the network or the connection is gone. The server limits the number of abandoned loops.
    if (loopId !== '') await rpc.pollEventLoop({ network: name, loopId, deadline: toDuration(PAST) }).catch(() => {});
  }
}

/** Returns the names that a name, a range or a pattern selects. Throws UNKNOWN_NODE if there are none. */
function resolveSelector(selector: string, names: readonly string[]): readonly string[] {
  if (names.includes(selector)) return [selector];
  const [first = -1, last = -1] = selector.split('..').map((name) => names.indexOf(name));
  const source = selector
    .replace(/[$()+.[\\\]^{|}]/g, '\\$&')
    .replaceAll('*', '.*')
    .replaceAll('?', '.');
  const pattern = new RegExp(`^${source}$`, 'u');
  const found = first >= 0 && last >= 0 ? names.slice(first, last + 1) : names.filter((name) => pattern.test(name));
  if (found.length > 0) return found;
  throw new PeersterError(Status.NOT_FOUND, 'UNKNOWN_NODE', `no node matches "${selector}"; see network.nodes`);
}

/** Number of queued events at which the readers of a standalone node stop reading. */
const MAX_QUEUED_EVENTS = 1_000;

type Payload = NonNullable<ApplicationEvent['payload']>;

/** The events of a standalone node. A lost connection stops the application, and a reconnection starts it again. */
export class NodeSource implements EventSource {
  readonly isVirtual = false;
  readonly seed = undefined;
  private readonly startedAt = performance.now();
  private readonly closeController = new AbortController();
  /** Emits `change` whenever the queue or the failure changes. */
  private readonly changes = new EventEmitter();
  /** Lifecycle events come first, because a stop discards all other events. */
  private queue: ApplicationEvent[] = [];
  private failure: Error | undefined;
  private following: Promise<void> | undefined;
  /** The deadline of the poll that returned the latest message or member change. */
  private servedDeadline: number | undefined;

  constructor(private readonly node: Node) {}

  now(): number {
    return performance.now() - this.startedAt;
  }

  async refresh(): Promise<void> {}

  async select(selectors: readonly string[]): Promise<readonly Node[]> {
    const { name } = await this.node.info();
    for (const selector of selectors) resolveSelector(selector, [name]);
    return [this.node];
  }

  async add(): Promise<void> {
    this.following = this.follow();
    await once(this.changes, 'change');
  }

  async poll(deadline: number, signal: AbortSignal): Promise<ApplicationEvent | undefined> {
    const isLate = deadline < this.now();
    // Let the readers and abort signals run even if timers are always due.
    if (isLate) await new Promise(setImmediate);
    // Return one event per deadline even if it has passed. Otherwise, overdue timers could block all messages.
    const mayDeliver = !isLate || (deadline >= 0 && deadline !== this.servedDeadline);
    for (;;) {
      signal.throwIfAborted();
      if (this.failure !== undefined) throw this.failure;
      const isLifecycle = this.queue[0]?.payload?.$case === 'lifecycle';
      if (this.queue.length > 0 && (mayDeliver || isLifecycle)) {
        if (!isLifecycle) this.servedDeadline = deadline;
        this.changes.emit('change');
        return this.queue.shift();
      }
      if (this.now() >= deadline) return undefined;
      const timer = setTimeout(() => this.changes.emit('change'), Math.min(deadline - this.now(), MAX_TIMER_MS));
      await once(this.changes, 'change', { signal }).finally(() => clearTimeout(timer));
    }
  }

  async explain(): Promise<string> {
    return '';
  }

  async close(): Promise<void> {
    this.closeController.abort();
    await this.following;
  }

  private async follow(): Promise<void> {
    const { signal } = this.closeController;
    for (let isFirst = true; !signal.aborted && this.failure === undefined; isFirst = false) {
      const connection = new AbortController();
      let hasStarted = false;
      try {
        await this.read(AbortSignal.any([signal, connection.signal]), () => (hasStarted = true));
      } catch (error) {
        if (asTransientError(error) === undefined || (isFirst && !hasStarted)) this.failure = error as Error;
      }
      connection.abort();
      this.queue = this.queue.filter(({ payload }) => payload?.$case === 'lifecycle');
      if (hasStarted) this.push({ $case: 'lifecycle', value: ApplicationLifecycle.APPLICATION_LIFECYCLE_STOPPED });
      this.changes.emit('change');
      await sleep(MIN_BACKOFF_MS, undefined, { signal }).catch(() => {});
    }
  }

  /** Reads the node's watches until one of them ends. */
  private async read(signal: AbortSignal, onStart: () => void): Promise<void> {
    const { rpc } = this.node;
    const hasMembership = await rpc.listMembers({ pageSize: 1 }, { signal }).then(
      () => true,
      (error: PeersterError) => (error.reason === 'INVALID_STATE' ? false : Promise.reject(error)),
    );
    onStart();
    this.push({ $case: 'lifecycle', value: ApplicationLifecycle.APPLICATION_LIFECYCLE_STARTED }, hasMembership);
    const enqueue = async (payload: Payload): Promise<void> => {
      while (this.queue.length >= MAX_QUEUED_EVENTS) await once(this.changes, 'change', { signal });
      if (!signal.aborted) this.push(payload);
    };
    const readMessages = async (): Promise<void> => {
      for await (const { event } of rpc.watchRumors({ fromBeginning: true }, { signal }))
        for (const value of event?.$case === 'batch' ? event.value.messages : [])
          await enqueue({ $case: 'message', value });
    };
    if (!hasMembership) return readMessages();
    await new Promise<void>((resolve, reject) => {
      const readMembers = async (): Promise<void> => {
        let messages: Promise<void> | undefined;
        for await (const { event } of rpc.watchMembers({}, { signal })) {
          if (event?.$case === 'snapshot') await enqueue({ $case: 'memberSnapshot', value: event.value });
          else if (event?.$case === 'change') await enqueue({ $case: 'memberChange', value: event.value });
          // The first snapshot precedes all messages.
          messages ??= readMessages().then(resolve, reject);
        }
      };
      readMembers().then(resolve, reject);
    });
  }

  private push(payload: Payload, hasMembership = false): void {
    this.queue.push({ node: this.node.name, payload, hasMembership });
    this.changes.emit('change');
  }
}
