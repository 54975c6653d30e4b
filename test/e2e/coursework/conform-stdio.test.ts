// Tests the accuracy of the conformance checker on stdio nodes in virtual time. Correct variants of the Go node must
// pass, and each mutant must violate the expected requirement.

import { beforeAll, describe, expect, test } from 'vitest';
import { parseRequirements } from '../../../src/cli/coursework/conform.js';
import { createHarnessOptions } from '../../../src/coursework/conformance/harness/harness.js';
import { getRetestSelection } from '../../../src/coursework/conformance/report.js';
import type { Requirement } from '../../../src/coursework/conformance/requirement.js';
import { type ConformanceResult, runConformance } from '../../../src/coursework/conformance/run-conformance.js';
import { gradeClass } from '../../../src/coursework/grader/grade-class.js';
import { DEFAULT_PROGRAM } from '../../../src/testbed/scenario/programs/external-program.js';
import { conformance, grading, submission } from '../../coursework/grader/submissions.js';
import { GO_MUTANTS, ONLY_ON_SOCKETS } from '../../fixtures/mutants.js';
import { requires } from '../../support/requires.js';
import { buildGoNode } from '../tools.js';

/**
 * The variants in variants.go that apply to stdio nodes. The other variants change only the use of sockets, threads and
 * clocks.
 */
const VARIANTS = [
  '',
  'forwards-early',
  'late-acknowledgment',
  'forgets-its-ids',
  'debug-lines',
  'draws-from-all-peers',
  'short-timeout',
];

const MUTANTS = Object.entries(GO_MUTANTS).filter(([mutant]) => !ONLY_ON_SOCKETS.includes(mutant));

const SENDS_TO_ITSELF = `
require("node:readline").createInterface(process.stdin).on("line", (line) => {
  const { event, address } = JSON.parse(line);
  if (event === "start") for (const to of [address, "10.0.0.99:5000"]) console.log(JSON.stringify({ send: "GgA=", to }));
  console.log(JSON.stringify({ done: true }));
});`;

test('datagrams that a stdio node sends to itself or to an unknown address are dropped', async () => {
  const program = { ...DEFAULT_PROGRAM, interface: 'stdio', node: `node -e '${SENDS_TO_ITSELF}' --` } as const;
  const options = { only: new Set<Requirement>(['A1']), jobs: 1, attempts: 1 };
  const { failures, requirements } = await runConformance(
    createHarnessOptions(program, { ack: 1_000, antiEntropy: 1_000 }),
    options,
  );
  expect([failures, requirements.map(({ state }) => state)]).toEqual([[], ['failed']]);
});

test.each([
  ['silent', ''],
  ['crashed', 'if (JSON.parse(line).event !== "start") process.exit(2);'],
  ['unobserved', 'console.log(JSON.stringify({ send: "GgA=", to: JSON.parse(line).from ?? "10.0.0.99:5000" }));'],
])('the checker gives the reason %s for a requirement that it could not observe', async (kind, behavior) => {
  const script = `require("node:readline").createInterface(process.stdin).on("line", (line) => {
    ${behavior} console.log(JSON.stringify({ done: true })); });`;
  const program = { ...DEFAULT_PROGRAM, interface: 'stdio', node: `node -e '${script}' --` } as const;
  const options = { only: new Set<Requirement>(['M3']), jobs: 1, attempts: 1 };
  const result = await runConformance(createHarnessOptions(program, { ack: 1_000, antiEntropy: 1_000 }), options);
  expect(result.requirements).toMatchObject([{ state: 'skipped' }]);
  expect(result.requirements[0]?.reason?.kind).toBe(kind);
});

test('a misspelled line fails its requirement even if the node prints nothing else during the check', async () => {
  const script = `require("node:readline").createInterface(process.stdin).on("line", () => {
    console.log(JSON.stringify({ print: "Private origin Zoe" })); console.log(JSON.stringify({ done: true })); });`;
  const program = { ...DEFAULT_PROGRAM, interface: 'stdio', node: `node -e '${script}' --` } as const;
  const options = { only: new Set<Requirement>(['O13']), jobs: 1, attempts: 1 };
  const result = await runConformance(createHarnessOptions(program, { ack: 1_000, antiEntropy: 1_000 }), options);
  expect(result).toMatchObject({
    failures: [],
    requirements: [{ state: 'failed', evidence: { expected: expect.stringContaining('PRIVATE origin Zoe') } }],
  });
});

