// Measures the accuracy of the conformance checker, using the Go node in test/fixtures. The correct variants of the
// node must always pass. For each mutant, the checker must report the expected violation in at least 90% of the runs.
// Half of the runs take place under CPU load.
//
//   node test/long/checker-accuracy.mjs [--runs=50] [--mutant-runs=10] [--concurrency=4] [NAME …]
//
// A correct variant is tested both with `peerster conform` and in a network with packet loss and a partition.
import { execFile, spawn, spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { FIRST_SEED, requireKnownNames, requirePositiveInteger } from '../../scripts/lib/arguments.mjs';
import { readGoNodeVariants } from './go-node-variants.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));
const NODE = `${root}.cache/go-node`;
const RESULTS = `${root}.cache/checker-accuracy`;
/** Minimum fraction of runs in which each mutant must be detected. */
const MIN_DETECTION_RATE = 0.9;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    runs: { type: 'string', default: '50' },
    'mutant-runs': { type: 'string', default: '10' },
    concurrency: { type: 'string', default: '4' },
  },
});

const MUTANTS = Object.fromEntries(
  [...readFileSync(`${root}test/fixtures/mutants.ts`, 'utf8').matchAll(/^ {2}'([a-z0-9-]+)': '([A-Z]\d+)',$/gm)].map(
    (found) => found.slice(1),
  ),
);
const VARIANTS = ['plain', ...readGoNodeVariants()];
for (const [flag, value] of Object.entries(values)) requirePositiveInteger(`--${flag}`, value);
requireKnownNames('VARIANT', positionals, [...VARIANTS, ...Object.keys(MUTANTS)]);

function build() {
  const argv = ['build', '-C', `${root}test/fixtures/go-node`, '-o', `${NODE}/`, '.', './client'];
  const built = spawnSync('go', argv, { encoding: 'utf8' });
  if (built.status === 0) return;
  console.error(`failed to build the Go node: ${built.error?.message ?? built.stderr}`);
  process.exit(1);
}

/** Generates 50% load on every CPU. Returns a function that stops the load. */
function startCpuLoad() {
  const script = `for (;;) { const end = performance.now() + 50; while (performance.now() < end);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50); }`;
  const busy = Array.from({ length: availableParallelism() }, () =>
    spawn(process.execPath, ['-e', script], { stdio: 'ignore' }),
  );
  const stop = () => busy.forEach((child) => child.kill('SIGKILL'));
  process.once('exit', stop);
  return stop;
}

/** Runs `peerster`, saves its `--json` report in the results directory, and resolves to the parsed report. */
async function runPeerster(name, argv) {
  const args = [`${root}dist/peerster.cjs`, ...argv];
  const options = { maxBuffer: 2 ** 28 };
  const [json, errors] = await new Promise((resolve) =>
    execFile(process.execPath, args, options, (_, stdout, stderr) => resolve([stdout, stderr])),
  );
  writeFileSync(`${RESULTS}/${name}.json`, json);
  try {
    return JSON.parse(json);
  } catch {
    throw new Error(`${name}: ${errors}`);
  }
}

/** Runs `peerster conform` and resolves to the program failures and the IDs of the failed requirements. */
async function conform(name, nodeFlag, ...flags) {
  const client = ['--client', `${NODE}/client`];
  const { requirements, failures } = await runPeerster(name, [
    'conform',
    '--json',
    ...flags,
    ...client,
    '--',
    `${NODE}/Peerster`,
    nodeFlag,
  ]);
  const failed = requirements.filter(({ state }) => state === 'failed').map(({ requirement }) => requirement);
  return [...failures.map((failure) => failure.split('\n', 1)[0]), ...failed];
}

/**
 * Tests a correct variant of the Go node once and resolves to the reported failures. Any failure is a false positive.
 */
