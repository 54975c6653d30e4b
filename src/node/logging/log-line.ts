import { escapeName } from '../../text/escape.js';
import { formatJsonLine } from './json-line.js';
import type { LogFields, LoggerOptions, LogLevel } from './log-options.js';

/**
 * Formats a log entry as one line, without the line terminator. The pretty format is
 * `2026-11-02T10:11:12.131Z warn [alice] message (key=value)`.
 */
export function formatLogLine(
  { name, format }: Pick<LoggerOptions, 'name' | 'format'>,
  level: LogLevel,
  message: string,
  fields: LogFields,
): string {
  if (format === 'json') return formatJsonLine({ node: name, level, message }, fields);
  const pairs = Object.entries(fields).map(([key, value]) => `${key}=${escapeName(String(value))}`);
  const suffix = pairs.length > 0 ? ` (${pairs.join(' ')})` : '';
  return `${new Date().toISOString()} ${level} [${escapeName(name)}] ${message}${suffix}`.replace(/\r?\n/g, ' | ');
}
