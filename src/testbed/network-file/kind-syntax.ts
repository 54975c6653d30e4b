// Derives the YAML syntax of faults, assertions, actions and churn models from their field definitions (see kinds.ts).
//
// Each type of field value has a schema for parsing and, optionally, a function for formatting.

import { RANDOM_FAULT_KINDS } from '../scenario/churn/random-faults.js';
import {
  type DefinedFieldValues,
  type DurationDistribution,
  defaultFieldValues,
  describeRangeIfViolated,
  type FieldDefinition,
  type FieldDefinitions,
  MAX_VALUE_BY_UNIT,
  type ValueTypeByUnit,
} from '../scenario/kinds.js';
import {
  writeDuration,
  writeDurationRange,
  writeFraction,
  writeList,
  writeRange,
  writeSize,
} from '../scenario/write-values.js';
import { nodeName, nodeNames, nodeSettings, pairOfNames, writeSettings } from './parts/names.js';
import { strategy } from './parts/strategy.js';
import { checked, type Field, listOf, record, transform, withShorthand } from './schema/compounds.js';
import { choice, integer, literal, number, text } from './schema/scalars.js';
import type { YamlSchema } from './schema/shape.js';
import { bytes, duration, durationRange, fraction, linkDelay, numberRange } from './schema/units.js';
import { variant } from './schema/variant.js';

const UNBOUNDED = Number.POSITIVE_INFINITY;
const MAX_COUNT = 1_000_000;

/** Parses an exponential or Pareto distribution of durations. */
const randomDuration = variant(
  'a duration distribution',
  {},
  {
    exponential: { shape: duration, description: 'Exponential distribution with the given mean.' },
    pareto: {
      shape: record('a Pareto distribution', {
        min: { shape: duration, description: 'Minimum duration.', required: true },
        shape: {
          shape: number(0, UNBOUNDED),
          description:
            'Shape parameter. Larger values make long durations rarer. The mean is finite if the shape is greater than 1.',
          required: true,
        },
      }),
      description: 'Pareto distribution, in which a few durations are very long.',
    },
  },
);
const length: YamlSchema<DurationDistribution> = withShorthand(
  transform(duration, (ms): DurationDistribution => ({ distribution: 'constant', ms })),
  transform(
    randomDuration,
    ({ kind, value }): DurationDistribution =>
      kind === 'exponential' ? { distribution: kind, mean: value } : { distribution: kind, ...value },
  ),
);

const speeds = numberRange(
  'a speed or a range of speeds in distance units per second, for example 10 or 5-15',
  { type: 'number', exclusiveMinimum: 0 },
  String.raw`\d+(\.\d+)?`,
  (value) => Number.isFinite(value) && value > 0,
);

/** The YAML syntax for one type of field value: a schema that parses it, and an optional function that formats it. */
interface Syntax<T> {
  readonly shape: YamlSchema<T>;
  readonly write?: (value: T) => unknown;
}

const UNITS: { readonly [U in keyof ValueTypeByUnit]: Syntax<ValueTypeByUnit[U]> } = {
  fraction: { shape: fraction, write: writeFraction },
  ms: { shape: linkDelay, write: writeDuration },
  bytes: { shape: bytes },
  packets: { shape: integer(0, MAX_VALUE_BY_UNIT.packets) },
  count: { shape: integer(0, MAX_COUNT) },
  size: { shape: bytes, write: writeSize },
  time: { shape: duration, write: writeDuration },
  duration: { shape: duration, write: writeDuration },
  durations: { shape: durationRange, write: writeDurationRange },
  length: { shape: length, write: writeLength },
  amount: { shape: number(0, UNBOUNDED) },
  speeds: { shape: speeds, write: writeRange },
  nodes: { shape: nodeNames, write: writeList },
  name: { shape: nodeName },
  ends: { shape: pairOfNames },
  ids: {
    shape: transform(listOf(text, 'a list of fault IDs, or "all"'), (ids) => (ids.includes('all') ? [] : ids)),
    write: (ids) => (ids.length === 0 ? 'all' : writeList(ids)),
  },
  faultKinds: {
    shape: transform(
      checked(listOf(choice('all', ...RANDOM_FAULT_KINDS), 'a list of fault kinds, or "all"'), (kinds) =>
        kinds.length === 0 ? 'the list of fault kinds is empty; name a kind, or write "all"' : undefined,
      ),
      (kinds) => (kinds.includes('all') ? [] : kinds),
    ),
    write: (kinds) => (kinds.length === 0 ? 'all' : writeList(kinds)),
  },
  memory: { shape: choice('kept', 'lost') },
  settings: { shape: nodeSettings, write: writeSettings },
  strategy: { shape: strategy },
  text: { shape: text },
};

