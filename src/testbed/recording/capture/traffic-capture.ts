// Records the datagrams of a network in pcap files, which Wireshark can open. Each datagram gets a synthesized IPv4
// header and UDP header.
import { join } from 'node:path';
import { invalidRequest } from '../../../core/protocol/errors.js';
import { ensureDirectory } from '../../../system/ensure-directory.js';
import type { ObservedNodeInfo, RunObserver } from '../../engines/network-observer.js';
import type { SocketAddress } from '../../scenario/programs/courses/course.js';
import { BufferedFileWriter } from './buffered-file-writer.js';

/** Placeholder address for a node that has never been started. */
const NO_ADDRESS: SocketAddress = { host: '0.0.0.0', port: 0 };

/**
 * Writes a network's traffic to two capture files. `NAME.sent.pcap` contains every datagram that was sent, including
 * lost datagrams. `NAME.received.pcap` contains the datagrams that were delivered. The captures show the nodes' own
 * addresses instead of the proxy ports.
 */
export class TrafficCapture implements RunObserver {
  private readonly sentFile: BufferedFileWriter;
  private readonly arrivedFile: BufferedFileWriter;
  /** The last known address of each node. */
  private readonly addresses: SocketAddress[] = [];

  /**
   * @param directory Output directory, which is created if it is missing.
   * @param name Base name of the two capture files.
   * @throws INVALID_REQUEST if the files cannot be created.
   */
  constructor(
    directory: string,
    name: string,
    private readonly nodes: Pick<ObservedNodeInfo, 'toWall' | 'addressOf'>,
  ) {
    try {
      ensureDirectory(directory);
    } catch (error) {
      throw invalidRequest(`cannot write packet captures to ${directory}: ${(error as Error).message}`);
    }
    this.sentFile = new BufferedFileWriter(join(directory, `${name}.sent.pcap`), encodePcapHeader());
    this.arrivedFile = new BufferedFileWriter(join(directory, `${name}.received.pcap`), encodePcapHeader());
  }

  sent(at: number, from: number, to: number, bytes: Uint8Array): void {
    this.sentFile.append(this.frame(at, from, to, bytes));
  }

  arrived(at: number, from: number, to: number, bytes: Uint8Array): void {
    this.arrivedFile.append(this.frame(at, from, to, bytes));
  }

  close(): void {
    this.sentFile.close();
    this.arrivedFile.close();
  }

  private frame(at: number, from: number, to: number, bytes: Uint8Array): Uint8Array {
    return encodePcapFrame(this.nodes.toWall(at), this.addressOf(from), this.addressOf(to), bytes);
  }

  private addressOf(node: number): SocketAddress {
    const address = this.nodes.addressOf(node) ?? this.addresses[node] ?? NO_ADDRESS;
    this.addresses[node] = address;
    return address;
  }
}

/**
 * Magic number of a pcap file with microsecond timestamps. See https://www.tcpdump.org/manpages/pcap-savefile.5.html.
 */
const MAGIC = 0xa1b2_c3d4;
/** The pcap link type for frames that start with the IP header. */
const LINKTYPE_RAW = 101;
const FILE_HEADER_BYTES = 24;
const FRAME_HEADER_BYTES = 16;
const IP_HEADER_BYTES = 20;
const UDP_HEADER_BYTES = 8;
const IP_PROTOCOL_UDP = 17;

/** Encodes the file header of a little-endian pcap file that contains raw IP packets. */
export function encodePcapHeader(): Uint8Array {
  const view = new DataView(new ArrayBuffer(FILE_HEADER_BYTES));
  view.setUint32(0, MAGIC, true);
  view.setUint16(4, 2, true);
  view.setUint16(6, 4, true);
  view.setUint32(16, 65_535, true);
  view.setUint32(20, LINKTYPE_RAW, true);
  return new Uint8Array(view.buffer);
}

/**
 * Encodes a datagram as a pcap record. The UDP checksum is omitted, which IPv4 allows.
 *
 * @param time Capture time, in milliseconds since the Unix epoch.
 */
export function encodePcapFrame(time: number, from: SocketAddress, to: SocketAddress, payload: Uint8Array): Uint8Array {
  const length = IP_HEADER_BYTES + UDP_HEADER_BYTES + payload.length;
  const frame = new Uint8Array(FRAME_HEADER_BYTES + length);
  const view = new DataView(frame.buffer);
  const micros = Math.round(time * 1_000);
  view.setUint32(0, Math.floor(micros / 1_000_000), true);
  view.setUint32(4, micros % 1_000_000, true);
  view.setUint32(8, length, true);
  view.setUint32(12, length, true);
  writeIp(new DataView(frame.buffer, FRAME_HEADER_BYTES), length, from, to);
  frame.set(payload, FRAME_HEADER_BYTES + IP_HEADER_BYTES + UDP_HEADER_BYTES);
  return frame;
}

function writeIp(view: DataView, length: number, from: SocketAddress, to: SocketAddress): void {
  view.setUint8(0, 0x45);
  view.setUint16(2, length);
  view.setUint8(8, 64);
  view.setUint8(9, IP_PROTOCOL_UDP);
  view.setUint32(12, ipv4ToNumber(from.host));
  view.setUint32(16, ipv4ToNumber(to.host));
  view.setUint16(10, checksum(view));
  view.setUint16(IP_HEADER_BYTES, from.port);
  view.setUint16(IP_HEADER_BYTES + 2, to.port);
  view.setUint16(IP_HEADER_BYTES + 4, length - IP_HEADER_BYTES);
}

/**
 * Computes the IPv4 header checksum, the one's complement of the one's complement sum of all 16-bit words (RFC 791).
 */
function checksum(view: DataView): number {
  let sum = 0;
  for (let at = 0; at < IP_HEADER_BYTES; at += 2) sum += at === 10 ? 0 : view.getUint16(at);
  while (sum > 0xffff) sum = (sum & 0xffff) + (sum >>> 16);
  return ~sum & 0xffff;
}

function ipv4ToNumber(host: string): number {
  return host.split('.').reduce((sum, part) => sum * 256 + Number(part), 0);
}
