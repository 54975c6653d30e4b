// Answers calls over HTTP/1.1 by the same methods as gRPC: JSON by hand, everything else by the Connect library, files as they are.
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
import { PeersterError } from '../../core/protocol/errors.js';
import {
  type NodeFile,
  type NodeServiceClient,
  NodeServiceDefinition,
  type ShareFileRequest,
  ShareFileResponse,
} from '../../gen/peerster/v1/node.js';
import { type AccessControl, admitRequest } from '../access/access-control.js';
import { createCallContext } from '../call-context.js';
import { clientOf, type Method, mapStream, single } from '../method.js';
import { DETAILS_KEY, toStatus } from '../status.js';
import { type CallHandler, type HttpHandler, refuse } from './http-handler.js';
import { REGISTRY, readRequest } from './json.js';

/** So that a proxy on the way hands on each message of a stream at once. */
const UNBUFFERED = Object.entries({ 'x-accel-buffering': 'no', 'cache-control': 'no-cache, no-transform' });

/** Answers requests for the API: calls of its methods, and transfers of files. */
export function createApiHandler(methods: readonly Method[], access?: AccessControl): HttpHandler {
  const [answerCall, answerFile] = [createCallHandler(methods), createFileHandler(methods)];
  return async (request, response) => {
    const call = new AbortController();
    response.once('close', () => response.writableFinished || call.abort());
    for (const [name, value] of UNBUFFERED) response.setHeader(name, value);
    try {
      if (access !== undefined) admit(request, response, access, call);
      await (isTransfer(request) ? answerFile : answerCall)(request, response, call.signal);
    } catch (error) {
      sendError(response, ConnectError.from(error));
    }
  };
}

function isTransfer({ url = '' }: IncomingMessage): boolean {
  return url.startsWith(FILES_PATH);
}

/** Throws a ConnectError for a request that its caller may not make. */
function admit(request: IncomingMessage, response: ServerResponse, access: AccessControl, call: AbortController): void {
  try {
    admitRequest(request, response, access, { path: methodOf(request), end: (reason) => end(response, call, reason) });
  } catch (error) {
    request.resume(); // browsers look at an answer only after they have sent everything
    throw error instanceof PeersterError ? toRefusal(error) : error;
  }
}

/** Ends a call that its caller may no longer make. The answer says why, in the way of its protocol; the next time it ends in any case. */
function end(response: ServerResponse, call: AbortController, reason: PeersterError): void {
  const error = toRefusal(reason);
  if (call.signal.aborted) sendError(response, error);
  else call.abort(error);
}

function toRefusal(refused: PeersterError): ConnectError {
  const { error, details } = toStatus(refused);
  return toConnectError(error, details);
}

/** The path of the method that a request is for. */
function methodOf(request: IncomingMessage): string {
  if (!isTransfer(request)) return (request.url as string).split('?', 1)[0] as string;
  const { shareFile, readFile } = NodeServiceDefinition.methods;
  return `/${NodeServiceDefinition.fullName}/${(request.method === 'PUT' ? shareFile : readFile).name}`;
}

/** The error as the Connect protocol writes it. One that comes after the first bytes breaks the response off. */
function sendError(response: ServerResponse, error: ConnectError): void {
  if (response.headersSent) return void response.destroy();
  response.writeHead(codeToHttpStatus(error.code), { 'content-type': 'application/json' });
  response.end(JSON.stringify(errorToJson(error, { registry: REGISTRY })));
}

const JSON_TYPE = /^application\/json\b/i;
const CONTENT_TYPES = /^application\/(json|proto|connect\+(json|proto)|grpc-web(-text)?(\+(json|proto))?)\b/i;

/** More bytes than any response has: callers are on this machine, where compression only costs time. */
const UNCOMPRESSED = 0xffff_ffff;

/**
 * Answers calls, `POST /package.Service/Method`, by the Connect protocol: the body of a request is JSON, or a binary message. gRPC-Web works, too.
 * Methods with a stream of requests are left out, which browsers cannot send.
 */
