// The node table of an emulated network. Each node has a slot that holds the node's current instance and the
// simulator's bookkeeping, which outlives restarts. The table finds slots by index and by name.

import type { Node } from '../../../core/node.js';
import type { Peer } from '../../../core/protocol/context.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import type { NodeMode } from '../../../core/protocol/node-mode.js';
import type { Settings } from '../../../core/protocol/settings.js';
import { encode, type WirePacket } from '../../../wire/codec.js';
import { withEnvelope } from '../../../wire/envelope.js';
import { PacketCounters } from '../../../wire/packet-counters.js';
import { validateTestbedNodeName } from '../../scenario/node-name.js';
import type { NodeState, ScenarioNode } from '../../scenario/scenario-node.js';
import type { StdioNodeDriver } from '../foreign-nodes/stdio-driver.js';
import { resolveNodeSettings } from '../options.js';
import type { EmulatedNodeControl } from './emulated-control.js';
import type { MemoryDisk } from './memory-disk.js';

/** A datagram in the emulator: either packet objects or their encoded bytes. */
export type Datagram = WirePacket | Uint8Array;

/** Returns the bytes that a node in `mode` puts on the wire. */
export function encodeDatagram(datagram: Datagram, mode: NodeMode): Uint8Array {
  return datagram instanceof Uint8Array ? datagram : withEnvelope(encode(datagram, 'course'), mode);
}

/** A datagram that has been sent but not yet delivered. */
export interface DatagramInTransit {
  readonly to: number;
  readonly from: number;
  readonly datagram: Datagram;
  /** The datagram as it was sent. It differs from `datagram` if a fault corrupted the datagram. */
  readonly sent: Datagram;
  /** The packet inside an encoded datagram. If the datagram is encrypted and authentic, the receiver uses this object. */
  readonly content: WirePacket | undefined;
  /** Size of the sent datagram in bytes, excluding IP and UDP headers. */
  readonly bytes: number;
  /**
   * Number of times that the link had been cut when the datagram was sent. The datagram is lost if the link is cut
   * again before it arrives.
   */
  readonly cuts: number;
  /** Transit time in milliseconds. */
  readonly delay: number;
  /** Send time, which is set only in a datagram's fastest copy, until that copy has arrived or is reported as lost. */
  sentAt: number | undefined;
}

/** An action that runs as one step of a node. */
export type NodeStep = (node: Node) => void;

/** A neighbor that a node has gained or lost. */
export interface LinkChange {
  readonly other: number;
  readonly isLinked: boolean;
}

/** The inputs that wait for a paused or crashed node to come back with its state intact. */
export class DeferredInputs {
  readonly changes: LinkChange[] = [];
  /** Completed disk operations. */
  readonly completions: NodeStep[] = [];
  /** Datagrams that arrived while the node was paused. */
  datagrams: DatagramInTransit[] = [];
}

/** The address of an emulated node. `port` is the node's index. */
export class VirtualPeer implements Peer {
  readonly host = 'virtual';
  constructor(readonly port: number) {}
}

/** Wake-up time of a node that has no wake-up scheduled. */
export const NO_WAKE_TIME = -1;

/** The emulator's record of one node: the current instance and the state that outlives restarts. */
export class EmulatedNodeSlot {
  state: NodeState = 'up';
  /**
   * The node's protocol state machine. For a stdio node, this is the driver, which implements only the members that the
   * simulator uses.
   */
  core!: Node;
  program: StdioNodeDriver | undefined;
  /**
   * Number of times that the node has restarted and lost its state. `startedAt` is the virtual time at which the
   * current instance started.
   */
  instance = 0;
  /** Virtual time of the next wake-up, in milliseconds. Queued wake-ups for any other time are stale. */
  wakeTime = NO_WAKE_TIME;
  /**
   * Time of the wake-up that was most recently replaced by an earlier one. The replaced wake-up is still in the event
   * queue and can often be reused.
   */
  replacedTime = NO_WAKE_TIME;
  /** Log position up to which accepted rumors have been reported to observers. */
  reportedPosition = 0;
  /** Inputs that arrived while the node was not up, or undefined if there are none. */
  deferred: DeferredInputs | undefined;
  /** The interface through which the API controls the node. Created on first use. */
  control: EmulatedNodeControl | undefined;
  counters: PacketCounters | undefined;
  /** See `NodeControl.sentRequests`. A node that restarts with its memory gets a new control, but keeps these. */
  sentRequests: EmulatedNodeControl['sentRequests'] | undefined;
  fileDisk: MemoryDisk | undefined;

