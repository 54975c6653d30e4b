// Extracts UDP payloads from classic pcap files by parsing the link layer, IPv4 or IPv6, and UDP headers. It does not
// reassemble IP fragments.

import { checkInputLimit } from '../../../text/input-limits.js';

export interface CapturedDatagram {
  /** Source address, formatted as `ip:port` or `[ipv6]:port`. */
  readonly from: string;
  readonly to: string;
  readonly ports: readonly [from: number, to: number];
  readonly payload: Uint8Array;
  /** Whether the capture contains the entire datagram. */
  readonly isComplete: boolean;
}

/**
 * A UDP datagram, `'fragment'` for an IP fragment, or undefined if the packet does not contain a valid UDP datagram.
 */
type ExtractionResult = CapturedDatagram | 'fragment' | undefined;

const IP_PROTOCOL_UDP = 17;

const UDP_HEADER_BYTES = 8;

/** Extracts the UDP datagram from an IPv4 or IPv6 packet. Never throws, even if the packet is malformed. */
export function extractDatagram(packet: DataView): ExtractionResult {
  if (packet.byteLength < 1) return undefined;
  const version = packet.getUint8(0) >> 4;
  if (version === 4) return readIpv4(packet);
  return version === 6 ? readIpv6(packet) : undefined;
}

function readIpv4(packet: DataView): ExtractionResult {
  const header = (packet.getUint8(0) & 15) * 4;
  if (header < 20 || packet.byteLength < header || packet.getUint8(9) !== IP_PROTOCOL_UDP) return undefined;
  // A fragment has the More Fragments flag set or a nonzero fragment offset.
  if ((packet.getUint16(6) & 0x3fff) !== 0) return 'fragment';
  return readUdp(subview(packet, header), formatIpv4(packet, 12), formatIpv4(packet, 16));
}

const IPV6_HEADER_BYTES = 40;

/**
 * The IPv6 hop-by-hop, routing and destination options headers (RFC 8200). Each starts with the next header type and
 * its own length in 8-byte units, excluding the first 8 bytes.
 */
const IPV6_OPTIONS = new Set([0, 43, 60]);

const IPV6_FRAGMENT = 44;

function readIpv6(packet: DataView): ExtractionResult {
  if (packet.byteLength < IPV6_HEADER_BYTES) return undefined;
  let next = packet.getUint8(6);
  let offset = IPV6_HEADER_BYTES;
  while (IPV6_OPTIONS.has(next) && offset + 2 <= packet.byteLength) {
    next = packet.getUint8(offset);
    offset += (packet.getUint8(offset + 1) + 1) * 8;
  }
  if (next === IPV6_FRAGMENT) return 'fragment';
  if (next !== IP_PROTOCOL_UDP || offset > packet.byteLength) return undefined;
  return readUdp(subview(packet, offset), formatIpv6(packet, 8), formatIpv6(packet, 24));
}

/** Parses a UDP segment. The payload length comes from the UDP header because Ethernet pads short frames. */
function readUdp(segment: DataView, source: string, target: string): CapturedDatagram | undefined {
  if (segment.byteLength < UDP_HEADER_BYTES) return undefined;
  const ports = [segment.getUint16(0), segment.getUint16(2)] as const;
  const end = segment.getUint16(4);
  if (end < UDP_HEADER_BYTES) return undefined;
  const capturedEnd = Math.min(end, segment.byteLength);
  const payload = new Uint8Array(segment.buffer, segment.byteOffset + UDP_HEADER_BYTES, capturedEnd - UDP_HEADER_BYTES);
  return {
    from: `${source}:${ports[0]}`,
    to: `${target}:${ports[1]}`,
    ports,
    payload,
    isComplete: capturedEnd === end,
  };
}

function formatIpv4(packet: DataView, offset: number): string {
  return [0, 1, 2, 3].map((i) => packet.getUint8(offset + i)).join('.');
}

/** Formats an IPv6 address in brackets. The URL parser compresses the longest run of zeros. */
function formatIpv6(packet: DataView, offset: number): string {
  const groups = [0, 2, 4, 6, 8, 10, 12, 14].map((i) => packet.getUint16(offset + i).toString(16));
  return new URL(`http://[${groups.join(':')}]`).hostname;
}

/** The size of a link-layer header in bytes, and the offset of its EtherType field if it has one. */
type LinkLayer = readonly [header: number, typeAt?: number];

/**
 * Supported link layers by LINKTYPE_ number (https://www.tcpdump.org/linktypes.html): loopback, raw IP, Ethernet, and
 * Linux cooked capture versions 1 and 2.
 */
const LINK_LAYERS: ReadonlyMap<number, LinkLayer> = new Map([
  ...[0, 108].map((type): [number, LinkLayer] => [type, [4]]),
  ...[12, 14, 101, 228, 229].map((type): [number, LinkLayer] => [type, [0]]),
  [1, [14, 12]],
  [113, [16, 14]],
  [276, [20, 0]],
]);