function createCallHandler(encoded: readonly Method[]): CallHandler {
  const methods = describeMethods(encoded);
  const connectHandlers = createConnectHandlers(methods.values());
  return (request, response, signal) => {
    const [path = ''] = (request.url ?? '').split('?', 1);
    const [method, connectHandler] = [methods.get(path), connectHandlers.get(path)];
    const type = request.headers['content-type'] ?? '';
    if (method === undefined || connectHandler === undefined) return refuse(response, 404, 'no such page or method');
    if (request.method !== 'POST')
      return refuse(response.setHeader('allow', 'POST'), 405, 'API methods require POST with a JSON request body');
    if (!CONTENT_TYPES.test(type))
      return refuse(
        response,
        415,
        'unsupported content type; send JSON with the header "content-type: application/json"',
      );
    if (JSON_TYPE.test(type) && request.headers['content-encoding'] === undefined)
      return answerJson(request, response, method, signal);
    return answerByConnect(request, response, connectHandler, signal);
  };
}

/** By the paths of the methods. */
function createConnectHandlers(methods: Iterable<MessageMethod>): ReadonlyMap<string, UniversalHandler> {
  const router = createConnectRouter({
    jsonOptions: { registry: REGISTRY, ignoreUnknownFields: false },
    grpc: false,
    acceptCompression: [compressionGzip],
    compressMinBytes: UNCOMPRESSED,
    readMaxBytes: MOST_BYTES,
  });
  for (const method of methods) addRoute(router, method);
  return new Map(router.handlers.map((handler) => [handler.requestPath, handler]));
}

function addRoute(router: ConnectRouter, method: MessageMethod): void {
  const call = (request: Message, context: HandlerContext) => method.call(request, toCallContext(context));
  const implementation = method.isStream ? call : (...given: Parameters<typeof call>) => single(call(...given));
  router.rpc(method.descriptor, implementation as never);
}

function toCallContext({ requestHeader, signal, timeoutMs }: HandlerContext): CallContext {
  return createCallContext({ headers: requestHeader, signal, timeout: timeoutMs() });
}

/** Not by the library's own adapter, which writes a line on standard error for each caller that leaves. */
async function answerByConnect(
  request: IncomingMessage,
  response: ServerResponse,
  handler: UniversalHandler,
  signal: AbortSignal,
): Promise<void> {
  const answer = await handler({ ...universalRequestFromNodeRequest(request, response, undefined, undefined), signal });
  await universalResponseToNodeResponse(answer, response);
}

/** Throws for other bytes, which would become other texts. */
const UTF8 = new TextDecoder('utf-8', { fatal: true });

/** The header with the ms that a caller waits, by the Connect protocol. */
const TIMEOUT = 'connect-timeout-ms';

/**
 * Answers a call with JSON in JSON. A single response is as the Connect protocol has it, for half of what its library takes. Streams have binary
 * frames there; here they have a line for each response, to be read in a terminal. An error after the first line is the last one, as `{"error": …}`.
 */
async function answerJson(
  request: IncomingMessage,
  response: ServerResponse,
  method: MessageMethod,
  signal: AbortSignal,
): Promise<void> {
  const message = parseRequest(await readMessage(request), method);
  const timeout = Number(request.headers[TIMEOUT]) || undefined;
  const context = createCallContext({ headers: Object.entries(request.headers), signal, timeout });
  if (!method.isStream) {
    const text = formatResponse(await single(method.call(message, context)), method);
    return void response.writeHead(200, { 'content-type': 'application/json' }).end(text);
  }
  const responses = await startStream(method.call(message, context));
  response.writeHead(200, { 'content-type': 'application/x-ndjson' });
  await pipeline(toLines(responses, method), response);
}

function parseRequest(bytes: Uint8Array, { descriptor }: MessageMethod): Message {
  try {
    return readRequest(descriptor.input, UTF8.decode(bytes));
  } catch (error) {
    throw new ConnectError((error as Error).message, Code.InvalidArgument);
  }
}

function formatResponse(response: Message, { descriptor }: MessageMethod): string {
  return JSON.stringify(toJson(descriptor.output, response, { registry: REGISTRY }));
}

async function* toLines(responses: AsyncIterable<Message>, method: MessageMethod): AsyncGenerator<string> {
  try {
    for await (const response of responses) yield `${formatResponse(response, method)}\n`;
  } catch (error) {
    yield `${JSON.stringify({ error: errorToJson(ConnectError.from(error), { registry: REGISTRY }) })}\n`;
  }
}