  constructor(
    readonly scenarioNode: ScenarioNode,
    readonly settings: Settings,
    public startedAt: number,
  ) {}

  /** Resets the slot when the node restarts and loses its state. */
  reset(now: number): void {
    this.instance++;
    this.startedAt = now;
    this.reportedPosition = 0;
    this.deferred = undefined;
    this.sentRequests = undefined;
    this.counters &&= new PacketCounters();
  }
}

/** All nodes of an emulated network, including removed nodes, by index and by name. */
export class EmulatedNodeTable {
  readonly names: string[] = [];
  readonly peers: Peer[] = [];
  private readonly nodes: EmulatedNodeSlot[] = [];
  private readonly indexes = new Map<string, number>();
  private readonly counts: Record<NodeState, number> = { up: 0, paused: 0, down: 0, removed: 0 };

  constructor(private readonly defaultSettings: Settings) {}

  /**
   * Adds a node and returns its index. Throws NAME_IN_USE, INVALID_NAME or INVALID_SETTING without changing the table.
   */
  add(scenarioNode: ScenarioNode, now: number): number {
    const { name } = scenarioNode;
    if (this.indexes.has(name))
      throw new PeersterError(
        'NAME_IN_USE',
        `node name "${name}" has already been used in this network; choose another name`,
      );
    validateTestbedNodeName(name);
    const index =
      this.nodes.push(
        new EmulatedNodeSlot(scenarioNode, resolveNodeSettings(scenarioNode, this.defaultSettings), now),
      ) - 1;
    this.names.push(name);
    this.peers.push(new VirtualPeer(index));
    this.indexes.set(name, index);
    this.counts.up++;
    return index;
  }

  /** Returns the slot of a node. Throws UNKNOWN_NODE if the index is out of range. */
  at(index: number): EmulatedNodeSlot {
    return this.nodes[index] ?? throwUnknownNode(index);
  }

  find(name: string): number | undefined {
    return this.indexes.get(name);
  }

  endControls(): void {
    for (const { control } of this.nodes) control?.markClosed();
  }

  count(state: NodeState): number {
    return this.counts[state];
  }

  /**
   * Returns the slot of a node. Throws UNKNOWN_NODE for an invalid index, and INVALID_STATE if the node is not in an
   * allowed state.
   */
  check(index: number, allowed: readonly NodeState[]): EmulatedNodeSlot {
    const node = this.at(index);
    const { state } = node;
    if (allowed.includes(state)) return node;
    const name = this.names[index] as string;
    throw new PeersterError('INVALID_STATE', `${name} is ${state}, not ${allowed.join(' or ')}; ${ADVICE[state]}`, {
      node: name,
      state,
    });
  }

  /** Changes the state of a node. Throws INVALID_STATE if the current state is not in `from`. */
  change(index: number, from: readonly NodeState[], to: NodeState): EmulatedNodeSlot {
    const node = this.check(index, from);
    this.counts[node.state]--;
    this.counts[to]++;
    node.state = to;
    return node;
  }
}

function throwUnknownNode(index: number): never {
  throw new PeersterError('UNKNOWN_NODE', `unknown node index ${index}`);
}

/** Advice for INVALID_STATE errors, by the node's current state. */
const ADVICE: Readonly<Record<NodeState, string>> = {
  up: 'pause or crash it first',
  paused: 'resume it first',
  down: 'restart it first',
  removed: 'add a new node with a different name',
};
