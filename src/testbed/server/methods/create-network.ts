// The CreateNetwork handler. Converts a request to a `Scenario`, checks it against the server's policy, starts the
// engine, and registers the resulting network.

import type { CallContext } from 'nice-grpc';
import { hasCallerScope } from '../../../api/access/scope.js';
import { enumToString } from '../../../api/messages/enums.js';
import { isStrategyName } from '../../../core/dissemination/built-in-strategies.js';
import { invalidRequest, invalidSetting, PeersterError } from '../../../core/protocol/errors.js';
import { COURSE_MODE, type NodeMode, toModeOptions } from '../../../core/protocol/node-mode.js';
import { checkSettings } from '../../../core/protocol/settings.js';
import { CreateNetworkRequest, NetworkEngine } from '../../../gen/peerster/v1alpha/network.js';
import { validateClusterName } from '../../../node/option-checks.js';
import { decodeText } from '../../../text/utf8.js';
import { Digest } from '../../engines/digest.js';
import { runInTimeSlices, type TimeSlicingOptions } from '../../engines/time-slicing.js';
import {
  checkDirectory,
  checkProgramsAllowed,
  checkSandboxAvailable,
  type ProgramPolicy,
  programPolicyForCall,
  readProgram,
} from '../../launchers/api/program-messages.js';
import { parseGraphmlIncrementally } from '../../network-file/graphs/graphml.js';
import type { NamedGraph } from '../../network-file/graphs/named-graph.js';
import { parseNetworkFileIncrementally, readNetworkName } from '../../network-file/network-file.js';
import { chooseDefaultSeed } from '../../runner/default-seed.js';
import { openNetwork } from '../../runner/open-network.js';
import { type AttachedNode, hasCredentialPath } from '../../scenario/attached-node.js';
import type { AddNote } from '../../scenario/checks/problem.js';
import { complexityProblem, nodeCountProblem } from '../../scenario/checks/scenario.js';
import { RELIABLE_DISK } from '../../scenario/disk-behavior.js';
import { type ClusterConfig, findClusterConfigConflict, resolveClusterConfig } from '../../scenario/membership.js';
import {
  ENGINE_BY_INTERFACE,
  type ExternalProgram,
  type ProgramAssignment,
} from '../../scenario/programs/external-program.js';
import { checkEngine } from '../../scenario/programs/program-check.js';
import { EMPTY_SCENARIO, requiresCourseMode, type Scenario } from '../../scenario/scenario.js';
import type { EngineKind, ScenarioNode } from '../../scenario/scenario-node.js';
import { toSortedJson } from '../../scenario/stable-names.js';
import { strategiesOf, strategyOf } from '../../scenario/strategy.js';
import type { Incremental } from '../../scenario/topology/incremental.js';
import { HostedNetwork } from '../hosted-network.js';
import { checkFaultCount } from '../memory/admission.js';
import type { MemoryAccount } from '../memory/memory-budget.js';
import {
  estimateNetwork,
  estimateNodes,
  estimateParsing,
  estimateTimeline,
  estimateTimelineEntries,
  estimateYaml,
} from '../memory/memory-estimates.js';
import { MobilityPositions } from '../mobility-positions.js';
import { checkStrategyAllowed, readAttachedMessage, readLinkSettings, readStrategy } from '../network-messages.js';
import type { NetworkRegistry } from '../network-registry.js';
import { checkRadioRange } from '../radio.js';
import { RunEnd, readEndTime } from '../run-end.js';
import type { ScenarioWithFiles } from '../uploaded-strategies.js';
import { awaitVerdict } from '../verdict.js';
import { addLinks, addNewNodes, readScenarioNode } from './commands.js';
import { measureReport } from './queries.js';

/**
 * Creates and registers a network. If creation fails or the call is canceled, all resources are released.
 *
 * @throws PeersterError with the code NAME_IN_USE, INVALID_SETTING, INVALID_REQUEST, UNKNOWN_NODE, UNSUPPORTED,
 *   MISSING_SCOPE or MEMORY_BUDGET_EXCEEDED.
 */
