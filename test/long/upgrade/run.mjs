// Checks that this build opens what the last release has stored, and that running nodes can be upgraded and downgraded.
// See test/long/upgrade.
//
//   node test/long/upgrade/run.mjs [RELEASE]   a commit, or the dist/peerster.cjs of another release
import { readFileSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildCommit } from '../../../scripts/lib/build-commit.mjs';
import { importTypeScript } from '../../../scripts/lib/import-typescript.mjs';
import { runCheck } from '../../../scripts/lib/run-check.mjs';

const current = fileURLToPath(new URL('../../../dist/peerster.cjs', import.meta.url));
const other = findOtherProgram(process.argv.slice(2));

/** @param {string[]} args */
function findOtherProgram([release, ...rest]) {
  release ??= readFileSync(new URL('../../../scripts/release/last-release', import.meta.url), 'utf8').split(' ')[0];
  try {
    if (rest.length > 0) throw new Error('too many arguments');
    return resolve(statSync(release, { throwIfNoEntry: false })?.isFile() ? release : buildCommit(release));
  } catch (error) {
    console.error(`invalid RELEASE value "${release}": must be a commit or a peerster.cjs: ${error.message}`);
    process.exit(2);
  }
}

// The nodes are killed by exit handlers, which a signal would skip.
process.once('SIGTERM', () => process.exit(1));
/** @type {typeof import('./stored-data.js')} */
const { STORED_DATA_SCENARIOS, checkStoredData } = await importTypeScript('test/long/upgrade/stored-data.ts');
for (const [name, scenario] of Object.entries(STORED_DATA_SCENARIOS))
  await runCheck(`stored data: ${name}`, () => checkStoredData(scenario, { current, other }));
/** @type {typeof import('./main.js')} */
const { checkUpgrade } = await importTypeScript('test/long/upgrade/main.ts');
await runCheck('rolling upgrade: plain nodes', () => checkUpgrade({ current, other, isCluster: false }));
await runCheck('rolling upgrade: an encrypted cluster', () => checkUpgrade({ current, other, isCluster: true }));
process.exit();
