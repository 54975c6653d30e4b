// The schema for tagged unions, which are YAML maps in which one key selects the kind, as in `{ at: 5 s, crash: n3 }`.

import { isMap, isScalar, type Node, type Pair, YAMLMap } from 'yaml';
import { type Field, type FieldValues, fieldNameOf, record, unknownKeyMessage } from './compounds.js';
import { invalidValueMessage } from './scalars.js';
import type { JsonSchema, ParseContext, YamlSchema } from './shape.js';

type Fields = Readonly<Record<string, Field<unknown>>>;

/** One alternative of a tagged union, with the schema for the value of the key that selects the alternative. */
export interface VariantKind<T> extends Field<T> {
  /** The optional shared keys, such as `on`, that are allowed with this alternative. If undefined, all are allowed. */
  readonly with?: readonly string[];
}

type VariantValue<C extends Fields, K extends Readonly<Record<string, VariantKind<unknown>>>> = {
  readonly [N in keyof K]: {
    readonly kind: N;
    readonly value: K[N] extends { shape: YamlSchema<infer T> } ? T : never;
    readonly common: FieldValues<C>;
  };
}[keyof K];

type Kinds = Readonly<Record<string, VariantKind<unknown>>>;

/**
 * Returns a schema for a map that has exactly one key from `kinds` plus keys from `common`, for example
 * `{ at: 5 s, crash: n3 }`. If no common key is required, a kind that needs no value can also be written as just its
 * name.
 */
export function variant<const C extends Fields, const K extends Kinds>(
  title: string,
  common: C,
  kinds: K,
): YamlSchema<VariantValue<C, K>> {
  return new VariantSchema(title, common, kinds) as unknown as YamlSchema<VariantValue<C, K>>;
}

/** Builds the alternatives of a tagged union by applying `toKind` to each definition. */
export function variantKinds<K extends string, D, T>(
  definitions: Readonly<Record<K, D>>,
  toKind: (name: K, definition: D) => VariantKind<T>,
): Readonly<Record<K, VariantKind<T>>> {
  const kinds = (Object.keys(definitions) as K[]).map((name) => [name, toKind(name, definitions[name])]);
  return Object.fromEntries(kinds) as Readonly<Record<K, VariantKind<T>>>;
}

class VariantSchema implements YamlSchema<object> {
  readonly schema: JsonSchema;
  /**
   * Schema of the whole YAML map for each alternative, including the shared keys that the alternative allows. The entry
   * for `undefined` has only the shared keys.
   */
  private readonly maps: ReadonlyMap<string | undefined, YamlSchema<object>>;
  private readonly allowsBareName: boolean;

  constructor(
    readonly title: string,
    private readonly common: Fields,
    private readonly kinds: Kinds,
  ) {
    const names = Object.keys(kinds);
    const maps = names.map((name) => [name, record(title, this.fieldsOf(name))] as const);
    this.maps = new Map<string | undefined, YamlSchema<object>>([...maps, [undefined, record(title, common)]]);
    this.allowsBareName = !Object.values(common).some(({ required }) => required === true);
    const bareNames = this.allowsBareName ? names.filter((name) => kinds[name]?.bareValue !== undefined) : [];
    this.schema = {
      anyOf: [...maps.map(([, { schema }]) => schema), ...(bareNames.length > 0 ? [{ enum: bareNames }] : [])],
    };
  }

  read(node: Node, context: ParseContext): object | undefined {
    if (isScalar(node) && this.allowsBareName) return this.readBareName(node, context);
    if (!isMap(node))
      return context.addProblem(
        node,
        invalidValueMessage(node, `${this.title} with one of these keys: ${Object.keys(this.kinds).join(', ')}`),
      );
    const before = context.problems.length;
    const chosen = this.choose(node, context);
    const kind = chosen && fieldNameOf(chosen);
    const map = new YAMLMap();
    map.items = node.items.filter((pair) => pair === chosen || this.isAllowedWith(fieldNameOf(pair), kind));
    map.range = node.range ?? null;
    const values = this.maps.get(kind)?.read(map, context);
    if (kind === undefined || values === undefined || context.problems.length > before) return undefined;
    const { [kind]: value, ...common } = values as Readonly<Record<string, unknown>>;
    return context.withSource({ kind, value, common }, node);
  }

  private fieldsOf(kind: string): Fields {
    const common = Object.entries(this.common).filter(([key]) => this.isAllowedWith(key, kind));
    return { [kind]: { ...(this.kinds[kind] as Field<unknown>), required: true }, ...Object.fromEntries(common) };
  }

  /** Reports whether a key is a common key that is allowed with the given kind. */
  private isAllowedWith(key: string, kind: string | undefined): boolean {
    const keys = kind === undefined ? undefined : this.kinds[kind]?.with;
    return (
      Object.hasOwn(this.common, key) &&
      (keys === undefined || this.common[key]?.required === true || keys.includes(key))
    );
  }

  /**
   * Returns the map entry that selects the kind, and adds a problem for each entry that is not allowed with that kind.
   */
  private choose(map: YAMLMap, context: ParseContext): Pair | undefined {
    const pairs = map.items;
    const names = Object.keys(this.kinds);
    const unknownPairs = pairs.filter(
      (pair) => !this.isAllowedWith(fieldNameOf(pair), undefined) && !names.includes(fieldNameOf(pair)),
    );
    for (const pair of unknownPairs)
      context.addProblem(
        pair,
        unknownKeyMessage(fieldNameOf(pair), [...Object.keys(this.common), ...names], this.title),
      );
    const [first, ...more] = pairs.filter((pair) => names.includes(fieldNameOf(pair)));
    if (first === undefined)
      return unknownPairs.length > 0
        ? undefined
        : context.addProblem(map, `${this.title} requires one of these keys: ${names.join(', ')}`);
    const name = fieldNameOf(first);
    for (const pair of more)
      context.addProblem(
        pair,
        `${this.title} cannot have both "${name}" and "${fieldNameOf(pair)}"; move "${fieldNameOf(pair)}" to a separate entry`,
      );
    for (const key of pairs.filter(
      (each) => this.isAllowedWith(fieldNameOf(each), undefined) && !this.isAllowedWith(fieldNameOf(each), name),
    ))
      context.addProblem(key, `"${fieldNameOf(key)}" cannot be used with "${name}"`);
    return first;
  }

  private readBareName(node: Node, context: ParseContext): object | undefined {
    const name = isScalar(node) ? String(node.value) : '';
    const kind = Object.hasOwn(this.kinds, name) ? this.kinds[name] : undefined;
    if (kind === undefined)
      return context.addProblem(node, unknownKeyMessage(name, Object.keys(this.kinds), this.title));
    if (kind.bareValue === undefined)
      return context.addProblem(node, `missing value for "${name}": must be ${kind.shape.title}`);
    return context.withSource({ kind: name, value: kind.bareValue, common: {} }, node);
  }
}
