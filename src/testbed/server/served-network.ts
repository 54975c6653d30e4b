import { randomUUID } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import type { CallContext } from 'nice-grpc';
import { apiError } from '../../api/api-error.js';
import type { Handlers } from '../../api/method.js';
import { LocalNodeRoute, type NodeRoute, nodeMethods } from '../../api/node-route.js';
import { nodeService, type OnPublish } from '../../api/node-service.js';
import { ServiceContext } from '../../api/service-context.js';
import { PeersterError } from '../../core/protocol/errors.js';
import { Random } from '../../core/protocol/random.js';
import { type Settings, settings } from '../../core/protocol/settings.js';
import type { SendMessageRequest, SendMessageResponse } from '../../gen/peerster/v1/node.js';
import type {
  CreateNetworkRequest,
  NetworkServiceDefinition,
  NewNode,
  TimelineEntry,
} from '../../gen/peerster/v1alpha/network.js';
import type { NodeControl } from '../../node/control/node-control.js';
import { VERSION } from '../../version.js';
import type { Digest } from '../engines/digest.js';
import type { Engine } from '../engines/engine.js';
import type { ExternalNode } from '../engines/external-node.js';
import type { Time } from '../engines/time.js';
import type { ScenarioRunner } from '../runner/scenario-runner.js';
import type { ActiveFault, ActiveFaults } from '../scenario/faults/active-faults.js';
import { checkFault, type LinkFault } from '../scenario/faults/fault.js';
import { strategyOf } from '../scenario/strategy.js';
import { allNodesMethods } from './all-nodes.js';
import { Epochs, RemoteNodeRoute } from './epochs.js';
import { externalNodeControl, externalNodeService } from './external-node-service.js';
import { History } from './history.js';
import { KeptLines } from './kept-lines.js';
import type { NetworkDirectory } from './network-directory.js';
import { NO_PROGRAMS, type ProgramPolicy } from './program-messages.js';

interface ServedNetworkOptions {
  /** How nodes spread rumors that have no strategy of their own, as the caller has written it; by default as the scenario says. */
  readonly strategy?: string;
  /** The external programs that added nodes may run. */
  readonly programs?: ProgramPolicy;
  /** Of the run, if one is made. */
  readonly digest?: Digest | undefined;
  /** What made the network; undefined: the command line did. */
  readonly request?: CreateNetworkRequest | undefined;
}

type NetworkHandlers = Handlers<typeof NetworkServiceDefinition>;

/** What carries out a method of NetworkService for the network that a request names. */
export type NetworkMethod<Name extends keyof NetworkHandlers> = (
  served: ServedNetwork,
  ...call: Parameters<NetworkHandlers[Name]>
) => ReturnType<NetworkHandlers[Name]>;

/** A network with everything that its server keeps for it. */
export class ServedNetwork {
  /** Part of every position among its events. */
  readonly incarnation = randomUUID();
  /** Wall clock, ms since 1970. */
  readonly createdAt = Date.now();
  /** When a call named it last, by `performance.now()`. */
  calledAt = performance.now();
  readonly history: History;
  readonly faults: TimedFaults;
  readonly nodeRoutes: NodeRoutes;
  readonly epochs: Epochs;
  readonly lines: KeptLines;
  readonly programs: ProgramPolicy;
  readonly digest: Digest | undefined;
  /** How nodes spread rumors that have no strategy of their own. */
  readonly strategy: string;
  readonly commands: CommandHistory;
  readonly request: CreateNetworkRequest | undefined;
  /** Nodes that were added by a command, by name. */
  readonly added = new Map<string, NewNode>();
  /** Of nodes that were removed before the server started: their texts may still be there. */
  readonly formerNames = new Set<string>();
  /** Where the network is kept beyond its server; undefined: nowhere. */
  directory: NetworkDirectory | undefined;
  /** For random choices in requests. */
  readonly random: Random;
  readonly engine: Engine;
  private readonly closeController = new AbortController();
  /** Aborted when the network begins to close. */
  readonly closing: AbortSignal = this.closeController.signal;
  private lastCommand: Promise<unknown> = Promise.resolve();
  private closed: Promise<void> | undefined;
  private allNodesRoute: NodeRoute | undefined;

