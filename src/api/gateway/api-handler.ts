// The HTTP/1.1 gateway to the API, which calls the same handlers as the gRPC server. There are three kinds of requests:
//
// - Plain JSON calls, which this file decodes and encodes itself.
// - Other Connect and gRPC-Web calls, which the Connect library handles.
// - File uploads and downloads under `/files/`, whose bodies are the raw file contents.

import type { IncomingMessage, ServerResponse } from 'node:http';
import { pipeline } from 'node:stream/promises';
import { type DescMethod, fromBinary, type Message, toBinary, toJson } from '@bufbuild/protobuf';
import { type Any, anyUnpack } from '@bufbuild/protobuf/wkt';
import { Code, ConnectError, type ConnectRouter, createConnectRouter, type HandlerContext } from '@connectrpc/connect';
import type { UniversalHandler } from '@connectrpc/connect/protocol';
import { codeToHttpStatus, errorToJson } from '@connectrpc/connect/protocol-connect';
import {
  compressionGzip,
  universalRequestFromNodeRequest,
  universalResponseToNodeResponse,
} from '@connectrpc/connect-node';
import { type CallContext, ServerError, Status } from 'nice-grpc-common';
import { limitError, PeersterError } from '../../core/protocol/errors.js';
import { LIMITS } from '../../core/protocol/limits.js';
import {
  type NodeFile,
  type NodeServiceClient,
  NodeServiceDefinition,
  type ShareFileRequest,
  ShareFileResponse,
} from '../../gen/peerster/v1/node.js';
import type { LimitMonitor } from '../../node/limit-monitor.js';
import { type AccessControl, authorizeRequest } from '../access/access-control.js';
import { createCallContext } from '../call-context.js';
import { API_REGISTRY } from '../registry.js';
import { createServiceClient, mapStream, type RpcMethod, readUnaryResponse } from '../rpc-method.js';
import { removeDistantDeadline, TIMEOUT_HEADER } from '../server/distant-deadlines.js';
import { type CallHandler, type HttpHandler, pathOf, rejectRequest } from '../server/http-handler.js';
import { STATUS_DETAILS_KEY, toStatus } from '../status.js';
import { parseJsonRequest } from './json.js';

/** Response headers that stop reverse proxies from buffering the messages of a stream. */
const NO_BUFFERING_HEADERS = Object.entries({ 'x-accel-buffering': 'no', 'cache-control': 'no-cache, no-transform' });

/** Creates the HTTP handler for RPCs and file transfers. */
export function createApiHandler(
  methods: readonly RpcMethod[],
  access?: AccessControl,
  limits?: LimitMonitor,
): HttpHandler {
  const [handleCall, handleFile] = [createCallHandler(methods), createFileHandler(methods)];
  return async (request, response) => {
    const call = new AbortController();
    // The memory budget ends a call by responding with status 429. If that has happened already, the call must not
    // start. If it happens later, the response finishes normally, but the running handler must still be aborted.
    if (response.headersSent) return;
    response.once('close', () => (response.writableFinished && response.statusCode !== 429) || call.abort());
    for (const [name, value] of NO_BUFFERING_HEADERS) response.setHeader(name, value);
    try {
      authorize(request, response, access, call);
      await (isTransfer(request) ? handleFile : handleCall)(request, response, call.signal);
      // The Connect library refuses a large request itself, without throwing.
      if (!isTransfer(request) && Number(request.headers['content-length']) > LIMITS.requestBytes)
        limits?.record('requestBytes');
    } catch (error) {
      limits?.recordError(error);
      sendError(response, error instanceof PeersterError ? fromPeersterError(error) : ConnectError.from(error));
    }
  };
}

function isTransfer({ url = '' }: IncomingMessage): boolean {
  return url.startsWith(FILES_PATH);
}

/** Authorizes a request. Throws a PeersterError if the caller may not make the call. */
function authorize(
  request: IncomingMessage,
  response: ServerResponse,
  access: AccessControl | undefined,
  call: AbortController,
): void {
  try {
    authorizeRequest(request, response, access, {
      path: getMethodPath(request),
      end: (reason) => terminateCall(response, call, reason),
    });
  } catch (error) {
    // Drain the request body, because browsers read the response only after sending the whole request.
    request.resume();
    throw error;
  }
}

