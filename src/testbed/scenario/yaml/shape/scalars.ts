import type { Node, Scalar } from 'yaml';
import { escapeInvisibleCharacters } from '../../../../core/protocol/names.js';
import { suggestSpelling } from '../../../../core/protocol/spelling.js';
import type { AddNote, WallClock } from '../../text-rows.js';
import type { JsonSchema, ParseContext, Shape } from './shape.js';

export interface ScalarShape<T> extends Shape<T> {
  /** Undefined for an invalid value. */
  parse(value: unknown): T | undefined;
}

/** A shape for a single word or number. `valueOf`: what counts of one that stands in a file. */
export function scalar<T>(
  title: string,
  schema: JsonSchema,
  parse: (value: unknown) => T | undefined,
  valueOf: (node: Scalar) => unknown = ({ value }) => value,
): ScalarShape<T> {
  return {
    title,
    schema,
    parse,
    read(node: Node, context: ParseContext): T | undefined {
      const value = isScalar(node) ? parse(valueOf(node)) : undefined;
      return value === undefined ? context.addProblem(node, invalidValueMessage(node, title)) : value;
    },
  };
}

/** The same for a value with a unit, which may have been copied from a page or a document: with blanks that do not break, dashes, full-width digits. */
export function quantity<T>(
  title: string,
  schema: JsonSchema,
  parse: (value: unknown) => T | undefined,
): ScalarShape<T> {
  return scalar(title, schema, (value) => parse(typeof value === 'string' ? toPlain(value) : value));
}

function toPlain(text: string): string {
  const narrow = text.replaceAll(/[\uff01-\uff5e]/g, (character) =>
    String.fromCharCode(character.charCodeAt(0) - 0xfee0),
  );
  return narrow.replaceAll(/\p{Zs}/gu, ' ').replaceAll(/[\u2010-\u2015\u2212]/g, '-');
}

/** The value of a text that is no YAML, as that of a flag; undefined for an invalid one. */
export function parseText<T>(shape: ScalarShape<T>, text: string): T | undefined {
  return shape.parse(text === '' || Number.isNaN(Number(text)) ? text : Number(text));
}

/** As that of the library, which a node that starts does without: it reads its settings by these shapes, too. */
function isScalar(node: Node | null): node is Scalar {
  return (node as Partial<Scalar> | null)?.value !== undefined;
}

/** A text as it is written: `007`, `1.10` and `1e3` are numbers only where a number is wanted. */
export function writtenText({ value, source }: Scalar): unknown {
  return typeof value === 'number' || typeof value === 'boolean' ? (source ?? String(value)) : value;
}

/** A node of the document as an error message shows it. */
export function formatNode(node: Node): string {
  if (!isScalar(node)) return 'this value';
  const { value } = node;
  if (value === null) return 'an empty value';
  if (typeof value !== 'string') return String(writtenText(node));
  return `"${escapeInvisibleCharacters(abbreviate(value))}"`;
}

/** Returns the error message for a node that is not what `expected` describes. Only scalar values are quoted. */
export function invalidValueMessage(node: Node, expected: string): string {
  const value = isScalar(node) && node.value !== null ? ` ${formatNode(node)}` : '';
  return `invalid value${value}: must be ${expected}`;
}

export function abbreviate(text: string): string {
  return text.length > 40 ? `${text.slice(0, 40)}…` : text;
}

export const text: Shape<string> = scalar(
  'a string',
  { type: ['string', 'number'] },
  (value) => (typeof value === 'string' ? value : undefined),
  (node) => (typeof node.value === 'boolean' ? node.value : writtenText(node)), // `pcap: false` is no directory
);

/** The path of another file, read as what `parse` makes of its text. `title` names the file. */
export function fileOf<T>(title: string, parse: (text: string, addNote: AddNote, clock: WallClock) => T): Shape<T> {
  return {
    title: `the path to ${title}, relative to this file`,
    schema: text.schema,
    read(node, context) {
      const path = text.read(node, context);
      return path === undefined ? undefined : context.include(path, node, parse);
    },
  };
}

/** Exactly this value. */
export function literal<const T extends string | boolean>(value: T): Shape<T> {
  return scalar(`${value} or omitted`, { const: value }, (given) => (given === value ? value : undefined));
}

export function integer(min: number, max: number): Shape<number> {
  const title = `an integer between ${min} and ${max}`;
  return scalar(title, { type: 'integer', minimum: min, maximum: max }, (value) =>
    Number.isSafeInteger(value) && (value as number) >= min && (value as number) <= max ? (value as number) : undefined,
  );
}

export function number(min: number, max: number): ScalarShape<number> {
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

export function choice<const T extends string>(...values: readonly T[]): Shape<T> {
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

export const bool: Shape<boolean> = scalar('true or false', { type: 'boolean' }, (value) =>
  typeof value === 'boolean' ? value : undefined,
);
