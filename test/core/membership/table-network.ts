// A network of member tables in virtual time. The test sets the links, so no overlay hides a fault of the table.

import { acceptRecords } from '../../../src/core/delivery/sender/packet-sequence.js';
import { BUILT_IN_STRATEGIES } from '../../../src/core/dissemination/built-in-strategies.js';
import type { MembershipContext } from '../../../src/core/membership/link-state.js';
import { MemberTable } from '../../../src/core/membership/member-table.js';
import { Node } from '../../../src/core/node.js';
import { drawEpoch, joinOrigin } from '../../../src/core/protocol/epoch.js';
import type { NodeEvent } from '../../../src/core/protocol/events.js';
import type { LimitName } from '../../../src/core/protocol/limits.js';
import { type MemberRecord, memberUpdate } from '../../../src/core/protocol/member.js';
import { PLAIN_MODE } from '../../../src/core/protocol/node-mode.js';
import { type Packet, STANDARD_CAPABILITIES } from '../../../src/core/protocol/packet.js';
import type { Peer } from '../../../src/core/protocol/peer.js';
import { Random } from '../../../src/core/protocol/random.js';
import { type Settings, settings } from '../../../src/core/protocol/settings.js';
import { Timers } from '../../../src/core/protocol/timers.js';
import { VIRTUAL_EPOCH_MS } from '../../../src/core/protocol/virtual-epoch.js';
import type { NodeRuntime } from '../../../src/core/runtime/runtime.js';
import { decode, encode, encodedSize } from '../../../src/wire/codec.js';

/** Length of a simulation step, which is also the delay of every packet, in milliseconds. */
const STEP_MS = 5;

/** One node. The object is also the node's address. */
export interface TableNode extends Peer {
  readonly table: MemberTable;
  readonly timers: Timers;
  /** A node without membership, whose links carry the table's packets. */
  readonly carrier: Node;
  readonly links: Set<TableNode>;
  readonly events: NodeEvent[];
  readonly limits: LimitName[];
  isRunning: boolean;
}

interface Datagram {
  readonly from: TableNode;
  readonly to: TableNode;
  readonly bytes: Uint8Array;
}

export class TableNetwork {
  now = 0;
  /** Probability that a packet is lost. */
  loss = 0;
  readonly nodes: TableNode[] = [];
  /** Every datagram that has been sent, including the lost ones. */
  readonly sent: Datagram[] = [];
  readonly random: Random;
  private readonly settings: Settings;
  private inTransit: Datagram[] = [];

  constructor(seed = 1, changes: Partial<Settings> = {}) {
    this.random = new Random(seed);
    this.settings = settings(changes);
  }

  add(name: string, address = `host${this.nodes.length}`, clockOffsetMs = 0): TableNode {
    const clock = (): number => this.now;
    const [events, limits]: [NodeEvent[], LimitName[]] = [[], []];
    const context: MembershipContext = {
      name,
      origin: joinOrigin(name, this.drawEpoch()),
      get now() {
        return clock();
      },
      get wallTime() {
        return VIRTUAL_EPOCH_MS + clock() + clockOffsetMs;
      },
      random: this.random,
      secureRandom: () => this.random,
      settings: this.settings,
      timers: new Timers(),
      queues: { enqueue: (packet, to) => runtimeOf(node).queues.enqueue(packet, to) },
      outbox: {
        send: (packet, to) => {
          const datagram = { from: node, to: to as TableNode, bytes: encode(packet, 'course') };
          this.sent.push(datagram);
          if (!this.random.chance(this.loss)) this.inTransit.push(datagram);
          return true;
        },
        sizeOf: encodedSize,
        wants: () => true,
        emit: (event) => void events.push(event),
        onLimit: (limit) => void limits.push(limit),
      },
    };
    const table = new MemberTable(context, { address, addressOf: ({ host }) => host, open: () => undefined }, {});
    const { timers } = context;
    const node: TableNode = {
      host: address,
      port: 1,
      table,
      timers,
      carrier: new Node({
        mode: PLAIN_MODE,
        name,
        address,
        settings: { ...this.settings, antiEntropy: 0 },
        random: this.random.fork(context.origin),
        secureRandom: 'seeded',
        outbox: { ...context.outbox, wants: () => false },
        simple: false,
        strategy: BUILT_IN_STRATEGIES.tree,
        peers: [],
        isSelf: () => false,
        now: this.now,
      }),
      links: new Set(),
      events,
      limits,
      isRunning: true,
    };
    this.nodes.push(node);
    return node;
  }

