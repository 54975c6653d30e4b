// `peerster client`: a drop-in replacement for the client program of the EPFL course (CS-438). It accepts the same
// flags and prints the same error lines, but reaches the node over gRPC instead of UDP.
//
// Test harnesses start this command hundreds of times, so it uses grpc-js directly instead of loading the client
// library.

import { ChannelCredentials, Client, Metadata, type ServiceError, status } from '@grpc/grpc-js';
import { remoteAccessHint } from '../../../clients/typescript/src/hosts.js';
import * as api from '../../gen/peerster/v1/node.js';
import { addCredentialOptions, type CredentialFlags, readCredentials } from '../connection/options.js';
import { ExitError, type Io } from '../io.js';
import { commanderCommand } from '../parser/commander-command.js';
import { Option } from '../parser/declarations.js';
import { ShortHelpParser } from '../parser/short-help.js';
import { hostParser, integerParser, optionalIntegerParser } from '../parser/values.js';

interface ClientFlags extends CredentialFlags {
  readonly uiPort: number;
  readonly uiAddr: string;
  readonly msg?: string;
  readonly dest?: string;
  readonly file?: string;
  readonly index?: string;
  readonly request?: string;
  readonly keywords?: string;
  readonly budget?: number | '';
  readonly strict?: boolean;
}

async function run(flags: ClientFlags, io: Io): Promise<void> {
  const request = parseClientRequest(flags);
  if (typeof request === 'string') {
    io.out(`${request}\n`);
    if (request === BAD_FLAG_COMBINATION_MESSAGE)
      io.err(
        'peerster client: specify an action, for example --msg=hello; run "peerster help client" to list the valid flag combinations\n',
      );
    throw new ExitError(1);
  }
  const host = flags.uiAddr;
  const address = `${host.includes(':') && !host.startsWith('[') ? `[${host}]` : host}:${flags.uiPort}`;
  try {
    const response = await call({ address, tls: flags.tls, tokenFile: flags.tokenFile }, request);
    if (io.isInteractive && 'file' in response && response.file !== undefined)
      io.err(`peerster client: shared ${response.file.name} with metahash ${response.file.metahash}\n`);
  } catch (error) {
    // The client library throws a PeersterError if it cannot read the credentials. That error has no gRPC status, so it
    // bypasses `reportFailure`, which handles the errors of the call.
    if (error instanceof Error && error.name === 'PeersterError') throw error;
    reportFailure(error as ServiceError, address, flags, io);
  }
}

function reportFailure(error: ServiceError, address: string, flags: ClientFlags, io: Io): void {
  // UNAVAILABLE can come from gRPC, if the node is unreachable, or from a node that refuses the call, for example while
  // it drains. Only the node attaches details, and its refusal must not be reported as a failure to connect.
  const isFromNode = error.metadata?.get('grpc-status-details-bin').length > 0;
  if (error.code === status.UNAVAILABLE && isFromNode) return warn(error.details, flags, io);
  if (error.code === status.DEADLINE_EXCEEDED || error.code === status.UNAVAILABLE) {
    const hint = flags.tls ? '; "peerster status" reports problems with --tls' : remoteAccessHint(address, 'node');
    return warn(`cannot reach a node at ${address}; the request was probably not delivered${hint}`, flags, io);
  }
  if (error.code === status.NOT_FOUND) return warn(`${error.details}; the command had no effect`, flags, io);
  io.err(`peerster client: ${error.details}\n`);
  throw new ExitError(1);
}

/**
 * Prints a warning, which makes the command fail only if --strict is set. The course's UDP client cannot
 * detect these failures, so scripts written for that client expect success.
 */
function warn(message: string, flags: ClientFlags, io: Io): void {
  io.err(`peerster client: ${message}\n`);
  if (flags.strict) throw new ExitError(1);
}

