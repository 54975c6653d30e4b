// The `Engine` interface, which the runner, the testbed API and the reports use to control a network without depending
// on how its nodes run. The implementations are `EmulatedEngine` and the subclasses of `SocketEngine`: `LocalEngine`,
// `ProcessEngine` and `AttachedEngine`.
//
// A node is `up`, `paused`, `down` or `removed`. `pause` and `resume` switch between up and paused, `crash` leads to
// down, `restart` leads from down to up, and `remove` is final. An instance of a node lasts from a start until the node
// loses its in-memory state.

import { apiError } from '../../api/api-error.js';
import type { RouteCredentials } from '../../api/node-route.js';
import type { Node } from '../../core/node.js';
import type { Peer } from '../../core/protocol/context.js';
import { PeersterError } from '../../core/protocol/errors.js';
import type { Member } from '../../core/protocol/member.js';
import type { Want } from '../../core/protocol/packet.js';
import type { UnconfirmedPrivateMessages } from '../../core/unicast-services.js';
import type { VersionVectorEntry } from '../../gen/peerster/v1/node.js';
import type { MessageRequest, NodeControl, PeerChange } from '../../node/control/node-control.js';
import { quoteInput } from '../../text/format.js';
import type { LinkFault } from '../scenario/faults/fault.js';
import type { NetworkMembership } from '../scenario/membership.js';
import type { EngineKind, NodeState, RestartMemory, ScenarioNode } from '../scenario/scenario-node.js';
import type { ExternalNode } from './foreign-nodes/external-node.js';
import type { NetworkObserver } from './network-observer.js';
import type { Time } from './time.js';

/** A line of a node's output. */
export interface PrintedLine {
  /** Network time at which the line was printed, in milliseconds. */
  readonly at: number;
  readonly text: string;
}

/** The numbers of nodes and links in a network. */
export interface NetworkCounts {
  /** Number of nodes that have not been removed. */
  readonly nodes: number;
  readonly up: number;
  readonly links: number;
}

/** The node indexes of a node's neighbors. */
export interface Neighbors extends Iterable<number> {
  readonly size: number;
}

/** Keeps the links of a network on real sockets consistent with the peers that API clients add and remove. */
export interface PeerLinks {
  /**
   * Adds or removes a peer of a node. Adding a peer creates a link if there is none. Removing a peer removes the link
   * unless the other node still has this node as a peer.
   *
   * @param address The peer's name, or any address that the API has returned for the peer.
   * @returns The address at which the node reaches the peer.
   * @throws INVALID_ADDRESS if the address is unknown, or if the peer to add is the node itself or has been removed.
   */
  changePeer(node: number, change: PeerChange, address: string): Promise<string>;
  /**
   * Returns the address through which a node joins another node of the network, so that faults apply to the attempt.
   *
   * @param address The seed node's name, or any address that the API has returned for the seed node.
   * @throws INVALID_ADDRESS if the address is unknown, or if a fixed topology has no link to the seed node.
   */
  toSeedAddress(node: number, address: string): Promise<string>;
  /** Returns the gossip address of the node that a link's address leads to. Other addresses are returned unchanged. */
  toGossipAddress(address: string): string;
}

/** An instance of a node. Once the node has started, exactly one of `core`, `remote` and `external` is defined. */
export interface Instance {
  /** A built-in node in this process, for reading. Use `Engine.control` to change the node. */
  readonly core?: Node | undefined;
  /** A built-in node in another process. */
  readonly remote?: RemoteNode | undefined;
  /** A node that runs an external program. */
  readonly external?: ExternalNode | undefined;
  /** Reason for an unexpected exit. Undefined if the node is running or has stopped on request. */
  readonly failure?: string | undefined;
  /** Whether an emulated disk is still saving the node's log. Real disks progress without a wait. */
  readonly isSavingLog?: boolean;
}

/** Requests the state of a built-in node in another process. The `fetch` methods reject if the node does not respond. */
export interface RemoteNode {
  /** The credentials that the node's API requires, if any. */
  readonly credentials: RouteCredentials | undefined;
  fetchVector(signal: AbortSignal): Promise<readonly VersionVectorEntry[]>;
  fetchMembers(signal: AbortSignal): Promise<readonly Member[]>;
  fetchUnconfirmedMessages(signal: AbortSignal): Promise<UnconfirmedPrivateMessages>;
  /** See `Engine.refreshVectors`. */
  refreshVector(): Promise<void>;
}

