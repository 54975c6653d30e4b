// Runs six real nodes with unequal retention while they are killed and their disks are wiped. See test/long/soak/soak.ts.
//
//   node test/long/soak/run.mjs [--minutes=30] [--seed=N]
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { FIRST_SEED, requirePositiveInteger } from '../../../scripts/lib/arguments.mjs';
import { importTypeScript } from '../../../scripts/lib/import-typescript.mjs';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const { values } = parseArgs({ options: { minutes: { type: 'string', default: '30' }, seed: { type: 'string' } } });
const minutes = Number(requirePositiveInteger('--minutes', values.minutes));
const seed = Number(requirePositiveInteger('--seed', values.seed ?? String(FIRST_SEED)));

/** @type {typeof import('./soak.js')} */
const { soak } = await importTypeScript('test/long/soak/soak.ts');
process.exit((await soak({ dist: `${root}dist`, durationMs: minutes * 60_000, seed })) ? 0 : 1);
