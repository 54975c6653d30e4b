// Checks the five rules of docs/concepts/outcomes.md in virtual time. test/e2e/testbed/verdicts.test.ts has a sample on sockets.
//
// The generated tests cross wrong programs with every kind of assertion and with every kind of later action. No action
// may turn a failure into a pass. The tables are keyed by the kinds, so a new kind does not compile without a variant.
// Random schedules of outages also compare the deadlines with a model that polls the nodes instead of using the recorder.

import { describe, expect, test } from 'vitest';
import { PeersterError } from '../../../src/core/protocol/errors.js';
import { Random } from '../../../src/core/protocol/random.js';
import {
  GetReportRequest,
  NetworkLink,
  NewNode,
  NodeSelection,
  RestartNodesRequest,
} from '../../../src/gen/peerster/v1alpha/network.js';
import type { Result } from '../../../src/testbed/checker/result.js';
import type { ProgramAction, ProgramProcess } from '../../../src/testbed/engines/foreign-nodes/stdio-protocol.js';
import { runTrial, UNSHRINKABLE_REASONS } from '../../../src/testbed/runner/shrink/trial.js';
import type { Assertion } from '../../../src/testbed/scenario/assertion.js';
import type { CHURN_KINDS } from '../../../src/testbed/scenario/churn/churn.js';
import type { EndCondition } from '../../../src/testbed/scenario/scenario.js';
import type { TimelineAction } from '../../../src/testbed/scenario/timeline/timeline-entry.js';
import { HostedNetwork } from '../../../src/testbed/server/hosted-network.js';
import * as commands from '../../../src/testbed/server/methods/commands.js';
import { getReport } from '../../../src/testbed/server/methods/queries.js';
import { formatPercent } from '../../../src/text/format.js';
import { decode, encodeRumor, encodeStatus } from '../../fixtures/stdio-node/packets.mjs';
import { fakeProgramStarter } from '../../support/fake-programs.js';
import { openScenario, runScenarioOnce } from '../../support/scenarios.js';
import { read } from '../network-file/files.js';

/** The bug of a program. Each bug shows itself within the first 4 s of a run. */
type Bug = 'none' | 'exits' | 'drops messages' | 'sends nothing' | 'sends a malformed datagram' | 'sends late';

/** Returns a stdio node that floods rumors and repairs missing ranges through anti-entropy. Only n1 may publish. */
function startProgram(bug: Bug): ProgramProcess {
  const texts: string[] = [];
  let [name, peers, actions] = ['', [] as readonly string[], [] as ProgramAction[]];
  const send = (bytes: Iterable<number>, to: string) =>
    bug === 'sends nothing' || actions.push({ kind: 'send', data: Uint8Array.from(bytes), to });
  const sendRumor = (id: number, to: string) => send(encodeRumor({ origin: 'n1', id, text: texts[id - 1] }), to);
  const sendStatus = (to: string) => send(encodeStatus([['n1', texts.length + 1]]), to);
  const setTimer = (timer: string, after: number) => actions.push({ kind: 'timer', timer, after });
  const store = (text: string, from?: string) => {
    const id = texts.push(text);
    for (const peer of peers) if (peer !== from) sendRumor(id, peer);
  };
  const onTick = (now: number) => {
    if (name === 'n2' && now === 1_000) {
      if (bug === 'exits') throw new PeersterError('PROGRAM_FAILED', 'n2 exited with status 7');
      if (bug === 'sends a malformed datagram') send([0x12, 0x7f], peers[0] as string);
    }
    peers.forEach(sendStatus);
    setTimer('tick', 1_000);
  };
  const onDatagram = (data: Uint8Array, from: string) => {
    if (data[1] === 0x7f) return;
    const { rumor, nextIds } = decode(Buffer.from(data));
    if (rumor?.id === texts.length + 1) store(rumor.text, from);
    if (nextIds === undefined) sendStatus(from);
    else if (nextIds.get('n1') <= texts.length) sendRumor(nextIds.get('n1'), from);
  };
  return {
    begin: () => true,
    end: () => {},
    respond: (event) => {
      actions = [];
      if (event.event === 'start') {
        ({ name, peers } = event);
        setTimer('tick', 1_000);
      } else if (event.event === 'datagram') onDatagram(event.data, event.from);
      else if (event.event === 'peer')
        peers = 'add' in event ? [...peers, event.add] : peers.filter((peer) => peer !== event.remove);
      else if (event.event === 'timer' && event.timer === 'tick') onTick(event.now);
      else if (event.event === 'timer') store(event.timer);
      else if (bug === 'sends late') setTimer(event.text, 3_000);
      else if (bug !== 'drops messages' || texts.length === 0) store(event.text);
      return { actions, lines: [] };
    },
  };
}

