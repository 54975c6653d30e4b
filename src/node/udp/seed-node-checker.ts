// Checks the seed addresses that no member publishes (J16 in docs/reference/extensions.md). Such an address may belong
// to a load balancer, which can introduce the nodes to each other in groups that never meet.
//
// Connection tracking sends all datagrams of a flow to one backend, and the keepalives of a member link never let the
// flow expire. Each address check therefore uses a new socket, and so a new source port.

import { createSocket, type Socket } from 'node:dgram';
import type { Node } from '../../core/node.js';
import { formatAddress } from '../../core/protocol/address.js';
import { type Handshake, HandshakeFlag } from '../../core/protocol/member-link-packet.js';
import type { Address } from '../../system/address.js';
import { escapeName } from '../../text/escape.js';
import type { NodeControl } from '../control/node-control.js';
import type { DiagnosticReporter } from '../logging/logger.js';
import { UdpPeer } from './addresses/address-book.js';
import type { SeedNodeList } from './addresses/seed-nodes.js';

/** Interval between the first address checks, in milliseconds. It grows by `BACKOFF_FACTOR` with each check. */
const MIN_INTERVAL_MS = 2_000;
const BACKOFF_FACTOR = 1.25;
/** Maximum interval between checks for a node without neighbors and for a node in a small cluster, in milliseconds. */
const MAX_ALONE_INTERVAL_MS = 5_000;
const MAX_INTERVAL_MS = 30_000;
/** In a large cluster, all members together start one check in this time, in milliseconds. */
const CLUSTER_INTERVAL_MS = 1_000;
/** Time for which a check's socket stays open, in milliseconds. It covers both halves of the slowest handshake. */
const SOCKET_LIFETIME_MS = 10_000;

/** The parts of a UDP node that the monitors of its addresses use. */
export interface AddressEnvironment {
  readonly control: Pick<NodeControl, 'clock' | 'closing' | 'info' | 'query'>;
  readonly seedNodes: SeedNodeList;
  /** The address that the gossip socket is bound to. */
  readonly bound: Address;
  /** Runs one step of the node, as soon as the node is running. */
  readonly step: (act: (node: Node) => void) => void;
  readonly report: DiagnosticReporter;
}

/** A seed node, reached through a temporary socket. A suffix on the host gives each check its own encrypted session. */
export class AddressCheckPeer extends UdpPeer {
  private isOpen = true;

  constructor(
    seedNode: UdpPeer,
    id: number,
    private readonly socket: Socket,
  ) {
    super(`${seedNode.host}%probe${id}`, seedNode.port, seedNode.target);
  }

  send(datagram: Uint8Array): void {
    // The send is asynchronous, and the caller may reuse its buffer.
    if (this.isOpen) this.socket.send(Uint8Array.from(datagram), this.port, this.target);
  }

  close(): void {
    if (this.isOpen) this.socket.close();
    this.isOpen = false;
  }
}

type Receiver = (bytes: Uint8Array, from: AddressCheckPeer) => void;

/**
 * Checks one seed node at a time until the node closes.
 *
 * @param receive Passes a datagram to the node.
 * @returns The seed addresses at which another member has answered. The set is kept up to date.
 */
export function checkSeedAddresses(environment: AddressEnvironment, receive: Receiver): ReadonlySet<string> {
  const checker = new SeedNodeChecker(environment, receive);
  if (environment.seedNodes.names.length > 0) checker.start();
  return checker.shared;
}

class SeedNodeChecker {
  readonly shared = new Set<string>();
  /** The name of the member that last answered at each seed address. */
  private readonly responders = new Map<string, string>();
  private readonly warned = new Set<string>();
  private readonly open = new Set<AddressCheckPeer>();
  private count = 0;
  private checkedAt = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly environment: AddressEnvironment,
    private readonly receive: Receiver,
  ) {}

  start(): void {
    const timer = setInterval(() => this.poll(), MIN_INTERVAL_MS).unref();
    const stop = (): void => {
      clearInterval(timer);
      for (const peer of this.open) peer.close();
    };
    this.environment.control.closing.addEventListener('abort', stop, { once: true });
  }

  private poll(): void {
    const { control, seedNodes, step } = this.environment;
    const membership = control.query((node) => node.membership);
    if (membership === undefined || membership.isLeaving) return;
    const members = membership.count('alive');
    const maxInterval = members > 1 ? Math.max(MAX_INTERVAL_MS, members * CLUSTER_INTERVAL_MS) : MAX_ALONE_INTERVAL_MS;
    const interval = Math.min(MIN_INTERVAL_MS * BACKOFF_FACTOR ** (this.count - 1), maxInterval);
    if (control.clock.now() - this.checkedAt < interval) return;
    const candidates = seedNodes.peers.filter((seedNode) => {
      const address = formatAddress(seedNode);
      return (
        this.warned.has(address) || (address !== membership.address && membership.listNamesAt(address).length === 0)
      );
    });
    const seedNode = candidates[this.count % candidates.length];
    if (seedNode === undefined) return;
    this.checkedAt = control.clock.now();
    const [address, via] = [formatAddress(seedNode), this.openSocket(seedNode, ++this.count)];
    step(() => membership.overlay.checkSeedAddress(address, via, (reply) => this.onReply(address, reply)));
  }

  private openSocket(seedNode: UdpPeer, id: number): AddressCheckPeer {
    const { bound, report } = this.environment;
    const socket = createSocket(bound.family === 6 ? 'udp6' : 'udp4');
    const peer = new AddressCheckPeer(seedNode, id, socket);
    // Attribute every datagram on this socket to the seed address, whatever its source. Behind a load balancer without
    // source NAT, the reply may come from the member's own address.
    socket.on('message', (bytes) => this.receive(bytes, peer));
    socket.on('error', ({ message }) =>
      report('info', `cannot check a seed: ${message}`, { seed: formatAddress(seedNode) }),
    );
    socket.bind(0, bound.host).unref();
    this.open.add(peer);
    setTimeout(() => {
      peer.close();
      this.open.delete(peer);
    }, SOCKET_LIFETIME_MS).unref();
    return peer;
  }

  /** Warns once per seed node, unless the address is merely a second address of one member's machine. */
  private onReply(seedAddress: string, { name, address, flags }: Handshake): void {
    const { control, report } = this.environment;
    const previous = this.responders.get(seedAddress) ?? name;
    this.responders.set(seedAddress, name);
    if (name !== control.info.name) this.shared.add(seedAddress);
    const hasSeveral =
      previous !== name && control.query(({ membership }) => membership?.find(previous)?.state === 'alive');
    const isForwarded = address !== seedAddress && (flags & HandshakeFlag.local) === 0;
    if (this.warned.has(seedAddress) || !(hasSeveral || isForwarded)) return;
    this.warned.add(seedAddress);
    report(
      'warn',
      `seed ${seedAddress} may be a load balancer: member ${escapeName(name)} answered there, but publishes ${escapeName(address)}; this node keeps checking the seed to find separate groups of members; set --join to the members' own addresses, for example with a headless Service`,
      { seed: seedAddress },
    );
  }
}