/**
 * A running network of gossip nodes. Nodes are identified by their index, in the order in which they were added.
 * Commands resolve when they have taken effect, which is usually immediate in an emulated network. Invalid commands
 * fail with a PeersterError, for example UNKNOWN_NODE, INVALID_SETTING or INVALID_STATE.
 */
export interface Engine {
  readonly kind: EngineKind;
  readonly seed: number;
  readonly time: Time;
  /** The network's membership configuration, if it has one. */
  readonly membership?: NetworkMembership | undefined;
  /** Node names by index, including removed nodes. */
  readonly names: readonly string[];
  /** Returns the index of the node with this name, or undefined if the network never had such a node. */
  find(name: string): number | undefined;
  state(node: number): NodeState;
  /** Returns the current or most recent instance of a node. */
  instance(node: number): Instance;

  /** Throws INVALID_NAME or INVALID_SETTING if `add` would reject the node's name or options. */
  checkNewNode(scenarioNode: ScenarioNode): void;
  /** Adds and starts a node without links. Returns the node's index. A node that fails to start is removed. */
  add(scenarioNode: ScenarioNode): Promise<number>;
  /** Removes a node permanently. With membership, a node that is up leaves gracefully, unless it is an attached node. */
  remove(node: number): Promise<void>;
  /**
   * Waits until a node that was up before `remove` has handed over its messages. Virtual time advances meanwhile.
   * Throws HANDOVER_FAILED, or TIMED_OUT if the node hung.
   */
  checkHandover(node: number, signal: AbortSignal): Promise<void>;
  crash(node: number): Promise<void>;
  restart(node: number, memory: RestartMemory): Promise<void>;
  /** Throws UNSUPPORTED if the node cannot keep its in-memory state across a crash and a restart. */
  checkCanKeepState(node: number): void;
  /**
   * Suspends a node but keeps its socket open. Incoming datagrams are buffered, and dropped when the buffer is full.
   */
  pause(node: number): Promise<void>;
  resume(node: number): Promise<void>;
  /**
   * Links two nodes and makes them peers. Throws INVALID_STATE if they are already linked or are the same node. Like
   * `unlink`, it throws UNSUPPORTED in a self-organizing cluster.
   */
  link(a: number, b: number): Promise<void>;
  /**
   * Cuts the link between two nodes and removes each from the other's peers. Throws INVALID_STATE if they are not
   * linked.
   */
  unlink(a: number, b: number): Promise<void>;
  /** Makes a linked node a peer of `node` again, for example after RemovePeer. Has no effect if it is still a peer. */
  restorePeer(node: number, other: number): Promise<void>;
  areLinked(a: number, b: number): boolean;
  /** Returns a node's neighbors, in no particular order. */
  neighbors(node: number): Neighbors;
  /** Absent if the engine sees every change to a node's peers, and nodes know each other by their gossip addresses. */
  readonly peerLinks?: PeerLinks;
  readonly counts: NetworkCounts;

