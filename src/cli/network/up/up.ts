// `peerster network up`: starts a network, serves its API and runs a demo.
//
// The demo publishes messages, partitions the network, publishes on both sides and heals the partition. After each
// phase, it waits until the messages have been delivered. Users can control the network through the API at any time, so
// the demo must tolerate crashed or removed nodes and a partition that heals early.

import { setTimeout } from 'node:timers/promises';
import { connectToServer, type ServerConnection } from '../../../../clients/typescript/src/connect.js';
import { PeersterError } from '../../../../clients/typescript/src/errors.js';
import { Node } from '../../../../clients/typescript/src/node.js';
import { Random } from '../../../core/protocol/random.js';
import { MessageKind } from '../../../gen/peerster/v1/node.js';
import { LimitMonitor } from '../../../node/limit-monitor.js';
import { setBlocking } from '../../../system/line-writer.js';
import { whenAborted } from '../../../system/when-aborted.js';
import { DeliveryBoard, type RumorRow } from '../../../testbed/report/terminal/board.js';
import { type Display, liveDisplay, plainDisplay, terminalScreen } from '../../../testbed/report/terminal/display.js';
import { chooseDefaultSeed } from '../../../testbed/runner/default-seed.js';
import { openNetwork } from '../../../testbed/runner/open-network.js';
import type { ScenarioRunner } from '../../../testbed/runner/scenario-runner.js';
import type { DelayRange, LinkFault } from '../../../testbed/scenario/faults/fault.js';
import { resolveClusterConfig } from '../../../testbed/scenario/membership.js';
import { formatNames } from '../../../testbed/scenario/node-patterns.js';
import { defaultEngineFor, type ProgramAssignment } from '../../../testbed/scenario/programs/external-program.js';
import { EMPTY_SCENARIO, type Scenario } from '../../../testbed/scenario/scenario.js';
import type { EngineKind } from '../../../testbed/scenario/scenario-node.js';
import type { Topology } from '../../../testbed/scenario/topology/links.js';
import { bisect } from '../../../testbed/scenario/topology/measures.js';
import { makeTopology } from '../../../testbed/scenario/topology/registry.js';
import { type NetworkServer, serveNetworks } from '../../../testbed/server/serve-networks.js';
import { formatPercent } from '../../../text/format.js';
import { displayWidth } from '../../../text/width.js';
import { allowsColor, type Io, UsageError, withUsageErrors } from '../../io.js';
import { programName } from '../../output/format-values.js';
import { applyAndPrintRecipes, resolveAutoBuild } from '../../programs/external-programs.js';
import { type ProgramFlags, resolveProgramAssignments } from '../../programs/options.js';
import { findWebUiFile } from '../../serving/web-files.js';
import { type ClusterFlags, DEFAULT_PORTS } from '../options.js';
import { readAttachedNodes } from '../read-network-file.js';
import { chooseApiPort, chooseFirstUiPort, type PortChoice } from './ports.js';

const DEFAULT_DELAY = { min: 100, max: 300 };
const NO_DELAY = { min: 0, max: 0 };

/** Speed of an emulated network during the demo, as a multiple of real time. */
const DEMO_SPEED = { watched: 1, once: 20 };