/** A method of the API whose messages can be written as JSON. It throws its errors as the Connect protocol has them. */
class MessageMethod {
  constructor(
    readonly descriptor: DescMethod,
    private readonly method: Method,
  ) {}

  get isStream(): boolean {
    return this.method.responseStream;
  }

  async *call(request: Message, context: CallContext): AsyncGenerator<Message, void> {
    const { input, output } = this.descriptor;
    try {
      for await (const response of this.method.call(toBinary(input, request), context))
        yield fromBinary(output, response);
      context.signal.throwIfAborted(); // methods end then as if all were said
    } catch (error) {
      throw toFinalError(error, context);
    }
  }
}

/** The methods that HTTP/1.1 can call, by their paths: those without a stream of requests. */
function describeMethods(methods: readonly Method[]): ReadonlyMap<string, MessageMethod> {
  return new Map(
    methods.flatMap((method) => {
      const descriptor = findDescriptor(method.path);
      return descriptor === undefined || method.requestStream
        ? []
        : [[method.path, new MessageMethod(descriptor, method)]];
    }),
  );
}

function findDescriptor(path: string): DescMethod | undefined {
  const [, service = '', name] = path.split('/');
  return REGISTRY.getService(service)?.methods.find((method) => method.name === name);
}

/** Where files are: `PUT /files/NAME` shares one, `GET /files/METAHASH/NAME` returns one. */
const FILES_PATH = '/files/';

/** Answers requests below `FILES_PATH`, because browsers cannot stream requests. It throws errors as the Connect protocol has them. */
function createFileHandler(methods: readonly Method[]): CallHandler {
  const byPath = new Map(methods.map((method) => [method.path, method]));
  return async (request, response, signal) => {
    const { segments, query } = parseUrl(request.url as string);
    const context = createCallContext({ headers: [...Object.entries(request.headers), ...toHeaders(query)], signal });
    const call: Parameters<typeof clientOf>[1] = (path, requests) =>
      (byPath.get(path) as Method).call(requests, context);
    const node = clientOf(NodeServiceDefinition, call) as NodeServiceClient;
    try {
      if (request.method === 'PUT') await receiveFile(request, response, node, segments.join('/'));
      else if (request.method === 'GET' || request.method === 'HEAD')
        await sendFile(response, node, signal, ...segments);
      else
        refuse(
          response.setHeader('allow', 'GET, HEAD, PUT'),
          405,
          'method not allowed; use PUT to share a file or GET to read it',
        );
    } catch (error) {
      throw toFinalError(error, context);
    }
  };
}

/** The parts of a path below `FILES_PATH`, and the query. */
function parseUrl(url: string): { readonly segments: readonly [string, ...string[]]; readonly query: URLSearchParams } {
  const [path = '', query] = url.split('?', 2);
  try {
    const segments = path.slice(FILES_PATH.length).split('/').map(decodeURIComponent) as [string, ...string[]];
    return { segments, query: new URLSearchParams(query) };
  } catch {
    throw new ConnectError('invalid percent-encoding in the URL; use %25 for a literal %', Code.InvalidArgument);
  }
}

/** A link has no headers, so its query names the node: `?node=n1&network=net1`. */
function toHeaders(query: URLSearchParams): [name: string, value: string][] {
  return ['node', 'network'].flatMap((name) => {
    const value = query.get(name);
    return value === null ? [] : [[`peerster-${name}`, encodeURIComponent(value)]];
  });
}

/** Shares the body of a request under a name. */
async function receiveFile(
  request: IncomingMessage,
  response: ServerResponse,
  node: NodeServiceClient,
  name: string,
): Promise<void> {
  const requests = toShareRequests(request, name);
  try {
    const answer = ShareFileResponse.toJSON(await node.shareFile(requests));
    response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(answer));
  } finally {
    await requests.return();
  }
}

async function* toShareRequests(request: IncomingMessage, name: string): AsyncGenerator<ShareFileRequest, void> {
  yield { content: { $case: 'name', value: name } };
  for await (const value of readPieces(request)) yield { content: { $case: 'data', value } };
}