function createNetwork(
  networks: NetworkRegistry,
  request: CreateNetworkRequest,
  call: CallContext,
): Promise<HostedNetwork> {
  return networks.add(request.name, async (name, deleted, memory) => {
    const signal = AbortSignal.any([call.signal, deleted]);
    const policy = programPolicyForCall(call, networks.programs);
    const scenario = await runInTimeSlices(readScenario(request, memory, policy), slicingOptions(memory, signal));
    networks.checkEngine(scenario.engine);
    if (request.attached.length > 0 && scenario.engine !== 'attached')
      throw invalidRequest(`"attached" cannot be used with the ${scenario.engine} engine, which starts its own nodes`);
    const programs = [...scenario.programs, ...scenario.nodes].flatMap(({ program }) => program ?? []);
    await checkSandboxAvailable(programs);
    return monitorStartup(programs, async () => {
      const hosted = await openHostedNetwork(networks, request, { scenario, memory }, { ...call, signal });
      try {
        await startNetwork(hosted, policy, signal);
        return hosted;
      } catch (error) {
        await hosted.close();
        throw error;
      }
    });
  });
}

/**
 * Calls `start`, which builds and starts the programs, and monitors the machine meanwhile. If overload can explain a
 * timeout, the error gets the metadata key `unclear`, which the clients' grading functions report as INVALID.
 */
async function monitorStartup<T>(programs: readonly ExternalProgram[], start: () => Promise<T>): Promise<T> {
  if (programs.length === 0) return start();
  const shortestLimit = (step: 'build' | 'start') => Math.min(...programs.map(({ limits }) => limits[step]));
  const { MachineMonitor } = await import('../../checker/machine/machine-monitor.js');
  const monitor = new MachineMonitor(shortestLimit('start'));
  monitor.start();
  try {
    return await start();
  } catch (error) {
    if (!(error instanceof PeersterError) || error.metadata['timedOut'] === undefined) throw error;
    const reason = monitor.explainTimeout(shortestLimit(error.metadata['step'] === undefined ? 'start' : 'build'));
    if (reason === undefined) throw error;
    const unclear = `the machine was overloaded (${reason})`;
    throw new PeersterError(error.code, `${unclear}: ${error.message}`, { ...error.metadata, unclear });
  } finally {
    monitor.stop();
  }
}

/** Returns options that measure the heap after each slice, and refuse a plan as soon as it has too many entries. */
function slicingOptions(memory: MemoryAccount, signal: AbortSignal): TimeSlicingOptions {
  return {
    signal,
    loop: memory.loop,
    onProgress: ({ unit, count }) => void (unit === 'commands' && memory.check([estimateTimelineEntries(count)])),
  };
}

interface RequestedNetwork {
  readonly scenario: Scenario;
  readonly memory: MemoryAccount;
}

async function openHostedNetwork(
  networks: NetworkRegistry,
  request: CreateNetworkRequest,
  { scenario: requested, memory }: RequestedNetwork,
  call: CallContext,
): Promise<HostedNetwork> {
  const digest = request.digest && requested.engine === 'emulated' ? new Digest() : undefined;
  const audit = digest === undefined ? undefined : { digest, invariants: false };
  const { scenario, remove } = await receiveStrategies(requested, request);
  const hasPrivateNodes = hasCallerScope(call);
  const options = {
    setUp: slicingOptions(memory, call.signal),
    loop: memory.loop,
    audit,
    hasPrivateNodes,
    hasPrivateDirectory: request.privateDirectory || networks.programs.isConfined,
  };
  const network = await openNetwork(scenario, options).catch((error: unknown) => {
    remove();
    throw error;
  });
  const { programs } = networks;
  const hosted = new HostedNetwork(scenario.name, network, {
    strategy: strategyOf(requested),
    programs,
    digest,
    request,
    memory,
  });
  hosted.closing.addEventListener('abort', remove);
  return hosted;
}

