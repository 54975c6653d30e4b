// Tests ScenarioRunner, node selection and the independence of random sequences.

import { describe, expect, test } from 'vitest';
import { PeersterError } from '../../../src/core/protocol/errors.js';
import { Random } from '../../../src/core/protocol/random.js';
import type { ProgramEvent, ProgramResponse } from '../../../src/testbed/engines/foreign-nodes/stdio-protocol.js';
import { openNetwork } from '../../../src/testbed/runner/open-network.js';
import { NodePicker } from '../../../src/testbed/runner/timeline-executor.js';
import type { EngineKind } from '../../../src/testbed/scenario/scenario-node.js';
import { captureAsyncError } from '../../support/capture-error.js';
import { fakePrograms } from '../../support/fake-programs.js';
import { openScenario, runScenarioOnce } from '../../support/scenarios.js';
import { read } from '../network-file/files.js';

const run = (text: string, engine: EngineKind = 'emulated') => runScenarioOnce(read(text), { engine, seed: 1 });

const RING = `
nodes: 6
topology: ring
links: {delay: 20 ms}
settings: {antiEntropy: 200 ms}
warmUp: 300 ms
workload: {from: [n1, n4], once: 0}
assert: [inOrder, noneLost]
`;

describe('ScenarioRunner', () => {
  test('messages that retention has deleted are no residue after a restart from disk', async () => {
    const { report, result } = await run(`
nodes: 3
topology: line
storage: {retentionSize: 2000}
workload: {from: n1, every: 100 ms, messages: 30, size: 300}
timeline: [{at: 5 s, crash: [n1, n2]}, {at: 6 s, restart: [n1, n2], memory: lost}]
end: 10 s
assert: [noneLost, inOrder]
`);
    expect(report).toMatchObject({ deliveries: 60, residue: 0 });
    expect(result.reasons).toEqual([]);
  });

  test.each(['emulated', 'local'] as const)(
    'ScenarioRunner reports the expected deliveries and lower bounds on the %s engine',
    async (engine) => {
      const { report, assertionResults } = await run(RING, engine);
      expect(report).toMatchObject({
        engine,
        nodes: 6,
        rumors: 2,
        deliveries: 10,
        residue: 0,
        lowerBounds: { payloads: 10, hops: 3, ms: 60 },
      });
      expect(assertionResults.map(({ passed }) => passed)).toEqual([true, true]);
      expect(report.completion).toBeGreaterThanOrEqual(60);
      expect(report.perDelivery.packets).toBeGreaterThanOrEqual(1);
    },
  );

  test.each(['emulated', 'local'] as const)(
    'a workload waits for backpressure on the %s engine',
    { tags: ['slow'] },
    async (engine) => {
      const { report } = await run(
        `
nodes: 2
topology: line
links: {delay: 20 ms}
settings: {maxLogEntries: 20, antiEntropy: 100 ms}
warmUp: 500 ms
workload: {from: n1, every: 1 ms, messages: 40}
assert: noneLost
`,
        engine,
      );
      expect(report).toMatchObject({ rumors: 40, deliveries: 40 });
      // Each group of five messages waits for a round trip.
      expect(report.completion).toBeGreaterThanOrEqual(7 * 40);
    },
  );

  test.each(['', 'storage: {retentionSize: 4 kB}', 'cluster: test'])(
    'assertions other than delivered accept the gaps that a node reports (%s)',
    { tags: ['slow'] },
    async (extra) => {
      const { assertionResults, result } = await run(`
nodes: 3
topology: line
settings: {maxLogEntries: 4}
${extra}
workload: {from: n1, every: 20 ms, messages: 150}
timeline:
  - {at: 100 ms, crash: n3}
  - {at: 4 s, restart: n3, memory: lost}
  - {at: 6 s, crash: n3}
  - {at: 7 s, restart: n3, memory: lost}
assert: [inOrder, noneLost, delivered]`);
      expect(assertionResults.map(({ passed, measured }) => passed || measured)).toEqual([
        true,
        true,
        expect.stringMatching(/(never reached|is missing at) n3/),
      ]);
      expect(result.violations).toEqual([]);
    },
  );

  test('a run ends once the timeline has finished and the nodes have converged', async () => {
    const { report } = await run(`${RING}timeline: [{at: 4 s, publish: {from: n2, text: last}}]`);
    expect(report.rumors).toBe(3);
    expect(report.durationMs).toBeGreaterThanOrEqual(4_060);
    expect(report.durationMs).toBeLessThan(8_000);
  });

  test('ScenarioRunner executes the timeline and lists each action in the report', async () => {
    const { report } = await run(`${RING}end: 6 s
timeline:
  - {at: 1 s, partition: [[n1, n2, n3], "*"], id: wall}
  - {at: 1.5 s, publish: {from: n1, text: this stays in the partition}}
  - {at: 2 s, crash: n5}
  - {at: 3 s, restart: n5, memory: lost}
  - {at: 3 s, add: {name: late, neighbors: [n1]}}
  - {at: 4 s, heal: wall}`);
    expect(report.actions.map(({ at, description }) => `${at}: ${description}`)).toEqual([
      '1000: link failure started (wall)',
      '1500: n1 published "this stays in the partition"',
      '2000: n5 crashed',
      '3000: n5 restarted with memory lost',
      '3000: late joined',
      '4000: wall ended',
    ]);
    expect(report).toMatchObject({ nodes: 7, rumors: 3, residue: 0 });
  });

  test.each(['pause', 'crash'])(
    'a run passes without waiting for a node that was stopped by a %s action in the timeline',
    async (action) => {
      const { report, result } = await run(`${RING}timeline: [{at: 0, ${action}: n3}]`);
      expect(result).toMatchObject({ outcome: 'PASS', reasons: [] });
      expect(report.durationMs).toBeLessThan(8_000);
    },
  );

  test('deliveredFraction includes nodes that exited unexpectedly but not nodes that were scheduled to crash', async () => {
    let messageCount = 0;
    const respond = (event: ProgramEvent): ProgramResponse => {
      if (event.event !== 'send') return { actions: [], lines: [] };
      if (++messageCount === 2) throw new PeersterError('PROGRAM_FAILED', 'n1 exited: killed');
      return { actions: [{ kind: 'print', text: `HAVE ${event.text}` }], lines: [] };
    };
    const scenario = read(`
nodes: 3
topology: line
programs: { node: cat, interface: stdio, deliveryPattern: ^HAVE (.*) }
workload: { from: n1, every: 100 ms, messages: 4 }
timeline: { at: 0, crash: n3 }
end: 3 s`);
    const network = await openScenario(scenario, {
      engine: 'emulated',
      seed: 1,
      programStarter: fakePrograms(respond),
    });
    await network.run();
    // One of four messages has been published, and only its sender has it.
    expect(network.deliveredFraction).toBe(1 / (4 * 2));
  });

  test('a run continues if a node crashes before it can publish its message', async () => {
    const { report, result } = await run(
      `${RING}course: true\ntimeline: [{at: 10 ms, crash: n1}]`.replace('warmUp: 300 ms', 'warmUp: 0 ms'),
    );
    expect([report.rumors, result.outcome]).toEqual([1, 'PASS']);
  });

  test('a run continues while disks are full, and every accepted message is delivered', async () => {
    const { report, result } = await run(`
nodes: 3
topology: line
storage: {capacity: 4 KiB}
workload: {every: 50 ms, messages: 200, size: 100}
timeline: [{at: 5 s, publish: {from: n1, text: also this one}}]
assert: [noneLost]`);
    expect(result).toMatchObject({ outcome: 'PASS', reasons: [] });
    expect(report.rumors).toBeGreaterThan(10);
    expect(report.rumors).toBeLessThan(200);
  });

  test.each([1, 2, 3, 4])(
    'a run continues if the timeline refers to nodes that were stopped by a disk failure (seed %s)',
    async (seed) => {
      const scenario = read(`
nodes: 4
topology: complete
storage: {syncErrors: 20%}
warmUp: 1 s
workload: {every: 100 ms, messages: 20}
timeline: [{at: 1 s, crash: [n1, n2]}, {at: 1 s, publish: {from: n3, text: here}}, {at: 2 s, restart: [n1, n2], memory: lost}]`);
      const { report, result } = await runScenarioOnce(scenario, { seed });
      expect(result).toMatchObject({ outcome: 'PASS', reasons: [] });
      expect(report.actions.at(-1)).toMatchObject({ at: 2_000 });
    },
  );

  test.each([2, 3])('a run continues if a disk fails while a message is being published (seed %s)', async (seed) => {
    const scenario = read(`
nodes: 4
topology: complete
storage: {syncErrors: 20%}
warmUp: 1 s
timeline: [{at: 1 s, publish: {from: n3, text: here}}]
assert: [inOrder]`);
    const { result } = await runScenarioOnce(scenario, { seed });
    expect(result.failures).toEqual([]);
  });

  test('ScenarioRunner reports the result and the measured value of each assertion', async () => {
    const { assertionResults } = await run(`
nodes: 6
topology: ring
links: {delay: 20 ms}
workload: {from: n1, once: 1 s}
timeline: [{at: 0, partition: [[n1, n2, n3], "*"]}]
end: 5 s
assert: [noneLost, {delivered: {to: n3, within: 5 s}}, {delivered: {to: n3, by: 4 s}}, {coverage: {at: 5 s, atMost: 50%}}, {residue: {atMost: 10%}}]
`);
    expect(
      assertionResults.map(
        ({ assertion, passed, measured }) => `${passed ? 'passed' : 'failed'}: ${assertion} (${measured})`,
      ),
    ).toEqual([
      'failed: no messages lost (50%, 3 of 6 deliveries missing: message 1 from n1 never reached n4, n5, n6)',
      expect.stringMatching(/^passed: delivered to n3 within 5000 ms \(100%, last delivery after \d{2,3} ms\)$/),
      expect.stringMatching(/^passed: delivered to n3 by 4000 ms \(100%, last delivery at 1\d{3} ms\)$/),
      'passed: coverage of all at 5000 ms at most 50% (50%)',
      'failed: residue at most 10% (50%)',
    ]);
  });

  test('ScenarioRunner skips a workload message if its sender is down', async () => {
    const { report } = await run(`
nodes: 4
topology: ring
workload: {from: n1, every: 1 s, messages: 3}
timeline: [{at: 500 ms, crash: n1}, {at: 1.5 s, restart: n1}]
`);
    expect(report.rumors).toBe(2);
  });
});

