// Handlers for the `peerster network` subcommands that call a network server, such as `create`, `fault` and `watch`.
//
// Each handler calls NetworkService and either prints the response itself or returns it for `callServer` to print as
// text or JSON. The arguments and options are defined in parsers.ts.
import { Status } from 'nice-grpc';
import { connectToServer, type ServerConnection } from '../../../../clients/typescript/src/connect.js';
import { fromDuration, toDuration } from '../../../../clients/typescript/src/durations.js';
import { isUnreachable, PeersterError } from '../../../../clients/typescript/src/errors.js';
import * as faults from '../../../../clients/typescript/src/faults.js';
import { remoteAccessHint } from '../../../../clients/typescript/src/hosts.js';
import { selectNodes } from '../../../../clients/typescript/src/selection.js';
import { fromVersionVector, pagesOf, readAll } from '../../../../clients/typescript/src/values.js';
import { enumToString, stringToEnum } from '../../../api/messages/enums.js';
import type { Duration } from '../../../gen/google/protobuf/duration.js';
import { MemberChangeReason, MemberState, type VersionVectorEntry } from '../../../gen/peerster/v1/node.js';
import * as api from '../../../gen/peerster/v1alpha/network.js';
import { toFaultKindMessage, toLinkSelectionMessage } from '../../../testbed/engines/fault-messages.js';
import { parseFault, parseSelector } from '../../../testbed/network-file/parts/timeline.js';
import { YamlFileError } from '../../../testbed/network-file/yaml-file.js';
import { formatNames } from '../../../testbed/scenario/node-patterns.js';
import type { EngineKind } from '../../../testbed/scenario/scenario-node.js';
import { toAttachedMessage } from '../../../testbed/server/network-messages.js';
import { ErrorWithHint } from '../../../text/error-with-hint.js';
import { escapeName } from '../../../text/escape-name.js';
import { formatCount, formatNumber, formatPercent } from '../../../text/format.js';
import { OriginFormatter, originOf } from '../../../text/origin.js';
import { type CredentialFlags, readCredentials } from '../../connection/options.js';
import { describeUnanswered, isUnanswered } from '../../connection/unanswered-call.js';
import { flushOutput, type Io, UsageError } from '../../io.js';
import { formatJsonMessage, printList } from '../../output/format-values.js';
import { formatTable } from '../../output/table.js';
import { parseDurationMs, readNumber } from '../../parser/values.js';
import type { ClusterFlags } from '../options.js';
import { parseScenario, readAttachedNodes, readNetworkText } from '../read-network-file.js';

/** The options shared by all commands that call a network server. */
export interface NetworkClientFlags extends CredentialFlags {
  readonly address: string;
  readonly network?: string;
  readonly json?: boolean;
}

/** The context that is passed to a command handler. If `network` is empty, the server's only network is used. */
interface HandlerContext<Options = object> {
  readonly networks: api.NetworkServiceClient;
  readonly network: string;
  readonly flags: NetworkClientFlags & Options;
  readonly io: Io;
}

/**
 * A handler's output in two forms: a value for --json, and plain text. Undefined if the handler has already printed its
 * output.
 */
type HandlerOutput = readonly [json: unknown, text: string] | undefined;

export type NetworkCommandHandler<Options = object> = (
  context: HandlerContext<Options>,
  words: readonly string[],
) => Promise<HandlerOutput | void>;

/**
 * Connects to a network server, runs a handler and prints its output.
 *
 * @throws Error with a one-line description if the call fails.
 */
export async function callServer(
  flags: NetworkClientFlags,
  io: Io,
  handler: NetworkCommandHandler,
  words: readonly string[],
): Promise<void> {
  let server: ServerConnection | undefined;
  try {
    server = connectToServer(flags.address, await readCredentials(flags));
    const response = await handler({ networks: server.networks, network: flags.network ?? '', flags, io }, words);
    if (response !== undefined) io.out(`${flags.json ? JSON.stringify(response[0]) : response[1]}\n`);
  } catch (error) {
    throw error instanceof PeersterError ? new Error(describeFailure(error, flags)) : error;
  } finally {
    await server?.close();
  }
}