  /**
   * Publishes a message as soon as the node can assign an ID.
   *
   * @param isScheduled True if the message comes from a timeline or a workload. No caller waits for such a message, so
   *   it does not keep virtual time advancing.
   * @param request The client request that a replay reproduces. Only the emulated engine runs replays.
   * @returns The rumor's ID, or 0 in simple mode or if the ID is unknown.
   */
  publish(node: number, text: string, isScheduled?: boolean, request?: MessageRequest): Promise<number>;
  /**
   * Publishes a file for all other nodes to download, and returns an ID for tracking its delivery. Throws UNSUPPORTED
   * if the node cannot publish files.
   */
  publishFile(node: number, content: string): Promise<number>;
  /** Returns a node's version vector. For a node in another process, this is the last known value. */
  vector(node: number): readonly Want[];
  nextId(node: number, origin: string): number;
  /**
   * Updates the version vectors of the nodes in other processes with the rumors that appear in no log: route rumors and
   * retried messages. Reading a vector causes an update shortly afterward, which is enough for a wait. Call this method
   * before a check that is not repeated. It skips nodes that hang, and never rejects.
   */
  refreshVectors(): Promise<void>;
  /**
   * Returns the `NodeControl` of a built-in node in this process, and undefined for other nodes. Use `uiAddress` to
   * reach a node in another process.
   */
  control(node: number): NodeControl | undefined;
  /** Returns the address (ip:port) of a node's UIPort, or undefined if the node has none. */
  uiAddress(node: number): string | undefined;
  /** Returns a node's gossip address (ip:port), or undefined if the node has none. */
  gossipAddress(node: number): string | undefined;
  /**
   * Returns the most recent output lines of a node's process, oldest first. Returns undefined if the engine captures no
   * output for the node.
   */
  printed(node: number): Promise<readonly PrintedLine[]> | undefined;
  /**
   * Returns the index of the node that a peer in an event refers to. The peer's address may be a proxy port rather than
   * the node's own address.
   */
  nodeOf(peer: Peer): number | undefined;

  /** Adds an observer. Returns a function that removes the observer. */
  observe(observer: NetworkObserver): () => void;
  /** Resolves when every node has applied the active faults. Absent if faults always take effect immediately. */
  waitForFaults?(): Promise<void>;
  /** Throws UNSUPPORTED if this engine cannot inject the fault. Absent if the engine supports all faults. */
  checkFault?(fault: LinkFault): void;
  /** Maximum error when comparing timestamps of different nodes, in milliseconds. Absent if all nodes share a clock. */
  readonly clockError?: number;
  /** Number and total size, without headers, of all datagrams since startup. Only the emulated engine counts them. */
  readonly sent?: { readonly packets: number; readonly bytes: number };
  /** Calls `onPacketCut` now for the datagrams on removed links, instead of when the datagrams would have arrived. */
  reportCutPackets?(): void;
  /** The nodes on real sockets that a Shutdown call or a signal has stopped or is stopping, even if restarted later. */
  readonly stoppedOnRequest?: ReadonlySet<number>;
  /** Resolves when the observers have been notified of the processes that have already begun to exit. */
  awaitPendingExits?(): Promise<void>;
  /** Stops all nodes within 2 s and removes all temporary resources. Attached nodes are detached instead of stopped. */
  close(): Promise<void>;
}

/** Returns the built-in nodes in other processes that are up. By default, it considers all nodes. */
export function listRemoteNodes(engine: Engine, nodes: Iterable<number> = engine.names.keys()): [number, RemoteNode][] {
  return [...nodes].flatMap((node) => {
    const { remote } = engine.instance(node);
    return remote !== undefined && engine.state(node) === 'up' ? [[node, remote]] : [];
  });
}

/** Returns the error for an attempt to link a node to itself. */
export function selfLinkError(name: string): PeersterError {
  return new PeersterError('INVALID_STATE', `cannot link ${name} to itself; specify two different nodes`);
}

/** Returns the error for a peer address that does not belong to any node of the network. */
export function unknownAddressError(address: string): PeersterError {
  return new PeersterError(
    'INVALID_ADDRESS',
    `unknown address ${quoteInput(address)}: must be the name or the gossip address of a node in this network`,
  );
}

/** Throws INVALID_ADDRESS if `node` cannot add `peer` as a peer. */
export function checkNewPeer(engine: Pick<Engine, 'names' | 'state'>, node: number, peer: number): void {
  if (peer !== node && engine.state(peer) !== 'removed') return;
  const reason = peer === node ? 'a node cannot be its own peer' : 'it has been removed from the network';
  throw new PeersterError('INVALID_ADDRESS', `cannot add ${engine.names[peer]} as a peer: ${reason}`);
}

/** Returns the error for a request to restart a node with in-memory state that no longer exists. */
export function cannotKeepStateError(name: string): PeersterError {
  const reason = 'a node that was killed or shut down loses its in-memory state';
  return apiError(
    'UNSUPPORTED',
    (term) =>
      `cannot restart ${name} with its memory because ${reason}; restart it ${term('with memory lost')} (a log on disk is preserved)`,
  );
}
