// The HTTP/1.1 server, which serves the web UI and exposes the API to browsers and `curl`. The server rejects
// cross-origin API requests, unknown host names (to prevent DNS rebinding) and requests that stall.

import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type RequestListener, type Server, type ServerResponse } from 'node:http';
import { createServer as createTcpServer, type Socket, type Server as TcpServer } from 'node:net';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { formatAddress } from '../../core/protocol/address.js';
import type { LimitMonitor } from '../../node/limit-monitor.js';
import { isLoopback, isUnspecified } from '../../system/address.js';
import { type AccessControl, isEncrypted } from '../access/access-control.js';
import { isPublic } from '../access/method-scopes.js';
import type { RpcMethod } from '../rpc-method.js';
import { openPort } from '../server/bind.js';
import { type HttpHandler, pathOf, rejectRequest } from '../server/http-handler.js';
import { KEEPALIVE_INTERVAL_MS, type ListeningServer } from '../server/listen.js';
import { SharedPort } from '../server/shared-port.js';
import { WebOriginPolicy } from './origin-policy.js';

interface WebOptions {
  /** Path of the web UI's HTML file. */
  readonly page: string;
  /** TCP port to listen on, which may be the gRPC server's port. 0 selects a free port. */
  readonly port: number;
  /** Additional origins under which a reverse proxy publishes the web UI, for example `https://lab.example.org`. */
  readonly origins?: readonly string[] | undefined;
}

export interface WebServer {
  /** URL at which a browser on this machine can open the web UI. */
  readonly url: string;
  readonly port: number;
  /** Gives open requests a short grace period, then closes all connections. Resolves within 0.2 s. */
  close(): Promise<void>;
}

/** Maximum time to wait for more data from an incomplete request, in milliseconds. */
const IDLE_TIMEOUT_MS = 30_000;

/**
 * Serves the web UI, the JSON API and file transfers over HTTP/1.1, either on the gRPC server's port or on a separate
 * port. If this version of Node.js cannot share the gRPC port, a free port is used instead. Rejects if a separate port
 * cannot be bound.
 */
export async function serveWeb(grpc: ListeningServer, { page, port, origins = [] }: WebOptions): Promise<WebServer> {
  const handler = createWebHandler(grpc, page, new WebOriginPolicy(origins, !isLoopback(grpc.host)));
  // Disable the overall request timeout, because uploads can take a long time.
  const http = createServer({ requestTimeout: 0 }, handler);
  enforceIdleTimeout(http, IDLE_TIMEOUT_MS);
  grpc.connections.watchHttp(http, (request) => isAnonymous(request, grpc.access?.control));
  http.on('connection', (socket: Socket) => socket.setNoDelay(true).setKeepAlive(true, KEEPALIVE_INTERVAL_MS));
  http.on('request', (request, response) => grpc.grace.track(pathOf(request), response));
  const waitForResponses = trackResponses(http);
  const isShared = port === grpc.port && grpc.listeners.length > 0;
  const sharedPort = grpc.sharedPort ?? (isShared ? new SharedPort(grpc) : undefined);
  sharedPort?.serveHttp(http);
  const separateListener = isShared ? undefined : listenerFor(http, grpc.sharedPort);
  const bound =
    separateListener === undefined ? port : await openPort(separateListener, grpc.host, port === grpc.port ? 0 : port);
  const close = async (): Promise<void> => {
    http.close();
    separateListener?.close();
    sharedPort?.close();
    await Promise.race([waitForResponses(), grpc.grace.wait()]);
    http.closeAllConnections();
  };
  return {
    url: `${grpc.access?.tls === undefined ? 'http' : 'https'}://${formatAddress({ host: toLoopback(grpc.host), port: bound })}`,
    port: bound,
    close,
  };
}

/**
 * Returns the listener for a separate HTTP port. If the gRPC port has access control, connections pass through
 * `sharedPort` so that they get the same TLS handling. Otherwise, the HTTP server listens directly.
 */
function listenerFor(http: Server, sharedPort: SharedPort | undefined): TcpServer {
  if (sharedPort === undefined) return http;
  const listener = createTcpServer();
  sharedPort.share(listener);
  return listener;
}

/** Tracks open responses, and returns a function that waits for the currently open responses to finish. */
function trackResponses(http: Server): () => Promise<unknown> {
  const open = new Set<Promise<void>>();
  http.on('request', (_, response) => {
    const closed = new Promise<void>((resolve) => response.once('close', resolve)).then(() => void open.delete(closed));
    open.add(closed);
  });
  return () => Promise.all(open);
}

/** Replaces a wildcard address with the loopback address, which a local browser can connect to. */
function toLoopback(host: string): string {
  if (!isUnspecified(host)) return host;
  return host === '::' ? '::1' : '127.0.0.1';
}

/** File name of the playground, which is stored next to the web UI and runs custom strategies in the browser. */
const PLAYGROUND_FILE = 'playground.html';

