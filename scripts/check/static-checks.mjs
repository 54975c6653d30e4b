// Static checks for formatting, lint errors, type errors and stale generated files. Each check counts as one test in
// the summary.
import { runCheck } from './run.mjs';

const npmScript = (name, ...args) => ['npm', 'run', '--silent', name, '--', ...args];

/** Less frequent garbage collection makes type checking about a third faster. */
const ENV = { GOGC: '400' };

const CHECKS = {
  formatting: npmScript('lint:format'),
  // With --type-check, the linter also reports type errors, so there is no need to run `npm run typecheck`. Each file
  // is checked against the nearest tsconfig.json.
  'lint and type check': npmScript('lint:code', '--type-check'),
  spelling: npmScript('lint:spelling'),
  'protobuf lint': npmScript('lint:proto'),
  'API is compatible with its baseline': ['node', 'scripts/check/breaking-changes.mjs'],
  'generated code is up to date': ['node', 'scripts/generate/checksums.mjs'],
  'generated references are up to date': ['node', 'scripts/docs/main.mjs', '--check'],
};

/** Runs the checks in sequence at low CPU priority. Resolves to the outcomes. */
export async function runStaticChecks() {
  const outcomes = [];
  for (const [name, [program, ...argv]] of Object.entries(CHECKS))
    outcomes.push(...(await runCheck(name, program, argv, { env: ENV, isLowPriority: true })));
  return outcomes;
}
