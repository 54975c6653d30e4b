// Tests the network commands of the web UI and the caption that describes their effect.

import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { Code, ConnectError } from '@connectrpc/connect';
import { signal } from '@preact/signals';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { FaultSchema } from '../../src/gen/web/peerster/v1alpha/network_pb.js';
import { describeTopology } from '../../src/web/network/caption-text.js';
import {
  findFaults,
  readLinkQuality,
  runNodeCommand,
  setLinkQuality,
  splitNodesInHalf,
} from '../../src/web/network/commands.js';
import { describeQuality } from '../../src/web/network/link-quality.js';
import { diagnoseRumor } from '../../src/web/network/missing-rumor.js';
import { linkKey, type NodeLifecycleState } from '../../src/web/network/model/changes.js';
import { NetworkModel } from '../../src/web/network/model/network-model.js';
import type { NetworkSession } from '../../src/web/network/session.js';

interface Network {
  /** Links in the form `A-B`. */
  readonly links: readonly string[];
  readonly states?: Readonly<Record<string, NodeLifecycleState>>;
  readonly faults?: readonly MessageInitShape<typeof FaultSchema>[];
}

/** Builds a network model whose nodes have single-letter names. */
export function buildModel({ links, states = {}, faults = [] }: Network): NetworkModel {
  const model = new NetworkModel();
  const names = [...new Set([...links.flatMap((link) => link.split('-')), ...Object.keys(states)])].toSorted();
  for (const name of names) model.nodes.intern(name);
  const known = faults.map((fault, at) => create(FaultSchema, { id: `fault-${at}`, ...fault }));
  const key = (link: string): string =>
    linkKey(...(link.split('-').map((name) => model.nodes.intern(name)) as [number, number]));
  model.changes.setSnapshot(0, {
    states: names.map((name) => states[name] ?? 'up'),
    links: new Set(links.map(key)),
    faults: new Map(known.map((fault) => [fault.id, fault])),
  });
  return model;
}

export const CUT = { case: 'linkFailure', value: {} } as const;

/** Returns a link failure between two nodes. */
export function cutBetween(a: string, b: string): MessageInitShape<typeof FaultSchema> {
  return { kind: CUT, selection: { senders: { names: [a] }, receivers: { names: [b] } } };
}

const RING = ['A-B', 'B-C', 'C-D', 'D-E', 'E-A'];

function caption(network: Network): string {
  const { nodes, changes } = buildModel(network);
  return describeTopology(nodes, changes).join(' ');
}

describe('the paths in the caption', () => {
  test('the caption lists the detour around a cut link', () => {
    expect(caption({ links: RING, faults: [cutBetween('A', 'B')] })).toBe(
      'A and B cannot reach each other directly. Messages can travel via E, D and C.',
    );
  });

  test('the caption names the isolated nodes if a cut link has no detour', () => {
    expect(caption({ links: ['A-B', 'B-C'], faults: [cutBetween('B', 'A')] })).toBe(
      'B and A cannot reach each other directly. There is no path from A to the other nodes.',
    );
  });

  test('the caption reports the number of disconnected groups of nodes if there are more than two', () => {
    expect(caption({ links: ['A-B', 'B-C'], states: { B: 'down', D: 'up' } })).toBe(
      'B crashed. The network is split into 3 groups.',
    );
  });

  test('the caption ignores paths through paused nodes', () => {
    expect(caption({ links: ['A-B', 'B-C', 'C-D'], states: { B: 'paused' } })).toBe(
      'B is paused. There is no path from A to the other nodes.',
    );
  });

  test('the caption reports no partition if the running nodes are connected', () => {
    expect(caption({ links: RING })).toBe('');
    expect(caption({ links: RING, states: { A: 'down' } })).toBe('A crashed.');
    expect(caption({ links: ['A-B'], states: { A: 'down', B: 'down' } })).toBe('A and B crashed.');
  });

  test('the caption treats a link as cut only if its packet loss is 100%', () => {
    const lossy = (value: number) =>
      caption({
        links: ['A-B'],
        faults: [{ ...cutBetween('A', 'B'), kind: { case: 'loss', value }, description: 'loss' }],
      });
    expect(lossy(0.9)).toBe('Loss.');
    expect(lossy(1)).toContain('There is no path from B');
  });

  test('a partition between groups does not affect nodes outside those groups', () => {
    const faults = [{ kind: CUT, selection: { groups: [{ names: ['A'] }, { names: ['B'] }] }, description: 'cut' }];
    expect(caption({ links: ['A-B', 'B-C', 'C-A'], faults })).toBe('Cut.');
  });
});