/** Starts and serves a network and runs the demo. The network then runs until Ctrl-C, unless --once is set. */
export async function runUp(given: UpFlags, io: Io, preferredPorts = DEFAULT_PORTS): Promise<void> {
  const programs = applyAndPrintRecipes(await resolveAutoBuild(resolveProgramAssignments(given)), io);
  const attached = readAttachedNodes(given, programs);
  const flags = { ...given, engine: chooseEngine(given, programs) };
  const seed = flags.seed ?? chooseDefaultSeed();
  const random = new Random(seed);
  const delayRange = flags.delay ?? (flags.once ? NO_DELAY : DEFAULT_DELAY);
  const topology = withUsageErrors(() => makeTopology(flags.topology, flags.nodes, random.fork('topology')));
  io.stopSignal(); // Install the signal handlers now, so that an interruption during startup still cleans up.
  const ui = await chooseUiPort(flags, topology.nodes, preferredPorts);
  const network = await openDemoNetwork({ ...flags, uiPort: ui.port }, delayRange, topology, {
    seed,
    programs,
    attached,
  });
  const description = describeDemoNetwork({ ...flags, delay: delayRange, seed });
  let server: NetworkServer | undefined;
  try {
    const api: PortChoice =
      flags.port === undefined ? await chooseApiPort(preferredPorts.apiPort) : { port: flags.port };
    const notes = [ui, api].flatMap(({ note }) => (note === undefined ? [] : [`note: ${note}`]));
    for (const note of notes) io.err(`${note}\n`);
    server = await serveNetworks({
      host: '127.0.0.1',
      port: api.port,
      insecure: false,
      network: ['net1', network],
      limits: new LimitMonitor((_, message) => io.err(`warning: ${message}\n`)),
      page: findWebUiFile(),
    });
    await runDemo({
      flags,
      io,
      network,
      server,
      sides: bisect(topology),
      random: random.fork('story'),
      description,
      notes,
    });
  } finally {
    await (server ?? network).close();
  }
}

/** Returns the value of --ui-port if it is set. Only the local engine can assign UIPorts. */
async function chooseUiPort(
  { uiPort, port, engine }: ResolvedUpFlags,
  nodeCount: number,
  preferred: typeof DEFAULT_PORTS,
): Promise<PortChoice> {
  if (uiPort !== undefined || engine !== 'local') return { port: uiPort ?? 0 };
  return chooseFirstUiPort(preferred.uiPort, nodeCount, port ?? preferred.apiPort);
}

async function openDemoNetwork(
  flags: ResolvedUpFlags & { readonly uiPort: number },
  delay: DelayRange,
  topology: Topology,
  given: Pick<Scenario, 'seed' | 'programs' | 'attached'>,
): Promise<ScenarioRunner> {
  const { engine, loss, uiPort, once, strategy } = flags;
  if (uiPort > 0 && engine !== 'local')
    throw new UsageError(`--ui-port requires --engine local; the ${engine} engine does not support choosing UIPorts`);
  const names = Array.from({ length: topology.nodes }, (_, node) => given.attached[node]?.name ?? `n${node + 1}`);
  const pairs = topology.edges.map(([a, b]) => [names[a], names[b]] as [string, string]);
  const nodes = names.map((name) => ({ name }));
  const links = linkFaults(delay, loss);
  const network = await openNetwork(
    {
      ...EMPTY_SCENARIO,
      ...given,
      ...resolveClusterConfig(flags),
      engine,
      nodes,
      topology: flags.join ? [] : pairs,
      links,
      strategy,
    },
    { uiPort },
  );
  if (network.engine.time.isVirtual) network.engine.time.setSpeed(once ? DEMO_SPEED.once : DEMO_SPEED.watched);
  return network;
}

/** Returns the engine that the options select or the external nodes require. Throws UsageError if the two conflict. */
function chooseEngine({ engine, attach }: UpFlags, programs: readonly ProgramAssignment[]): EngineKind {
  if (attach !== undefined) return 'attached';
  if (programs.length === 0) return engine ?? 'local';
  const required = defaultEngineFor(programs);
  if (engine === undefined || engine === required) return required;
  throw new UsageError(`these external nodes require --engine ${required}, not --engine ${engine}`);
}

function linkFaults(delay: DelayRange, loss: number): LinkFault[] {
  const links: LinkFault[] = [];
  if (delay.max > 0) links.push({ on: { links: 'all' }, fault: { kind: 'delay', distribution: 'uniform', ...delay } });
  if (loss > 0) links.push({ on: { links: 'all' }, fault: { kind: 'loss', probability: loss } });
  return links;
}