const PROGRAMS = 'programs: { node: cat, interface: stdio }\nwarmUp: 0';
const NETWORK = `
nodes: 4
topology: ring
links: { delay: 5 ms }
workload: { from: n1, every: 200 ms, messages: 4 }
`;

const optionsFor = (bug: Bug = 'none') => ({ seed: 1, programStarter: fakeProgramStarter(() => startProgram(bug)) });
const runFile = (text: string, bug?: Bug) => runScenarioOnce(read(text), optionsFor(bug));

/** Runs a file as a harness does. `act` runs after 6 s, and the harness requests the report 6 s later. */
async function runHarness(text: string, bug: Bug, act: (hosted: HostedNetwork) => unknown): Promise<Result> {
  const network = await openScenario(read(text), optionsFor(bug));
  const hosted = new HostedNetwork('test', network);
  network.startSchedule();
  await network.engine.time.until(() => false, 6_000);
  try {
    await act(hosted);
  } catch (error) {
    // A harness can ignore the refusal of a command for a node that has exited.
    if (bug !== 'exits') throw error;
  }
  await network.engine.time.until(() => false, 6_000);
  return JSON.parse((await getReport(hosted, GetReportRequest.create(), {} as never)).json).result;
}

/** Something that happens after a bug has shown itself. `$node` stands for the node that holds the evidence. */
interface Sequel {
  /** Timeline entries without their times. They run one second apart. */
  readonly actions?: readonly string[];
  /** Additional top-level keys of the file. */
  readonly keys?: string;
  /** The equivalent API calls. A sequel without them comes from the harness's file. */
  readonly call?: (hosted: HostedNetwork, nodes: NodeSelection) => unknown;
  /** Whether a node starts. The members can then detect more outages than `detections` allows. */
  readonly startsNode?: boolean;
}

const LOSS = { fault: { on: { links: 'all' }, fault: { kind: 'loss', probability: 0.1 } }, duration: 2_000 } as const;
const churn = (model: string): Sequel => ({
  keys: `churn: { ${model}, nodes: $node, from: 6 s, until: 9 s }`,
  startsNode: true,
});

const SEQUELS: Record<TimelineAction['do'] | keyof typeof CHURN_KINDS | EndCondition['kind'], Sequel> = {
  crash: { actions: ['crash: $node'], call: (hosted, nodes) => commands.applyNodeCommand(hosted, 'crash', nodes) },
  pause: { actions: ['pause: $node'], call: (hosted, nodes) => commands.applyNodeCommand(hosted, 'pause', nodes) },
  remove: { actions: ['remove: $node'], call: (hosted, nodes) => commands.applyNodeCommand(hosted, 'remove', nodes) },
  restart: {
    actions: ['crash: $node', 'restart: $node, memory: lost'],
    call: (hosted, nodes) => commands.restartNodes(hosted, RestartNodesRequest.create({ nodes })),
    startsNode: true,
  },
  resume: {
    actions: ['pause: $node', 'resume: $node'],
    call: async (hosted, nodes) => {
      await commands.applyNodeCommand(hosted, 'pause', nodes);
      await commands.applyNodeCommand(hosted, 'resume', nodes);
    },
  },
  add: {
    actions: ['add: { name: n5, neighbors: n3 }'],
    call: (hosted) => commands.addNewNodes(hosted, [NewNode.create({ neighbors: ['n3'] })], hosted.programs),
    startsNode: true,
  },
  link: {
    actions: ['link: [n1, n3]'],
    call: (hosted) => commands.addLinks(hosted, [NetworkLink.create({ a: 'n1', b: 'n3' })]),
  },
  unlink: {
    actions: ['unlink: [n1, n2]'],
    call: (hosted) => commands.removeLinks(hosted, [NetworkLink.create({ a: 'n1', b: 'n2' })]),
  },
  fault: { actions: ['loss: 10%, for: 2 s'], call: ({ faults }) => faults.add([LOSS]) },
  heal: {
    actions: ['loss: 10%, id: loss', 'heal: loss'],
    call: (hosted) => hosted.execute({ do: 'heal', ids: hosted.faults.add([LOSS]) }),
  },
  publish: { actions: ['publish: { from: n1, text: more }'] },
  sessions: churn('sessions: { uptime: 1 s, downtime: 1 s }, memory: lost'),
  crashes: churn('crashes: { every: 500 ms, downtime: 1 s }, memory: lost'),
  faults: churn('faults: [crash, pause], memory: lost'),
  // With fewer links, a new node could link only to nodes that leave before it has their messages.
  joins: churn('joins: { every: 1 s, uptime: 1 s, links: 9 }'),
  at: { keys: 'end: 6 s' },
  converged: { keys: 'timeout: 6 s' },
};

