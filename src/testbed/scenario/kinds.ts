// The schema types from which faults, assertions, timeline actions and churn models are defined.
//
// Each of these comes in several kinds. A kind is defined once, by its fields and its behavior, and each field has a
// unit. A value is plain data: the name of its kind plus its fields. Code that parses, formats or shrinks values works
// from the units of the fields, so it needs no special case for individual kinds.

import type { Settings } from '../../core/protocol/settings.js';
import type { NodePatterns } from './node-patterns.js';

interface Range {
  readonly min: number;
  readonly max: number;
}

/** A probability distribution of durations, in milliseconds. */
export type DurationDistribution =
  | { readonly distribution: 'constant'; readonly ms: number }
  | { readonly distribution: 'exponential'; readonly mean: number }
  /**
   * Heavy-tailed distribution in which a duration exceeds x ≥ `min` with probability (min / x)^shape. The mean is
   * finite if `shape` is greater than 1.
   */
  | { readonly distribution: 'pareto'; readonly min: number; readonly shape: number };

/** Maps the name of each unit to the type of a field with that unit. */
export interface ValueTypeByUnit {
  /** A fraction or probability from 0 to 1. */
  readonly fraction: number;
  /** A link delay in milliseconds, with microsecond precision. */
  readonly ms: number;
  readonly bytes: number;
  readonly packets: number;
  /** An integer count of anything other than bytes or packets. */
  readonly count: number;
  /** A memory or disk size in bytes, with no upper bound. */
  readonly size: number;
  /** A point in time, in whole milliseconds since the end of the warm-up. */
  readonly time: number;
  /** A duration in whole milliseconds. */
  readonly duration: number;
  /** An inclusive range of durations, in whole milliseconds. */
  readonly durations: Range;
  /** A distribution of durations, for example the uptime of a node. */
  readonly length: DurationDistribution;
  /** A non-negative number. */
  readonly amount: number;
  /** A range of positive speeds, in distance units per second. */
  readonly speeds: Range;
  readonly nodes: NodePatterns;
  /** A node name or another identifier. */
  readonly name: string;
  /** The names of the two endpoints of a link. */
  readonly ends: readonly [string, string];
  /** Fault IDs. An empty list means all faults. */
  readonly ids: readonly string[];
  /** Kinds of random faults. An empty list means all kinds. */
  readonly faultKinds: readonly string[];
  /** Whether a restarted node keeps or loses its in-memory state. */
  readonly memory: 'kept' | 'lost';
  /** Node settings that override the network-wide settings. */
  readonly settings: Partial<Settings>;
  /** A dissemination strategy, in the same format as `Scenario.strategy`. */
  readonly strategy: string;
  readonly text: string;
}

type Unit = keyof ValueTypeByUnit;

/**
 * The definition of one field of a fault, assertion or action. A field must be specified unless it has a default value
 * or is marked as optional.
 */
export interface FieldDefinition<U extends Unit = Unit> {
  readonly unit: U;
  readonly description: string;
  readonly default?: ValueTypeByUnit[U];
  readonly isOptional?: true;
  /** Minimum allowed value. Defaults to 0. */
  readonly min?: number;
}

export type FieldDefinitions = Readonly<Record<string, FieldDefinition>>;
type Optional = { readonly isOptional: true };
export type DefinedFieldValues<F extends FieldDefinitions> = {
  readonly [N in keyof F as F[N] extends Optional ? never : N]: ValueTypeByUnit[F[N]['unit']];
} & { readonly [N in keyof F as F[N] extends Optional ? N : never]?: ValueTypeByUnit[F[N]['unit']] | undefined };

/** Returns an object that maps each field name to the field's default value. */
export function defaultFieldValues<F extends FieldDefinitions>(fields: F): Partial<DefinedFieldValues<F>> {
  return Object.fromEntries(
    Object.entries(fields).map(([name, { default: defaultValue }]) => [name, defaultValue]),
  ) as Partial<DefinedFieldValues<F>>;
}

/** The fields and documentation of one kind of assertion or timeline action. */
export interface KindDefinition<F = FieldDefinitions, V = object> {
  readonly fields: F;
  readonly description: string;
  /** Whether a network file can specify this kind by its name alone, without any fields. */
  readonly allowsBareName?: boolean;
  /** Returns a human-readable description of a value of this kind. */
  describe(value: V): string;
}

/**
 * Maximum value for each bounded unit. A delay of more than one hour is effectively a link failure. The byte and packet
 * limits exceed the capacity of any link.
 */
export const MAX_VALUE_BY_UNIT = { fraction: 1, ms: 3_600_000, bytes: 1e12, packets: 1e9 } as const;

/**
 * Returns a description of the valid range, for example `a fraction between 0 and 1`, if the value is out of range.
 * Returns undefined if the value is valid or the unit has no bounds.
 */
export function describeRangeIfViolated(
  { unit, min = 0 }: Pick<FieldDefinition, 'unit' | 'min'>,
  value: unknown,
): string | undefined {
  const max = (MAX_VALUE_BY_UNIT as Partial<Record<Unit, number>>)[unit];
  if (max === undefined || typeof value !== 'number') return undefined;
  const isWhole = unit === 'bytes' || unit === 'packets';
  if (value >= min && value <= max && (!isWhole || Number.isInteger(value))) return undefined;
  return unit === 'fraction'
    ? 'a fraction between 0 and 1'
    : `a${isWhole ? ' whole' : ''} number of ${unit} between ${min} and ${max}`;
}