/**
 * Terminates a call whose credentials have become invalid. The first invocation aborts the handler, which then reports
 * the error in the call's protocol. A second invocation ends the response forcibly.
 */
function terminateCall(response: ServerResponse, call: AbortController, reason: PeersterError): void {
  const error = fromPeersterError(reason);
  if (call.signal.aborted) sendError(response, error);
  else call.abort(error);
}

function fromPeersterError(cause: PeersterError): ConnectError {
  const { error, details } = toStatus(cause);
  return toConnectError(error, details);
}

/** Returns the path of the RPC that a request invokes. File transfers map to ShareFile and ReadFile. */
function getMethodPath(request: IncomingMessage): string {
  if (!isTransfer(request)) return pathOf(request);
  const { shareFile, readFile } = NodeServiceDefinition.methods;
  return `/${NodeServiceDefinition.fullName}/${(request.method === 'PUT' ? shareFile : readFile).name}`;
}

/** Sends an error in the Connect JSON format, or destroys the response if its headers have already been sent. */
function sendError(response: ServerResponse, error: ConnectError): void {
  if (response.headersSent) return void response.destroy();
  response.writeHead(codeToHttpStatus(error.code), { 'content-type': 'application/json' });
  response.end(JSON.stringify(errorToJson(error, { registry: API_REGISTRY })));
}

const JSON_TYPE = /^application\/json\b/i;
const CONTENT_TYPES = /^application\/(json|proto|connect\+(json|proto)|grpc-web(-text)?(\+(json|proto))?)\b/i;

/** A size threshold that no response reaches. This disables compression, which only slows down local clients. */
const NEVER_COMPRESS_BYTES = 0xffff_ffff;

/**
 * Creates the handler for `POST /package.Service/Method`. The handler supports the Connect protocol, with JSON or
 * binary messages, and gRPC-Web. Client-streaming methods are unavailable because browsers cannot stream requests.
 */
function createCallHandler(encoded: readonly RpcMethod[]): CallHandler {
  const methods = describeMethods(encoded);
  const connectHandlers = createConnectHandlers(methods.values());
  return (request, response, signal) => {
    const path = pathOf(request);
    const [method, connectHandler] = [methods.get(path), connectHandlers.get(path)];
    const type = request.headers['content-type'] ?? '';
    if (method === undefined || connectHandler === undefined)
      return rejectRequest(response, 404, 'no such page or method');
    if (request.method !== 'POST')
      return rejectRequest(
        response.setHeader('allow', 'POST'),
        405,
        'API methods require POST with a JSON request body',
      );
    if (!CONTENT_TYPES.test(type))
      return rejectRequest(
        response,
        415,
        'unsupported content type; send JSON with the header "content-type: application/json"',
      );
    if (JSON_TYPE.test(type) && request.headers['content-encoding'] === undefined)
      return handleJsonCall(request, response, method, signal);
    return handleConnectCall(request, response, connectHandler, signal);
  };
}

/** Creates the Connect library's handlers, keyed by method path. */
function createConnectHandlers(methods: Iterable<DecodedMethod>): ReadonlyMap<string, UniversalHandler> {
  const router = createConnectRouter({
    jsonOptions: { registry: API_REGISTRY, ignoreUnknownFields: false },
    grpc: false,
    acceptCompression: [compressionGzip],
    compressMinBytes: NEVER_COMPRESS_BYTES,
    readMaxBytes: LIMITS.requestBytes,
  });
  for (const method of methods) addRoute(router, method);
  return new Map(router.handlers.map((handler) => [handler.requestPath, handler]));
}

function addRoute(router: ConnectRouter, method: DecodedMethod): void {
  const call = (request: Message, context: HandlerContext) => method.call(request, toCallContext(context));
  const implementation = method.isStream
    ? call
    : (...args: Parameters<typeof call>) => readUnaryResponse(call(...args));
  router.rpc(method.descriptor, implementation as never);
}

