import { Writable } from 'node:stream';
import winston from 'winston';
import { formatLogLine } from './log-line.js';
import type { LogFields, LoggerOptions, LogLevel, LogSink } from './log-options.js';

/** Creates a sink that writes a node's log entries through winston. */
export function winstonSink(options: LoggerOptions): LogSink {
  const stream = new Writable({
    decodeStrings: false,
    write(line: string, _encoding, done) {
      options.to.write(line);
      done();
    },
  });
  const logger = winston.createLogger({
    level: options.level,
    format: winston.format.printf(({ level: severity, message, ...fields }) =>
      formatLogLine(options, severity as LogLevel, String(message), fields as LogFields),
    ),
    transports: [new winston.transports.Stream({ stream, eol: '\n' })],
  });
  // With separate arguments, winston would drop the fields if the message contains a placeholder such as `%s`.
  return (severity, message, fields) => void logger.log({ ...fields, level: severity, message });
}
