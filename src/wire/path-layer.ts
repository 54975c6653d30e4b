// Keeps datagrams within the size that the path to each peer carries. See "Datagram size" in
// docs/reference/extensions.md. The design follows packetization layer path MTU discovery (RFC 8899).
//
// Many paths drop IP fragments without any error. A node therefore sends a Peerster peer at most `SAFE_PACKET_BYTES` in
// one datagram, and splits larger packets (fragments.ts). While larger packets are being sent, the node also sends
// padded probes of a few fixed sizes. An acknowledged probe allows datagrams of its size for `LEASE_MS`. Further probes
// renew the lease, so the node falls back to fragments if several probes in a row are lost.
//
// Probes are triggered by outgoing packets, so this layer has no timers and causes no traffic in an idle network. Real
// sockets and the emulator both use it, and create it only when a node first sends or receives a large packet.

import { setBounded } from '../core/collections.js';
import type { Node } from '../core/node.js';
import { formatAddress } from '../core/protocol/address.js';
import type { Peer } from '../core/protocol/context.js';
import type { DropReason } from '../core/protocol/events.js';
import { type LimitName, SAFE_PACKET_BYTES } from '../core/protocol/limits.js';
import { Capability, type Packet } from '../core/protocol/packet.js';
import type { Random, SecureRandom } from '../core/protocol/random.js';
import { type Bundle, decodePacket, encodedSize, isPathPacket, type PathPacket } from './codec.js';
import { type Fragment, Reassembler, splitPacket } from './fragments.js';
import { type PathProbe, pathProbe } from './message-format.js';

/**
 * The packet sizes that are probed, in bytes. With an envelope and IPv6 and UDP headers, the first two fit in an
 * Ethernet frame and in a jumbo frame. The second holds a file block or the longest message, and the third holds a
 * reply with several blocks.
 */
const PROBE_SIZES = [1_412, 8_912, 65_000];
/** Bytes of packets that must need a size for each byte of its probe. This ratio bounds the overhead of probing. */
const TRAFFIC_PER_PROBE_BYTE = 4;
/**
 * Period within which that traffic must be sent, in milliseconds. Probes bypass congestion control, so on a slow link
 * a large probe would delay the keepalives.
 */
const DEMAND_PERIOD_MS = 1_000;
/** Time for which an acknowledged probe allows its size, in milliseconds. */
const LEASE_MS = 5_000;
/** Time after an acknowledgment at which the next probe is due, in milliseconds. */
const RENEWAL_MS = 2_000;
/** Interval between the first `FAST_PROBES` unacknowledged probes, in milliseconds. Later intervals double. */
const PROBE_INTERVAL_MS = 1_000;
const FAST_PROBES = 3;
const MAX_PROBE_INTERVAL_MS = 60_000;
/** Fraction of a packet by which the start of each retransmission advances. The golden ratio spreads the starts evenly. */
const START_STEP = 0.618;
/** Number of recently fragmented packets whose start is remembered. */
const MAX_REMEMBERED_STARTS = 256;

const PADDING = new Uint8Array(Math.max(...PROBE_SIZES));

/** The state of one of the `PROBE_SIZES` on the path to one peer. Times are monotonic milliseconds. */
class ProbedSize {
  /** Time until which datagrams of this size may be sent. */
  allowedUntil = Number.NEGATIVE_INFINITY;
  /** Earliest time of the next probe. */
  dueAt = Number.NEGATIVE_INFINITY;
  /** Total size of the packets that needed this size since the last probe and since `demandSince`. */
  demandBytes = 0;
  demandSince = Number.NEGATIVE_INFINITY;
  /** Number of probes since the last acknowledgment. */
  attempts = 0;
  /** Random ID of the unacknowledged probes. They share the ID so that a late acknowledgment still counts. */
  id: number | undefined;

  constructor(readonly bytes: number) {}
}

/** Path probing, fragmentation and reassembly for one node. */
export class PathLayer {
  private readonly paths = new WeakMap<Peer, readonly ProbedSize[]>();
  private readonly random: Random;
  /** The fragment position at which a packet's last transmission started, by packet ID and address. */
  private readonly starts = new Map<string, number>();
  private readonly probeIds: SecureRandom;
  /** Validated peers have their own buffer, so that datagrams from spoofed addresses cannot evict their fragments. */
  private readonly validated: Reassembler<Peer>;
  private readonly unvalidated: Reassembler<Peer>;

  /** @param transmit Sends a fragment or a probe in a datagram of its own. */
  constructor(
    private readonly node: Node,
    private readonly transmit: (packet: PathPacket, to: Peer) => void,
  ) {
    const onLimit = (name: LimitName): void => node.context.outbox.onLimit?.(name);
    this.random = node.context.random.fork('paths');
    this.probeIds = node.context.secureRandom('probes');
    this.validated = new Reassembler('bufferedFragments', onLimit);
    this.unvalidated = new Reassembler('unvalidatedFragments', onLimit);
  }

