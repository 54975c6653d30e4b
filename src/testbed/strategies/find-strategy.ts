import { BUILT_IN_STRATEGIES, isStrategyName } from '../../core/dissemination/built-in-strategies.js';
import type { NamedStrategy } from '../scenario/scenario-node.js';
import type { StrategyModules } from './load-strategy.js';

/**
 * The dissemination strategy of a name, or of a user's module, whose loader is imported only then, with the compiler. Throws INVALID_REQUEST with file and line.
 * `onFailure` is called with the first error that a user's strategy throws in a running network. `modules`: of the other strategies of that network.
 */
export async function findStrategy(
  name: string,
  onFailure?: (failure: Error) => void,
  modules?: StrategyModules,
): Promise<NamedStrategy> {
  if (isStrategyName(name)) return BUILT_IN_STRATEGIES[name];
  const { loadStrategy } = await import('./load-strategy.js');
  return loadStrategy(name, onFailure, modules);
}
