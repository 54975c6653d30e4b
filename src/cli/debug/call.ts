// `peerster call`: calls any gRPC method with a JSON request, using the service descriptors that are built into the
// program.

import { type DescMessage, type DescMethod, fromBinary, type Message, toBinary, toJson } from '@bufbuild/protobuf';
import { ChannelCredentials, Client, Metadata, type ServiceError, status } from '@grpc/grpc-js';
import { loadFileDescriptorSetFromBuffer, type MethodDefinition, type ServiceDefinition } from '@grpc/proto-loader';
import { ClientError, Status, Metadata as Trailer } from 'nice-grpc-common';
import { openChannel } from '../../../clients/typescript/src/channel.js';
import { fromGrpcError } from '../../../clients/typescript/src/errors.js';
import { remoteAccessHint } from '../../../clients/typescript/src/hosts.js';
import { parseJsonRequest } from '../../api/gateway/json.js';
import { API_REGISTRY } from '../../api/registry.js';
import { STATUS_DETAILS_KEY } from '../../api/status.js';
import { suggestSpelling } from '../../core/protocol/spelling.js';
import { DESCRIPTOR_SET } from '../../gen/descriptors.js';
import { DURATION_UNITS, parseQuantity } from '../../text/units.js';
import { type NodeClientFlags, networkOption, nodeClientParser } from '../connection/node-connection.js';
import { readCredentials } from '../connection/options.js';
import { readArgument } from '../input.js';
import { flushOutput, type Io, UsageError, withUsageErrors } from '../io.js';
import { commanderCommand } from '../parser/commander-command.js';
import { Argument, Option } from '../parser/declarations.js';

interface CallFlags extends NodeClientFlags {
  readonly timeout?: string;
}

const EXAMPLES = [
  'peerster call',
  `peerster call SendMessage '{"text": "hello"}'`,
  `peerster call WatchRumors '{"fromBeginning": true}'`,
  'peerster call grpc.health.v1.Health/Check',
  `peerster call --address 10100 CreateNetwork '{"topology": {"name": "ring", "nodes": 5}}'`,
  `peerster call --address 10100 --node n3 SendMessage '{"text": "hello"}'`,
];

/** The `peerster call METHOD [JSON]` command. */
export const callCommand = commanderCommand((io) =>
  nodeClientParser(
    'call',
    'Calls a gRPC method and prints each response as a line of JSON. Lists all methods if no method is specified.',
    EXAMPLES,
    networkOption(), // The methods of NetworkService need no node.
  )
    .addArgument(
      new Argument('[method]', 'method name, prefixed with the service name if ambiguous').completes(() =>
        listMethods().map(({ name }) => name),
      ),
    )
    .argument(
      '[json]',
      'request in proto3 JSON (one per line for client-streaming methods); use - for standard input',
      '{}',
    )
    .addOption(new Option('--timeout <seconds>', 'call timeout, in seconds or with a unit such as 500ms').overridable())
    .action(async (method: string | undefined, json: string, flags: CallFlags) => {
      if (method === undefined) io.out(listMethods().map(formatMethod).join(''));
      else await callMethod(findMethod(method), await readArgument(json, io, 'the request', 'jsonRequests'), flags, io);
    }),
);

function formatMethod(method: DescMethod): string {
  const { path, requestStream, responseStream } = getDefinition(method);
  const stream = (streams: boolean) => (streams ? 'stream ' : '');
  return `${path.slice(1)} (${stream(requestStream)}${method.input.name}) returns (${stream(responseStream)}${method.output.name})\n`;
}

/**
 * Calls a method and prints each response as a line of JSON. Unary and streaming calls have the same wire format, so
 * every method is called as a bidirectional stream.
 */
async function callMethod(method: DescMethod, json: string, flags: CallFlags, io: Io): Promise<void> {
  const requests = readRequests(method, json, flags);
  const stop = io.stopSignal();
  const { channel, metadata } = openChannel(flags.address, await readCredentials(flags));
  // The client ignores its credentials argument because the channel already has credentials.
  const client = new Client(flags.address, ChannelCredentials.createInsecure(), { channelOverride: channel });
  const toLine = (bytes: Buffer): string => `${formatMessage(method.output, bytes)}\n`;
  const { path } = getDefinition(method);
  const toBuffer = (bytes: Uint8Array): Buffer => Buffer.from(bytes);
  const stream = client.makeBidiStreamRequest(
    path,
    toBuffer,
    toLine,
    buildMetadata(flags, metadata),
    parseDeadline(flags),
  );
  stop.addEventListener('abort', () => stream.cancel());
  try {
    for (const request of requests) stream.write(request);
    stream.end();
    for await (const line of stream as AsyncIterable<string>) {
      io.out(line);
      await flushOutput(io);
    }
  } catch (error) {
    if (!stop.aborted) throw new Error(await describeFailure(error as ServiceError, flags), { cause: error });
    if (!getDefinition(method).responseStream) throw new Error('interrupted before the response', { cause: error });
  } finally {
    client.close();
  }
}

