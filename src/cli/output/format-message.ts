import { GapReason, MessageKind, type NodeMessage } from '../../gen/peerster/v1/node.js';
import { escapeName, escapeUnprintable } from '../../text/escape.js';
import { type OriginFormatter, originOf } from '../../text/origin.js';
import { formatPayload } from '../../text/payload.js';
import { formatTimeOfDay } from './format-values.js';

/** Formats a message as one line of text, and adds its origin to `origins`. */
export function formatMessage(message: NodeMessage, origins: OriginFormatter): string {
  origins.add(originOf(message));
  const { id, destination, node, topic } = message;
  // The node name is set when watching all nodes of a network.
  const where = node === '' ? '' : `${escapeName(node)}  `;
  if (message.kind === MessageKind.MESSAGE_KIND_RESET)
    return `${where}[reset: continuing in a different log; messages may be repeated or missing]\n`;
  if (message.kind === MessageKind.MESSAGE_KIND_TRUNCATED)
    return `${where}[truncated: retention has deleted older messages]\n`;
  const to = destination === '' ? '' : ` to ${escapeName(destination)}`;
  return `${escapeUnprintable(`${formatTimeOfDay(message.acceptTime)}  ${where}${escapeName(origins.format(originOf(message)))}${id === 0 ? '' : ` ${id}`}${to}${topic && ` on ${topic}`}: ${formatText(message)}`)}\n`;
}

/** Formats the payload of a message, or describes the gap that the entry stands for. */
export function formatText({ text, data, gap }: NodeMessage): string {
  if (gap === undefined) return formatPayload(data ?? text);
  const ids = gap.firstId === gap.lastId ? `ID ${gap.firstId}` : `IDs ${gap.firstId} to ${gap.lastId}`;
  const reason = gap.reason === GapReason.GAP_REASON_DAMAGED ? 'damaged on disk' : 'no longer available';
  return `[gap: skipped ${ids}, ${reason}]`;
}
