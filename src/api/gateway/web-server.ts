// The HTTP/1.1 side of a port: the page, and the API for browsers and `curl`. Who may come in is decided here: pages of other sites, names that lead
// here by a trick, and requests that never end are refused.
import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type RequestListener, type Server, type ServerResponse } from 'node:http';
import { createServer as createTcpServer, isIP, type Socket, type Server as TcpServer } from 'node:net';
import { hostname } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import { formatAddress } from '../../core/protocol/address.js';
import { isLoopback, isUnspecified } from '../../node/udp/addresses/address.js';
import { type AccessControl, acceptToken, isEncrypted } from '../access/access-control.js';
import type { Method } from '../method.js';
import { openPort } from '../server/bind.js';
import { GRACE, type ListeningServer, PING_AFTER } from '../server/listen.js';
import { SharedPort } from '../server/shared-port.js';
import { type HttpHandler, refuse } from './http-handler.js';

interface WebOptions {
  /** The page: an HTML file. */
  readonly page: string;
  /** The port of the gRPC server, or another; 0: any free one. */
  readonly port: number;
  /** Where else browsers find the page, as `https://lab.example.org`: what stands in front of this server. */
  readonly origins?: readonly string[] | undefined;
}

export interface WebServer {
  /** Of the page, for a browser on this machine. */
  readonly url: string;
  /** Lets calls end, and resolves once every connection is gone, within 0.2 s. */
  close(): Promise<void>;
}

/** ms in which more of a request must come. */
const SILENCE_LIMIT = 30_000;

/**
 * Serves the page, the API as JSON and files over HTTP/1.1, on the port of a gRPC server or beside it. Rejects where another port cannot be bound.
 * Where this version of Node.js cannot share a port, it takes a free one.
 */
export async function serveWeb(grpc: ListeningServer, { page, port, origins = [] }: WebOptions): Promise<WebServer> {
  const answer = createWebHandler(grpc, page, new Callers(origins, !isLoopback(grpc.host)));
  const http = createServer({ requestTimeout: 0 }, answer); // an upload may take long
  requireProgress(http, SILENCE_LIMIT);
  grpc.connections.watchHttp(http);
  http.on('connection', (socket: Socket) => socket.setNoDelay(true).setKeepAlive(true, PING_AFTER));
  const whenAnswered = trackResponses(http);
  const isShared = port === grpc.port && grpc.listeners.length > 0;
  const sharedPort = grpc.sharedPort ?? (isShared ? new SharedPort(grpc) : undefined);
  sharedPort?.serveHttp(http);
  const own = isShared ? undefined : listenerFor(http, grpc.sharedPort);
  const bound = own === undefined ? port : await openPort(own, grpc.host, port === grpc.port ? 0 : port);
  const close = async (): Promise<void> => {
    http.close();
    own?.close();
    sharedPort?.close();
    await Promise.race([whenAnswered(), setTimeout(GRACE, undefined, { ref: false })]);
    http.closeAllConnections();
  };
  return {
    url: `${grpc.access?.tls === undefined ? 'http' : 'https'}://${formatAddress({ host: toLoopback(grpc.host), port: bound })}`,
    close,
  };
}

/** What listens on another port than that of gRPC: the HTTP server itself, or one whose connections are encrypted as they are there. */
function listenerFor(http: Server, sharedPort: SharedPort | undefined): TcpServer {
  if (sharedPort === undefined) return http;
  const listener = createTcpServer();
  sharedPort.share(listener);
  return listener;
}

/** Returns the way to wait until each request that has come is answered. */
function trackResponses(http: Server): () => Promise<unknown> {
  const open = new Set<Promise<void>>();
  http.on('request', (_, response) => {
    const closed = new Promise<void>((resolve) => response.once('close', resolve)).then(() => void open.delete(closed));
    open.add(closed);
  });
  return () => Promise.all(open);
}

/** Where a browser on this machine finds a server of this host. */
function toLoopback(host: string): string {
  if (!isUnspecified(host)) return host;
  return host === '::' ? '::1' : '127.0.0.1';
}

/** The page in one file, beside the page: a strategy of a reader's own runs in the browser, by the engine that is in there. */
const PLAYGROUND = 'playground.html';

/** Answers every request of the web server: the page at `/`, the page in one file at its name, the API everywhere else. */
function createWebHandler(
  { methods, port, access: secured }: ListeningServer,
  page: string,
  callers: Callers,
): RequestListener {
  const access = secured?.control;
  const services = [String(port), ...new Set(methods.map(({ path }) => path.split('/')[1] as string))];
  const pages = new Map([
    ['', createPageHandler(page, services)],
    [PLAYGROUND, createPageHandler(join(dirname(page), PLAYGROUND), services)],
  ]);
  const answerApi = createLazyApiHandler(methods, access);
  const speaksTls = access?.speaksTls === true;
  return (request, response) => {
    const answerPage = pages.get((request.url ?? '').replace(/^\/|\?.*$/g, ''));
    const isPage = answerPage !== undefined;
    const foreignHost = speaksTls ? undefined : callers.hostProblem(request); // a certificate shows that the browser is where it wants to be
    const problem = foreignHost ?? (isPage ? undefined : callers.originProblem(request)); // links of other pages may lead to this one
    if (problem !== undefined) refuse(response, 403, problem);
    else if (!isPage) answerApi(request, response);
    else if (speaksTls && !isEncrypted(request.socket)) redirectToTls(request, response);
    else if (access === undefined || !acceptToken(request, response)) answerPage(request, response);
  };
}

