// `HostedNetwork`, the server's state for one running network.

import { randomUUID } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { LocalNodeRoute, type NodeRoute } from '../../api/node-route.js';
import type { ServiceHandlers } from '../../api/rpc-method.js';
import { IdempotencyCache } from '../../api/server/idempotency-cache.js';
import { PeersterError } from '../../core/protocol/errors.js';
import { Random } from '../../core/protocol/random.js';
import { type Settings, settings } from '../../core/protocol/settings.js';
import type {
  AddNodesResponse,
  CreateNetworkRequest,
  GetFailureReportRequest,
  NetworkServiceDefinition,
  Verdict,
} from '../../gen/peerster/v1alpha/network.js';
import { RumorTransits } from '../checker/rumor-transits.js';
import { UnicastTracer } from '../checker/unicast-tracer.js';
import type { Digest } from '../engines/digest.js';
import type { Engine } from '../engines/engine.js';
import { DEFAULT_PROGRAM_POLICY, type ProgramPolicy } from '../launchers/api/program-messages.js';
import type { ScenarioRunner } from '../runner/scenario-runner.js';
import { modeOf } from '../scenario/scenario.js';
import { strategyOf } from '../scenario/strategy.js';
import type { TimelineAction } from '../scenario/timeline/timeline-entry.js';
import { CommandLog } from './command-log.js';
import { Trace } from './failure-report/trace.js';
import { createUnmeasuredBudget, type MemoryAccount } from './memory/memory-budget.js';
import type { MobilityPositions } from './mobility-positions.js';
import { NetworkEventLog } from './network-event-log.js';
import { createAllNodesMethods } from './node-calls/all-nodes.js';
import { LatestOrigins } from './node-calls/latest-origins.js';
import { StreamedPositions } from './node-calls/streamed-positions.js';
import { NodeRoutes } from './node-routes.js';
import { OutputLineStore } from './output-line-store.js';
import { Radio } from './radio.js';
import { type FaultHooks, RandomFaultInjector } from './random-fault-injector.js';
import type { RunEnd } from './run-end.js';
import { TimedFaults } from './timed-faults.js';

interface HostedNetworkOptions {
  /** The default dissemination strategy, as written in the request. Defaults to the scenario's strategy. */
  readonly strategy?: string;
  /** Name of the generator that has produced the scenario's list of links, for example `ring`. */
  readonly topology?: string | undefined;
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

/** Number of AddNodes responses that are kept for retries. The number is small because a response lists every new node. */
const MAX_ADD_NODES_RESPONSES = 100;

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
  /** The positions of the nodes that a network file moves. Undefined if the file has no paths. */
  mobility: MobilityPositions | undefined;
  /** Network time at which the warm-up ends, in milliseconds. Undefined if the network has no warm-up. */
  warmUpEnd: number | undefined;
  /** The end of the run. Undefined unless the request asked for one. */
  end: RunEnd | undefined;
  /** The result of a network file without `end`. Undefined unless the request asked for it and the run is complete. */
  verdict: Verdict | undefined;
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
  /** Name of the topology, or an empty string if the user has listed the links. */
  readonly topology: string;
  readonly commands: CommandLog;
  /** The responses of AddNodes, by request ID. */
  readonly addedNodes = new IdempotencyCache<AddNodesResponse>({
    capacity: MAX_ADD_NODES_RESPONSES,
    subject: 'list of nodes',
  });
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
    {
      strategy,
      topology = '',
      programs = DEFAULT_PROGRAM_POLICY,
      digest,
      request,
      maxOutputLines,
      memory,
    }: HostedNetworkOptions = {},
  ) {
    this.programs = programs;
    this.strategy = strategy ?? strategyOf(network.scenario);
    this.topology = typeof network.scenario.topology === 'string' ? network.scenario.topology : topology;
    this.digest = digest;
    this.request = request;
    const { engine, faults } = network;
    this.engine = engine;
    this.memory = memory ?? createUnmeasuredBudget().open(name);
    // Nodes on real sockets do not run in slices, so their memory is measured whenever they send a packet.
    if (!engine.time.isVirtual) engine.observe({ onPacket: () => this.memory.measure() });
    this.eventLog = new NetworkEventLog(engine);
    this.commands = new CommandLog(engine.time);
    this.faults = new TimedFaults(engine, faults, (id) => void this.execute({ do: 'heal', ids: [id] }));
    faults.onChange((fault, active) =>
      this.eventLog.recordFault(engine.time.now, fault, active, this.faults.describe(fault)),
    );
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
    this.nodeRoutes = new NodeRoutes(engine, this.commands, network.evidence.failedNodes);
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

  /** Executes a client's command, and records it for replays if it succeeds. The caller validates the command. */
  async execute(action: TimelineAction): Promise<void> {
    if ('nodes' in action && action.nodes.length === 0) return;
    const done = this.network.timeline.apply(action, true);
    // Virtual time does not wait for promises, so the end of a fault must be recorded before this method returns.
    if (done instanceof Promise) await done;
    this.commands.record(action);
  }

  /** Executes an action of the server's own and records it for replays. An error is reported in `Network.failure`. */
  runAction(action: TimelineAction): Promise<void> {
    return this.network.timeline.runNow(action, () => this.commands.record(action));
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
