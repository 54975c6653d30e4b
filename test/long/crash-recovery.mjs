// Checks that no acknowledged message is lost in a crash. Simulates power failures on a simulated disk, and then kills
// real nodes while clients publish.
//
//   node test/long/crash-recovery.mjs [--kills=100]   the number of times that each of ten nodes is killed
import { parseArgs } from 'node:util';
import { requirePositiveInteger } from '../../scripts/lib/arguments.mjs';
import { runVitest } from '../../scripts/lib/run-step.mjs';

const TIMEOUT = '--testTimeout=7200000';

const { values } = parseArgs({ options: { kills: { type: 'string', default: '100' } } });
const kills = requirePositiveInteger('--kills', values.kills);

runVitest([TIMEOUT, 'test/node/storage/log/damage.test.ts'], { PEERSTER_SEEDS: '500' });
runVitest([TIMEOUT, 'test/e2e/node/kills'], { PEERSTER_SEEDS: '10', PEERSTER_KILLS: kills });