function redirectToTls(
  { headers, socket: { localAddress = '', localPort = 0 } }: IncomingMessage,
  response: ServerResponse,
): void {
  const host = headers.host ?? formatAddress({ host: localAddress, port: localPort }); // HTTP/1.0 needs none
  refuse(response.setHeader('location', `https://${host}/`), 308, `this port requires TLS; use https://${host}/`);
}

/** Its libraries are loaded with the first call, so that a node that nobody looks at starts as quickly as ever. */
function createLazyApiHandler(methods: readonly Method[], access: AccessControl | undefined): RequestListener {
  let loaded: Promise<HttpHandler> | undefined;
  const load = async (): Promise<HttpHandler> => (await import('./api-handler.js')).createApiHandler(methods, access);
  return (request, response) => {
    loaded ??= load();
    void loaded.then((answer) => answer(request, response)).catch(() => response.destroy());
  };
}

/**
 * Closes connections on which nothing has come for `limit` ms although the client is to send something. A request may take as long as it wants while
 * it makes progress, and so may its answer.
 */
export function requireProgress(http: Server, limit: number): void {
  http.setTimeout(limit);
  http.on('request', (request, response) => {
    request.on('timeout', () => onSilence(request, response, limit));
    response.on('timeout', () => {}); // without a listener its connection would be closed
  });
}

function onSilence(request: IncomingMessage, response: ServerResponse, limit: number): void {
  if (request.readableLength > 0) return void request.socket.setTimeout(limit); // it is the server that has not read on
  if (response.headersSent) return void response.destroy();
  refuse(
    response.setHeader('connection', 'close'),
    408,
    `timed out after ${limit / 1_000} s waiting for the rest of the request; send the request again`,
  );
}

/** No name server of the Internet can make such a name lead somewhere. */
const LOCAL_NAME = /^[^.]+$|\.local$/;

/** By which names browsers may call this server, and from which pages. */
class Callers {
  private readonly origins: ReadonlySet<string | undefined>;
  private readonly hosts: ReadonlySet<string | undefined>;

  /** `isOpen`: other machines reach it, also by names that are known in their network alone. */
  constructor(
    origins: readonly string[],
    private readonly isOpen: boolean,
  ) {
    this.origins = new Set(origins.map((each) => parseUrl(each)?.origin));
    this.hosts = new Set(origins.map((each) => parseUrl(each)?.hostname));
  }

  /**
   * Why a request is refused for its Host header; undefined: it is not. A foreign name may be made to lead to this machine (DNS rebinding), and then
   * its pages are of the same origin.
   */
  hostProblem({ headers: { host = '' } }: IncomingMessage): string | undefined {
    const name = parseUrl(`http://${host}`)?.hostname;
    if (name !== undefined && ((this.isOpen && LOCAL_NAME.test(name)) || isOwnHost(name) || this.hosts.has(name)))
      return undefined;
    return `host "${host}" is not allowed; use this machine's IP address, localhost or ${hostname()}, or start the server with --public-url (see docs/guides/secure-api.md)`;
  }

  /** Why a request is refused for where it comes from; undefined: it is not. Pages of other origins must not use the API of this machine. */
  originProblem({ headers, socket }: IncomingMessage): string | undefined {
    const { origin } = headers;
    const scheme = isEncrypted(socket) ? 'https' : 'http';
    const isSame =
      origin === undefined
        ? /^(none|same-origin)$/.test(headers['sec-fetch-site'] ?? 'none')
        : parseUrl(origin)?.origin === parseUrl(`${scheme}://${headers.host}`)?.origin;
    if (isSame || (origin !== undefined && this.origins.has(origin))) return undefined;
    return `cross-origin requests from ${origin ?? 'another site'} are not allowed; to allow them, start the server with --public-url (see docs/guides/secure-api.md)`;
  }
}

function parseUrl(text: string): URL | undefined {
  return URL.canParse(text) ? new URL(text) : undefined;
}

/** Whether a name is an address, or one that only this machine has. */
function isOwnHost(name: string): boolean {
  return (
    isIP(name.replace(/^\[(.*)\]$/, '$1')) !== 0 ||
    name === 'localhost' ||
    name.endsWith('.localhost') ||
    name === hostname().toLowerCase()
  );
}

/** Where the page finds the gRPC port and the services of its server: it asks for nothing that is not there. */
const SERVICES = /(?<=<meta name="services" content=")/;

/**
 * Answers with the page, which is read with the first request. What scripts may do is said in its markup. `services`: the gRPC port, and the names of those that
 * it can call.
 */
function createPageHandler(file: string, services: readonly string[]): RequestListener {
  let page: Page | undefined;
  return (request, response) => {
    page ??= loadPage(file, services);
    if (page === undefined) return refuse(response, 404, 'the web UI has not been built; run "make build"');
    if (request.method !== 'GET' && request.method !== 'HEAD')
      return refuse(response.setHeader('allow', 'GET, HEAD'), 405, 'method not allowed; use GET to load the web UI');
    sendPage(page, request, response);
  };
}

interface Page {
  readonly html: Buffer;
  readonly compressed: Buffer;
}

/** Undefined where there is none. */
function loadPage(file: string, services: readonly string[]): Page | undefined {
  try {
    const html = Buffer.from(readFileSync(file, 'utf8').replace(SERVICES, services.join(' ')));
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
