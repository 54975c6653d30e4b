// `HostedNetwork`, the server's state for one running network, and its three helpers: `NodeRoutes` connects API calls
// to nodes, `TimedFaults` heals faults when their duration expires, and `CommandLog` records commands for replays.

import { randomUUID } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import type { CallContext } from 'nice-grpc';
import { apiError } from '../../api/api-error.js';
import { encodeResumeToken } from '../../api/messages/resume-token.js';
import type { PublishListener } from '../../api/methods/send.js';
import { createNodeMethods, LocalNodeRoute, type NodeRoute } from '../../api/node-route.js';
import { createNodeService } from '../../api/node-service.js';
import type { ServiceHandlers } from '../../api/rpc-method.js';
import { ServiceContext } from '../../api/service-context.js';
import { closedError, nodeStoppedError } from '../../api/status.js';
import { isPlainText } from '../../core/protocol/content.js';
import { PeersterError } from '../../core/protocol/errors.js';
import type { NodeMode } from '../../core/protocol/node-mode.js';
import { Random } from '../../core/protocol/random.js';
import { type Settings, settings } from '../../core/protocol/settings.js';
import type {
  CreateNetworkRequest,
  GetFailureReportRequest,
  NetworkServiceDefinition,
} from '../../gen/peerster/v1alpha/network.js';
import type { NodeControl } from '../../node/control/node-control.js';
import { VERSION } from '../../version.js';
import { RumorTransits } from '../checker/rumor-transits.js';
import { UnicastTracer } from '../checker/unicast-tracer.js';
import type { Digest } from '../engines/digest.js';
import type { Engine } from '../engines/engine.js';
import type { ExternalNode } from '../engines/foreign-nodes/external-node.js';
import type { Time } from '../engines/time.js';
import { createExternalNodeControl, createExternalNodeService } from '../launchers/api/external-node-service.js';
import { DEFAULT_PROGRAM_POLICY, type ProgramPolicy } from '../launchers/api/program-messages.js';
import type { ScenarioRunner } from '../runner/scenario-runner.js';
import type { ActiveFault, ActiveFaults } from '../scenario/faults/active-faults.js';
import { checkFault, type LinkFault } from '../scenario/faults/fault.js';
import { modeOf } from '../scenario/scenario.js';
import { strategyOf } from '../scenario/strategy.js';
import type { TimelineAction } from '../scenario/timeline/timeline-entry.js';
import { summarizeFailure } from '../supervisor/process-handle.js';
import { Trace } from './failure-report/trace.js';
import { createUnmeasuredBudget, type MemoryAccount } from './memory/memory-budget.js';
import { NetworkEventLog } from './network-event-log.js';
import { createAllNodesMethods } from './node-calls/all-nodes.js';
import { LatestOrigins } from './node-calls/latest-origins.js';
import { LinkedNodeRoute } from './node-calls/linked-node-route.js';
import { RemoteNodeRoute } from './node-calls/remote-node-route.js';
import { ResumeTokenGuard } from './node-calls/resume-token-guard.js';
import { StreamedPositions } from './node-calls/streamed-positions.js';
import { OutputLineStore } from './output-line-store.js';
import { Radio } from './radio.js';
import { type FaultHooks, RandomFaultInjector } from './random-fault-injector.js';
import type { RunEnd } from './run-end.js';
import { type TimelineCommand, toTimelineCommand } from './timeline-command.js';

interface HostedNetworkOptions {
  /** The default dissemination strategy, as written in the request. Defaults to the scenario's strategy. */
  readonly strategy?: string;
  /** Policy for the external programs of nodes that are added later. */
  readonly programs?: ProgramPolicy;
  /** Digest of the run, if one was requested. */
  readonly digest?: Digest | undefined;
  /** The request that created the network, or undefined if it was started from the command line. */
  readonly request?: CreateNetworkRequest | undefined;
  /** Number of output lines to retain per node. Defaults to the number in the request, or to 0. */
  readonly maxOutputLines?: number | undefined;
  /** The network's account in the server's memory budget. */
  readonly memory?: MemoryAccount;
}

