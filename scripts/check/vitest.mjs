// The tests that vitest runs.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { countsOf, firstLine, withProgram } from './outcomes.mjs';

const VITEST = 'node_modules/.bin/vitest';
/** What runs in virtual time, or only computes: when it fails, it is wrong, and gets no second run. */
const DETERMINISTIC = /^test\/(simulation|hostile|core|wire|scenario)\//;

/**
 * Runs the tests of projects. Failures are shown at once, and from time to time how far they are. `filters` are files and options of vitest;
 * `isPatient`: they leave the processor to others. Resolves to outcomes.
 */
export async function runTests(projects, { filters = [], isPatient = false } = {}) {
  const report = `.cache/outcomes-${projects.join('-')}.json`;
  mkdirSync('.cache', { recursive: true });
  rmSync(report, { force: true });
  const options = [
    ...projects.flatMap((name) => ['--project', name]),
    '--reporter=minimal',
    '--reporter=./scripts/check/reporter.mjs',
  ];
  const command = [...(isPatient ? ['nice', '-n', '10'] : []), VITEST, 'run', ...options, ...filters];
  const env = { ...process.env, PEERSTER_OUTCOMES: report };
  const since = performance.now();
  const [status] = await once(
    spawn(command[0], command.slice(1), { env, stdio: ['ignore', 'inherit', 'inherit'] }),
    'close',
  );
  const outcomes = withProgram(readOutcomes(report, projects), { name: `vitest ${projects.join(' ')}`, status });
  console.log(`${projects.join(', ')}: ${countsOf(outcomes)} (${((performance.now() - since) / 1_000).toFixed(0)} s)`);
  return outcomes;
}

function readOutcomes(report, projects) {
  const rerun = (failed) =>
    runTests(projects, { filters: ['--no-file-parallelism', ...new Set(failed.map(({ file }) => file))] });
  return readJson(report).map((one) => {
    const mayRunAgain = one.file !== undefined && !DETERMINISTIC.test(one.file);
    return { ...one, note: firstLine(one.note), ...(mayRunAgain && { rerun }) };
  });
}

function readJson(report) {
  try {
    return JSON.parse(readFileSync(report, 'utf8'));
  } catch {
    return []; // vitest ended before its reporters had their turn, and so with a status
  }
}
