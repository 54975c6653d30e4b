// Tests the accuracy of the conformance checker on real sockets, with Peerster's own node and with the Go test node.

import { beforeAll, describe, test } from 'vitest';
import { REQUIREMENTS } from '../../../src/coursework/conformance/checks/all.js';
import { createHarnessOptions, Deadlines } from '../../../src/coursework/conformance/harness/harness.js';
import { evidenceLines } from '../../../src/coursework/conformance/report.js';
import type { Requirement } from '../../../src/coursework/conformance/requirement.js';
import {
  type ConformanceOptions,
  type ConformanceResult,
  runConformance,
} from '../../../src/coursework/conformance/run-conformance.js';
import { DEFAULT_PROGRAM } from '../../../src/testbed/scenario/programs/external-program.js';
import { GO_MUTANTS, ONLY_ON_SOCKETS } from '../../fixtures/mutants.js';
import { PROGRAM } from '../../support/build.js';
import { shellProgram } from '../../support/external-program.js';
import { requires } from '../../support/requires.js';
import { buildGoNode } from '../tools.js';

/**
 * Protocol timings, in milliseconds. The values are short to speed up the tests, but anti-entropy is infrequent enough
 * that its Status packets are not mistaken for responses.
 */
const PROFILE = { ack: 400, antiEntropy: 600 };

type Options = Partial<ConformanceOptions> & { readonly soon?: number };

function checkNode(node: string, client: string, options: Options = {}): Promise<ConformanceResult> {
  const harnessOptions = createHarnessOptions({ ...DEFAULT_PROGRAM, node, client }, PROFILE);
  const deadlines = new Deadlines(PROFILE, options.soon);
  return runConformance({ ...harnessOptions, deadlines }, { jobs: 6, attempts: 3, strict: true, ...options });
}

/** Returns the program failures and the violated requirements with their evidence. */
function listFailures({ failures, requirements }: ConformanceResult): readonly string[] {
  const violations = requirements.flatMap(({ requirement, state, evidence }) =>
    state !== 'failed' || evidence === undefined
      ? []
      : [[requirement, ...evidenceLines(requirement, evidence)].join('\n')],
  );
  return [...failures, ...violations];
}

/** Returns the number of requirements that passed. */
function countPassed({ requirements }: ConformanceResult): number {
  return requirements.filter(({ state }) => state === 'passed').length;
}

/**
 * One requirement each for the wire format, private messages, files and search. `make test-all` checks only these
 * requirements, because each node takes about 0.3 s of CPU time to start.
 */
const SAMPLE: readonly Requirement[] = ['W5', 'M2', 'F3', 'Q3'];

/** Mutants that can be detected only on sockets. conform-stdio.test.ts covers the other mutants. */
const MUTANTS = Object.entries(GO_MUTANTS).filter(([mutant]) => ONLY_ON_SOCKETS.includes(mutant));

for (const { checks, requirements, tags } of [
  { checks: 'the conformance checks', requirements: SAMPLE, tags: [] },
  { checks: 'the check of every requirement', requirements: REQUIREMENTS, tags: ['extended'] },
])
  test.concurrent(`Peerster's own node passes ${checks}`, { tags }, async ({ expect }) => {
    const only = new Set(requirements);
    const times = [`-set=ackTimeout=${PROFILE.ack}ms`, `-antiEntropy=${PROFILE.antiEntropy / 1_000}`];
    const results = await checkNode([process.execPath, PROGRAM, 'node', ...times].join(' '), '', { only });
    expect(listFailures(results)).toEqual([]);
    expect(countPassed(results)).toBeGreaterThanOrEqual(SAMPLE.length);
  });

test.concurrent('the conformance checker does not report duplicate search matches if a node also logs a timestamped copy of each output line', async ({
  expect,
}) => {
  const logged = `sh -c '"$@" | sed -u "p; s/^/2018-11-20 10:00:00 /"' sh ${process.execPath} ${PROGRAM} node`;
  const { requirements } = await checkNode(logged, '', { only: new Set<Requirement>(['Q7']), attempts: 1 });
  expect(requirements).toMatchObject([{ requirement: 'Q7', state: 'passed' }]);
});

test.concurrent('a node that sends a route rumor at startup passes the check of the line order', async ({ expect }) => {
  const node = `${process.execPath} ${PROGRAM} node -rtimer=60`;
  const { requirements } = await checkNode(node, '', { only: new Set<Requirement>(['O18']) });
  expect(requirements).toMatchObject([{ state: 'passed' }]);
});

test.concurrent('the checker skips a requirement if the client command lacks a placeholder that the check needs', async ({
  expect,
}) => {
  const program = `${process.execPath} ${PROGRAM}`;
  const only = new Set<Requirement>(['M8', 'C4']);
  const { requirements } = await checkNode(`${program} node`, `${program} client -UIPort={ui} -msg={text}`, {
    only,
    attempts: 1,
  });
  expect(requirements).toMatchObject([
    {
      requirement: 'M8',
      state: 'skipped',
      note: 'the client command has no {dest} placeholder',
      reason: { kind: 'no-placeholder' },
    },
    { requirement: 'C4', state: 'passed' },
  ]);
});

