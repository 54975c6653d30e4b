// Restarts and replaces three real members with large logs. See test/long/large-log/main.ts.
//
//   node test/long/large-log/run.mjs [--megabytes=2000]   the size of each member's log
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { requirePositiveInteger } from '../../../scripts/lib/arguments.mjs';
import { importTypeScript } from '../../../scripts/lib/import-typescript.mjs';

const { values } = parseArgs({ options: { megabytes: { type: 'string', default: '2000' } } });
const megabytes = Number(requirePositiveInteger('--megabytes', values.megabytes));

// The members are killed by exit handlers, which a signal would skip.
process.once('SIGTERM', () => process.exit(1));
/** @type {typeof import('./main.js')} */
const { checkLargeLog } = await importTypeScript('test/long/large-log/main.ts');
process.exit((await checkLargeLog(fileURLToPath(new URL('../../../dist', import.meta.url)), megabytes)) ? 0 : 1);
