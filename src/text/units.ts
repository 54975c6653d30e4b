// Units of time and size. Flags, settings, network files, grading files, traces and the web UI all use these tables, so
// a value that is valid in one place is valid in the others. Units are case-sensitive, because `Mb` is not `MB`.

const TIME_UNITS = { ns: 1e-6, us: 1e-3, ms: 1, s: 1_000, min: 60_000, h: 3_600_000, d: 86_400_000 };
const DECIMAL_UNITS = { kB: 1e3, MB: 1e6, GB: 1e9, TB: 1e12 };

/** Bytes per binary unit, in ascending order. Sizes are printed in these units. */
export const BINARY_UNITS = { KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30, TiB: 2 ** 40 };

/** The units of one kind of quantity. */
export interface Units {
  /** Number of base units (milliseconds or bytes) per unit, including alternative spellings. */
  readonly factors: ReadonlyMap<string, number>;
  /** Comma-separated list of the units for messages and docs, without alternative spellings. */
  readonly names: string;
}

function defineUnits(units: Record<string, number>, aliases: Record<string, number>): Units {
  return { factors: new Map(Object.entries({ ...units, ...aliases })), names: Object.keys(units).join(', ') };
}

/** Units of time, in milliseconds. The aliases for microseconds use the micro sign and the Greek letter mu. */
export const DURATION_UNITS = defineUnits(TIME_UNITS, {
  '\u00b5s': TIME_UNITS.us,
  '\u03bcs': TIME_UNITS.us,
  m: TIME_UNITS.min,
});

/** Units of size, in bytes. kB, MB, GB and TB are powers of 1,000. KiB, MiB, GiB and TiB are powers of 1,024. */
export const SIZE_UNITS = defineUnits({ B: 1, ...DECIMAL_UNITS, ...BINARY_UNITS }, { KB: DECIMAL_UNITS.kB });

const AMOUNT = String.raw`(\d+(?:\.\d+)?)`;

function unitPattern({ factors }: Units): string {
  return `(${[...factors.keys()].join('|')})`;
}

/** Returns a regular expression for a number with a unit, for example `1.5 s`. JSON schemas use it too. */
export function quantityPattern(units: Units): string {
  return `^${AMOUNT} ?${unitPattern(units)}$`;
}

/** Returns a regular expression for a range whose first unit is optional, for example `20-50 ms` or `500 ms-2 s`. */
export function rangePattern(units: Units): string {
  return `^${AMOUNT}(?: ?${unitPattern(units)})? ?- ?${AMOUNT} ?${unitPattern(units)}$`;
}

/**
 * Parses a non-negative number with a unit.
 *
 * @param defaultUnit Unit of a bare number. If omitted, a bare number is invalid.
 * @returns The value in milliseconds or bytes, not rounded, or undefined if the text is invalid.
 */
export function parseQuantity(text: string, units: Units, defaultUnit = ''): number | undefined {
  const match = new RegExp(quantityPattern(units)).exec(/\d$/.test(text) ? text + defaultUnit : text);
  return match === null ? undefined : toBaseUnit(match[1], match[2], units);
}

/** Parses a range such as `20-50 ms`. Returns both ends in the order written, or undefined if the text is invalid. */
export function parseRange(text: string, units: Units): [number, number] | undefined {
  const match = new RegExp(rangePattern(units)).exec(text);
  if (match === null) return undefined;
  return [toBaseUnit(match[1], match[2] ?? match[4], units), toBaseUnit(match[3], match[4], units)];
}

function toBaseUnit(amount: string | undefined, unit: string | undefined, { factors }: Units): number {
  return Number(amount) * (factors.get(unit as string) as number);
}
