// Formats numbers, sizes and percentages for the command line, reports and the web UI.
import { BINARY_UNITS } from './units.js';

/** Formats a size in the largest binary unit that fits, for example `3.5 MiB` or `512 bytes`. */
export function formatBytes(bytes: number): string {
  let text = Math.round(bytes) === 1 ? '1 byte' : `${Math.round(bytes)} bytes`;
  for (const [unit, size] of Object.entries(BINARY_UNITS))
    if (bytes >= size) text = `${(bytes / size).toFixed(1)} ${unit}`;
  return text;
}

/**
 * Formats a fraction from 0 to 1 as a percentage with up to two decimals, for example `99.95%`.
 *
 * The value is rounded down, so `100%` always means all. Values below 0.1% keep two significant digits, so `0%` always
 * means none.
 */
export function formatPercent(fraction: number): string {
  if (fraction < 0.001) return `${Number((fraction * 100).toPrecision(2))}%`;
  // toPrecision removes floating-point error first: 0.57 * 10,000 is 5,699.999999999999.
  return `${Math.floor(Number((fraction * 10_000).toPrecision(12))) / 100}%`;
}

/**
 * Formats a number with three significant digits. Numbers of 100 or more are rounded to integers, and numbers below
 * 0.0001 use scientific notation.
 */
export function formatNumber(value: number): string {
  if (!Number.isFinite(value)) return '–';
  // Insert the thousands separators by hand, because toLocaleString is about 100 times slower.
  if (Math.abs(value) >= 100) return String(Math.round(value)).replace(/\B(?=(\d{3})+$)/g, ',');
  const short = Number(value.toPrecision(3));
  return short !== 0 && Math.abs(short) < 1e-4 ? short.toExponential() : String(short);
}

/** Formats a measured time given in milliseconds, for example `1,240 ms`, `14 min 23 s` or `2 h 5 min`. */
export function formatElapsed(ms: number): string {
  if (Math.round(ms) < 60_000) return `${formatNumber(ms)} ms`;
  const seconds = Math.round(ms / 1_000);
  if (seconds < 3_600) return `${Math.floor(seconds / 60)} min ${seconds % 60} s`;
  const minutes = Math.round(ms / 60_000);
  return `${formatNumber(Math.floor(minutes / 60))} h ${minutes % 60} min`;
}

/** Formats a count with its noun, for example `1 link` or `12,345 links`. */
export function formatCount(number: number, noun: string, plural = `${noun}s`): string {
  return `${formatNumber(number)} ${number === 1 ? noun : plural}`;
}

/** Cuts a text after `maxLength` UTF-16 code units, and appends an ellipsis if anything was removed. */
export function ellipsize(text: string, maxLength: number): string {
  return text.length > maxLength ? `${text.slice(0, maxLength)}…` : text;
}

/** Puts a user's input in double quotes for an error message. Long input is shortened. */
export function quoteInput(text: string): string {
  return `"${ellipsize(text, 100)}"`;
}
