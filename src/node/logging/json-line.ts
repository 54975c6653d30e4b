import type { LogLevel } from './log-options.js';

interface LineSubject {
  /** The name of the node that reports something; undefined for a server of networks. */
  readonly node: string | undefined;
  readonly level: LogLevel;
  readonly message: string;
}

/** The fields that each line in JSON has, whatever it reports, so that all lines of a container can be read alike. */
export function lineFields({ node, level, message }: LineSubject): object {
  return { timestamp: new Date().toISOString(), level, node, message };
}

/** A line of a log in JSON, without its end. `facts`: what else there is to say. */
export function formatJsonLine(subject: LineSubject, facts: object = {}): string {
  const fields = { ...lineFields(subject), ...facts };
  return JSON.stringify(fields, (_key, value: unknown) => (typeof value === 'bigint' ? Number(value) : value));
}