/** Describes a failed call. UNIMPLEMENTED without a reason means that the server does not offer NetworkService. */
function describeFailure(error: PeersterError, { address }: NetworkClientFlags): string {
  const { code, message, reason, metadata } = error;
  if (isUnreachable(error))
    return `cannot connect to a network server at ${address}; start one with "peerster network serve", or use --address if it is running elsewhere${remoteAccessHint(address, 'network server')}`;
  if (isUnanswered(error)) return describeUnanswered('network server', address, error);
  if (code === Status.UNIMPLEMENTED && reason === '')
    return `${address} is a single node, not a network server; start a server with "peerster network serve", or use --address to connect to a running server`;
  return (metadata['commandLine'] ?? message) || Status[code];
}

function formatMs(time: Duration | undefined): string {
  return time === undefined ? '-' : `${formatNumber(fromDuration(time))} ms`;
}

interface CreateFlags extends ClusterFlags {
  readonly topology?: string;
  readonly nodes?: number;
  readonly radioRange?: number;
  readonly engine?: EngineKind;
  readonly storage?: boolean;
  readonly attach?: string;
  readonly seed?: number;
  readonly strategy?: string;
  readonly cluster?: string;
}

/** Creates a network from a network file or a named topology. --network sets the name of the new network. */
export async function create(
  { networks, network, flags, io }: HandlerContext<CreateFlags>,
  [file]: readonly string[],
): Promise<HandlerOutput> {
  const { engine = 'unspecified', topology, nodes, radioRange, seed, strategy = '' } = flags;
  const { join = [], membership = false, encrypted = false } = flags;
  if (file !== undefined && radioRange !== undefined)
    throw new UsageError(`--radio-range cannot be combined with a network file; set "mobility" in ${file}`);
  if ((file === undefined) === (topology === undefined && join.length === 0 && radioRange === undefined))
    throw new UsageError(
      'specify either a network file or --topology (with optional --nodes); --join replaces --topology, and so does --radio-range',
    );
  if (file !== undefined && (membership || encrypted))
    throw new UsageError(
      `--membership and --encrypted cannot be combined with a network file; set these keys in ${file}`,
    );
  if (file !== undefined && nodes !== undefined)
    throw new UsageError(`--nodes cannot be combined with a network file; set the number of nodes in ${file}`);
  if (file !== undefined && flags.storage)
    throw new UsageError(`--storage cannot be combined with a network file; set "storage: true" in ${file}`);
  const response = await networks.createNetwork({
    name: network,
    engine: stringToEnum(api.NetworkEngine, engine),
    ...(seed !== undefined && { seed: BigInt(seed) }),
    strategy,
    cluster: flags.cluster ?? '',
    course: flags.course === true,
    join: [...join],
    membership,
    encrypted,
    radioRange,
    storage: flags.storage ?? false,
    attached: readAttachedNodes(flags).map(toAttachedMessage),
    ...(file === undefined
      ? { shape: { $case: 'topology', value: { name: topology ?? '', nodes: nodes ?? 10 } } }
      : await readNetworkFileRequest(file, io)),
  });
  for (const note of response.notes) io.err(`note: ${note}\n`);
  const created = response.network as api.Network;
  const details = [
    formatCount(created.nodeCount, 'node'),
    formatCount(Number(created.linkCount), 'link'),
    enumToString(api.NetworkEngine, created.engine),
  ];
  return [api.Network.toJSON(created), `${created.name}: ${details.join(', ')}, seed ${created.seed}`];
}

/** Reads and validates a network file and the files that it references. Throws UsageError if any of them is invalid. */
async function readNetworkFileRequest(
  file: string,
  io: Io,
): Promise<Pick<api.CreateNetworkRequest, 'shape' | 'files'>> {
  const source = await readNetworkText(file, io);
  await parseScenario(source, [], io);
  return { shape: { $case: 'networkFile', value: source.text }, files: Object.fromEntries(source.sources.slice(1)) };
}

/** Deletes a network, or cancels its creation if it is still being set up. */
export async function remove(
  { networks, network, flags, io }: HandlerContext,
  [name = network]: readonly string[],
): Promise<void> {
  // `network` comes from --network or from PEERSTER_NETWORK. The argument may override the variable, as any option
  // does, but an argument that contradicts --network makes it unclear which network to delete.
  if (![name, '', io.env['PEERSTER_NETWORK']].includes(network))
    throw new UsageError(`both "${name}" and --network ${network} select the network to delete; specify only one`);
  await networks.deleteNetwork({ network: name });
  if (!flags.json) io.out(`deleted${name === '' ? '' : ` ${name}`}\n`);
}

