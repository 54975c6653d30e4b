// The HTTP API through which the tests and the web GUI of the EPFL course control a node since 2021.
//
// Status 200 means success, and status 400 carries an error message. The course's tests abort on any other status. The
// API has no authentication, so the port must be reachable only from the local machine.
//
// Users open the course's page from a file, so its requests have the origin `null`. Any website can send that origin
// from a sandboxed frame. Such a page must therefore put a secret before the path, which the course's page accepts as
// part of the node's address.
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { pipeline } from 'node:stream/promises';
import { WebOriginPolicy } from '../../api/gateway/origin-policy.js';
import { invalidRequest, PeersterError } from '../../core/protocol/errors.js';
import { MAX_TIMER_DELAY_MS } from '../../system/system-clock.js';
import { DURATION_UNITS } from '../../text/units.js';
import type { JsonMessage } from '../../wire/json-packets.js';
import type { Course2021Node } from './course-2021-node.js';
import { BoundedList, formatJson, parseJson } from './json-socket.js';
import { COURSE_LIMITS } from './limits.js';

/**
 * Handles one HTTP request. A string or byte array result is sent unchanged, undefined is sent as an empty body, and
 * any other value is sent as JSON.
 */
type Handler = (node: Course2021Node, query: URLSearchParams, body: Buffer) => unknown;

/** The handlers for one URL path. `example` is a valid POST body, which is shown in error messages. */
interface Endpoint {
  readonly GET?: Handler;
  readonly POST?: Handler;
  readonly example?: string;
}

/**
 * Creates an endpoint that accepts a JSON body by POST. The body must contain every field of `example`, except the
 * fields listed in `optional`.
 */
function jsonEndpoint<const T extends object>(
  example: T,
  handle: (node: Course2021Node, body: T) => unknown,
  optional: readonly string[] = [],
): Endpoint {
  const post: Handler = (node, _query, bytes) => {
    const body = parseJson(bytes.toString()) as T;
    const missing = Object.keys(example).find(
      (field) => body[field as keyof T] === undefined && !optional.includes(field),
    );
    if (missing !== undefined)
      throw invalidRequest(`missing field ${missing} in the request body; example: ${JSON.stringify(example)}`);
    return handle(node, body);
  };
  return { example: JSON.stringify(example), POST: post };
}

const EXAMPLE_CHAT: JsonMessage = { Type: 'chat', Payload: { Message: 'hi' } };

const ENDPOINTS: Readonly<Record<string, Endpoint>> = {
  '/messaging/peers': jsonEndpoint(['127.0.0.1:4002'], (node, peers) => node.addPeers(peers), ['0']),
  '/messaging/routing': {
    ...jsonEndpoint({ Origin: '127.0.0.1:4003', RelayAddr: '127.0.0.1:4002' }, (node, { Origin, RelayAddr }) =>
      node.setRoute(Origin, RelayAddr),
    ),
    GET: ({ routes, address }, query) =>
      query.get('graphviz') === 'on' ? toDot(routes, address) : Object.fromEntries(routes),
  },
  '/messaging/unicast': jsonEndpoint({ Dest: '127.0.0.1:4003', Msg: EXAMPLE_CHAT }, (node, { Dest, Msg }) =>
    node.unicast(Dest, Msg),
  ),
  '/messaging/broadcast': jsonEndpoint(EXAMPLE_CHAT, (node, message) => node.broadcast(message), ['Type', 'Payload']),
  '/socket/ins': { GET: ({ socket }) => socket.received },
  '/socket/outs': { GET: ({ socket }) => socket.sent },
  '/socket/address': { GET: ({ address }) => address },
  '/registry/pktnotify': {}, // Handled separately by `streamPackets`.
  '/registry/messages': { GET: ({ processed }) => processed },
  '/service/stop': { POST: (node) => node.close() },
  '/datasharing/upload': { POST: ({ files }, _query, body) => files.upload(body) },
  '/datasharing/download': { GET: ({ files }, query) => files.download(query.get('key') ?? '') },
  '/datasharing/naming': {
    ...jsonEndpoint(['notes.txt', '9f86...'], ({ files }, [name, metahash]) => files.tag(name, metahash)),
    GET: ({ files }, query) => files.resolve(query.get('name') ?? ''),
  },
  '/datasharing/catalog': {
    ...jsonEndpoint(['9f86...', '127.0.0.1:4002'], ({ files }, [key, node]) => files.addToCatalog(key, node)),
    GET: ({ files }) =>
      Object.fromEntries(
        [...files.catalog].map(([key, nodes]) => [key, Object.fromEntries([...nodes].map((node) => [node, {}]))]),
      ),
  },
  '/datasharing/searchAll': jsonEndpoint(
    { Pattern: '^n', Budget: 3, Timeout: '2s' },
    ({ files }, { Pattern, Budget, Timeout }) => files.searchAll(Pattern, Budget, parseGoDuration(Timeout)),
  ),
  '/datasharing/searchFirst': jsonEndpoint(
    { Pattern: '^n', Initial: 1, Factor: 2, Retry: 4, Timeout: '2s' },
    ({ files }, { Pattern, Timeout, ...budgets }) => files.searchFirst(Pattern, budgets, parseGoDuration(Timeout)),
  ),
};

/**
 * Creates the HTTP server for a node. The caller must start listening. The server keeps running after the node stops,
 * because the course's tests read the packet lists afterward.
 *
 * @param secret First component of the paths that any web page may request.
 */
