import { formatLogLine } from './log-line.js';
import { LOG_LEVELS, type LogFields, type LoggerOptions, type LogLevel, type LogSink } from './log-options.js';

/** A callback that receives a human-readable diagnostic message and its structured fields. */
export type DiagnosticReporter = (
  level: 'info' | 'warn' | 'error',
  message: string,
  fields?: Readonly<Record<string, string | number>>,
) => void;

/**
 * Logs a node's diagnostic messages. The protocol output that test harnesses match is produced by `LineFormatter`
 * instead.
 *
 * The winston library is loaded on first use because most nodes never log anything. Logging at a disabled level costs
 * only a level check.
 */
export class Logger {
  private readonly threshold: number;
  private sink: Promise<LogSink> | undefined;

  constructor(private readonly options: LoggerOptions) {
    this.threshold = LOG_LEVELS.indexOf(options.level);
  }

  /** Returns whether entries at this level are logged. Check this before building an expensive message. */
  isEnabled(level: LogLevel): boolean {
    return LOG_LEVELS.indexOf(level) <= this.threshold;
  }

  log(level: LogLevel, message: string, fields: LogFields = {}): void {
    if (!this.isEnabled(level)) return;
    this.sink ??= import('./winston-sink.js').then(({ winstonSink }) => winstonSink(this.options));
    void this.sink.then((write) => write(level, message, fields));
  }

  /** Writes an info line at once, whatever the level is. Most nodes log nothing else, and so never load winston. */
  announce(message: string, fields: LogFields = {}, suffix = ''): void {
    this.options.to.write(`${formatLogLine(this.options, 'info', message, fields)}${suffix}\n`);
    this.options.to.flush();
  }

  /** Resolves when all entries logged so far have been passed to the `LineWriter`. */
  async flush(): Promise<void> {
    await this.sink;
    await Promise.resolve();
  }
}
