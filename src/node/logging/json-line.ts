import type { LogLevel } from './log-options.js';

interface LogEntry {
  /** Name of the node that logs the entry. Undefined if the entry comes from the testbed server. */
  readonly node: string | undefined;
  readonly level: LogLevel;
  readonly message: string;
}

/**
 * Returns the fields that every JSON log line contains, so that a log collector can parse all of a container's output
 * with one schema.
 */
export function commonJsonLogFields({ node, level, message }: LogEntry): object {
  return { timestamp: new Date().toISOString(), level, node, message };
}

/** Formats a log entry and its additional fields as JSON, without a line terminator. */
export function formatJsonLine(entry: LogEntry, extraFields: object = {}): string {
  const fields = { ...commonJsonLogFields(entry), ...extraFields };
  return JSON.stringify(fields, (_key, value: unknown) => (typeof value === 'bigint' ? Number(value) : value));
}
