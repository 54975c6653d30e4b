// Checks that emulated runs are deterministic across JavaScript engines. Runs the same seeds of the swarm on the oldest
// supported Node.js under CPU load, on this Node.js, and in Chromium if it is installed, and compares the digests.
//
//   make verify CHECK=determinism [ARGS=SEEDS]
import { spawn, spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { FIRST_SEED } from '../../scripts/lib/arguments.mjs';
import { bundleSwarm } from '../simulation/runner/bundle.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));
const directory = `${root}.cache/determinism`;
const BROWSERS = ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome'];
/**
 * Value of Chromium's --virtual-time-budget flag. Chromium prints the DOM once this much virtual time has passed.
 * Zero-delay timers do not advance virtual time.
 */
const VIRTUAL_TIME_BUDGET_MS = 100_000_000;

const seeds = Number(process.argv[2] ?? 100);
if (!Number.isInteger(seeds) || seeds < 1) {
  console.error('usage: node test/long/determinism.mjs [SEEDS]');
  process.exit(2);
}
mkdirSync(directory, { recursive: true });
const bundle = await bundleSwarm();
const runSeedsScript = `(async () => {
  const lines = [];
  for (let seed = ${FIRST_SEED}; seed < ${FIRST_SEED + seeds}; seed++) {
    const { digest, report } = await peerster.simulateSwarm(seed, { computesDigest: true });
    lines.push('run ' + seed + ' ' + digest + ' ' + [...report.violations.keys()].join(', '));
  }
  return lines.join('\\n');
})()`;
writeFileSync(`${directory}/run.cjs`, `${bundle}\n${runSeedsScript}.then(console.log);\n`);
const page = `${bundle}\n${runSeedsScript}.then((text) => (document.body.textContent = text));`;
writeFileSync(
  `${directory}/run.html`,
  `<meta charset="utf-8"><body></body><script>${page.replaceAll('</script', '<\\/script')}</script>\n`,
);

const runs = {
  'the oldest Node.js under load': withBusyCore(() => runOnNode(process.env.OLDEST_NODE)),
  'this Node.js': runOnNode(process.execPath),
  ...runInBrowser(),
};
process.exit(compare(runs) ? 0 : 1);

/**
 * Runs every seed on the given major version of Node.js. Returns the seed, the digest and the violated properties of each
 * run.
 */
function runOnNode(node) {
  const since = performance.now();
  const digests = parseRuns(captureOutput(node, [`${directory}/run.cjs`]));
  console.log(`${node}: ${digests.length} runs in ${seconds(since)}`);
  return digests;
}

function runInBrowser() {
  const browser = BROWSERS.find((name) => spawnSync(name, ['--version']).status === 0);
  if (browser === undefined) {
    console.log('SKIP  browser runs: Chromium is not installed');
    return {};
  }
  const since = performance.now();
  const flags = [
    '--headless',
    '--no-sandbox',
    '--disable-gpu',
    `--virtual-time-budget=${VIRTUAL_TIME_BUDGET_MS}`,
    '--dump-dom',
  ];
  const digests = parseRuns(captureOutput(browser, [...flags, `file://${directory}/run.html`]));
  console.log(`${browser}: ${digests.length} runs in ${seconds(since)}`);
  return { [browser]: digests };
}

function withBusyCore(action) {
  const other = spawn(process.execPath, ['-e', 'for (;;);'], { stdio: 'ignore' });
  try {
    return action();
  } finally {
    other.kill('SIGKILL');
  }
}

function captureOutput(program, args) {
  const run = spawnSync(program, args, { encoding: 'utf8', maxBuffer: 64 << 20, stdio: ['ignore', 'pipe', 'pipe'] });
  if (run.status === 0) return run.stdout;
  // Throw instead of exiting, so that `withBusyCore` gets a chance to stop its child process.
  throw new Error(`${program} failed: ${run.error?.message ?? run.stderr}`);
}

function parseRuns(text) {
  return [...text.matchAll(/^(?:.*>)?run (\d+) ([0-9a-f]{64}) ([^<\n]*)/gm)].map(([, seed, digest, failure]) => ({
    seed,
    digest,
    failure,
  }));
}

function seconds(since) {
  return `${((performance.now() - since) / 1_000).toFixed(0)} s`;
}

/** Prints any differences, and returns whether every run completed without failures and with identical digests. */
function compare(all) {
  const [[first, expected], ...others] = Object.entries(all);
  const problems = [];
  if (expected.length !== seeds) problems.push(`${first} completed ${expected.length} of ${seeds} runs`);
  if (new Set(expected.map(({ digest }) => digest)).size !== seeds) problems.push('two seeds produced the same digest');
  for (const { seed, failure } of expected)
    if (failure !== '')
      problems.push(
        `seed ${seed}: violates ${failure}; replay with: make verify CHECK=simulation ARGS="--only=swarm --seed=${seed}"`,
      );
  for (const [name, digests] of others) {
    const at = expected.findIndex(({ digest }, index) => digests[index]?.digest !== digest);
    if (at >= 0)
      problems.push(
        `${name} and ${first} first differ at seed ${expected[at].seed}; replay with: make verify CHECK=simulation ARGS="--only=swarm --seed=${expected[at].seed}"`,
      );
  }
  for (const line of problems.slice(0, 10)) console.error(line);
  if (problems.length === 0) console.log(`all ${seeds} digests are identical on: ${Object.keys(all).join('; ')}`);
  return problems.length === 0;
}
