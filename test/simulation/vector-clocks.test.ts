// Checks the vector clock log for ShiViz against a happened-before relation that the test computes independently.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { Digest } from '../../src/testbed/engines/digest.js';
import { isShiVizEventKind, ShiVizLog } from '../../src/testbed/recording/capture/shiviz-log.js';
import { parseNetworkFile } from '../../src/testbed/scenario/yaml/network-file.js';
import { runScenarioOnce } from '../support/scenarios.js';
import { makeTestDirectory } from '../support/test-directory.js';

const { path: directory } = makeTestDirectory();

/** A network with packet loss, duplication, corruption, reordering and a node crash. */
const FAULTY_NETWORK = `
nodes: [ann, b b, 100%, dan, eve]
topology: ring
links: { delay: 1-80 ms, loss: 10%, duplication: 20%, corruption: 10% }
warmUp: 0 s
workload: { every: 100 ms, messages: 8 }
timeline:
  - { at: 200 ms, crash: dan }
  - { at: 400 ms, restart: dan, memory: lost }
end: 1 s
`;

interface LoggedEvent {
  readonly event: string;
  readonly host: string;
  readonly clock: Readonly<Record<string, number>>;
}

/**
 * Parses a log as ShiViz does, using the regular expressions in its first two lines. `expression` overrides the event
 * pattern, for example with ShiViz's default pattern for pasted logs.
 */
function readLog(text: string, expression?: string): Record<string, readonly LoggedEvent[]> {
  const [first = '', second = '', ...lines] = text.split('\n');
  const parts = lines.join('\n').split(new RegExp(second.replace('(?<trace>.*)', '(.*)'), 'm'));
  const runs: Record<string, readonly LoggedEvent[]> = {};
  for (let at = 1; at < parts.length; at += 2)
    runs[parts[at] as string] = [...(parts[at + 1] as string).matchAll(new RegExp(expression ?? first, 'gm'))].map(
      ({ groups }) => {
        const { event, host, clock } = groups as Record<string, string>;
        return {
          event: event as string,
          host: host as string,
          clock: JSON.parse(clock as string) as Record<string, number>,
        };
      },
    );
  return runs;
}

/**
 * Records the events of a run with their direct causes: the previous event at the same node and, for an arrival, the
 * send event. Arrivals are matched to sends by their scheduled arrival time, independently of the method that the log
 * uses.
 */
class Causality {
  readonly events: { readonly node: number; readonly causes: number[] }[] = [];
  private readonly last = new Map<number, number>();
  private readonly inFlight = new Map<string, number[]>();

  sent(_at: number, from: number): void {
    this.add(from);
  }

  /** Records that the most recently sent datagram, or a duplicate of it, is in flight. */
  transit(at: number, from: number, to: number, delay: number): void {
    const key = `${from} ${to} ${at + delay}`;
    this.inFlight.set(key, [...(this.inFlight.get(key) ?? []), this.events.length - 1]);
  }

  arrived(at: number, from: number, to: number): void {
    this.add(to, this.inFlight.get(`${from} ${to} ${at}`)?.shift());
  }

  readonly wants = isShiVizEventKind;

  onEvent(_at: number, node: number): void {
    this.add(node);
  }

  onNodeChange(_at: number, node: number): void {
    this.add(node);
  }

  private add(node: number, cause?: number): void {
    const causes = [this.last.get(node), cause].filter((each) => each !== undefined);
    this.last.set(node, this.events.length);
    this.events.push({ node, causes });
  }

  /** Returns, for each event, the set of all events that happened before it. */
  history(): readonly ReadonlySet<number>[] {
    const before: Set<number>[] = [];
    for (const { causes } of this.events)
      before.push(new Set(causes.flatMap((cause) => [cause, ...(before[cause] as Set<number>)])));
    return before;
  }
}

describe('vector clock log', () => {
  test('the logged vector clocks match the happened-before relation of a run with faults', async () => {
    const [path, causality] = [join(directory, 'rough.log'), new Causality()];
    const log = new ShiVizLog(path);
    const digest = new Digest();
    vi.spyOn(digest, 'packet').mockImplementation((at, from, to, delay) => causality.transit(at, from, to, delay));
    const observers = [log.observerOf('rough'), () => causality];
    await runScenarioOnce(parseNetworkFile(FAULTY_NETWORK, 'rough'), {
      observers,
      audit: { invariants: false, digest },
    });
    log.close();
    const { rough = [] } = readLog(readFileSync(path, 'utf8'));
    expect(rough.length).toBeGreaterThan(200);
    expect(rough.map(({ host }) => host)).toEqual(
      causality.events.map(({ node }) => ['ann', 'b%20b', '100%25', 'dan', 'eve'][node]),
    );
    const history = causality.history();
    const isBefore = (a: LoggedEvent, b: LoggedEvent): boolean =>
      a !== b && Object.entries(a.clock).every(([host, events]) => events <= (b.clock[host] ?? 0));
    const wrong = rough.flatMap((b, later) =>
      rough.flatMap((a, earlier) => (isBefore(a, b) === history[later]?.has(earlier) ? [] : [[a, b]])),
    );
    expect(wrong).toEqual([]);
  });

  test("the vector clock log restarts each node's clock at 1 for every run, as ShiViz requires", async () => {
    const path = join(directory, 'two.log');
    const log = new ShiVizLog(path);
    for (const seed of [1, 2])
      await runScenarioOnce(parseNetworkFile(FAULTY_NETWORK, 'rough'), {
        seed,
        observers: [log.observerOf(`seed ${seed}`)],
      });
    log.close();
    const text = readFileSync(path, 'utf8');
    const runs = readLog(text);
    expect(Object.keys(runs)).toEqual(['seed 1', 'seed 2']);
    expect(
      Object.values(readLog(text, '(?<event>.*)\\n(?<host>\\S*) (?<clock>{.*})')).map(({ length }) => length),
    ).toEqual(Object.values(runs).map(({ length }) => length));
    for (const events of Object.values(runs)) {
      const counts = new Map<string, number>();
      for (const { host, clock } of events) {
        expect(clock[host]).toBe((counts.get(host) ?? 0) + 1);
        counts.set(host, clock[host] as number);
      }
    }
  });
});
