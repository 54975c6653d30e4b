// The nodes of an emulated network by number and by name: the present instance of each, and what outlives it.
import { NOTHING } from '../../../core/collections.js';
import type { Node } from '../../../core/node.js';
import type { Peer } from '../../../core/protocol/context.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import { validateTestbedNodeName } from '../../../core/protocol/node-name.js';
import type { Packet } from '../../../core/protocol/packet.js';
import type { Settings } from '../../../core/protocol/settings.js';
import { type Bundle, encode } from '../../../wire/codec.js';
import { PacketCounters } from '../../../wire/packet-counters.js';
import type { NodeState, ScenarioNode } from '../../scenario/scenario-node.js';
import { settingsOf } from '../options.js';
import type { MemoryDisk } from './disks.js';
import type { ProgramNode } from './program-node.js';
import type { VirtualNode } from './virtual-node.js';

/** A packet as an object, or its bytes. */
export type Datagram = Packet | Bundle | Uint8Array;

export function encodeDatagram(datagram: Datagram): Uint8Array {
  return datagram instanceof Uint8Array ? datagram : encode(datagram, 'course');
}

/** A datagram on its way. */
export interface DatagramInTransit {
  readonly to: number;
  readonly from: number;
  readonly datagram: Datagram;
  /** As it left: another one where a link has damaged it. */
  readonly sent: Datagram;
  /** Of what left, without headers. */
  readonly bytes: number;
  /** How often its link had been cut when it left. If that is more by now, it is lost. */
  readonly cuts: number;
}

/** Something that happens to a node in a turn of its own. */
export type Step = (node: Node) => void;

/** The address of an emulated node: `port` is its number. */
export class VirtualPeer implements Peer {
  readonly host = 'virtual';
  constructor(readonly port: number) {}
}

/** No wake-up is asked for. A small number, for an Infinity would be an object of its own in every node. */
export const NEVER = -1;

export class EmulatedNode {
  state: NodeState = 'up';
  /** The node itself. An external program in its place has no more of it than the queue needs. */
  core!: Node;
  program: ProgramNode | undefined;
  /** How often it has begun anew, and the virtual ms of the last time. */
  instance = 0;
  /** Virtual ms of its next wake-up. Earlier and later ones that are still on the queue are outdated. */
  wakeTime = NEVER;
  /** That of the wake-up that an earlier one has replaced last. It is still on the queue, and mostly asked for again. */
  replacedTime = NEVER;
  /** Entries of its log that observers have heard of. */
  reported = 0;
  /** What has happened to its links and on its disks while it was not up. */
  changes: readonly Step[] = NOTHING;
  answers: readonly Step[] = NOTHING;
  /** What has come to it while it was paused. */
  datagrams: readonly DatagramInTransit[] = NOTHING;
  /** These are made when somebody asks for them. */
  control: VirtualNode | undefined;
  counters: PacketCounters | undefined;
  fileDisk: MemoryDisk | undefined;

  constructor(
    readonly scenarioNode: ScenarioNode,
    readonly settings: Settings,
    public since: number,
  ) {}

  /** It has lost its memory. */
  beginAnew(now: number): void {
    this.instance++;
    this.since = now;
    this.reported = 0;
    [this.changes, this.answers] = [NOTHING, NOTHING];
    this.counters &&= new PacketCounters();
    this.fileDisk = undefined;
  }
}

/** All nodes that a network has and had. */
export class EmulatedNodes {
  readonly names: string[] = [];
  readonly peers: Peer[] = [];
  private readonly nodes: EmulatedNode[] = [];
  private readonly numbers = new Map<string, number>();
  private readonly counts: Record<NodeState, number> = { up: 0, paused: 0, down: 0, removed: 0 };

  constructor(private readonly common: Settings) {}

  /** Returns the number of the new node. Throws NAME_IN_USE, INVALID_NAME and INVALID_SETTING; nothing is added then. */
  add(scenarioNode: ScenarioNode, now: number): number {
    const { name } = scenarioNode;
    if (this.numbers.has(name))
      throw new PeersterError(
        'NAME_IN_USE',
        `node name "${name}" has already been used in this network; choose another name`,
      );
    validateTestbedNodeName(name);
    const index = this.nodes.push(new EmulatedNode(scenarioNode, settingsOf(scenarioNode, this.common), now)) - 1;
    this.names.push(name);
    this.peers.push(new VirtualPeer(index));
    this.numbers.set(name, index);
    this.counts.up++;
    return index;
  }

  /** Throws UNKNOWN_NODE. */
  at(index: number): EmulatedNode {
    return this.nodes[index] ?? refuse(index);
  }

  find(name: string): number | undefined {
    return this.numbers.get(name);
  }

  endControls(): void {
    for (const { control } of this.nodes) control?.end();
  }

  count(state: NodeState): number {
    return this.counts[state];
  }

  /** Throws UNKNOWN_NODE, and INVALID_STATE unless the node is in one of these states. */
  check(index: number, allowed: readonly NodeState[]): EmulatedNode {
    const node = this.at(index);
    const { state } = node;
    if (allowed.includes(state)) return node;
    const name = this.names[index] as string;
    throw new PeersterError('INVALID_STATE', `${name} is ${state}, not ${allowed.join(' or ')}; ${ADVICE[state]}`, {
      node: name,
      state,
    });
  }

  /** Changes the state of a node. Throws as `check` does. */
  change(index: number, from: readonly NodeState[], to: NodeState): EmulatedNode {
    const node = this.check(index, from);
    this.counts[node.state]--;
    this.counts[to]++;
    node.state = to;
    return node;
  }
}

function refuse(index: number): never {
  throw new PeersterError('UNKNOWN_NODE', `unknown node index ${index}`);
}

/** How to leave each state. */
const ADVICE: Readonly<Record<NodeState, string>> = {
  up: 'pause or crash it first',
  paused: 'resume it first',
  down: 'restart it first',
  removed: 'add a new node with a different name',
};
