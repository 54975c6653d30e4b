// Tests stdio nodes in the emulated engine: determinism, shrinking and error reporting. Also runs
// the example nodes in the documentation.

import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { PeersterError } from '../../../src/core/protocol/errors.js';
import type { ProgramEvent, ProgramStarter } from '../../../src/testbed/engines/foreign-nodes/stdio-protocol.js';
import { parseNetworkFile } from '../../../src/testbed/network-file/network-file.js';
import { formatNetworkFile } from '../../../src/testbed/network-file/write/network-file.js';
import type { ScenarioRun } from '../../../src/testbed/report/results.js';
import { openNetwork, withProgramPool } from '../../../src/testbed/runner/open-network.js';
import { runScenarioRepeatedly } from '../../../src/testbed/runner/run-all.js';
import {
  buildCounterexample,
  type Counterexample,
  type CounterexampleStep,
} from '../../../src/testbed/runner/shrink/counterexample.js';
import { type ShrinkResult, shrink } from '../../../src/testbed/runner/shrink/shrink.js';
import { DEFAULT_PROGRAM_LIMITS } from '../../../src/testbed/scenario/programs/external-program.js';
import type { Scenario } from '../../../src/testbed/scenario/scenario.js';
import { ROOT } from '../../architecture/sources.js';
import { GO_MUTANTS } from '../../fixtures/mutants.js';
import { codeBlocksIn } from '../../support/code-blocks.js';
import { fakePrograms } from '../../support/fake-programs.js';
import { requires } from '../../support/requires.js';

const NODE = `node ${ROOT}test/fixtures/stdio-node/node.mjs`;

/** A fault-free ring of four nodes that must deliver every message. */
const RING = `
nodes: 4
topology: ring
workload: { from: [n1, n2], every: 400 ms, messages: 3 }
assert: [inOrder, noneLost]
`;

/** The four-node ring with 20% packet loss, a partition, a crash and a pause. */
const FAULTY_RING = `${RING}
links: { delay: 5-30 ms, loss: 20% }
timeline:
  - { at: 300 ms, partition: [[n1, n2], '*'], for: 1 s }
  - { at: 500 ms, crash: n3 }
  - { at: 700 ms, pause: n4 }
  - { at: 1500 ms, restart: n3, memory: lost }
  - { at: 1600 ms, resume: n4 }
`;

const SEEDS = { runs: 2, digest: true };

const withPrograms = (text: string, node: string, more = ''): string =>
  `${text}\nprograms: { interface: stdio, node: '${node}'${more} }\n`;

async function runNetwork(
  text: string,
  options: Partial<Parameters<typeof runScenarioRepeatedly>[1]> = {},
): Promise<readonly ScenarioRun[]> {
  return (
    await runScenarioRepeatedly(parseNetworkFile(text, 'file'), { engine: 'emulated', seed: 1, runs: 1, ...options })
  ).runs;
}

async function runOnce(
  text: string,
  options: Partial<Parameters<typeof runScenarioRepeatedly>[1]> = {},
): Promise<ScenarioRun> {
  return (await runNetwork(text, options))[0] as ScenarioRun;
}

const shrinkOnce = (scenario: Scenario) =>
  shrink(scenario, {
    seed: 1,
    invariants: false,
    timeoutMs: 60_000,
    signal: new AbortController().signal,
    onTrial: () => {},
  });

