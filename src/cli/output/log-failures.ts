import { formatJsonLine } from '../../node/logging/json-line.js';
import type { LineWriter } from '../../node/logging/line-writer.js';
import type { LogLevel } from '../../node/logging/log-options.js';

/** Writes warnings of Node.js, and an error that ends the process, as lines of JSON: Node.js itself would print them as text. */
export function logFailures(node: string | undefined, writer: LineWriter): void {
  const log = (level: LogLevel, { message, stack }: Error): void =>
    writer.write(`${formatJsonLine({ node, level, message }, { cause: stack })}\n`);
  process.removeAllListeners('warning').on('warning', (warning) => log('warn', warning));
  process.removeAllListeners('uncaughtException').on('uncaughtException', (error) => {
    log('error', error);
    writer.close();
    process.exit(1);
  });
}