/** Creates the top-level handler, which serves the web UI at `/`, the playground, and the API on all other paths. */
function createWebHandler(
  { methods, port, access: secured, limits, memory }: ListeningServer,
  page: string,
  policy: WebOriginPolicy,
): RequestListener {
  const access = secured?.control;
  const services = [String(port), ...new Set(methods.map(({ path }) => path.split('/')[1] as string))];
  const pages = new Map([
    ['', createPageHandler(page, services)],
    [PLAYGROUND_FILE, createPageHandler(join(dirname(page), PLAYGROUND_FILE), services)],
  ]);
  const handleApi = createLazyApiHandler(methods, access, limits);
  const usesTls = access?.usesTls === true;
  return (request, response) => {
    const handlePage = pages.get((request.url ?? '').replace(/^\/|\?.*$/g, ''));
    const isPage = handlePage !== undefined;
    // With TLS, the server certificate already prevents DNS rebinding.
    const hostProblem = usesTls ? undefined : policy.checkHost(request);
    // Pages skip the origin check because other sites may link to them.
    const problem = hostProblem ?? (isPage ? undefined : policy.checkOrigin(request));
    if (problem !== undefined) rejectRequest(response, 403, problem);
    else if (!isPage) {
      // A request that will be refused for lack of credentials is not buffered, and must not use the budget.
      const isRefused = access?.hasCredentials(request) === false && !isPublic(pathOf(request));
      if (isRefused || memory.admitHttp(request, response)) handleApi(request, response);
    } else if (usesTls && !isEncrypted(request.socket)) redirectToTls(request, response);
    else handlePage(request, response);
  };
}

function isAnonymous(request: IncomingMessage, access: AccessControl | undefined): boolean {
  return isPublic(pathOf(request)) || access?.hasCredentials(request) === false;
}

function redirectToTls(
  { headers, socket: { localAddress = '', localPort = 0 } }: IncomingMessage,
  response: ServerResponse,
): void {
  // HTTP/1.0 requests may omit the Host header.
  const host = headers.host ?? formatAddress({ host: localAddress, port: localPort });
  rejectRequest(
    response.setHeader('location', `https://${host}/`),
    308,
    `this port requires TLS; use https://${host}/`,
  );
}

/** Creates an API handler that loads the Connect library on the first request, so that startup stays fast. */
function createLazyApiHandler(
  methods: readonly RpcMethod[],
  access: AccessControl | undefined,
  limits: LimitMonitor | undefined,
): RequestListener {
  let loaded: Promise<HttpHandler> | undefined;
  const load = async (): Promise<HttpHandler> =>
    (await import('./api-handler.js')).createApiHandler(methods, access, limits);
  return (request, response) => {
    loaded ??= load();
    void loaded.then((handler) => handler(request, response)).catch(() => response.destroy());
  };
}

/**
 * Closes connections on which the client has sent nothing for `timeoutMs` while a request is expected or incomplete.
 * There is no limit on the total duration of a request that makes progress, or on the duration of a response.
 */
export function enforceIdleTimeout(http: Server, timeoutMs: number): void {
  http.setTimeout(timeoutMs);
  http.on('request', (request, response) => {
    request.on('timeout', () => onIdleTimeout(request, response, timeoutMs));
    response.on('timeout', () => {}); // Without a listener, Node.js would close the connection of a slow response.
  });
}

function onIdleTimeout(request: IncomingMessage, response: ServerResponse, timeoutMs: number): void {
  // If there is unread data, the delay is caused by the server and not by the client, so restart the timer.
  if (request.readableLength > 0) return void request.socket.setTimeout(timeoutMs);
  if (response.headersSent) return void response.destroy();
  rejectRequest(
    response.setHeader('connection', 'close'),
    408,
    `timed out after ${timeoutMs / 1_000} s waiting for the rest of the request; send the request again`,
  );
}

/**
 * Matches the position in the HTML at which the server inserts its gRPC port and service names. The web UI calls only
 * the services that are listed there.
 */
const SERVICES_PLACEHOLDER = /(?<=<meta name="services" content=")/;

/**
 * Creates a handler that serves an HTML file, which is read on the first request. The file defines its own content
 * security policy.
 *
 * @param services The gRPC port, followed by the names of the available services.
 */
function createPageHandler(file: string, services: readonly string[]): RequestListener {
  let page: Page | undefined;
  return (request, response) => {
    page ??= loadPage(file, services);
    if (page === undefined) return rejectRequest(response, 404, 'the web UI has not been built; run "npm run build"');
    if (request.method !== 'GET' && request.method !== 'HEAD')
      return rejectRequest(
        response.setHeader('allow', 'GET, HEAD'),
        405,
        'method not allowed; use GET to load the web UI',
      );
    sendPage(page, request, response);
  };
}

interface Page {
  readonly html: Buffer;
  readonly compressed: Buffer;
}

/** Reads and compresses an HTML file. Returns undefined if the file cannot be read. */
function loadPage(file: string, services: readonly string[]): Page | undefined {
  try {
    const html = Buffer.from(readFileSync(file, 'utf8').replace(SERVICES_PLACEHOLDER, services.join(' ')));
    return { html, compressed: gzipSync(html) };
  } catch {
    return undefined;
  }
}

function sendPage({ html, compressed }: Page, { headers }: IncomingMessage, response: ServerResponse): void {
  const isCompressed = /\bgzip\b/.test(headers['accept-encoding'] ?? '');
  const body = isCompressed ? compressed : html;
  response.writeHead(200, {
    'content-type': 'text/html; charset=utf-8',
    'content-length': body.length,
    'cache-control': 'no-cache',
    'x-frame-options': 'DENY',
    'x-content-type-options': 'nosniff',
    ...(isCompressed && { 'content-encoding': 'gzip' }),
  });
  response.end(body);
}
