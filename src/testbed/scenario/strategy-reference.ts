import type { StrategyParameters } from '../../core/dissemination/strategy.js';

/** A module with a dissemination strategy and the parameters that it gets: in one text, `./my-strategy.ts?fanOut=3&eager=true`. */
interface StrategyReference {
  readonly path: string;
  /** As texts: the module knows their types. */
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

/** The same reference with another path. Its parameters are no part of that: their slashes and dots stay. */
export function mapStrategyPath(reference: string, toPath: (path: string) => string): string {
  const { path } = parseStrategyReference(reference);
  return toPath(path) + reference.slice(path.length);
}