type NodesMethod = 'crashNodes' | 'pauseNodes' | 'resumeNodes' | 'removeNodes';

/** Returns a handler that calls `method` for the given nodes and prints the names of the affected nodes. */
export function createNodesHandler(method: NodesMethod, pastTense: string) {
  return async ({ networks, network }: HandlerContext, words: readonly string[]): Promise<HandlerOutput> => {
    const { names } = await networks[method]({ network, nodes: selectNodes(words) });
    return [names, names.length === 0 ? 'nothing to do' : `${pastTense}: ${formatNames(names, MAX_LISTED_NODES)}`];
  };
}

export async function restart(
  { networks, network, flags }: HandlerContext<{ readonly memory: 'kept' | 'lost' }>,
  words: readonly string[],
): Promise<HandlerOutput> {
  const { nodes } = await networks.restartNodes({
    network,
    nodes: selectNodes(words),
    memory: stringToEnum(api.NodeMemory, flags.memory),
  });
  const restarted = nodes.map(({ name, state }) => `${name} (${enumToString(api.NodeState, state)})`);
  return [
    nodes.map(({ name }) => name),
    `restarted (memory ${flags.memory}): ${formatNames(restarted, MAX_LISTED_NODES)}`,
  ];
}

const MAX_LISTED_NODES = 20;

/** Adds the named nodes, or one node that the server names. */
export async function add(
  { networks, network, flags }: HandlerContext<{ readonly neighbors?: string }>,
  words: readonly string[],
): Promise<HandlerOutput> {
  if (words.includes('')) throw new UsageError('a node name must not be empty; check for an unset shell variable');
  // Other commands read such a word as several nodes. It must not become the name of a single node.
  const selection = words.find((word) => /[,*?]|\.\./.test(word));
  if (selection !== undefined)
    throw new UsageError(
      `invalid node name "${selection}": must not be a list, range or pattern; give each new name as its own argument`,
    );
  const neighbors = flags.neighbors === undefined ? [] : splitNames(flags.neighbors);
  const requested = (words.length === 0 ? [''] : words).map((name) => ({ name, neighbors }));
  const names = (await networks.addNodes({ network, nodes: requested })).nodes.map(({ name }) => name);
  return [names, `added: ${formatNames(names, MAX_LISTED_NODES)}`];
}

/** Returns a handler that calls `method` for the link between two nodes. */
export function createLinkHandler(method: 'addLinks' | 'removeLinks', pastTense: string): NetworkCommandHandler {
  return async ({ networks, network }, [a = '', b = '']) => {
    await networks[method]({ network, links: [{ a, b }] });
    return [{ a, b }, `${pastTense}: ${a} and ${b}`];
  };
}

/** Places a node, or starts its journey and prints the travel time. */
export async function move(
  { networks, network, flags: { speed = 0 } }: HandlerContext<{ readonly speed?: number }>,
  [node = '', x = '', y = '']: readonly string[],
): Promise<HandlerOutput> {
  const destination = { x: readNumber(x, '<x>'), y: readNumber(y, '<y>') };
  const response = await networks.moveNode({ network, node, ...destination, speed });
  // Round up, so that advancing by the printed time reaches the arrival.
  const travelMs = Math.ceil(fromDuration(response.duration));
  const text = travelMs === 0 ? `is at (${x}, ${y})` : `arrives at (${x}, ${y}) in ${formatNumber(travelMs)} ms`;
  return [api.MoveNodeResponse.toJSON(response), `${node} ${text}`];
}

/** Runs a network for the given duration and returns the new network time. */
export async function advance(
  { networks, network, io }: HandlerContext,
  [duration = '']: readonly string[],
): Promise<HandlerOutput> {
  const response = await networks.advance(
    { network, duration: toDuration(parseDurationMs(duration, 'duration')) },
    { signal: io.stopSignal() },
  );
  return [api.AdvanceResponse.toJSON(response), `network time: ${formatMs(response.time)}`];
}

/**
 * Runs a network until a condition is met.
 *
 * @throws ErrorWithHint that explains the missing deliveries if the timeout expires first.
 */
