// Runs the membership scenarios in test/simulation/membership/scenarios.ts at full size, and prints their figures.
//
//   node test/long/membership.mjs                                 runs all scenarios with and without a key
//   node test/long/membership.mjs --seeds=3 loss pause            runs two scenarios with at most three seeds
//   node test/long/membership.mjs --seed=7 --encryption=on loss   replays one run
//
// Each run has its own process, so that runs use all cores and their CPU time and memory can be measured.
import { execFile } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { parseArgs, promisify } from 'node:util';
import { build } from 'esbuild';
import { FIRST_SEED, requireKnownNames, requirePositiveInteger } from '../../scripts/lib/arguments.mjs';

/** @typedef {import('../simulation/membership/scenarios.js').ScenarioName} ScenarioName */
/** @typedef {import('../simulation/membership/scenarios.js').ScenarioResult} ScenarioResult */

const root = fileURLToPath(new URL('../..', import.meta.url));
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seeds: { type: 'string' },
    seed: { type: 'string' },
    encryption: { type: 'string', default: 'both' },
    jobs: { type: 'string', default: String(availableParallelism()) },
  },
});
requireKnownNames('--encryption', [values.encryption], ['both', 'on', 'off']);
const jobs = Number(requirePositiveInteger('--jobs', values.jobs));
const maxSeeds = values.seeds === undefined ? Infinity : Number(requirePositiveInteger('--seeds', values.seeds));
const onlySeed = values.seed === undefined ? undefined : Number(requirePositiveInteger('--seed', values.seed));

const outfile = `${root}.cache/membership.mjs`;
await build({
  absWorkingDir: root,
  entryPoints: ['test/simulation/membership/scenarios.ts'],
  outfile,
  bundle: true,
  platform: 'node',
  format: 'esm',
  packages: 'external',
  logLevel: 'warning',
});
const bundleUrl = pathToFileURL(outfile).href;
/** @type {typeof import('../simulation/membership/scenarios.js')} */
const { SCENARIOS } = await import(bundleUrl);
requireKnownNames('SCENARIO', positionals, Object.keys(SCENARIOS));

const names = /** @type {ScenarioName[]} */ (positionals.length > 0 ? positionals : Object.keys(SCENARIOS));
const groups = names.flatMap((name) =>
  (values.encryption === 'both' ? ['off', 'on'] : [values.encryption]).map((encryption) => ({
    name,
    encryption,
    results: /** @type {ScenarioResult[]} */ ([]),
  })),
);
const queue = groups.flatMap((group) => {
  const seeds = Array.from({ length: Math.min(maxSeeds, SCENARIOS[group.name].seeds) }, (_, at) => FIRST_SEED + at);
  return (onlySeed === undefined ? seeds : [onlySeed]).map((seed) => ({ group, seed }));
});
const total = queue.length;
let finished = 0;
await Promise.all(Array.from({ length: jobs }, work));
for (const group of groups) printSummary(group);
process.exit(groups.every(({ results }) => results.every(({ failures }) => failures.length === 0)) ? 0 : 1);

async function work() {
  for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
    const { group, seed } = next;
    const { name, encryption } = group;
    const result = await runInProcess(name, seed, encryption === 'on');
    group.results.push(result);
    const hasPassed = result.failures.length === 0;
    console.log(
      `[${++finished}/${total}] ${hasPassed ? 'PASS' : 'FAIL'} ${name}, seed ${seed}, encryption ${encryption}`,
    );
    if (hasPassed) continue;
    for (const failure of result.failures) console.log(`  ${failure}`);
    console.log(`  replay with: make verify CHECK=membership ARGS="--seed=${seed} --encryption=${encryption} ${name}"`);
  }
}

/**
 * Runs a scenario in a child process, and adds the resources that it used to the result.
 *
 * @param {ScenarioName} name
 * @returns {Promise<ScenarioResult>}
 */
async function runInProcess(name, seed, isEncrypted) {
  const program = `
    import { runScenario } from ${JSON.stringify(bundleUrl)};
    const result = await runScenario('${name}', ${seed}, ${isEncrypted});
    console.log(JSON.stringify({ ...result, usage: process.resourceUsage() }));`;
  try {
    const args = ['--max-old-space-size=4096', '--input-type=module', '--eval', program];
    const { failures, figures, usage } = JSON.parse((await promisify(execFile)(process.execPath, args)).stdout);
    const cpuSeconds = (usage.userCPUTime + usage.systemCPUTime) / 1e6;
    const memoryMiB = usage.maxRSS / 1_024;
    const scenario = SCENARIOS[name];
    if ('budget' in scenario && (cpuSeconds > scenario.budget.cpuSeconds || memoryMiB > scenario.budget.memoryMiB))
      failures.push(`exceeded the budget of ${scenario.budget.cpuSeconds} s and ${scenario.budget.memoryMiB} MiB`);
    return { failures, figures: { ...figures, 'CPU time (s)': cpuSeconds, 'peak memory (MiB)': memoryMiB } };
  } catch (error) {
    return { failures: [String(error)], figures: {} };
  }
}

/** @param {(typeof groups)[number]} group */
function printSummary({ name, encryption, results }) {
  const passed = results.filter(({ failures }) => failures.length === 0).length;
  console.log(`\n${name}, encryption ${encryption}: ${passed} of ${results.length} runs passed`);
  for (const label of new Set(results.flatMap(({ figures }) => Object.keys(figures)))) {
    const sorted = results.flatMap(({ figures }) => figures[label] ?? []).sort((a, b) => a - b);
    const [median, max] = [sorted[sorted.length >> 1], sorted.at(-1)].map((value = 0) =>
      String(Number(value.toFixed(value < 100 ? 1 : 0))).padStart(7),
    );
    console.log(`  ${label.padEnd(40)} median ${median}   max ${max}`);
  }
}
