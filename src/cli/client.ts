import { ChannelCredentials, Client, Metadata, type ServiceError, status } from '@grpc/grpc-js';
import * as api from '../gen/peerster/v1/node.js';
import type { CredentialFlags } from './commander-command.js';
import { type Flag, type FlagValues, goCommand, parseInteger } from './go-flags.js';
import type { Io } from './io.js';

async function run(values: FlagValues, io: Io): Promise<number> {
  const port = parseInteger('-UIPort', values.text('UIPort') as string, 1, 65_535);
  const request = parseClientRequest(values);
  if (typeof request === 'string') {
    io.out(`${request}\n`);
    if (request === BAD_COMBINATION)
      io.err(
        'peerster client: specify an action, for example -msg=hello; use -help to list the valid flag combinations\n',
      );
    return 1;
  }
  const host = values.text('UIAddr') as string;
  const address = `${host.includes(':') && !host.startsWith('[') ? `[${host}]` : host}:${port}`;
  try {
    const response = await call({ address, tls: values.text('tls'), tokenFile: values.text('token-file') }, request);
    if (io.isInteractive && 'file' in response && response.file !== undefined)
      io.err(`peerster client: shared ${response.file.name} with metahash ${response.file.metahash}\n`);
    return 0;
  } catch (error) {
    return reportFailure(error as ServiceError, address, values, io);
  }
}

function reportFailure(error: ServiceError, address: string, values: FlagValues, io: Io): number {
  if (error.code === status.DEADLINE_EXCEEDED || error.code === status.UNAVAILABLE) {
    return warn(`cannot reach a node at ${address}; the request was probably not delivered`, values, io);
  }
  if (error.code === status.NOT_FOUND) return warn(`${error.details}; the command had no effect`, values, io);
  io.err(`peerster client: ${error.details}\n`);
  return 1;
}

/** A program that sent one datagram would know nothing of this: a warning, unless -strict. */
function warn(message: string, values: FlagValues, io: Io): number {
  io.err(`peerster client: ${message}\n`);
  return values.isOn('strict') ? 1 : 0;
}

export const CLIENT_FLAGS: readonly Flag[] = [
  { name: 'UIPort', value: 'PORT', fallback: '10000', about: "the node's UIPort" },
  { name: 'UIAddr', value: 'ADDRESS', fallback: '127.0.0.1', about: "the node's host name or IP address" },
  {
    name: 'tls',
    value: 'DIR',
    about: 'connect over TLS with the certificates in this directory (see docs/guides/secure-api.md)',
  },
  { name: 'token-file', value: 'FILE', about: 'authenticate with the bearer token in this file' },
  { name: 'msg', value: 'TEXT', about: 'message to publish, or to send privately with -dest' },
  { name: 'dest', alias: 'Dest', value: 'NAME', about: 'recipient of a private message, or the node to download from' },
  {
    name: 'file',
    value: 'NAME',
    about: 'file in _SharedFiles to share; with -request, the name to save the download as',
  },
  { name: 'index', value: 'NAME', about: 'share this file from _SharedFiles; same as -file without -request' },
  { name: 'request', value: 'HASH', about: 'download the file with this metahash (64 hex digits)' },
  {
    name: 'keywords',
    value: 'A,B',
    about: 'search for files whose names contain any of these keywords; * is a wildcard',
  },
  { name: 'budget', value: 'N', about: 'maximum number of nodes to search (default: expand the search automatically)' },
  { name: 'strict', about: 'exit with status 1 if the command had no effect, instead of only printing a warning' },
];

const CLIENT_USAGE = `Usage: peerster client [FLAGS]

Sends one message or command to a node and exits. This command is compatible
with the client from the EPFL course (CS-438).
`;

const CLIENT_NOTES = `Valid flag combinations:
  -msg                        publish a rumor to all nodes
  -msg -dest                  send a private message
  -file or -index              share a file
  -file -request [-dest]      download a file
  -keywords [-budget]         search for files

Any other combination prints "ERROR (Bad argument combination)" and exits with
status 1. If there is no route to -dest or the file does not exist, the client
reports the problem on standard error. The client does not wait for downloads or
searches to finish.

Examples:
  peerster client -UIPort=10000 -msg=hello
  peerster client -UIPort 10001 -msg "only for bob" -dest bob
  peerster client -UIPort=10000 -file=film.mp4
  peerster client -UIPort=10001 -file=copy.mp4 -request=9f86…0a08 -dest=alice

The client waits up to 3 s for the node. If the node does not respond, the
client prints a warning to standard error and exits with status 0, as a UDP
client would. With -strict, it exits with status 1.
`;

/** `peerster client`: one command to a node, as the course programs' client gives it. */
export const clientCommand = goCommand({
  usage: CLIENT_USAGE,
  flagGroups: { Flags: CLIENT_FLAGS },
  notes: CLIENT_NOTES,
  isDeployed: false,
  run,
});

/** The node that is called, with the credentials for it. */
interface NodeTarget extends CredentialFlags {
  readonly address: string;
}