/** Adds the requested nodes that are not in the topology, and schedules the timeline and workload. */
async function startNetwork(hosted: HostedNetwork, policy: ProgramPolicy, signal: AbortSignal): Promise<void> {
  const { network, commands, request } = hosted;
  signal.throwIfAborted();
  await addRequestedNodes(hosted, request as CreateNetworkRequest, policy);
  signal.throwIfAborted();
  commands.begin(request as CreateNetworkRequest);
  const { engine, nodes, timeline, warmUp, mobility, assertions } = network.scenario;
  hosted.memory.reserve(estimateTimeline(engine, nodes.length, timeline));
  const { time } = hosted.engine;
  const start = time.now + warmUp;
  if (warmUp > 0) hosted.warmUpEnd = start;
  if (mobility?.range !== undefined)
    hosted.mobility = new MobilityPositions(hosted, network.paths, { ...mobility, range: mobility.range }, start);
  const endTime = readEndTime(request as CreateNetworkRequest, network.scenario, time.now);
  if (endTime !== undefined) hosted.end = new RunEnd(time, endTime, hosted.closing, () => measureReport(hosted));
  await runInTimeSlices(network.startScheduleIncrementally(warmUp), { signal, loop: hosted.memory.loop });
  if (request?.stopAtEnd === true && endTime === undefined && assertions.length > 0)
    awaitVerdict(network, start, hosted.closing).then(
      (verdict) => (hosted.verdict = verdict),
      () => {}, // The network has closed, or its clock has stopped with an error that every call reports.
    );
}

/** Creates a network, or returns the existing one if `open_existing` is set. Throws the errors of `createNetwork`. */
export async function openOrCreateNetwork(
  networks: NetworkRegistry,
  original: CreateNetworkRequest,
  call: CallContext,
): Promise<{ readonly hosted: HostedNetwork; readonly existed: boolean }> {
  const request = original.nameFromFile ? await withNameFromFile(networks, original, call) : original;
  const existing = await findExisting(networks, request);
  if (existing !== undefined) return { hosted: existing, existed: true };
  try {
    return { hosted: await createNetwork(networks, request, call), existed: false };
  } catch (error) {
    const taken =
      error instanceof PeersterError && error.code === 'NAME_IN_USE'
        ? await findExisting(networks, request)
        : undefined;
    if (taken === undefined) throw error;
    return { hosted: taken, existed: true }; // A concurrent call created the network first.
  }
}

/** Replaces `name_from_file` with the name, which the registry needs before the scenario can be read. */
async function withNameFromFile(
  networks: NetworkRegistry,
  request: CreateNetworkRequest,
  { signal }: CallContext,
): Promise<CreateNetworkRequest> {
  const { name, shape } = request;
  if (name !== '' || shape?.$case !== 'networkFile') return { ...request, nameFromFile: false };
  const memory = networks.budget.open('file');
  try {
    memory.reserve([estimateYaml(shape.value)]);
    const fileName = await runInTimeSlices(readNetworkName(shape.value, 'file'), slicingOptions(memory, signal));
    return { ...request, name: fileName, nameFromFile: false };
  } finally {
    memory.close();
  }
}

/**
 * Returns the existing network if the request sets `open_existing`. Throws NAME_IN_USE if a field that the request sets
 * differs from the request that created the network.
 */
async function findExisting(
  networks: NetworkRegistry,
  request: CreateNetworkRequest,
): Promise<HostedNetwork | undefined> {
  if (!request.openExisting) return undefined;
  if (request.name === '') throw invalidRequest('a name is required to open an existing network');
  const found = await networks.findWhenReady(request.name);
  if (found?.request === undefined) return found;
  const original = CreateNetworkRequest.toJSON(found.request) as Record<string, unknown>;
  const compared = { ...request, name: '', openExisting: false, defaultSeed: undefined, defaultJitter: false };
  const requested = CreateNetworkRequest.toJSON(compared) as Record<string, unknown>;
  const other = Object.keys(requested).filter(
    (field) => ![toSortedJson(original[field]), '{}'].includes(toSortedJson(requested[field])),
  );
  if (other.length === 0) return found;
  throw new PeersterError(
    'NAME_IN_USE',
    `network "${request.name}" already exists with different values for: ${other.join(', ')}; omit these options to open it, or choose another name`,
  );
}