/** The options of `peerster network up`. */
export interface UpFlags extends ProgramFlags, ClusterFlags {
  /** Engine that runs the nodes. Defaults to `local`, or to the engine that the external or attached nodes require. */
  readonly engine?: EngineKind;
  /** Path of a file that lists running nodes to attach to. */
  readonly attach?: string;
  readonly nodes: number;
  readonly topology: string;
  readonly delay?: DelayRange;
  readonly loss: number;
  readonly seed?: number;
  /** Name of a built-in strategy, or the absolute path of a custom strategy module. */
  readonly strategy?: string;
  /** Port of the network API, or 0 for a free port. If unset, the default port is preferred. */
  readonly port?: number;
  /** UIPort of the first node, or 0 for free ports. If unset, the default ports are preferred. */
  readonly uiPort?: number;
  /** Time limit for a message to reach all nodes, in seconds. */
  readonly timeout: number;
  readonly once?: boolean;
  readonly plain?: boolean;
}

/** The options of `peerster network up` after the engine has been chosen. */
type ResolvedUpFlags = UpFlags & { readonly engine: EngineKind };

/** The state of a running demo. */
interface Demo {
  readonly flags: UpFlags;
  readonly io: Io;
  readonly network: ScenarioRunner;
  readonly server: NetworkServer;
  /** The side of the partition, 0 or 1, for each node. */
  readonly sides: readonly number[];
  readonly random: Random;
  readonly description: DemoDescription;
  /** Notes about default ports that were unavailable. They have already been written to standard error. */
  readonly notes: readonly string[];
  /** Connection through which the demo publishes messages, as any other client would. */
  readonly connection: ServerConnection;
  readonly display: Display;
  readonly board: DeliveryBoard;
  readonly pace: typeof NORMAL_PACE;
  readonly signal: AbortSignal;
}

/**
 * Runs the demo on a started network. Returns when the demo ends with --once, when the command is stopped, or when no
 * nodes remain.
 */
async function runDemo(options: Omit<Demo, 'connection' | 'display' | 'board' | 'pace' | 'signal'>): Promise<void> {
  const { flags, network, server } = options;
  const stop = options.io.stopSignal();
  const { names } = network.engine;
  const startedAt = performance.now();
  const clock = () => performance.now() - startedAt;
  const board = new DeliveryBoard(names);
  const display = openDisplay(options, board, clock);
  const connection = connectToServer(server.address);
  const noneLeft = new AbortController();
  const stopObserving = network.engine.observe({
    onNodeChange: () => names.every((_, node) => network.engine.state(node) === 'removed') && noneLeft.abort(),
  });
  const finished = new AbortController();
  const signal = AbortSignal.any([finished.signal, stop]);
  const pace = flags.once ? FULL_SPEED : NORMAL_PACE;
  try {
    const watching = watchDeliveries(
      Node.fromConnection(connection, { node: '*' }),
      board,
      clock,
      (node, row) => display.onDelivery(node, row),
      signal,
    );
    const watched = Promise.race([watching, whenAborted(noneLeft.signal)]).then(() => !signal.aborted);
    const running = runDemoAndWait({ ...options, connection, display, board, pace, signal }).then(() => false);
    const areNodesGone = await Promise.race([watched, running]);
    finished.abort();
    await running.catch(() => undefined); // Wait for the demo so that its output cannot follow the final line.
    if (areNodesGone) display.explain('No nodes remain: they were all removed, or the network was deleted.');
  } catch (error) {
    if (!stop.aborted) throw error;
  } finally {
    finished.abort();
    stopObserving();
    await connection.close();
    display.close();
  }
}

