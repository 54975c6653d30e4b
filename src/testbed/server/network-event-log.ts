// The event log of a network, from which WatchNetwork and RunUntil read.

import { toDuration } from '../../../clients/typescript/src/durations.js';
import { stringToEnum } from '../../api/messages/enums.js';
import { toTraceEvent } from '../../api/messages/event-messages.js';
import type { EventKind, NodeEvent } from '../../core/protocol/events.js';
import { MemberChangeReason, MemberState } from '../../gen/peerster/v1/node.js';
import * as api from '../../gen/peerster/v1alpha/network.js';
import { splitOrigin } from '../../text/origin.js';
import type { Engine } from '../engines/engine.js';
import { toFaultMessage } from '../engines/fault-messages.js';
import type { NetworkObserver } from '../engines/network-observer.js';
import type { LinkFault } from '../scenario/faults/fault.js';
import { DROP } from '../scenario/links/link-rule.js';

/** An event in a network. Nodes are identified by their index in the engine. */
export interface NetworkEventEntry {
  readonly kind: api.NetworkEventKind;
  /** Time of the event, in milliseconds of network time. */
  readonly at: number;
  /** The node at which the event occurred. Undefined for fault events, which apply to links. */
  readonly node?: number;
  /** The other end of the link, for link and packet events, or the member that changed. */
  readonly other?: number;
  /** The rumor's origin, if the event is the acceptance of a rumor. */
  readonly origin?: string;
  /** The node event, if this is a trace event. */
  readonly event?: NodeEvent;
  /** Builds the API payload. This is deferred because most events are never read. */
  readonly payload: () => api.NetworkEvent['payload'];
}

/**
 * An event for a sent packet. Most log entries are packets, so they use a class instead of a closure to save memory.
 */
class SentPacket implements NetworkEventEntry {
  constructor(
    private readonly eventLog: NetworkEventLog,
    readonly at: number,
    readonly node: number,
    readonly other: number,
    private readonly packet: string,
    private readonly bytes: number,
    private readonly delay: number,
  ) {}

  get kind(): api.NetworkEventKind {
    return api.NetworkEventKind.NETWORK_EVENT_KIND_PACKET;
  }

  payload(): api.NetworkEvent['payload'] {
    const { packet, bytes, delay } = this;
    const outcome = delay === DROP ? { lost: true, delay: undefined } : { lost: false, delay: toDuration(delay) };
    return {
      $case: 'packet',
      value: { receiver: this.eventLog.nameOf(this.other), kind: packet, sizeBytes: bytes, ...outcome },
    };
  }
}

/** Default number of retained events, which take about 8 MB. */
const DEFAULT_CAPACITY = 65_536;

/**
 * A ring buffer of a network's most recent events, numbered from 0.
 *
 * Changes to nodes, links, positions, members and faults are always recorded. Recording packets and deliveries is expensive, so it starts
 * with the first reader. It then stays enabled so that readers can resume.
 *
 * Invariant: every position from `oldest` up to, but not including, `end` can be read.
 */
export class NetworkEventLog {
  end = 0;
  private readonly entries: (NetworkEventEntry | undefined)[] = [];
  private readonly tracedKinds = new Set<EventKind>();
  private readonly listeners = new Set<(entry: NetworkEventEntry) => void>();
  private readonly stopObservingChanges: () => void;
  private stopObserving: (() => void) | undefined;

