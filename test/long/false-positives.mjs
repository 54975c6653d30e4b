// Checks that CPU load does not cause spurious protocol violations. For each level of background load, runs
// examples/networks/grade.yaml many times with Peerster's own node. Fails if any run fails or if more than 2% of the
// runs are invalid.
//
//   node test/long/false-positives.mjs [--runs 200] [--loads 0,50,100] [--concurrency 1]
//
// A higher concurrency finishes sooner but adds to the background load.
import { execFile, spawn } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { FIRST_SEED, requirePositiveInteger } from '../../scripts/lib/arguments.mjs';

const { values } = parseArgs({
  options: {
    runs: { type: 'string', default: '200' },
    loads: { type: 'string', default: '0,50,100' },
    concurrency: { type: 'string', default: '1' },
  },
});
const runs = Number(requirePositiveInteger('--runs', values.runs));
const concurrency = Number(requirePositiveInteger('--concurrency', values.concurrency));
if (!/^(100|\d\d?)(,(100|\d\d?))*$/.test(values.loads)) {
  console.error(`invalid --loads value "${values.loads}": must be a comma-separated list of percentages from 0 to 100`);
  process.exit(2);
}
const loads = values.loads.split(',').map(Number);

/** Maximum fraction of runs that may have the outcome INVALID. */
const MAX_INVALID_FRACTION = 0.02;

const directory = 'bench-results';
mkdirSync(directory, { recursive: true });

/** A program that keeps one CPU busy for the given number of milliseconds out of every 100. */
const BUSY_SCRIPT = `const busyMs = Number(process.argv[1]);
for (;;) {
  const end = performance.now() + busyMs;
  while (performance.now() < end);
  if (busyMs < 100) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100 - busyMs);
}`;

function startLoad(percent) {
  if (percent === 0) return () => {};
  const busy = Array.from({ length: availableParallelism() }, () =>
    spawn(process.execPath, ['-e', BUSY_SCRIPT, String(percent)], { stdio: 'ignore' }),
  );
  const stop = () => busy.forEach((child) => child.kill('SIGKILL'));
  process.once('exit', stop);
  return stop;
}

/**
 * Runs the scenario once per seed with `load` percent of background CPU load. The seeds are divided among the
 * concurrent processes.
 */
async function runUnderLoad(load) {
  const stop = startLoad(load);
  const startedAt = performance.now();
  try {
    const seeds = Array.from(
      { length: concurrency + 1 },
      (_, at) => FIRST_SEED + Math.floor((at * runs) / concurrency),
    );
    const results = await Promise.all(seeds.slice(1).map((end, at) => runSeeds(load, seeds[at], end - seeds[at])));
    return { seconds: (performance.now() - startedAt) / 1_000, runs: results.flat() };
  } finally {
    stop();
  }
}

async function runSeeds(load, seed, count) {
  const json = join(directory, `false-positives-${load}-${seed}.json`);
  const argv = [
    'dist/peerster.cjs',
    'network',
    'run',
    'examples/networks/grade.yaml',
    '--seed',
    seed,
    '--runs',
    count,
    '--json',
  ];
  const { stdout } = await promisify(execFile)(process.execPath, argv.map(String), { maxBuffer: 2 ** 28 }).catch(
    (error) => {
      // Exit statuses 1 (FAIL) and 3 (INVALID) are normal results rather than errors. The details are in the JSON report.
      if ((error.code !== 1 && error.code !== 3) || error.stdout === '') throw error;
      return error;
    },
  );
  writeFileSync(json, stdout);
  return JSON.parse(stdout).runs;
}

function describeMachineLoad({ runs: all }) {
  const machines = all.map(({ result }) => result.machine);
  const maxOf = (pick) => Math.max(...machines.map(pick));
  const pressure = machines.map(({ cpuPressure }) => cpuPressure ?? Number.NaN).toSorted((a, b) => a - b)[
    Math.floor(machines.length / 2)
  ];
  return [
    `max timer lag ${Math.round(maxOf(({ timerLag }) => timerLag.max))} ms`,
    `max slowdown ${maxOf(({ slowdown }) => slowdown.p90).toFixed(1)}×`,
    `max CPU starvation ${Math.round(100 * maxOf(({ cpuStarvation }) => cpuStarvation))}%`,
    `median CPU pressure ${Math.round(100 * pressure)}%`,
  ].join(', ');
}

let hasFailed = false;
for (const load of loads) {
  const batch = await runUnderLoad(load);
  const [passed, failed, invalid] = ['PASS', 'FAIL', 'INVALID'].map(
    (outcome) => batch.runs.filter(({ result }) => result.outcome === outcome).length,
  );
  console.log(
    `${String(load).padStart(3)}% background load: ${passed} PASS, ${failed} FAIL, ${invalid} INVALID of ${runs} runs in ${Math.round(batch.seconds)} s; ${describeMachineLoad(batch)}`,
  );
  for (const { seed, result } of batch.runs)
    if (result.outcome !== 'PASS') console.log(`      ${result.outcome} seed ${seed}: ${result.reasons.join('; ')}`);
  if (failed > 0 || invalid > MAX_INVALID_FRACTION * runs) hasFailed = true;
}
writeFileSync(join(directory, 'false-positives.txt'), `${hasFailed ? 'failed' : 'passed'}\n`);
process.exitCode = hasFailed ? 1 : 0;