/** The settings and callbacks with which a server supports the shrinking of tests. See shrink-support.ts. */
interface ShrinkHooks extends FaultHooks {
  /** The start of a shell command that shrinks a test. */
  command?: string;
  onReport?: (request: GetFailureReportRequest, digest: string) => void;
}

type NetworkHandlers = ServiceHandlers<typeof NetworkServiceDefinition>;

/** The handler of a NetworkService method, which receives the requested network as its first argument. */
export type NetworkHandler<Name extends keyof NetworkHandlers> = (
  hosted: HostedNetwork,
  ...call: Parameters<NetworkHandlers[Name]>
) => ReturnType<NetworkHandlers[Name]>;

/** A running network, together with the state that the server maintains for it. */
export class HostedNetwork {
  /** Identifier of this network's event log, which is part of every WatchNetwork resume token. */
  readonly incarnation = randomUUID();
  /** Wall-clock creation time, in milliseconds since the Unix epoch. */
  readonly createdAt = Date.now();
  /** Time of the last call that named this network, from `performance.now()`. */
  lastCallAt = performance.now();
  readonly eventLog: NetworkEventLog;
  /** Number of open RunEventLoop streams. */
  eventLoopCount = 0;
  /** Number of times that a node was added or has changed its state. */
  nodeChangeCount = 0;
  readonly faults: TimedFaults;
  readonly randomFaults: RandomFaultInjector;
  /** The positions of the nodes. Undefined if the network has no radio range. */
  readonly radio: Radio | undefined;
  /** The end of the run. Undefined unless the request asked for one. */
  end: RunEnd | undefined;
  readonly shrinking: ShrinkHooks = {};
  readonly nodeRoutes: NodeRoutes;
  readonly latestOrigins: LatestOrigins;
  readonly streamedPositions: StreamedPositions;
  /** Time of each node's latest crash, in milliseconds of network time, by node index. */
  readonly crashTimes = new Map<number, number>();
  /** Indexes of the nodes that have received a Shutdown call and have not stopped yet. */
  readonly stoppingNodes = new Set<number>();
  /** Milliseconds by which each application's clock is ahead, by node name. Empty unless clocks are skewed. */
  readonly clockOffsets = new Map<string, number>();
  readonly trace: Trace;
  readonly lines: OutputLineStore;
  readonly tracer: UnicastTracer;
  readonly rumorTransits: RumorTransits;
  readonly programs: ProgramPolicy;
  readonly digest: Digest | undefined;
  /** The dissemination strategy of nodes that do not specify their own. */
  readonly strategy: string;
  readonly commands: CommandLog;
  readonly request: CreateNetworkRequest | undefined;
  /** Source of randomness for requests that select random nodes. */
  readonly random: Random;
  readonly engine: Engine;
  readonly memory: MemoryAccount;
  private readonly closeController = new AbortController();
  /** Signal that is aborted when the network starts to close. */
  readonly closing: AbortSignal = this.closeController.signal;
  private lastCommand: Promise<unknown> = Promise.resolve();
  private closed: Promise<void> | undefined;
  private allNodesRoute: NodeRoute | undefined;