const IP_ETHER_TYPES = new Set([0x0800, 0x86dd]);

const VLAN_TAGS = new Set([0x8100, 0x88a8, 0x9100]);

/** Strips the link-layer header and any VLAN tags from a frame. Returns undefined if the frame carries no IP packet. */
function extractIpPacket(frame: DataView, [header, typeOffset]: LinkLayer): DataView | undefined {
  if (typeOffset === undefined) return frame.byteLength < header ? undefined : subview(frame, header);
  let tags = 0;
  while (
    typeOffset === header - 2 &&
    typeOffset + tags + 2 <= frame.byteLength &&
    VLAN_TAGS.has(frame.getUint16(typeOffset + tags))
  )
    tags += 4;
  if (frame.byteLength < header + tags || !IP_ETHER_TYPES.has(frame.getUint16(typeOffset + tags))) return undefined;
  return subview(frame, header + tags);
}

export interface CapturedFrame {
  /** Capture time in seconds since the Unix epoch, including a fractional part. */
  readonly time: number;
  /** The IP packet in the frame, or undefined if the frame carries another protocol. */
  readonly packet: DataView | undefined;
}

/** The properties that the file header defines for all frames of a capture. */
interface CaptureFormat {
  readonly layer: LinkLayer;
  readonly isLittleEndian: boolean;
  /** Unit of the fractional part of a timestamp, in seconds. */
  readonly timeUnit: number;
}

const FILE_HEADER_BYTES = 24;

const FRAME_HEADER_BYTES = 16;

const MICROSECOND_MAGIC = 0xa1b2_c3d4;

const NANOSECOND_MAGIC = 0xa1b2_3c4d;

const PCAPNG_MAGIC = 0x0a0d_0d0a;

/**
 * Yields the frames of a capture in the classic pcap format (https://www.tcpdump.org/manpages/pcap-savefile.5.html) as
 * they arrive. Throws if the input has another format or ends in the middle of a frame.
 */
export async function* readCapture(input: AsyncIterable<Uint8Array>): AsyncGenerator<CapturedFrame> {
  let format: CaptureFormat | undefined;
  let unread: DataView = new DataView(new ArrayBuffer(0));
  for await (const chunk of input) {
    const bytes = Buffer.concat([new Uint8Array(unread.buffer, unread.byteOffset, unread.byteLength), chunk]);
    unread = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    if (format === undefined) {
      if (unread.byteLength < FILE_HEADER_BYTES) continue;
      format = parseFileHeader(unread);
      unread = subview(unread, FILE_HEADER_BYTES);
    }
    const { layer, isLittleEndian, timeUnit } = format;
    while (unread.byteLength >= FRAME_HEADER_BYTES) {
      const length = unread.getUint32(8, isLittleEndian);
      checkInputLimit('capturedFrame', length);
      const end = FRAME_HEADER_BYTES + length;
      if (end > unread.byteLength) break;
      const time = unread.getUint32(0, isLittleEndian) + unread.getUint32(4, isLittleEndian) * timeUnit;
      yield { time, packet: extractIpPacket(subview(unread, FRAME_HEADER_BYTES, end), layer) };
      unread = subview(unread, end);
    }
  }
  if (format === undefined) throw new Error('not a pcap file: too short to contain a pcap header');
  if (unread.byteLength > 0)
    throw new Error(`unexpected end of file in a frame${unread.byteLength < FRAME_HEADER_BYTES ? ' header' : ''}`);
}

function parseFileHeader(view: DataView): CaptureFormat {
  if (view.getUint32(0) === PCAPNG_MAGIC) {
    throw new Error(
      'pcapng files are not supported; convert the file with "tcpdump -r FILE -w FILE.pcap" or "editcap -F pcap FILE FILE.pcap"',
    );
  }
  const isLittleEndian = [MICROSECOND_MAGIC, NANOSECOND_MAGIC].includes(view.getUint32(0, true));
  const magic = view.getUint32(0, isLittleEndian);
  if (magic !== MICROSECOND_MAGIC && magic !== NANOSECOND_MAGIC)
    throw new Error('not a pcap file: unrecognized magic number');
  const linkType = view.getUint32(20, isLittleEndian) & 0xffff;
  const layer = LINK_LAYERS.get(linkType);
  if (layer === undefined)
    throw new Error(`unsupported link type ${linkType}: must be Ethernet, Linux cooked, loopback or raw IP`);
  return { layer, isLittleEndian, timeUnit: magic === NANOSECOND_MAGIC ? 1e-9 : 1e-6 };
}

/** Returns a range of a DataView without copying the bytes. */
function subview(view: DataView, from: number, to = view.byteLength): DataView {
  return new DataView(view.buffer, view.byteOffset + from, to - from);
}