/** How long to wait for a node, ms. It may be starting at this moment. */
const NODE_TIMEOUT = 3_000;

/** How long a connected node may take to read a file of 1 GiB, ms. */
const SHARE_TIMEOUT = 600_000;

/** A refused connection is tried again quickly: the wait is short and the node is near. */
const CHANNEL = {
  'grpc.initial_reconnect_backoff_ms': 50,
  'grpc.max_reconnect_backoff_ms': 200,
  'grpc.enable_http_proxy': 0,
};

/** What a method answers first. */
type Response = api.SendMessageResponse | api.SearchFilesResponse | api.DownloadFileResponse | api.ShareFileResponse;

/**
 * Calls a method of a node, and leaves it after its first response, by which the node accepts the command: a search or a download goes on without this call.
 * On the wire each method is a stream both ways, so that one kind of call does for all. Rejects with ServiceError. Uses the bare client: harnesses call this
 * hundreds of times.
 */
async function call(node: NodeTarget, { method, request }: ClientRequest): Promise<Response> {
  const [client, metadata] = await connect(node);
  const { name, requestType, responseType } = api.NodeServiceDefinition.methods[method];
  const serialize = (message: object): Buffer =>
    Buffer.from(requestType.encode(requestType.fromPartial(message) as never).finish());
  const deserialize = (bytes: Buffer): Response => responseType.decode(bytes);
  const connectedBy = Date.now() + NODE_TIMEOUT;
  return new Promise<Response>((resolve, reject) => {
    client.waitForReady(connectedBy, (timeoutError) => {
      const limit = method === 'shareFile' ? SHARE_TIMEOUT : NODE_TIMEOUT;
      const options = { deadline: timeoutError === undefined ? Date.now() + limit : connectedBy };
      const path = `/${api.NodeServiceDefinition.fullName}/${name}`;
      const stream = client.makeServerStreamRequest(path, serialize, deserialize, request, metadata, options);
      stream.on('error', reject); // comes after `resolve` too, when the stream is left
      stream.once('data', (response: Response) => {
        resolve(response);
        stream.cancel();
      });
    });
  }).finally(() => client.close());
}

/** The client of a node, with the metadata of its calls. What reads certificates is loaded only where there are any. */
async function connect({ address, ...credentials }: NodeTarget): Promise<readonly [Client, Metadata]> {
  const metadata = new Metadata();
  if (credentials.tls === undefined && credentials.tokenFile === undefined)
    return [new Client(address, ChannelCredentials.createInsecure(), CHANNEL), metadata];
  const { toGrpcCredentials } = await import('../../clients/typescript/src/credentials.js');
  const { readCredentials } = await import('./commander-command.js');
  const { channel, options, metadata: added } = toGrpcCredentials(await readCredentials(credentials));
  for (const [name, value] of Object.entries(added)) metadata.set(name, value);
  return [new Client(address, channel, { ...CHANNEL, ...options }), metadata];
}

/** The call that a client's arguments ask for. */
interface ClientRequest {
  readonly method: 'sendMessage' | 'searchFiles' | 'downloadFile' | 'shareFile';
  readonly request: object;
}

/** Error messages of the course programs, byte for byte. */
export const BAD_COMBINATION = 'ERROR (Bad argument combination)';
export const BAD_HASH = 'ERROR (Unable to decode hex hash)';

const FLAG_ORDER = ['msg', 'dest', 'file', 'index', 'request', 'keywords', 'budget'] as const;

/** The call, or the course's error message. As in Go, an empty flag counts as not given. Throws UsageError for an invalid budget. */
export function parseClientRequest(values: FlagValues): ClientRequest | typeof BAD_COMBINATION | typeof BAD_HASH {
  const valueOf = (name: (typeof FLAG_ORDER)[number]) => values.text(name) ?? '';
  switch (FLAG_ORDER.filter((name) => valueOf(name) !== '').join(' ')) {
    case 'msg':
    case 'msg dest':
      return { method: 'sendMessage', request: { text: valueOf('msg'), destination: valueOf('dest') } };
    case 'file':
    case 'index':
      return {
        method: 'shareFile',
        request: { content: { $case: 'path', value: valueOf('file') || valueOf('index') } },
      };
    case 'file request':
    case 'dest file request':
      return requestDownload(valueOf('request'), valueOf('file'), valueOf('dest'));
    case 'keywords':
    case 'keywords budget': {
      const budget = parseInteger('-budget', valueOf('budget') || '0', 0, Number.MAX_SAFE_INTEGER);
      return {
        method: 'searchFiles',
        request: { keywords: valueOf('keywords').split(',').filter(Boolean), budget: BigInt(budget) },
      };
    }
    default:
      return BAD_COMBINATION;
  }
}

function requestDownload(hash: string, name: string, source: string): ClientRequest | typeof BAD_HASH {
  if (!/^[0-9a-fA-F]{64}$/.test(hash)) return BAD_HASH;
  return {
    method: 'downloadFile',
    request: { metahash: hash.toLowerCase(), name, sources: source === '' ? [] : [source] },
  };
}