/** Returns a warning if `open_existing` created an empty network, which suggests a misspelled name. */
export function describeCreationWarnings(
  { openExisting }: CreateNetworkRequest,
  { name, engine }: HostedNetwork,
  existed: boolean,
): string[] {
  const isEmpty = openExisting && !existed && engine.names.length === 0;
  return isEmpty ? [`network "${name}" did not exist, so an empty network was created`] : [];
}

/** Writes the custom strategies in a request to local files, if there are any. The code for this is loaded lazily. */
async function receiveStrategies(scenario: Scenario, { files }: CreateNetworkRequest): Promise<ScenarioWithFiles> {
  if (strategiesOf(scenario).every(isStrategyName)) return { scenario, remove: () => {} };
  const { writeUploadedStrategies } = await import('../uploaded-strategies.js');
  return writeUploadedStrategies(scenario, files);
}

/** Converts a request to a scenario, and reserves the memory for its nodes, links and workloads. */
function* readScenario(
  request: CreateNetworkRequest,
  memory: MemoryAccount,
  policy: ProgramPolicy,
): Incremental<Scenario> {
  const { settings, links, shape, strategy } = request;
  checkRadio(request);
  if (shape?.$case === 'networkFile') return yield* scenarioFromFile(request, shape.value, memory, policy);
  const program = readProgram(request.program, policy);
  const attached = readAttached(request, policy);
  const engine = readEngine(request.engine) ?? defaultEngine(program, attached);
  const seed = readSeed(request.seed) ?? readSeed(request.defaultSeed) ?? chooseDefaultSeed();
  const programs = programChoices(engine, program ?? defaultProgramFor(engine, policy));
  const scenario: Scenario = {
    ...EMPTY_SCENARIO,
    name: memory.network,
    engine,
    seed,
    ...readClusterKeys(request, policy),
    ...(yield* readGraph(request, engine, policy, memory)),
    settings: checkSettings(settings),
    links: readLinkSettings(links, request.defaultJitter && engine === 'emulated'),
    strategy: readStrategy(strategy, policy),
    programs: [...programs, ...programsToPrepare(request, engine, policy)],
    storage: request.storage ? RELIABLE_DISK : undefined,
    attached,
  };
  memory.reserve(estimateNetwork(scenario));
  return scenario;
}

/** Throws INVALID_REQUEST if the request has a radio range that is invalid or conflicts with another field. */
function checkRadio({ radioRange, shape, join }: CreateNetworkRequest): void {
  if (radioRange === undefined) return;
  checkRadioRange(radioRange);
  if (shape?.$case === 'networkFile')
    throw invalidRequest('a radio range cannot be combined with a network file; use "mobility" in the file instead');
  if (join.length > 0)
    throw invalidRequest(
      'a radio range cannot be combined with "join" because the nodes then choose their own neighbors; use "membership" instead',
    );
}

/** Returns the nodes to attach to. Throws MISSING_SCOPE if a caller without the admin scope supplies addresses. */
function readAttached({ attached }: CreateNetworkRequest, policy: ProgramPolicy): readonly AttachedNode[] {
  if (attached.length === 0) return policy.attached ?? [];
  const nodes = attached.map(readAttachedMessage);
  checkAttachAllowed(nodes, policy);
  return nodes;
}

/** Matches gRPC targets that contain a path or name a Unix domain socket. */
const SOCKET_PATH = /^unix:|[/\\]/;