  constructor(
    readonly name: string,
    readonly network: ScenarioRunner,
    { strategy, programs = NO_PROGRAMS, digest, request }: ServedNetworkOptions = {},
  ) {
    this.programs = programs;
    this.strategy = strategy ?? strategyOf(network.scenario);
    this.digest = digest;
    this.request = request;
    const { engine, faults } = network;
    this.engine = engine;
    this.history = new History(engine);
    this.commands = new CommandHistory(engine.time);
    this.faults = new TimedFaults(engine, faults, (id) => this.commands.add({ $case: 'heal', value: { ids: [id] } }));
    faults.onChange((id, isInForce) => this.history.fault(engine.time.now, id, isInForce));
    this.epochs = new Epochs(engine, this.hasStorage);
    this.nodeRoutes = new NodeRoutes(engine, this.commands, this.epochs);
    this.lines = new KeptLines(engine, request?.maxOutputLines ?? 0);
    this.random = new Random(engine.seed).fork('requests');
    setMaxListeners(0, this.closeController.signal); // each call that waits may listen
  }

  /** The route to all nodes together. */
  get allNodes(): NodeRoute {
    return (this.allNodesRoute ??= new LocalNodeRoute(this.closing, () => allNodesMethods(this)));
  }

  /** Whether its nodes keep their logs. */
  get hasStorage(): boolean {
    return this.network.scenario.storage !== undefined;
  }

  /** The settings of nodes that have none of their own. */
  get settings(): Settings {
    return settings(this.network.scenario.settings);
  }

  /** Throws CLOSED once the network is closing. */
  checkOpen(): void {
    if (this.closing.aborted) throw this.closing.reason as Error;
  }

  /** Runs commands one after another: each finds the network as the one before has left it. */
  runExclusively<T>(command: () => T | Promise<T>): Promise<T> {
    const result = this.lastCommand.then(() => {
      this.checkOpen();
      return command();
    });
    this.lastCommand = result.catch(() => {});
    return result;
  }

  close(): Promise<void> {
    this.closed ??= this.closeAll();
    return this.closed;
  }

  private async closeAll(): Promise<void> {
    this.closeController.abort(new PeersterError('CLOSED', `network "${this.name}" is shutting down`));
    this.history.stop();
    this.lines.stop();
    this.faults.close();
    this.nodeRoutes.close();
    await this.network.close();
  }
}

/** The routes to the nodes of one network, each created for the first call. */
class NodeRoutes {
  /** With where the node is reached: an object in this process, or ip:port. */
  private readonly byNode = new Map<number, { readonly location: object | string; readonly route: NodeRoute }>();
  private readonly stopObserving: () => void;

  constructor(
    private readonly engine: Engine,
    private readonly commands: CommandHistory,
    private readonly epochs: Epochs,
  ) {
    // The calls of a node end with it, as they do where it was a process.
    this.stopObserving = engine.observe({
      onNodeChange: (_at, node, change) =>
        change === 'crashed' || change === 'removed' ? this.closeRoute(node) : undefined,
    });
  }

  /** Throws CLOSED for a node that is down or paused: whoever follows it tries again. */
  to(node: number): NodeRoute {
    const { engine } = this;
    const name = engine.names[node] as string;
    const state = engine.state(node);
    if (state === 'paused')
      throw apiError('CLOSED', (say) => `${name} is paused; use ${say('ResumeNodes')} to resume it`);
    const external = engine.externalNode?.(node);
    if (state !== 'up') throw apiError('CLOSED', (say) => `${name} is down; use ${say('RestartNodes')} to restart it`);
    const location = external ?? engine.control(node) ?? engine.uiAddress(node);
    if (location === undefined) throw new PeersterError('CLOSED', `${name} is not reachable yet; try again`);
    const existing = this.byNode.get(node);
    if (existing?.location === location) return existing.route;
    existing?.route.close();
    const route =
      external === undefined
        ? this.createRoute(location as NodeControl | string, node)
        : this.createExternalRoute(external);
    this.byNode.set(node, { location, route });
    return route;
  }