export async function runUntil(
  { networks, network, flags, io }: HandlerContext<{ readonly timeout: string; readonly at?: string }>,
  words: readonly string[],
): Promise<void> {
  io.preserveExitStatus();
  const condition = readCondition(words, flags.at);
  const limit = toDuration(parseDurationMs(flags.timeout, '--timeout'));
  const response = await networks.runUntil({ network, condition, timeout: limit }, { signal: io.stopSignal() });
  if (flags.json) io.out(formatJsonMessage(api.RunUntilResponse, response));
  else if (response.conditionMet) io.out(`condition met at network time ${formatMs(response.time)}\n`);
  if (response.conditionMet) return;
  const { converged, description, missingRangeCount } = await networks.explain({ network });
  // If no deliveries are missing, no node has the rumor, for example because it was never published.
  const isUnpublished = condition.$case === 'delivered' && converged && missingRangeCount === 0n;
  throw new ErrorWithHint(
    `timed out after ${flags.timeout} waiting for the condition`,
    isUnpublished ? `no node has rumor ${words[2]} from ${words[1]}` : description,
  );
}

type Condition =
  | { readonly $case: 'converged'; readonly value: object }
  | {
      readonly $case: 'delivered';
      readonly value: {
        readonly nodes?: api.DeepPartial<api.NodeSelection>;
        readonly versionVector: VersionVectorEntry[];
      };
    };

const isRumorId = (word: string): boolean => /^[1-9]\d*$/.test(word) && Number(word) < 2 ** 32;

function readCondition([kind, origin, id = '', extra]: readonly string[], at: string | undefined): Condition {
  if (kind !== 'rumor' && at !== undefined) throw new UsageError('--at applies only to "rumor ORIGIN ID"');
  if (kind === 'converged' && origin === undefined) return { $case: 'converged', value: {} };
  if (kind !== 'rumor' || origin === undefined || extra !== undefined || !isRumorId(id))
    throw new UsageError(
      'invalid condition: expected "converged" or "rumor ORIGIN ID", for example "run-until rumor alice 1"',
    );
  const nodes = at === undefined ? {} : { nodes: selectNodes(at.split(',')) };
  return { $case: 'delivered', value: { ...nodes, versionVector: fromVersionVector({ [origin]: Number(id) }) } };
}

/** The options that set the ID and the duration of a fault. */
interface CommonFaultFlags {
  readonly id?: string;
  readonly for?: string;
}

interface FaultFlags extends CommonFaultFlags {
  readonly on?: string;
  readonly into?: string;
  readonly outOf?: string;
}

/** Injects a fault into the selected links. */
export function fault(
  context: HandlerContext<FaultFlags>,
  [kind = '', value]: readonly string[],
): Promise<HandlerOutput> {
  const kindMessage = toFaultKindMessage(parseFileSyntax(kind, () => parseFault(kind, value)));
  return addFault(context, { kind: kindMessage, selection: readSelection(context.flags) });
}

/** Partitions groups of nodes from each other. The remaining nodes form one more group. */
export function partition(
  context: HandlerContext<CommonFaultFlags & { readonly oneWay?: boolean }>,
  words: readonly string[],
): Promise<HandlerOutput> {
  return addFault(context, faults.partition(...words.map(splitNames), { oneWay: context.flags.oneWay === true }));
}

/** Heals the faults with the given IDs, or all faults if no IDs are given. */
export async function heal({ networks, network }: HandlerContext, words: readonly string[]): Promise<HandlerOutput> {
  const { ids } = await networks.healFaults({ network, ids: [...words] });
  return [ids, ids.length === 0 ? 'no active faults to heal' : `healed: ${ids.join(', ')}`];
}

async function addFault(
  { networks, network, io, flags: { id = '', for: durationText } }: HandlerContext<CommonFaultFlags>,
  fault: api.DeepPartial<api.Fault>,
): Promise<HandlerOutput> {
  const duration = durationText === undefined ? undefined : toDuration(parseDurationMs(durationText, '--for'));
  const { ids, notes } = await networks.addFaults({ network, faults: [{ ...fault, id, duration }] });
  for (const note of notes) io.err(`note: ${note}\n`);
  return [ids[0], `injected: ${ids[0]}`];
}

function readNodes(text: string): api.DeepPartial<api.NodeSelection> {
  return selectNodes(splitNames(text));
}

function splitNames(text: string): string[] {
  return text.split(',').map((name) => name.trim());
}

