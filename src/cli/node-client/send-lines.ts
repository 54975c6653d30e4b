// `peerster send --lines -`, which publishes each line of standard input as a message.
//
// The command sends the complete lines that have arrived, and reads more input only after the node has responded. A
// slow pipe is therefore published line by line, a fast pipe in large batches, and memory use does not grow with the
// input.

import { PeersterError } from '../../../clients/typescript/src/errors.js';
import { LIMITS } from '../../core/protocol/limits.js';
import { BatchSendMessagesResponse } from '../../gen/peerster/v1/node.js';
import { ErrorWithHint } from '../../text/error-with-hint.js';
import { escapeName } from '../../text/escape.js';
import { formatCount } from '../../text/format.js';
import { type NodeClientFlags, withNodeConnection } from '../connection/node-connection.js';
import { openStandardInput, readLines } from '../input.js';
import { type Io } from '../io.js';
import { formatJsonMessage } from '../output/format-values.js';
import { toWaitOptions, withSendProgress } from './send-progress.js';

/** Size at which a batch is sent even if more lines are available. It is well below the size limit of a request. */
const MAX_BATCH_BYTES = 1_048_576;

/** Reasons of the errors after which the node has certainly not published the batch. */
const REJECTIONS = new Set([
  'INVALID_REQUEST',
  'INVALID_STATE',
  'TOO_FEW_PEERS',
  'REPLICAS_UNAVAILABLE',
  'IDS_EXHAUSTED',
  'BACKLOG_FULL',
  'DISK_FAILED',
  'UNSUPPORTED',
  'UNKNOWN_NETWORK',
  'UNKNOWN_NODE',
  'UNAUTHENTICATED',
  'MISSING_SCOPE',
]);

interface Batch {
  readonly texts: string[];
  /** Number of the input line that contains the last text, counting from 1. */
  lastLine: number;
}

/**
 * Publishes the non-empty lines of standard input in order. Prints a summary, or with --json the response to each
 * batch.
 *
 * @throws ErrorWithHint that reports how many lines were published, if the failure occurs after connecting.
 */
export async function sendLines(
  flags: NodeClientFlags & { readonly minReplicas?: number; readonly topic?: string },
  io: Io,
): Promise<void> {
  // Without this call, `send --lines --json - | head -1` would exit with status 0 when the pipe closes, although only
  // some of the lines were published.
  io.preserveExitStatus();
  let [published, lastLine] = [0, 0];
  const countAsPublished = (batch: Batch): void => {
    published += batch.texts.length;
    lastLine = batch.lastLine;
  };
  let last: BatchSendMessagesResponse | undefined;
  /** The batch whose call failed with an unknown outcome. */
  let unconfirmed: Batch | undefined;
  let isConnected = false;
  try {
    await withNodeConnection(flags, async (node) => {
      // Report a wrong address now, because the first line may not arrive for a long time.
      await node.info();
      isConnected = true;
      for await (const batch of readBatches(openStandardInput(io, 'one message per line'))) {
        const call = node.sendBatch(batch.texts, { ...toWaitOptions(flags.minReplicas), topic: flags.topic });
        last = await withSendProgress(call, node, { ...flags, publishedLines: published }, io).catch(
          (error: unknown) => {
            if (error instanceof PeersterError && error.reason === 'MESSAGE_DISCARDED') countAsPublished(batch);
            else if (!(error instanceof PeersterError && REJECTIONS.has(error.reason))) unconfirmed = batch;
            throw error;
          },
        );
        countAsPublished(batch);
        if (flags.json) io.out(formatJsonMessage(BatchSendMessagesResponse, last));
      }
    });
  } catch (error) {
    if (!isConnected) throw error;
    const rest =
      unconfirmed === undefined
        ? `To continue, send the input from line ${lastLine + 1}.`
        : `The input from line ${lastLine + 1} to line ${unconfirmed.lastLine} may also have been published; check with "peerster messages".`;
    // Remove the advice to retry with a request ID, which --lines does not support.
    const message = (error as Error).message.replace(/; [^;]*--request-id.*/, '');
    throw new ErrorWithHint(message, `Published ${formatCount(published, 'line')}. ${rest}`);
  }
  if (flags.json) return;
  const origin = last === undefined ? '' : ` from ${escapeName(last.origin)}`;
  io.out(`published ${formatCount(published, 'line')}${origin}${last?.lastId ? `, up to rumor ${last.lastId}` : ''}\n`);
}

/**
 * Groups the non-empty lines of the input into batches, without waiting for more input to fill a batch. If a line is
 * too long, yields the lines before it and then throws.
 */
async function* readBatches(input: AsyncIterable<Uint8Array>): AsyncGenerator<Batch, void> {
  let number = 0;
  for await (const lines of readLines(input, LIMITS.messageBytes)) {
    let batch: Batch = { texts: [], lastLine: 0 };
    let batchBytes = 0;
    for (const line of lines) {
      number++;
      const bytes = Buffer.byteLength(line);
      if (bytes === 0) continue;
      const isTooLong = bytes > LIMITS.messageBytes;
      if (isTooLong || batch.texts.length === LIMITS.sendBatchMessages || batchBytes >= MAX_BATCH_BYTES) {
        if (batch.texts.length > 0) yield batch;
        [batch, batchBytes] = [{ texts: [], lastLine: 0 }, 0];
      }
      if (isTooLong)
        throw new Error(`line ${number} is too long (limit: ${LIMITS.messageBytes} bytes); shorten or split it`);
      batch.texts.push(line);
      batch.lastLine = number;
      batchBytes += bytes;
    }
    if (batch.texts.length > 0) yield batch;
  }
}
