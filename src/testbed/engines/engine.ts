import { apiError } from '../../api/api-error.js';
import type { RouteCredentials } from '../../api/node-route.js';
import type { Peer } from '../../core/protocol/context.js';
import type { PeersterError } from '../../core/protocol/errors.js';
import type { Want } from '../../core/protocol/packet.js';
import type { NodeControl } from '../../node/control/node-control.js';
import type { LinkFault } from '../scenario/faults/fault.js';
import type { EngineKind, NodeState, RestartMemory, ScenarioNode } from '../scenario/scenario-node.js';
import type { ExternalNode } from './external-node.js';
import type { NetworkObserver } from './network-observer.js';
import type { Time } from './time.js';

/** A line that a node has printed. */
export interface PrintedLine {
  /** ms of the network's time. */
  readonly at: number;
  readonly text: string;
}

/** How many nodes and links a network has. */
export interface NetworkCounts {
  /** Nodes that are not gone. */
  readonly nodes: number;
  readonly up: number;
  readonly links: number;
}

/** Numbers of nodes, and how many. */
export interface Neighbors extends Iterable<number> {
  readonly size: number;
}

/**
 * A running network of gossip nodes: the interface under the API, network files and reports. Nodes are numbers in the order in which they
 * were added. A command that takes real time resolves once it is done; an emulated network does it at once. Commands throw PeersterErrors:
 * UNKNOWN_NODE, INVALID_SETTING, INVALID_STATE.
 */
export interface Engine {
  readonly kind: EngineKind;
  readonly seed: number;
  readonly time: Time;
  /** By number, also of nodes that are gone. */
  readonly names: readonly string[];
  /** The number of a name; undefined for a name that no node has or had. */
  find(name: string): number | undefined;
  state(node: number): NodeState;

  /** Returns the number of the new node, which has no links yet. */
  add(scenarioNode: ScenarioNode): Promise<number>;
  remove(node: number): Promise<void>;
  crash(node: number): Promise<void>;
  restart(node: number, memory: RestartMemory): Promise<void>;
  /** Stops a node but keeps its socket: datagrams wait in the buffer, or are lost when it is full. */
  pause(node: number): Promise<void>;
  resume(node: number): Promise<void>;
  /** Makes two nodes neighbors. Throws INVALID_STATE where they are already. */
  link(a: number, b: number): Promise<void>;
  /** Cuts the link between two nodes and removes each from the peers of the other. Throws INVALID_STATE where there is none. */
  unlink(a: number, b: number): Promise<void>;
  areLinked(a: number, b: number): boolean;
  /** The neighbors of a node, in no order. */
  neighbors(node: number): Neighbors;
  /** Undefined where the engine keeps no counts. Large networks do, to avoid a walk through a million nodes. */
  readonly counts?: NetworkCounts;

  /**
   * Publishes a text at a node as soon as it may issue an id. Returns that id; 0 in simple mode, or where it is not known. Virtual time passes for it,
   * unless it `isPlanned`: no caller waits for a text of a timeline or a workload.
   */
  publish(node: number, text: string, isPlanned?: boolean): Promise<number>;
  /** The same for the content of a file, which all other nodes are to download. Undefined where no node can do that. Throws UNSUPPORTED. */
  publishFile?(node: number, content: string): Promise<number>;
  /** The vector of a node, as of now or as last reported. */
  vector(node: number): readonly Want[];
  nextId(node: number, origin: string): number;
  /** Undefined for a node in a process of its own: its API is at `uiAddress`. */
  control(node: number): NodeControl | undefined;
  /** Undefined for a node of Peerster's own program. */
  externalNode?(node: number): ExternalNode | undefined;
  /** ip:port of the UIPort; undefined where the node has none. */
  uiAddress(node: number): string | undefined;
  /** What the API of a node asks of its callers. Undefined where it lets everybody in. */
  credentialsOf?(node: number): RouteCredentials | undefined;
  /** ip:port of the gossip socket; undefined where the node has none. */
  gossipAddress(node: number): string | undefined;
  /** The last printed lines of a process, oldest first; undefined for a node in this process, which prints nothing. */
  printed(node: number): Promise<readonly PrintedLine[]> | undefined;
  /** The node behind a peer in an event: neighbors know one another by other addresses than their own. */
  nodeOf(peer: Peer): number | undefined;

  /** Adds an observer. Returns a function that removes it. */
  observe(observer: NetworkObserver): () => void;
  /** Resolves once every node plays the faults in force. Undefined where that is always so. */
  settled?(): Promise<void>;
  /** Throws UNSUPPORTED for a fault that this engine cannot play. Undefined where there is none. */
  checkFault?(fault: LinkFault): void;
  /** The ms by which times of different nodes may be wrong. Undefined where all nodes have the same clock. */
  readonly clockError?: number;
  /** Why a node has ended by itself, where that is known. */
  failureOf?(node: number): string | undefined;
  /** Ends all nodes within 2 s, or leaves those that it has not started as they were. Nothing is left on the machine. */
  close(): Promise<void>;
}

/** The counts that the engine keeps, or else those of a walk through all nodes. */
export function countNetwork(engine: Engine): NetworkCounts {
  if (engine.counts !== undefined) return engine.counts;
  let [nodes, up, ends] = [0, 0, 0];
  for (let node = 0; node < engine.names.length; node++) {
    const state = engine.state(node);
    if (state === 'removed') continue;
    nodes++;
    if (state === 'up') up++;
    ends += engine.neighbors(node).size;
  }
  return { nodes, up, links: ends / 2 };
}

/** The error for a node whose memory a crash has taken. */
export function lostMemory(name: string): PeersterError {
  const why = 'a killed process loses its in-memory state';
  return apiError(
    'UNSUPPORTED',
    (say) =>
      `cannot restart ${name} with its memory because ${why}; restart it ${say('with memory lost')} (a log on disk is preserved)`,
  );
}
