// Reads and validates the messages of SendMessage and BatchSendMessages requests.

import type { Node } from '../../core/node.js';
import { type Content, createBinaryContents, createContent, pickAttributes } from '../../core/protocol/content.js';
import { invalidRequest, limitError, PeersterError } from '../../core/protocol/errors.js';
import { LIMITS } from '../../core/protocol/limits.js';
import {
  checkPlainText,
  validateAttributes,
  validatePayload,
  validatePrivateContent,
} from '../../core/protocol/validation.js';
import type { BatchSendMessagesRequest, SendMessageRequest } from '../../gen/peerster/v1/node.js';

/** The messages of one request. If `destination` is set, `messages` contains exactly one private message. */
export interface PublishRequest extends Pick<BatchSendMessagesRequest, 'requestId' | 'minReplicas' | 'timeout'> {
  /** At least one message. All messages have the same topic and payload type. */
  readonly messages: readonly Content[];
  readonly destination: string;
}

/**
 * Returns the message of a SendMessage request. Throws INVALID_REQUEST if its fields are invalid or contradict each
 * other, INVALID_STATE if the node's mode does not support them, and INVALID_TEXT or TEXT_TOO_LONG for an invalid
 * payload.
 */
export function readContent(request: SendMessageRequest, supportsTopics: boolean): Content {
  const { text, data, destination } = request;
  const content = createContent(
    data === undefined || (text !== '' && data.length === 0) ? text : data,
    pickAttributes(request),
  );
  if (!supportsTopics) checkPlainText(content);
  validateAttributes(content);
  if (text !== '' && content.payload !== text)
    throw invalidRequest('text and data are mutually exclusive; set only one of them');
  if (destination === '') validatePayload(content);
  else validatePrivateContent(content);
  return content;
}

/** Returns the messages of a batch. Throws like `readContent`, also if the batch is empty or too large. */
export function readBatch(request: BatchSendMessagesRequest, supportsTopics: boolean): readonly Content[] {
  const { texts, data } = request;
  const payloads = data.length > 0 ? data : texts;
  if (payloads.length === 0) throw invalidRequest('the batch is empty; texts must contain at least one message');
  if (payloads.length > LIMITS.sendBatchMessages)
    throw limitError(
      'INVALID_REQUEST',
      'sendBatchMessages',
      `the batch has ${payloads.length} messages (limit: ${LIMITS.sendBatchMessages}); split it into smaller batches`,
    );
  const attributes = pickAttributes(request);
  const messages =
    data.length > 0 ? createBinaryContents(data, attributes) : texts.map((text) => createContent(text, attributes));
  if (!supportsTopics) checkPlainText(messages[0] as Content);
  validateAttributes(messages[0] as Content);
  if (texts.length > 0 && data.length > 0)
    throw invalidRequest('texts and data are mutually exclusive; send text and binary messages in separate batches');
  for (const [index, content] of messages.entries()) {
    try {
      validatePayload(content);
    } catch (error) {
      throw withIndex(error as PeersterError, messages, index);
    }
  }
  return messages;
}

/** Throws IDS_EXHAUSTED if the node has too few rumor IDs left. The core checks a single message itself. */
export function checkRemainingIds(node: Node, messages: readonly Content[]): void {
  const count = messages.length;
  if (count === 1) return;
  const remaining = Math.max(0, LIMITS.maxRumorId + 1 - node.nextId(node.origin));
  if (count <= remaining) return;
  const message = `origin "${node.name}" would run out of rumor IDs; restart the node with a different name`;
  throw withIndex(limitError('IDS_EXHAUSTED', 'maxRumorId', message), messages, remaining);
}

/** Returns a copy of an error that names the offending message of a batch. */
function withIndex(
  { code, message, metadata, limitName }: PeersterError,
  messages: readonly Content[],
  index: number,
): PeersterError {
  const field = typeof messages[index]?.payload === 'string' ? 'texts' : 'data';
  const error = new PeersterError(code, `${field}[${index}]: ${message}`, { ...metadata, index: String(index) });
  return Object.assign(error, { limitName });
}