/** A network that must fail. */
interface Defect {
  readonly name: string;
  readonly bug: Bug;
  /** The node that holds the evidence of the failure. */
  readonly node: string;
  /** Additional top-level keys of the file. */
  readonly keys: string;
  /** A timeline entry that causes the failure. */
  readonly cause?: string;
  /** The timeline entry that replaces `cause` in the control. */
  readonly control?: string;
}

const program = (bug: Bug, node: string): Defect => ({ name: `a program that ${bug}`, bug, node, keys: PROGRAMS });

/** These programs fail whatever the file asserts. */
const WRONG_PROGRAMS = [
  program('exits', 'n2'),
  program('drops messages', 'n1'),
  program('sends nothing', 'n1'),
  program('sends a malformed datagram', 'n2'),
];
const PARTITION = "{ at: 0, partition: [[n2], '*'], for: 4 s }";
const LATE_DELIVERIES: Defect[] = [
  ...WRONG_PROGRAMS,
  program('sends late', 'n2'),
  { name: 'a late delivery to a built-in node', bug: 'none', node: 'n2', keys: '', cause: PARTITION },
  { name: 'a late delivery to a program', bug: 'none', node: 'n2', keys: PROGRAMS, cause: PARTITION },
];

/** Returns a defect of a cluster. External programs cannot run membership. */
const cluster = (name: string, entries: Pick<Defect, 'cause' | 'control'>): Defect[] => [
  {
    name,
    bug: 'none',
    node: 'n2',
    keys: 'cluster: test\nmembership: true\nwarmUp: 1 s\nsettings: { linkTimeout: 1 s, keepaliveInterval: 200 ms, failureDelay: 200 ms }',
    ...entries,
  },
];
const OUTAGE = "{ at: 1 s, partition: [[n4], '*'], for: 3500 ms }";

const ASSERTIONS: Record<Assertion['kind'], readonly [text: string, defects: readonly Defect[]]> = {
  delivered: ['{ delivered: { within: 2 s } }', LATE_DELIVERIES],
  coverage: ['{ coverage: { at: 2 s, atLeast: 90% } }', LATE_DELIVERIES],
  converged: ['{ converged: { by: 2 s } }', LATE_DELIVERIES],
  inOrder: ['inOrder', WRONG_PROGRAMS],
  noneLost: ['noneLost', WRONG_PROGRAMS],
  conforms: ['{ conforms: { requirement: W12 } }', WRONG_PROGRAMS],
  residue: ['{ residue: { atMost: 10% } }', WRONG_PROGRAMS],
  packetsPerDelivery: ['{ packetsPerDelivery: { atMost: 100 } }', WRONG_PROGRAMS],
  bytesPerDelivery: ['{ bytesPerDelivery: { atMost: 5000 } }', WRONG_PROGRAMS],
  redundancy: ['{ redundancy: { atMost: 10 } }', WRONG_PROGRAMS],
  maxHops: ['{ maxHops: { atMost: 9 } }', WRONG_PROGRAMS],
  packetsLost: ['{ packetsLost: { atMost: 100 } }', WRONG_PROGRAMS],
  detected: [
    '{ detected: { within: 1800 ms } }',
    cluster('a slow detection', {
      cause: `{ at: 0, delay: 300 ms, for: 4 s }, { at: 700 ms, delay: 600 ms, for: 3 s }, ${OUTAGE}`,
      control: OUTAGE,
    }),
  ],
  detections: ['{ detections: { atMost: 7 } }', cluster('many detections', { cause: OUTAGE.replace('n4', 'n3, n4') })],
  falseFailures: [
    '{ falseFailures: { atMost: 0 } }',
    cluster('a false failure', { cause: '{ at: 1 s, loss: 99.9%, on: [n4], for: 3 s }' }),
  ],
};

function createFile(assertion: string, defect: Defect, { actions = [], keys = '' }: Sequel): string {
  const later = actions.map((action, index) => `{ at: ${6 + index} s, ${action} }`);
  // The duplication keeps the run from converging before the bug has shown itself.
  const timeline = ['{ at: 4 s, duplication: 1%, for: 1 ms }', defect.cause ?? [], later].flat().join(', ');
  return `${NETWORK}${defect.keys}\n${keys}\nassert: ${assertion}\ntimeline: [${timeline}]`.replaceAll(
    '$node',
    defect.node,
  );
}

/** Runs a combination as a file and through the API, and expects the same outcome from both runs. */
async function expectOutcome(outcome: string, assertion: string, defect: Defect, sequel: Sequel): Promise<void> {
  const file = createFile(assertion, defect, sequel);
  const { call } = sequel;
  const results = {
    file: (await runFile(file, defect.bug)).result,
    API: await runHarness(call ? createFile(assertion, defect, {}) : file, defect.bug, (hosted) =>
      call?.(hosted, NodeSelection.create({ names: [defect.node] })),
    ),
  };
  for (const [channel, result] of Object.entries(results))
    expect.soft(result.outcome, `through the ${channel}: ${result.reasons.join('; ')}${file}`).toBe(outcome);
}