  constructor(
    readonly name: string,
    readonly network: ScenarioRunner,
    { strategy, programs = DEFAULT_PROGRAM_POLICY, digest, request, maxOutputLines, memory }: HostedNetworkOptions = {},
  ) {
    this.programs = programs;
    this.strategy = strategy ?? strategyOf(network.scenario);
    this.digest = digest;
    this.request = request;
    const { engine, faults } = network;
    this.engine = engine;
    this.memory = memory ?? createUnmeasuredBudget().open(name);
    // Nodes on real sockets do not run in slices, so their memory is measured whenever they send a packet.
    if (!engine.time.isVirtual) engine.observe({ onPacket: () => this.memory.measure() });
    this.eventLog = new NetworkEventLog(engine);
    this.commands = new CommandLog(engine.time);
    this.faults = new TimedFaults(engine, faults, (id) => this.commands.add({ $case: 'heal', value: { ids: [id] } }));
    faults.onChange((fault, active) => this.eventLog.recordFault(engine.time.now, fault, active));
    this.trace = new Trace(engine, faults, network, network.scenario.storage !== undefined);
    this.randomFaults = new RandomFaultInjector(this);
    this.radio = request?.radioRange === undefined ? undefined : new Radio(this, request.radioRange);
    this.latestOrigins = new LatestOrigins(engine);
    this.streamedPositions = new StreamedPositions(engine);
    engine.observe({
      onNodeChange: (at, node, change) => {
        this.nodeChangeCount++;
        if (change === 'crashed') this.crashTimes.set(node, at);
        if (change !== 'paused' && change !== 'resumed') this.stoppingNodes.delete(node);
      },
    });
    this.nodeRoutes = new NodeRoutes(engine, this.commands, network.scenario.mode, network.evidence.failedNodes);
    this.lines = new OutputLineStore(engine, maxOutputLines ?? request?.maxOutputLines ?? 0);
    this.tracer = new UnicastTracer(engine, faults);
    engine.observe(this.tracer);
    this.rumorTransits = new RumorTransits(engine.time);
    engine.observe(this.rumorTransits);
    this.random = new Random(engine.seed).fork('requests');
    // Every waiting call may add a listener, so disable the listener limit.
    setMaxListeners(0, this.closeController.signal);
  }

  /** The route to the pseudo-node `*`, which represents all nodes. */
  get allNodes(): NodeRoute {
    return (this.allNodesRoute ??= new LocalNodeRoute(this.closing, () => createAllNodesMethods(this)));
  }

  /** The network-wide settings, which individual nodes may override. */
  get settings(): Settings {
    return settings(this.network.scenario.settings, modeOf(this.network.scenario));
  }

  /** Throws CLOSED once the network is closing. */
  checkOpen(): void {
    if (this.closing.aborted) throw this.closing.reason as Error;
  }

  /** Runs a command after all earlier commands have finished. Throws CLOSED if the network is closing by then. */
  runExclusively<T>(command: () => T | Promise<T>): Promise<T> {
    // A process may have died without its exit having been reported yet. Wait for such exits first. Otherwise, a
    // command that stops or restarts the node would make the crash look requested, and the test would pass.
    const previous = this.engine.awaitPendingExits
      ? this.lastCommand.then(() => this.engine.awaitPendingExits?.())
      : this.lastCommand;
    const result = previous.then(() => {
      this.checkOpen();
      return command();
    });
    this.lastCommand = result.catch(() => {});
    return result;
  }

  /**
   * Runs a scheduled change. Virtual time does not wait for promises, so `change` must take effect before it returns.
   * Real nodes take time to change their state, so `change` then waits for its turn among the commands.
   */
  runInTurn(change: () => Promise<void>): void {
    if (this.engine.time.isVirtual) void change();
    // Actions report their errors in `Network.failure`, and `runExclusively` rejects only if the network is closing.
    else this.runExclusively(change).catch(() => {});
  }

  /** Executes an action and records it for replays. An error is reported in `Network.failure`. */
  runAction(action: TimelineAction): Promise<void> {
    return this.network.timeline.runNow(action, () => this.commands.add(toTimelineCommand(action)));
  }

  close(): Promise<void> {
    this.closed ??= this.closeAll();
    return this.closed;
  }

  private async closeAll(): Promise<void> {
    this.closeController.abort(new PeersterError('CLOSED', `network "${this.name}" is shutting down`));
    this.eventLog.stop();
    this.lines.stop();
    this.faults.close();
    this.nodeRoutes.close();
    await this.network.close();
  }
}

