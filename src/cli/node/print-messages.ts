// The default output of `peerster node` on a terminal: one line per message, in the format of `peerster watch`.

import { toMessage } from '../../api/messages/log-messages.js';
import type { ReadonlyNodeControl } from '../../node/control/node-control.js';
import { scanLog } from '../../node/log-reader.js';
import type { LineWriter } from '../../system/line-writer.js';
import { OriginFormatter } from '../../text/origin.js';
import { formatMessage } from '../output/format-message.js';

const ALL_ENTRIES = { filter: {}, messages: Number.POSITIVE_INFINITY, bytes: Number.POSITIVE_INFINITY };

/**
 * Prints the entries of a node's log from the position `start` on. Unlike the protocol events, the log has each message
 * exactly once, and in order.
 */
export function printMessages(node: ReadonlyNodeControl, start: number, writer: LineWriter): void {
  const log = node.query((core) => core.log);
  const origins = new OriginFormatter();
  const wallTime = (at: number): number => node.wallTime(at);
  let position = start;
  const print = (): void => {
    for (let isDone = false; !isDone;) {
      const page = scanLog(log, Math.max(position, log.oldest), ALL_ENTRIES);
      for (const entry of page.found) writer.write(formatMessage(toMessage(entry, wallTime, ''), origins));
      position = page.position;
      isDone = page.isBlocked || !page.hasMore;
    }
  };
  node.onChange(print);
  print();
}