function toCallContext({ requestHeader, signal, timeoutMs }: HandlerContext): CallContext {
  return createCallContext({ headers: requestHeader, signal, timeout: timeoutMs() });
}

/**
 * Passes a request to a Connect handler. The library's own Node.js adapter is not used because it logs to standard
 * error whenever a client disconnects.
 */
async function handleConnectCall(
  request: IncomingMessage,
  response: ServerResponse,
  handler: UniversalHandler,
  signal: AbortSignal,
): Promise<void> {
  removeDistantDeadline(request.headers);
  const result = await handler({ ...universalRequestFromNodeRequest(request, response, undefined, undefined), signal });
  await universalResponseToNodeResponse(result, response);
}

/** Strict decoder that throws on invalid UTF-8 instead of silently inserting replacement characters. */
const UTF8 = new TextDecoder('utf-8', { fatal: true });

/**
 * Handles a call with a JSON body. Unary responses follow the Connect protocol, but this function produces them about
 * twice as fast as the Connect library does. Streaming responses use JSON Lines instead of Connect's binary frames, so
 * that they are readable in a terminal. If an error occurs after the first line, the last line is `{"error": …}`.
 */
async function handleJsonCall(
  request: IncomingMessage,
  response: ServerResponse,
  method: DecodedMethod,
  signal: AbortSignal,
): Promise<void> {
  const message = parseRequest(await readMessage(request), method);
  const timeout = Number(request.headers[TIMEOUT_HEADER]) || undefined;
  const context = createCallContext({ headers: Object.entries(request.headers), signal, timeout });
  if (!method.isStream) {
    const text = formatResponse(await readUnaryResponse(method.call(message, context)), method);
    return void response.writeHead(200, { 'content-type': 'application/json' }).end(text);
  }
  await withStream(method.call(message, context), async (responses) => {
    response.writeHead(200, { 'content-type': 'application/x-ndjson' });
    await pipeline(toLines(responses, method), response);
  });
}

function parseRequest(bytes: Uint8Array, { descriptor }: DecodedMethod): Message {
  try {
    return parseJsonRequest(descriptor.input, UTF8.decode(bytes));
  } catch (error) {
    throw new ConnectError((error as Error).message, Code.InvalidArgument);
  }
}

function formatResponse(response: Message, { descriptor }: DecodedMethod): string {
  return JSON.stringify(toJson(descriptor.output, response, { registry: API_REGISTRY }));
}

async function* toLines(responses: AsyncIterable<Message>, method: DecodedMethod): AsyncGenerator<string> {
  try {
    for await (const response of responses) yield `${formatResponse(response, method)}\n`;
  } catch (error) {
    yield `${JSON.stringify({ error: errorToJson(ConnectError.from(error), { registry: API_REGISTRY }) })}\n`;
  }
}

/** Adapts a method to decoded messages, which can be converted to JSON, and converts its errors to ConnectErrors. */
class DecodedMethod {
  constructor(
    readonly descriptor: DescMethod,
    private readonly method: RpcMethod,
  ) {}

  /** Follows the descriptor, as the Connect library does. A stub for an unavailable method is always unary. */
  get isStream(): boolean {
    return this.descriptor.methodKind === 'server_streaming';
  }

  async *call(request: Message, context: CallContext): AsyncGenerator<Message, void> {
    const { input, output } = this.descriptor;
    try {
      for await (const response of this.method.call(toBinary(input, request), context))
        yield fromBinary(output, response);
      // Handlers return normally when the call is aborted, so check for that explicitly.
      context.signal.throwIfAborted();
    } catch (error) {
      throw toFinalError(error, context);
    }
  }
}

/** Returns the methods that can be called over HTTP/1.1, keyed by path. Client-streaming methods are excluded. */
function describeMethods(methods: readonly RpcMethod[]): ReadonlyMap<string, DecodedMethod> {
  return new Map(
    methods.flatMap((method) => {
      const descriptor = findDescriptor(method.path);
      return descriptor === undefined || method.requestStream
        ? []
        : [[method.path, new DecodedMethod(descriptor, method)]];
    }),
  );
}

