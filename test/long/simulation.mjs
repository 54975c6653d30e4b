// Runs the randomized network simulations with many more seeds than `make test-all`, or replays one seed.
//
//   node test/long/simulation.mjs [--seeds=1000]   runs N consecutive seeds, starting at PEERSTER_DEFAULT_SEED
//   node test/long/simulation.mjs --seed=7         replays one seed and prints its timeline
//   node test/long/simulation.mjs --only=swarm     runs only one of the simulations
//   node test/long/simulation.mjs --jobs=1         limits the number of worker processes
//
// `--only` can be repeated, and only the swarm has a timeline. `unicast` and `faulty-downloads` run each seed in both
// modes, and the totals count a seed once per simulation. A seed also fails if it throws an error, kills its worker or
// takes more than two minutes. The exit status is 0 only if all seeds have run and passed.
import { availableParallelism } from 'node:os';
import { FIRST_SEED, parseOptions, requireKnownNames, requirePositiveInteger } from '../../scripts/lib/arguments.mjs';
import { listUnappliedChecks, sumChecks } from '../simulation/runner/check-counts.mjs';
import { formatFailure, runJobs } from '../simulation/runner/pool.mjs';

/** The keys of `SIMULATIONS` in test/simulation/runner/simulations.ts. */
const SIMULATION_NAMES = ['swarm', 'unicast', 'faulty-downloads', 'paths'];
/** Interval between progress reports, in milliseconds. A terminal shows each report in place of the previous one. */
const PROGRESS_INTERVAL_MS = process.stdout.isTTY ? 1_000 : 30_000;
const CLEAR_LINE = process.stdout.isTTY ? '\r\x1b[K' : '';

const values = parseOptions('[--seeds=N | --seed=N] [--only=NAME]... [--jobs=N]', {
  seeds: { type: 'string', default: '1000' },
  seed: { type: 'string' },
  only: { type: 'string', multiple: true, default: SIMULATION_NAMES },
  jobs: { type: 'string', default: String(availableParallelism()) },
});
requireKnownNames('--only', values.only, SIMULATION_NAMES);
const isReplay = values.seed !== undefined;
const firstSeed = values.seed === undefined ? FIRST_SEED : Number(requirePositiveInteger('--seed', values.seed));
const seedCount = isReplay ? 1 : Number(requirePositiveInteger('--seeds', values.seeds));
const workers = isReplay ? 1 : Number(requirePositiveInteger('--jobs', values.jobs));
// The simulations take turns, so that an interrupted check has run some seeds of each.
const jobs = Array.from({ length: seedCount }, (_, at) =>
  values.only.map((simulation) => ({ simulation, seed: firstSeed + at, printsTimeline: isReplay })),
).flat();

const interruption = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => interruption.abort());
/** @type {import('../simulation/runner/pool.mjs').Outcome[]} */
const failures = [];
let endedJobs = 0;
const progressTimer = isReplay ? undefined : setInterval(printProgress, PROGRESS_INTERVAL_MS);
const outcomes = await runJobs(jobs, { workers, signal: interruption.signal, onJobEnded });
clearInterval(progressTimer);
const unappliedChecks = listUnappliedChecks(outcomes);
printSummary();
process.exitCode = failures.length > 0 || unappliedChecks.length > 0 || interruption.signal.aborted ? 1 : 0;

/** @param {typeof outcomes} ended */
function onJobEnded(ended) {
  endedJobs++;
  for (const failure of ended.filter(({ violations }) => violations.length > 0)) {
    failures.push(failure);
    console.log(`${CLEAR_LINE}${formatFailure(failure)}`);
  }
}

function printProgress() {
  const remainingSeconds = (process.uptime() / endedJobs) * (jobs.length - endedJobs);
  const estimate = endedJobs === 0 ? '' : `, about ${formatDuration(remainingSeconds)} left`;
  const line = `${endedJobs} of ${jobs.length} seeds, ${failures.length} failed${estimate}`;
  process.stdout.write(process.stdout.isTTY ? `${CLEAR_LINE}${line}` : `${line}\n`);
}

/** Prints the number of failed runs in each mode, and the seeds that have violated each property. */
function printSummary() {
  const verb = interruption.signal.aborted ? 'Interrupted after' : 'Ran';
  const duration = formatDuration(process.uptime());
  console.log(`${CLEAR_LINE}\n${verb} ${endedJobs} of ${jobs.length} seeds in ${duration}, starting at ${firstSeed}.`);
  printChecks();
  printExemptions();
  for (const mode of new Set(outcomes.map((outcome) => outcome.mode).sort((a, b) => b.localeCompare(a)))) {
    const runCount = outcomes.filter((outcome) => outcome.mode === mode).length;
    const failed = failures.filter((failure) => failure.mode === mode).sort((a, b) => a.seed - b.seed);
    if (failed.length > 0) console.log(`FAIL  ${mode} mode: ${failed.length} of ${runCount} runs failed`);
    else console.log(`${interruption.signal.aborted ? 'INCOMPLETE' : 'PASS'}  ${mode} mode: ${runCount} runs passed`);
    for (const [group, seeds] of groupByProperty(failed))
      console.log(`  ${group}: ${seeds.size === 1 ? 'seed' : `${seeds.size} seeds:`} ${[...seeds].join(' ')}`);
  }
  for (const name of unappliedChecks)
    console.log(`FAIL  the check "${name}" never applied: make the swarm reach its preconditions, or delete it`);
}

/** Prints how often each check of the swarm has applied. */
function printChecks() {
  const checks = sumChecks(outcomes).filter(({ times }) => times > 0 || !isReplay);
  if (checks.length === 0) return;
  console.log(`Checks of the swarm that applied:\n${'Runs'.padStart(7)}${'Times'.padStart(10)}`);
  for (const { name, times, runs } of checks)
    console.log(`${String(runs).padStart(7)}${String(times).padStart(10)}  ${name}`);
}

/** Prints the number of runs that have used each exemption of the swarm's checks. */
function printExemptions() {
  const runs = outcomes.map(({ exemptions }) => exemptions).filter((exemptions) => exemptions !== undefined);
  if (runs[0] === undefined) return;
  console.log('Runs of the swarm that used an exemption:');
  for (const name of Object.keys(runs[0])) {
    const count = runs.filter((run) => run[name]).length;
    if (count > 0 || !isReplay) console.log(`${String(count).padStart(7)}  ${name}`);
  }
}

/**
 * Returns the seeds that have violated each property of each simulation, with the largest group first.
 *
 * @param {typeof outcomes} failed
 */
function groupByProperty(failed) {
  /** @type {Map<string, Set<number>>} */
  const groups = new Map();
  for (const { simulation, seed, violations } of failed)
    for (const { property } of violations) {
      const group = `${simulation}, ${property}`;
      groups.set(group, (groups.get(group) ?? new Set()).add(seed));
    }
  return [...groups].sort(([, a], [, b]) => b.size - a.size);
}

/** @param {number} seconds */
function formatDuration(seconds) {
  return seconds < 120 ? `${Math.round(seconds)} s` : `${Math.round(seconds / 60)} min`;
}