describe.each(Object.entries(ASSERTIONS))('later actions and %s', { tags: ['slow'] }, (kind, [assertion, defects]) => {
  test.each(defects)('no later action hides $name', async (defect) => {
    for (const sequel of Object.values(SEQUELS)) await expectOutcome('FAIL', assertion, defect, sequel);
  });

  test('a correct network passes with the same actions', async () => {
    const controls = new Map(defects.map((defect) => [`${defect.node} ${defect.keys}`, defect]));
    for (const { cause: _, control, ...defect } of controls.values())
      for (const sequel of Object.values(SEQUELS)) {
        if (kind === 'detections' && sequel.startsNode) continue;
        await expectOutcome('PASS', assertion, { ...defect, bug: 'none', ...(control && { cause: control }) }, sequel);
      }
  });
});

describe('a crash while a node saves its own message', { tags: ['slow'] }, () => {
  const fileWith = (powerLoss: string, restart: string, hasWorkload: boolean) => `nodes: 3
topology: ring
storage: { powerLoss: ${powerLoss}, syncLatency: 500 ms }
${hasWorkload ? 'workload: { from: n1, once: 3 s }' : ''}
timeline:
  - { at: 1 s, publish: { from: n2, text: first } }
  ${hasWorkload ? '' : '- { at: 3 s, publish: { from: n1, text: unacknowledged } }'}
  - { at: 3100 ms, crash: n1 }
  ${restart && `- { at: 9 s, restart: n1, memory: ${restart} }`}
assert: [noneLost, inOrder, { delivered: { within: 4 s } }]`;

  test.each([
    ['100%', '', 1],
    ['100%', 'lost', 1],
    ['0%', 'lost', 2],
    ['0%', 'kept', 2],
  ])(
    'passes with a power loss of %s and the restart "%s", and counts %i messages',
    async (powerLoss, restart, rumors) => {
      const counts: number[] = [];
      // The seed decides whether a power failure loses the write.
      for (const seed of [1, 2, 3, 4]) {
        const network = await openScenario(read(fileWith(powerLoss, restart, seed % 2 === 0)), { seed });
        const { result, report } = await network.run();
        expect([result.reasons, report.residue], `seed ${seed}`).toEqual([[], 0]);
        counts.push(report.rumors);
      }
      expect(Math.min(...counts)).toBe(rumors);
    },
  );
});

describe('a call during the warm-up', () => {
  test('a send does not change the period of the figures, and its message is still judged', {
    tags: ['slow'],
  }, async () => {
    const measure = async (sendAt: number) => {
      const network = await openScenario(
        read('nodes: 6\njoin: n1\nlinks: { delay: 10 ms }\nworkload: { once: 30 s }\nassert: noneLost'),
        {
          seed: 1,
        },
      );
      const { engine } = network;
      network.startSchedule(5_000);
      await engine.time.until(() => false, sendAt);
      await engine.publish(0, 'hello');
      await engine.time.until(() => false, 7_000 - engine.time.now);
      const { report, result } = await network.evaluate();
      const packets = report.traffic.reduce((sum, each) => sum + each.packets, 0);
      expect(packets + (report.warmUpTraffic?.packets ?? 0)).toBe(engine.sent?.packets);
      expect(report).toMatchObject({ durationMs: 2_000, rumors: 1, deliveries: 5 });
      expect(report.redundancy).toBeGreaterThanOrEqual(0);
      expect(result.outcome).toBe('PASS');
      return packets;
    };
    expect(await measure(4_500)).toBeLessThanOrEqual(1.2 * (await measure(5_100)));
  });

  const CALLS: Readonly<Record<string, (hosted: HostedNetwork) => unknown>> = {
    'no call': () => {},
    publish: ({ engine }) => engine.publish(2, 'early'),
    link: (hosted) => commands.addLinks(hosted, [NetworkLink.create({ a: 'n2', b: 'n4' })]),
    report: (hosted) => getReport(hosted, GetReportRequest.create(), {} as never),
  };
  // The message is published at 2 s, into a partition that ends at 2.5 s.
  const FILE = `nodes: 4\ntopology: ring\nlinks: { delay: 5 ms }\ntimeline:
  - { at: 1900 ms, partition: [[n1], '*'], for: 600 ms }
  - { at: 2 s, publish: { from: n1, text: late } }\n`;
  const DEADLINES = ['converged: { by: $time }', 'coverage: { at: $time, atLeast: 100% }'];

  async function runWithEarlyCall(assertion: string, call: (hosted: HostedNetwork) => unknown, durationMs: number) {
    const network = await openScenario(read(`${FILE}assert: { ${assertion} }`), { seed: 1 });
    const hosted = new HostedNetwork('test', network);
    network.startSchedule(3_000);
    await call(hosted);
    await network.engine.time.until(() => false, durationMs);
    return JSON.parse((await getReport(hosted, GetReportRequest.create(), {} as never)).json).result as Result;
  }

  test.each(Object.entries(CALLS))('deadlines count from the end of the warm-up after %s', async (_, call) => {
    for (const deadline of DEADLINES)
      for (const [time, outcome] of [
        ['2400 ms', 'FAIL'],
        ['4900 ms', 'PASS'],
      ] as const) {
        const result = await runWithEarlyCall(deadline.replace('$time', time), call, 15_000);
        expect.soft(result.outcome, `${deadline} at ${time}: ${result.reasons.join('; ')}`).toBe(outcome);
      }
  });
});

