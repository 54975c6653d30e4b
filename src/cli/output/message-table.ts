// The table that `peerster messages` prints. A log can be much larger than the memory, so the table is printed in
// batches. A column is as wide as its widest cell up to the end of the current batch.

import { MessageKind, type NodeMessage, SendStatus } from '../../gen/peerster/v1/node.js';
import { OriginFormatter, originOf } from '../../text/origin.js';
import { flushOutput, type Io } from '../io.js';
import { formatMessage, formatText } from './format-message.js';
import { formatTimeOfDay } from './format-values.js';
import { TableFormatter } from './table.js';

/** Limits on one batch. They keep its memory at a few megabytes, and most logs still fit in one batch. */
const MAX_BATCH_ROWS = 10_000;
const MAX_BATCH_PAYLOAD_BYTES = 4 * 1024 * 1024;

const STATUS_LABELS: Partial<Record<SendStatus, string>> = {
  [SendStatus.SEND_STATUS_PENDING]: 'pending',
  [SendStatus.SEND_STATUS_ACKNOWLEDGED]: 'acknowledged',
  [SendStatus.SEND_STATUS_GIVEN_UP]: 'given-up',
};

/**
 * Prints messages as a table. The TOPIC and STATUS columns each start with the first batch that has a value for them. The
 * headings are repeated only at those points.
 *
 * @param isPrivate Whether all messages are private. Those have a destination instead of an ID.
 * @param findEmptyHint Returns the line for standard error if there are no messages. Scripts then receive empty output.
 */
export async function printMessageTable(
  messages: AsyncIterable<NodeMessage>,
  isPrivate: boolean,
  findEmptyHint: () => Promise<string>,
  io: Pick<Io, 'out' | 'err' | 'onFlushed'>,
): Promise<void> {
  const origins = new OriginFormatter();
  let table: TableFormatter | undefined;
  let [hasTopics, hasStatuses, isTruncated] = [false, false, false];
  for await (const batch of toBatches(messages)) {
    if (batch[0]?.kind === MessageKind.MESSAGE_KIND_TRUNCATED) {
      io.out(formatMessage(batch.shift() as NodeMessage, origins));
      isTruncated = true;
    }
    if (batch.length === 0) continue;
    for (const message of batch) origins.add(originOf(message));
    if (!hasTopics && batch.some(({ topic }) => topic !== '')) [hasTopics, table] = [true, undefined];
    if (!hasStatuses && batch.some(({ sendStatus }) => sendStatus)) [hasStatuses, table] = [true, undefined];
    table ??= new TableFormatter([
      'OFFSET',
      'TIME',
      'ORIGIN',
      isPrivate ? 'TO' : 'ID',
      'FROM',
      ...(hasTopics ? ['TOPIC'] : []),
      ...(hasStatuses && !isPrivate ? ['TO'] : []),
      ...(hasStatuses ? ['STATUS'] : []),
      'TEXT',
    ]);
    const rows = batch.map((message) => [
      String(message.offset),
      formatTimeOfDay(message.acceptTime),
      origins.format(originOf(message)),
      isPrivate ? message.destination : String(message.id || '-'),
      message.receivedFrom || '-',
      ...(hasTopics ? [message.topic || '-'] : []),
      ...(hasStatuses && !isPrivate ? [message.destination || '-'] : []),
      ...(hasStatuses ? [STATUS_LABELS[message.sendStatus ?? SendStatus.SEND_STATUS_UNSPECIFIED] ?? '-'] : []),
      formatText(message),
    ]);
    io.out(table.format(rows));
    await flushOutput(io);
  }
  if (table === undefined) io.err(`${isTruncated ? 'no messages remain' : await findEmptyHint()}\n`);
}

async function* toBatches(messages: AsyncIterable<NodeMessage>): AsyncGenerator<NodeMessage[]> {
  let batch: NodeMessage[] = [];
  let payloadBytes = 0;
  for await (const message of messages) {
    batch.push(message);
    payloadBytes += (message.data ?? message.text).length;
    if (batch.length < MAX_BATCH_ROWS && payloadBytes < MAX_BATCH_PAYLOAD_BYTES) continue;
    yield batch;
    [batch, payloadBytes] = [[], 0];
  }
  yield batch;
}