const LINKS = ['A-B', 'B-C', 'C-D'];
const between = { senders: { names: ['A'] }, receivers: { names: ['B'] } };

describe('readLinkQuality and findFaults', () => {
  test('readLinkQuality returns the packet loss and delay configured for one specific link, regardless of the order of its endpoints', () => {
    const network = buildModel({
      links: LINKS,
      faults: [
        { id: 'extra-1', kind: { case: 'loss', value: 0.3 }, selection: between },
        {
          id: 'extra-2',
          kind: { case: 'delay', value: { distribution: { case: 'constant', value: { nanos: 5_000_000 } } } },
          selection: between,
        },
        { id: 'extra-3', kind: { case: 'loss', value: 0.7 } },
        { id: 'extra-4', kind: { case: 'loss', value: 0.9 }, selection: { ...between, oneWay: true } },
      ],
    });
    expect(readLinkQuality(network.changes, ['B', 'A'])).toEqual({ loss: 0.3, delay: 5 });
    expect(readLinkQuality(network.changes, ['B', 'C'])).toEqual({ loss: 0, delay: 0 });
    expect(readLinkQuality(network.changes, undefined)).toEqual({ loss: 0.7, delay: 0 });
  });

  test('findFaults ignores healed faults', () => {
    const network = buildModel({ links: LINKS, faults: [cutBetween('A', 'B')] });
    expect(findFaults(network.changes, ['A', 'B'])).toHaveLength(1);
    network.changes.add({ kind: 'fault', at: 1, fault: create(FaultSchema, { id: 'fault-0' }), isActive: false });
    expect(findFaults(network.changes, ['A', 'B'])).toEqual([]);
  });
});

test('describeQuality describes each direction of a one-way partition, in which names take precedence', () => {
  const selection = { groups: [{ names: ['*'] }, { names: ['A'] }], oneWay: true };
  const faults = [create(FaultSchema, { kind: CUT, selection })];
  expect(describeQuality(faults, ['A', 'B'])).toBe(
    'From A to B: 0% packet loss and 0 ms delay. From B to A: 100% packet loss and 0 ms delay.',
  );
  expect(describeQuality(faults, undefined)).toContain('Some links differ.');
});

describe('diagnoseRumor', () => {
  /** Diagnoses a rumor that only A has. */
  function diagnose(network: Network) {
    const model = buildModel(network);
    model.rumors.accept({ origin: 'A', id: 1 }, 0, 0, -1);
    return diagnoseRumor(model, model.rumors.newest[0]!);
  }

  test('diagnoseRumor separates the nodes behind a cut from those that can still receive the rumor', () => {
    expect(diagnose({ links: LINKS, faults: [{ ...cutBetween('B', 'C'), description: 'cut' }] })).toEqual({
      text: 'No path leads from a node that has this message to C and D. The cut is in the way. The message has not reached B yet, although a path exists.',
      nodes: new Set([1, 2, 3]),
      links: new Set([linkKey(1, 2)]),
    });
  });

  test('diagnoseRumor highlights a lossy link only if it leads from a node with the rumor to a node without it', () => {
    const lossy = (a: string, b: string) => ({ ...cutBetween(a, b), kind: { case: 'loss', value: 0.5 } as const });
    const { links } = diagnose({ links: LINKS, faults: [lossy('A', 'B'), lossy('C', 'D')] });
    expect(links).toEqual(new Set([linkKey(0, 1)]));
  });

  test('diagnoseRumor names stopped nodes, and reports a rumor that no running node has', () => {
    expect(diagnose({ links: LINKS, states: { B: 'down' } }).text).toContain('Crashed or paused on the way: B.');
    expect(diagnose({ links: LINKS, states: { A: 'down' } }).text).toBe('No running node has this message.');
  });
});