/**
 * Converts --on, --into or --out-of to a link selection. If none is set, all links are selected. --on also accepts a
 * selector in network file syntax.
 *
 * @throws UsageError if more than one of the options is set or the selector is invalid.
 */
function readSelection({ on, into, outOf }: FaultFlags): api.DeepPartial<api.LinkSelection> {
  const given = [on, into, outOf].filter((flag) => flag !== undefined);
  if (given.length > 1) throw new UsageError('--on, --into and --out-of are mutually exclusive');
  if (on?.startsWith('{') === true) return toLinkSelectionMessage(parseFileSyntax('--on', () => parseSelector(on)));
  if (on !== undefined) return { senders: readNodes(on) };
  if (into !== undefined) return { receivers: readNodes(into), oneWay: true };
  return outOf === undefined ? {} : { senders: readNodes(outOf), oneWay: true };
}

/**
 * Calls a function that parses network file syntax. The first parse error is rethrown as a UsageError that is prefixed
 * with `name`.
 */
function parseFileSyntax<T>(name: string, parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    throw error instanceof YamlFileError ? new UsageError(`${name}: ${error.problems[0]?.message}`) : error;
  }
}

const PAGE_SIZE = 10_000;

/** Prints all networks on the server. */
export async function list({ networks, flags, io }: HandlerContext): Promise<void> {
  const all = await readAll((page) => networks.listNetworks(page), 'networks');
  if (flags.json) return io.out(all.map((each) => formatJsonMessage(api.Network, each)).join(''));
  const rows = all.map((each) => [
    each.name,
    enumToString(api.NetworkEngine, each.engine),
    `${formatNumber(each.upNodeCount)} of ${formatNumber(each.nodeCount)} up`,
    formatNumber(Number(each.linkCount)),
    formatMs(each.time),
    String(each.activeFaultCount),
    String(each.seed),
  ]);
  const hint = 'no networks yet; create one with peerster network create --topology ring --nodes 10';
  await printList(['NAME', 'ENGINE', 'NODES', 'LINKS', 'TIME', 'FAULTS', 'SEED'], rows, hint, io);
}

/**
 * Formats the speed of a network, given as a multiple of real time. A speed of 0 means that time advances only during
 * API calls, and is not shown.
 */
function formatSpeed(speed: number): string {
  if (speed === 0) return '';
  return speed === 1 ? ', running in real time' : `, running at ${speed}x real time`;
}

/** Describes a network, or lists its nodes if --nodes is set. */
export async function get({
  networks,
  network,
  flags,
  io,
}: HandlerContext<{ readonly nodes?: boolean }>): Promise<HandlerOutput> {
  if (flags.nodes) return listNodes({ networks, network, flags, io });
  const response = await networks.getNetwork({ network });
  const summary = response.network as api.Network;
  const lines = [
    `${summary.name}: ${enumToString(api.NetworkEngine, summary.engine)}, ${summary.course ? 'course mode, ' : ''}${summary.cluster && `cluster ${summary.cluster}, `}strategy ${summary.strategy}, seed ${summary.seed}, time ${formatMs(summary.time)}${formatSpeed(summary.speed)}`,
    `${formatNumber(summary.upNodeCount)} of ${formatCount(summary.nodeCount, 'node')} up, ${formatCount(Number(summary.linkCount), 'link')}, ${formatCount(summary.scheduledActionCount, 'scheduled action')}${summary.radioRange === undefined ? '' : `, radio range ${summary.radioRange}`}`,
    ...(summary.failure === '' ? [] : [`failed: ${summary.failure}`]),
    ...response.faults.map((fault) => `fault ${fault.id}: ${fault.description}`),
  ];
  return [api.GetNetworkResponse.toJSON(response), lines.join('\n')];
}

async function listNodes({ networks, network, flags, io }: HandlerContext): Promise<undefined> {
  const all: api.NetworkNode[] = [];
  for await (const response of pagesOf((page) => networks.listNodes({ network, pageSize: PAGE_SIZE, ...page }))) {
    if (flags.json) io.out(formatJsonMessage(api.ListNodesResponse, response));
    else all.push(...response.nodes);
  }
  if (flags.json) return;
  const hasPositions = all.some(({ position }) => position !== undefined);
  const rows = all.map(({ name, state, linkCount, gossipAddress, uiAddress, position }) => [
    name,
    enumToString(api.NodeState, state),
    String(linkCount),
    gossipAddress || '-',
    uiAddress || '-',
    ...(hasPositions ? [formatPosition(position)] : []),
  ]);
  await printList(
    ['NAME', 'STATE', 'LINKS', 'GOSSIP ADDRESS', 'UIPORT', ...(hasPositions ? ['POSITION'] : [])],
    rows,
    'no nodes yet; add some with peerster network add',
    io,
  );
}

