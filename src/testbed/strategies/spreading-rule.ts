import { isRuleName, SPREADING_RULES } from '../../core/dissemination/spreading-rules.js';
import type { NamedSpreadingRule } from '../scenario/scenario-node.js';
import type { RuleModules } from './load-rule.js';

/**
 * The spreading rule of a name, or of a user's module, whose loader is imported only then, with the compiler. Throws INVALID_REQUEST with file and line.
 * `onFailure` is called with the first error that a user's rule throws in a running network. `modules`: of the other rules of that network.
 */
export async function findSpreadingRule(
  name: string,
  onFailure?: (failure: Error) => void,
  modules?: RuleModules,
): Promise<NamedSpreadingRule> {
  if (isRuleName(name)) return SPREADING_RULES[name];
  const { loadRule } = await import('./load-rule.js');
  return loadRule(name, onFailure, modules);
}