describe('failed actions', () => {
  const file = `${NETWORK}assert: noneLost\ntimeline: { at: 9 s, publish: { from: n2, text: more } }`;

  test('a run is INVALID if the harness has made an action impossible', async () => {
    expect(await runHarness(file, 'none', ({ engine }) => engine.crash(1))).toMatchObject({
      outcome: 'INVALID',
      reasons: [expect.stringContaining('when n2 published "more"')],
    });
  });

  test('a run fails if an exit has made an action impossible', async () => {
    expect(await runHarness(`${file}\n${PROGRAMS}`, 'exits', () => {})).toMatchObject({
      outcome: 'FAIL',
      reasons: ['n2 exited with status 7'],
    });
  });
});

describe('accepted messages', () => {
  // Without a neighbor, a program has no time limit for sending a message.
  const file = `${NETWORK}${PROGRAMS}
timeline: [{ at: 100 ms, unlink: [n1, n2] }, { at: 100 ms, unlink: [n1, n4] }, { at: 3 s, link: [n1, n2] }]
assert: [noneLost, { residue: { atMost: 0 } }, { coverage: { at: 9 s, atLeast: 100% } }]`;

  test('unsent messages count in the denominator of every delivery assertion', async () => {
    const { report, assertionResults } = await runFile(file, 'drops messages');
    expect(assertionResults).toMatchObject([
      { passed: false, measured: '25%, 12 of 16 deliveries missing; n1 never sent 3 accepted messages' },
      { passed: false, measured: '75%; n1 never sent 3 accepted messages' },
      { passed: false, measured: '25%; n1 never sent 3 accepted messages' },
    ]);
    expect(report).toMatchObject({ residue: 0.75, completion: undefined });
  });

  test('a run waits for the messages that a program accepted while it had no neighbor', async () => {
    expect(await runFile(file)).toMatchObject({ report: { rumors: 4 }, result: { outcome: 'PASS' } });
  });

  test('the deadline of a message starts when its node gains a neighbor', async () => {
    const brief = file
      .replace('3 s', '700 ms')
      .replace(/assert.*/, 'assert: { delivered: { within: 2 s, fraction: 50% } }');
    expect((await runFile(brief)).result.outcome).toBe('PASS');
    expect((await runFile(brief, 'sends late')).result.outcome).toBe('FAIL');
  });

  test('a pause before the end does not hide a dropped message', async () => {
    const paused = `${NETWORK}${PROGRAMS}\ntimeline: { at: 5 s, pause: n1 }\nend: 6 s\nassert: inOrder`;
    expect((await runFile(paused, 'drops messages')).result.outcome).toBe('FAIL');
  });

  test('a program may be crashed right after it has accepted a message', async () => {
    const crashed = `${NETWORK}${PROGRAMS}\ntimeline: { at: 700 ms, crash: n1 }\nassert: inOrder`;
    expect((await runFile(crashed, 'sends late')).result).toMatchObject({
      outcome: 'INVALID',
      reasons: [expect.stringContaining('no messages were delivered')],
    });
  });
});

