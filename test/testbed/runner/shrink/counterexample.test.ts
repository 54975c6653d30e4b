// Tests which events appear in the counterexample for each kind of failure.

import { expect, test } from 'vitest';
import { PeersterError } from '../../../../src/core/protocol/errors.js';
import { isRumor, routeRumor, rumor, status, want } from '../../../../src/core/protocol/packet.js';
import type {
  ProgramEvent,
  ProgramProcess,
  ProgramResponse,
} from '../../../../src/testbed/engines/foreign-nodes/stdio-protocol.js';
import { buildCounterexample, type Counterexample } from '../../../../src/testbed/runner/shrink/counterexample.js';
import type { Scenario } from '../../../../src/testbed/scenario/scenario.js';
import { decode, encode } from '../../../../src/wire/codec.js';
import { fakeProgramStarter, fakePrograms } from '../../../support/fake-programs.js';
import { rumorOrRoute, textOf } from '../../../support/messages.js';
import { read } from '../../network-file/files.js';

const TWO_PROGRAMS = 'nodes: 2\ntopology: line\nprograms: { node: cat, interface: stdio }';
const PROGRAM_BESIDE_BUILT_IN = 'nodes: 2\ntopology: line\nprograms: { nodes: n1, node: cat, interface: stdio }';
const PROGRAM_BETWEEN_BUILT_INS = 'nodes: 3\ntopology: line\nprograms: { nodes: n2, node: cat, interface: stdio }';

/** Builds a counterexample for a scenario in which every external program uses the given response function. */
function counterexampleOf(scenario: Scenario, respond: ProgramProcess['respond']): Promise<Counterexample | undefined> {
  return buildCounterexample(scenario, { seed: 1, invariants: false, programStarter: fakePrograms(respond) });
}

const stepsOf = (counterexample: Counterexample | undefined) =>
  counterexample?.steps.map(({ kind, from, to = '', text }) => `${kind} ${from} ${to}: ${text}`);

test("a program's clock never moves backward when the inputs of a node that started late are replayed", async () => {
  const times: number[][] = [];
  const start = (): ProgramProcess => {
    const ofProcess: number[] = [];
    times.push(ofProcess);
    const respond = ({ now }: ProgramEvent) => {
      ofProcess.push(now);
      return { actions: [], lines: [] };
    };
    return { begin: () => true, respond, end: () => {} };
  };
  const scenario = read(`${TWO_PROGRAMS}
timeline:
  - { at: 100 ms, crash: n1 }
  - { at: 500 ms, restart: n1, memory: lost }
  - { at: 600 ms, publish: { from: n1, text: a } }
end: 1 s
`);
  await buildCounterexample(scenario, { seed: 1, invariants: false, programStarter: fakeProgramStarter(start) });
  // The run starts three program instances, and replaying their inputs starts more.
  expect(times.length).toBeGreaterThan(3);
  expect(times).toEqual(times.map((ofProcess) => ofProcess.toSorted((a, b) => a - b)));
});