async function findFalsePositives(variant, run) {
  const flag = `-variant=${variant === 'plain' ? '' : variant}`;
  const failures = await conform(`${variant}-${run}-conform`, flag);
  const programs = ['--directory', NODE, '--build', 'true', '--client', './client -UIPort={ui} -msg={text}'];
  const node = ['--node', `./Peerster ${flag} -UIPort={ui} -gossipAddr={gossip} -name={name} -peers={peers}`];
  const file = `${root}examples/networks/grade.yaml`;
  const report = await runPeerster(`${variant}-${run}-network`, [
    'network',
    'run',
    file,
    '--seed',
    String(FIRST_SEED + run),
    '--json',
    ...programs,
    ...node,
  ]);
  // A network that fails to start has no runs.
  const result = report.runs[0]?.result ?? report;
  return result.outcome === 'FAIL' ? [...failures, ...result.reasons] : failures;
}

const total = { falsePositives: 0, missed: 0 };

async function testVariant(variant, runs) {
  const falsePositives = [];
  for (const run of runs)
    falsePositives.push(...(await findFalsePositives(variant, run)).map((reason) => `run ${run}: ${reason}`));
  total.falsePositives += falsePositives.length;
  return falsePositives;
}

async function testMutant(mutant, runs) {
  const found = [];
  for (const run of runs) {
    const failed = await conform(`${mutant}-${run}`, `-mutant=${mutant}`, '--strict');
    found.push(failed.includes(MUTANTS[mutant]) ? '' : `run ${run}: ${failed.join(', ') || 'no failures'}`);
  }
  return found;
}

/** Runs the tasks with limited concurrency and prints the line that each task returns. */
async function runAll(tasks) {
  const work = async () => {
    for (let task = tasks.shift(); task !== undefined; task = tasks.shift()) console.log(await task());
  };
  await Promise.all(Array.from({ length: Number(values.concurrency) }, work));
}

function range(from, to) {
  return Array.from({ length: to - from }, (_, at) => from + at);
}

async function runHalf(isBusy) {
  const stop = isBusy ? startCpuLoad() : () => {};
  const half = (count) => (isBusy ? range(Math.ceil(count / 2), Number(count)) : range(0, Math.ceil(count / 2)));
  const when = isBusy ? 'busy machine' : 'idle machine';
  const isSelected = (name) => positionals.length === 0 || positionals.includes(name);
  const variants = VARIANTS.filter(isSelected).map((variant) => async () => {
    const runs = half(values.runs);
    const falsePositives = await testVariant(variant, runs);
    return `${falsePositives.length === 0 ? ' ok ' : 'FAIL'}  ${when}: ${variant}: ${runs.length} runs, ${falsePositives.length} false positives ${falsePositives.join('; ')}`.trimEnd();
  });
  const mutants = Object.keys(MUTANTS)
    .filter(isSelected)
    .map((mutant) => async () => {
      const runs = half(values['mutant-runs']);
      const missed = (await testMutant(mutant, runs)).filter((each) => each !== '');
      detections.set(mutant, (detections.get(mutant) ?? 0) + runs.length - missed.length);
      return `${missed.length === 0 ? ' ok ' : 'miss'}  ${when}: ${mutant}: ${MUTANTS[mutant]} in ${runs.length - missed.length} of ${runs.length} runs ${missed.join('; ')}`.trimEnd();
    });
  await runAll([...variants, ...mutants]);
  stop();
}

const detections = new Map();
build();
rmSync(RESULTS, { recursive: true, force: true });
mkdirSync(RESULTS, { recursive: true });
await runHalf(false);
await runHalf(true);
const undetected = [...detections]
  .filter(([, times]) => times < MIN_DETECTION_RATE * Number(values['mutant-runs']))
  .map(([mutant]) => mutant);
console.log(`${total.falsePositives} false positives; mutants detected too rarely: ${undetected.join(', ') || 'none'}`);
process.exitCode = total.falsePositives + undetected.length === 0 ? 0 : 1;