  close(): void {
    this.stopObserving();
    for (const node of [...this.byNode.keys()]) this.closeRoute(node);
  }

  private createRoute(location: NodeControl | string, node: number): NodeRoute {
    if (typeof location === 'string') return new RemoteNodeRoute(this.engine, this.epochs, node, location);
    return this.createLocalRoute(location.info.name, location.closing, (ending, onPublish) =>
      nodeService(new ServiceContext(location, VERSION, ending, this.epochs.of), onPublish),
    );
  }

  /** The API of an external node, made of what its client can do and of what was observed of it. */
  private createExternalRoute(node: ExternalNode): NodeRoute {
    const control = externalNodeControl(this.engine, node);
    return this.createLocalRoute(node.name, node.ending, (ending, onPublish) =>
      externalNodeService(node, new ServiceContext(control, VERSION, ending, this.epochs.of), onPublish),
    );
  }

  private createLocalRoute(
    name: string,
    closing: AbortSignal,
    create: (ending: AbortSignal, onPublish: OnPublish) => NodeService,
  ): NodeRoute {
    return new LocalNodeRoute(closing, (ending) =>
      nodeMethods(
        recordCommands(name, this.commands, (onPublish) => create(ending, onPublish)),
        ending,
      ),
    );
  }

  private closeRoute(node: number): void {
    this.byNode.get(node)?.route.close();
    this.byNode.delete(node);
  }
}

/** A fault and its duration in ms; undefined: until it is healed. */
export interface TimedFault {
  readonly fault: LinkFault;
  readonly duration: number | undefined;
}

/** The faults that come and go while a network runs. What its links do from the beginning is not among them. */
class TimedFaults {
  /** For faults that heal by themselves: when, in ms of the network's time, and how to cancel that. */
  private readonly expiries = new Map<string, { readonly at: number; readonly cancel: () => void }>();

  constructor(
    private readonly engine: Engine,
    private readonly faults: ActiveFaults,
    /** Called with the id of a fault that has healed by itself. */
    private readonly onExpiry: (id: string) => void,
  ) {
    faults.onChange((id) => this.cancelExpiry(id)); // a timeline may heal one, and add another with its id
  }

  list(): readonly ActiveFault[] {
    return this.faults.list().filter(({ isBase }) => !isBase);
  }

  /** The ms until a fault heals by itself; undefined: it does not. */
  remainingMs(id: string): number | undefined {
    const expiry = this.expiries.get(id);
    return expiry && Math.max(0, expiry.at - this.engine.time.now);
  }

