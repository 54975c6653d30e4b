// Tests that the network server's HTTP transports return the same results as gRPC.

import {
  createFileRegistry,
  type DescField,
  type DescMessage,
  type DescMethod,
  type DescService,
  fromBinary,
  fromJson,
  type JsonObject,
  type JsonValue,
  type Message,
  type Registry,
  toJson,
} from '@bufbuild/protobuf';
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { ConnectError, createClient, type Transport } from '@connectrpc/connect';
import { codeToString } from '@connectrpc/connect/protocol-connect';
import {
  createConnectTransport,
  createGrpcTransport,
  createGrpcWebTransport,
  Http2SessionManager,
} from '@connectrpc/connect-node';
import { expect, test } from 'vitest';
import { DESCRIPTOR_SET } from '../../../src/gen/descriptors.js';
import { networkRequest, startTestServer, type TestServer } from './test-server.js';

const REGISTRY: Registry = createFileRegistry(
  fromBinary(FileDescriptorSetSchema, Buffer.from(DESCRIPTOR_SET, 'base64')),
);

/** Descriptors of Peerster's own services. */
const SERVICES = [...REGISTRY].filter(
  (type): type is DescService => type.kind === 'service' && type.typeName.startsWith('peerster.'),
);

/** A call to an arbitrary method, with its JSON request and its target node. */
interface AnyCall {
  readonly address: string;
  readonly method: DescMethod;
  readonly request: JsonObject;
  readonly node: string;
}

/** The result of a call: its first response, or its error. */
type CallOutcome =
  | { readonly response: JsonValue }
  | { readonly code: string; readonly reason: string | undefined; readonly message: string };

/** Functions that make a call, by protocol. */
const CALLERS: Readonly<Record<'gRPC' | 'curl' | 'Connect' | 'gRPC-Web', (call: AnyCall) => Promise<CallOutcome>>> = {
  gRPC: callByGrpc,
  curl: callByCurl,
  Connect: (call) =>
    callByClient(call, createConnectTransport({ baseUrl: `http://${call.address}`, httpVersion: '1.1' })),
  'gRPC-Web': (call) =>
    callByClient(call, createGrpcWebTransport({ baseUrl: `http://${call.address}`, httpVersion: '1.1' })),
};

/** Makes a call as `curl --json REQUEST URL` would. A streaming response has one line per message. */
async function callByCurl({ address, method, request, node }: AnyCall): Promise<CallOutcome> {
  const headers = { 'content-type': 'application/json', 'peerster-node': node };
  const url = `http://${address}/${method.parent.typeName}/${method.name}`;
  const answer = await fetch(url, { method: 'POST', headers, body: JSON.stringify(request) });
  const json = JSON.parse(await readFirstLine(answer)) as JsonValue;
  if (answer.ok) return { response: json };
  const { code, message, details } = json as unknown as ConnectErrorJson;
  return { code, message, reason: details?.[0]?.debug.reason };
}

interface ConnectErrorJson {
  readonly code: string;
  readonly message: string;
  readonly details?: readonly { readonly debug: { readonly reason: string } }[];
}

async function readFirstLine(answer: Response): Promise<string> {
  let text = '';
  for await (const piece of answer.body as AsyncIterable<Uint8Array>) {
    text += Buffer.from(piece).toString();
    if (text.includes('\n')) break;
  }
  return text;
}

async function callByClient({ method, request, node }: AnyCall, transport: Transport): Promise<CallOutcome> {
  const client = createClient(method.parent, transport) as unknown as Record<
    string,
    (request: Message, options: object) => unknown
  >;
  const message = fromJson(method.input, request, { registry: REGISTRY });
  const call = client[method.localName]?.(message, { headers: { 'peerster-node': node } });
  try {
    const response = method.methodKind === 'unary' ? await call : await first(call as AsyncIterable<Message>);
    return { response: toJson(method.output, response as Message, { registry: REGISTRY }) };
  } catch (error) {
    const known = ConnectError.from(error);
    const [info] = known.findDetails(typeNamed('google.rpc.ErrorInfo')) as unknown as readonly {
      readonly reason: string;
    }[];
    return { code: codeToString(known.code), message: known.rawMessage, reason: info?.reason };
  }
}

async function callByGrpc(call: AnyCall): Promise<CallOutcome> {
  const baseUrl = `http://${call.address}`;
  const sessionManager = new Http2SessionManager(baseUrl);
  try {
    return await callByClient(call, createGrpcTransport({ baseUrl, sessionManager }));
  } finally {
    sessionManager.abort();
  }
}

