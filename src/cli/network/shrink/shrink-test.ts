// `peerster network shrink -- COMMAND`: reduces the random faults of a failing test. This file handles the options and the
// output. The search itself is in src/testbed/test-shrinker.

import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { inTemporaryDirectory } from '../../../system/partial-files.js';
import { MAX_TIMER_DELAY_MS } from '../../../system/system-clock.js';
import { FAULTS_VARIABLE } from '../../../testbed/server/fault-selection.js';
import { joinCommand } from '../../../testbed/test-shrinker/command-line.js';
import {
  checkFirstRun,
  describeSameness,
  type FailedRun,
  FaultSearch,
} from '../../../testbed/test-shrinker/fault-search.js';
import { readSourceLine } from '../../../testbed/test-shrinker/test-failure.js';
import { runTest } from '../../../testbed/test-shrinker/test-run.js';
import { escapeUnprintable } from '../../../text/escape.js';
import { formatCount } from '../../../text/format.js';
import { type Io, UsageError, writeOutput } from '../../io.js';
import { parseDurationMs } from '../../parser/values.js';

const DEFAULT_MAX_RUNS = 200;

/** The options of `peerster network shrink` that apply to a test. */
export interface ShrinkTestFlags {
  /** Time limit for the search, as a duration with a unit. */
  readonly timeout?: string;
  readonly maxRuns?: number;
  /** Path of the SVG diagram to write. */
  readonly diagram?: string;
}

/**
 * Finds the random faults that a failing test needs, and prints them with the timeline and the replay command of that run.
 *
 * @param words The test's replay command, as separate words or as one command line.
 * @throws Error if the test passes, has no random faults or cannot be reproduced.
 */
export async function shrinkTest(words: readonly string[], flags: ShrinkTestFlags, io: Io): Promise<void> {
  const command = joinCommand(words).trim();
  if (command === '') throw new UsageError('the command after -- is empty; use the replay command of a failed test');
  const timeoutMs = flags.timeout === undefined ? MAX_TIMER_DELAY_MS : parseDurationMs(flags.timeout, '--timeout');
  const timeout = AbortSignal.timeout(Math.min(Math.ceil(timeoutMs), MAX_TIMER_DELAY_MS));
  const signal = AbortSignal.any([io.stopSignal(), timeout]);
  // A replay command sets the variable itself if it needs it, and a forgotten value could hide the failure.
  const { [FAULTS_VARIABLE]: inherited, ...env } = io.env;
  if (inherited)
    io.err(`ignoring ${FAULTS_VARIABLE} from the environment; to use it, set it in the command after --\n`);
  const run = (line: string, stop: AbortSignal) => runTest(line, env, stop);
  const showRun = (number: number, faultCount: number, outcome: string): void =>
    io.err(`run ${number}: ${formatCount(faultCount, 'fault')}, ${escapeUnprintable(outcome)}\n`);

  io.err('running the test; press Ctrl-C to stop and keep the best result so far\n');
  const first = await run(command, signal);
  if (first === undefined)
    throw new Error(`${timeout.aborted ? '--timeout expired' : 'interrupted'} before the test had finished once`);
  const original = checkFirstRun(first);
  showRun(1, original.faults.length, `failed: ${original.failure.message}`);
  if (original.failure.isUnrecognized)
    io.err(
      'no error was recognized, so any change in the output keeps a fault; to avoid that, print the error as "Error: MESSAGE"\n',
    );
  if (original.digests.some(({ digest, expected }) => digest !== '' && expected !== '' && digest !== expected))
    io.err("warning: this run does not match the command's digest, so it may not be the failure that was reported\n");

  const search = new FaultSearch(original, {
    maxRuns: flags.maxRuns ?? DEFAULT_MAX_RUNS,
    signal,
    run,
    onRun: ({ runCount }, faultCount, outcome) => showRun(runCount, faultCount, outcome),
  });
  await search.shrink();
  const advice = io.stopSignal().aborted ? '' : ` or raise ${timeout.aborted ? '--timeout' : '--max-runs'}`;
  const { timelines, files, diagram } = saveReports(search.best);
  io.out(['', ...timelines, ...formatResult(search, files, advice), ''].join('\n'));
  if (flags.diagram === undefined) return;
  if (diagram === undefined) io.err(`${flags.diagram} was not written because the test did not close its network\n`);
  else writeOutput(flags.diagram, diagram, io);
}

