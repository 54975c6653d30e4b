import { beforeAll, describe, test } from 'vitest';
import { REQUIREMENTS } from '../../src/coursework/conformance/checks/all.js';
import { createHarnessOptions, Deadlines } from '../../src/coursework/conformance/harness/harness.js';
import { evidenceLines } from '../../src/coursework/conformance/report.js';
import type { Requirement } from '../../src/coursework/conformance/requirement.js';
import {
  type ConformanceOptions,
  type ConformanceResult,
  runConformance,
} from '../../src/coursework/conformance/run-conformance.js';
import { DEFAULT_PROGRAM } from '../../src/testbed/scenario/programs/external-program.js';
import { GO_MUTANTS, ONLY_ON_SOCKETS } from '../fixtures/mutants.js';
import { PROGRAM } from '../support/build.js';
import { requires } from '../support/requires.js';
import { sampleOf } from '../support/thorough.js';
import { buildGoNode } from './tools.js';

/** Quick nodes need not be waited for; anti-entropy comes rarely enough that what it sends is not taken for an answer. */
const PROFILE = { ack: 400, antiEntropy: 600 };

type Options = Partial<ConformanceOptions> & { readonly soon?: number };

function checkNode(node: string, client: string, options: Options = {}): Promise<ConformanceResult> {
  const harnessOptions = createHarnessOptions({ ...DEFAULT_PROGRAM, node, client }, PROFILE);
  const deadlines = new Deadlines(PROFILE, options.soon);
  return runConformance({ ...harnessOptions, deadlines }, { jobs: 6, attempts: 3, strict: true, ...options });
}

/** What is broken, with its evidence, and the programs that failed. */
function broken({ failures, requirements }: ConformanceResult): readonly string[] {
  const violations = requirements.flatMap(({ requirement, state, evidence }) =>
    state !== 'failed' || evidence === undefined
      ? []
      : [[requirement, ...evidenceLines(requirement, evidence)].join('\n')],
  );
  return [...failures, ...violations];
}

/** Requirements that this many checks and habits have judged. */
function kept({ requirements }: ConformanceResult): number {
  return requirements.filter(({ state }) => state === 'passed').length;
}

/** One of what each of the last chapters of the guide asks for, and the form: each start of a node takes a third of a second of the processor. */
const SAMPLE: readonly Requirement[] = ['W5', 'M2', 'F3', 'Q3'];

/** The others are found over stdio: conform-stdio.test.ts. */
const FAULTS = Object.entries(GO_MUTANTS).filter(([mutant]) => ONLY_ON_SOCKETS.includes(mutant));

test.concurrent('a node of this program keeps what is judged', async ({ expect }) => {
  const only = new Set(sampleOf(REQUIREMENTS, (requirement) => SAMPLE.includes(requirement)));
  const times = [`-set=ackTimeout=${PROFILE.ack}`, `-antiEntropy=${PROFILE.antiEntropy / 1_000}`];
  const results = await checkNode([process.execPath, PROGRAM, 'node', ...times].join(' '), '', { only });
  expect(broken(results)).toEqual([]);
  expect(kept(results)).toBeGreaterThanOrEqual(SAMPLE.length);
});

test.concurrent('a node that also logs what it prints has found nothing twice', async ({ expect }) => {
  const logged = `sh -c '"$@" | sed -u "p; s/^/2018-11-20 10:00:00 /"' sh ${process.execPath} ${PROGRAM} node`;
  const { requirements } = await checkNode(logged, '', { only: new Set<Requirement>(['Q7']), attempts: 1 });
  expect(requirements).toMatchObject([{ requirement: 'Q7', state: 'passed' }]);
});

test.concurrent('a node is not judged by what the command of its client cannot ask for', async ({ expect }) => {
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

describe.concurrent('a node in Go', requires('go'), () => {
  let directory = '';
  beforeAll(() => {
    directory = buildGoNode();
  });

  function judgeGo(flag: string, options?: Options): Promise<ConformanceResult> {
    const times = `-ackTimeout=${PROFILE.ack / 1_000} -antiEntropy=${PROFILE.antiEntropy / 1_000}`;
    return checkNode(`${directory}/Peerster ${times} ${flag}`, `${directory}/client`, options);
  }

  // `make verify CHECK=checker-accuracy` judges it written in nine other ways.
  test('that is right is not convicted of anything', async ({ expect }) => {
    const results = await judgeGo('-mutant=');
    expect(broken(results)).toEqual([]);
    expect(kept(results)).toBeGreaterThan(70);
  });

  test('that takes long for its first packet is given time', async ({ expect }) => {
    const only = new Set<Requirement>(['S2', 'G5', 'G11', 'I5']);
    const { requirements } = await judgeGo('-variant=slow-start', { only, attempts: 1 });
    expect(requirements.map(({ state }) => state)).toEqual(['passed', 'passed', 'passed', 'passed']);
  });

  test('that answers no rumor is not convicted of what it shows in other ways', async ({ expect }) => {
    const only = new Set<Requirement>(['G2', 'G5', 'B1']);
    const { requirements } = await judgeGo('-mutant=no-acknowledgment', { only, attempts: 1 });
    const convicted = requirements.filter(({ state }) => state === 'failed');
    expect(convicted.map(({ requirement }) => requirement)).toEqual(['G5']);
  });

  describe('with a fault', () => {
    test.for(FAULTS)('%s is convicted of %s', async ([mutant, requirement], { expect }) => {
      const only = new Set<Requirement>([requirement]);
      const { requirements, failures } = await judgeGo(`-mutant=${mutant}`, {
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
    });
  });
});
