// Schemas for scalar YAML values, and helpers that format invalid values for error messages. See shape.ts.

import type { Node, Scalar } from 'yaml';
import { escapeInvisibleCharacters } from '../../../core/protocol/names.js';
import { suggestSpelling } from '../../../core/protocol/spelling.js';
import { quoteInput } from '../../../text/format.js';
import type { JsonSchema, ParseContext, YamlSchema } from './shape.js';

/** A schema for scalar values, which can also parse values that do not come from a YAML document. */
export interface ScalarSchema<T> extends YamlSchema<T> {
  /** Parses a raw value, or returns undefined if the value is invalid. */
  parse(value: unknown): T | undefined;
}

/** Creates a schema for a scalar value. `valueOf` extracts the raw value that is passed to `parse` from a YAML node. */
export function scalar<T>(
  title: string,
  schema: JsonSchema,
  parse: (value: unknown) => T | undefined,
  valueOf: (node: Scalar) => unknown = ({ value }) => value,
): ScalarSchema<T> {
  return {
    title,
    schema,
    parse,
    read(node: Node, context: ParseContext): T | undefined {
      const value = isScalar(node) ? (parse(valueOf(node)) ?? parse(unquote(valueOf(node)))) : undefined;
      return value === undefined ? context.addProblem(node, invalidValueMessage(node, title)) : value;
    },
  };
}

/** Converts a string such as `"5"` or `"true"` to its value, because templates put every value in quotes. */
export function unquote(value: unknown): unknown {
  if (value === 'true' || value === 'false') return value === 'true';
  return typeof value === 'string' && /^-?\d+(?:\.\d+)?(?:e[+-]?\d+)?$/.test(value) ? Number(value) : value;
}

/**
 * Creates a schema for a value with a unit. Non-breaking spaces, typographic dashes and full-width characters are
 * normalized, because values are often pasted from web pages or documents.
 */
export function quantity<T>(
  title: string,
  schema: JsonSchema,
  parse: (value: unknown) => T | undefined,
): ScalarSchema<T> {
  return scalar(title, schema, (value) => parse(typeof value === 'string' ? toPlain(value) : value));
}

function toPlain(text: string): string {
  const narrow = text.replaceAll(/[\uff01-\uff5e]/g, (character) =>
    String.fromCharCode(character.charCodeAt(0) - 0xfee0),
  );
  return narrow.replaceAll(/\p{Zs}/gu, ' ').replaceAll(/[\u2010-\u2015\u2212]/g, '-');
}

/** Parses a plain string, for example a flag value, with a scalar schema. Returns undefined if the value is invalid. */
export function parseText<T>(shape: ScalarSchema<T>, text: string): T | undefined {
  return shape.parse(text === '' || Number.isNaN(Number(text)) ? text : Number(text));
}

/**
 * Equivalent to `isScalar` in the `yaml` package. It is reimplemented here because gossip nodes use this file to parse
 * their settings at startup, and should not have to load that package.
 */
export function isScalar(node: Node | null): node is Scalar {
  return (node as Partial<Scalar> | null)?.value !== undefined;
}

/**
 * Returns numbers and booleans as their source text, so that `007`, `1.10` and `1e3` are preserved where a string is
 * expected.
 */
export function sourceText({ value, source }: Scalar): unknown {
  return typeof value === 'number' || typeof value === 'boolean' ? (source ?? String(value)) : value;
}

/** Formats a YAML node for an error message. */
export function formatNode(node: Node): string {
  if (!isScalar(node)) return 'this value';
  const { value } = node;
  if (value === null) return 'an empty value';
  if (typeof value !== 'string') return String(sourceText(node));
  return escapeInvisibleCharacters(quoteInput(value));
}

/**
 * Returns the error message for a YAML node that does not match the description in `expected`. The message includes the
 * invalid value only if it is a scalar.
 */
export function invalidValueMessage(node: Node, expected: string): string {
  const value = isScalar(node) && node.value !== null ? ` ${formatNode(node)}` : '';
  return `invalid value${value}: must be ${expected}`;
}

export const text: YamlSchema<string> = scalar(
  'a string',
  { type: ['string', 'number'] },
  (value) => (typeof value === 'string' ? value : undefined),
  // Reject booleans so that `pcap: false` is not read as a directory name.
  (node) => (typeof node.value === 'boolean' ? node.value : sourceText(node)),
);

/** Returns a schema that accepts only the given value. */
export function literal<const T extends string | boolean>(value: T): YamlSchema<T> {
  return scalar(`${value} or omitted`, { const: value }, (given) => (given === value ? value : undefined));
}

export function integer(min: number, max: number): YamlSchema<number> {
  const title = `an integer between ${min} and ${max}`;
  return scalar(title, { type: 'integer', minimum: min, maximum: max }, (value) =>
    Number.isSafeInteger(value) && (value as number) >= min && (value as number) <= max ? (value as number) : undefined,
  );
}

export function number(min: number, max: number): ScalarSchema<number> {
  const title =
    max === Number.POSITIVE_INFINITY
      ? `a number greater than or equal to ${min}`
      : `a number between ${min} and ${max}`;
  const schema =
    max === Number.POSITIVE_INFINITY
      ? { type: 'number', minimum: min }
      : { type: 'number', minimum: min, maximum: max };
  return scalar(title, schema, (value) =>
    Number.isFinite(value) && (value as number) >= min && (value as number) <= max ? (value as number) : undefined,
  );
}

export function choice<const T extends string>(...values: readonly T[]): YamlSchema<T> {
  const list = values.length === 1 ? values[0] : `${values.slice(0, -1).join(', ')} or ${values.at(-1)}`;
  const shape = scalar(list as string, { enum: values }, (value) => values.find((each) => each === value));
  return {
    ...shape,
    read(node, context) {
      const near = isScalar(node) && typeof node.value === 'string' ? suggestSpelling(node.value, values) : undefined;
      if (near !== undefined && isScalar(node) && node.value !== near)
        return context.addProblem(node, `invalid value ${formatNode(node)}; did you mean "${near}"?`);
      return shape.read(node, context);
    },
  };
}

export const bool: YamlSchema<boolean> = scalar('true or false', { type: 'boolean' }, (value) =>
  typeof value === 'boolean' ? value : undefined,
);
