// The WatchEvents handler. Unlike messages, events are not stored in a log, so each watcher has its own bounded queue.

import { createContent } from '../../core/protocol/content.js';
import type { NodeEvent } from '../../core/protocol/events.js';
import { LIMITS, type LimitName } from '../../core/protocol/limits.js';
import { messageSize, privateContentOf } from '../../core/protocol/packet.js';
import type { WatchEventsResponse } from '../../gen/peerster/v1/node.js';
import { findAccount } from '../call-budget.js';
import { toEventKinds, toTraceEvent } from '../messages/event-messages.js';
import type { NodeHandler, ReadonlyServiceContext } from '../service-context.js';

interface QueuedEvent {
  readonly event: NodeEvent;
  readonly at: number;
}

/** A bounded queue of events that a watcher has not read yet. Events that do not fit are dropped and counted. */
export class WatchQueue {
  private events: QueuedEvent[] = [];
  private bytes = 0;
  private missed = 0;

  constructor(
    private readonly capacity: number = LIMITS.queuedEvents,
    private readonly byteCapacity: number = LIMITS.queuedEventBytes,
  ) {}

  /** Estimated memory of the queued events, in bytes. */
  get memoryBytes(): number {
    return this.bytes + this.events.length * EVENT_OVERHEAD_BYTES;
  }

  /** Adds an event. If the queue is full, drops the event and returns the limit that was reached. */
  push(event: NodeEvent, at: number): LimitName | undefined {
    if (this.events.length >= this.capacity || this.bytes >= this.byteCapacity) {
      this.missed++;
      return this.bytes >= this.byteCapacity ? 'queuedEventBytes' : 'queuedEvents';
    }
    this.events.push({ event, at });
    this.bytes += estimateEventBytes(event);
    return undefined;
  }

  /** Empties the queue. Returns the queued events and the number of later events that were dropped. */
  take(): { events: readonly QueuedEvent[]; missed: number } {
    const taken = { events: this.events, missed: this.missed };
    this.events = [];
    this.bytes = this.missed = 0;
    return taken;
  }
}

/** Estimates the memory that an event's payload retains, in bytes. */
function estimateEventBytes(event: NodeEvent): number {
  if ('rumor' in event) return messageSize(event.rumor);
  if (event.kind === 'client') return event.content.size;
  if (event.kind === 'status') return event.status.want.length * WANT_BYTES;
  if (event.kind === 'simple') return createContent(event.message.contents).size;
  if (event.kind === 'private' || event.kind === 'dropped')
    return event.message ? privateContentOf(event.message).size : 0;
  return event.kind === 'found' ? event.match.chunks.length * CHUNK_NUMBER_BYTES : 0;
}

/** Estimated size of a version vector entry, including the origin's name, in bytes. */
const WANT_BYTES = 64;
const EVENT_OVERHEAD_BYTES = 128;
const CHUNK_NUMBER_BYTES = 8;

/** Streams events until the call ends. Throws CLOSED when the node closes, and INVALID_REQUEST for an unknown kind. */
export const watchEvents: NodeHandler<'watchEvents', ReadonlyServiceContext> = async function* (
  context,
  request,
  call,
) {
  const { signal } = call;
  const account = findAccount(call);
  let drainingBytes = 0;
  const kinds = toEventKinds(request.kinds);
  const queue = new WatchQueue();
  const waiter = context.notifier.register(signal);
  const unsubscribe = context.control.onEvent(kinds, (event) => {
    const exceeded = queue.push(event, context.wallTime(context.control.clock.now()));
    if (exceeded !== undefined) context.control.limits?.record(exceeded);
    account?.resize('queue', drainingBytes + queue.memoryBytes);
    waiter.wake();
  });
  try {
    yield {
      payload: {
        $case: 'subscribed',
        value: { logReset: false, virtualTime: context.control.clock.isVirtual, versionVector: [] },
      },
    };
    while (!signal.aborted) {
      context.notifier.checkOpen();
      drainingBytes = queue.memoryBytes;
      yield* drainQueue(queue);
      drainingBytes = 0;
      account?.resize('queue', queue.memoryBytes);
      await waiter.wait();
    }
  } finally {
    unsubscribe();
    context.notifier.unregister(waiter);
  }
};

function* drainQueue(queue: WatchQueue): Generator<WatchEventsResponse> {
  const { events, missed } = queue.take();
  for (const { event, at } of events) yield { payload: { $case: 'event', value: toTraceEvent(event, at) } };
  if (missed > 0) yield { payload: { $case: 'missedEventCount', value: BigInt(missed) } };
}
