import { LOG_LEVELS, type LogFacts, type LoggerOptions, type LogLevel, type LogSink } from './log-options.js';

/** Reports something to people: one line and its facts. */
export type DiagnosticReporter = (
  level: 'info' | 'warn',
  message: string,
  facts?: Readonly<Record<string, string | number>>,
) => void;

/**
 * A node's diagnostics for people: never the lines that harnesses grep (`LineFormatter`). winston is loaded when the first line is due,
 * because most nodes never write one; a level that is off costs one comparison.
 */
export class Logger {
  private readonly threshold: number;
  private sink: Promise<LogSink> | undefined;

  constructor(private readonly options: LoggerOptions) {
    this.threshold = LOG_LEVELS.indexOf(options.level);
  }

  /** To be checked before an expensive message is built. */
  isEnabled(level: LogLevel): boolean {
    return LOG_LEVELS.indexOf(level) <= this.threshold;
  }

  log(level: LogLevel, message: string, facts: LogFacts = {}): void {
    if (!this.isEnabled(level)) return;
    this.sink ??= import('./winston-sink.js').then(({ winstonSink }) => winstonSink(this.options));
    void this.sink.then((write) => write(level, message, facts));
  }

  /** Resolves once everything logged so far has been handed to the writer. */
  async flush(): Promise<void> {
    await this.sink;
    await Promise.resolve();
  }
}
