import { formatJsonLine } from '../../node/logging/json-line.js';
import type { LogLevel } from '../../node/logging/log-options.js';
import type { LineWriter } from '../../system/line-writer.js';

/**
 * Logs Node.js warnings and uncaught exceptions as JSON lines, replacing the default plain text output. An uncaught
 * exception still exits the process.
 */
export function logProcessErrorsAsJson(node: string | undefined, writer: LineWriter): void {
  const log = (level: LogLevel, { message, stack }: Error): void =>
    writer.write(`${formatJsonLine({ node, level, message }, { cause: stack })}\n`);
  process.removeAllListeners('warning').on('warning', (warning) => log('warn', warning));
  process.removeAllListeners('uncaughtException').on('uncaughtException', (exception) => {
    log('error', exception);
    void writer.close().then(() => process.exit(1));
    // If the line has been written, exit at once, so that no other callback runs after the uncaught exception.
    // Otherwise, the process exits when the pending write ends.
    if (writer.queuedLines === 0) process.exit(1);
  });
}