/**
 * Builds the call metadata, which contains the credentials and the names of the target node and network. A network
 * server uses the names to route the call. They are percent-encoded because gRPC metadata must be ASCII.
 */
function buildMetadata({ node, network }: CallFlags, credentials: Readonly<Record<string, string>>): Metadata {
  const metadata = new Metadata();
  for (const [name, value] of Object.entries(credentials)) metadata.set(name, value);
  if (node !== undefined) metadata.set('peerster-node', encodeURIComponent(node));
  if (network !== undefined) metadata.set('peerster-network', encodeURIComponent(network));
  return metadata;
}

/**
 * Parses the JSON requests and encodes them as protobuf. If a request has an empty `network` field, the field is set
 * from --network. This is necessary because only NodeService reads the network name from the call metadata.
 */
function readRequests(method: DescMethod, json: string, { network = '' }: CallFlags): Uint8Array[] {
  const { input } = method;
  const lines = getDefinition(method).requestStream ? json.split('\n').filter((line) => line.trim() !== '') : [json];
  return lines.map((text) => {
    const request: Message & { network?: string } = withUsageErrors(() => parseJsonRequest(input, text));
    if (request.network === '') request.network = network;
    return toBinary(input, request);
  });
}

function parseDeadline({ timeout }: CallFlags): { deadline?: number } {
  if (timeout === undefined) return {};
  const ms = parseQuantity(timeout, DURATION_UNITS, 's');
  if (ms === undefined || ms === 0)
    throw new UsageError(
      `invalid --timeout value "${timeout}": must be a positive number of seconds or a duration, for example 500ms`,
    );
  return { deadline: Date.now() + ms };
}

/**
 * Formats a failed call, for example `INVALID_ARGUMENT (TEXT_TOO_LONG): details`. Errors returned by a node include a
 * reason, whereas connection errors generally do not.
 */
async function describeFailure(
  { code, details: text, metadata }: ServiceError,
  { address, timeout }: CallFlags,
): Promise<string> {
  const trailer = Trailer({ [STATUS_DETAILS_KEY]: metadata?.get(STATUS_DETAILS_KEY) ?? [] });
  const error = await fromGrpcError(
    new ClientError('call', Status[status[code] as keyof typeof Status], text),
    trailer,
  );
  const { reason, message } = error;
  if (reason !== '' && reason !== 'UNTRUSTED_SERVER') return `${Status[error.code]} (${reason}): ${message}`;
  if (error.code === Status.DEADLINE_EXCEEDED)
    return `DEADLINE_EXCEEDED: the call did not finish within --timeout ${timeout}`;
  if (error.code === Status.UNAVAILABLE)
    return `UNAVAILABLE: cannot reach a node at ${address}; use --address to specify a different address${remoteAccessHint(address, 'node')}`;
  return `${Status[error.code]}: ${message}`;
}

/** Formats an encoded message as one line of proto3 JSON, omitting fields that are not set. */
function formatMessage(type: DescMessage, bytes: Uint8Array): string {
  return JSON.stringify(toJson(type, fromBinary(type, bytes), { registry: API_REGISTRY }));
}

/** Service definitions in the format that grpc-js uses, by full service name. */
const definitions = loadFileDescriptorSetFromBuffer(Buffer.from(DESCRIPTOR_SET, 'base64'));

function getDefinition({ parent, name }: DescMethod): MethodDefinition<object, object> {
  return (definitions[parent.typeName] as ServiceDefinition)[name] as MethodDefinition<object, object>;
}

/** Returns the methods of all services, with Peerster's services first. */
export function listMethods(): readonly DescMethod[] {
  const services = [...API_REGISTRY].filter((type) => type.kind === 'service');
  const rank = (name: string) => (name.startsWith('peerster.') ? 0 : 1);
  return services.sort((a, b) => rank(a.typeName) - rank(b.typeName)).flatMap((service) => service.methods);
}

/**
 * Finds a method by name, ignoring case.
 *
 * @param name The method name, optionally qualified: `SendMessage`, `NodeService/SendMessage` or
 *   `peerster.v1.NodeService.SendMessage`.
 * @throws UsageError if no method matches.
 */
export function findMethod(name: string): DescMethod {
  const normalized = name.replace(/^\//, '').replaceAll('/', '.').toLowerCase();
  const methods = listMethods();
  const found = methods.find((method) =>
    `.${method.parent.typeName}.${method.name}`.toLowerCase().endsWith(`.${normalized}`),
  );
  if (found !== undefined) return found;
  const suggestion = suggestSpelling(
    name,
    methods.map((method) => method.name),
  );
  throw new UsageError(
    `unknown method "${name}"; ${suggestion === undefined ? 'run "peerster call" for a list of methods' : `did you mean "${suggestion}"?`}`,
  );
}
