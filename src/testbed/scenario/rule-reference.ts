import type { RuleParameters } from '../../core/dissemination/spreading-rule.js';

/** A module with a spreading rule and the parameters that it gets: in one text, `./my-rule.ts?fanOut=3&eager=true`. */
interface RuleReference {
  readonly path: string;
  /** As texts: the module knows their types. */
  readonly parameters: Readonly<Record<string, string>>;
}

export function parseRuleReference(reference: string): RuleReference {
  const [, path = '', query = ''] = /^(.*?)(?:\?([^?]*))?$/s.exec(reference) ?? [];
  return { path, parameters: Object.fromEntries(new URLSearchParams(query)) };
}

export function formatRuleReference(path: string, parameters: RuleParameters): string {
  const texts = Object.fromEntries(Object.entries(parameters).map(([name, value]) => [name, String(value)]));
  const query = new URLSearchParams(texts).toString();
  return query === '' ? path : `${path}?${query}`;
}

/** The same reference with another path. Its parameters are no part of that: their slashes and dots stay. */
export function mapRulePath(reference: string, toPath: (path: string) => string): string {
  const { path } = parseRuleReference(reference);
  return toPath(path) + reference.slice(path.length);
}
