import type { Settings } from '../../core/protocol/settings.js';
import type { NodePatterns } from './node-patterns.js';

/**
 * Faults, assertions and the actions of a timeline are of kinds, and each kind is defined once: by its fields, and by what it means. A value is plain
 * data, its kind with its fields. Whoever reads, writes or changes values does so by the units of their fields, and needs no word for a kind of its own.
 */

interface Range {
  readonly min: number;
  readonly max: number;
}

/** How long something lasts, drawn each time, in ms. */
export type DurationDistribution =
  | { readonly distribution: 'constant'; readonly ms: number }
  | { readonly distribution: 'exponential'; readonly mean: number }
  /** At least `min`, longer than x with probability (min / x)^shape: few last very long. Of finite mean with a shape above 1. */
  | { readonly distribution: 'pareto'; readonly min: number; readonly shape: number };

/** What a field holds, by its unit. */
export interface UnitValues {
  /** 0 to 1. */
  readonly share: number;
  /** Whole ms that something on a link takes. */
  readonly ms: number;
  readonly bytes: number;
  readonly packets: number;
  /** Whole, of anything else. */
  readonly count: number;
  /** Bytes of a memory or a disk, of which there may be any number. */
  readonly size: number;
  /** Whole ms since the end of the warm-up. */
  readonly time: number;
  /** Whole ms of any length. */
  readonly duration: number;
  /** Whole ms, from the shortest to the longest. */
  readonly durations: Range;
  /** How long sessions and absences are. */
  readonly length: DurationDistribution;
  /** A number from 0 on. */
  readonly amount: number;
  /** Lengths per second, above 0. */
  readonly speeds: Range;
  readonly nodes: NodePatterns;
  /** Of a node. */
  readonly name: string;
  /** The names of two neighbors. */
  readonly ends: readonly [string, string];
  /** Ids of faults; none: all. */
  readonly ids: readonly string[];
  /** Of a restarted node: as before the crash, or empty. */
  readonly memory: 'kept' | 'lost';
  /** Of a node, over those of its network. */
  readonly settings: Partial<Settings>;
  /** How a node spreads rumors, as `Scenario.strategy`. */
  readonly strategy: string;
  readonly text: string;
}

type Unit = keyof UnitValues;

/** A field of a kind. It has to be given, unless it has a default or may be undefined. */
export interface KindField<U extends Unit = Unit> {
  readonly unit: U;
  readonly about: string;
  readonly default?: UnitValues[U];
  readonly isOptional?: true;
  /** 0 unless said otherwise. */
  readonly least?: number;
}

export type KindFields = Readonly<Record<string, KindField>>;
type Optional = { readonly isOptional: true };
export type KindValues<F extends KindFields> = {
  readonly [N in keyof F as F[N] extends Optional ? never : N]: UnitValues[F[N]['unit']];
} & { readonly [N in keyof F as F[N] extends Optional ? N : never]?: UnitValues[F[N]['unit']] | undefined };

/** What the fields are that nobody gives. */
export function defaultsOf<F extends KindFields>(fields: F): Partial<KindValues<F>> {
  return Object.fromEntries(Object.entries(fields).map(([name, { default: usual }]) => [name, usual])) as Partial<
    KindValues<F>
  >;
}

export interface KindDefinition<F = KindFields, V = object> {
  readonly fields: F;
  readonly about: string;
  /** It may stand without its fields. */
  readonly mayStandAlone?: boolean;
  /** A value in words. */
  inWords(value: V): string;
}

/** An hour, since longer delays are a cut; more bytes and packets than any link carries. */
export const MOST = { share: 1, ms: 3_600_000, bytes: 1e12, packets: 1e9 } as const;

/** What a value must be, as `a share from 0 to 1`; undefined where it is that, and for units without bounds. */
export function rangeProblem(
  { unit, least = 0 }: Pick<KindField, 'unit' | 'least'>,
  value: unknown,
): string | undefined {
  const most = (MOST as Partial<Record<Unit, number>>)[unit];
  if (most === undefined || typeof value !== 'number') return undefined;
  const isWhole = unit === 'bytes' || unit === 'packets';
  if (value >= least && value <= most && (!isWhole || Number.isInteger(value))) return undefined;
  return unit === 'share'
    ? 'a fraction between 0 and 1'
    : `a${isWhole ? ' whole' : ''} number of ${unit} between ${least} and ${most}`;
}
