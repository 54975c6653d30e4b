// Schemas for quantities with units: durations, fractions, sizes and ranges of them.

import {
  DURATION_UNITS,
  parseQuantity,
  parseRange,
  quantityPattern,
  rangePattern,
  SIZE_UNITS,
} from '../../../text/units.js';
import { roundToMicroseconds } from '../../scenario/links/link-rule.js';
import { quantity, type ScalarSchema } from './scalars.js';
import type { JsonSchema } from './shape.js';

type Range = { readonly min: number; readonly max: number };

/** Returns a schema for a duration in milliseconds, rounded with `round`. Zero needs no unit. */
function durationIn(round: (exact: number) => number): ScalarSchema<number> {
  return quantity(
    `a duration with a unit (${DURATION_UNITS.names}), for example 20 ms or 1.5 s`,
    { anyOf: [{ type: 'string', pattern: quantityPattern(DURATION_UNITS) }, { const: 0 }] },
    (value) => {
      if (value === 0) return 0;
      const ms = typeof value === 'string' ? parseQuantity(value, DURATION_UNITS) : undefined;
      return ms === undefined ? undefined : round(ms);
    },
  );
}

/** Returns a schema for an ascending range of durations. A single duration is used for both ends. */
function rangeIn(round: (exact: number) => number): ScalarSchema<Range> {
  const one = durationIn(round);
  return quantity(
    `a duration or an ascending range with a unit (${DURATION_UNITS.names}), for example 20 ms or 20-50 ms`,
    { anyOf: [...(one.schema.anyOf as readonly object[]), { type: 'string', pattern: rangePattern(DURATION_UNITS) }] },
    (value) => {
      const ends = typeof value === 'string' ? parseRange(value, DURATION_UNITS) : undefined;
      const [min, max] = ends?.map(round) ?? [one.parse(value), one.parse(value)];
      return min !== undefined && max !== undefined && min <= max ? { min, max } : undefined;
    },
  );
}

/** Parses a duration and rounds it to whole milliseconds. */
export const duration = durationIn(roundToMilliseconds);
export const durationRange = rangeIn(roundToMilliseconds);
/** Parses a link delay in milliseconds, with microsecond precision. */
export const linkDelay = durationIn(roundToMicroseconds);
export const linkDelayRange = rangeIn(roundToMicroseconds);

/** Rounds a duration to the nearest whole millisecond. A positive duration is never rounded to 0. */
export function roundToMilliseconds(exact: number): number {
  return exact > 0 ? Math.max(1, Math.round(exact)) : 0;
}

/** Parses a fraction from 0 to 1, written as a number or a percentage. */
export const fraction: ScalarSchema<number> = quantity(
  'a fraction between 0 and 1, for example 0.2 or 20%',
  {
    anyOf: [
      { type: 'number', minimum: 0, maximum: 1 },
      { type: 'string', pattern: String.raw`^(100(\.0+)?|\d{1,2}(\.\d+)?) ?%$` },
    ],
  },
  (value) => {
    const match = typeof value === 'string' ? /^(\d+(?:\.\d+)?) ?%$/.exec(value) : null;
    // Shift the decimal point instead of dividing, because 0.7 / 100 is 0.006999999999999999.
    const parsed = match === null ? value : Number(`${match[1]}e-2`);
    return typeof parsed === 'number' && parsed >= 0 && parsed <= 1 ? parsed : undefined;
  },
);

/**
 * Returns a schema for a number or an ascending range such as `5-15`.
 *
 * @param schema JSON schema of a single number.
 * @param digits Regular expression for each end of a range.
 * @param isValid Reports whether a number is allowed.
 */
export function numberRange(
  title: string,
  schema: JsonSchema,
  digits: string,
  isValid: (value: number) => boolean,
): ScalarSchema<Range> {
  const pattern = `^${digits} ?- ?${digits}$`;
  return quantity(title, { anyOf: [schema, { type: 'string', pattern }] }, (value) => {
    const isRange = typeof value === 'string' && new RegExp(pattern).test(value);
    const [min, max] = (isRange ? value.split('-').map(Number) : [value, value]) as [number, number];
    return isValid(min) && isValid(max) && min <= max ? { min, max } : undefined;
  });
}

function isByteCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 1;
}

/** A positive size, rounded to whole bytes. A bare number is a number of bytes. */
export const bytes: ScalarSchema<number> = quantity(
  `a positive size in bytes or with a unit (${SIZE_UNITS.names}), for example 65536, 1 MB or 1.5 GiB`,
  {
    anyOf: [
      { type: 'integer', minimum: 1 },
      { type: 'string', pattern: quantityPattern(SIZE_UNITS) },
    ],
  },
  (value) => {
    const count = typeof value === 'string' ? Math.round(parseQuantity(value, SIZE_UNITS) ?? Number.NaN) : value;
    return isByteCount(count) ? count : undefined;
  },
);

const BARE_RANGE = String.raw`^\d+ ?- ?\d+$`;

/** An ascending, inclusive range of sizes. A single size is used for both ends. */
export const byteRange: ScalarSchema<Range> = quantity(
  `a size or an ascending range of sizes, given in bytes or with a unit (${SIZE_UNITS.names}), for example 40, 20-100 or 1-2 kB`,
  {
    anyOf: [
      ...(bytes.schema.anyOf as readonly object[]),
      { type: 'string', pattern: BARE_RANGE },
      { type: 'string', pattern: rangePattern(SIZE_UNITS) },
    ],
  },
  (value) => {
    const text = typeof value === 'string' ? value : '';
    const ends = parseRange(new RegExp(BARE_RANGE).test(text) ? `${text} B` : text, SIZE_UNITS);
    const [min, max] = ends?.map(Math.round) ?? [bytes.parse(value), bytes.parse(value)];
    return isByteCount(min) && isByteCount(max) && min <= max ? { min, max } : undefined;
  },
);
