import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { signal } from '@preact/signals';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { ExplainResponseSchema, FaultSchema } from '../../src/gen/web/peerster/v1alpha/network_pb.js';
import {
  commandNodes,
  findFaults,
  findHalves,
  giveCommand,
  readQuality,
  setQuality,
} from '../../src/web/network/commands.js';
import { afterParting, describeParts, NODE_EFFECTS } from '../../src/web/network/effects.js';
import { findMarked } from '../../src/web/network/missing-reasons.js';
import { linkKey, type NodeState } from '../../src/web/network/model/changes.js';
import { NetworkModel } from '../../src/web/network/model/network-model.js';
import type { NetworkSession } from '../../src/web/network/session.js';

interface Network {
  /** As `A-B`. */
  readonly links: readonly string[];
  readonly states?: Readonly<Record<string, NodeState>>;
  readonly faults?: readonly MessageInitShape<typeof FaultSchema>[];
}

/** What the page knows of a network with nodes of one letter each. */
export function knownNetwork({ links, states = {}, faults = [] }: Network): NetworkModel {
  const model = new NetworkModel();
  const names = [...new Set([...links.flatMap((link) => link.split('-')), ...Object.keys(states)])].toSorted();
  for (const name of names) model.nodes.intern(name);
  const known = faults.map((fault, at) => create(FaultSchema, { id: `fault-${at}`, ...fault }));
  const key = (link: string): string =>
    linkKey(...(link.split('-').map((name) => model.nodes.intern(name)) as [number, number]));
  model.changes.setPresent(0, {
    states: names.map((name) => states[name] ?? 'up'),
    links: new Set(links.map(key)),
    faults: new Set(known.map(({ id }) => id)),
  });
  model.setFaults(known);
  return model;
}

export const CUT = { case: 'linkFailure', value: {} } as const;

/** A cut between two nodes. */
export function cutBetween(a: string, b: string): MessageInitShape<typeof FaultSchema> {
  return { kind: CUT, selection: { senders: { names: [a] }, receivers: { names: [b] } } };
}

const RING = ['A-B', 'B-C', 'C-D', 'D-E', 'E-A'];
const STAYS = 'Messages cannot cross the partition until the nodes are reconnected.';

describe('what comes of a command', () => {
  test('names the way that messages take round a cut link', () => {
    const network = knownNetwork({ links: RING, faults: [cutBetween('A', 'B')] });
    expect(afterParting('A', 'B', 'They are apart.')(network)).toBe(
      'They are apart. Messages now travel via E, D and C.',
    );
  });

  test('names who is cut off where there is no other way', () => {
    const network = knownNetwork({ links: ['A-B', 'B-C'], faults: [cutBetween('B', 'A')] });
    expect(afterParting('A', 'B', 'They are apart.')(network)).toBe(
      `They are apart. There is no path from A to the other nodes. ${STAYS}`,
    );
  });

  test('counts more than two parts', () => {
    const network = knownNetwork({ links: ['A-B', 'B-C'], states: { B: 'down', D: 'up' } });
    expect(NODE_EFFECTS.crash(['B'])(network)).toBe(`B crashed. The network is split into 3 groups. ${STAYS}`);
  });

  test('knows that messages do not go by way of nodes that are paused', () => {
    const network = knownNetwork({ links: ['A-B', 'B-C', 'C-D'], states: { B: 'paused' } });
    expect(describeParts(network)).toBe(`There is no path from A to the other nodes. ${STAYS}`);
  });

  test('says that all is well where it is', () => {
    expect(describeParts(knownNetwork({ links: RING, states: { A: 'down' } }))).toBe(
      'The remaining nodes are still connected.',
    );
    expect(describeParts(knownNetwork({ links: ['A-B'], states: { A: 'down' } }))).toBe('Only one node is up.');
    expect(describeParts(knownNetwork({ links: ['A-B'], states: { A: 'down', B: 'down' } }))).toBe('No nodes are up.');
  });

  test('sees no cut in a link that loses a part, and one in a link that loses all', () => {
    const lossy = (value: number) =>
      knownNetwork({ links: ['A-B'], faults: [{ ...cutBetween('A', 'B'), kind: { case: 'loss', value } }] });
    expect(describeParts(lossy(0.9))).toBe('The remaining nodes are still connected.');
    expect(describeParts(lossy(1))).toContain('There is no path from B');
  });

  test('knows that a cut between groups leaves alone who is in none', () => {
    const groups = [{ names: ['A'] }, { names: ['B'] }];
    expect(
      describeParts(knownNetwork({ links: ['A-B', 'B-C', 'C-A'], faults: [{ kind: CUT, selection: { groups } }] })),
    ).toBe('The remaining nodes are still connected.');
  });
});

