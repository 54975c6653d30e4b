// Formatting, lint, type and freshness checks. Each check counts as one test.
import { check } from './run.mjs';

const bin = (name) => `node_modules/.bin/${name}`;

/** Less frequent garbage collection makes type checking about a third faster. */
const ENV = { GOGC: '400' };

const CHECKS = {
  'source formatting': [bin('biome'), 'check'],
  'protobuf formatting': [bin('buf'), 'format', 'proto', '--diff', '--exit-code'],
  // Each file has the types of the tsconfig.json nearest to it: the core, the wire and the page have one of their own.
  'lint and type check': [
    bin('oxlint'),
    '--type-aware',
    '--type-check',
    ...['src', 'test', 'scripts', 'bench', 'studies', 'clients', 'vitest.config.ts'],
  ],
  'protobuf lint': [bin('buf'), 'lint', 'proto'],
  'API is compatible with the latest release': ['node', 'scripts/check/breaking-changes.mjs'],
  'generated code is up to date': ['node', 'scripts/generate/checksums.mjs'],
  'generated references are up to date': ['node', 'scripts/docs/main.mjs', '--check'],
};

/** Runs the checks in sequence at low CPU priority. Resolves to the outcomes. */
export async function runStaticChecks() {
  const outcomes = [];
  for (const [name, [program, ...argv]] of Object.entries(CHECKS))
    outcomes.push(...(await check(name, program, argv, { env: ENV, isPatient: true })));
  return outcomes;
}