/** Runs the demo script and prints example commands, then waits for the stop signal unless --once is set. */
async function runDemoAndWait(demo: Demo): Promise<void> {
  const { flags, network, server, display, signal } = demo;
  const pageHint = ` Open the web UI to watch and inject faults: ${server.pageUrl}`;
  // The live display hides the notes that were printed to standard error, so show them again.
  const notes = isLive(flags, demo.io) ? demo.notes.map((note) => ` ${note}`) : [];
  if (!flags.once) display.showCommands([pageHint, ...notes]);
  try {
    await runDemoScript(demo);
  } catch (error) {
    if (!(error instanceof NotConvergedError) || flags.once) throw error;
    display.explain(`${error.message}. The nodes will keep retrying.`);
  }
  if (flags.once) return;
  const program = programName(process.argv[1]);
  const { engine } = network;
  const nodes = engine.names.map((name, node) => ({ name, uiAddress: engine.uiAddress(node) }));
  display.showCommands([pageHint, ...formatCommandHints(nodes, server.address, program)]);
  await whenAborted(signal);
}

/** Reports whether the demo is drawn on the terminal instead of printed as lines. */
function isLive({ once, plain }: UpFlags, io: Io): boolean {
  return !once && !plain && process.stdout.isTTY && allowsColor(io) && io.env.TERM !== 'dumb';
}

/** Opens a live display on a terminal, and a plain text display otherwise. */
function openDisplay(
  { flags, io, description: { title } }: Pick<Demo, 'flags' | 'io' | 'description'>,
  board: DeliveryBoard,
  clock: () => number,
): Display {
  // Node.js writes to a terminal synchronously, so a terminal that stops reading would block the whole network. Write
  // errors are ignored, because they occur when the terminal closes, and SIGHUP then ends the command.
  if (process.stdout.isTTY) {
    setBlocking(process.stdout, false);
    process.stdout.on('error', () => {});
  }
  if (isLive(flags, io)) return liveDisplay(board, clock, terminalScreen(process.stdout), title);
  io.out(`${title}\n`);
  return plainDisplay(board, clock, (text) => io.out(text));
}

/**
 * Pace of the demo for a human viewer: the pauses, in milliseconds, and the number of messages before, during and after
 * the partition.
 */
const NORMAL_PACE = {
  messageIntervalMs: 1_000,
  readingTimeMs: 2_000,
  messagesBefore: 6,
  messagesDuring: 6,
  messagesAfter: 2,
};
const FULL_SPEED: typeof NORMAL_PACE = {
  messageIntervalMs: 0,
  readingTimeMs: 0,
  messagesBefore: 4,
  messagesDuring: 4,
  messagesAfter: 0,
};

/** Thrown if rumors are not delivered before the timeout. The message lists the nodes that are missing them. */
class NotConvergedError extends Error {}

/**
 * Runs all phases of the demo. Throws NotConvergedError on a delivery timeout, and rejects if the demo's signal is
 * aborted.
 */
async function runDemoScript(demo: Demo): Promise<void> {
  const { display, flags, pace } = demo;
  const allNodes = demo.board.names.map((_, node) => node);
  display.explain(
    `${demo.description.sentence}. Each node ${demo.flags.join ? 'chooses its own' : 'knows only its'} neighbors. A client publishes messages on random nodes.`,
  );
  await pauseToRead(demo);
  // Wait until all nodes have joined the cluster. A node that was still joining when the demo partitions the network
  // could not reach the other nodes on its side.
  await waitUntil(() => demo.network.members?.isAccurate !== false, demo.flags.timeout * 1_000, demo.signal);
  await sendMessages(demo, 0, pace.messagesBefore, () => allNodes);
  await waitForDelivery(demo, allNodes, () => true);
  await runPartitionPhase(demo);
  const result = flags.strategy === 'simple' ? 'simple messages cannot be tracked' : 'every message reached every node';
  display.explain(`Demo complete: ${result}.`);
}