describe('splitNodesInHalf', () => {
  test('splitNodesInHalf splits a line topology into two connected halves', () => {
    expect(splitNodesInHalf(buildModel({ links: LINKS }))).toEqual([
      [0, 1],
      [2, 3],
    ]);
  });

  test('splitNodesInHalf excludes removed nodes', () => {
    const network = buildModel({ links: ['B-C', 'C-D', 'D-E'], states: { A: 'removed' } });
    expect(splitNodesInHalf(network)).toEqual([
      [1, 2],
      [3, 4],
    ]);
  });

  test('splitNodesInHalf includes nodes that have no links', () => {
    const sides = splitNodesInHalf(buildModel({ links: ['A-B'], states: { C: 'up', D: 'up' } }));
    expect(new Set(sides.flat())).toEqual(new Set([0, 1, 2, 3]));
  });
});

describe('the faults in the caption', () => {
  const links = ['A-B', 'B-C', 'C-D'];
  const cut = (groups: readonly string[], oneWay = false) => ({
    kind: CUT,
    description: 'link failure',
    selection: { groups: groups.map((names) => ({ names: names.split(' ') })), oneWay },
  });
  const loss = { ...cut(['A', '*']), kind: { case: 'loss', value: 0.1 }, description: '10% packet loss' } as const;

  test('the caption names both sides of a partition, even if a milder fault is newer', () => {
    expect(caption({ links, faults: [cut(['A B', 'C D', '*']), loss] })).toBe(
      'The network is partitioned: A and B cannot reach C and D. 1 other fault is active.',
    );
  });

  test.each([
    ['a one-way partition', cut(['A', '*'], true)],
    ['a partition that omits a node', cut(['A', 'B C'])],
    ['three groups', cut(['A', 'B', 'C'])],
  ])("the caption uses the server's description for %s", (_, fault) => {
    expect(caption({ links, faults: [fault] })).toMatch(/^Link failure\. The/);
  });

  test('the caption describes packet loss and stopped nodes', () => {
    expect(caption({ links, faults: [loss], states: { A: 'down', B: 'paused', C: 'removed' } })).toBe(
      '10% packet loss. A crashed. B is paused.',
    );
  });
});