function formatPosition(position: api.Position | undefined): string {
  return position === undefined ? '-' : `(${Number(position.x.toPrecision(7))}, ${Number(position.y.toPrecision(7))})`;
}

/** Explains a rumor, private messages or downloads or, without arguments, everything that has not arrived. */
export async function explain({ networks, network }: HandlerContext, words: readonly string[]): Promise<HandlerOutput> {
  const response = await networks.explain({ network, ...parseExplainSubject(words) });
  return [api.ExplainResponse.toJSON(response), response.description];
}

function parseExplainSubject(words: readonly string[]): api.DeepPartial<api.ExplainRequest> {
  const [first = '', second = '', third = ''] = words;
  if (words.length === 0) return {};
  if (words.length === 3 && isRumorId(second)) return { rumor: { origin: first, id: Number(second), node: third } };
  if (first === 'private' && words.length <= 3) return { privateMessage: { origin: second, destination: third } };
  if (first === 'download' && second !== '' && words.length <= 3)
    return { download: { node: second, metahash: third } };
  throw new UsageError(
    'invalid arguments: expected ORIGIN ID NODE (for example "explain alice 1 n7"), "private [ORIGIN [DESTINATION]]", "download NODE [METAHASH]", or no arguments to list everything that is missing',
  );
}

/** Prints the metrics of a network, as a table or as the JSON report that the server produces. */
export async function report({ networks, network, flags, io }: HandlerContext): Promise<void> {
  const response = await networks.getReport({ network });
  io.out(flags.json ? `${response.json}\n` : formatReport(response.report as api.NetworkReport));
}

function formatReport(networkReport: api.NetworkReport): string {
  const rows = [
    ['nodes up', formatNumber(networkReport.upNodeCount), ''],
    ['rumors', formatNumber(Number(networkReport.rumorCount)), ''],
    ['deliveries', formatNumber(Number(networkReport.deliveryCount)), ''],
    ...networkReport.coverage.map(({ fraction, time }) => [
      `time to ${formatPercent(fraction)}`,
      time === undefined ? 'not reached' : formatMs(time),
      '',
    ]),
    ...formatStablePairs(networkReport.stable),
    ['residue', formatPercent(networkReport.residue), ''],
    ['max hops', formatNumber(networkReport.maxHops), `lower bound ${formatNumber(networkReport.lowerBoundHops)}`],
    ['rumors per delivery', formatNumber(networkReport.rumorsPerDelivery), 'lower bound 1'],
    ['packets per delivery', formatNumber(networkReport.packetsPerDelivery), ''],
    [
      'bytes per delivery',
      formatNumber(networkReport.bytesPerDelivery),
      `${formatNumber(networkReport.bytesWithHeadersPerDelivery)} with headers`,
    ],
    ['redundancy', formatNumber(networkReport.redundancy), ''],
    ...networkReport.packets.map(({ kind, packetCount, totalBytes }) => [
      `sent: ${kind}`,
      formatNumber(Number(packetCount)),
      `${formatNumber(Number(totalBytes))} bytes`,
    ]),
    ['packets lost', formatNumber(Number(networkReport.lostPacketCount)), ''],
  ];
  return formatTable(['', formatMs(networkReport.time), ''], rows);
}

function formatStablePairs(stable: api.StablePairsReport | undefined): string[][] {
  if (!stable?.pairCount) return [];
  return [
    ['stable pairs', formatNumber(Number(stable.pairCount)), ''],
    ['stable delivered', formatPercent(stable.deliveredFraction), 'within 5 s'],
    ['stable median', stable.medianLatency === undefined ? 'not reached' : formatMs(stable.medianLatency), ''],
  ];
}

interface WatchFlags {
  readonly node?: string;
  readonly kind?: string;
  readonly fromBeginning?: boolean;
  readonly aggregate?: string;
}

const EVENT_KINDS = ['packet', 'accepted', 'node', 'link', 'member', 'fault'];