/** Throws MISSING_SCOPE or UNSUPPORTED. The server reads a node's token file and sends the token to the node's address. */
function checkAttachAllowed(nodes: readonly AttachedNode[], { checkCaller, isConfined }: ProgramPolicy): void {
  checkCaller?.('attaching nodes');
  if (isConfined && nodes.some((node) => hasCredentialPath(node) || SOCKET_PATH.test(node.api)))
    throw new PeersterError(
      'UNSUPPORTED',
      "an unauthenticated caller cannot specify credential or socket paths for attached nodes; start the server with the node list (the client's attach option, or --attach)",
    );
}

function defaultEngine(program: ExternalProgram | undefined, attached: readonly AttachedNode[]): EngineKind {
  if (program !== undefined) return ENGINE_BY_INTERFACE[program.interface];
  return attached.length > 0 ? 'attached' : 'emulated';
}

/**
 * Lists the programs of individual nodes so that the engine prepares them, without assigning them to any node. An
 * emulated network can only run programs that it prepared at startup.
 */
function programsToPrepare(
  { nodes }: CreateNetworkRequest,
  engine: EngineKind,
  policy: ProgramPolicy,
): ProgramAssignment[] {
  if (engine !== 'emulated') return [];
  return nodes.flatMap(({ program }) => readProgram(program, policy) ?? []).map((program) => ({ nodes: [], program }));
}

/** Assigns the program, if there is one, to all nodes. Throws UNSUPPORTED if the engine cannot run the program. */
function programChoices(engine: EngineKind, program: ExternalProgram | undefined): ProgramAssignment[] {
  if (program === undefined) return [];
  checkEngine(program, engine);
  return [{ nodes: ['*'], program }];
}

function defaultProgramFor(engine: EngineKind, { defaultProgram }: ProgramPolicy): ExternalProgram | undefined {
  return defaultProgram !== undefined && ENGINE_BY_INTERFACE[defaultProgram.interface] === engine
    ? defaultProgram
    : undefined;
}

function* scenarioFromFile(
  request: CreateNetworkRequest,
  text: string,
  memory: MemoryAccount,
  policy: ProgramPolicy,
): Incremental<Scenario> {
  const { names, nodes, settings, links, program } = request;
  if (
    program !== undefined ||
    names.length > 0 ||
    nodes.length > 0 ||
    Object.keys(settings).length > 0 ||
    links !== undefined ||
    request.join.length + Object.keys(request.tags).length > 0 ||
    request.membership ||
    request.encrypted
  )
    throw invalidRequest(
      'a network file can be combined only with name, engine, seed, strategy, course and cluster; omit the other options',
    );
  const scenario = yield* parseWithinBudget(request, text, memory, policy);
  const strategy = readStrategy(request.strategy, policy) ?? scenario.strategy;
  for (const each of strategiesOf({ ...scenario, strategy })) checkStrategyAllowed(each, policy);
  if (scenario.programs.length > 0) checkProgramsAllowed(policy);
  if (scenario.pcap !== undefined)
    throw new PeersterError(
      'UNSUPPORTED',
      'the server does not write packet captures; run the file with "peerster network run --pcap" instead',
    );
  for (const { program: each } of scenario.programs) checkDirectory(each);
  if (scenario.attached.length > 0) checkAttachAllowed(scenario.attached, policy);
  const seed = readSeed(request.seed) ?? scenario.seed ?? readSeed(request.defaultSeed) ?? chooseDefaultSeed();
  return {
    ...scenario,
    attached: scenario.attached.length > 0 ? scenario.attached : readAttached(request, policy),
    name: memory.network,
    seed,
    mode: overrideMode(scenario.mode, request),
    strategy,
    storage: scenario.storage ?? (request.storage ? RELIABLE_DISK : undefined),
    programs: [...programChoices(scenario.engine, defaultProgramFor(scenario.engine, policy)), ...scenario.programs],
  };
}