describe('deadlines of stopped nodes', () => {
  const measure = async (assertion: string, timeline: string) =>
    (await runFile(`${NETWORK}assert: ${assertion}\ntimeline: [${timeline}]`)).assertionResults[0];

  test('a node that is down at a deadline does not miss it', async () => {
    const timeline = `${PARTITION}, { at: 1 s, crash: n2 }, { at: 9 s, restart: n2, memory: lost }`;
    expect(await measure('{ delivered: { within: 2 s } }', timeline)).toMatchObject({ passed: true });
  });

  test('a node that is paused at a deadline does not miss it', async () => {
    const timeline = '{ at: 0, pause: n2 }, { at: 5 s, resume: n2 }, { at: 9 s, crash: n2 }';
    expect(await measure('{ delivered: { within: 3 s } }', timeline)).toMatchObject({ passed: true });
  });

  test('a pause gives a node that runs at the end no more time', async () => {
    const timeline = '{ at: 0, pause: n2 }, { at: 5 s, resume: n2 }';
    expect(await measure('{ delivered: { within: 3 s } }', timeline)).toMatchObject({ passed: false });
  });

  test.each([
    ['built-in nodes', '', '{ at: 8 s, link: [n1, n2] }'],
    ['programs that send it later', PROGRAMS, '{ at: 8 s, link: [n1, n2] }'],
    ['programs that never get a neighbor', PROGRAMS, ''],
  ])('"by" counts a message that a node accepted without a neighbor, with %s', async (_, programs, link) => {
    const { assertionResults } = await runFile(`nodes: 3
topology: line
${programs}
timeline: [{ at: 0, unlink: [n1, n2] }, { at: 2 s, publish: { from: n1, text: held } }, ${link}]
end: 20 s
assert: { converged: { by: 5 s } }`);
    expect(assertionResults).toMatchObject([{ passed: false, measured: expect.stringMatching(/^33.33%/) }]);
  });

  test('a lost message stays lost if its publisher reuses the ID', async () => {
    const { report, result } = await runFile(`nodes: 3
topology: line
links: { delay: 100 ms }
course: true
settings: { idRecoveryTimeout: 0 }
timeline:
  - { at: 0, partition: [[n1], '*'], for: 2 s }
  - { at: 0, publish: { from: n1, text: lost } }
  - { at: 500 ms, crash: n1 }
  - { at: 1 s, restart: n1, memory: lost }
  - { at: 3 s, publish: { from: n1, text: other } }
assert: noneLost`);
    expect(report).toMatchObject({ rumors: 2, deliveries: 2, residue: 0.5, meanDelay: 150 });
    expect(result.outcome).toBe('FAIL');
  });

  test.each(['emulated', 'local'] as const)('simple messages cannot pass noneLost on the %s engine', async (engine) => {
    const file = `nodes: 2
topology: line
strategy: simple
workload: { from: n1, every: 100 ms, messages: 2 }
timeline: { at: 50 ms, linkFailure: all }
end: 300 ms
assert: noneLost`;
    const { report, assertionResults } = await runScenarioOnce(read(file), { engine, seed: 1 });
    expect(report).toMatchObject({ rumors: 0, outOfOrder: { count: 0 } });
    expect(assertionResults).toMatchObject([{ isInconclusive: true, measured: expect.stringContaining('simple') }]);
  });

  test.each([
    ['every packet is lost', 'links: { loss: 100% }\nworkload: { once: 0 }\nnodes: 2', 'INVALID'],
    ['the messages have no IDs', 'strategy: simple\nworkload: { once: 0 }\nnodes: 2', 'INVALID'],
    ['a message is delivered', 'workload: { once: 0 }\nnodes: 2', 'PASS'],
    ['the publisher is the only node', 'workload: { once: 0 }\nnodes: 1', 'PASS'],
  ])('inOrder needs a delivery to examine: %s', async (_, keys, outcome) => {
    expect((await runFile(`${keys}\ntopology: line\nend: 5 s\nassert: inOrder`)).result.outcome).toBe(outcome);
  });

  test('assertions name simple messages as the cause even if no datagram was sent', async () => {
    const { assertionResults } = await runFile(`nodes: 2
topology: line
strategy: simple
timeline: [{ at: 0, unlink: [n1, n2] }, { at: 1 s, publish: { from: n1, text: a } }]
assert: [noneLost, inOrder, { maxHops: { atMost: 1 } }]`);
    for (const { measured } of assertionResults) expect(measured).toContain('simple messages have no IDs');
  });

  test('a result mentions the messages that were published too late to be checked', async () => {
    expect(await measure('{ converged: { by: 300 ms } }', '')).toMatchObject({
      passed: true,
      measured: expect.stringMatching(/; 2 messages published after 300 ms not checked$/),
    });
  });

  test('an ID that is reused after a deadline does not change the result', async () => {
    const file = `${NETWORK}course: true
settings: { idRecoveryTimeout: 0 }
timeline:
  - { at: 5 s, crash: n1 }
  - { at: 5 s, partition: [[n1], '*'], for: 3 s }
  - { at: 6 s, restart: n1, memory: lost }
  - { at: 7 s, publish: { from: n1, text: other } }
end: 20 s
assert: [{ converged: { by: 4 s } }, noneLost]`;
    expect((await runFile(file)).assertionResults).toMatchObject([
      { passed: true },
      { passed: false, measured: expect.stringContaining('different messages have ID 1') },
    ]);
  });

  test('a message that is sent after a recipient has stopped counts once', async () => {
    const file = `${NETWORK}${PROGRAMS}
timeline: [{ at: 2800 ms, pause: n2 }, { at: 2900 ms, resume: n2 }]
assert: { delivered: { within: 2 s } }`;
    expect((await runFile(file, 'sends late')).assertionResults[0]?.measured).toMatch(/^25%/);
  });

  test('a later crash does not change the fraction of deliveries that were in time', async () => {
    const assertion = '{ delivered: { within: 2 s, fraction: 75% } }';
    const timeline = `${PARTITION}, { at: 9 s, crash: [n2, n3] }`;
    expect(await measure(assertion, timeline)).toMatchObject({ passed: true, measured: expect.stringMatching(/^75%/) });
  });

  test('a restart does not hide a delivery that coverage forbids', async () => {
    const timeline = `${PARTITION}, { at: 8 s, crash: n3 }, { at: 9 s, restart: n3, memory: lost }`;
    expect(await measure('{ coverage: { to: [n2, n3], at: 2 s, atMost: 0 } }', timeline)).toMatchObject({
      passed: false,
      measured: '50%',
    });
  });
});

