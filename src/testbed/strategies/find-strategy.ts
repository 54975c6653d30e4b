import { BUILT_IN_STRATEGIES, isStrategyName } from '../../core/dissemination/built-in-strategies.js';
import type { NamedStrategy } from '../scenario/scenario-node.js';
import type { StrategyModules } from './load-strategy.js';

/**
 * Returns the built-in dissemination strategy with the given name, or loads a custom strategy module. The loader and
 * the compiler are imported only for custom strategies.
 *
 * @param onFailure Called with the first error that a custom strategy throws during a run.
 * @param modules Cache of the modules that other strategies in the same network have loaded.
 * @throws INVALID_REQUEST with the file and line if the module cannot be loaded.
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