const OPTIONS = [
  new Option('--ui-port <port>', "the node's UIPort")
    .alias('-UIPort')
    .argParser(integerParser(1, 65_535))
    .default(10_000),
  new Option('--ui-addr <address>', "the node's host name or IP address")
    .alias('-UIAddr')
    .argParser(hostParser('--ui-port'))
    .default('127.0.0.1'),
  new Option('--msg <text>', 'message to publish, or to send privately with --dest').text(),
  new Option('--dest <name>', 'recipient of a private message, or the node to download from').alias('-Dest'),
  new Option('--file <name>', 'name of the file to share from _SharedFiles, or of the file to create with --request'),
  new Option('--index <name>', 'share this file from _SharedFiles; same as --file without --request'),
  new Option('--request <hash>', 'download the file with this metahash (64 hex digits)'),
  new Option('--keywords <a,b>', 'search for files whose names contain any of these keywords; * is a wildcard'),
  new Option(
    '--budget <number>',
    'maximum number of nodes to search (default: expand the search automatically)',
  ).argParser(optionalIntegerParser(Number.MAX_SAFE_INTEGER)),
  new Option('--strict', 'exit with status 1 if the command had no effect, instead of only printing a warning'),
];

const COMMON_OPTIONS = ['--ui-port', '--msg', '--dest', '--file', '--request', '--keywords'];

const NOTES = `
Valid flag combinations:
  --msg                       publish a rumor to all nodes
  --msg --dest                send a private message
  --file or --index           share a file
  --file --request [--dest]   download a file
  --keywords [--budget]       search for files

Any other combination prints "ERROR (Bad argument combination)" and exits with
status 1. If there is no route to --dest or the file does not exist, the client
reports the problem on standard error. The client does not wait for downloads or
searches to finish.

Examples:
  peerster client --ui-port=10000 --msg=hello
  peerster client --ui-port 10001 --msg "only for bob" --dest bob
  peerster client --ui-port=10000 --file=film.mp4
  peerster client --ui-port=10001 --file=copy.mp4 --request=9f86…0a08 \\
    --dest=alice

The client waits up to 3 s for the node. If the node does not respond, the
client prints a warning to standard error and exits with status 0, as a UDP
client would. With --strict, it exits with status 1.`;

/** The `peerster client` command, which sends one request to a node and exits. */
export const clientCommand = commanderCommand((io) => {
  const parser = new ShortHelpParser('peerster client', COMMON_OPTIONS, {
    lastValueWins: true,
    acceptsEmptyValues: true,
    sharesVariables: true,
  }).description(
    'Sends one message or command to a node and exits. This command is compatible with the client from the EPFL course (CS-438), and every option also works with one dash.',
  );
  for (const option of OPTIONS) parser.addOption(option);
  return addCredentialOptions(parser)
    .addHelpText('after', NOTES)
    .action((flags: ClientFlags) => run(flags, io));
});

/** The address of the node to call, and the credentials to present. */
interface NodeTarget extends CredentialFlags {
  readonly address: string;
}

/** Time to wait for a node to accept the connection, and then to respond. The node may still be starting. */
const NODE_TIMEOUT_MS = 3_000;

/** Timeout of a ShareFile call, which must be long enough for the node to read a 1 GiB file. */
const SHARE_TIMEOUT_MS = 600_000;

/**
 * Options for the gRPC channel. The node is usually local, so a short reconnect backoff is cheap and allows several
 * connection attempts before the timeout.
 */
const CHANNEL_OPTIONS = {
  'grpc.initial_reconnect_backoff_ms': 50,
  'grpc.max_reconnect_backoff_ms': 200,
  'grpc.enable_http_proxy': 0,
};

/** The first response of any method that this command calls. */
type Response = api.SendMessageResponse | api.SearchFilesResponse | api.DownloadFileResponse | api.ShareFileResponse;

/**
 * Calls a method and cancels the call after the first response, which shows that the node accepted the request. A
 * search or download continues on the node afterward.
 *
 * Unary and server-streaming calls have the same wire format, so every method is called as a stream.
 *
 * @throws ServiceError if the call fails.
 */