async function runPartitionPhase(demo: Demo): Promise<void> {
  const { display, pace, sides } = demo;
  const { names } = demo.board;
  const allNodes = names.map((_, node) => node);
  const halves = [0, 1].map((side) => allNodes.filter((node) => sides[node] === side)) as [number[], number[]];
  const heal = partitionNetwork(demo, halves);
  display.setPartition(sides);
  display.explain(
    `The network is partitioned: ${formatSides(names, halves)} cannot reach each other. Both sides keep publishing messages.`,
  );
  try {
    await pauseToRead(demo);
    await sendMessages(demo, pace.messagesBefore, pace.messagesDuring, (n) => halves[n % 2] as number[]);
    for (const half of halves)
      await waitForDelivery(demo, half, ({ origin }) => half.some((node) => names[node] === origin));
    await pauseToRead(demo);
  } finally {
    heal();
  }
  await waitForDelivery(demo, allNodes, () => true);
  await sendMessages(demo, pace.messagesBefore + pace.messagesDuring, pace.messagesAfter, () => allNodes);
  await waitForDelivery(demo, allNodes, () => true);
}

/**
 * Partitions the two halves from each other. Nodes that are added later form a third group. Returns a function that heals
 * the partition, unless a client has already healed it.
 */
function partitionNetwork(
  { network: { faults }, board, display, signal }: Demo,
  halves: readonly (readonly number[])[],
): () => void {
  const groups = halves.map((half) => half.map((node) => board.names[node] as string));
  const id = faults.add({ on: { links: 'across', groups: [...groups, ['*']] }, fault: { kind: 'linkFailure' } });
  const stopListening = faults.onChange((changed) => {
    if (changed.id !== id) return;
    stopListening();
    display.setPartition(undefined);
    if (!signal.aborted)
      display.explain(
        'The partition has healed. Neighbors compare version vectors and exchange the messages they missed.',
      );
  });
  return () => {
    if (faults.isActive(id)) faults.remove(id);
  };
}

/** Describes the two sides by node names if they fit on one line, and by size otherwise. */
function formatSides(names: readonly string[], halves: readonly [number[], number[]]): string {
  const [first, second] = halves.map((half) => formatNodeRanges(names, half));
  const listed = `${first} and ${second}`;
  return listed.length <= 60 ? listed : `groups of ${halves[0].length} and ${halves[1].length} nodes`;
}

/**
 * Publishes `count` messages, starting with message number `first`. Message `n` is published on a running node that is
 * chosen at random from `candidates(n)`.
 */
async function sendMessages(
  demo: Demo,
  first: number,
  count: number,
  candidates: (n: number) => readonly number[],
): Promise<void> {
  for (let n = first; n < first + count; n++) {
    const nodes = candidates(n).filter((node) => isUp(demo, node));
    const node = nodes[demo.random.below(Math.max(1, nodes.length))];
    if (node !== undefined) await sendUnlessDown(demo, node, DEMO_MESSAGES[n % DEMO_MESSAGES.length] as string);
    await pause(demo.pace.messageIntervalMs, demo.signal);
  }
}

/** Publishes a message on a node, ignoring the error if the node has gone down in the meantime. */
async function sendUnlessDown(demo: Demo, node: number, text: string): Promise<void> {
  const { connection, board, signal } = demo;
  const client = connection.node({ node: board.names[node] });
  await client.sendMessage({ text }, { signal }).catch((error: unknown) => {
    if (isUp(demo, node)) throw error;
  });
}

/** Reports whether a node is running. Clients can crash, pause or remove nodes during the demo. */
function isUp({ network: { engine } }: Demo, node: number): boolean {
  return engine.state(node) === 'up';
}

