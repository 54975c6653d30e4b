import { exactMs } from '../../links/link-rule.js';
import { quantity, type ScalarShape } from './scalars.js';
import type { JsonSchema } from './shape.js';

const UNITS: Readonly<Record<string, number>> = { ms: 1, s: 1_000, min: 60_000, h: 3_600_000 };
const DURATION = String.raw`(\d+(?:\.\d+)?) ?(ms|s|min|h)`;
const RANGE = String.raw`(\d+(?:\.\d+)?)(?: ?(ms|s|min|h))? ?- ?${DURATION}`;

type Range = { readonly min: number; readonly max: number };

/** ms, rounded by `round`. 0 needs no unit. */
function durationIn(round: (exact: number) => number): ScalarShape<number> {
  return quantity(
    'a duration with its unit, as 20 ms, 1.5 s or 2 min',
    { anyOf: [{ type: 'string', pattern: `^${DURATION}$` }, { const: 0 }] },
    (value) => {
      if (value === 0) return 0;
      const match = typeof value === 'string' ? new RegExp(`^${DURATION}$`).exec(value) : null;
      return match === null ? undefined : round(toMs(match[1], match[2]));
    },
  );
}

/** The shorter first. One duration is both ends. */
function rangeIn(round: (exact: number) => number): ScalarShape<Range> {
  const one = durationIn(round);
  return quantity(
    'a duration or a range of them with its unit, the shorter first, as 20 ms or 20-50 ms; the units are ms, s, min and h',
    { anyOf: [...(one.schema.anyOf as readonly object[]), { type: 'string', pattern: `^${RANGE}$` }] },
    (value) => {
      const match = typeof value === 'string' ? new RegExp(`^${RANGE}$`).exec(value) : null;
      const [min, max] =
        match === null
          ? [one.parse(value), one.parse(value)]
          : [round(toMs(match[1], match[2] ?? match[4])), round(toMs(match[3], match[4]))];
      return min !== undefined && max !== undefined && min <= max ? { min, max } : undefined;
    },
  );
}

/** Whole ms. */
export const duration = durationIn(wholeMs);
export const durationRange = rangeIn(wholeMs);
/** Of links: ms, exact to a µs. */
export const linkTime = durationIn(exactMs);
export const linkTimeRange = rangeIn(exactMs);

function toMs(amount: string | undefined, unit: string | undefined): number {
  return Number(amount) * (UNITS[unit as string] as number);
}

/** The nearest whole ms, as networks count them. What takes time at all takes 1 at least. */
export function wholeMs(exact: number): number {
  return exact > 0 ? Math.max(1, Math.round(exact)) : 0;
}

/** 0 to 1. */
export const fraction: ScalarShape<number> = quantity(
  'a share, as 0.2 or 20%, from 0 to 1',
  {
    anyOf: [
      { type: 'number', minimum: 0, maximum: 1 },
      { type: 'string', pattern: String.raw`^(100(\.0+)?|\d{1,2}(\.\d+)?) ?%$` },
    ],
  },
  (value) => {
    const match = typeof value === 'string' ? /^(\d+(?:\.\d+)?) ?%$/.exec(value) : null;
    const share = match === null ? value : Number(match[1]) / 100;
    return typeof share === 'number' && share >= 0 && share <= 1 ? share : undefined;
  },
);

/** A number or a range of them, the lesser first: both ends have these `digits`, as a pattern, and are valid. `schema`: of one number. */
export function numberRange(
  title: string,
  schema: JsonSchema,
  digits: string,
  isValid: (value: number) => boolean,
): ScalarShape<Range> {
  const pattern = `^${digits} ?- ?${digits}$`;
  return quantity(title, { anyOf: [schema, { type: 'string', pattern }] }, (value) => {
    const isRange = typeof value === 'string' && new RegExp(pattern).test(value);
    const [min, max] = (isRange ? value.split('-').map(Number) : [value, value]) as [number, number];
    return isValid(min) && isValid(max) && min <= max ? { min, max } : undefined;
  });
}

/** Bytes, both ends included, as 40 or 20-100. */
export const byteRange = numberRange(
  'bytes or a range of them, the fewer first, as 40 or 20-100',
  { type: 'integer', minimum: 1 },
  String.raw`\d+`,
  (value) => Number.isSafeInteger(value) && value >= 1,
);

export const BYTES: Readonly<Record<string, number>> = { KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30 };

/** Whole bytes, with a unit or without. */
export const bytes: ScalarShape<number> = quantity(
  'a number of bytes from 1 on, as 65536, 64 KiB, 200 MiB or 1.5 GiB',
  {
    anyOf: [
      { type: 'integer', minimum: 1 },
      { type: 'string', pattern: String.raw`^\d+(\.\d+)? ?(KiB|MiB|GiB)$` },
    ],
  },
  (value) => {
    const match = typeof value === 'string' ? /^(\d+(?:\.\d+)?) ?(KiB|MiB|GiB)$/.exec(value) : null;
    const count = match === null ? value : Math.round(Number(match[1]) * (BYTES[match[2] as string] as number));
    return Number.isSafeInteger(count) && (count as number) >= 1 ? (count as number) : undefined;
  },
);