  /**
   * Returns the size of the largest packet that may be sent to a peer in one datagram, and sends the probes that are
   * due. The result is Infinity if the peer cannot reassemble fragments.
   *
   * @param wantedBytes Size of the packet that is waiting to be sent.
   */
  maxPacketBytes(to: Peer, wantedBytes: number): number {
    const { node } = this;
    if (!node.peers.hasCapability(to, Capability.fragments)) return Number.POSITIVE_INFINITY;
    // Path probes are large, so sending them to an unvalidated peer would exceed the amplification limit.
    if (!node.peers.isValidated(to)) return SAFE_PACKET_BYTES;
    let sizes = this.paths.get(to);
    if (sizes === undefined) this.paths.set(to, (sizes = PROBE_SIZES.map((bytes) => new ProbedSize(bytes))));
    let allowed = SAFE_PACKET_BYTES;
    let smaller = SAFE_PACKET_BYTES;
    for (const size of sizes) {
      // Probe only the smallest size that holds the packet.
      if (wantedBytes > smaller && wantedBytes <= size.bytes) this.probeIfDue(size, to, wantedBytes);
      if (node.context.now < size.allowedUntil) allowed = size.bytes;
      smaller = size.bytes;
    }
    return allowed;
  }

  /**
   * Sends an encoded packet as fragments. A full queue drops the end of a burst, so each transmission starts elsewhere.
   * Suppose that a queue takes two of eight fragments. Random starts would often miss a fragment ten times in a row,
   * after which the sender gives up. Only the first start is therefore random, and later starts advance by `START_STEP`.
   */
  sendFragments(bytes: Uint8Array, to: Peer): void {
    const fragments = splitPacket(bytes);
    const { id, count } = fragments[0] as Fragment;
    const key = `${id} ${formatAddress(to)}`;
    const previous = this.starts.get(key);
    const start = previous === undefined ? this.random.below(count) : (previous + START_STEP * count) % count;
    setBounded(this.starts, key, start, MAX_REMEMBERED_STARTS);
    const first = Math.floor(start);
    for (const fragment of [...fragments.slice(first), ...fragments.slice(0, first)]) this.transmit(fragment, to);
  }

  /**
   * Handles a fragment or a probe. Returns the packet that a fragment completes together with its size, the reason for
   * dropping the datagram, or undefined if there is nothing to deliver.
   */
  receive(packet: PathPacket, from: Peer): ReassembledPacket | DropReason | undefined {
    const { node } = this;
    if (!node.settings.extensions) return 'unknown-kind';
    if (packet.kind === 'pathProbe') return this.onProbe(packet, from);
    // On a slow path, the fragments of one packet can take longer than `linkTimeout` to arrive. Count each fragment as
    // a sign of life, so that the member link does not time out in the meantime.
    if (node.peers.hasMemberLink(from)) node.peers.onHeard(from);
    const bytes = (node.peers.isValidated(from) ? this.validated : this.unvalidated).add(
      packet,
      from,
      node.context.now,
    );
    if (!(bytes instanceof Uint8Array)) return bytes;
    const whole = decodePacket(bytes, node.peers.dialect(from));
    if (typeof whole === 'string') return whole;
    return isPathPacket(whole) ? 'bad-fragment' : { packet: whole, bytes: bytes.length };
  }

  private probeIfDue(size: ProbedSize, to: Peer, wantedBytes: number): void {
    const { now } = this.node.context;
    const requiredBytes = TRAFFIC_PER_PROBE_BYTE * size.bytes;
    // A path probe normally needs `requiredBytes` of traffic within one period. If the permission for this size has
    // expired during a pause, the traffic at the end of the last burst still counts, so the next burst is probed at
    // once. During a steady transfer, such credit would make probes more frequent and reduce the throughput.
    const isPrepaid = now >= size.allowedUntil && size.attempts === 0 && size.demandBytes >= requiredBytes;
    if (!isPrepaid && now - size.demandSince >= DEMAND_PERIOD_MS) [size.demandBytes, size.demandSince] = [0, now];
    size.demandBytes += wantedBytes;
    if (now < size.dueAt || size.demandBytes < requiredBytes) return;
    size.demandBytes = 0;
    size.attempts++;
    size.dueAt =
      now + Math.min(PROBE_INTERVAL_MS * 2 ** Math.max(0, size.attempts - FAST_PROBES), MAX_PROBE_INTERVAL_MS);
    size.id ??= this.probeIds.next();
    const overhead = encodedSize(pathProbe(size.id, PADDING.subarray(0, size.bytes))) - size.bytes;
    this.transmit(pathProbe(size.id, PADDING.subarray(0, size.bytes - overhead)), to);
  }

  private onProbe({ id, padding }: PathProbe, from: Peer): DropReason | undefined {
    // An acknowledgment is smaller than its probe, so it cannot amplify traffic toward a spoofed address.
    if (padding !== undefined) {
      this.transmit(pathProbe(id), from);
      return undefined;
    }
    const size = this.paths.get(from)?.find((each) => each.id === id);
    if (size === undefined) return 'unsolicited';
    const { now } = this.node.context;
    size.allowedUntil = now + LEASE_MS;
    size.dueAt = now + RENEWAL_MS;
    size.attempts = 0;
    size.id = undefined;
    return undefined;
  }
}

/** A packet that arrived in fragments, and its encoded size in bytes. */
interface ReassembledPacket {
  readonly packet: Packet | Bundle;
  readonly bytes: number;
}