/** Waits until every running node in `nodes` has all rumors that match `isExpected`. */
async function waitForDelivery(
  demo: Demo,
  nodes: readonly number[],
  isExpected: (row: RumorRow) => boolean,
): Promise<void> {
  const { board } = demo;
  const missing = () =>
    nodes
      .filter((node) => isUp(demo, node))
      .flatMap((node) =>
        board.rows.filter((row) => isExpected(row) && row.receivedAt[node] === undefined).map((row) => ({ node, row })),
      );
  if (await waitUntil(() => missing().length === 0, demo.flags.timeout * 1_000, demo.signal)) return;
  const all = missing().map(({ node, row }) => `${board.names[node]} is missing ${row.label}`);
  throw new NotConvergedError(
    `timed out after ${demo.flags.timeout} s waiting for messages to reach all nodes: ${formatNames(all)}`,
  );
}

function pauseToRead(demo: Demo): Promise<void> {
  return pause(demo.pace.readingTimeMs, demo.signal);
}

async function pause(ms: number, signal: AbortSignal): Promise<void> {
  if (ms > 0) await setTimeout(ms, undefined, { signal });
}

/** Formats node names with consecutive nodes collapsed into ranges, for example `n1 to n5, n9`. */
export function formatNodeRanges(names: readonly string[], nodes: readonly number[]): string {
  const ranges: number[][] = [];
  for (const node of nodes) {
    const run = ranges.at(-1);
    if (run !== undefined && run.at(-1) === node - 1) run.push(node);
    else ranges.push([node]);
  }
  return ranges
    .map((run) =>
      run.length === 1 ? names[run[0] as number] : `${names[run[0] as number]} to ${names[run.at(-1) as number]}`,
    )
    .join(', ');
}

/** Messages that the demo publishes. They are short enough for a narrow terminal. */
const DEMO_MESSAGES = [
  'hello, anyone there?',
  'I heard it from a friend',
  'tell your neighbors',
  'a rumor needs no leader',
  'pass it on',
  'old news travels too',
  'no node knows them all',
  'word gets around',
  'did you hear that?',
  'keep it moving',
  'it only takes two',
  'now everyone knows',
] as const;

/**
 * Updates the delivery board whenever a node accepts a rumor, until `signal` is aborted or the network is deleted. The
 * nodes are watched through the public gRPC API.
 */
export async function watchDeliveries(
  nodes: Node,
  board: DeliveryBoard,
  clock: () => number,
  onDelivery: Display['onDelivery'],
  signal: AbortSignal,
): Promise<void> {
  const filter = { kind: MessageKind.MESSAGE_KIND_RUMOR };
  try {
    for await (const message of nodes.watch({ from: 'beginning', filter, signal, advanceTime: false })) {
      const node = board.names.indexOf(message.node);
      // Ignore nodes that were added after the demo started.
      const row = node < 0 || message.kind !== filter.kind ? undefined : board.record(node, message, clock());
      if (row !== undefined) onDelivery(node, row);
    }
  } catch (error) {
    if (!(error instanceof PeersterError) || error.reason !== 'UNKNOWN_NETWORK') throw error;
  }
}

/** Interval at which `waitUntil` checks its condition. */
const POLL_INTERVAL_MS = 10;

/** Polls a condition and reports whether it became true within `ms` milliseconds. Rejects if `signal` is aborted. */
export async function waitUntil(condition: () => boolean, ms: number, signal: AbortSignal): Promise<boolean> {
  const end = performance.now() + ms;
  while (!condition() && performance.now() < end) await setTimeout(POLL_INTERVAL_MS, undefined, { signal });
  signal.throwIfAborted();
  return condition();
}

interface DemoDescription {
  /** Title line of the display. */
  readonly title: string;
  /** Description in sentence form, without a final period. */
  readonly sentence: string;
}

const NODE_KINDS: Readonly<Record<EngineKind, string>> = {
  emulated: 'emulated nodes',
  local: 'real nodes on this machine',
  processes: 'processes on this machine',
  attached: 'attached nodes',
};

type DescribedFlags = Required<Pick<UpFlags, 'engine' | 'nodes' | 'topology' | 'delay' | 'loss' | 'seed'>> &
  ClusterFlags;

