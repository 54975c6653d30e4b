// Tests the replay links and reproduction hints that are printed for a run.

import { expect, test } from 'vitest';
import type { InputFile } from '../../../src/cli/network/read-network-file.js';
import { adviceForInvalidOutcome, checkOutcome, createReplayLink } from '../../../src/cli/network/run/run-file.js';
import type { ResolvedRunFlags } from '../../../src/cli/network/run-flags.js';
import { Random } from '../../../src/core/protocol/random.js';
import { Replay } from '../../../src/gen/peerster/v1alpha/network.js';
import { parseNetworkFile } from '../../../src/testbed/network-file/network-file.js';
import type { StrategyRuns } from '../../../src/testbed/report/comparison.js';
import type { ScenarioRun } from '../../../src/testbed/report/results.js';
import { runScenarioRepeatedly } from '../../../src/testbed/runner/run-all.js';
import type { Scenario } from '../../../src/testbed/scenario/scenario.js';
import { decodeReplay } from '../../../src/web/network/replay.js';
import { FakeIo } from '../fake-io.js';

const PAGE = 'file:///playground.html';
const FILES: InputFile[] = [
  ['pair.yaml', 'topology: {file: pair.txt}\nworkload: {from: a, once: 0}\nend: 3 s\n'],
  ['pair.txt', 'a b\n'],
].map(([path, text]) => [path as string, new TextEncoder().encode(text)]);

async function runPairNetwork(): Promise<{ readonly scenario: Scenario; readonly run: ScenarioRun }> {
  const [[path, file], [, graph]] = FILES as [InputFile, InputFile];
  const scenario = parseNetworkFile(new TextDecoder().decode(file), path, () => new TextDecoder().decode(graph));
  const { runs } = await runScenarioRepeatedly(scenario, { engine: 'emulated', seed: 5, runs: 1, digest: true });
  return { scenario, run: runs[0] };
}

test('a replay link encodes the network file, its referenced files, the seed, the end time and the digest', async () => {
  const { scenario, run } = await runPairNetwork();
  const link = await createReplayLink(PAGE, scenario, FILES, run);
  expect(link).toMatch(/^file:\/\/\/playground\.html#[\w=-]+$/);
  const { network, endTime, digest } = Replay.decode(await decodeReplay(new URL(link ?? '').hash));
  expect(network).toMatchObject({
    engine: 1,
    seed: 5n,
    shape: { $case: 'networkFile', value: 'topology: {file: pair.txt}\nworkload: {from: a, once: 0}\nend: 3 s\n' },
  });
  expect(network?.files).toEqual({ 'pair.txt': new TextEncoder().encode('a b\n') });
  expect([endTime?.seconds, digest]).toEqual([4n, run.digest]); // The end time includes the 1 s warm-up.
});

test.each<[string, Partial<Scenario>]>([
  ['a custom strategy', { strategy: 'flood.ts' }],
  ['external programs', { programs: [{ nodes: ['*'], program: {} as never }] }],
  ['packet captures', { pcap: 'captures' }],
])('no replay link is created for a network with %s', async (_, more) => {
  const { scenario, run } = await runPairNetwork();
  expect(await createReplayLink(PAGE, { ...scenario, ...more }, FILES, run)).toBeUndefined();
});

test('no replay link is created if it would exceed the maximum length', async () => {
  const { scenario, run } = await runPairNetwork();
  const random = new Random(1);
  const large = Uint8Array.from({ length: 150_000 }, () => 33 + random.below(90));
  expect(await createReplayLink(PAGE, scenario, [...FILES, ['large.txt', large]], run)).toBeUndefined();
});

function runWith(...requirements: readonly string[]): ScenarioRun {
  const violations = requirements.map((requirement) => ({ requirement }));
  return {
    assertionResults: [],
    result: { violations, machine: { overloadReasons: ['busy'] } },
  } as unknown as ScenarioRun;
}

test('the hint for a nondeterministic failure suggests --repeat and does not suggest shrinking', async () => {
  const runs = ['PASS', 'FAIL'].map((outcome) => ({
    seed: 7,
    result: { outcome, violations: [], failures: ['n1 responded differently'] },
  }));
  const scenario = { name: 'lab', assertions: [], programs: [{}] };
  const strategy = { engine: 'emulated', scenario, passRate: { failed: 1 }, runs } as unknown as StrategyRuns;
  const flags = { engine: 'emulated', seed: 7, runs: 2, repeat: 2, sameSeed: true } as const;
  await expect(checkOutcome([strategy], flags, { file: 'lab.yaml', sources: [] }, new FakeIo())).rejects.toMatchObject({
    message: expect.stringMatching(
      /; to reproduce the first failure, run: peerster network run lab.yaml --seed 7 --engine emulated --repeat 2$/,
    ),
    explanation: '',
  });
});

test('checkOutcome exits with status 3 if the machine was overloaded', async () => {
  const invalid = {
    scenario: { name: 'lab' },
    passRate: { failed: 0, invalid: 1 },
    runs: [runWith()],
  } as unknown as StrategyRuns;
  const io = new FakeIo();
  await expect(
    checkOutcome([invalid], {} as ResolvedRunFlags, { file: 'lab.yaml', sources: [] }, io),
  ).rejects.toMatchObject({ status: 3 });
  expect(io.stderr).toContain('lab: INVALID: the machine was too overloaded for a reliable result');
});

test('the hint for an INVALID outcome suggests rerunning on an idle machine, or running peerster conform if protocol violations are suspected', () => {
  expect(adviceForInvalidOutcome({ runs: [runWith()] })).toBe('try again when the machine is idle');
  expect(adviceForInvalidOutcome({ runs: [runWith('G3', 'G3'), runWith('G14')] })).toBe(
    'try again when the machine is idle, or test a single node with: peerster conform --only G3,G14 -- COMMAND',
  );
});