/** The routes to the nodes of one network. Each route is created on first use. */
class NodeRoutes {
  /** Routes by node index. `location` is the node's in-process object, or its `ip:port`. */
  private readonly byNode = new Map<number, { readonly location: object | string; readonly route: NodeRoute }>();
  private readonly tokenGuard = new ResumeTokenGuard();
  private isClosed = false;
  private readonly stopObserving: () => void;

  constructor(
    private readonly engine: Engine,
    private readonly commands: CommandLog,
    private readonly mode: NodeMode,
    /** See `RunEvidence.failedNodes`. */
    private readonly failedNodes: ReadonlyMap<number, string>,
  ) {
    // End a node's calls when the node stops, as would happen if it were a separate process.
    this.stopObserving = engine.observe({
      onNodeChange: (_at, node, change) =>
        change === 'crashed' || change === 'removed' ? this.closeRoute(node) : undefined,
    });
  }

  /** Returns the route to a node. Throws CLOSED if the node is down or paused, which makes watching clients retry. */
  to(node: number): NodeRoute {
    const { engine } = this;
    const name = engine.names[node] as string;
    const state = engine.state(node);
    if (state === 'paused')
      throw apiError('CLOSED', (term) => `${name} is paused; use ${term('ResumeNodes')} to resume it`);
    const external = engine.externalNode?.(node);
    if (state !== 'up') {
      const failure = this.failedNodes.get(node);
      const cause = failure === undefined ? '' : ` (${summarizeFailure(failure)})`;
      throw apiError('CLOSED', (term) => `${name} is down${cause}; use ${term('RestartNodes')} to restart it`);
    }
    const location = external ?? engine.control(node) ?? engine.uiAddress(node);
    if (location === undefined) throw new PeersterError('CLOSED', `${name} is not reachable yet; try again`);
    const existing = this.byNode.get(node);
    if (existing?.location === location) return existing.route;
    existing?.route.close();
    const route = this.tokenGuard.wrap(
      external === undefined
        ? this.createRoute(location as NodeControl | string, node)
        : this.createExternalRoute(external),
    );
    this.byNode.set(node, { location, route });
    return route;
  }

  /** Returns the resume token for the end of an emulated node's log, even if the node is down or paused. */
  endOfLog(node: number): string | undefined {
    const control = this.engine.time.isVirtual ? this.engine.control(node) : undefined;
    const token = control?.query(({ log }) => encodeResumeToken(log, control.info.incarnation, log.end));
    if (token !== undefined) this.tokenGuard.allow(token);
    return token;
  }

  close(): void {
    this.isClosed = true;
    this.stopObserving();
    for (const node of [...this.byNode.keys()]) this.closeRoute(node);
  }

  private createRoute(location: NodeControl | string, node: number): NodeRoute {
    const { peerLinks } = this.engine;
    const route = this.createDirectRoute(location, node);
    return peerLinks === undefined ? route : new LinkedNodeRoute(route, peerLinks, node);
  }

  private createDirectRoute(location: NodeControl | string, node: number): NodeRoute {
    if (typeof location === 'string') return new RemoteNodeRoute(this.engine, node, location);
    return this.createLocalRoute(
      { name: location.info.name, isMissingEarlierEpochs: () => location.query((core) => core.isMissingEarlierEpochs) },
      location.closing,
      (shutdownSignal, onPublish) =>
        createNodeService(new ServiceContext(location, VERSION, shutdownSignal), onPublish),
    );
  }

  /** Creates a route that emulates the API of an external node from its client program and observed behavior. */
  private createExternalRoute(node: ExternalNode): NodeRoute {
    const control = createExternalNodeControl(this.engine, node);
    return this.createLocalRoute({ name: node.name }, node.ending, (shutdownSignal, onPublish) =>
      createExternalNodeService(node, new ServiceContext(control, VERSION, shutdownSignal), onPublish),
    );
  }

