// Entry point of `make verify CHECK=scaling`. run.mjs bundles and starts this file.
//
// Runs each row of scaling/rows.ts at three sizes, in new processes, and fails if a cost grows faster than the row
// allows (scaling/growth.ts). A run of all rows also writes docs/studies/scaling.md.

import { FIRST_SEED, parseOptions, requireKnownNames, requirePositiveInteger } from '../scripts/lib/arguments.mjs';
import { withDirectory, withWorkers } from './harness/process.js';
import { growthOf, MAX_GROWTH, RESOURCES, type Run, type Runs, sizesFor } from './scaling/growth.js';
import { type Cost, killTree, measureCost } from './scaling/meter.js';
import { formatResults, type ScalingResult, writeStudy } from './scaling/report.js';
import { ROWS, type ScalingRow } from './scaling/rows.js';

/** A row fails only if it exceeds a limit in this many rounds. A disturbance can decide one round, but not all. */
const ROUNDS = 3;
/** A run is stopped when it reaches this multiple of a limit, because a quadratic cost could take hours. */
const STOP_FACTOR = 1.5;
/** Elapsed time after which a run counts as hung. The largest run takes seconds on an idle machine. */
const RUN_TIMEOUT_MS = 300_000;

const options = parseOptions('[--only=NAME_SUBSTRING,...] [--seed=N] [--scale=1]', {
  only: { type: 'string' },
  seed: { type: 'string', default: String(FIRST_SEED) },
  scale: { type: 'string', default: '1' },
}) as { readonly only?: string; readonly seed: string; readonly scale: string };
const seed = Number(requirePositiveInteger('--seed', options.seed));
const scale = Number(requirePositiveInteger('--scale', options.scale));
const parts = options.only?.split(',') ?? [''];
requireKnownNames('--only', parts, Object.keys(ROWS), { matchSubstring: true });

const results: ScalingResult[] = [];
const failures: string[] = [];
for (const [name, row] of Object.entries(ROWS).filter(([each]) => parts.some((part) => each.includes(part)))) {
  const startedAt = performance.now();
  let verdict: string;
  try {
    const result = await measureRow(name, row);
    results.push(result);
    verdict = result.excess.join(' and ');
  } catch (error) {
    verdict = `could not run: ${(error as Error).message}`;
  }
  if (verdict !== '') failures.push(name);
  const seconds = ((performance.now() - startedAt) / 1_000).toFixed(1);
  console.error(verdict === '' ? `ok    ${name} (${seconds} s)` : `FAIL  ${name} (${seconds} s): ${verdict}`);
}
console.log(`\n${formatResults(results)}\n`);
if (results.length === Object.keys(ROWS).length && scale === 1) console.log(`Wrote ${writeStudy(results, seed)}.`);
if (failures.length > 0) {
  const args = `--only=${failures.join(',')} --seed=${seed}${scale === 1 ? '' : ` --scale=${scale}`}`;
  console.log(`FAIL  Repeat the failed rows with: make verify CHECK=scaling ARGS="${args}"`);
}
process.exit(failures.length > 0 ? 1 : 0);

/** Runs a row until one round stays within its limits, and returns the last round. */
async function measureRow(name: string, row: ScalingRow): Promise<ScalingResult> {
  const [smallestSize, middleSize, largestSize] = sizesFor(row.size * scale);
  for (let round = 1; ; round++) {
    const [smallest, middle] = [await run(name, smallestSize), await run(name, middleSize)];
    const isHopeless = (cost: Cost): boolean =>
      describeExcess(row, [smallest, middle, { ...cost, size: largestSize }], STOP_FACTOR).length > 0;
    const runs = [smallest, middle, await run(name, largestSize, isHopeless)] as const;
    const excess = describeExcess(row, runs);
    if (excess.length === 0 || round === ROUNDS) return { name, row, runs, excess };
    console.error(`      ${name}: repeating, because ${excess.join(' and ')}`);
  }
}

/** Describes each cost that grows by more than `factor` times the row's limit. */
function describeExcess(row: ScalingRow, runs: Runs, factor = 1): string[] {
  return RESOURCES.flatMap((resource) => {
    const [growth, allowed] = [growthOf(runs, resource), row[resource] ?? 'linear'];
    if (growth <= factor * MAX_GROWTH[allowed]) return [];
    const label = resource === 'cpu' ? 'CPU time' : 'memory';
    return `the ${label} grew at least ${growth.toFixed(1)}×, but a ${allowed} cost may grow ${MAX_GROWTH[allowed]}×`;
  });
}

function run(name: string, size: number, isEnough: (cost: Cost) => boolean = () => false): Promise<Run> {
  return withDirectory((directory) =>
    withWorkers(async (start) => {
      const worker = start('scaling');
      const timer = setTimeout(() => {
        console.error(`      ${name}: stopping the run of size ${size} after ${RUN_TIMEOUT_MS / 1_000} s`);
        killTree(worker.pid);
      }, RUN_TIMEOUT_MS);
      try {
        await worker.call('prepare', { name, n: size, seed, directory });
        return { size, ...(await measureCost(worker.pid, () => worker.call('finish'), isEnough)) };
      } finally {
        clearTimeout(timer);
        killTree(worker.pid);
      }
    }),
  );
}
