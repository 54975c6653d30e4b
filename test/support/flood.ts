import { join } from 'node:path';
import { loadStrategy } from '../../src/testbed/strategies/load-strategy.js';
import { ROOT } from '../architecture/sources.js';

/** The example of a dissemination strategy: every new rumor to every other neighbor, once. */
export const FLOOD = await loadStrategy(join(ROOT, 'examples/strategies/flood.ts'));