  private createLocalRoute(
    node: RecordedNode,
    closing: AbortSignal,
    create: (shutdownSignal: AbortSignal, onPublish: PublishListener) => NodeService,
  ): NodeRoute {
    return new LocalNodeRoute(
      closing,
      (shutdownSignal) =>
        createNodeMethods(
          recordCommands(node, this.commands, this.mode, (onPublish) => create(shutdownSignal, onPublish)),
          shutdownSignal,
        ),
      () => (this.isClosed ? closedError() : nodeStoppedError(node.name)),
    );
  }

  private closeRoute(node: number): void {
    this.byNode.get(node)?.route.close();
    this.byNode.delete(node);
  }
}

/** A fault and its duration in milliseconds. Without a duration, the fault is active until it is healed. */
export interface TimedFault {
  readonly fault: LinkFault;
  readonly duration: number | undefined;
}

/** The faults that are added and healed while a network runs. Base faults from the link settings are excluded. */
class TimedFaults {
  /** Expiration time, in milliseconds of network time, and cancel function for each fault that has a duration. */
  private readonly expiries = new Map<string, { readonly at: number; readonly cancel: () => void }>();

  constructor(
    private readonly engine: Engine,
    private readonly faults: ActiveFaults,
    /** Callback that receives the ID of each fault that expires. */
    private readonly onExpiry: (id: string) => void,
  ) {
    // Cancel the expiration timer whenever a fault starts or ends. A timeline may heal a fault early and then reuse its
    // ID, and the old timer must not heal the new fault.
    faults.onChange(({ id }) => this.cancelExpiry(id));
  }

  list(): readonly ActiveFault[] {
    return this.faults.list().filter(({ isBase }) => !isBase);
  }

  /** Returns the faults that belong to the network's initial link configuration. */
  listBaseline(): readonly ActiveFault[] {
    return this.faults.list().filter(({ isBase }) => isBase);
  }

  /** Returns the time until a fault expires, in milliseconds, or undefined if the fault has no duration. */
  remainingMs(id: string): number | undefined {
    const expiry = this.expiries.get(id);
    return expiry && Math.max(0, expiry.at - this.engine.time.now);
  }

  /** Adds either all faults or none, and returns their IDs. Throws the errors of `ActiveFaults.add`. */
  add(faults: readonly TimedFault[]): string[] {
    // Validate all faults first, so that a rejected request does not consume generated IDs.
    for (const { fault } of faults) checkFault(fault);
    const ids: string[] = [];
    try {
      for (const { fault } of faults) ids.push(this.faults.add(fault));
    } catch (error) {
      for (const id of ids) this.faults.remove(id);
      throw error;
    }
    faults.forEach(({ duration }, at) => this.scheduleExpiry(ids[at] as string, duration));
    return ids;
  }

  /**
   * Heals the requested faults, or all faults if the list is empty, and returns the IDs of those that were still
   * active. Throws UNKNOWN_FAULT, without healing anything, if an ID is neither active nor ended.
   */
  heal(requested: readonly string[]): string[] {
    const [active, wanted] = [new Set(this.list().map(({ id }) => id)), new Set(requested)];
    const unknown = requested.find((id) => !active.has(id) && !this.faults.hasEnded(id));
    if (unknown !== undefined)
      throw apiError(
        'UNKNOWN_FAULT',
        (term) => `unknown fault "${unknown}"; use ${term('ListFaults')} to list the active faults`,
      );
    const ids = [...active].filter((id) => wanted.size === 0 || wanted.has(id));
    for (const id of ids) this.faults.remove(id);
    return ids;
  }

  close(): void {
    for (const expiry of this.expiries.values()) expiry.cancel();
    this.expiries.clear();
  }