/** Parses a network file, chooses its engine, and reserves its memory before validation starts to build parts of it. */
function* parseWithinBudget(
  request: CreateNetworkRequest,
  text: string,
  memory: MemoryAccount,
  { attached = [] }: ProgramPolicy,
): Incremental<Scenario> {
  const releases = [memory.reserve([estimateYaml(text)])];
  const load = (path: string): string => {
    const content = readSentFile(request, path);
    releases.push(memory.reserve([estimateParsing(content.length)])); // Aliases can load the same file many times.
    return content;
  };
  let engine = readEngine(request.engine);
  const parsed = yield* parseNetworkFileIncrementally(text, 'file', load, (scenario, hasEngineKey) => {
    const usesServerNodes = attached.length > 0 && !hasEngineKey && scenario.programs.length === 0;
    engine ??= request.attached.length > 0 || usesServerNodes ? 'attached' : scenario.engine;
    checkSize(engine, scenario.nodes.length);
    const problem = complexityProblem(scenario);
    if (problem !== undefined) throw invalidRequest(problem);
    checkFaultCount(scenario.links.length);
    for (const release of releases) release();
    memory.reserve(estimateNetwork({ ...scenario, engine }));
    memory.check(estimateTimeline(engine, scenario.nodes.length, scenario.timeline));
  });
  return { ...parsed, engine: engine as EngineKind };
}

/** Returns the contents of a file that the network file refers to. Throws if the request does not include the file. */
function readSentFile({ files }: CreateNetworkRequest, path: string): string {
  const bytes = Object.hasOwn(files, path) ? files[path] : undefined;
  if (bytes === undefined)
    throw new Error('the request does not include this file; add its content to "files" under the same name');
  return decodeText(bytes);
}

function readEngine(requested: NetworkEngine): EngineKind | undefined {
  const kind = enumToString(NetworkEngine, requested);
  if (kind === '')
    throw invalidRequest(`invalid engine ${requested}: must be 1 (emulated), 2 (local), 3 (processes) or 4 (attached)`);
  return kind === 'unspecified' ? undefined : (kind as EngineKind);
}

function readCluster({ cluster }: CreateNetworkRequest): string | undefined {
  return cluster === '' ? undefined : validateClusterName(cluster);
}

/** Applies a request's `course` and `cluster` fields to the mode of a network file. */
function overrideMode(mode: NodeMode, request: CreateNetworkRequest): NodeMode {
  const { course, cluster } = toModeOptions(mode);
  const keys = { course: request.course || course, cluster: readCluster(request) ?? cluster };
  return resolveClusterConfig(checkClusterKeys(keys)).mode;
}

function readClusterKeys(
  request: CreateNetworkRequest,
  policy: ProgramPolicy,
): Pick<Scenario, 'mode' | 'membership' | 'encrypted'> {
  const { course, join, membership, tags, encrypted, nodes } = request;
  const keys = { course, cluster: readCluster(request), join, membership: membership || undefined, tags, encrypted };
  const config = resolveClusterConfig(checkClusterKeys(keys));
  // The scenario omits the nodes that are not in the topology, but their options can imply the course mode too.
  const hasCourseNode = nodes.some((node) =>
    requiresCourseMode(readScenarioNode(node, node.name, readProgram(node.program, policy))),
  );
  return hasCourseNode && config.mode.kind === 'plain' ? { ...config, mode: COURSE_MODE } : config;
}

/** Returns the keys unchanged. Throws INVALID_SETTING if they contradict each other. */
function checkClusterKeys<Keys extends ClusterConfig>(keys: Keys): Keys {
  const conflict = findClusterConfigConflict(keys);
  if (conflict !== undefined) throw invalidSetting(conflict);
  return keys;
}

function readSeed(requested: bigint | undefined): number | undefined {
  if (requested === undefined) return undefined;
  if (requested <= BigInt(Number.MAX_SAFE_INTEGER)) return Number(requested);
  throw invalidRequest(`invalid seed ${requested}: must be at most ${Number.MAX_SAFE_INTEGER}`);
}

