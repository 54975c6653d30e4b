// The contract between `SocketEngine` and its subclasses, and the engine's per-node bookkeeping.
//
// A subclass receives a `NodeInit` and returns a `NodeInstance`. A `NodeSlot` holds the state that outlives instances,
// and `NodeCommandQueue` serializes the commands for each node.

import type { Content } from '../../../core/protocol/content.js';
import type { Peer } from '../../../core/protocol/context.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import type { EventKind, NodeEvent } from '../../../core/protocol/events.js';
import type { Member, MemberChangeReason } from '../../../core/protocol/member.js';
import type { Want } from '../../../core/protocol/packet.js';
import type { NodeControl } from '../../../node/control/node-control.js';
import type { NodeState, ScenarioNode } from '../../scenario/scenario-node.js';
import type { Engine, Instance } from '../engine.js';
import type { TrafficInference } from '../foreign-nodes/traffic-inference.js';
import type { NodeConfig } from '../options.js';
import type { UdpProxy } from './proxy/udp-proxy.js';
import type { RealTime } from './real-time.js';

/** The events for which an instance calls `NodeInit.onPeerChange`. */
export const PEER_CHANGE_KINDS: ReadonlySet<EventKind> = new Set(['peer-discovered', 'peer-removed']);

/** The configuration and callbacks for starting one instance of a node on a real socket. */
export interface NodeInit extends NodeConfig {
  /** Addresses (ip:port) of the initial peers. */
  readonly peers: readonly string[];
  /** Address (ip:port) of the previous instance's gossip socket, or undefined for the first instance. */
  readonly previousAddress: string | undefined;
  /** Address (ip:port) of the previous instance's API, if it had one. */
  readonly previousUiAddress?: string | undefined;
  /** The node's data directory, or undefined if the log is not persisted. */
  readonly data: string | undefined;
  /** The directories for shared files and downloads. By default, they are in the working directory. */
  readonly files?: { readonly shared: string; readonly downloads: string } | undefined;
  /**
   * Called for each rumor or simple message that the node accepts. `via` is the sending peer, or undefined at the
   * origin. `at` is a network time in milliseconds. `content` is required only at the origin.
   */
  readonly onAccepted: (origin: string, id: number, via: Peer | undefined, at: number, content?: Content) => void;
  /** Called for each gap that the node reports, in order with `onAccepted`. */
  readonly onSkipped: (origin: string, firstId: number, lastId: number) => void;
  readonly onEvent: (event: NodeEvent) => void;
  /**
   * With membership, called for each member that the node lists when the instance is created, and then for every change.
   * `subscribe` is not used for this, because it would miss the changes during startup.
   */
  readonly onMember: (member: Member, reason: MemberChangeReason) => void;
  /**
   * In a self-organizing cluster, called when the node's peers may have changed, with the affected peer if it is known.
   * Undefined in other networks.
   */
  readonly onPeerChange: ((peer?: Peer) => void) | undefined;
  /** Path of the cluster key file, if the network is encrypted. */
  readonly clusterKey: string | undefined;
  /** The node's index in the network. */
  readonly node: number;
  readonly network: Engine;
  /**
   * Infers the state of external nodes from their traffic. If an instance is tracked this way, observers are notified
   * by `TrafficInference` and not through `onAccepted` and `onEvent`.
   */
  readonly traffic: TrafficInference;
  readonly links: Pick<UdpProxy, 'addressOf'> & Partial<Pick<UdpProxy, 'greet' | 'strayPortOf'>>;
  /** Returns the address at which this node reaches the named node, or undefined if there is no such address. */
  readonly addressOf: (name: string) => string | undefined;
  readonly time: RealTime;
  /** Returns whether any node in the network may send route rumors, which do not appear in logs. */
  readonly mayHaveRouteRumors: () => boolean;
  /** Called when the instance has stopped. */
  readonly onEnd: () => void;
}

/**
 * One instance of a node on a real socket, in this process or another one. An instance lasts from the node's start
 * until the node loses its in-memory state.
 */
