// `peerster decode`: explains gossip datagrams that are given as hex or read from a tcpdump or Wireshark capture.
//
// This file extracts UDP payloads from classic pcap files by parsing the link layer, IPv4 or IPv6, and UDP headers. It
// does not reassemble IP fragments. The payloads are decoded by src/wire/explain.ts.

import { createReadStream } from 'node:fs';
import type { Dialect } from '../../core/protocol/packet.js';
import { describeReadError } from '../../system/read-bounded.js';
import { formatCount } from '../../text/format.js';
import { checkInputLimit, INPUT_LIMITS } from '../../text/input-limits.js';
import { type Explanation, explain } from '../../wire/explain.js';
import { formatExplanation } from '../../wire/explain-text.js';
import { openStandardInput, readLines } from '../input.js';
import { flushOutput, type Io, UsageError } from '../io.js';
import { commanderCommand } from '../parser/commander-command.js';
import { Argument, Option, Parser } from '../parser/declarations.js';
import { integerParser } from '../parser/values.js';

interface DecodeFlags {
  readonly pcap?: string;
  readonly port?: number;
  readonly dialect: Dialect;
  readonly json?: boolean;
}

const EXAMPLES = `
The output describes each field, what the datagram reveals about its sender, and
any reason a node would drop the datagram.

Examples:
  peerster decode 120c0a014110011a0548656c6c6f
  peerster decode --dialect reference 220e0a014110011a014222024869280a
  echo 1a021200 | peerster decode --json
  tcpdump -i lo -w peers.pcap udp and port 5000; peerster decode --pcap peers.pcap --port 5000`;

/**
 * The `peerster decode` command. It exits with status 0 even if a node would drop a datagram, and fails if the hex
 * input or the capture is invalid.
 */
export const decodeCommand = commanderCommand((io) =>
  new Parser('peerster decode')
    .description('Decodes datagrams from hex arguments, hex lines on standard input, or a packet capture.')
    .addArgument(
      new Argument('[hex...]', 'hex-encoded datagrams (default: read standard input, unless --pcap is set)').excludes(
        '--pcap',
      ),
    )
    .addOption(new Option('--pcap <file>', 'read a capture in classic pcap format; use - for standard input').path())
    .addOption(
      new Option('--port <number>', 'decode only captured datagrams sent to or from this port')
        .argParser(integerParser(1, 65_535))
        .overridable(),
    )
    .addOption(
      new Option(
        '--dialect <dialect>',
        "dialect to assume for private messages if it cannot be detected from the sender's Status packets",
      )
        .choices(['course', 'reference'])
        .default('course'),
    )
    .option('--json', 'print JSON, one object per line')
    .addHelpText('after', EXAMPLES)
    .action((hex: string[], flags: DecodeFlags) => decode(hex, flags, io)),
);

async function decode(hex: readonly string[], flags: DecodeFlags, io: Io): Promise<void> {
  const print = flags.json ? formatJson : formatText;
  for await (const explained of explainAll(hex, flags, io)) {
    io.out(print(explained));
    await flushOutput(io);
  }
}

async function* explainAll(args: readonly string[], flags: DecodeFlags, io: Io): AsyncGenerator<ExplainedDatagram> {
  if (flags.pcap !== undefined) yield* explainFile(flags.pcap, args, flags, io);
  else if (flags.port !== undefined) throw new UsageError('--port requires --pcap');
  else if (args.length > 1 && args.includes('-'))
    throw new UsageError('hex arguments cannot be combined with - (standard input)');
  else if (args.length > 0 && args[0] !== '-') yield* args.map((hex, i) => explainHex(hex, `argument ${i + 1}`, flags));
  else yield* explainLines(flags, io);
}

async function* explainFile(
  file: string,
  args: readonly string[],
  flags: DecodeFlags,
  io: Io,
): AsyncGenerator<ExplainedDatagram> {
  if (args.length > 0) throw new UsageError('hex arguments cannot be combined with --pcap');
  const warn = (line: string) => io.err(`peerster decode: ${file}: ${line}\n`);
  try {
    yield* explainCapture(
      file === '-' ? openStandardInput(io, 'a packet capture') : createReadStream(file),
      flags,
      warn,
    );
  } catch (error) {
    throw new Error(`${file}: ${describeReadError(error)}`, { cause: error });
  }
}