test.concurrent('the checker stops early and shows the output of a node that never listens', async ({ expect }) => {
  const program = shellProgram('echo wrong port; sleep 60', { limits: { ...DEFAULT_PROGRAM.limits, start: 500 } });
  const { failures } = await runConformance(createHarnessOptions(program, PROFILE), {
    jobs: 6,
    attempts: 3,
    toleratesLag: false,
  });
  expect(failures).toEqual([expect.stringMatching(/^the node: not listening .* last output:\n {2}wrong port/)]);
});

test.concurrent('evidence keeps the packets and only the latest lines of a node that prints a lot', async ({
  expect,
}) => {
  const node = `sh -c 'seq 5000; exec "$@" -simple' sh ${process.execPath} ${PROGRAM} node`;
  const options = { only: new Set<Requirement>(['G5']), attempts: 1, toleratesLag: false, soon: 200 };
  const { entries = [] } = (await checkNode(node, '', options)).requirements[0]?.evidence ?? {};
  expect(entries.filter(({ kind }) => kind === 'line')).toHaveLength(500);
  expect(entries.map(({ kind }) => kind)).toContain('sent');
});

describe.concurrent('conformance checks of the Go node on sockets', requires('go'), () => {
  let directory = '';
  beforeAll(() => {
    directory = buildGoNode();
  });

  function checkGoNode(flag: string, options?: Options): Promise<ConformanceResult> {
    const times = `-ackTimeout=${PROFILE.ack / 1_000} -antiEntropy=${PROFILE.antiEntropy / 1_000}`;
    return checkNode(`${directory}/Peerster ${times} ${flag}`, `${directory}/client`, options);
  }

  test('the checker reports no violations for a correct node', async ({ expect }) => {
    const results = await checkGoNode('-mutant=');
    expect(listFailures(results)).toEqual([]);
    expect(countPassed(results)).toBeGreaterThan(70);
  });

  // conform-stdio.test.ts checks the other correct variants of the Go node in virtual time.
  test.for(['goroutines', 'channel', 'client-port-last', 'dumps-invalid'])(
    'the checker reports no violations for the correct variant %s',
    { tags: ['extended'] },
    async (variant, { expect }) => {
      expect(listFailures(await checkGoNode(`-variant=${variant}`))).toEqual([]);
    },
  );

  // A single attempt on sockets can fail by chance, for example if the node stalls for an acknowledgment timeout.
  // conform-stdio.test.ts checks in virtual time that this variant needs no retry.
  test('the checker waits for a node that is slow to handle its first packet', async ({ expect }) => {
    const only = new Set<Requirement>(['S2', 'G5', 'G11', 'I5']);
    const results = await checkGoNode('-variant=slow-start', { only });
    expect(listFailures(results)).toEqual([]);
    expect(countPassed(results)).toBe(only.size);
  });

  test('a node that never acknowledges rumors fails the acknowledgment check (G5) but not the version vector (G2) or invalid-datagram (B1) checks', async ({
    expect,
  }) => {
    const only = new Set<Requirement>(['G2', 'G5', 'B1']);
    const { requirements } = await checkGoNode('-mutant=no-acknowledgment', { only, attempts: 1 });
    const failed = requirements.filter(({ state }) => state === 'failed');
    expect(failed.map(({ requirement }) => requirement)).toEqual(['G5']);
  });

  test('a node that forwards private messages does not pass M1 if its client cannot send them', async ({ expect }) => {
    const options = { only: new Set<Requirement>(['M1']), attempts: 1 };
    const { requirements } = await checkNode(`${directory}/Peerster`, 'false {text} {dest}', options);
    expect(requirements).toMatchObject([{ requirement: 'M1', state: 'skipped', reason: { kind: 'crashed' } }]);
  });

  test('a node that shares nothing and sends empty replies fails F2', async ({ expect }) => {
    const options = { only: new Set<Requirement>(['F2']), attempts: 1 };
    const node = `${directory}/Peerster -mutant=answers-with-nothing`;
    const { requirements } = await checkNode(node, 'true {text} {file}', options);
    expect(requirements).toMatchObject([{ requirement: 'F2', state: 'failed' }]);
  });

  describe('with a mutant', () => {
    test.for(MUTANTS)(
      'the conformance checker reports that a node with the injected bug %s violates requirement %s',
      async ([mutant, requirement], { expect }) => {
        const only = new Set<Requirement>([requirement]);
        const { requirements, failures } = await checkGoNode(`-mutant=${mutant}`, {
          only,
          jobs: 2,
          attempts: 1,
          toleratesLag: false,
          soon: 1_000,
        });
        expect(requirements.map(({ requirement, state, note }) => [requirement, state, note])).toEqual([
          [requirement, 'failed', ''],
        ]);
        expect(failures.join().includes('panic')).toBe(mutant.startsWith('crashes'));
      },
    );
  });
});