/** Answers with a file, to be saved under a name or its own. */
async function sendFile(
  response: ServerResponse,
  node: NodeServiceClient,
  signal: AbortSignal,
  metahash: string,
  name?: string,
): Promise<void> {
  const responses = await startStream(node.readFile({ metahash }));
  const file = await findFile(node, metahash.toLowerCase());
  response.writeHead(200, {
    'content-type': 'application/octet-stream',
    'content-length': String(file.sizeBytes),
    'content-disposition': `attachment; filename*=UTF-8''${encodeFilename(name ?? file.name)}`,
    'x-content-type-options': 'nosniff',
  });
  if (response.req.method === 'HEAD') await responses.return();
  const data = mapStream(responses, (each) => each.data);
  await pipeline(data, response, { signal });
}

/** A file that the node has just begun to read. */
async function findFile(node: NodeServiceClient, metahash: string): Promise<NodeFile> {
  for (let pageToken = ''; ; ) {
    const { files, nextPageToken } = await node.listFiles({ pageToken });
    const file = files.find((each) => each.metahash === metahash);
    if (file !== undefined || nextPageToken === '') return file as NodeFile;
    pageToken = nextPageToken;
  }
}

/** As RFC 8187 wants it. */
function encodeFilename(name: string): string {
  return encodeURIComponent(name).replaceAll(/['()*]/g, (mark) => `%${mark.charCodeAt(0).toString(16)}`);
}

/** Most bytes of one message, as for gRPC. */
const MOST_BYTES = 4 * 1_024 * 1_024;

/**
 * The body of a request, piece by piece. What its reader leaves is read and dropped: browsers look at an answer only after they have sent everything.
 * Throws CANCELLED where the client breaks off.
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

/** The whole body of a request with one message. Throws RESOURCE_EXHAUSTED for one that is too large. */
async function readMessage(request: IncomingMessage): Promise<Buffer> {
  const pieces: Buffer[] = [];
  let length = 0;
  for await (const piece of readPieces(request)) {
    length += piece.length;
    if (length > MOST_BYTES)
      throw new ConnectError(`the request exceeds the limit of ${MOST_BYTES} bytes`, Code.ResourceExhausted);
    pieces.push(piece);
  }
  return Buffer.concat(pieces);
}

/** Waits for the first item of a stream, so that an error before it can be answered by a status. Returns the whole stream. */
async function startStream<Item>(items: AsyncIterable<Item>): Promise<AsyncGenerator<Item, void>> {
  const iterator = items[Symbol.asyncIterator]();
  return continueStream(iterator, await iterator.next());
}

async function* continueStream<Item>(
  iterator: AsyncIterator<Item>,
  first: IteratorResult<Item>,
): AsyncGenerator<Item, void> {
  try {
    for (let item = first; item.done !== true; item = await iterator.next()) yield item.value;
  } finally {
    await iterator.return?.();
  }
}

/** An error of the API as the Connect protocol has it: the same code, text and details. `details`: its google.rpc.Status. */
function toConnectError(error: ServerError, details: unknown): ConnectError {
  const code = Code[Code[error.code] as keyof typeof Code]; // both protocols have the same numbers
  return new ConnectError(error.details, code, undefined, details instanceof Uint8Array ? readDetails(details) : []);
}

/** The error that a call ends with: why it was ended from outside, or else what its method has thrown. */
function toFinalError(error: unknown, context: CallContext): unknown {
  const { reason } = context.signal as { readonly reason: unknown };
  if (reason instanceof ConnectError) return reason;
  return error instanceof ServerError ? toConnectError(error, context.trailer.get(DETAILS_KEY)) : error;
}

type ErrorDetail = NonNullable<ConstructorParameters<typeof ConnectError>[3]>[number];

/** Details of types that the API does not have are left out. */
function readDetails(bytes: Uint8Array): ErrorDetail[] {
  const status = REGISTRY.getMessage('google.rpc.Status');
  if (status === undefined) return [];
  const { details } = fromBinary(status, bytes) as unknown as { readonly details: readonly Any[] };
  return details.flatMap((detail) => {
    const value = anyUnpack(detail, REGISTRY);
    const desc = REGISTRY.getMessage(value?.$typeName ?? '');
    return value === undefined || desc === undefined ? [] : [{ desc, value }];
  });
}
