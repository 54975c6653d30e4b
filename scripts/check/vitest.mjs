// Runs Vitest projects and collects their outcomes through reporter.mjs.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { addRunnerFailure, formatCounts } from './outcomes.mjs';

const VITEST = 'node_modules/.bin/vitest';

/**
 * Runs the tests of Vitest projects, printing failures and progress as they occur. If `isLowPriority` is set, the tests
 * run at low CPU priority. `env` has additional environment variables. Resolves to the outcomes.
 */
export async function runTests(projects, { isLowPriority = false, env: extraEnv = {} } = {}) {
  const report = `.cache/outcomes-${projects.join('-')}.json`;
  mkdirSync('.cache', { recursive: true });
  rmSync(report, { force: true });
  const options = [
    ...projects.flatMap((name) => ['--project', name]),
    '--reporter=minimal',
    '--reporter=./scripts/check/reporter.mjs',
  ];
  const command = [...(isLowPriority ? ['nice', '-n', '10'] : []), VITEST, 'run', ...options];
  const env = { ...process.env, ...extraEnv, PEERSTER_OUTCOMES: report };
  const since = performance.now();
  const [status] = await once(
    spawn(command[0], command.slice(1), { env, stdio: ['ignore', 'inherit', 'inherit'] }),
    'close',
  );
  const outcomes = addRunnerFailure(readOutcomes(report), { name: `vitest ${projects.join(' ')}`, status });
  console.log(
    `${projects.join(', ')}: ${formatCounts(outcomes)} (${((performance.now() - since) / 1_000).toFixed(0)} s)`,
  );
  return outcomes;
}

function readOutcomes(report) {
  try {
    return JSON.parse(readFileSync(report, 'utf8'));
  } catch {
    return []; // Vitest exited before its reporters ran. `addRunnerFailure` reports the exit status.
  }
}