describe('a hidden check', () => {
  /** Checks a node that runs the JavaScript statement `behavior` for each event. */
  async function findPassed(behavior: string, only?: string): Promise<readonly Requirement[]> {
    const script = `require("node:readline").createInterface(process.stdin).on("line", (line) => {
      const { from } = JSON.parse(line); ${behavior}; console.log(JSON.stringify({ done: true })); });`;
    const program = { ...DEFAULT_PROGRAM, interface: 'stdio', node: `node -e '${script}' --` } as const;
    const options = { only: only === undefined ? undefined : parseRequirements(only), jobs: 1, attempts: 1 };
    const { requirements } = await runConformance(
      createHarnessOptions(program, { ack: 1_000, antiEntropy: 1_000 }),
      options,
    );
    for (const { state, reason } of requirements) expect(reason !== undefined).toBe(state === 'skipped');
    return requirements.filter(({ state }) => state === 'passed').map(({ requirement }) => requirement);
  }

  test('a node that does nothing passes no requirement', async () => {
    expect(await findPassed('')).toEqual([]);
  });

  test('a node that sends only empty Status packets passes no requirement on the encoding of fields', async () => {
    const reply = 'if (from) console.log(JSON.stringify({ send: "GgA=", to: from }))';
    expect(await findPassed(reply, 'W1,W2,W5,W6,W14')).toEqual(['W1', 'W2']);
  });
});

