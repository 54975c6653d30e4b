// Upgrades three real nodes from another program to this build, and downgrades them again. See test/soak/upgrade/main.ts.
//
//   node scripts/verify/upgrade.mjs [PROGRAM]   the other release's dist/peerster.cjs
import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { importTypeScript } from '../lib/import-typescript.mjs';
import { runCheck } from '../lib/run-check.mjs';

const current = fileURLToPath(new URL('../../dist/peerster.cjs', import.meta.url));
const args = process.argv.slice(2);
const other = resolve(args[0] ?? current);
if (args.length > 1 || !statSync(other, { throwIfNoEntry: false })?.isFile()) {
  console.error(`invalid PROGRAM value "${args.join(' ')}": must be the path of another release's dist/peerster.cjs`);
  process.exit(2);
}
if (other === current)
  console.log('No other program was given, so this run checks only rolling restarts of this build.');

// The nodes are killed by exit handlers, which a signal would skip.
process.once('SIGTERM', () => process.exit(1));
/** @type {typeof import('../../test/soak/upgrade/main.js')} */
const { checkUpgrade } = await importTypeScript('test/soak/upgrade/main.ts');
await runCheck('plain nodes', () => checkUpgrade({ current, other, isCluster: false }));
await runCheck('an encrypted cluster', () => checkUpgrade({ current, other, isCluster: true }));
process.exit();