  private scheduleExpiry(id: string, duration: number | undefined): void {
    if (duration === undefined) return;
    const { time } = this.engine;
    const at = time.now + duration;
    this.expiries.set(id, { at, cancel: time.at(at, () => this.expire(id), 'as command') });
  }

  private expire(id: string): void {
    this.faults.remove(id);
    this.onExpiry(id);
  }

  private cancelExpiry(id: string): void {
    this.expiries.get(id)?.cancel();
    this.expiries.delete(id);
  }
}

/**
 * Maximum number of commands in a replay. A test may send millions of commands, but a replay must be small enough to
 * share as a URL.
 */
const MAX_COMMANDS = 10_000;
/** Maximum number of entries in the list of operations that a replay cannot reproduce. */
const MAX_OMITTED = 100;

interface RecordedCommand {
  /** Time of the command, in milliseconds of network time. */
  readonly at: number;
  /**
   * Number of times that the simulator had processed events at time `at` before the command arrived (see
   * `Time.rounds`). A replay uses this count to order the command among the events that have the same time.
   */
  readonly rounds: number;
  readonly command: TimelineCommand;
}

type Moment = Pick<RecordedCommand, 'at' | 'rounds'>;

const SETTLE: TimelineCommand = { $case: 'settle', value: true };

/** Records the commands that an emulated network has received, from which GetReplay builds a replay. */
class CommandLog {
  private request: CreateNetworkRequest | undefined;
  private readonly commands: RecordedCommand[] = [];
  private readonly omittedCommands = new Set<string>();

  constructor(private readonly time: Time) {}

  /** Descriptions of the operations that a replay cannot reproduce. */
  get omitted(): readonly string[] {
    return [...this.omittedCommands];
  }

  /** Starts recording for the network that `request` created, and discards the commands issued during creation. */
  begin(request: CreateNetworkRequest): void {
    this.request = request;
    this.commands.length = 0;
    this.omittedCommands.clear();
  }

  get now(): Moment {
    return { at: this.time.now, rounds: this.time.rounds };
  }

  /** Records a command after all commands up to the given moment. */
  add(command: TimelineCommand, { at, rounds } = this.now): void {
    const { isVirtual, isInterrupted } = this.time;
    if (isInterrupted === true)
      this.omit(`the exact timing of a "${command.$case}" command (it is replayed at the end of the same millisecond)`);
    if (!isVirtual || this.commands.length > MAX_COMMANDS) return;
    const previous = this.commands.findLastIndex((each) => each.at < at || (each.at === at && each.rounds <= rounds));
    this.commands.splice(previous + 1, 0, { at, rounds, command });
  }

  omit(command: string): void {
    if (this.omittedCommands.size < MAX_OMITTED) this.omittedCommands.add(command);
  }

  /**
   * Returns the original request and the commands in execution order. Throws UNSUPPORTED or INVALID_STATE if the
   * network cannot be replayed.
   */
  read(): { readonly request: CreateNetworkRequest; readonly commands: readonly RecordedCommand[] } {
    const { request, commands, time } = this;
    if (!time.isVirtual)
      throw new PeersterError(
        'UNSUPPORTED',
        'only emulated networks can be replayed, because networks on real sockets are not deterministic',
      );
    if (request === undefined)
      throw apiError(
        'INVALID_STATE',
        (term) =>
          `cannot replay a network that was started from the command line; create the network with ${term('CreateNetwork')} instead`,
      );
    if (commands.length > MAX_COMMANDS) {
      const changes = commands.filter(({ command }) => command.$case === 'link' || command.$case === 'unlink').length;
      const advice =
        request.radioRange === undefined
          ? ''
          : `, including ${changes} link changes, because each link that a moving node gains or loses counts as a command; move fewer nodes, or repeat the run with the same seed`;
      throw new PeersterError(
        'INVALID_STATE',
        `cannot replay this network: it has received more than ${MAX_COMMANDS} commands${advice}`,
      );
    }
    return { request, commands: this.withSettleCommands() };
  }