function typeNamed(name: string): DescMessage {
  return REGISTRY.getMessage(name) as DescMessage;
}

async function first<Item>(items: AsyncIterable<Item>): Promise<Item> {
  for await (const item of items) return item;
  throw new Error('the stream was empty');
}

/**
 * The methods that browsers can call on a network server. This excludes client-streaming methods, and
 * AttachmentService, which only standalone nodes provide.
 */
const METHODS = SERVICES.filter(({ name }) => name !== 'AttachmentService')
  .flatMap(({ methods }) => methods)
  .filter(({ methodKind }) => methodKind === 'unary' || methodKind === 'server_streaming');

/**
 * Sample values for request fields, keyed by field name. A request that needs any other field fails, and the test then
 * compares the errors.
 */
const VALUES: Readonly<Record<string, JsonValue>> = {
  network: 'net1',
  node: 'n1',
  origin: 'n1',
  id: 1,
  text: 'hello',
  nodes: { names: ['n2'] },
  links: [{ a: 'n1', b: 'n2' }],
  topology: { name: 'ring', nodes: 3 },
  delivered: { nodes: { names: ['n3'] }, versionVector: [{ origin: 'n1', lastId: 1 }] },
};

function requestOf({ input }: DescMethod): JsonObject {
  const fits = ({ name, fieldKind }: DescField) =>
    Object.hasOwn(VALUES, name) && Array.isArray(VALUES[name]) === (fieldKind === 'list');
  return Object.fromEntries(
    input.fields.filter(fits).map(({ jsonName, name }) => [jsonName, VALUES[name] as JsonValue]),
  );
}

/** Replaces all networks on the server with one new, converged network. */
async function resetNetwork({ networks, node }: TestServer): Promise<void> {
  for (const { name } of (await networks.listNetworks({})).networks) await networks.deleteNetwork({ network: name });
  await networks.createNetwork(networkRequest('ring', 3, { name: 'net1' }));
  await node('n1').sendMessage({ text: 'hello' });
  await networks.awaitConverged({});
}

/** Calls every method and returns the outcomes by name. The network is reset after each call that may change it. */
async function callAll(server: TestServer, caller: keyof typeof CALLERS): Promise<Record<string, CallOutcome>> {
  const { address } = server;
  const outcomes: Record<string, CallOutcome> = {};
  let isUnchanged = false;
  for (const method of METHODS) {
    if (!isUnchanged) await resetNetwork(server);
    outcomes[method.name] = maskRandomValues(
      await CALLERS[caller]({ address, method, node: 'n1', request: requestOf(method) }),
    );
    isUnchanged =
      /^(Get|List|Explain|Watch)/.test(method.name) || !('response' in (outcomes[method.name] as CallOutcome));
  }
  return outcomes;
}

/** Masks the values that differ between runs: random IDs, seeds and wall-clock times. */
function maskRandomValues(outcome: CallOutcome): CallOutcome {
  const text = JSON.stringify(outcome, (key, value: unknown) => (['createTime', 'seed'].includes(key) ? 'any' : value));
  return JSON.parse(
    text.replaceAll(/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|(?<="resumeToken":"[\w~]{12})[\w~]{5}/g, 'any'),
  ) as CallOutcome;
}

for (const caller of ['curl', 'Connect'] as const)
  test(`every method returns the same result over ${caller} as over gRPC`, {
    tags: [caller === 'curl' ? 'slow' : 'extended'],
  }, async () => {
    const server = await startTestServer({ page: 'none' });
    const expected = await callAll(server, 'gRPC');
    expect(Object.values(expected).filter((outcome) => 'response' in outcome).length).toBeGreaterThan(
      METHODS.length / 2,
    );
    expect(await callAll(server, caller)).toEqual(expected);
  });

test('gRPC-Web calls return the same responses and errors as gRPC calls', async () => {
  const { address, internalErrors } = await startTestServer({ page: 'none' });
  const [listNetworks, watchNetwork] = ['ListNetworks', 'WatchNetwork'].map((name) =>
    METHODS.find((method) => method.name === name),
  );
  const call = { address, node: 'n1', request: {} };
  expect(await CALLERS['gRPC-Web']({ ...call, method: listNetworks as DescMethod })).toEqual({ response: {} });
  const refused = { ...call, method: watchNetwork as DescMethod };
  expect(await CALLERS['gRPC-Web'](refused)).toEqual(await CALLERS.gRPC(refused));
  expect(internalErrors).toEqual([]);
});