  /** Adds one node per name, links them in a chain, waits until they have converged, and clears their events. */
  chain<const Names extends readonly string[]>(...names: Names): { [K in keyof Names]: TableNode } {
    const nodes = names.map((name) => this.add(name));
    for (let at = 1; at < nodes.length; at++) this.link(nodes[at - 1] as TableNode, nodes[at] as TableNode);
    this.run(2_000);
    for (const node of nodes) node.events.length = 0;
    return nodes as { [K in keyof Names]: TableNode };
  }

  drawEpoch(): string {
    return drawEpoch(this.random);
  }

  link(a: TableNode, b: TableNode): void {
    for (const [node, peer] of bothEnds(a, b)) {
      node.links.add(peer);
      runtimeOf(node).peers.addMemberLink(peer, peer.table.self.name, STANDARD_CAPABILITIES);
      node.table.onLinkUp({ ...peer.table.self, peer });
    }
  }

  unlink(a: TableNode, b: TableNode): void {
    for (const [node, peer] of bothEnds(a, b)) {
      node.links.delete(peer);
      node.carrier.removePeer(peer);
      node.table.onLinkDown({ ...peer.table.self, peer });
    }
  }

  /** Stops a node and drops its links, as if they had just timed out. */
  crash(node: TableNode): void {
    node.isRunning = false;
    for (const other of node.links) this.unlink(node, other);
  }

  /** Delivers records to `to` as if `from` had sent them. */
  inject(from: TableNode, to: TableNode, ...records: MemberRecord[]): void {
    to.table.receive(memberUpdate(records, []), from);
  }

  run(duration: number): void {
    for (const end = this.now + duration; this.now < end;) {
      this.now += STEP_MS;
      const arriving = this.inTransit;
      this.inTransit = [];
      const running = this.nodes.filter(({ isRunning }) => isRunning);
      for (const node of running) {
        node.carrier.advanceTo(this.now);
        node.timers.fire(this.now);
      }
      for (const datagram of arriving) deliver(datagram);
      if (this.now % this.settings.keepaliveInterval === 0) this.exchangeKeepalives();
      for (const node of running) node.carrier.endIteration();
    }
  }

  private exchangeKeepalives(): void {
    for (const node of this.nodes)
      for (const other of node.links)
        if (node.isRunning && other.isRunning && !this.random.chance(this.loss))
          other.table.onNeighborHash(node, node.table.hash);
  }
}

function runtimeOf({ carrier }: TableNode): NodeRuntime {
  return carrier.context as NodeRuntime;
}

function deliver({ from, to, bytes }: Datagram): void {
  if (!to.isRunning || !to.links.has(from)) return;
  const packet = decode(bytes, 'course') as Packet;
  if (packet.kind !== 'members') {
    to.carrier.receive(packet, from);
    to.table.onReport(from);
  } else if (acceptRecords(runtimeOf(to), packet, from)) to.table.receive(packet, from);
}

function bothEnds(a: TableNode, b: TableNode): readonly (readonly [TableNode, TableNode])[] {
  return [
    [a, b],
    [b, a],
  ];
}

/** Returns a node's member list, for example `['a alive', 'b failed']`. */
export function viewOf({ table }: TableNode): string[] {
  return table.members.list().map(({ name, state }) => `${name} ${state}`);
}

/** Returns and clears a node's events, for example `['b joined', 'dropped malformed']`. */
export function takeChanges({ events }: TableNode): string[] {
  return events
    .splice(0)
    .map((event) => `${event.kind === 'member' ? event.member.name : event.kind} ${'reason' in event && event.reason}`);
}