  /** Returns the commands, with a `settle` command for each simulator round that ran without advancing the clock. */
  private withSettleCommands(): RecordedCommand[] {
    const { now, rounds } = this.time;
    let last = { at: 0, rounds: 0 };
    return [...this.commands, { at: now, rounds, command: undefined }].flatMap(({ command, ...moment }) => {
      const settling = Array.from({ length: moment.rounds - (moment.at === last.at ? last.rounds : 0) }, () => SETTLE);
      last = moment;
      return [...settling, ...(command === undefined ? [] : [command])].map((each) => ({ ...moment, command: each }));
    });
  }
}

type NodeService = ReturnType<typeof createNodeService>;

/** NodeService methods that a replay cannot reproduce. */
const UNREPLAYABLE_METHODS = [
  'announceRoute',
  'addPeer',
  'removePeer',
  'join',
  'updateTags',
  'forceLeave',
  'searchFiles',
  'shareFile',
  'downloadFile',
  'shutdown',
] as const satisfies (keyof NodeService)[];

interface RecordedNode {
  readonly name: string;
  /** See `Node.isMissingEarlierEpochs`. Undefined for an external node. */
  readonly isMissingEarlierEpochs?: () => boolean;
}

/** Creates a node's service, wrapped so that its commands are recorded for a replay. */
function recordCommands(
  { name: node, isMissingEarlierEpochs }: RecordedNode,
  commandLog: CommandLog,
  mode: NodeMode,
  createService: (onPublish: PublishListener) => NodeService,
): NodeService {
  /**
   * Start of the wait for the node's earlier epochs. The wait sends packets, so a replay must begin it at that moment.
   */
  let waitStart: Moment | undefined;
  const service = createService(({ messages, destination, minReplicas, requestId }) => {
    if (destination !== '' || minReplicas > 1) return;
    // The request ID travels with the rumor, so the replay's packets differ without it.
    if (requestId !== '' && mode.kind !== 'course') commandLog.omit(`the request ID of a message from ${node}`);
    if (messages.every(isPlainText))
      for (const { payload: text } of messages) commandLog.add({ $case: 'publish', value: { node, text } }, waitStart);
    else commandLog.omit(`a message with a topic or a binary payload from ${node}`);
    waitStart = undefined;
  });
  return {
    ...service,
    sendMessage: sending('sendMessage'),
    batchSendMessages: sending('batchSendMessages'),
    ...Object.fromEntries(UNREPLAYABLE_METHODS.map((name) => [name, omitted(name)])),
  } as NodeService;

  function sending(name: 'sendMessage' | 'batchSendMessages') {
    return (
      request: { minReplicas: number; destination?: string; bestEffort?: boolean },
      call: CallContext,
    ): unknown => {
      // A replay cannot reproduce `min_replicas`, which makes the node send extra packets even before it publishes the
      // message.
      if (request.minReplicas > 1) commandLog.omit(`a message with min_replicas from ${node}`);
      // Even a private message that fails sends packets, because the node searches for a route.
      if (request.destination) commandLog.omit(`a private message from ${node}`);
      const beginsWait = !request.destination && !request.bestEffort && waitStart === undefined;
      if (!beginsWait || isMissingEarlierEpochs?.() !== true) return service[name](request as never, call);
      const start = (waitStart = commandLog.now);
      return Promise.resolve<unknown>(service[name](request as never, call)).finally(() => {
        if (waitStart === start && commandLog.now.at > start.at) commandLog.omit(`a failed message from ${node}`);
        waitStart = undefined;
      });
    };
  }

  function omitted(name: (typeof UNREPLAYABLE_METHODS)[number]) {
    return (request: never, call: CallContext): unknown => {
      commandLog.omit(`a call to ${name} on ${node}`);
      return service[name](request, call);
    };
  }
}