describe('stdio nodes', () => {
  test('stdio nodes deliver every message despite faults, and the run digest is the same whether processes are new or reused', async () => {
    const [first, again] = [
      await runNetwork(withPrograms(FAULTY_RING, NODE), SEEDS),
      await runNetwork(withPrograms(FAULTY_RING, `${NODE} --reusable`), SEEDS),
    ];
    expect(first.map(({ result }) => result.reasons)).toEqual([[], []]);
    expect(again.map(({ digest }) => digest)).toEqual(first.map(({ digest }) => digest));
    expect(first[0]?.digest).not.toBe(first[1]?.digest);
  });

  test('stdio nodes restart successfully in a network that has storage enabled', async () => {
    const { result } = await runOnce(withPrograms(`${FAULTY_RING}storage: true\n`, NODE));
    expect(result.reasons).toEqual([]);
  });

  // test/simulation/faulty-nodes.test.ts covers more bugs.
  test('a buggy stdio node violates the same requirement as a socket node with the same bug', async () => {
    const network = 'nodes: 2\ntopology: line\nworkload: { from: n1, once: 0 }\nend: 300 ms';
    const { result } = await runOnce(withPrograms(network, `${NODE} --fault ids-start-at-0`));
    expect(result.outcome).toBe('FAIL');
    expect(result.violations.map(({ requirement }) => requirement)).toContain(GO_MUTANTS['ids-start-at-0']);
  });

  test('repeating a run reveals that a stdio node uses unseeded randomness', async () => {
    const { result } = (
      await runNetwork(withPrograms(RING, `${NODE} --fault own-dice`), { runs: 2, sameSeed: true })
    )[1] as ScenarioRun;
    expect(result.outcome).toBe('FAIL');
    expect(result.failures[0]).toMatch(
      /^n\d+ is not deterministic: .*\n {2}event {3}\{.*\n {2}first {3}\{.*\n {2}second {2}\{/,
    );
  });

  test("shrinking a failed run stops at a stdio node's first wrong response and shows the correct response next to it", async () => {
    const scenario = parseNetworkFile(
      withPrograms(
        `${RING.replace('messages: 3', 'messages: 20')}end: 20 s\nlinks: { loss: 20% }`,
        `${NODE} --reusable --fault no-acknowledgment`,
      ),
      'file',
    );
    const { smallest, counterexample } = (await shrinkOnce(scenario)) as ShrinkResult;
    expect(smallest.scenario.nodes.length).toBeLessThanOrEqual(3);
    expect(smallest.scenario.assertions).toEqual([{ kind: 'conforms', requirement: 'G5' }]);
    const [rumor, wrong, correct] = (counterexample as Counterexample).steps.slice(-3) as [
      CounterexampleStep,
      CounterexampleStep,
      CounterexampleStep,
    ];
    expect([rumor.kind, rumor.text]).toEqual(['given', expect.stringMatching(/^rumor n\d 1 “a”$/)]);
    expect(wrong).toMatchObject({ kind: 'wrong', from: rumor.to, text: 'sends no status' });
    expect(correct).toMatchObject({
      kind: 'correct',
      from: rumor.to,
      to: rumor.from,
      text: expect.stringMatching(/^status: next ID n\d 2$/),
    });
    const again = parseNetworkFile(formatNetworkFile(smallest.scenario), 'smallest');
    const { runs } = await runScenarioRepeatedly(again, {
      engine: 'emulated',
      seed: 1,
      runs: 2,
      sameSeed: true,
      digest: true,
    });
    expect(runs.map(({ result }) => result.outcome)).toEqual(['FAIL', 'FAIL']);
    expect(runs[0]?.digest).toBe(runs[1]?.digest);
  });

  test('if shrinking is aborted, it returns the smallest failing scenario found so far', async () => {
    const scenario = parseNetworkFile(withPrograms(RING, `${NODE} --reusable --fault ids-start-at-0`), 'file');
    const stop = new AbortController();
    const options = { seed: 1, invariants: false, timeoutMs: 60_000, signal: stop.signal, onTrial: () => stop.abort() };
    expect(await shrink(scenario, options)).toMatchObject({ trialCount: 1, isDone: false, counterexample: undefined });
  });

  test('shrinking attributes a failure to the link fault that caused it, not to the stdio node', async () => {
    const cut =
      'nodes: 4\ntopology: ring\nworkload: { from: n1, once: 0 }\ntimeline: [{ at: 0, linkFailure: all, for: 3 s }]';
    const scenario = parseNetworkFile(
      withPrograms(`${cut}\nassert: { delivered: { within: 2 s } }`, `${NODE} --reusable`),
      'file',
    );
    const { counterexample, failurePoint } = (await shrinkOnce(scenario)) as ShrinkResult;
    expect(counterexample).toBeUndefined();
    expect(failurePoint?.reason).toContain('link failure started');
  });

  test('stdio nodes in simple mode are not compared with the rumor mongering reference node', async () => {
    const network =
      'nodes: 2\ntopology: line\nstrategy: simple\ntimeline: { at: 0, publish: { from: n1, text: a } }\ntimeout: 1 s';
    const scenario = parseNetworkFile(withPrograms(network, `${NODE} --fault ids-start-at-0`), 'file');
    const counterexample = withProgramPool([scenario], (programStarter) =>
      buildCounterexample(scenario, { seed: 1, invariants: false, programStarter: programStarter as ProgramStarter }),
    );
    expect(await counterexample).toBeUndefined();
  });

  test('shrinking rejects a nondeterministic stdio node and shows the first step that differs', async () => {
    const scenario = parseNetworkFile(withPrograms(RING, `${NODE} --fault own-dice`), 'file');
    await expect(shrinkOnce(scenario)).rejects.toThrow(
      /^n\d+ is not deterministic: .* Derive all randomness from the seed/,
    );
  });

  test.each([
    [
      'print',
      /^n1 wrote a line that is not a JSON object .*standard error\): a line of a log \(at 1\.100 s, in response to \{"event":"send",.*"text":"print"/,
    ],
    ['end', /^n1 exited: exit status 3/],
    ['hang', /^n1 did not finish its step within 1 s; it must write \{"done":true\}/],
  ])('the run fails with a descriptive error if a stdio node misbehaves (%s)', async (text, reason) => {
    const file = parseNetworkFile(
      withPrograms(
        `nodes: 2\ntopology: line\ntimeline: [{ at: 100 ms, publish: { from: n1, text: ${text} } }]\ntimeout: 2 s`,
        NODE,
      ),
      'file',
    );
    const programs = file.programs.map(({ nodes, program }) => ({
      nodes,
      program: { ...program, limits: { ...DEFAULT_PROGRAM_LIMITS, client: 1_000 } },
    }));
    const { runs } = await runScenarioRepeatedly({ ...file, programs }, { engine: 'emulated', seed: 1, runs: 1 });
    expect(runs[0]?.result).toMatchObject({ outcome: 'FAIL', failures: [expect.stringMatching(reason)] });
  });

  test('a run can be aborted while it waits for an unresponsive stdio node', async () => {
    const silent = withPrograms(RING, 'node -e "setInterval(() => {}, 1000)" --');
    await expect(runNetwork(silent, { signal: AbortSignal.timeout(300) })).rejects.toThrow('due to timeout');
  });

  test('the engine starts no more stdio nodes after the first one fails', async () => {
    const started: string[] = [];
    const respond = (event: ProgramEvent): never => {
      started.push(event.event === 'start' ? event.name : '');
      throw new PeersterError('PROGRAM_FAILED', 'the step did not finish');
    };
    const opening = openNetwork(parseNetworkFile(withPrograms(RING, 'cat'), 'file'), {
      programStarter: fakePrograms(respond),
    });
    await expect(opening).rejects.toThrow('the step did not finish');
    expect(started).toEqual(['n1']);
  });

  test("the error for a stdio node that cannot be started includes the shell's message", async () => {
    await expect(runNetwork(withPrograms(RING, 'no-such-program'))).rejects.toThrow(
      /^n1 exited: .* 127; last output:\n.*no-such-program/s,
    );
  });
});

/** Returns the first code block in the given language from a page in docs/. */
function readCodeBlock(page: string, language: string): string {
  const [, block = ''] =
    new RegExp(`^\`\`\`${language}\\n(.*?)^\`\`\``, 'ms').exec(readFileSync(`${ROOT}docs/${page}`, 'utf8')) ?? [];
  return block;
}

/** Returns the command for the Python code block on a page that implements a stdio node. */
function exampleNodeCommand(page: string): string {
  const { text: program = '' } =
    codeBlocksIn('python').find((block) => block.page === `docs/${page}` && block.text.includes('sys.stdin')) ?? {};
  return `python3 -c "import base64; exec(base64.b64decode(\\"${Buffer.from(program).toString('base64')}\\"))"`;
}

describe('example nodes in the documentation', requires('python'), () => {
  test('the node in docs/reference/stdio-protocol.md passes in a network without packet loss', async () => {
    const { result } = await runOnce(
      withPrograms(`${RING}links: { delay: 5-30 ms }`, exampleNodeCommand('reference/stdio-protocol.md')),
    );
    expect(result.reasons).toEqual([]);
  });

  test('the node in docs/reference/stdio-protocol.md first loses a message with seed 3, as that page says', async () => {
    const network = readCodeBlock('reference/stdio-protocol.md', 'yaml').replace(/^programs: .*$/m, '');
    const runs = await runNetwork(withPrograms(network, exampleNodeCommand('reference/stdio-protocol.md')), {
      runs: 3,
    });
    expect(runs.map(({ result }) => result.outcome)).toEqual(['PASS', 'PASS', 'FAIL']);
  });

  test('deliveryPattern lets the testbed track deliveries, hop counts and lost messages for the example node in docs/guides/external-nodes.md', async () => {
    const network = `${RING}links: { delay: 10 ms }\ntimeline: { at: 300 ms, partition: [n4, '*'], for: 200 ms }\ntimeout: 3 s`;
    const { result, report } = await runOnce(
      withPrograms(network, exampleNodeCommand('guides/external-nodes.md'), ", deliveryPattern: '^HAVE (.*)'"),
    );
    expect(result).toMatchObject({ outcome: 'FAIL', remark: 'using a custom protocol', violations: [] });
    expect(result.reasons).toEqual([
      'no messages lost: 91.66%, 2 of 24 deliveries missing: message 2 from n1 never reached n4; message 2 from n2 never reached n4',
    ]);
    expect(report).toMatchObject({ rumors: 6, maxHops: 2 });
  });

  test('shrinking does not compare the custom-protocol node in docs/guides/external-nodes.md with the reference node', async () => {
    const cut =
      'nodes: 2\ntopology: line\nworkload: { from: n1, once: 0 }\ntimeline: { at: 0, linkFailure: all }\ntimeout: 1 s\nassert: noneLost';
    const scenario = parseNetworkFile(
      withPrograms(cut, exampleNodeCommand('guides/external-nodes.md'), ", deliveryPattern: '^HAVE (.*)'"),
      'file',
    );
    const { counterexample, failurePoint } = (await shrinkOnce(scenario)) as ShrinkResult;
    expect([counterexample, failurePoint?.reason]).toEqual([
      undefined,
      expect.stringContaining('link failure started'),
    ]);
  });
});