async function call(node: NodeTarget, { method, request }: ClientRequest): Promise<Response> {
  const [client, metadata] = await connect(node);
  const { name, requestType, responseType } = api.NodeServiceDefinition.methods[method];
  const serialize = (message: object): Buffer =>
    Buffer.from(requestType.encode(requestType.fromPartial(message) as never).finish());
  const deserialize = (bytes: Buffer): Response => responseType.decode(bytes);
  const connectDeadline = Date.now() + NODE_TIMEOUT_MS;
  return new Promise<Response>((resolve, reject) => {
    client.waitForReady(connectDeadline, (timeoutError) => {
      const limit = method === 'shareFile' ? SHARE_TIMEOUT_MS : NODE_TIMEOUT_MS;
      const options = { deadline: timeoutError === undefined ? Date.now() + limit : connectDeadline };
      const path = `/${api.NodeServiceDefinition.fullName}/${name}`;
      const stream = client.makeServerStreamRequest(path, serialize, deserialize, request, metadata, options);
      // Canceling the stream also emits an error, which has no effect because the promise is already resolved.
      stream.on('error', reject);
      stream.once('data', (response: Response) => {
        resolve(response);
        stream.cancel();
      });
    });
  }).finally(() => client.close());
}

/** Creates a gRPC client and the metadata for its calls. The credentials code is loaded only if credentials are set. */
async function connect({ address, ...credentials }: NodeTarget): Promise<readonly [Client, Metadata]> {
  const metadata = new Metadata();
  if (credentials.tls === undefined && credentials.tokenFile === undefined)
    return [new Client(address, ChannelCredentials.createInsecure(), CHANNEL_OPTIONS), metadata];
  const { toGrpcCredentials } = await import('../../../clients/typescript/src/credentials.js');
  const { channel, options, metadata: added } = toGrpcCredentials(await readCredentials(credentials));
  for (const [name, value] of Object.entries(added)) metadata.set(name, value);
  return [new Client(address, channel, { ...CHANNEL_OPTIONS, ...options }), metadata];
}

/** The gRPC method and request that the command-line flags translate to. */
interface ClientRequest {
  readonly method: 'sendMessage' | 'searchFiles' | 'downloadFile' | 'shareFile';
  readonly request: object;
}

/** The error line that the course's client prints, byte for byte, for an invalid combination of flags. */
export const BAD_FLAG_COMBINATION_MESSAGE = 'ERROR (Bad argument combination)';
/** The error line that the course's client prints, byte for byte, for an invalid metahash. */
export const BAD_HASH_MESSAGE = 'ERROR (Unable to decode hex hash)';

const FLAG_ORDER = ['msg', 'dest', 'file', 'index', 'request', 'keywords', 'budget'] as const;

/**
 * Translates the flags into a gRPC request. As in the course's Go client, an empty flag is treated as unset.
 *
 * @returns The request, or the error line to print.
 */
export function parseClientRequest(
  flags: ClientFlags,
): ClientRequest | typeof BAD_FLAG_COMBINATION_MESSAGE | typeof BAD_HASH_MESSAGE {
  const valueOf = (name: (typeof FLAG_ORDER)[number]) => String(flags[name] ?? '');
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
      return buildDownloadRequest(valueOf('request'), valueOf('file'), valueOf('dest'));
    case 'keywords':
    case 'keywords budget':
      return {
        method: 'searchFiles',
        request: { keywords: valueOf('keywords').split(',').filter(Boolean), budget: BigInt(flags.budget || 0) },
      };
    default:
      return BAD_FLAG_COMBINATION_MESSAGE;
  }
}

function buildDownloadRequest(hash: string, name: string, source: string): ClientRequest | typeof BAD_HASH_MESSAGE {
  if (!/^[0-9a-fA-F]{64}$/.test(hash)) return BAD_HASH_MESSAGE;
  return {
    method: 'downloadFile',
    request: { metahash: hash.toLowerCase(), name, sources: source === '' ? [] : [source] },
  };
}