function* readGraph(
  request: CreateNetworkRequest,
  engine: EngineKind,
  policy: ProgramPolicy,
  memory: MemoryAccount,
): Incremental<Pick<Scenario, 'nodes' | 'topology' | 'describedLinks' | 'notes'>> {
  const { shape, names } = request;
  if (shape?.$case === 'topology') {
    const { name, nodes } = shape.value;
    checkSize(engine, nodes);
    memory.check([estimateNodes(engine, nodes)]);
    if (names.length > nodes)
      throw invalidRequest(`too many names: got ${names.length} for a topology of ${nodes} nodes`);
    const all = Array.from({ length: nodes }, (_, at) => names[at] ?? `n${at + 1}`);
    const startsUnlinked = request.join.length > 0 || request.radioRange !== undefined;
    const topology = name || (startsUnlinked ? [] : defaultTopology(nodes));
    return { nodes: scenarioNodesFor(request, all, policy), topology, describedLinks: [], notes: [] };
  }
  if (names.length > 0)
    throw invalidRequest(
      '"names" can be used only with "topology"; "links" and "nodes" already specify the node names',
    );
  const notes: string[] = [];
  // The clients report notes as warnings, which a correct graph must not cause.
  const addNote: AddNote = (note, isConfirmation) => void (isConfirmation || notes.push(note));
  const { names: linked, links, described = [] } = yield* readNamedGraph(shape, addNote);
  // The seed nodes must exist before any other node starts.
  const join = new Set(request.join);
  const seedNodes = request.nodes.map(({ name }) => name).filter((name) => join.has(name));
  const all = seedNodes.length === 0 ? linked : [...new Set([...linked, ...seedNodes])];
  checkSize(engine, all.length);
  return { nodes: scenarioNodesFor(request, all, policy), topology: links, describedLinks: described, notes };
}

/** Returns a ring, unless there are too few nodes to form one. */
function defaultTopology(nodeCount: number): string {
  return nodeCount < 3 ? 'line' : 'ring';
}

function* readNamedGraph(shape: CreateNetworkRequest['shape'], addNote: AddNote): Incremental<NamedGraph> {
  if (shape?.$case === 'graphml') return yield* parseGraphmlIncrementally(shape.value, addNote);
  const links = shape?.$case === 'edges' ? shape.value.links.map(({ a, b }) => [a, b] as const) : [];
  return { names: [...new Set(links.flat())], links };
}

function scenarioNodesFor(
  { nodes }: CreateNetworkRequest,
  names: readonly string[],
  policy: ProgramPolicy,
): ScenarioNode[] {
  const byName = new Map(nodes.map((node) => [node.name, node]));
  return names.map((name) => {
    const own = byName.get(name);
    return readScenarioNode(own ?? {}, name, readProgram(own?.program, policy));
  });
}

/** Adds the requested nodes that are not in the topology, and links the other nodes to their requested neighbors. */
async function addRequestedNodes(
  hosted: HostedNetwork,
  { nodes }: CreateNetworkRequest,
  policy: ProgramPolicy,
): Promise<void> {
  const inTopology = nodes.filter(({ name }) => hosted.engine.find(name) !== undefined);
  const configured = new Map(inTopology.map((node) => [node.name, node]));
  // A second entry for a node counts as an additional node, so that `addNewNodes` rejects its name.
  const extras = nodes.filter((node) => configured.get(node.name) !== node);
  if (extras.length > 0) await addNewNodes(hosted, extras, policy);
  const links = inTopology.flatMap(({ name: a, neighbors }) => neighbors.map((b) => ({ a, b })));
  if (links.length > 0) await addLinks(hosted, links);
}

/** Throws INVALID_SETTING if the number of nodes exceeds the engine's limit. */
function checkSize(engine: EngineKind, nodes: number): void {
  const problem = nodeCountProblem(engine, nodes);
  if (problem !== undefined) throw invalidSetting(problem);
}