export interface NodeInstance extends Instance {
  /** Address (ip:port) of the gossip socket. */
  readonly gossipAddress: string;
  /** Address (ip:port) of the UIPort, or undefined if the node does not serve the Peerster API. */
  readonly uiAddress: string | undefined;
  /** The node's `NodeControl`, or undefined if the node runs in another process. */
  readonly control: NodeControl | undefined;
  vector(): readonly Want[];
  nextId(origin: string): number;
  /** Publishes a message as soon as the node can assign an ID, and returns the ID. */
  publish(text: string): Promise<number>;
  /** Publishes a file for other nodes to download. See `Engine.publishFile`. */
  publishFile?(content: string): Promise<number>;
  addPeer(address: string): Promise<void>;
  removePeer(address: string): Promise<void>;
  /** Returns the addresses (ip:port) of the node's peers. Absent for external nodes, whose peers are inferred. */
  listPeers?(): Promise<readonly string[]>;
  /** Replaces the set of event kinds that the node reports. Resolves when the subscription is active. */
  subscribe(kinds: ReadonlySet<EventKind>): Promise<void>;
  pause(): Promise<void>;
  resume(): Promise<void>;
  /** Crashes the node, closing its socket immediately. */
  crash(): Promise<void>;
  /** Hands over the node's messages and leaves the cluster, before `end`. Omitted if the node cannot leave. */
  leave?(): Promise<void>;
  /** Throws HANDOVER_FAILED or TIMED_OUT if `leave` may have lost messages. */
  checkHandover?(): void;
  /** Restarts the node after a crash with its in-memory state intact. Omitted if a crash always loses that state. */
  readonly recover?: () => Promise<void>;
  /**
   * Returns the most recent output lines, oldest first, with Unix times in milliseconds. Absent if the node's output is
   * not captured.
   */
  readonly printed?: () => Promise<readonly { readonly wall: number; readonly text: string }[]>;
  /** Stops the instance permanently. */
  end(): Promise<void>;
}

/**
 * Serializes commands that involve the same node, in submission order. Commands for disjoint nodes run concurrently.
 */
export class NodeCommandQueue {
  /** For each node, a promise that resolves when the node's last command has finished. These promises never reject. */
  private readonly last = new Map<number, Promise<unknown>>();

  run<T>(nodes: readonly number[], command: () => Promise<T>): Promise<T> {
    const result = Promise.all(nodes.map((node) => this.last.get(node) ?? Promise.resolve())).then(command);
    const settled = result.catch(() => undefined);
    for (const node of nodes) this.last.set(node, settled);
    return result;
  }
}

type Task = (instance: NodeInstance) => Promise<void>;

/** The state of one node that outlives the node's instances. */
export class NodeSlot {
  state: NodeState = 'down';
  /** The current or most recent instance. */
  instance: NodeInstance | undefined;
  /** Number of instances started so far. */
  instanceCount = 0;
  readonly neighbors = new Set<number>();
  /**
   * The neighbors that the node did not have as peers when it was last checked, because it had removed them or had not
   * discovered them yet.
   */
  readonly unlisted = new Set<number>();
  /** Tasks that were deferred until the node is up again. */
  private pendingTasks: Task[] = [];

  constructor(readonly scenarioNode: ScenarioNode) {}

  /** Throws INVALID_STATE unless the node is in one of the allowed states. */
  checkState(...allowed: readonly NodeState[]): void {
    if (!allowed.includes(this.state))
      throw new PeersterError('INVALID_STATE', `${this.scenarioNode.name} is ${this.state}${ADVICE[this.state]}`);
  }

  /** Returns the current instance. Throws INVALID_STATE if the node is not up. */
  requireUp(): NodeInstance {
    this.checkState('up');
    return this.instance as NodeInstance;
  }

  /**
   * Runs a task now, or defers it until the same instance resumes. A new instance skips deferred tasks because its
   * `NodeInit` is already up to date.
   */
  async runWhenUp(task: Task): Promise<void> {
    if (this.state === 'up') await task(this.instance as NodeInstance);
    else if (this.instance !== undefined && this.state !== 'removed') this.pendingTasks.push(task);
  }

  /** Marks the existing instance as up again and runs the deferred tasks. */
  async resume(instance: NodeInstance): Promise<void> {
    this.state = 'up';
    const tasks = this.pendingTasks.splice(0);
    for (const task of tasks) await task(instance);
  }

  /** Installs a new instance, which has all neighbors as peers, and discards the deferred tasks. */
  start(instance: NodeInstance): void {
    this.pendingTasks = [];
    this.unlisted.clear();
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

/**
 * Runs `act`, and closes the resource if `act` fails or the signal aborts. Rethrows the failure, or the abort reason if
 * the signal aborted.
 */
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

/**
 * Calls `start` with the address to listen on. A restarted node keeps its gossip address, unless another socket has
 * taken the port in the meantime.
 */
export function startOnGossipPort<T>(
  { previousAddress }: NodeInit,
  start: (address: string) => Promise<T>,
): Promise<T> {
  const startOnAnyPort = (): Promise<T> => start('127.0.0.1:0');
  return previousAddress === undefined ? startOnAnyPort() : start(previousAddress).catch(startOnAnyPort);
}

/** Calls `start` with the port for the API. Like the gossip port, the API port survives a restart if it is still free. */
export function startOnUiPort<T>(previousAddress: string | undefined, start: (port: number) => Promise<T>): Promise<T> {
  return previousAddress ? start(Number(previousAddress.split(':').at(-1))).catch(() => start(0)) : start(0);
}

/** Waits for all tasks to settle, then throws the error of the first task that failed, if any. */
export async function waitForAll(tasks: readonly Promise<void>[]): Promise<void> {
  const failed = (await Promise.allSettled(tasks)).find((one) => one.status === 'rejected');
  if (failed !== undefined) throw failed.reason;
}
