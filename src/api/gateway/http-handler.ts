import type { IncomingMessage, ServerResponse } from 'node:http';

/** Answers a request. */
export type HttpHandler = (request: IncomingMessage, response: ServerResponse) => void | Promise<void>;

/**
 * Answers a request for the API. `signal`: aborted when the caller is gone, or may not make the call any more: then its reason is the ConnectError to end
 * with.
 */
export type CallHandler = (
  request: IncomingMessage,
  response: ServerResponse,
  signal: AbortSignal,
) => void | Promise<void>;

/** Errors of the Connect protocol by the HTTP status that means the same. */
const CODES: Readonly<Record<number, string>> = {
  403: 'permission_denied',
  404: 'unimplemented',
  408: 'deadline_exceeded',
};

/** Answers a request that is none for this server with a line that says what to do; a call of the Connect protocol with an error of that, which its client shows. */
export function refuse(response: ServerResponse, status: number, reason: string): void {
  const type = response.req.headers['content-type'] ?? '';
  const error = { code: CODES[status] ?? 'invalid_argument', message: reason };
  if (type.startsWith('application/connect+'))
    response.writeHead(200, { 'content-type': type }).end(lastMessage(JSON.stringify({ error })));
  else if (/^application\/(json|proto)\b/.test(type))
    response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(error));
  else response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8' }).end(`${reason}\n`);
}

/** The end of a stream: a flag, the length in four bytes, and JSON. */
function lastMessage(json: string): Buffer {
  const head = Buffer.from([2, 0, 0, 0, 0]);
  const body = Buffer.from(json);
  head.writeUInt32BE(body.length, 1);
  return Buffer.concat([head, body]);
}
