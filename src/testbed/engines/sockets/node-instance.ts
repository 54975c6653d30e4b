// One start of a node on a real socket, until it ends. Commands that come before it is up wait for it.
import type { Peer } from '../../../core/protocol/context.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import type { EventKind, NodeEvent } from '../../../core/protocol/events.js';
import type { Want } from '../../../core/protocol/packet.js';
import type { NodeControl } from '../../../node/control/node-control.js';
import type { NodeState, ScenarioNode } from '../../scenario/scenario-node.js';
import type { Engine } from '../engine.js';
import type { ExternalNode } from '../external-node.js';
import type { TrafficInference } from '../inference/traffic-inference.js';
import type { ResolvedNode } from '../options.js';
import type { UdpProxy } from './proxy/udp-proxy.js';
import type { RealTime } from './real-time.js';

/** Options and callbacks of one instance of a node on a real socket. */
export interface NodeInit extends ResolvedNode {
  /** ip:port each. */
  readonly peers: readonly string[];
  /** Its data directory, if it has one. */
  readonly data: string | undefined;
  /** Called for each rumor that it accepts. `via`: the peer that delivered it; undefined for its own. `at`: network time. */
  readonly onAccepted: (origin: string, id: number, via: Peer | undefined, at: number) => void;
  readonly onEvent: (event: NodeEvent) => void;
  /** Its number in the network. */
  readonly node: number;
  readonly network: Engine;
  /** Knows what external nodes hold, once an instance is begun there, and reports it in place of `onAccepted` and `onEvent`. */
  readonly traffic: TrafficInference;
  readonly links: Pick<UdpProxy, 'addressOf'> & Partial<Pick<UdpProxy, 'greet' | 'strayPortOf'>>;
  /** The address by which it knows a node, where all others know that by the same one; undefined: it does not know it. */
  readonly addressOf: (name: string) => string | undefined;
  readonly time: RealTime;
  /** Whether any node of the network may send route rumors, which are in no log. */
  readonly mayHaveRouteRumors: () => boolean;
  /** Called when it has ended. */
  readonly onEnd: () => void;
}

/** One instance of a node on a real socket, wherever it runs: from its start to the loss of its memory. */
export interface NodeInstance {
  /** ip:port, as the next. */
  readonly gossipAddress: string;
  /** Undefined where it does not serve our API. */
  readonly uiAddress: string | undefined;
  /** Undefined for a node that is not in this process. */
  readonly control: NodeControl | undefined;
  /** Why it has ended by itself; undefined: it has not, or that is not known. */
  readonly failure?: string | undefined;
  /** Itself, if it is external. */
  readonly external?: ExternalNode;
  vector(): readonly Want[];
  nextId(origin: string): number;
  /** Publishes as soon as the node may issue an id, and returns that. */
  publish(text: string): Promise<number>;
  /** As that of an engine. */
  publishFile?(content: string): Promise<number>;
  addPeer(address: string): Promise<void>;
  removePeer(address: string): Promise<void>;
  /** Events of these kinds are wanted, and no others. Resolves once they come. */
  subscribe(kinds: ReadonlySet<EventKind>): Promise<void>;
  pause(): Promise<void>;
  resume(): Promise<void>;
  /** Its socket is gone at once. */
  crash(): Promise<void>;
  /** Goes on after a crash with all that it held. Undefined where a crash takes the memory too. */
  readonly recover?: () => Promise<void>;
  /** The last lines that it has printed, oldest first, each with its ms since 1970. Undefined for a node in this process. */
  readonly printed?: () => Promise<readonly { readonly wall: number; readonly text: string }[]>;
  /** For good. */
  end(): Promise<void>;
}

/** Runs commands about the same nodes one after another, in the order in which they were given; others side by side. */
export class NodeCommandQueue {
  /** The last command about each node. It never rejects. */
  private readonly last = new Map<number, Promise<unknown>>();

  run<T>(nodes: readonly number[], command: () => Promise<T>): Promise<T> {
    const result = Promise.all(nodes.map((node) => this.last.get(node) ?? Promise.resolve())).then(command);
    const settled = result.catch(() => undefined);
    for (const node of nodes) this.last.set(node, settled);
    return result;
  }
}

type Task = (instance: NodeInstance) => Promise<void>;

/** The state of one node that outlives its instances. */
export class NodeSlot {
  state: NodeState = 'down';
  /** The present instance, or the last one. */
  instance: NodeInstance | undefined;
  /** How many instances have begun. */
  instanceCount = 0;
  readonly neighbors = new Set<number>();
  /** Tasks for a node that is not up, run when it resumes. */
  private pendingTasks: Task[] = [];

  constructor(readonly scenarioNode: ScenarioNode) {}

  /** Throws INVALID_STATE unless the node is in one of these states. */
  checkState(...allowed: readonly NodeState[]): void {
    if (!allowed.includes(this.state))
      throw new PeersterError('INVALID_STATE', `${this.scenarioNode.name} is ${this.state}${ADVICE[this.state]}`);
  }

  /** The instance of a node that is up. Throws INVALID_STATE. */
  requireUp(): NodeInstance {
    this.checkState('up');
    return this.instance as NodeInstance;
  }

  /** Runs a task now, or when the node resumes. A new instance does not need it: its init has the same facts. */
  async runWhenUp(task: Task): Promise<void> {
    if (this.state === 'up') await task(this.instance as NodeInstance);
    else if (this.instance !== undefined && this.state !== 'removed') this.pendingTasks.push(task);
  }

  /** The same instance is up again: runs the pending tasks. */
  async resume(instance: NodeInstance): Promise<void> {
    this.state = 'up';
    const tasks = this.pendingTasks.splice(0);
    for (const task of tasks) await task(instance);
  }

  /** A new instance has begun. */
  start(instance: NodeInstance): void {
    this.pendingTasks = [];
    this.instance = instance;
    this.state = 'up';
  }
}

const ADVICE: Readonly<Record<NodeState, string>> = {
  up: ' already',
  paused: '; resume it first',
  down: '; restart it first',
  removed: '; add a new node with a different name',
};

/** Runs `act`. Closes the resource and throws the reason if that fails, or as soon as the signal aborts it. */
export async function closeOnFailure(
  resource: { close(): Promise<void> },
  signal: AbortSignal | undefined,
  act: () => Promise<void>,
): Promise<void> {
  const close = (): void => void resource.close();
  signal?.addEventListener('abort', close, { once: true });
  try {
    signal?.throwIfAborted();
    await act();
  } catch (error) {
    await resource.close();
    throw signal?.aborted === true ? signal.reason : error;
  } finally {
    signal?.removeEventListener('abort', close);
  }
}

/** Waits for all tasks, also after a failure; throws the first error afterward. */
export async function waitForAll(tasks: readonly Promise<void>[]): Promise<void> {
  const failed = (await Promise.allSettled(tasks)).find((one) => one.status === 'rejected');
  if (failed !== undefined) throw failed.reason;
}