/** Describes the demo network for the title line and the opening explanation. */
export function describeDemoNetwork({
  engine,
  nodes,
  topology,
  delay,
  loss,
  seed,
  join,
}: DescribedFlags): DemoDescription {
  const links = [...formatDelay(delay), ...(loss === 0 ? [] : [`${formatPercent(loss)} packet loss`])];
  const title = [`Peerster: ${nodes} nodes`, join ? 'self-organizing' : topology, ...links, `seed ${seed}`].join(', ');
  const shape = join ? `joined through ${formatNames(join)}` : `connected in a ${topology} topology`;
  return { title, sentence: `${nodes} ${NODE_KINDS[engine]}, ${shape}` };
}

function formatDelay({ min, max }: DelayRange): string[] {
  if (max === 0) return [];
  return [min === max ? `${min} ms delay` : `${min}-${max} ms delay`];
}

/** The name and API address of a node. */
interface NodeAddressHint {
  readonly name: string;
  /** Address of the node's UIPort as ip:port, or undefined if the node has no UIPort. */
  readonly uiAddress: string | undefined;
}

/** Maximum number of nodes whose UIPorts are listed. */
const MAX_LISTED_NODES = 20;

/**
 * Formats example commands to try in another terminal, wrapped for 80 columns.
 *
 * @param networkAddress Address of the network API as ip:port.
 */
export function formatCommandHints(
  nodes: readonly NodeAddressHint[],
  networkAddress: string,
  program: string,
): string[] {
  const [first, second] = [nodes[0], nodes[Math.floor(nodes.length / 2)]] as [NodeAddressHint, NodeAddressHint];
  const method = 'peerster.v1.NodeService/SendMessage';
  const [address, header] =
    first.uiAddress === undefined ? [networkAddress, ` -H 'peerster-node: ${first.name}'`] : [first.uiAddress, ''];
  return [
    ' The nodes run until you press Ctrl-C. Try these commands in another terminal:',
    ...formatCommand(program, `send --address ${formatAddressFlags(first, networkAddress)} "hello"`),
    ...formatCommand(program, `watch --address ${formatAddressFlags(second, networkAddress)}`),
    `   grpcurl -plaintext${header} -d '{"text":"hello"}' \\`,
    `     ${address} ${method}`,
    `   buf curl --protocol grpc --http2-prior-knowledge \\`,
    `     -d '{"text":"hello"}'${header} \\`,
    `     http://${address}/${method}`,
    ` Network API: ${networkAddress} (see docs/guides/control-networks.md)`,
    ...formatPorts(nodes.flatMap(({ name, uiAddress }) => (uiAddress === undefined ? [] : { name, uiAddress }))),
  ];
}

/** Formats a command, splitting it over two lines if necessary because the live display truncates long lines. */
function formatCommand(program: string, words: string): string[] {
  const line = `   ${program} ${words}`;
  return displayWidth(line) <= 80 ? [line] : [`   ${program} \\`, `     ${words}`];
}

/** Returns the --address value for a node, followed by --node if the node is reachable only through the network API. */
function formatAddressFlags({ name, uiAddress }: NodeAddressHint, networkAddress: string): string {
  return uiAddress ?? `${networkAddress} --node ${name}`;
}

function formatPorts(nodes: readonly { readonly name: string; readonly uiAddress: string }[]): string[] {
  const items = nodes
    .slice(0, MAX_LISTED_NODES)
    .map(({ name, uiAddress }) => `${name} ${uiAddress.slice(uiAddress.lastIndexOf(':') + 1)}`);
  const lines: string[] = [];
  for (const item of nodes.length > MAX_LISTED_NODES ? [...items, '…'] : items) {
    const last = lines.at(-1);
    if (last !== undefined && displayWidth(last) + displayWidth(item) + 2 <= 79)
      lines[lines.length - 1] = `${last}  ${item}`;
    else lines.push(last === undefined ? ` UIPorts: ${item}` : `          ${item}`);
  }
  return lines;
}