describe('network commands', () => {
  /** Returns a fake session that records each API call in `calls` and applies its faults to the model. */
  function fakeSession(model: NetworkModel, response = {}) {
    const calls: [string, unknown][] = [];
    const call = (name: string) => (request: unknown) => {
      calls.push([name, request]);
      model.changes.revision++;
      const { faults = [], ids = [] } = request as { faults?: MessageInitShape<typeof FaultSchema>[]; ids?: string[] };
      for (const fault of faults.map((each) => create(FaultSchema, each))) model.changes.faults.set(fault.id, fault);
      for (const id of ids) model.changes.faults.delete(id);
      return Promise.resolve(response);
    };
    const networks = new Proxy({}, { get: (_, name) => call(String(name)) });
    return {
      session: {
        name: 'net',
        model,
        api: { networks },
        statusText: signal(''),
        unansweredRequests: new Map(),
      } as unknown as NetworkSession,
      calls,
    };
  }

  test('runNodeCommand skips nodes whose state does not allow the command', async () => {
    const { session, calls } = fakeSession(buildModel({ links: ['A-B', 'B-C'], states: { B: 'paused', C: 'down' } }));
    await runNodeCommand(session, 'crash', [0, 1, 2]);
    expect(calls).toEqual([['crashNodes', { network: 'net', nodes: { names: ['A', 'B'] } }]]);
  });

  test("setLinkQuality replaces a link's previous packet loss fault", async () => {
    const loss = { id: 'extra-1', kind: { case: 'loss' as const, value: 0.3 }, selection: between };
    const { session, calls } = fakeSession(buildModel({ links: LINKS, faults: [loss, cutBetween('A', 'B')] }));
    await setLinkQuality(session, ['A', 'B'], { loss: 0.5, delay: 0 });
    const added = { id: expect.stringMatching(/^extra-\d+$/), kind: { case: 'loss', value: 0.5 }, selection: between };
    expect(calls).toEqual([
      ['addFaults', { network: 'net', faults: [added] }],
      ['healFaults', { network: 'net', ids: ['extra-1'] }],
    ]);
  });

  test('setLinkQuality adds to the baseline and to the faults that it keeps', async () => {
    const uniform = { case: 'uniform', value: { min: { seconds: 1n }, max: { seconds: 3n } } } as const;
    const model = buildModel({ links: LINKS, faults: [{ kind: { case: 'delay', value: { distribution: uniform } } }] });
    model.baseline = [create(FaultSchema, { kind: { case: 'loss', value: 0.3 } })];
    const { session, calls } = fakeSession(model);
    await setLinkQuality(session, undefined, { loss: 0.1, delay: 5 });
    expect(describeQuality(model.faultsIn(model.changes), undefined)).toBe(
      'All links: 37% packet loss and 2005 ms mean delay.',
    );
    expect(calls.map(([name]) => name)).toEqual(['addFaults']);
  });

  test('setLinkQuality neither copies nor heals a fault from a timeline or from another client', async () => {
    const model = buildModel({ links: LINKS, faults: [{ kind: { case: 'loss', value: 0.3 } }] });
    const { session, calls } = fakeSession(model);
    await setLinkQuality(session, undefined, { ...readLinkQuality(model.changes, undefined), delay: 5 });
    expect(calls).toMatchObject([['addFaults', { faults: [{ kind: { case: 'delay' } }] }]]);
    expect(describeQuality(model.faultsIn(model.changes), undefined)).toBe(
      'All links: 30% packet loss and 5 ms delay.',
    );
  });

  test('setLinkQuality repeats a request whose response was lost, and then heals only the replaced fault', async () => {
    const model = buildModel({ links: LINKS, faults: [{ id: 'extra-1', kind: { case: 'loss', value: 0.3 } }] });
    const { session, calls } = fakeSession(model);
    const { addFaults, healFaults } = session.api.networks;
    const errors = [Code.Unavailable, Code.AlreadyExists].map((code) => new ConnectError('failed', code));
    const failing: typeof addFaults = (request) => addFaults(request).then(() => Promise.reject(errors.shift()!));
    Object.assign(session.api, { networks: { addFaults: failing, healFaults } });
    const apply = () => setLinkQuality(session, undefined, { loss: 0.5, delay: 5 });
    await expect(apply()).rejects.toThrow('failed');
    await apply();
    expect(calls).toEqual([calls[0], calls[0], ['healFaults', { network: 'net', ids: ['extra-1'] }]]);
  });

  test('setLinkQuality displays the notes about faults without effect', async () => {
    const { session } = fakeSession(buildModel({ links: LINKS }), { notes: ['the fault has no effect'] });
    await setLinkQuality(session, ['A', 'D'], { loss: 0.1, delay: 0 });
    expect(session.statusText.value).toBe('The fault has no effect.');
  });

  test.each([
    [{ notes: ['first note', 'second note'] }, 'First note. Second note.'],
    [{}, ''],
  ])('a command replaces the earlier status text with the notes of the response %j', async (response, text) => {
    const { session } = fakeSession(buildModel({ links: LINKS }), response);
    session.statusText.value = 'An earlier error.';
    await runNodeCommand(session, 'crash', [0]);
    expect(session.statusText.value).toBe(text);
  });

  test('a command ends only after the model reflects its effect', async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const model = buildModel({ links: ['A-B'] });
    const session = { model, statusText: signal(''), api: { networks: { crashNodes: async () => ({}) } } };
    const onEnd = vi.fn<() => void>();
    void runNodeCommand(session as unknown as NetworkSession, 'crash', [0]).then(onEnd);
    await vi.advanceTimersByTimeAsync(100);
    expect(onEnd).not.toHaveBeenCalled();
    model.changes.add({ kind: 'node', at: 1, node: 0, change: 'crashed' });
    await vi.advanceTimersByTimeAsync(100);
    expect(onEnd).toHaveBeenCalled();
  });
});
