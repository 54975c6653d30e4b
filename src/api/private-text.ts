// The check that the gRPC API and the embedded node share for private messages.

import { type Content, isPlainText } from '../core/protocol/content.js';
import { invalidRequest } from '../core/protocol/errors.js';

/** Returns the text of a private message. Throws INVALID_REQUEST if it has a topic or a binary payload. */
export function toPrivateText(content: Content): string {
  if (isPlainText(content)) return content.payload;
  throw invalidRequest(
    'a private message cannot have a topic or a binary payload; send plain text, or publish the message to all nodes',
  );
}