  constructor(
    private readonly engine: Engine,
    private readonly capacity: number = DEFAULT_CAPACITY,
  ) {
    this.stopObservingChanges = engine.observe({
      onNodeChange: (at, node, change) => {
        const payload = () => ({ $case: 'change', value: stringToEnum(api.NodeChange, change) }) as const;
        this.append({ kind: api.NetworkEventKind.NETWORK_EVENT_KIND_NODE, at, node, payload });
      },
      onLinkChange: (at, node, other, up) => {
        const payload = () => ({ $case: 'link', value: { peer: this.nameOf(other), up } }) as const;
        this.append({ kind: api.NetworkEventKind.NETWORK_EVENT_KIND_LINK, at, node, other, payload });
      },
      wants: (kind) => kind === 'member' && engine.membership !== undefined,
      onEvent: (at, node, event) => {
        if (event.kind !== 'member') return;
        const value = {
          name: event.member.name,
          state: stringToEnum(MemberState, event.member.state),
          reason: stringToEnum(MemberChangeReason, event.reason),
        };
        const [kind, other] = [api.NetworkEventKind.NETWORK_EVENT_KIND_MEMBER, engine.find(value.name) ?? node];
        this.append({ kind, at, node, other, payload: () => ({ $case: 'member', value }) });
      },
    });
  }

  get oldest(): number {
    return Math.max(0, this.end - this.capacity);
  }

  at(position: number): NetworkEventEntry {
    return this.entries[position % this.capacity] as NetworkEventEntry;
  }

  /** Starts recording packets and deliveries if necessary, and adds the given kinds of trace events. */
  start(tracedKinds: readonly EventKind[]): void {
    const before = this.tracedKinds.size;
    for (const kind of tracedKinds) this.tracedKinds.add(kind);
    if (this.stopObserving !== undefined && this.tracedKinds.size === before) return;
    // Register a new observer, because an engine evaluates `wants` only when an observer is added.
    this.stopObserving?.();
    this.stopObserving = this.engine.observe(this.createObserver());
  }

  /** Calls `listener` after each event. The listener must not block. Returns a function that removes the listener. */
  listen(listener: (entry: NetworkEventEntry) => void): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  stop(): void {
    this.stopObservingChanges();
    this.stopObserving?.();
    this.stopObserving = undefined;
  }

  recordFault(at: number, active: LinkFault & { readonly id: string }, isActive: boolean, description: string): void {
    const payload = () => {
      const fault = { ...toFaultMessage(active.id, active), description };
      const value = { id: fault.id, active: isActive, description, fault };
      return { $case: 'fault', value } as const;
    };
    this.append({ kind: api.NetworkEventKind.NETWORK_EVENT_KIND_FAULT, at, payload });
  }

  recordMove(at: number, node: number, value: api.MoveEvent): void {
    const payload = () => ({ $case: 'move', value }) as const;
    this.append({ kind: api.NetworkEventKind.NETWORK_EVENT_KIND_MOVE, at, node, payload });
  }

  /**
   * Creates the observer. It omits `onEvent` unless traces are selected, so that engines do not build unused events.
   */
  private createObserver(): NetworkObserver {
    const observer: NetworkObserver = {
      onPacket: (at, node, other, kind, bytes, delay) =>
        this.append(new SentPacket(this, at, node, other, kind, bytes, delay)),
      onAccepted: (at, node, origin, id, from) => {
        const payload = () =>
          ({ $case: 'accepted', value: { ...splitOrigin(origin), id, sender: this.nameOf(from) } }) as const;
        this.append({ kind: api.NetworkEventKind.NETWORK_EVENT_KIND_ACCEPTED, at, node, origin, payload });
      },
    };
    if (this.tracedKinds.size === 0) return observer;
    return {
      ...observer,
      onEvent: (at, node, event) => {
        const payload = () => {
          const trace = toTraceEvent(event, this.engine.time.toWall(at));
          const peer = this.engine.peerLinks?.toGossipAddress(trace.peer) ?? trace.peer;
          return { $case: 'trace', value: { ...trace, peer } } as const;
        };
        this.append({ kind: api.NetworkEventKind.NETWORK_EVENT_KIND_TRACE, at, node, event, payload });
      },
      wants: (kind) => this.tracedKinds.has(kind),
    };
  }

  private append(entry: NetworkEventEntry): void {
    this.entries[this.end++ % this.capacity] = entry;
    for (const listener of this.listeners) listener(entry);
  }

  /** Returns the name of a node, or an empty string if no node has this index. */
  nameOf(node = -1): string {
    return this.engine.names[node] ?? '';
  }
}
