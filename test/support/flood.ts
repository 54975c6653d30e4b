import { join } from 'node:path';
import { loadStrategy } from '../../src/testbed/strategies/load-strategy.js';
import { ROOT } from '../architecture/sources.js';

/** The example flooding strategy, which sends each new rumor once to every neighbor except the sender. */
export const FLOOD = await loadStrategy(join(ROOT, 'examples/strategies/flood.ts'));