export function createHttpProxy(node: Course2021Node, secret: string): Server {
  const server = createServer((request, response) => {
    const { url = '/', method, headers } = request;
    const hasSecret = url.startsWith(`/${secret}/`);
    const isAllowed = hasSecret || isLocalCaller(request);
    // The course's page can display the refusal only if its preflight request succeeds.
    if (isAllowed || headers.origin === 'null')
      response.setHeader('Access-Control-Allow-Origin', '*').setHeader('Access-Control-Allow-Headers', '*');
    if (method === 'OPTIONS') return void response.end();
    if (!isAllowed) return void response.writeHead(403).end(REFUSAL);
    if (hasSecret) request.url = url.slice(secret.length + 1);
    handleRequest(node, request, response).catch(() => response.destroy()); // The client has disconnected.
  });
  server.maxConnections = COURSE_LIMITS.httpConnections;
  return server.on('drop', () =>
    node.limits.reached('httpConnections', 'too many HTTP connections; refused a connection'),
  );
}

const REFUSAL =
  "this caller is not allowed; use the address for the course's web page that the node printed at startup";
const LOCAL_PAGE = /^https?:\/\/(localhost|127(\.\d+){3}|\[::1\])(:\d+)?$/;
const POLICY = new WebOriginPolicy([], true);

/** Returns whether a request comes from a program other than a browser, or from a page that this machine serves. */
function isLocalCaller(request: IncomingMessage): boolean {
  const isLocalPage = LOCAL_PAGE.test(request.headers.origin ?? '');
  return POLICY.checkHost(request) === undefined && (isLocalPage || POLICY.checkOrigin(request) === undefined);
}

async function handleRequest(node: Course2021Node, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { pathname, searchParams } = new URL(request.url ?? '/', 'http://node');
  const methods = ENDPOINTS[pathname];
  const method = methods?.[request.method as 'GET' | 'POST'];
  if (pathname === '/registry/pktnotify' && request.method === 'GET') return streamPackets(node, request, response);
  if (method === undefined) return void response.writeHead(methods === undefined ? 502 : 405).end();
  const limit = pathname === '/datasharing/upload' ? 'uploadBytes' : 'requestBytes';
  const body = await readBody(request, COURSE_LIMITS[limit]);
  if (body === undefined) {
    node.limits.reached(limit, `refused an oversized request for ${pathname}`);
    return void response.writeHead(400).end(`request body too large: must be at most ${COURSE_LIMITS[limit]} bytes`);
  }
  try {
    const result = await method(node, searchParams, body);
    if (result === undefined || typeof result === 'string' || result instanceof Uint8Array) response.end(result);
    else if (result instanceof BoundedList)
      // The pipeline fails only if the client disconnects.
      await pipeline(formatList([...result]), response.setHeader('Content-Type', 'application/json')).catch(() => {});
    else response.setHeader('Content-Type', 'application/json').end(formatJson(result));
  } catch (error) {
    if (error instanceof PeersterError) response.writeHead(400).end(error.message);
    else
      response
        .writeHead(500)
        .end(
          methods?.example === undefined || (error as NodeJS.ErrnoException).syscall !== undefined
            ? String(error)
            : `invalid request body for ${pathname}; example: ${methods.example}`,
        );
  }
}

/** Reads a request body. If the body exceeds `maxBytes`, discards it and returns undefined. */
async function readBody(request: IncomingMessage, maxBytes: number): Promise<Buffer | undefined> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    size += chunk.length;
    if (size <= maxBytes) chunks.push(chunk);
  }
  return size <= maxBytes ? Buffer.concat(chunks) : undefined;
}

/** Formats a JSON array piece by piece, because the whole text can be several times as large as the items. */
function* formatList(items: readonly unknown[]): Generator<string, void> {
  yield '[';
  for (const [at, item] of items.entries()) yield (at === 0 ? '' : ',') + formatJson(item);
  yield ']';
}

/** Streams each packet that the node processes to the client as a server-sent event. Disconnects a slow client. */
function streamPackets({ watchers, limits }: Course2021Node, request: IncomingMessage, response: ServerResponse): void {
  response.writeHead(200, { 'Content-Type': 'text/event-stream', 'Cache-Control': 'no-cache' }).flushHeaders();
  const write = (packet: object): void => {
    if (response.writableLength <= COURSE_LIMITS.queuedNotificationBytes)
      return void response.write(Buffer.from(`data: ${formatJson(packet)}\n\n`));
    limits.reached('queuedNotificationBytes', 'disconnected a client of /registry/pktnotify that reads too slowly');
    watchers.delete(write);
    response.destroy();
  };
  watchers.add(write);
  request.on('close', () => watchers.delete(write));
}

/**
 * Parses a Go duration, given as a string such as `1m30s` or as a number of nanoseconds.
 *
 * @returns The duration in milliseconds, capped at the maximum timer delay (about 24 days).
 * @throws PeersterError with code INVALID_REQUEST if the string is not a valid duration.
 */
export function parseGoDuration(text: string | number): number {
  if (typeof text === 'number') return Math.min(text / 1e6, MAX_TIMER_DELAY_MS);
  const parts = [...text.matchAll(/(\d+\.?\d*|\.\d+)(h|ms|m|s|[u\u00b5]s|ns)/g)];
  const isValid = text === '0' || (parts.length > 0 && parts.map(([part]) => part).join('') === text);
  if (!isValid)
    throw new PeersterError(
      'INVALID_REQUEST',
      `invalid duration "${text}": must be a Go duration such as 10s, 3m20s or 500ms`,
    );
  const ms = parts.reduce(
    (sum, [, count, unit]) => sum + Number(count) * (DURATION_UNITS.factors.get(unit as string) as number),
    0,
  );
  return Math.min(ms, MAX_TIMER_DELAY_MS);
}

function toDot(routes: ReadonlyMap<string, string>, own: string): string {
  const edges = [...routes].map(([destination, nextHop]) => `  "${own}" -> "${nextHop}" [label="${destination}"];\n`);
  return `digraph routing {\n${edges.join('')}}\n`;
}