  /** Adds all faults or none. Throws what `ActiveFaults.add` throws. */
  add(faults: readonly TimedFault[]): string[] {
    for (const { fault } of faults) checkFault(fault); // before any of them takes an id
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

  /** Heals those of these faults that are still in force; no ids: all. Returns them. Throws UNKNOWN_FAULT, before any is healed, for one that never was among them. */
  heal(requested: readonly string[]): string[] {
    const inForce = this.list().map(({ id }) => id);
    const unknown = requested.find((id) => !inForce.includes(id) && !this.faults.hasEnded(id));
    if (unknown !== undefined)
      throw apiError(
        'UNKNOWN_FAULT',
        (say) => `unknown fault "${unknown}"; use ${say('ListFaults')} to list the active faults`,
      );
    const ids = requested.length === 0 ? inForce : inForce.filter((id) => requested.includes(id));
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

/** Commands that are kept. A harness may give millions, of which nobody passes on a link. */
const MOST_COMMANDS = 10_000;
/** Omitted commands that are named. */
const MOST_OMITTED = 100;

export type TimelineCommand = NonNullable<TimelineEntry['action']>;

interface GivenCommand {
  /** ms of the network's time. */
  readonly at: number;
  /** Of the network's time: how often it had gone on within this moment. */
  readonly rounds: number;
  readonly command: TimelineCommand;
}

const SETTLE: TimelineCommand = { $case: 'settle', value: true };

/** The commands that a network in virtual time was given since its creation: what its replay is made of. */
class CommandHistory {
  private request: CreateNetworkRequest | undefined;
  private readonly commands: GivenCommand[] = [];
  private readonly omittedCommands = new Set<string>();

  constructor(private readonly time: Time) {}

  /** What was done to the nodes besides, and a replay does not do again: a line each. */
  get omitted(): readonly string[] {
    return [...this.omittedCommands];
  }

  /** Begins with the network as a request made it. */
  begin(request: CreateNetworkRequest): void {
    this.request = request;
    this.commands.length = 0;
  }

  /** Notes a command that is done now. */
  add(command: TimelineCommand): void {
    const { now: at, rounds, isVirtual, isInterrupted } = this.time;
    if (isInterrupted === true)
      this.omit(`the exact timing of a "${command.$case}" command (it is replayed at the end of the same millisecond)`);
    if (isVirtual && this.commands.length <= MOST_COMMANDS) this.commands.push({ at, rounds, command });
  }

  omit(command: string): void {
    if (this.omittedCommands.size < MOST_OMITTED) this.omittedCommands.add(command);
  }

  /** The request, and the commands in the order in which they were done. Throws UNSUPPORTED and INVALID_STATE where there can be no replay. */
  read(): { readonly request: CreateNetworkRequest; readonly commands: readonly GivenCommand[] } {
    const { request, commands, time } = this;
    if (!time.isVirtual)
      throw new PeersterError(
        'UNSUPPORTED',
        'only emulated networks can be replayed, because networks on real sockets are not deterministic',
      );
    if (request === undefined)
      throw apiError(
        'INVALID_STATE',
        (say) =>
          `cannot replay a network that was started from the command line; create the network with ${say('CreateNetwork')} instead`,
      );
    if (commands.length > MOST_COMMANDS)
      throw new PeersterError(
        'INVALID_STATE',
        `cannot replay this network: it has received more than ${MOST_COMMANDS} commands`,
      );
    return { request, commands: this.withSettling() };
  }

  /** With a command to settle each time that time had gone on within one moment before the next command, or before now. */
  private withSettling(): GivenCommand[] {
    const { now, rounds } = this.time;
    let last = { at: 0, rounds: 0 };
    return [...this.commands, { at: now, rounds, command: undefined }].flatMap(({ command, ...moment }) => {
      const settling = Array.from({ length: moment.rounds - (moment.at === last.at ? last.rounds : 0) }, () => SETTLE);
      last = moment;
      return [...settling, ...(command === undefined ? [] : [command])].map((each) => ({ ...moment, command: each }));
    });
  }
}

type NodeService = ReturnType<typeof nodeService>;

/** Commands to nodes that a replay cannot do again. */
const OMITTED = [
  'announceRoute',
  'addPeer',
  'removePeer',
  'searchFiles',
  'shareFile',
  'downloadFile',
  'shutdown',
] as const satisfies (keyof NodeService)[];

/** The service of a node, with its commands noted for a replay. */
function recordCommands(
  node: string,
  history: CommandHistory,
  createService: (onPublish: OnPublish) => NodeService,
): NodeService {
  const service = createService(({ text, destination, minReplicas }) => {
    if (destination !== '') history.omit(`a private message from ${node}`);
    else if (minReplicas <= 1) history.add({ $case: 'publish', value: { node, text } });
  });
  const sendMessage = (request: SendMessageRequest, call: CallContext): Promise<SendMessageResponse> => {
    if (request.minReplicas > 1) history.omit(`a message with min_replicas from ${node}`); // nodes ask one another for these, also before it is published
    return service.sendMessage(request, call) as Promise<SendMessageResponse>;
  };
  return { ...service, sendMessage, ...Object.fromEntries(OMITTED.map((name) => [name, omitted(name)])) };

  function omitted(name: (typeof OMITTED)[number]) {
    return (request: never, call: CallContext): unknown => {
      history.omit(`a call to ${name} on ${node}`);
      return service[name](request, call);
    };
  }
}