const LINKS = ['A-B', 'B-C', 'C-D'];
const between = { senders: { names: ['A'] }, receivers: { names: ['B'] } };

describe('loss and delay of a link', () => {
  test('are those that were set for exactly this link, whichever end was named first', () => {
    const network = knownNetwork({
      links: LINKS,
      faults: [
        { kind: { case: 'loss', value: 0.3 }, selection: between },
        {
          kind: { case: 'delay', value: { distribution: { case: 'constant', value: { nanos: 5_000_000 } } } },
          selection: between,
        },
        { kind: { case: 'loss', value: 0.7 } },
        { kind: { case: 'loss', value: 0.9 }, selection: { ...between, oneWay: true } },
      ],
    });
    expect(readQuality(network, ['B', 'A'])).toEqual({ loss: 0.3, delay: 5 });
    expect(readQuality(network, ['B', 'C'])).toEqual({ loss: 0, delay: 0 });
    expect(readQuality(network, undefined)).toEqual({ loss: 0.7, delay: 0 });
  });

  test('do not count a fault that has ended', () => {
    const network = knownNetwork({ links: LINKS, faults: [cutBetween('A', 'B')] });
    expect(findFaults(network, ['A', 'B'])).toHaveLength(1);
    network.changes.add({ kind: 'fault', at: 1, id: 'fault-0', isInForce: false });
    expect(findFaults(network, ['A', 'B'])).toEqual([]);
  });
});

test('what an explanation speaks of is marked: who lacks something, and the links in question', () => {
  const { nodes } = knownNetwork({ links: LINKS });
  const missing = [{ node: 'D', obstacles: [{ link: { a: 'B', b: 'C' } }] }];
  expect(findMarked(create(ExplainResponseSchema, { missing }), nodes)).toEqual({
    nodes: new Set([3, 1, 2]),
    links: new Set([linkKey(1, 2)]),
  });
});

describe('two sides of a network', () => {
  test('are halves that hang together', () => {
    expect(findHalves(knownNetwork({ links: LINKS }))).toEqual([
      [0, 1],
      [2, 3],
    ]);
  });

  test('leave out nodes that are gone', () => {
    const network = knownNetwork({ links: ['B-C', 'C-D', 'D-E'], states: { A: 'removed' } });
    expect(findHalves(network)).toEqual([
      [1, 2],
      [3, 4],
    ]);
  });

  test('take in nodes without a link', () => {
    const sides = findHalves(knownNetwork({ links: ['A-B'], states: { C: 'up', D: 'up' } }));
    expect(new Set(sides.flat())).toEqual(new Set([0, 1, 2, 3]));
  });
});

describe('a command', () => {
  /** The page of a network that changes with each call. `calls`: what was asked of the server. */
  function pageOf(model: NetworkModel) {
    const calls: [string, unknown][] = [];
    const call = (name: string) => (request: unknown) => {
      calls.push([name, request]);
      model.changes.revision++;
      return Promise.resolve({});
    };
    const networks = new Proxy({}, { get: (_, name) => call(String(name)) });
    return {
      session: { name: 'net', model, api: { networks }, effect: signal('') } as unknown as NetworkSession,
      calls,
    };
  }

  test('goes to those of the chosen nodes that can take it', async () => {
    const { session, calls } = pageOf(knownNetwork({ links: ['A-B', 'B-C'], states: { B: 'paused', C: 'down' } }));
    await commandNodes(session, 'crash', [0, 1, 2]);
    expect(calls).toEqual([['crashNodes', { network: 'net', nodes: { names: ['A', 'B'] } }]]);
  });

  test('for another loss replaces the one before', async () => {
    const loss = { kind: { case: 'loss' as const, value: 0.3 }, selection: between };
    const { session, calls } = pageOf(knownNetwork({ links: LINKS, faults: [loss, cutBetween('A', 'B')] }));
    await setQuality(session, ['A', 'B'], { loss: 0.5, delay: 0 });
    const added = { kind: { case: 'loss', value: 0.5 }, selection: between };
    expect(calls).toEqual([
      ['addFaults', { network: 'net', faults: [added] }],
      ['healFaults', { network: 'net', ids: ['fault-0'] }],
    ]);
  });

  test('says what it did once the page knows of the change', async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const model = knownNetwork({ links: ['A-B'] });
    const { session } = pageOf(model);
    const given = giveCommand(session, () => Promise.resolve(), describeParts);
    await vi.advanceTimersByTimeAsync(100);
    expect(session.effect.value).toBe('');
    model.changes.add({ kind: 'node', at: 1, node: 0, change: 'crashed' });
    await vi.advanceTimersByTimeAsync(100);
    await given;
    expect(session.effect.value).toBe('Only one node is up.');
  });
});