const scenarioOf = (topology: string, strategy = 'simple') =>
  read(
    `nodes: [a, b, c, d, e]\ntopology: ${topology}\nstrategy: ${strategy}\nworkload: {from: a, once: 0}\nend: 1 s\n`,
  );

test.each(['line', 'star', 'ring', 'tree', '[[a, b], [b, c], [c, a], [d, e]]'])(
  'openNetwork accepts simple broadcast mode in a topology in which messages cannot circulate forever: %s',
  async (topology) => {
    const { report } = await runScenarioOnce(scenarioOf(topology));
    expect(report.traffic.find(({ kind }) => kind === 'simple')?.packets).toBeGreaterThan(0);
  },
);

test.each([
  'regular:4',
  'complete',
  '[[a, b], [b, c], [c, a], [c, d], [d, e]]',
  '[[d, e], [a, b], [b, c], [c, a], [a, d]]',
])(
  'openNetwork rejects simple broadcast mode in a topology in which messages would circulate forever: %s',
  async (topology) => {
    expect((await captureAsyncError(openNetwork(scenarioOf(topology)))).message).toMatch(
      /^cannot use simple mode with this topology because messages would multiply forever/,
    );
    await (await openNetwork(scenarioOf(topology, 'mongering'))).close();
  },
);

/** A network with two disconnected components. Node names start with "a" in one component and with "b" in the other. */
const FILE = `
nodes: [a1, a2, a3, b1, b2, b3, b4]
topology: [[a1, a2], [a2, a3], [b1, b2], [b2, b3], [b3, b4], [b4, b1]]
strategy: mongering
links:
  - { loss: 30%, on: [a2] }
  - { loss: 10%, duplication: 5%, corruption: 2% }
  - { delay: 5-80 ms }
churn:
  - { crashes: { every: 1 s, downtime: 200 ms }, nodes: [a3], until: 5 s }
  - { sessions: { uptime: { exponential: 2 s }, downtime: 300 ms }, nodes: [b4], until: 5 s }
workload:
  - { from: [a1], poisson: 300 ms }
  - { from: ["b*"], poisson: 400 ms, size: 10-900 }
timeline:
  - { at: 1 s, loss: 50%, for: 1 s, on: [a1] }
  - { at: 1.5 s, loss: 50%, for: 1 s, on: [b1] }
  - { at: 2 s, publish: { from: a2, text: hello } }
end: 6 s
`;

