// Handler types and error responses that the HTTP servers share. This file does not load the Connect library.

import type { IncomingMessage, ServerResponse } from 'node:http';

/** A function that handles an HTTP request. */
export type HttpHandler = (request: IncomingMessage, response: ServerResponse) => void | Promise<void>;

/**
 * A function that handles an API request. `signal` is aborted when the client disconnects or its credentials become
 * invalid. In the latter case, the abort reason is the ConnectError to send.
 */
export type CallHandler = (
  request: IncomingMessage,
  response: ServerResponse,
  signal: AbortSignal,
) => void | Promise<void>;

/** Returns the URL of a request without its query. */
export function pathOf({ url = '' }: IncomingMessage): string {
  return url.split('?', 1)[0] as string;
}

/** Connect error codes, keyed by the equivalent HTTP status. */
const CONNECT_CODES: Readonly<Record<number, string>> = {
  403: 'permission_denied',
  404: 'unimplemented',
  408: 'deadline_exceeded',
  429: 'resource_exhausted',
};

/**
 * Rejects a request with an explanation. Connect requests receive a Connect error, which clients can display. Other
 * requests receive plain text.
 */
export function rejectRequest(response: ServerResponse, status: number, reason: string): void {
  const type = response.req.headers['content-type'] ?? '';
  const error = { code: CONNECT_CODES[status] ?? 'invalid_argument', message: reason };
  if (type.startsWith('application/connect+'))
    response.writeHead(200, { 'content-type': type }).end(encodeEndOfStream(JSON.stringify({ error })));
  else if (/^application\/(json|proto)\b/.test(type))
    response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(error));
  else response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8' }).end(`${reason}\n`);
}

/** Encodes a Connect end-of-stream frame: a flags byte, a four-byte length and the JSON payload. */
function encodeEndOfStream(json: string): Buffer {
  const head = Buffer.from([2, 0, 0, 0, 0]);
  const body = Buffer.from(json);
  head.writeUInt32BE(body.length, 1);
  return Buffer.concat([head, body]);
}
