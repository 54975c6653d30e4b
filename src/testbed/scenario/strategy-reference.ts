import type { StrategyParameters } from '../../core/dissemination/strategy.js';

/**
 * The path and parameters of a custom strategy module, parsed from a string such as
 * `./my-strategy.ts?fanOut=3&eager=true`.
 */
interface StrategyReference {
  readonly path: string;
  /** Parameter values as strings. Their types are not known until the module is loaded. */
  readonly parameters: Readonly<Record<string, string>>;
}

export function parseStrategyReference(reference: string): StrategyReference {
  const [, path = '', query = ''] = /^(.*?)(?:\?([^?]*))?$/s.exec(reference) ?? [];
  return { path, parameters: Object.fromEntries(new URLSearchParams(query)) };
}

export function formatStrategyReference(path: string, parameters: StrategyParameters): string {
  const texts = Object.fromEntries(Object.entries(parameters).map(([name, value]) => [name, String(value)]));
  const query = new URLSearchParams(texts).toString();
  return query === '' ? path : `${path}?${query}`;
}

/**
 * Applies `toPath` to the path of a strategy reference. The query string is preserved exactly, including any slashes
 * and dots.
 */
export function mapStrategyPath(reference: string, toPath: (path: string) => string): string {
  const { path } = parseStrategyReference(reference);
  return toPath(path) + reference.slice(path.length);
}