/** Prints the events of a network, one per line, until the user presses Ctrl-C or the network is deleted. */
export async function watch({ networks, network, flags, io }: HandlerContext<WatchFlags>): Promise<void> {
  const { node, kind, fromBeginning, aggregate, json } = flags;
  const signal = io.stopSignal();
  const filter = { nodes: node?.split(',') ?? [], kinds: kind?.split(',').map(readKind) ?? [] };
  const stream = networks.watchNetwork(
    {
      network,
      filter,
      fromBeginning: fromBeginning === true,
      ...(aggregate !== undefined && { aggregateInterval: toDuration(parseDurationMs(aggregate, '--aggregate')) }),
    },
    { signal },
  );
  const origins = new OriginFormatter();
  try {
    for await (const response of stream) {
      if (response.event?.$case === 'subscribed') io.err(`peerster network watch: watching ${flags.address}\n`);
      io.out((json ? formatJson(response) : formatText(response, origins)).join(''));
      await flushOutput(io);
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}

function readKind(name: string): api.NetworkEventKind {
  if (!EVENT_KINDS.includes(name))
    throw new UsageError(`invalid --kind value "${name}": must be one of ${EVENT_KINDS.join(', ')}`);
  return stringToEnum(api.NetworkEventKind, name);
}

function formatJson({ event: item }: api.WatchNetworkResponse): string[] {
  if (item?.$case === 'batch') return item.value.events.map((event) => formatJsonMessage(api.NetworkEvent, event));
  if (item?.$case === 'aggregate') return [formatJsonMessage(api.NetworkAggregate, item.value)];
  return item?.$case === 'missedEventCount' ? [`${JSON.stringify({ missedEventCount: String(item.value) })}\n`] : [];
}

function formatText({ event: item }: api.WatchNetworkResponse, origins: OriginFormatter): string[] {
  if (item?.$case === 'batch')
    return item.value.events.map((event) => `${formatTime(event.time)}  ${formatEvent(event, origins)}\n`);
  if (item?.$case === 'aggregate') return [`${formatTime(item.value.endTime)}  ${formatAggregate(item.value)}\n`];
  return item?.$case === 'missedEventCount'
    ? [`${' '.repeat(11)}  ${item.value} events were dropped because the client could not keep up\n`]
    : [];
}

function formatTime(time: api.NetworkEvent['time']): string {
  return `${formatNumber(Math.round(fromDuration(time)))} ms`.padStart(11);
}

function formatEvent({ node: name, payload }: api.NetworkEvent, origins: OriginFormatter): string {
  const node = escapeName(name);
  switch (payload?.$case) {
    case 'packet': {
      const { receiver, kind, sizeBytes, lost, delay } = payload.value;
      return `${node} → ${escapeName(receiver)}  ${kind}, ${sizeBytes} bytes, ${lost ? 'lost' : `${Math.round(fromDuration(delay))} ms`}`;
    }
    case 'accepted':
      origins.add(originOf(payload.value));
      return `${node} accepted rumor ${payload.value.id} from ${escapeName(origins.format(originOf(payload.value)))}${payload.value.sender === '' ? '' : ` via ${escapeName(payload.value.sender)}`}`;
    case 'change':
      return `${node} ${enumToString(api.NodeChange, payload.value)}`;
    case 'link':
      return `${node} and ${escapeName(payload.value.peer)} ${payload.value.up ? 'linked' : 'unlinked'}`;
    case 'member': {
      const { name: member, state, reason } = payload.value;
      return `${node} lists ${escapeName(member)} as ${enumToString(MemberState, state)} (${enumToString(MemberChangeReason, reason)})`;
    }
    case 'fault':
      return `fault ${escapeName(payload.value.id)} ${payload.value.active ? 'started' : 'ended'}`;
    case 'trace':
    case undefined:
      return node;
  }
}

function formatAggregate({
  packets,
  publishedCount,
  deliveryCount,
  lostPacketCount,
  upNodeCount,
}: api.NetworkAggregate): string {
  const sent = packets.map(({ kind, packetCount: count }) => `${formatNumber(Number(count))} ${kind}`).join(', ');
  return `${sent || 'nothing'} sent, ${formatNumber(Number(lostPacketCount))} lost, ${publishedCount} published, ${formatNumber(Number(deliveryCount))} deliveries, ${formatCount(upNodeCount, 'node')} up`;
}
