import { expect, test } from 'vitest';
import type { ReadFile, ResolvedRunFlags } from '../../src/cli/network/read-network-file.js';
import { adviseAfterInvalid, checkOutcome, linkToReplay } from '../../src/cli/network/run/run-file.js';
import { Random } from '../../src/core/protocol/random.js';
import { Replay } from '../../src/gen/peerster/v1alpha/network.js';
import type { StrategyRuns } from '../../src/testbed/report/comparison.js';
import type { ScenarioRun } from '../../src/testbed/report/results.js';
import { runAll } from '../../src/testbed/runner/run-all.js';
import type { Scenario } from '../../src/testbed/scenario/scenario.js';
import { parseNetworkFile } from '../../src/testbed/scenario/yaml/network-file.js';
import { decodeReplay } from '../../src/web/network/replay.js';
import { FakeIo } from './fake-io.js';

const PAGE = 'file:///playground.html';
const FILES: ReadFile[] = [
  ['pair.yaml', 'topology: {file: pair.txt}\nworkload: {from: a, once: 0}\nend: 3 s\n'],
  ['pair.txt', 'a b\n'],
].map(([path, text]) => [path as string, new TextEncoder().encode(text)]);

async function play(): Promise<{ readonly scenario: Scenario; readonly run: ScenarioRun }> {
  const [[path, file], [, graph]] = FILES as [ReadFile, ReadFile];
  const scenario = parseNetworkFile(new TextDecoder().decode(file), path, () => new TextDecoder().decode(graph));
  const { runs } = await runAll(scenario, { engine: 'emulated', seed: 5, runs: 1, digest: true });
  return { scenario, run: runs[0] };
}

test('a link has the file with those that it names, the seed, and the end with its digest', async () => {
  const { scenario, run } = await play();
  const link = await linkToReplay(PAGE, scenario, FILES, run);
  expect(link).toMatch(/^file:\/\/\/playground\.html#[\w=-]+$/);
  const { network, endTime, digest } = Replay.decode(await decodeReplay(new URL(link ?? '').hash));
  expect(network).toMatchObject({
    engine: 1,
    seed: 5n,
    shape: { $case: 'networkFile', value: 'topology: {file: pair.txt}\nworkload: {from: a, once: 0}\nend: 3 s\n' },
  });
  expect(network?.files).toEqual({ 'pair.txt': new TextEncoder().encode('a b\n') });
  expect([endTime?.seconds, digest]).toEqual([4n, run.digest]); // the warm-up takes a second
});

test.each<[string, Partial<Scenario>]>([
  ['a strategy of the user', { strategy: 'flood.ts' }],
  ['external programs', { programs: [{ nodes: ['*'], program: {} as never }] }],
  ['captures', { pcap: 'captures' }],
])('there is no link for a network with %s', async (_, more) => {
  const { scenario, run } = await play();
  expect(await linkToReplay(PAGE, { ...scenario, ...more }, FILES, run)).toBeUndefined();
});

test('there is no link that a browser would cut off', async () => {
  const { scenario, run } = await play();
  const random = new Random(1);
  const large = Uint8Array.from({ length: 150_000 }, () => 33 + random.below(90));
  expect(await linkToReplay(PAGE, scenario, [...FILES, ['large.txt', large]], run)).toBeUndefined();
});

function runWith(...requirements: readonly string[]): ScenarioRun {
  const violations = requirements.map((requirement) => ({ requirement }));
  return { result: { violations, machine: { overloadReasons: ['busy'] } } } as unknown as ScenarioRun;
}

test('a program that does not do the same again fails with all runs of its seed, and is not to be shrunk', async () => {
  const runs = ['PASS', 'FAIL'].map((outcome) => ({
    seed: 7,
    result: { outcome, violations: [], failures: ['n1 answered otherwise'] },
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

test('runs on a machine that was not fit to decide end with the status 3', async () => {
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

test('after INVALID a quiet machine helps, and what nodes seem to break can be judged without a network', () => {
  expect(adviseAfterInvalid({ runs: [runWith()] })).toBe('try again when the machine is idle');
  expect(adviseAfterInvalid({ runs: [runWith('G3', 'G3'), runWith('G14')] })).toBe(
    'try again when the machine is idle, or test a single node with: peerster conform --only G3,G14 -- COMMAND',
  );
});
