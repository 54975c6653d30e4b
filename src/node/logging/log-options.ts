import type { LineWriter } from '../../system/line-writer.js';

export const LOG_LEVELS = ['error', 'warn', 'info', 'debug'] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];
export const LOG_FORMATS = ['pretty', 'json'] as const;
export type LogFormat = (typeof LOG_FORMATS)[number];
export type LogFields = Readonly<Record<string, string | number | boolean | undefined>>;

export interface LoggerOptions {
  /** Name of the node, which appears in every log line. */
  readonly name: string;
  readonly level: LogLevel;
  readonly format: LogFormat;
  readonly to: LineWriter;
}

/** A function that writes one log entry. */
export type LogSink = (level: LogLevel, message: string, fields: LogFields) => void;
