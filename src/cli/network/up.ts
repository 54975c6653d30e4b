// `peerster network up`: starts and serves a network, and plays a demo in it: what is published, cut and healed, and what must have happened before it goes on.

import { writeFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { connectToServer, type ServerConnection } from '../../../clients/typescript/src/connect.js';
import { PeersterError } from '../../../clients/typescript/src/errors.js';
import { Node } from '../../../clients/typescript/src/node.js';
import { formatPercent } from '../../core/format.js';
import { Random } from '../../core/protocol/random.js';
import { MessageKind } from '../../gen/peerster/v1/node.js';
import { whenAborted } from '../../node/when-aborted.js';
import { Board, type RumorRow } from '../../testbed/report/terminal/board.js';
import {
  combineDisplays,
  type Display,
  liveDisplay,
  plainDisplay,
  terminalScreen,
} from '../../testbed/report/terminal/display.js';
import { framesToSvg, recordingScreen, type TimedFrame } from '../../testbed/report/terminal/recording.js';
import { displayWidth } from '../../testbed/report/terminal/width.js';
import { chooseDefaultSeed } from '../../testbed/runner/default-seed.js';
import type { Network } from '../../testbed/runner/network.js';
import { openNetwork } from '../../testbed/runner/open-network.js';
import type { DelayRange, LinkFault } from '../../testbed/scenario/faults/fault.js';
import { formatNames } from '../../testbed/scenario/node-patterns.js';
import { defaultEngineFor, type ProgramAssignment } from '../../testbed/scenario/programs/external-program.js';
import { EMPTY_SCENARIO, type Scenario } from '../../testbed/scenario/scenario.js';
import type { EngineKind } from '../../testbed/scenario/scenario-node.js';
import type { Topology } from '../../testbed/scenario/topology/links.js';
import { bisect } from '../../testbed/scenario/topology/measures.js';
import { makeTopology } from '../../testbed/scenario/topology/registry.js';
import { type NetworkServer, serveNetworks } from '../../testbed/server/serve-networks.js';
import { showRecipes } from '../external-programs.js';
import { allowsColor, type Io, UsageError, withUsageErrors } from '../io.js';
import { programName } from '../output/format-values.js';
import { findPage } from '../page-file.js';
import { DEFAULT_PORTS, type ProgramFlags, programChoicesFromFlags } from './options.js';
import { readAttachedNodes } from './read-network-file.js';
import { chooseApiPort, chooseFirstUiPort, type PortChoice } from './up-ports.js';

const DEFAULT_DELAY = { min: 100, max: 300 };
const NO_DELAY = { min: 0, max: 0 };

/** Speed of an emulated network during the demo, in times real time. */
const SPEED = { watched: 1, once: 20 };

/** Starts and serves a network, runs the demo in it, and keeps it up until Ctrl-C unless the flags end it after the demo. */
export async function runUp(given: UpFlags, io: Io, preferredPorts = DEFAULT_PORTS): Promise<void> {
  const programs = showRecipes(programChoicesFromFlags(given), io);
  const attached = readAttachedNodes(given, programs);
  const flags = { ...given, engine: chooseEngine(given, programs) };
  const seed = flags.seed ?? chooseDefaultSeed();
  const random = new Random(seed);
  const delayRange = flags.delay ?? (flags.once ? NO_DELAY : DEFAULT_DELAY);
  const topology = withUsageErrors(() => makeTopology(flags.topology, flags.nodes, random.fork('topology')));
  io.stopSignal(); // from now on whoever stops it leaves nothing behind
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
      page: findPage(),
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
): Promise<Network> {
  const { engine, loss, uiPort, once, strategy } = flags;
  if (uiPort > 0 && engine !== 'local')
    throw new UsageError(`--ui-port requires --engine local; the ${engine} engine does not support choosing UIPorts`);
  const names = Array.from({ length: topology.nodes }, (_, node) => given.attached[node]?.name ?? `n${node + 1}`);
  const pairs = topology.edges.map(([a, b]) => [names[a], names[b]] as [string, string]);
  const nodes = names.map((name) => ({ name }));
  const links = linkFaults(delay, loss);
  const network = await openNetwork(
    { ...EMPTY_SCENARIO, ...given, engine, nodes, topology: pairs, links, strategy },
    { uiPort },
  );
  if (network.engine.time.isVirtual) network.engine.time.setSpeed(once ? SPEED.once : SPEED.watched);
  return network;
}

/** The engine of the flags, or that of the external nodes. Throws UsageError. */
function chooseEngine({ engine, attach }: UpFlags, programs: readonly ProgramAssignment[]): EngineKind {
  if (attach !== undefined) return 'attached';
  if (programs.length === 0) return engine ?? 'local';
  const own = defaultEngineFor(programs);
  if (engine === undefined || engine === own) return own;
  throw new UsageError(`these external nodes require --engine ${own}, not --engine ${engine}`);
}

function linkFaults(delay: DelayRange, loss: number): LinkFault[] {
  const links: LinkFault[] = [];
  if (delay.max > 0) links.push({ on: { links: 'all' }, fault: { kind: 'delay', distribution: 'uniform', ...delay } });
  if (loss > 0) links.push({ on: { links: 'all' }, fault: { kind: 'loss', probability: loss } });
  return links;
}

/** The options of `peerster network up`. */
export interface UpFlags extends ProgramFlags {
  /** Default: `local`, or `processes` for external nodes. */
  readonly engine?: EngineKind;
  /** A list of nodes that run already. */
  readonly attach?: string;
  readonly nodes: number;
  readonly topology: string;
  readonly delay?: DelayRange;
  readonly loss: number;
  readonly seed?: number;
  /** The name of a strategy, or the absolute path of a user's module. */
  readonly strategy: string;
  /** Port of the network API, or 0 for a free port. If unset, the default port is preferred. */
  readonly port?: number;
  /** UIPort of the first node, or 0 for free ports. If unset, the default ports are preferred. */
  readonly uiPort?: number;
  /** Seconds. */
  readonly timeout: number;
  readonly once?: boolean;
  readonly plain?: boolean;
  readonly record?: string;
}

/** The same with the engine resolved. */
type ResolvedUpFlags = UpFlags & { readonly engine: EngineKind };

/** A demo that is being played. */
interface Demo {
  readonly flags: UpFlags;
  readonly io: Io;
  readonly network: Network;
  readonly server: NetworkServer;
  /** The side of each node, 0 or 1, while the network is cut. */
  readonly sides: readonly number[];
  readonly random: Random;
  readonly description: DemoDescription;
  /** Notes about default ports that were unavailable. They have already been written to standard error. */
  readonly notes: readonly string[];
  /** Messages are handed to the nodes from outside. */
  readonly connection: ServerConnection;
  readonly display: Display;
  readonly board: Board;
  readonly pace: typeof WATCHED_PACE;
  readonly signal: AbortSignal;
}

/** The size of a recording: that of a common terminal. */
const RECORDING_SIZE = { columns: 80, rows: 24 };

/** Runs the demo in a network that is up, and stays until `stop` unless the options end it before. */
async function runDemo(options: Omit<Demo, 'connection' | 'display' | 'board' | 'pace' | 'signal'>): Promise<void> {
  const { flags, network, server, description } = options;
  const stop = options.io.stopSignal();
  const { names } = network.engine;
  const startedAt = performance.now();
  const clock = () => performance.now() - startedAt;
  const board = new Board(names);
  const frames = openRecording(flags);
  const display = openDisplay(options, board, clock, frames);
  const connection = connectToServer(server.address);
  const noneLeft = new AbortController();
  const stopObserving = network.engine.observe({
    onNodeChange: () => names.every((_, node) => network.engine.state(node) === 'removed') && noneLeft.abort(),
  });
  const finished = new AbortController();
  const signal = AbortSignal.any([finished.signal, stop]);
  const pace = flags.once ? FULL_SPEED : WATCHED_PACE;
  try {
    const watching = watchDeliveries(
      Node.fromConnection(connection, { node: '*' }),
      board,
      clock,
      (node, row) => display.held(node, row),
      signal,
    );
    const watched = Promise.race([watching, whenAborted(noneLeft.signal)]).then(() => !signal.aborted);
    const playing = playDemo({ ...options, connection, display, board, pace, signal }).then(() => false);
    const areNodesGone = await Promise.race([watched, playing]);
    finished.abort();
    await playing.catch(() => undefined); // what it still writes must not follow the last line
    if (areNodesGone) display.explain('No nodes remain: they were all removed, or the network was deleted.');
  } catch (error) {
    if (!stop.aborted) throw error;
  } finally {
    finished.abort();
    stopObserving();
    await connection.close();
    display.close();
  }
  if (frames !== undefined)
    writeFileSync(flags.record as string, framesToSvg(frames, RECORDING_SIZE, description.sentence));
}

/** Creates the file at once, so that one that cannot be written is reported before the demo. */
function openRecording({ record }: UpFlags): TimedFrame[] | undefined {
  if (record === undefined) return undefined;
  writeFileSync(record, '');
  return [];
}

/** The demo, then hints for commands, then waiting for `stop`. */
async function playDemo(demo: Demo): Promise<void> {
  const { flags, network, server, display, signal } = demo;
  const endsAfterDemo = flags.once === true || flags.record !== undefined;
  const pageHint = ` Open the web UI to watch and inject faults: ${server.pageUrl}`;
  // The live display covers standard error, so it repeats the notes.
  const notes = isLive(flags, demo.io) ? demo.notes.map((note) => ` ${note}`) : [];
  if (!endsAfterDemo) display.commands([pageHint, ...notes]);
  try {
    await playScript(demo);
  } catch (error) {
    if (!(error instanceof NotConvergedError) || endsAfterDemo) throw error;
    display.explain(`${error.message}. The nodes will keep retrying.`);
  }
  if (flags.once) return;
  const program = flags.record === undefined ? programName(process.argv[1]) : 'peerster'; // a recording is for readers elsewhere
  const { engine } = network;
  const nodes = engine.names.map((name, node) => ({ name, uiAddress: engine.uiAddress(node) }));
  display.commands([pageHint, ...formatCommandHints(nodes, server.address, program)]);
  if (!endsAfterDemo) await whenAborted(signal);
}

/** Reports whether the demo is drawn on the terminal instead of printed as lines. */
function isLive({ record, once, plain }: UpFlags, io: Io): boolean {
  return record === undefined && !once && !plain && process.stdout.isTTY && allowsColor(io) && io.env.TERM !== 'dumb';
}

/** A live display on a terminal, else lines of text. With a recording both: pictures in the recording, lines on standard output. */
function openDisplay(
  { flags, io, description: { title } }: Pick<Demo, 'flags' | 'io' | 'description'>,
  board: Board,
  clock: () => number,
  frames: TimedFrame[] | undefined,
): Display {
  if (isLive(flags, io)) return liveDisplay(board, clock, terminalScreen(process.stdout), title);
  io.out(`${title}\n`);
  const plain = plainDisplay(board, clock, (text) => io.out(text));
  return frames === undefined
    ? plain
    : combineDisplays(liveDisplay(board, clock, recordingScreen(RECORDING_SIZE, frames), title), plain);
}

/** The pace of the demo: the ms between two messages and those to read an explanation, and the messages before the cut, during it, and after it. */
const WATCHED_PACE = {
  messageInterval: 1_000,
  readingTime: 2_000,
  messagesBefore: 6,
  messagesDuring: 6,
  messagesAfter: 2,
};
const FULL_SPEED: typeof WATCHED_PACE = {
  messageInterval: 0,
  readingTime: 0,
  messagesBefore: 4,
  messagesDuring: 4,
  messagesAfter: 0,
};

/** Rumors have not spread in time. The message names the nodes that lack them. */
class NotConvergedError extends Error {}

/** Plays the demo to its end. Throws NotConvergedError, and the signal's reason once it is aborted. */
async function playScript(demo: Demo): Promise<void> {
  const { display, pace } = demo;
  const allNodes = demo.board.names.map((_, node) => node);
  display.explain(
    `${demo.description.sentence}. Each node knows only its neighbors. A client publishes messages on random nodes.`,
  );
  await pauseToRead(demo);
  await sendMessages(demo, 0, pace.messagesBefore, () => allNodes);
  await waitForDelivery(demo, allNodes, () => true);
  await playPartition(demo);
  display.explain('Demo complete: every message reached every node.');
}

async function playPartition(demo: Demo): Promise<void> {
  const { display, pace, sides } = demo;
  const { names } = demo.board;
  const allNodes = names.map((_, node) => node);
  const halves = [0, 1].map((side) => allNodes.filter((node) => sides[node] === side)) as [number[], number[]];
  const heal = cut(demo, halves);
  display.cut(sides);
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

/** Cuts the halves off from one another. Returns the function that heals them, which somebody else may do before. */
function cut(
  { network: { faults }, board, display, signal }: Demo,
  halves: readonly (readonly number[])[],
): () => void {
  const groups = halves.map((half) => half.map((node) => board.names[node] as string));
  const id = faults.add({ on: { links: 'across', groups }, fault: { kind: 'linkFailure' } });
  const stopListening = faults.onChange((changed) => {
    if (changed !== id) return;
    stopListening();
    display.cut(undefined);
    if (!signal.aborted)
      display.explain(
        'The partition has healed. Neighbors compare version vectors and exchange the messages they missed.',
      );
  });
  return () => {
    if (faults.isActive(id)) faults.remove(id);
  };
}

/** The sides by name where that fits a line, else by size. */
function formatSides(names: readonly string[], halves: readonly [number[], number[]]): string {
  const [first, second] = halves.map((half) => formatNodeRanges(names, half));
  const listed = `${first} and ${second}`;
  return listed.length <= 60 ? listed : `groups of ${halves[0].length} and ${halves[1].length} nodes`;
}

/** Sends `count` messages from number `first` on, each at a random node of its candidates that is up. */
async function sendMessages(
  demo: Demo,
  first: number,
  count: number,
  candidates: (n: number) => readonly number[],
): Promise<void> {
  for (let n = first; n < first + count; n++) {
    const nodes = candidates(n).filter((node) => isUp(demo, node));
    const node = nodes[demo.random.below(Math.max(1, nodes.length))];
    if (node !== undefined) await sendUnlessDown(demo, node, DEMO_TEXTS[n % DEMO_TEXTS.length] as string);
    await pause(demo.pace.messageInterval, demo.signal);
  }
}

/** Sends a message. The node may go down meanwhile: then nothing is sent. */
async function sendUnlessDown(demo: Demo, node: number, text: string): Promise<void> {
  const { connection, board, signal } = demo;
  const client = connection.node({ node: board.names[node] });
  await client.sendMessage({ text }, { signal }).catch((error: unknown) => {
    if (isUp(demo, node)) throw error;
  });
}

/** It may have been crashed, paused or removed from outside. */
function isUp({ network: { engine } }: Demo, node: number): boolean {
  return engine.state(node) === 'up';
}

/** Waits until each of `nodes` that is up holds every rumor that `of` selects. */
async function waitForDelivery(demo: Demo, nodes: readonly number[], of: (row: RumorRow) => boolean): Promise<void> {
  const { board } = demo;
  const missing = () =>
    nodes
      .filter((node) => isUp(demo, node))
      .flatMap((node) =>
        board.rows.filter((row) => of(row) && row.heldAt[node] === undefined).map((row) => ({ node, row })),
      );
  if (await waitUntil(() => missing().length === 0, demo.flags.timeout * 1_000, demo.signal)) return;
  const all = missing().map(({ node, row }) => `${board.names[node]} is missing ${row.origin}:${row.id}`);
  throw new NotConvergedError(
    `timed out after ${demo.flags.timeout} s waiting for messages to reach all nodes: ${formatNames(all)}`,
  );
}

function pauseToRead(demo: Demo): Promise<void> {
  return pause(demo.pace.readingTime, demo.signal);
}

async function pause(ms: number, signal: AbortSignal): Promise<void> {
  if (ms > 0) await setTimeout(ms, undefined, { signal });
}

/** Names of nodes with ranges, as `n1 to n5, n9`. */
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

/** The texts of the demo, short enough for a narrow screen. */
const DEMO_TEXTS = [
  'hello, anyone there?',
  'I heard it from a friend',
  'tell your neighbors',
  'a rumor needs no leader',
  'pass it on',
  'old news travels too',
  'nobody knows everybody',
  'word gets around',
  'did you hear that?',
  'keep it moving',
  'it only takes two',
  'now everyone knows',
] as const;

/** Notes on a board who holds which rumor: all nodes are watched through gRPC, as any other program could, until the signal, or until the network is deleted. */
export async function watchDeliveries(
  nodes: Node,
  board: Board,
  clock: () => number,
  onDelivery: Display['held'],
  signal: AbortSignal,
): Promise<void> {
  const filter = { kind: MessageKind.MESSAGE_KIND_RUMOR };
  try {
    for await (const message of nodes.watch({ from: 'beginning', filter, signal, advanceTime: false })) {
      const node = board.names.indexOf(message.node);
      const row = node < 0 ? undefined : board.note(node, message, clock()); // others may have added nodes
      if (row !== undefined) onDelivery(node, row);
    }
  } catch (error) {
    if (!(error instanceof PeersterError) || error.reason !== 'UNKNOWN_NETWORK') throw error;
  }
}

/** ms between two looks at a board. */
const LOOK_INTERVAL = 10;

/** Whether a condition comes true within `ms`. Rejects once `signal` is aborted. */
export async function waitUntil(condition: () => boolean, ms: number, signal: AbortSignal): Promise<boolean> {
  const end = performance.now() + ms;
  while (!condition() && performance.now() < end) await setTimeout(LOOK_INTERVAL, undefined, { signal });
  signal.throwIfAborted();
  return condition();
}

interface DemoDescription {
  /** For a title line. */
  readonly title: string;
  /** The beginning of a sentence. */
  readonly sentence: string;
}

const NODE_KINDS: Readonly<Record<EngineKind, string>> = {
  emulated: 'emulated nodes',
  local: 'real nodes on this machine',
  processes: 'processes on this machine',
  attached: 'attached nodes',
};

type DescribedFlags = Required<Pick<UpFlags, 'engine' | 'nodes' | 'topology' | 'delay' | 'loss' | 'seed'>>;

/** Describes a network as text. */
export function describeDemoNetwork({ engine, nodes, topology, delay, loss, seed }: DescribedFlags): DemoDescription {
  const links = [...formatDelay(delay), ...(loss === 0 ? [] : [`${formatPercent(loss)} packet loss`])];
  const title = [`Peerster: ${nodes} nodes`, topology, ...links, `seed ${seed}`].join(', ');
  return { title, sentence: `${nodes} ${NODE_KINDS[engine]}, connected in a ${topology} topology` };
}

function formatDelay({ min, max }: DelayRange): string[] {
  if (max === 0) return [];
  return [min === max ? `${min} ms delay` : `${min}-${max} ms delay`];
}

/** A node and its address. */
interface ReachableNode {
  readonly name: string;
  /** ip:port of its UIPort; undefined where it has none. */
  readonly uiAddress: string | undefined;
}

/** Most nodes whose ports are listed. */
const MAX_LISTED = 20;

/** Commands for the nodes from another terminal, in lines of at most 80 characters. `networkAddress`: ip:port. */
export function formatCommandHints(nodes: readonly ReachableNode[], networkAddress: string, program: string): string[] {
  const [first, second] = [nodes[0], nodes[Math.floor(nodes.length / 2)]] as [ReachableNode, ReachableNode];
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
    ` Network API for all nodes: ${networkAddress} (see docs/guides/control-networks.md)`,
    ...formatPorts(nodes.flatMap(({ name, uiAddress }) => (uiAddress === undefined ? [] : { name, uiAddress }))),
  ];
}

/** In two lines where one is too long: a terminal that shows the network cuts it off. */
function formatCommand(program: string, words: string): string[] {
  const line = `   ${program} ${words}`;
  return displayWidth(line) <= 80 ? [line] : [`   ${program} \\`, `     ${words}`];
}

/** The value of --address with the flags that it needs. */
function formatAddressFlags({ name, uiAddress }: ReachableNode, networkAddress: string): string {
  return uiAddress ?? `${networkAddress} --node ${name}`;
}

function formatPorts(nodes: readonly { readonly name: string; readonly uiAddress: string }[]): string[] {
  const items = nodes
    .slice(0, MAX_LISTED)
    .map(({ name, uiAddress }) => `${name} ${uiAddress.slice(uiAddress.lastIndexOf(':') + 1)}`);
  const lines: string[] = [];
  for (const item of nodes.length > MAX_LISTED ? [...items, '…'] : items) {
    const last = lines.at(-1);
    if (last !== undefined && displayWidth(last) + displayWidth(item) + 2 <= 79)
      lines[lines.length - 1] = `${last}  ${item}`;
    else lines.push(last === undefined ? ` UIPorts: ${item}` : `          ${item}`);
  }
  return lines;
}