/** Writes the traces and diagrams of the networks that have faults left. Returns their timelines and paths as lines. */
function saveReports({ reports, faults }: FailedRun): { timelines: string[]; files: string[]; diagram?: string } {
  const latest = [...new Map(reports.map((record) => [record.network, record])).values()];
  const withFaults = latest.filter(({ network }) => faults.some((fault) => fault.network === network));
  const shown = withFaults.length > 0 ? withFaults : latest.slice(-1);
  if (shown[0] === undefined)
    return { timelines: [], files: ['trace    none, because the test did not close its network'] };
  const directory = inTemporaryDirectory((parent) => mkdtempSync(join(parent, 'peerster-trace-')));
  const files = shown.flatMap(({ network, report }) => {
    const path = join(directory, `shrunk-seed-${network.replace('/', '-')}`);
    writeFileSync(`${path}.txt`, report.trace);
    writeFileSync(`${path}.svg`, report.diagram);
    return [`trace    ${path}.txt`, `diagram  ${path}.svg`];
  });
  const timelines = shown.flatMap(({ network, report }) => [`${describeNetwork(network)}:`, report.timeline, '']);
  return { timelines, files, diagram: shown[0].report.diagram };
}

function formatResult(search: FaultSearch, files: readonly string[], advice: string): string[] {
  const { original, best, runCount, timeoutCount, isComplete, isDeterministic } = search;
  const hasSeveralNetworks = new Set(original.faults.map(({ network }) => network)).size > 1;
  const notes = [
    best.faults.length === 0 && `the test fails ${describeSameness(best.failure)} without random faults`,
    !isComplete &&
      `the search stopped early, so some faults may be unnecessary; to continue, shrink the replay command${advice}`,
    timeoutCount > 0 && `${formatCount(timeoutCount, 'run')} did not finish in time, so some faults may be unnecessary`,
    !isDeterministic && 'the test is not deterministic, so a replay may pass and some faults may be unnecessary',
  ];
  return [
    `failure  ${escapeUnprintable(best.failure.message)}`,
    ...formatFailingLine(best),
    ...best.faults.map(
      ({ network, description }) =>
        `fault    ${description}${hasSeveralNetworks ? ` (${describeNetwork(network)})` : ''}`,
    ),
    ...files,
    `replay   ${formatReplayCommand(search)}`,
    ...notes.flatMap((note) => (note === false ? [] : `note     ${note}`)),
    `before   ${formatCount(original.faults.length, 'fault')}`,
    `after    ${formatCount(best.faults.length, 'fault')} (found in ${formatCount(runCount, 'run')})`,
  ];
}

function formatFailingLine({ failure: { location }, networks }: FailedRun): string[] {
  if (location === '') return [];
  const source = readSourceLine(location, networks[0]?.directory ?? '.');
  return [escapeUnprintable(`line     ${location}${source && `: ${source}`}`)];
}

/** Returns the command of the best run with that run's digests, so that its replay is checked as usual. */
function formatReplayCommand(search: FaultSearch): string {
  const { faults, digests } = search.best;
  // A client can request a network's digest several times, so keep only the last record of each network. Networks with
  // the same seed can have the same expected digest, so each record replaces only one occurrence in the command.
  const final = [...new Map(digests.map((record) => [record.network, record])).values()];
  const replace = (old: string): string => {
    const at = final.findIndex(({ expected }) => expected === old);
    return at === -1 ? old : (final.splice(at, 1)[0]?.digest ?? old);
  };
  return search.commandFor(faults).replaceAll(/\b[\da-f]{12}\b/g, replace);
}

function describeNetwork(key: string): string {
  const [seed, position] = key.split('/');
  return `network ${position} with seed ${seed}`;
}
