import { join } from 'node:path';
import { loadRule } from '../../src/testbed/strategies/load-rule.js';
import { ROOT } from '../architecture/sources.js';

/** The example of a spreading rule: every new rumor to every other neighbor, once. */
export const FLOOD = await loadRule(join(ROOT, 'examples/rules/flood.ts'));
