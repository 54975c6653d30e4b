// `peerster network up`: starts a network, serves its API and runs the demo of src/testbed/demo.

import { Random } from '../../../core/protocol/random.js';
import { LimitMonitor } from '../../../node/limit-monitor.js';
import { setBlocking } from '../../../system/patches/standard-streams.js';
import { describeDemoNetwork } from '../../../testbed/demo/description.js';
import { runDemo } from '../../../testbed/demo/run-demo.js';
import type { DeliveryBoard } from '../../../testbed/report/terminal/board.js';
import { type Display, liveDisplay, plainDisplay, terminalScreen } from '../../../testbed/report/terminal/display.js';
import { chooseDefaultSeed } from '../../../testbed/runner/default-seed.js';
import { openNetwork } from '../../../testbed/runner/open-network.js';
import type { ScenarioRunner } from '../../../testbed/runner/scenario-runner.js';
import type { DelayRange, LinkFault } from '../../../testbed/scenario/faults/fault.js';
import { resolveClusterConfig } from '../../../testbed/scenario/membership.js';
import { defaultEngineFor, type ProgramAssignment } from '../../../testbed/scenario/programs/external-program.js';
import { EMPTY_SCENARIO, type Scenario } from '../../../testbed/scenario/scenario.js';
import type { EngineKind } from '../../../testbed/scenario/scenario-node.js';
import type { Topology } from '../../../testbed/scenario/topology/links.js';
import { bisect } from '../../../testbed/scenario/topology/measures.js';
import { makeTopology } from '../../../testbed/scenario/topology/registry.js';
import { type NetworkServer, serveNetworks } from '../../../testbed/server/serve-networks.js';
import { allowsColor, type Io, UsageError, withUsageErrors } from '../../io.js';
import { programName } from '../../output/format-values.js';
import { applyAndPrintRecipes, resolveAutoBuild } from '../../programs/external-programs.js';
import { type ProgramFlags, resolveProgramAssignments } from '../../programs/options.js';
import { findWebUiFile } from '../../serving/web-files.js';
import { readAttachedNodes } from '../attached-nodes.js';
import { type ClusterFlags, DEFAULT_PORTS } from '../options.js';
import { chooseApiPort, chooseFirstUiPort, type PortChoice } from './ports.js';

const DEFAULT_DELAY = { min: 100, max: 300 };

const NO_DELAY = { min: 0, max: 0 };

/** Speed of an emulated network during the demo, as a multiple of real time. */
const DEMO_SPEED = { watched: 1, once: 20 };
/** The output that the web UI shows for each node. Formatting the lines of a larger network would slow the demo down. */
const DEMO_OUTPUT = { lines: 500, maxNodes: 1_000 };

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
      ...(flags.join === undefined && { topology: flags.topology }),
      maxOutputLines: topology.nodes <= DEMO_OUTPUT.maxNodes ? DEMO_OUTPUT.lines : 0,
      limits: new LimitMonitor((_, message) => io.err(`warning: ${message}\n`)),
      page: findWebUiFile(),
    });
    await runDemo({
      isOnce: flags.once === true,
      timeoutSeconds: flags.timeout,
      isSelfOrganizing: flags.join !== undefined,
      strategy: flags.strategy,
      network,
      server,
      sides: bisect(topology),
      random: random.fork('story'),
      description,
      // The live display hides the notes that were printed to standard error, so show them again.
      notes: isLive(flags, io) ? notes : [],
      program: programName(process.argv[1]),
      openDisplay: (board, clock) => openDisplay(flags, io, description.title, board, clock),
      signal: io.stopSignal(),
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

/** Reports whether the demo is drawn on the terminal instead of printed as lines. */
function isLive({ once, plain }: UpFlags, io: Io): boolean {
  return !once && !plain && process.stdout.isTTY && allowsColor(io) && io.env.TERM !== 'dumb';
}

/** Opens a live display on a terminal, and a plain text display otherwise. */
function openDisplay(flags: UpFlags, io: Io, title: string, board: DeliveryBoard, clock: () => number): Display {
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