describe('deadlines under random outages', { tags: ['slow'] }, () => {
  /** Interval between polls, in milliseconds. Actions happen at its even multiples, and deadlines at its odd multiples. */
  const STEP_MS = 250;
  const END_MS = 12_000;
  const PUBLICATION_TIMES = [0, 2_000, 4_000];
  const NAMES = ['n1', 'n2', 'n3', 'n4', 'n5'];
  const DEADLINES: Record<string, { readonly within?: number; readonly by?: number }> = {
    '{ delivered: { within: 750 ms } }': { within: 750 },
    '{ delivered: { within: 2750 ms } }': { within: 2_750 },
    '{ delivered: { by: 3250 ms } }': { by: 3_250 },
    '{ delivered: { within: 1750 ms, by: 5250 ms } }': { within: 1_750, by: 5_250 },
    '{ converged: { by: 7250 ms } }': { by: 7_250 },
    '{ coverage: { at: 4750 ms, atLeast: 100% } }': { by: 4_750 },
    noneLost: {},
  };

  /** The state of one node at one time. The state is undefined until the node joins. */
  interface Poll {
    readonly at: number;
    readonly state: string | undefined;
    readonly messageCount: number;
  }

  /** Returns a timeline in which n5 joins, and n2 to n4 are repeatedly crashed, paused or cut off. */
  function drawTimeline(random: Random): string[] {
    const drawDuration = () => 2 * STEP_MS * (1 + random.below(6));
    const entries = [`{ at: ${drawDuration()} ms, add: { name: n5, neighbors: n1 } }`];
    for (const node of ['n2', 'n3', 'n4'])
      for (let at = drawDuration(); at < END_MS; at += drawDuration()) {
        const [start, end] = [
          [`crash: ${node}`, `restart: ${node}, memory: kept`],
          [`crash: ${node}`, `restart: ${node}, memory: lost`],
          [`pause: ${node}`, `resume: ${node}`],
          [`partition: [[${node}], '*'], id: ${node}-${at}`, `heal: ${node}-${at}`],
        ][random.below(4)] as string[];
        entries.push(`{ at: ${at} ms, ${start} }`);
        at += drawDuration();
        if (at < END_MS) entries.push(`{ at: ${at} ms, ${end} }`);
      }
    return entries;
  }

  /** Returns whether a node met the deadline for a message, or undefined if it was never running at a deadline. */
  function judge(polls: readonly Poll[], message: number, { within = Infinity, by = END_MS }): boolean | undefined {
    const publishedAt = PUBLICATION_TIMES[message] as number;
    let [dueAt, previous] = [publishedAt + within, 'up' as Poll['state']];
    let verdict: boolean | undefined;
    let wasStored = false;
    for (const { at, state, messageCount } of polls.filter((poll) => poll.at >= publishedAt && poll.at <= by)) {
      if (state === 'up' && previous !== 'up' && previous !== 'paused') dueAt = at + within;
      previous = state;
      if (at <= dueAt) wasStored = messageCount > message;
      if (state === 'up' && (at === dueAt || at === by)) verdict = verdict !== false && wasStored;
    }
    return verdict;
  }

  test.each(['false', 'true'])('each deadline judges what the nodes have then (storage: %s)', async (storage) => {
    for (let seed = 1; seed <= 20; seed++) {
      const file = `nodes: 4
topology: ring
links: { delay: 403 ms }
storage: ${storage}
warmUp: 0
workload: { from: n1, every: 2 s, messages: 3 }
end: ${END_MS} ms
assert: [${Object.keys(DEADLINES).join(', ')}]
timeline: [${drawTimeline(new Random(seed)).join(', ')}]`;
      const network = await openScenario(read(file), { seed });
      const { engine } = network;
      let origin = '';
      engine.observe({ onAccepted: (_at, _node, name) => void (origin = name) });
      network.startSchedule();
      const polls = NAMES.map((): Poll[] => []);
      for (let at = 0; at <= END_MS; at += STEP_MS) {
        await engine.time.until(() => false, at - engine.time.now);
        for (const [node, ofNode] of polls.entries()) {
          const state = node < engine.names.length ? engine.state(node) : undefined;
          const hasMemory = state === 'up' || state === 'paused';
          ofNode.push({ at, state, messageCount: hasMemory ? engine.nextId(node, origin) - 1 : 0 });
        }
      }
      const expected = Object.values(DEADLINES).map((deadline) => {
        const verdicts = polls.flatMap((ofNode) =>
          PUBLICATION_TIMES.flatMap((_, message) => judge(ofNode, message, deadline) ?? []),
        );
        const fraction = verdicts.filter(Boolean).length / verdicts.length;
        return { passed: fraction === 1, fraction: formatPercent(fraction) };
      });
      const actual = (await network.evaluate()).assertionResults.map(({ passed, measured }) => ({
        passed,
        fraction: /^[\d.]+%/.exec(measured)?.[0],
      }));
      expect.soft(actual, `replay with "peerster network run --seed ${seed}":\n${file}`).toEqual(expected);
    }
  });
});