/** Explains each line of hex on standard input, skipping blank lines and lines that start with #. */
async function* explainLines(flags: DecodeFlags, io: Io): AsyncGenerator<ExplainedDatagram> {
  let number = 0;
  for await (const lines of readLines(openStandardInput(io, 'hex-encoded datagrams'), INPUT_LIMITS.hexLine.max))
    for (const line of lines) {
      number++;
      if (!/^\s*(?:#|$)/.test(line)) yield explainHex(line, `line ${number}`, flags);
    }
}

function explainHex(hex: string, location: string, flags: DecodeFlags): ExplainedDatagram {
  let bytes: Uint8Array;
  try {
    bytes = parseHex(hex);
  } catch (error) {
    throw new UsageError(`${location}: ${(error as Error).message}`);
  }
  return { source: undefined, explanation: explain(bytes, flags.dialect) };
}

/** Matches the first line of a dump from Wireshark, tcpdump, xxd or od, which starts with the offset 0. */
const DUMP_OFFSET = /^\s*(?:0x)?0{4,8}:?\s+\S/;

/** Parses hex digits, ignoring whitespace, colons and a leading 0x. Throws if the input is invalid. */
function parseHex(hex: string): Uint8Array {
  checkInputLimit('hexLine', hex.length);
  if (DUMP_OFFSET.test(hex))
    throw new Error(
      'this is a hex dump with offsets; pass only the UDP payload on one line, as Wireshark\'s "Copy as a Hex Stream" and "xxd -p -c 0" write it',
    );
  const digits = hex.replace(/^\s*0x/i, '').replace(/[\s:]/g, '');
  const invalidDigit = /[^0-9a-f]/i.exec(digits)?.[0];
  if (invalidDigit !== undefined)
    throw new Error(
      `${JSON.stringify(invalidDigit)} is not a hex digit; pass a datagram in hex, for example 1a021200, or use --pcap to read a capture`,
    );
  if (digits.length % 2 === 1) throw new Error(`odd number of hex digits (${digits.length}); each byte requires two`);
  return Buffer.from(digits, 'hex');
}

/** Explains the UDP datagrams in a capture, in order. Throws if the capture is invalid or truncated. */
async function* explainCapture(
  input: AsyncIterable<Uint8Array>,
  { port, dialect }: DecodeFlags,
  warn: (line: string) => void,
): AsyncGenerator<ExplainedDatagram> {
  const skipped = { fragments: 0, truncated: 0 };
  /** The dialect of each source address, as detected from its most recent Status packet. */
  const dialects = new Map<string, Dialect>();
  for await (const frame of readCapture(input)) {
    const datagram = frame.packet && extractDatagram(frame.packet);
    if (datagram === 'fragment') skipped.fragments++;
    else if (datagram !== undefined && (port === undefined || datagram.ports.includes(port))) {
      if (datagram.isComplete) yield explainDatagram(datagram, frame, dialects, dialect);
      else skipped.truncated++;
    }
  }
  if (skipped.fragments > 0)
    warn(
      `skipped ${formatCount(skipped.fragments, 'IP fragment')}; capture on an interface that does not fragment datagrams, such as loopback`,
    );
  if (skipped.truncated > 0)
    warn(`skipped ${formatCount(skipped.truncated, 'truncated datagram')}; use "tcpdump -s 0" to capture full packets`);
}

function explainDatagram(
  datagram: CapturedDatagram,
  frame: CapturedFrame,
  dialects: Map<string, Dialect>,
  fallback: Dialect,
): ExplainedDatagram {
  const { from, to } = datagram;
  const explanation = explain(datagram.payload, dialects.get(from) ?? fallback);
  if (explanation.senderDialect !== null) dialects.set(from, explanation.senderDialect);
  return { source: { time: frame.time, from, to }, explanation };
}

interface CapturedDatagram {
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

interface CapturedFrame {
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

/** A decoded datagram with its capture metadata. */
interface ExplainedDatagram {
  /** Capture time and addresses. Undefined if the datagram was given as hex. */
  readonly source: { readonly time: number; readonly from: string; readonly to: string } | undefined;
  readonly explanation: Explanation;
}

/** Formats a decoded datagram as text, followed by a blank line. */
function formatText({ source, explanation }: ExplainedDatagram): string {
  const lines = formatExplanation(explanation);
  const heading = source === undefined ? [] : [`${formatTime(source.time)}  ${source.from} -> ${source.to}`];
  return `${[...heading, ...lines].join('\n')}\n\n`;
}

/** Formats a decoded datagram as one line of JSON. */
function formatJson({ source, explanation }: ExplainedDatagram): string {
  const where = source === undefined ? {} : { time: formatTime(source.time), from: source.from, to: source.to };
  return `${JSON.stringify({ ...where, ...explanation })}\n`;
}

function formatTime(seconds: number): string {
  return new Date(Math.round(seconds * 1e6) / 1_000).toISOString();
}
