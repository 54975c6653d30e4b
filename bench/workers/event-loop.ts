// The baseline for the emulated engine: a minimal discrete-event simulation of flooding, without a real protocol.

import { handleRequests } from '../harness/handle-requests.js';

/** Number of random nodes to which each node forwards a new rumor. */
const FANOUT = 6;

interface Event {
  readonly at: number;
  readonly to: number;
  readonly origin: string;
  readonly id: number;
}

let state = 12_345;

/** Returns a pseudorandom integer in [0, n), using the xorshift32 generator. */
function randomBelow(n: number): number {
  state ^= state << 13;
  state >>>= 0;
  state ^= state >>> 17;
  state ^= state << 5;
  state >>>= 0;
  return state % n;
}

/** A binary min-heap of events ordered by time, which is the textbook event queue of a simulator. */
class Heap {
  readonly events: Event[] = [];

  push(event: Event): void {
    const { events } = this;
    let i = events.length;
    events.push(event);
    while (i > 0) {
      const parent = (i - 1) >> 1;
      if ((events[parent] as Event).at <= event.at) break;
      events[i] = events[parent] as Event;
      i = parent;
    }
    events[i] = event;
  }

  pop(): Event {
    const { events } = this;
    const top = events[0] as Event;
    const last = events.pop() as Event;
    const { length } = events;
    if (length === 0) return top;
    let i = 0;
    for (;;) {
      let child = 2 * i + 1;
      if (child >= length) break;
      if (child + 1 < length && (events[child + 1] as Event).at < (events[child] as Event).at) child++;
      if ((events[child] as Event).at >= last.at) break;
      events[i] = events[child] as Event;
      i = child;
    }
    events[i] = last;
    return top;
  }
}

/** Simulates the spread of the rumors. Returns the number of events and the elapsed time in milliseconds. */
function spread(nodes: number, rumors: number): { readonly events: number; readonly ms: number } {
  const heap = new Heap();
  const seen = Array.from({ length: nodes }, () => new Map<string, number>());
  let now = 0;
  const receive = (node: number, origin: string, id: number): void => {
    const known = seen[node] as Map<string, number>;
    if (id <= (known.get(origin) ?? 0)) return;
    known.set(origin, id);
    for (let i = 0; i < FANOUT; i++)
      heap.push({ at: now + 10 + randomBelow(90_000) / 1_000, to: randomBelow(nodes), origin, id });
  };
  const startedAt = performance.now();
  for (let rumor = 0; rumor < rumors; rumor++) receive(rumor, `n${rumor}`, 1);
  let events = 0;
  for (; heap.events.length > 0; events++) {
    const event = heap.pop();
    now = event.at;
    receive(event.to, event.origin, event.id);
  }
  return { events, ms: performance.now() - startedAt };
}

handleRequests({
  /** Returns the event rate. Warm-up runs come first, as they do for the emulated engine. */
  run({ nodes, rumors = 1 }: { readonly nodes: number; readonly rumors?: number }) {
    for (let round = 0; round < 5; round++) spread(1_000, 1);
    const rounds = Array.from({ length: Math.ceil(100_000 / nodes) }, () => spread(nodes, rumors));
    const [events, ms] = [
      rounds.reduce((sum, round) => sum + round.events, 0),
      rounds.reduce((sum, round) => sum + round.ms, 0),
    ];
    return { eventsPerSecond: (events / ms) * 1_000 };
  },
});