describe('the end of the schedule', () => {
  const file = 'nodes: 3\ntopology: ring\nworkload: { poisson: 1 s, messages: 100 }\nassert: inOrder\n';

  test('a run is INVALID if the timeout cuts the schedule short', async () => {
    expect((await runFile(`${file}timeout: 5 s`)).result).toMatchObject({
      outcome: 'INVALID',
      reasons: [expect.stringContaining('increase "timeout"')],
    });
  });

  test('an explicit end or a harness may cut the schedule short', async () => {
    expect((await runFile(`${file}end: 5 s`)).result.outcome).toBe('PASS');
    expect((await runHarness(`${file}timeout: 5 s`, 'none', () => {})).outcome).toBe('PASS');
  });

  test.each(['end', 'timeout'])(
    'a message that is in flight when "%s" cuts a workload short is not lost',
    async (key) => {
      const slow = `${file.replace('inOrder', '$assertion')}links: { delay: 4 s }\n${key}: 10 s`;
      const judge = async (assertion: string) => (await runFile(slow.replace('$assertion', assertion))).result;
      for (const assertion of ['noneLost', '{ delivered: { within: 9 s } }'])
        expect(await judge(assertion)).toMatchObject({
          outcome: 'INVALID',
          reasons: expect.arrayContaining([expect.stringContaining('stop it earlier with "until"')]),
        });
      expect((await judge('{ delivered: { within: 1 s } }')).outcome).toBe('FAIL');
    },
  );

  test('the wait for started actions is not part of the measurements', async () => {
    const { report, result } = await runFile(`${NETWORK}${PROGRAMS}\nend: 1 s\nassert: noneLost`, 'sends late');
    expect([report.durationMs, report.residue, result.outcome, result.failures]).toEqual([1_000, 1, 'FAIL', []]);
  });
});

describe('assertions without evidence', () => {
  const LONE_ORIGIN = 'timeline: { at: 0, crash: [n2, n3, n4] }';

  test.each([
    ['noneLost', LONE_ORIGIN],
    ['noneLost', 'timeline: { at: 0, crash: n1 }'],
    ['{ delivered: { to: n1 } }', ''],
    ['{ delivered: { to: n2 } }', LONE_ORIGIN],
    ['{ converged: { by: 2 s } }', LONE_ORIGIN],
    ['{ residue: { atMost: 0 } }', LONE_ORIGIN],
    ['{ coverage: { to: n2, at: 2 s, atMost: 0 } }', LONE_ORIGIN],
    ['{ coverage: { at: 2 s, atMost: 50% } }', LONE_ORIGIN],
    ['{ packetsPerDelivery: { atMost: 9 } }', LONE_ORIGIN],
    ['{ maxHops: { atMost: 3 } }', LONE_ORIGIN],
    ['{ conforms: { requirement: G5 } }', `${PROGRAMS}\ntimeline: { at: 0, crash: '*' }`],
  ])('%s is INVALID and cannot be shrunk if it examined nothing (%s)', async (assertion, keys) => {
    const file = `${NETWORK}assert: ${assertion}\n${keys}`;
    expect((await runFile(file)).result.outcome).toBe('INVALID');
    const failure = await runTrial(read(file), { ...optionsFor(), invariants: false });
    expect(Object.keys(UNSHRINKABLE_REASONS)).toContain(failure?.category);
  });

  test.each(['', PROGRAMS])('a network of one node needs no recipient (%j)', async (keys) => {
    expect((await runFile(`nodes: 1\nworkload: { once: 0 }\nassert: noneLost\n${keys}`)).result.outcome).toBe('PASS');
  });

  test('a run fails if evidence is missing because a program never sent a message', async () => {
    const file = `${NETWORK}${PROGRAMS}\ntimeline: { at: 700 ms, crash: '*' }\nassert: { conforms: { requirement: G5 } }`;
    expect((await runFile(file, 'sends nothing')).result.outcome).toBe('FAIL');
  });
});