/** Returns the schema that parses a field's value and checks its range. */
export function schemaForField<U extends keyof ValueTypeByUnit>({
  unit,
  min = 0,
}: Pick<FieldDefinition<U>, 'unit' | 'min'>): YamlSchema<ValueTypeByUnit[U]> {
  const max = unit === 'packets' ? MAX_VALUE_BY_UNIT.packets : unit === 'count' ? MAX_COUNT : undefined;
  const shape = max === undefined ? UNITS[unit].shape : (integer(min, max) as YamlSchema<ValueTypeByUnit[U]>);
  return checked(shape, (value, written) => outOfRangeMessage(written, describeRangeIfViolated({ unit, min }, value)));
}

export function outOfRangeMessage(written: string, range: string | undefined): string | undefined {
  return range && `invalid value ${written}: must be ${range}`;
}

/**
 * Returns the YAML schema that parses the fields of a fault, assertion or action. If there is only one field, its value
 * is written directly instead of in a map. The same shorthand is allowed for the first field if all other fields have
 * defaults.
 */
export function schemaForKind(title: string, fields: FieldDefinitions): YamlSchema<object> {
  const [first, ...others] = Object.entries(fields);
  if (first === undefined) return transform(literal('all'), () => ({}));
  const shorthand = transform(schemaForField(first[1]), (value) => ({
    ...defaultFieldValues(fields),
    [first[0]]: value,
  }));
  if (others.length === 0) return shorthand;
  const all = schemaForFieldMap(`the "${title}" map`, fields);
  return others.every(([, field]) => field.default !== undefined) ? withShorthand(shorthand, all) : all;
}

/** Returns the schema of a map with the given fields. Omitted fields take their default values. */
export function schemaForFieldMap<F extends FieldDefinitions>(
  title: string,
  fields: F,
): YamlSchema<DefinedFieldValues<F>> {
  const shape = transform(
    record(title, toYamlMapFields(fields)),
    (given) => ({ ...defaultFieldValues(fields), ...given }) as DefinedFieldValues<F>,
  );
  return { ...shape, title: `{ ${Object.keys(fields).join(', ')} }` };
}

/** Converts the field definitions of a fault, assertion or action into the key definitions of a YAML map. */
export function toYamlMapFields(fields: FieldDefinitions): Readonly<Record<string, Field<unknown>>> {
  return Object.fromEntries(Object.entries(fields).map(([name, field]) => [name, toFileField(field)]));
}

function toFileField(field: FieldDefinition): Field<unknown> {
  const { description, default: defaultValue, isOptional = false } = field;
  const value = writeValue(field.unit, defaultValue);
  const written = value === '*' ? 'all' : value;
  return {
    shape: schemaForField(field),
    description:
      typeof written === 'string' || typeof written === 'number' ? `${description} Default: ${written}.` : description,
    required: defaultValue === undefined && !isOptional,
  };
}

/** Formats the fields of a value in the syntax that `schemaForKind` parses. */
export function writeKind(fields: FieldDefinitions, value: object): unknown {
  const [first, ...others] = Object.entries(fields);
  if (first === undefined) return 'all';
  const written = writeFields(fields, value);
  const isShorthand = others.length === 0 || Object.values(written).every((each) => each === undefined);
  return isShorthand ? writeValue(first[1].unit, value[first[0] as never]) : written;
}

/**
 * Formats each field of a value. Fields that equal their defaults become undefined, so they are omitted from the
 * output.
 */
export function writeFields(fields: FieldDefinitions, value: object): Readonly<Record<string, unknown>> {
  const written = Object.entries(fields).map(([name, { unit, default: defaultValue }]) => {
    const text = writeValue(unit, value[name as never]);
    return [name, text === writeValue(unit, defaultValue) ? undefined : text];
  });
  return Object.fromEntries(written) as Readonly<Record<string, unknown>>;
}

function writeValue(unit: keyof ValueTypeByUnit, value: unknown): unknown {
  const write = UNITS[unit].write as ((value: unknown) => unknown) | undefined;
  return value === undefined || write === undefined ? value : write(value);
}

function writeLength(length: DurationDistribution): unknown {
  if (length.distribution === 'constant') return writeDuration(length.ms);
  if (length.distribution === 'exponential') return { exponential: writeDuration(length.mean) };
  return { pareto: { min: writeDuration(length.min), shape: length.shape } };
}