describe('conformance checks of the Go stdio node', requires('go'), () => {
  let directory = '';
  beforeAll(() => {
    directory = buildGoNode();
  });

  function checkNode(flag: string, only?: string, client?: string): Promise<ConformanceResult> {
    const program = { ...DEFAULT_PROGRAM, interface: 'stdio', node: `${directory}/Peerster ${flag}`, client } as const;
    const options = {
      only: only === undefined ? undefined : parseRequirements(only),
      jobs: 1,
      attempts: 3,
      strict: only !== undefined,
    };
    return runConformance(createHarnessOptions(program, { ack: 1_000, antiEntropy: 1_000 }), options);
  }

  test.each(VARIANTS)(
    'the conformance checker reports no violations for the correct node variant "%s"',
    async (variant) => {
      const { failures, requirements } = await checkNode(`-variant=${variant}`);
      expect([failures, requirements.filter(({ state }) => state === 'failed')]).toEqual([[], []]);
      expect(requirements.filter(({ state }) => state === 'passed').length).toBeGreaterThan(65);
    },
  );

  describe('with a node that stalls for 1.8 s on its first packet while anti-entropy keeps running', () => {
    /** The anti-entropy interval determines whether an unsolicited Status arrives during the stall. */
    const INTERVALS_MS = [300, 450, 600, 750, 900, 1_050];

    /** Returns the violated requirements. Each check runs only once, so that a retry cannot hide a race condition. */
    async function findViolations(antiEntropy: number, mutant = '', only?: Requirement): Promise<Requirement[]> {
      const node = `${directory}/Peerster -variant=slow-start -mutant=${mutant}`;
      const program = { ...DEFAULT_PROGRAM, interface: 'stdio', node } as const;
      const options = { only: only && new Set([only]), jobs: 1, attempts: 1 };
      const result = await runConformance(createHarnessOptions(program, { ack: 400, antiEntropy }), options);
      expect(result.failures).toEqual([]);
      return result.requirements.filter(({ state }) => state === 'failed').map(({ requirement }) => requirement);
    }

    test.each(INTERVALS_MS)(
      'a node that stalls on its first packet passes every conformance check with an anti-entropy interval of %i ms',
      async (interval) => {
        expect(await findViolations(interval)).toEqual([]);
      },
    );

    test.each([
      ['no-acknowledgment', 'G5'],
      ['never-asks-for-what-it-lacks', 'G11'],
    ] as const)(
      'the conformance checker detects the injected bug %s even if the node stalls on its first packet',
      async (mutant, requirement) => {
        for (const interval of INTERVALS_MS)
          expect(await findViolations(interval, mutant, requirement), `${interval} ms`).toEqual([requirement]);
      },
    );
  });

  test.each(['reports-malformed', 'dumps-invalid'])(
    'the diagnostics of the variant "%s" for invalid input violate no output requirement',
    async (variant) => {
      const { requirements } = await checkNode(`-variant=${variant}`);
      const violated = requirements.filter(({ requirement, evidence }) => requirement.startsWith('O') && evidence);
      expect(violated).toEqual([]);
    },
  );

  test.each(['peers-with-blanks', 'fields-in-another-order', 'hop-limit-stays', 'crashes-at-a-malformed-datagram'])(
    'every violation by the mutant %s recurs with the same evidence if only its retest selection is checked',
    async (mutant) => {
      const violated = (await checkNode(`-mutant=${mutant}`)).requirements.filter(({ evidence }) => evidence);
      expect(violated).not.toEqual([]);
      for (const result of violated) {
        const { requirements } = await checkNode(`-mutant=${mutant}`, getRetestSelection(result));
        const again = requirements.find(({ requirement }) => requirement === result.requirement);
        expect(again?.evidence).toEqual(result.evidence);
      }
    },
  );

  test('the checker generates traffic for a passive requirement if the selected checks use only unusual input', async () => {
    const { requirements } = await checkNode('-mutant=fields-in-another-order', 'W5,B1');
    expect(requirements.map(({ state }) => state)).toEqual(['failed', 'passed']);
  });

  test('a node without acknowledgment timeouts does not pass the checks that rely on them', async () => {
    const { requirements } = await checkNode('-mutant=no-timeout', 'G6,G13');
    const hidden = { state: 'skipped', reason: { kind: 'blocked', by: 'G7' } };
    expect(requirements).toMatchObject([hidden, hidden]);
  });

  test.each([
    [1, 7],
    [2, 3],
    [3, 3],
  ])('a node without anti-entropy loses only the points for A1 in homework %i', async (homework, cost) => {
    const config = grading(`homework: ${homework}`);
    const { requirements } = await checkNode('-mutant=no-anti-entropy', [...config.requirements.keys()].join());
    const result = submission('ann', { conformance: { ...conformance({}), requirements } });
    expect(gradeClass(config, [result]).grades[0]?.failures).toMatchObject([
      { title: expect.stringMatching(/^A1 failed/), cost },
    ]);
  });

  test('two conformance runs of the same node produce identical results and evidence', async () => {
    const [first, again] = [await checkNode('-mutant=coin-always-heads'), await checkNode('-mutant=coin-always-heads')];
    expect(first.requirements.filter(({ state }) => state === 'failed').map(({ requirement }) => requirement)).toEqual([
      'G12',
    ]);
    expect(again).toEqual(first);
  });

  test('the conformance checker also runs the checks that need real sockets on a stdio node if a client command is given', async () => {
    const states = async (requirement: Requirement, client?: string) =>
      (await checkNode('-mutant=sends-from-another-port', requirement, client)).requirements.map(({ state }) => state);
    expect([await states('P1'), await states('P1', `${directory}/client`)]).toEqual([['passed'], ['failed']]);
    expect([await states('F2'), await states('F2', `${directory}/client`)]).toEqual([['skipped'], ['passed']]);
  });

  test.each(MUTANTS)(
    'the conformance checker reports that a node with the injected bug %s violates requirement %s',
    async (mutant, requirement) => {
      const { failures, requirements } = await checkNode(`-mutant=${mutant}`, requirement);
      expect(requirements.map(({ state, note }) => [state, note])).toEqual([['failed', '']]);
      expect(failures.join().includes('panic')).toBe(mutant.startsWith('crashes'));
    },
  );
});
