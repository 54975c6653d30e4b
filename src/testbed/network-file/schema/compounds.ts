// Schema combinators for maps, lists, tuples, alternative notations, validation and conversion. See shape.ts.

import { isMap, isScalar, isSeq, type Node, type Pair, type YAMLMap, type YAMLSeq } from 'yaml';
import { suggestSpelling } from '../../../core/protocol/spelling.js';
import { quoteInput } from '../../../text/format.js';
import { formatNode, invalidValueMessage, sourceText } from './scalars.js';
import type { JsonSchema, ParseContext, YamlSchema } from './shape.js';

/** The definition of one key of a YAML map. */
export interface Field<T> {
  readonly shape: YamlSchema<T>;
  /** Description of the key for the JSON schema and the reference documentation. */
  readonly description: string;
  readonly required?: boolean;
  /** Value to use if the key appears without a value. If undefined, a value is required. */
  readonly bareValue?: T;
}

type Fields = Readonly<Record<string, Field<unknown>>>;
export type FieldValues<F extends Fields> = {
  readonly [K in keyof F]: F[K] extends { shape: YamlSchema<infer T> }
    ? F[K] extends { required: true }
      ? T
      : T | undefined
    : never;
};

/** Returns a schema for a map that allows only the given keys. */
export function record<const F extends Fields>(title: string, fields: F): YamlSchema<FieldValues<F>> {
  const names = Object.keys(fields);
  const properties = Object.fromEntries(names.map((name) => [name, fieldSchema(fields[name] as Field<unknown>)]));
  const required = names.filter((name) => fields[name]?.required);
  return {
    title,
    schema: { type: 'object', properties, additionalProperties: false, ...(required.length > 0 && { required }) },
    read(node, context) {
      if (!isMap(node))
        return context.addProblem(node, invalidValueMessage(node, `${title} with the keys ${names.join(', ')}`));
      return readFields(node, fields, names, title, context) as FieldValues<F> | undefined;
    },
  };
}

function readFields(
  map: YAMLMap,
  fields: Fields,
  names: readonly string[],
  title: string,
  context: ParseContext,
): object | undefined {
  const before = context.problems.length;
  const values: Record<string, unknown> = {};
  const present = new Set<string>();
  for (const pair of map.items as Pair<Node, Node | null>[]) {
    const name = fieldNameOf(pair);
    if (present.has(name)) context.addProblem(pair, `duplicate key ${quoteInput(name)}`);
    present.add(name);
    const field = Object.hasOwn(fields, name) ? fields[name] : undefined;
    const value = context.resolve(pair.value);
    if (field === undefined) context.addProblem(pair, unknownKeyMessage(name, names, title));
    else if (value !== undefined && !isNull(value)) values[name] = field.shape.read(value, context);
    else
      values[name] =
        field.bareValue ?? context.addProblem(pair, `missing value for "${name}": must be ${field.shape.title}`);
  }
  for (const name of names)
    if (fields[name]?.required && !present.has(name))
      context.addProblem(map, `${title} requires "${name}", which must be ${fields[name]?.shape.title}`);
  return context.problems.length > before ? undefined : context.withSource(values, map);
}

/** Returns the name of a field. PyYAML follows YAML 1.1, in which `on` is a Boolean, and writes that key back as `true`. */
export function fieldNameOf(pair: Pair): string {
  return isScalar(pair.key) && pair.key.value === true ? 'on' : keyOf(pair);
}

export function keyOf({ key }: Pair): string {
  return isScalar(key) ? String(sourceText(key)) : '';
}

function isNull(node: Node): boolean {
  return isScalar(node) && node.value === null;
}

export function unknownKeyMessage(name: string, names: readonly string[], title: string): string {
  // The client libraries call a crash `kill`.
  const near = name === 'kill' && names.includes('crash') ? 'crash' : suggestSpelling(name, names);
  return `unknown key ${quoteInput(name)} in ${title}; ${near === undefined ? `valid keys: ${names.join(', ')}` : `did you mean "${near}"?`}`;
}

function fieldSchema({ shape: { schema }, description, bareValue }: Field<unknown>): JsonSchema {
  return { description, ...(bareValue === undefined ? schema : { anyOf: [schema, { type: 'null' }] }) };
}

/** Returns a schema for a list of items. A single item can be written without the list syntax. */
export function listOf<T>(
  item: YamlSchema<T>,
  title = `a list in which each item is ${item.title}`,
): YamlSchema<readonly T[]> {
  return {
    title,
    schema: { anyOf: [{ type: 'array', items: item.schema }, item.schema] },
    read(node, context) {
      const items = (isSeq(node) ? itemsOf(node, context) : [node]).map((each) => item.read(each, context));
      return items.every((each) => each !== undefined) ? context.withSource(items, node) : undefined;
    },
  };
}

/** Returns the items of a YAML list, with aliases resolved. */
function itemsOf(list: YAMLSeq, context: ParseContext): readonly Node[] {
  return (list.items as Node[]).map((each) => context.resolve(each) as Node);
}

/** Returns a schema for a fixed-length list with one schema per position. */
export function tuple<const T extends readonly unknown[]>(
  title: string,
  ...items: { readonly [K in keyof T]: YamlSchema<T[K]> }
): YamlSchema<T> {
  const schemas = items.map(({ schema }) => schema);
  const each = new Set(schemas).size === 1 ? { items: schemas[0] } : { prefixItems: schemas };
  return {
    title,
    schema: { type: 'array', ...each, minItems: items.length, maxItems: items.length },
    read(node, context) {
      if (!isSeq(node) || node.items.length !== items.length)
        return context.addProblem(node, `invalid value: must be ${title}`);
      const values = itemsOf(node, context).map((each, at) => (items[at] as YamlSchema<unknown>).read(each, context));
      return values.includes(undefined) ? undefined : (values as unknown as T);
    },
  };
}

/** Returns a schema that parses maps with `long` and all other values with `short`. */
export function withShorthand<T>(short: YamlSchema<T>, long: YamlSchema<T>): YamlSchema<T> {
  return {
    title: `${short.title}, or ${long.title}`,
    schema: { anyOf: [short.schema, long.schema] },
    read: (node, context) => (isMap(node) ? long : short).read(node, context),
  };
}

/**
 * Adds validation to a schema. `problemOf` receives the parsed value and its display text, and returns an error message
 * if the value is invalid.
 */
export function checked<T>(
  shape: YamlSchema<T>,
  problemOf: (value: T, written: string) => string | undefined,
): YamlSchema<T> {
  return {
    ...shape,
    read(node, context) {
      const value = shape.read(node, context);
      const problem = value === undefined ? undefined : problemOf(value, formatNode(node));
      return problem === undefined ? value : context.addProblem(node, problem);
    },
  };
}

/** Returns a schema that applies `convert` to the values of another schema. `convert` returns undefined if it added a problem. */
export function transform<T, U>(shape: YamlSchema<T>, convert: (value: T) => U | undefined): YamlSchema<U> {
  return {
    title: shape.title,
    schema: shape.schema,
    read(node, context) {
      const value = shape.read(node, context);
      if (value === undefined) return undefined;
      const converted = convert(value);
      return typeof converted === 'object' && converted !== null
        ? (context.withSource(converted, node) as U)
        : converted;
    },
  };
}