function findDescriptor(path: string): DescMethod | undefined {
  const [, service = '', name] = path.split('/');
  return API_REGISTRY.getService(service)?.methods.find((method) => method.name === name);
}

/** URL prefix for file transfers. `PUT /files/NAME` shares a file, and `GET /files/METAHASH/NAME` reads a file. */
const FILES_PATH = '/files/';

/**
 * Creates the handler for file transfers, which need their own endpoint because browsers cannot make client-streaming
 * calls. The handler throws ConnectErrors.
 */
function createFileHandler(methods: readonly RpcMethod[]): CallHandler {
  const byPath = new Map(methods.map((method) => [method.path, method]));
  return async (request, response, signal) => {
    const { segments, query } = parseUrl(request.url as string);
    const context = createCallContext({ headers: [...Object.entries(request.headers), ...toHeaders(query)], signal });
    const call: Parameters<typeof createServiceClient>[1] = (path, requests) =>
      (byPath.get(path) as RpcMethod).call(requests, context);
    const node = createServiceClient(NodeServiceDefinition, call) as NodeServiceClient;
    try {
      if (request.method === 'PUT') await receiveFile(request, response, node, segments.join('/'));
      else if (request.method === 'GET' || request.method === 'HEAD')
        await sendFile(response, node, signal, ...segments);
      else
        rejectRequest(
          response.setHeader('allow', 'GET, HEAD, PUT'),
          405,
          'method not allowed; use PUT to share a file or GET to read it',
        );
    } catch (error) {
      throw toFinalError(error, context);
    }
  };
}

/** Splits a file URL into its query and the decoded path segments after `FILES_PATH`. */
function parseUrl(url: string): { readonly segments: readonly [string, ...string[]]; readonly query: URLSearchParams } {
  const [path = '', query] = url.split('?', 2);
  try {
    const segments = path.slice(FILES_PATH.length).split('/').map(decodeURIComponent) as [string, ...string[]];
    return { segments, query: new URLSearchParams(query) };
  } catch {
    throw new ConnectError('invalid percent-encoding in the URL; use %25 for a literal %', Code.InvalidArgument);
  }
}

/** Converts the query `?node=n1&network=net1` to call metadata, because a hyperlink cannot set headers. */
function toHeaders(query: URLSearchParams): [name: string, value: string][] {
  return ['node', 'network'].flatMap((name) => {
    const value = query.get(name);
    return value === null ? [] : [[`peerster-${name}`, encodeURIComponent(value)]];
  });
}

/** Shares the request body as a file with the given name. */
async function receiveFile(
  request: IncomingMessage,
  response: ServerResponse,
  node: NodeServiceClient,
  name: string,
): Promise<void> {
  const requests = toShareRequests(request, name);
  try {
    const result = ShareFileResponse.toJSON(await node.shareFile(requests));
    response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(result));
  } finally {
    await requests.return();
  }
}

async function* toShareRequests(request: IncomingMessage, name: string): AsyncGenerator<ShareFileRequest, void> {
  yield { content: { $case: 'name', value: name } };
  for await (const value of readPieces(request)) yield { content: { $case: 'data', value } };
}

/** Sends a file as an attachment. `name` overrides the file name that the browser suggests when saving. */
async function sendFile(
  response: ServerResponse,
  node: NodeServiceClient,
  signal: AbortSignal,
  metahash: string,
  name?: string,
): Promise<void> {
  await withStream(node.readFile({ metahash }), async (responses) => {
    const file = await findFile(node, metahash.toLowerCase());
    response.writeHead(200, {
      'content-type': 'application/octet-stream',
      // The size is unknown if a download has fetched all chunks but has not saved the file.
      ...(file.sizeBytes > 0n && { 'content-length': String(file.sizeBytes) }),
      'content-disposition': `attachment; filename*=UTF-8''${encodeFilename(name ?? file.name)}`,
      'x-content-type-options': 'nosniff',
    });
    if (response.req.method === 'HEAD') return void response.end();
    const data = mapStream(responses, (each) => each.data);
    await pipeline(data, response, { signal });
  });
}