/** Runs a network file and returns the time, kind, size and delay of each datagram between the nodes b1 to b4. */
async function datagramsAmongB(file: string): Promise<string[]> {
  const network = await openNetwork(read(file), { seed: 5 });
  const { names } = network.engine;
  const lines: string[] = [];
  network.engine.observe({
    onPacket: (at, from, to, ...details) =>
      void (
        names[from]?.startsWith('b') &&
        lines.push(`${at} ${names[from]} ${names[to]} ${details.slice(0, 4).map(String).join(' ')}`)
      ),
  });
  await network.run();
  await network.close();
  return lines;
}

describe('independence of random sequences', async () => {
  const datagrams = await datagramsAmongB(FILE);

  test.each<[string, string | RegExp, string]>([
    ['a fault', '  - { loss: 30%, on: [a2] }\n', ''],
    ['a timeline fault', '  - { at: 1 s, loss: 50%, for: 1 s, on: [a1] }\n', ''],
    ['a message', '  - { at: 2 s, publish: { from: a2, text: hello } }\n', ''],
    ['a workload', '  - { from: [a1], poisson: 300 ms }\n', ''],
    ['churn', '  - { crashes: { every: 1 s, downtime: 200 ms }, nodes: [a3], until: 5 s }\n', ''],
    ['a link', '[a2, a3], ', ''],
  ])(
    'removing %s from one connected component of the network does not change the traffic in the other',
    { tags: ['slow'] },
    async (_name, part, instead) => {
      expect(FILE).toContain(part);
      expect(datagrams.length).toBeGreaterThan(500);
      expect(await datagramsAmongB(FILE.replace(part, instead))).toEqual(datagrams);
    },
  );

  test('removing the first node does not change the traffic in another connected component, even though node indexes shift', async () => {
    const few = FILE.replace('[a1, a2, a3, b1', '[a2, a3, b1')
      .replace('[a1, a2], ', '')
      .replaceAll(/.*\[a1\].*\n/g, '');
    expect(few).not.toContain('a1');
    expect(await datagramsAmongB(few)).toEqual(datagrams);
  });
});

describe('NodePicker', () => {
  const draws = (names: readonly string[], down: readonly string[] = []) => {
    const nodes = new NodePicker({ names, state: (node) => (down.includes(names[node] as string) ? 'down' : 'up') });
    return Array.from({ length: 6_000 }, (_, at) => names[nodes.pick(new Random(at)) as number]);
  };
  const NAMES = ['n1', 'n2', 'n3', 'n4', 'n5', 'n6'];

  test('NodePicker picks every node with equal probability', () => {
    const drawn = draws(NAMES);
    for (const name of NAMES)
      expect(Math.abs(drawn.filter((each) => each === name).length - 1_000)).toBeLessThan(4.5 * Math.sqrt(833));
  });

  test("crashing or removing a node changes NodePicker's choice only in cases where it had picked that node", () => {
    const drawn = draws(NAMES);
    const others = drawn.filter((each) => each !== 'n2');
    for (const fewer of [draws(NAMES, ['n2']), draws(NAMES.toSpliced(1, 1))]) {
      expect(fewer).not.toContain('n2');
      expect(fewer.filter((_, at) => drawn[at] !== 'n2')).toEqual(others);
    }
    expect(draws(NAMES, NAMES)).toEqual(drawn.map(() => undefined));
  });
});
