import { toDuration } from '../../../clients/typescript/src/durations.js';
import { toEnum } from '../../api/messages/enums.js';
import { toEvent } from '../../api/messages/event-messages.js';
import type { EventKind, NodeEvent } from '../../core/protocol/events.js';
import * as api from '../../gen/peerster/v1alpha/network.js';
import type { Engine } from '../engines/engine.js';
import type { NetworkObserver } from '../engines/network-observer.js';
import { DROP } from '../scenario/links/link-rule.js';

/** An event of a network. Nodes are numbers. */
export interface HistoryEntry {
  readonly kind: api.NetworkEventKind;
  /** ms of the network's time. */
  readonly at: number;
  /** Undefined for a fault, which is about links. */
  readonly node?: number;
  /** The other end of the link. */
  readonly other?: number;
  /** That of an accepted rumor. */
  readonly origin?: string;
  /** That of a trace. */
  readonly event?: NodeEvent;
  /** The rest as a message, which is made for readers only. */
  readonly payload: () => api.NetworkEvent['payload'];
}

/** A datagram on its way: most entries are such, and a function for each would take more memory than the rest. */
class SentPacket implements HistoryEntry {
  constructor(
    private readonly history: History,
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
    const way = delay === DROP ? { lost: true, delay: undefined } : { lost: false, delay: toDuration(delay) };
    return {
      $case: 'packet',
      value: { receiver: this.history.nameOf(this.other), kind: packet, sizeBytes: bytes, ...way },
    };
  }
}

/** Events kept for readers. A power of two; about 8 MB. */
const DEFAULT_CAPACITY = 65_536;

/**
 * The last events of a network, numbered from 0. Changes of nodes, links and faults are recorded always. Packets and deliveries cost time, so
 * their recording starts with the first reader; then it goes on, so that a reader can resume.
 *
 * Invariant: every number from `oldest` up to `end` can be read.
 */
export class History {
  end = 0;
  private readonly entries: (HistoryEntry | undefined)[] = [];
  private readonly tracedKinds = new Set<EventKind>();
  private readonly listeners = new Set<(entry: HistoryEntry) => void>();
  private readonly stopObservingChanges: () => void;
  private stopObserving: (() => void) | undefined;

  constructor(
    private readonly engine: Engine,
    private readonly capacity: number = DEFAULT_CAPACITY,
  ) {
    this.stopObservingChanges = engine.observe({
      onNodeChange: (at, node, change) => {
        const payload = () => ({ $case: 'change', value: toEnum(api.NodeChange, change) }) as const;
        this.append({ kind: api.NetworkEventKind.NETWORK_EVENT_KIND_NODE, at, node, payload });
      },
      onLinkChange: (at, node, other, up) => {
        const payload = () => ({ $case: 'link', value: { peer: this.nameOf(other), up } }) as const;
        this.append({ kind: api.NetworkEventKind.NETWORK_EVENT_KIND_LINK, at, node, other, payload });
      },
    });
  }

  get oldest(): number {
    return Math.max(0, this.end - this.capacity);
  }

  at(number: number): HistoryEntry {
    return this.entries[number % this.capacity] as HistoryEntry;
  }

  /** Starts recording everything, if it has not started, and adds these kinds of traces. */
  start(tracedKinds: readonly EventKind[]): void {
    const before = this.tracedKinds.size;
    for (const kind of tracedKinds) this.tracedKinds.add(kind);
    if (this.stopObserving !== undefined && this.tracedKinds.size === before) return;
    this.stopObserving?.(); // an engine calls `wants` when an observer is added
    this.stopObserving = this.engine.observe(this.createObserver());
  }

  /** Calls `listener` after each event; it must not block. Returns the function that removes it. */
  listen(listener: (entry: HistoryEntry) => void): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  stop(): void {
    this.stopObservingChanges();
    this.stopObserving?.();
    this.stopObserving = undefined;
  }

  fault(at: number, id: string, active: boolean): void {
    this.append({
      kind: api.NetworkEventKind.NETWORK_EVENT_KIND_FAULT,
      at,
      payload: () => ({ $case: 'fault', value: { id, active } }),
    });
  }

  /** Observes traces only if some are selected: engines build events only for observers that want them. */
  private createObserver(): NetworkObserver {
    const observer: NetworkObserver = {
      onPacket: (at, node, other, kind, bytes, delay) =>
        this.append(new SentPacket(this, at, node, other, kind, bytes, delay)),
      onAccepted: (at, node, origin, id, from) => {
        const payload = () => ({ $case: 'accepted', value: { origin, id, sender: this.nameOf(from) } }) as const;
        this.append({ kind: api.NetworkEventKind.NETWORK_EVENT_KIND_ACCEPTED, at, node, origin, payload });
      },
    };
    if (this.tracedKinds.size === 0) return observer;
    return {
      ...observer,
      onEvent: (at, node, event) => {
        const payload = () => ({ $case: 'trace', value: toEvent(event, this.engine.time.toWall(at)) }) as const;
        this.append({ kind: api.NetworkEventKind.NETWORK_EVENT_KIND_TRACE, at, node, event, payload });
      },
      wants: (kind) => this.tracedKinds.has(kind),
    };
  }

  private append(entry: HistoryEntry): void {
    this.entries[this.end++ % this.capacity] = entry;
    for (const listener of this.listeners) listener(entry);
  }

  /** Empty for a number that no node has. */
  nameOf(node = -1): string {
    return this.engine.names[node] ?? '';
  }
}
