// Checks of the sources that are programs of their own: each counts as one.
import { check } from './run.mjs';

const bin = (name) => `node_modules/.bin/${name}`;

/** Type checking makes much garbage: to collect it less often takes a third off its time. */
const ENV = { GOGC: '400' };

const CHECKS = {
  'format of the sources': [bin('biome'), 'check'],
  'format of the protocol definitions': [bin('buf'), 'format', 'proto', '--diff', '--exit-code'],
  // Each file has the types of the tsconfig.json nearest to it: the core, the wire and the page have one of their own.
  'lint and types of the sources': [
    bin('oxlint'),
    '--type-aware',
    '--type-check',
    ...['src', 'test', 'scripts', 'bench', 'studies', 'clients', 'vitest.config.ts'],
  ],
  'lint of the protocol definitions': [bin('buf'), 'lint', 'proto'],
  'API is compatible with the latest release': ['node', 'scripts/check/breaking-changes.mjs'],
  'generated code is fresh': ['node', 'scripts/generate/checksums.mjs'],
  'generated references are fresh': ['node', 'scripts/docs/main.mjs', '--check'],
};

/** Runs them one after the other, behind everything else that runs. Resolves to outcomes. */
export async function runStaticChecks() {
  const outcomes = [];
  for (const [name, [program, ...argv]] of Object.entries(CHECKS))
    outcomes.push(...(await check(name, program, argv, { env: ENV, isPatient: true })));
  return outcomes;
}
