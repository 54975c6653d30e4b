import type { LogLevel } from './log-options.js';

interface LineSubject {
  /** Name of the node that logs the entry. Undefined if the entry comes from the testbed server. */
  readonly node: string | undefined;
  readonly level: LogLevel;
  readonly message: string;
}

/**
 * Returns the fields that every JSON line contains, so that all output of a container can be parsed in the same way.
 */
export function lineFields({ node, level, message }: LineSubject): object {
  return { timestamp: new Date().toISOString(), level, node, message };
}

/** Formats a log entry and its additional fields as JSON, without a line terminator. */
export function formatJsonLine(subject: LineSubject, facts: object = {}): string {
  const fields = { ...lineFields(subject), ...facts };
  return JSON.stringify(fields, (_key, value: unknown) => (typeof value === 'bigint' ? Number(value) : value));
}
