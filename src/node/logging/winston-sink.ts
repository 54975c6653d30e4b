import { Writable } from 'node:stream';
import winston from 'winston';
import { shownName } from '../../core/protocol/names.js';
import { formatJsonLine } from './json-line.js';
import type { LoggerOptions, LogLevel, LogSink } from './log-options.js';

/** Writes lines of one node's log by winston. */
export function winstonSink({ name, level, format, to }: LoggerOptions): LogSink {
  const stream = new Writable({
    decodeStrings: false,
    write(line: string, _encoding, done) {
      to.write(line);
      done();
    },
  });
  const logger = winston.createLogger({
    level,
    defaultMeta: { node: name },
    format: format === 'json' ? json() : winston.format.combine(winston.format.timestamp(), pretty()),
    transports: [new winston.transports.Stream({ stream, eol: '\n' })],
  });
  return (severity, message, facts) => void logger.log(severity, message, facts);
}

function json(): winston.Logform.Format {
  return winston.format.printf(({ level, node, message, ...facts }) =>
    formatJsonLine({ node: String(node), level: level as LogLevel, message: String(message) }, facts),
  );
}

/** `2026-11-02T10:11:12.131Z warn [alice] message (fact=value)`, on one line whatever it holds. */
function pretty(): winston.Logform.Format {
  return winston.format.printf(({ timestamp, level, node, message, ...facts }) => {
    const pairs = Object.entries(facts).map(([key, value]) => `${key}=${shownName(String(value))}`);
    const text = `${String(timestamp)} ${level} [${shownName(String(node))}] ${String(message)}${pairs.length > 0 ? ` (${pairs.join(' ')})` : ''}`;
    return text.replace(/\r?\n/g, ' | ');
  });
}