test('if a newly joined program exits at startup, the counterexample shows only its start event and its exit', async () => {
  const respond = (event: ProgramEvent): ProgramResponse => {
    if (event.event === 'start' && event.name === 'late')
      throw new PeersterError('PROGRAM_FAILED', 'late exited: no reason');
    return { actions: [], lines: [] };
  };
  const scenario = read(`${TWO_PROGRAMS}
timeline: { at: 100 ms, add: { name: late, neighbors: n1 } }
end: 1 s
`);
  const counterexample = await counterexampleOf(scenario, respond);
  expect(counterexample).toMatchObject({
    nodes: ['late'],
    steps: [
      { text: expect.stringMatching(/^receives \{"event":"start"/) },
      { text: 'exited: no reason', kind: 'wrong' },
    ],
  });
});

test('the counterexample for a program that exits ends with the event that the program was handling', async () => {
  const respond = ({ event }: ProgramEvent): ProgramResponse => {
    if (event === 'timer')
      throw new PeersterError('PROGRAM_FAILED', 'n1 exited: exit status 3; last output:\n  a line');
    return { actions: event === 'send' ? [{ kind: 'timer', timer: 'late', after: 500 }] : [], lines: [] };
  };
  const scenario = read(`${TWO_PROGRAMS}
timeline: { at: 100 ms, publish: { from: n1, text: a } }
end: 1 s
`);
  const counterexample = await counterexampleOf(scenario, respond);
  expect(counterexample?.steps).toEqual([
    { at: 1_100, from: 'n1', text: 'publishes “a”', kind: 'given' },
    {
      at: 1_600,
      from: 'n1',
      text: 'timer “late” fires',
      kind: 'given',
    },
    { at: 1_600, from: 'n1', text: 'exited: exit status 3', kind: 'wrong' },
  ]);
});

test("the counterexample includes the failing node's earlier timer events and marks omitted events", async () => {
  const respond = (event: ProgramEvent): ProgramResponse => {
    if (event.event === 'send') throw new PeersterError('PROGRAM_FAILED', 'n1 crashed: nil map at main.go:3');
    return { actions: event.event === 'datagram' ? [] : [{ kind: 'timer', timer: 'tick', after: 250 }], lines: [] };
  };
  const scenario = read(`${TWO_PROGRAMS}\ntimeline: { at: 100 ms, publish: { from: n1, text: a } }\nend: 1 s`);
  expect(stepsOf(await counterexampleOf(scenario, respond))).toEqual([
    'given n1 : timer “tick” fires (2 earlier events omitted)',
    'given n1 : timer “tick” fires',
    'given n1 : publishes “a”',
    'wrong n1 : crashed: nil map at main.go:3',
  ]);
});

test('the counterexample for a node that ignores a Status packet shows the lost rumor and the correct response', async () => {
  const respond = (event: ProgramEvent): ProgramResponse => {
    if (event.event !== 'send') return { actions: [], lines: [] };
    const data = encode(rumor('n1', 1, event.text), 'course');
    return {
      actions: ['10.0.0.2:5000', '10.0.0.1:5000', '10.0.0.9:5000'].map((to) => ({ kind: 'send', data, to })),
      lines: [],
    };
  };
  const scenario = read(`${PROGRAM_BESIDE_BUILT_IN}
settings: { extensions: 0 }
workload: { from: n1, once: 1 s, text: a }
timeline: { at: 0, linkFailure: all, on: { oneWay: [n1, n2] } }
end: 3 s
`);
  const counterexample = await counterexampleOf(scenario, respond);
  expect(counterexample?.requirement).toMatch(/^G10: /);
  expect(stepsOf(counterexample)).toEqual([
    'given n1 : publishes “a”',
    'lost n1 n2: rumor n1 1 “a”',
    'given n2 n1: status: no rumors',
    'wrong n1 : sends no rumor',
    'correct n1 n2: rumor n1 1 “a”',
  ]);
});

test('the counterexample shows that a node modified a payload, and does not treat a delayed Status packet as an error', async () => {
  const respond = (event: ProgramEvent): ProgramResponse => {
    const packet = event.event === 'datagram' ? decode(event.data, 'course') : undefined;
    if (event.event === 'timer')
      return { actions: [{ kind: 'send', data: encode(status([]), 'course'), to: event.timer }], lines: [] };
    if (event.event !== 'datagram' || typeof packet !== 'object' || !isRumor(packet)) return { actions: [], lines: [] };
    const data = encode(rumorOrRoute(packet.origin, packet.id, textOf(packet).toUpperCase()), 'course');
    const actions = [
      { kind: 'send', data, to: '10.0.0.3:5000' } as const,
      { kind: 'timer', timer: event.from, after: 300 } as const,
    ];
    return { actions, lines: [] };
  };
  const scenario = read(`${PROGRAM_BETWEEN_BUILT_INS}
settings: { extensions: 0 }
timeline: [{ at: 0, publish: { from: n1, text: A } }, { at: 1 s, publish: { from: n1, text: b } }]
end: 3 s
`);
  const counterexample = await counterexampleOf(scenario, respond);
  expect(counterexample?.requirement).toMatch(/^I6: /);
  expect(stepsOf(counterexample)?.slice(-3)).toEqual([
    'given n1 n2: rumor n1 2 “b”',
    'wrong n2 n3: rumor n1 2 “B”',
    'correct n2 n3: rumor n1 2 “b”',
  ]);
});

test('no counterexample is built for a node that forwards a rumor to its sender', async () => {
  const respond = (event: ProgramEvent): ProgramResponse => {
    const packet = event.event === 'datagram' ? decode(event.data, 'course') : undefined;
    if (event.event !== 'datagram' || typeof packet !== 'object' || !isRumor(packet)) return { actions: [], lines: [] };
    const replies = [event.data, encode(status([want('n1', 2)]), 'course')];
    return { actions: replies.map((data) => ({ kind: 'send', data, to: event.from })), lines: [] };
  };
  const scenario = read(`${PROGRAM_BETWEEN_BUILT_INS}
settings: { extensions: 0, antiEntropy: 0, coin: 0 }
timeline: { at: 0, publish: { from: n1, text: a } }
end: 500 ms
`);
  expect(await counterexampleOf(scenario, respond)).toBeUndefined();
});

test('the counterexample for an incorrect response includes the timers that fired before it', async () => {
  const respond = ({ event }: ProgramEvent): ProgramResponse => ({
    actions: event === 'start' ? [{ kind: 'timer', timer: 'sleep', after: 500 }] : [],
    lines: [],
  });
  const scenario = read(`${PROGRAM_BESIDE_BUILT_IN}
settings: { extensions: 0 }
timeline: { at: 0, publish: { from: n2, text: b } }
end: 3 s
assert: { conforms: { requirement: G5 } }
`);
  expect(stepsOf(await counterexampleOf(scenario, respond))?.[0]).toBe('given n1 : timer “sleep” fires');
});

test('the counterexample includes the earlier inputs on which the correct response depends', async () => {
  const respond = (event: ProgramEvent): ProgramResponse => {
    if (event.event !== 'send') return { actions: [], lines: [] };
    return {
      actions: [{ kind: 'send', data: encode(rumor('n1', 1, event.text), 'course'), to: '10.0.0.2:5000' }],
      lines: [],
    };
  };
  const scenario = read(`${PROGRAM_BESIDE_BUILT_IN}
settings: { extensions: 0 }
timeline: [{ at: 0, publish: { from: n1, text: a } }, { at: 1 s, publish: { from: n2, text: b } }]
end: 3 s
assert: { conforms: { requirement: G5 } }
`);
  expect(stepsOf(await counterexampleOf(scenario, respond))).toEqual([
    'given n1 : publishes “a”',
    'given n2 n1: rumor n2 1 “b”',
    'wrong n1 : sends no status',
    'correct n1 n2: status: next ID n1 2, n2 2',
  ]);
});

test("no counterexample is built from a node's response to a corrupted Status packet", async () => {
  const respond = (event: ProgramEvent): ProgramResponse => {
    if (event.event !== 'send') return { actions: [], lines: [] };
    return {
      actions: [
        { kind: 'send', data: encode(rumor('n1', Number(event.text), event.text), 'course'), to: '10.0.0.2:5000' },
      ],
      lines: [],
    };
  };
  const scenario = read(`${PROGRAM_BESIDE_BUILT_IN}
links: { corruption: 100%, on: { oneWay: [n2, n1] } }
settings: { extensions: 0 }
timeline: [${[1, 2, 3, 4, 5, 6, 7, 8].map((id) => `{ at: ${id} ms, publish: { from: n1, text: '${id}' } }`).join(', ')}]
end: 500 ms
`);
  expect(await counterexampleOf(scenario, respond)).toBeUndefined();
});

test('the reference node issues route rumors when the external node does, so their rumor IDs match', async () => {
  const respond = (event: ProgramEvent): ProgramResponse => {
    if (event.event === 'start') return { actions: [{ kind: 'timer', timer: 'route', after: 1_000 }], lines: [] };
    if (event.event !== 'send' && event.event !== 'timer') return { actions: [], lines: [] };
    const sent = event.event === 'send' ? rumor('n1', 2, event.text) : routeRumor('n1', 1);
    return { actions: [{ kind: 'send', data: encode(sent, 'course'), to: '10.0.0.2:5000' }], lines: [] };
  };
  const scenario = read(`${PROGRAM_BESIDE_BUILT_IN}
settings: { extensions: 0, routeRumorInterval: 1 s }
timeline: { at: 0, publish: { from: n1, text: a } }
end: 3 s
`);
  // No counterexample is built, even though the program violates requirement A1.
  expect(await counterexampleOf(scenario, respond)).toBeUndefined();
});

test('no counterexample is built for a node that forwards a rumor slightly later than the reference node', async () => {
  const forwarded = encode(rumor('n1', 1, 'a'), 'course');
  const respond = (event: ProgramEvent): ProgramResponse => {
    if (event.event === 'timer')
      return { actions: [{ kind: 'send', data: forwarded, to: '10.0.0.3:5000' }], lines: [] };
    const packet = event.event === 'datagram' ? decode(event.data, 'course') : undefined;
    if (event.event !== 'datagram' || typeof packet !== 'object' || !isRumor(packet)) return { actions: [], lines: [] };
    const data = encode(status([{ identifier: 'n1', nextId: 2 }]), 'course');
    const actions = [
      { kind: 'send', data, to: event.from } as const,
      { kind: 'timer', timer: 'later', after: 50 } as const,
    ];
    return { actions, lines: [] };
  };
  const scenario = read(`${PROGRAM_BETWEEN_BUILT_INS}
settings: { extensions: 0 }
timeline: { at: 0, publish: { from: n1, text: a } }
end: 300 ms
`);
  expect(await counterexampleOf(scenario, respond)).toBeUndefined();
});
