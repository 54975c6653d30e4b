// The parsers for the values that several commands take: numbers, fractions, durations and hosts.

import { InvalidArgumentError } from 'commander';
import { parseText } from '../../testbed/network-file/schema/scalars.js';
import { duration, fraction, linkDelayRange } from '../../testbed/network-file/schema/units.js';
import type { DelayRange } from '../../testbed/scenario/faults/fault.js';
import { DURATION_UNITS, parseQuantity } from '../../text/units.js';
import { UsageError } from '../io.js';

/** Returns a value parser that accepts a non-negative integer between `min` and `max`, inclusive. */
export function integerParser(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (/^\d+$/.test(text) && value >= min && value <= max) return value;
    throw new InvalidArgumentError(`must be an integer between ${min} and ${max}`);
  };
}

/** Returns a value parser that accepts an integer between 0 and `max`, or an empty value, which it returns unchanged. */
export function optionalIntegerParser(max: number): (text: string) => number | '' {
  return (text) => (text === '' ? '' : integerParser(0, max)(text));
}

/** Parses a decimal number, which may be negative or have an exponent. Throws a usage error that names `label`. */
export function readNumber(text: string, label: string): number {
  if (/^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i.test(text)) return Number(text);
  throw new UsageError(`invalid ${label} value "${text}": must be a number, for example 100 or 2.5`);
}

/** Parses a fraction between 0 and 1, written as a decimal or a percentage. */
export function parseFraction(text: string): number {
  const value = parseText(fraction, text);
  if (value === undefined) throw new InvalidArgumentError('must be a fraction between 0 and 1, for example 0.2 or 20%');
  return value;
}

/** Parses a delay or a range of delays. The unit defaults to milliseconds. */
export function parseDelayRange(text: string): DelayRange {
  const range = linkDelayRange.parse(/\d$/.test(text) ? `${text} ms` : text);
  if (range === undefined)
    throw new InvalidArgumentError('must be a delay or an ascending range in milliseconds, for example 50 or 100-300');
  return range;
}

/** Parses a time limit of up to one day and returns it in seconds. A bare number is a number of seconds. */
export function parseTimeLimit(text: string): number {
  const ms = parseQuantity(text, DURATION_UNITS, 's');
  if (ms !== undefined && ms > 0 && ms <= 86_400_000) return ms / 1_000;
  throw new InvalidArgumentError('must be greater than 0 and at most one day, for example 30 (seconds) or 2min');
}

/**
 * Parses a duration with a unit, such as 500ms or 2s, and returns it in milliseconds.
 *
 * @param label Name of the option or argument, for the error message.
 * @throws UsageError if the duration is invalid.
 */
export function parseDurationMs(text: string, label: string): number {
  const ms = parseText(duration, text);
  if (ms === undefined) throw new UsageError(`invalid ${label} value "${text}": must be ${duration.title}`);
  return ms;
}

/** Returns a value parser for a host name or IP address whose port is set by the option `portFlag`. */
export function hostParser(portFlag: string): (text: string) => string {
  return (text) => {
    const port = /^(?:\w+:\/\/)?(?:\[.*\]:|[^:]*:)?(\d+)\/?$/.exec(text)?.[1];
    if (port === undefined && !text.includes('/')) return text;
    throw new InvalidArgumentError(
      `must be only a host name or IP address; set the port with ${portFlag}=${port ?? 'PORT'}`,
    );
  };
}