/** Returns the description of a file. The file must exist, so call this only after ReadFile has responded. */
async function findFile(node: NodeServiceClient, metahash: string): Promise<NodeFile> {
  for (let pageToken = ''; ;) {
    const { files, nextPageToken } = await node.listFiles({ pageToken });
    const file = files.find((each) => each.metahash === metahash);
    if (file !== undefined || nextPageToken === '') return file as NodeFile;
    pageToken = nextPageToken;
  }
}

/** Percent-encodes a file name for the Content-Disposition header, as specified in RFC 8187. */
function encodeFilename(name: string): string {
  return encodeURIComponent(name).replaceAll(/['()*]/g, (mark) => `%${mark.charCodeAt(0).toString(16)}`);
}

/**
 * Yields the chunks of a request body. If the consumer stops early, the rest of the body is discarded, because browsers
 * read the response only after sending the whole request. Throws CANCELLED if the client aborts the request.
 */
async function* readPieces(request: IncomingMessage): AsyncGenerator<Buffer, void> {
  try {
    for await (const piece of request.iterator({ destroyOnReturn: false })) yield piece as Buffer;
  } catch {
    throw new ServerError(Status.CANCELLED, 'the client aborted the request');
  } finally {
    request.resume();
  }
}

/** Reads the entire body of a request. Throws REQUEST_TOO_LARGE if the body exceeds the size limit. */
async function readMessage(request: IncomingMessage): Promise<Buffer> {
  const pieces: Buffer[] = [];
  let length = 0;
  for await (const piece of readPieces(request)) {
    length += piece.length;
    if (length > LIMITS.requestBytes)
      throw limitError(
        'REQUEST_TOO_LARGE',
        'requestBytes',
        `the request exceeds the limit of ${LIMITS.requestBytes} bytes`,
      );
    pieces.push(piece);
  }
  return Buffer.concat(pieces);
}

/**
 * Waits for the first item of a stream, so that an early error can still set the HTTP status. Then passes the entire
 * stream to `use`, and afterward ends the stream even if `use` has read nothing.
 */
async function withStream<T>(items: AsyncIterable<T>, use: (items: AsyncIterable<T>) => Promise<void>): Promise<void> {
  const iterator = items[Symbol.asyncIterator]();
  try {
    await use(continueStream(iterator, await iterator.next()));
  } finally {
    await iterator.return?.();
  }
}

async function* continueStream<Item>(
  iterator: AsyncIterator<Item>,
  first: IteratorResult<Item>,
): AsyncGenerator<Item, void> {
  for (let item = first; item.done !== true; item = await iterator.next()) yield item.value;
}

/** Converts a gRPC error to a ConnectError. `details` is the encoded google.rpc.Status, if there is one. */
function toConnectError(error: ServerError, details: unknown): ConnectError {
  const code = Code[Code[error.code] as keyof typeof Code]; // Connect and gRPC use the same numeric status codes.
  return new ConnectError(error.details, code, undefined, details instanceof Uint8Array ? readDetails(details) : []);
}

/** Returns the error to report for a failed call. An abort reason takes precedence over the handler's error. */
function toFinalError(error: unknown, context: CallContext): unknown {
  const { reason } = context.signal as { readonly reason: unknown };
  if (reason instanceof ConnectError) return reason;
  return error instanceof ServerError ? toConnectError(error, context.trailer.get(STATUS_DETAILS_KEY)) : error;
}

type ErrorDetail = NonNullable<ConstructorParameters<typeof ConnectError>[3]>[number];

/** Decodes the details of a google.rpc.Status, skipping details of unknown message types. */
function readDetails(bytes: Uint8Array): ErrorDetail[] {
  const status = API_REGISTRY.getMessage('google.rpc.Status');
  if (status === undefined) return [];
  const { details } = fromBinary(status, bytes) as unknown as { readonly details: readonly Any[] };
  return details.flatMap((detail) => {
    const value = anyUnpack(detail, API_REGISTRY);
    const desc = API_REGISTRY.getMessage(value?.$typeName ?? '');
    return value === undefined || desc === undefined ? [] : [{ desc, value }];
  });
}
