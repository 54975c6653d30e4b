// `peerster decode`: explains datagrams, given as hex or taken from a capture of Wireshark or tcpdump.
import { readFile } from 'node:fs/promises';
import { Option, Command as Parser } from 'commander';
import { formatCount } from '../core/format.js';
import { toHex } from '../core/hashing/hash.js';
import type { Dialect } from '../core/protocol/packet.js';
import { verifyEd25519 } from '../node/ed25519.js';
import { detectEncoding } from '../testbed/scenario/decode-text.js';
import { decode as decodePacket, unbundle } from '../wire/codec.js';
import { type Explanation, explain } from '../wire/explain.js';
import { formatExplanation } from '../wire/explain-text.js';
import { readRumorSignature, signatureBytes, signedBytes } from '../wire/rumor-signatures.js';
import { commanderCommand, integerParser } from './commander-command.js';
import { type Io, readInput, standardInput, UsageError } from './io.js';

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
 * `peerster decode`: explains datagrams given as hex arguments, as lines of hex on standard input, or in a capture. Returns the exit
 * status: 0 also for a datagram that a node would drop. Throws UsageError, and an Error of one line for a capture that is none.
 */
export const decodeCommand = commanderCommand((io) =>
  new Parser('peerster decode')
    .description('Decodes datagrams from hex arguments, hex lines on standard input, or a packet capture.')
    .argument('[hex...]', 'hex-encoded datagrams (default: read standard input, unless --pcap is set)')
    .option('--pcap <file>', 'read a capture in classic pcap format; use - for standard input')
    .option('--port <number>', 'decode only captured datagrams sent to or from this port', integerParser(1, 65_535))
    .addOption(
      new Option(
        '--dialect <dialect>',
        'dialect for decoding private messages if the capture has no Status packet from the sender',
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
  for await (const explained of explainAll(hex, flags, io)) io.out(print(explained));
}

async function* explainAll(args: readonly string[], flags: DecodeFlags, io: Io): AsyncGenerator<ExplainedDatagram> {
  if (flags.pcap !== undefined) yield* explainFile(flags.pcap, args, flags, io);
  else if (flags.port !== undefined) throw new UsageError('--port requires --pcap');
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
    const bytes = file === '-' ? await readInput(io, 'a packet capture') : await readFile(file);
    yield* explainCapture(bytes, flags, warn);
  } catch (error) {
    throw new Error(`${file}: ${describeError(error)}`, { cause: error });
  }
}

function describeError(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return 'code' in error && error.code === 'ENOENT' ? 'no such file' : error.message;
}

/** Empty lines and those that begin with # are passed over. */
async function* explainLines(flags: DecodeFlags, io: Io): AsyncGenerator<ExplainedDatagram> {
  let number = 0;
  for await (const line of linesOf(standardInput(io, 'hex-encoded datagrams'))) {
    number++;
    if (line.trim() !== '' && !line.startsWith('#')) yield explainHex(line, `line ${number}`, flags);
  }
}

function explainHex(hex: string, location: string, flags: DecodeFlags): ExplainedDatagram {
  const bytes = parseHex(hex);
  if (typeof bytes === 'string') throw new UsageError(`${location}: ${bytes}`);
  return { source: undefined, explanation: explain(bytes, flags.dialect), signatures: checkSignatures(bytes) };
}

/** The bytes of a datagram in hex, without spaces, colons and a leading 0x; for invalid hex a message of one line. */
function parseHex(hex: string): Uint8Array | string {
  const digits = hex.replace(/^\s*0x/i, '').replace(/[\s:]/g, '');
  const wrong = /[^0-9a-f]/i.exec(digits)?.[0];
  if (wrong !== undefined)
    return `${JSON.stringify(wrong)} is not a hex digit; pass a datagram in hex, for example 1a021200, or use --pcap to read a capture`;
  if (digits.length % 2 === 1) return `odd number of hex digits (${digits.length}); each byte requires two`;
  return Uint8Array.from(digits.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
}

/** The lines of a stream of bytes, without their ends. */
async function* linesOf(input: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  let decoder: TextDecoder | undefined;
  let rest = '';
  for await (const chunk of input) {
    decoder ??= new TextDecoder(detectEncoding(chunk));
    const lines = (rest + decoder.decode(chunk, { stream: true })).split('\n');
    rest = lines.pop() ?? '';
    yield* lines;
  }
  if (rest !== '') yield rest;
}

/** Explains the UDP datagrams of a capture in order. Throws an Error of one line for an invalid or truncated capture. */
async function* explainCapture(
  bytes: Uint8Array,
  { port, dialect }: DecodeFlags,
  warn: (line: string) => void,
): AsyncGenerator<ExplainedDatagram> {
  const capture = openCapture(bytes);
  const layer = LINK_LAYERS.get(capture.linkType);
  if (layer === undefined)
    throw new Error(`unsupported link type ${capture.linkType}: must be Ethernet, Linux cooked, loopback or raw IP`);
  const skipped = { fragments: 0, truncated: 0 };
  /** By source address: a Status shows the dialect of its sender. */
  const dialects = new Map<string, Dialect>();
  for (const frame of capture.frames) {
    const packet = packetOf(frame.bytes, layer);
    const datagram = packet && extractDatagram(packet);
    if (datagram === 'fragment') skipped.fragments++;
    else if (datagram !== undefined && (port === undefined || datagram.ports.includes(port))) {
      if (datagram.isWhole) yield explainDatagram(datagram, frame, dialects, dialect);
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
  return { source: { time: frame.time, from, to }, explanation, signatures: checkSignatures(datagram.payload) };
}

interface CapturedDatagram {
  /** `ip:port`, `[ipv6]:port`. */
  readonly from: string;
  readonly to: string;
  readonly ports: readonly [from: number, to: number];
  readonly payload: Uint8Array;
  /** Whether the whole datagram is there. */
  readonly isWhole: boolean;
}

/** 'fragment': a part of a datagram; fragments are not reassembled. undefined: no UDP. */
type ExtractionResult = CapturedDatagram | 'fragment' | undefined;

const UDP = 17;
const UDP_HEADER = 8;

/** The UDP datagram of an IP packet. Never throws. */
export function extractDatagram(packet: DataView): ExtractionResult {
  if (packet.byteLength < 1) return undefined;
  const version = packet.getUint8(0) >> 4;
  if (version === 4) return readIpv4(packet);
  return version === 6 ? readIpv6(packet) : undefined;
}

function readIpv4(packet: DataView): ExtractionResult {
  const header = (packet.getUint8(0) & 15) * 4;
  if (header < 20 || packet.byteLength < header || packet.getUint8(9) !== UDP) return undefined;
  // More fragments to come, or not the first one.
  if ((packet.getUint16(6) & 0x3fff) !== 0) return 'fragment';
  return readUdp(subview(packet, header), formatIpv4(packet, 12), formatIpv4(packet, 16));
}

const IPV6_HEADER = 40;
/** Hop-by-hop, routing and destination options: next header, and a length in units of eight bytes beyond the first. */
const IPV6_OPTIONS = new Set([0, 43, 60]);
const IPV6_FRAGMENT = 44;

function readIpv6(packet: DataView): ExtractionResult {
  if (packet.byteLength < IPV6_HEADER) return undefined;
  let next = packet.getUint8(6);
  let at = IPV6_HEADER;
  while (IPV6_OPTIONS.has(next) && at + 2 <= packet.byteLength) {
    next = packet.getUint8(at);
    at += (packet.getUint8(at + 1) + 1) * 8;
  }
  if (next === IPV6_FRAGMENT) return 'fragment';
  if (next !== UDP || at > packet.byteLength) return undefined;
  return readUdp(subview(packet, at), formatIpv6(packet, 8), formatIpv6(packet, 24));
}

/** The length in the UDP header counts: Ethernet pads short frames. */
function readUdp(segment: DataView, source: string, target: string): CapturedDatagram | undefined {
  if (segment.byteLength < UDP_HEADER) return undefined;
  const ports = [segment.getUint16(0), segment.getUint16(2)] as const;
  const end = segment.getUint16(4);
  if (end < UDP_HEADER) return undefined;
  const here = Math.min(end, segment.byteLength);
  const payload = new Uint8Array(segment.buffer, segment.byteOffset + UDP_HEADER, here - UDP_HEADER);
  return { from: `${source}:${ports[0]}`, to: `${target}:${ports[1]}`, ports, payload, isWhole: here === end };
}

function formatIpv4(packet: DataView, at: number): string {
  return [0, 1, 2, 3].map((i) => packet.getUint8(at + i)).join('.');
}

/** In brackets, with the longest run of zeros left out; the platform knows how. */
function formatIpv6(packet: DataView, at: number): string {
  const groups = [0, 2, 4, 6, 8, 10, 12, 14].map((i) => packet.getUint16(at + i).toString(16));
  return new URL(`http://[${groups.join(':')}]`).hostname;
}

/** The bytes before the IP packet, and where among them stands what follows; undefined: nowhere. */
type LinkLayer = readonly [header: number, typeAt?: number];

/** By LINKTYPE_ number (https://www.tcpdump.org/linktypes.html): loopback, raw IP, Ethernet, and Linux cooked in two versions. */
const LINK_LAYERS: ReadonlyMap<number, LinkLayer> = new Map([
  ...[0, 108].map((type): [number, LinkLayer] => [type, [4]]),
  ...[12, 14, 101, 228, 229].map((type): [number, LinkLayer] => [type, [0]]),
  [1, [14, 12]],
  [113, [16, 14]],
  [276, [20, 0]],
]);

const IP_TYPES = new Set([0x0800, 0x86dd]);
const VLAN_TAGS = new Set([0x8100, 0x88a8, 0x9100]);

/** The IP packet of a frame; undefined: it carries none. */
function packetOf(frame: DataView, [header, typeAt]: LinkLayer): DataView | undefined {
  if (typeAt === undefined) return frame.byteLength < header ? undefined : subview(frame, header);
  let tags = 0;
  while (
    typeAt === header - 2 &&
    typeAt + tags + 2 <= frame.byteLength &&
    VLAN_TAGS.has(frame.getUint16(typeAt + tags))
  )
    tags += 4;
  if (frame.byteLength < header + tags || !IP_TYPES.has(frame.getUint16(typeAt + tags))) return undefined;
  return subview(frame, header + tags);
}

interface CapturedFrame {
  /** Seconds since 1970, with the fraction that the capture has. */
  readonly time: number;
  /** Of the link layer that the capture has. */
  readonly bytes: DataView;
}

/** A classic capture (https://www.tcpdump.org/manpages/pcap-savefile.5.html). */
interface Capture {
  /** One of the LINKTYPE_ numbers. */
  readonly linkType: number;
  /** Throws where the file ends within a frame. */
  readonly frames: Iterable<CapturedFrame>;
}

const FILE_HEADER = 24;
const FRAME_HEADER = 16;
const MICROSECONDS = 0xa1b2_c3d4;
const NANOSECONDS = 0xa1b2_3c4d;
const PCAPNG = 0x0a0d_0d0a;

/** Throws an Error of one line for what is not a classic capture. */
export function openCapture(file: Uint8Array): Capture {
  const view = new DataView(file.buffer, file.byteOffset, file.byteLength);
  if (view.byteLength >= 4 && view.getUint32(0) === PCAPNG) {
    throw new Error(
      'pcapng files are not supported; convert the file with "tcpdump -r FILE -w FILE.pcap" or "editcap -F pcap FILE FILE.pcap"',
    );
  }
  if (view.byteLength < FILE_HEADER) throw new Error('not a pcap file: too short to contain a pcap header');
  const isLittleEndian = [MICROSECONDS, NANOSECONDS].includes(view.getUint32(0, true));
  const magic = view.getUint32(0, isLittleEndian);
  if (magic !== MICROSECONDS && magic !== NANOSECONDS) throw new Error('not a pcap file: unrecognized magic number');
  const linkType = view.getUint32(20, isLittleEndian) & 0xffff;
  return { linkType, frames: readFrames(view, isLittleEndian, magic === NANOSECONDS ? 1e-9 : 1e-6) };
}

function* readFrames(view: DataView, isLittleEndian: boolean, unit: number): Generator<CapturedFrame> {
  for (let at = FILE_HEADER; at < view.byteLength; ) {
    if (view.byteLength - at < FRAME_HEADER) throw new Error('unexpected end of file in a frame header');
    const time = view.getUint32(at, isLittleEndian) + view.getUint32(at + 4, isLittleEndian) * unit;
    const length = view.getUint32(at + 8, isLittleEndian);
    at += FRAME_HEADER;
    if (length > view.byteLength - at) throw new Error('unexpected end of file in a frame');
    yield { time, bytes: subview(view, at, at + length) };
    at += length;
  }
}

/** A part of a view, without copying. */
function subview(view: DataView, from: number, to = view.byteLength): DataView {
  return new DataView(view.buffer, view.byteOffset + from, to - from);
}

/** The signature of a rumor in a datagram. */
interface CheckedSignature {
  readonly origin: string;
  readonly id: number;
  /** In hex. */
  readonly key: string;
  /** Whether it was made with that key; whose key that is, a node knows. */
  readonly valid: boolean;
}

/** Checks the signatures of all rumors in a datagram. */
function checkSignatures(bytes: Uint8Array): readonly CheckedSignature[] {
  const packet = decodePacket(bytes, 'course');
  if (typeof packet === 'string') return [];
  return unbundle(packet).flatMap((rumor) => {
    const signature = rumor.kind === 'rumor' ? readRumorSignature(rumor) : undefined;
    if (rumor.kind !== 'rumor' || rumor.raw === undefined || signature === undefined) return [];
    const valid = verifyEd25519(signedBytes(rumor.raw), signatureBytes(rumor.raw), signature.key);
    return [{ origin: rumor.origin, id: rumor.id, key: toHex(signature.key), valid }];
  });
}

function formatSignature({ origin, id, key, valid }: CheckedSignature): string {
  return `signature on rumor ${id} from ${origin}: ${valid ? 'valid' : 'NOT valid'} for key ${key}`;
}

/** A datagram and where it was. */
interface ExplainedDatagram {
  /** undefined: it was given as hex. */
  readonly source: { readonly time: number; readonly from: string; readonly to: string } | undefined;
  readonly explanation: Explanation;
  readonly signatures: readonly CheckedSignature[];
}

/** An explanation as text, with an empty line at its end. */
function formatText({ source, explanation, signatures }: ExplainedDatagram): string {
  const lines = [...formatExplanation(explanation), ...signatures.map(formatSignature)];
  const heading = source === undefined ? [] : [`${formatTime(source.time)}  ${source.from} -> ${source.to}`];
  return `${[...heading, ...lines].join('\n')}\n\n`;
}

/** An explanation as one line of JSON. */
function formatJson({ source, explanation, signatures }: ExplainedDatagram): string {
  const where = source === undefined ? {} : { time: formatTime(source.time), from: source.from, to: source.to };
  return `${JSON.stringify({ ...where, ...explanation, ...(signatures.length > 0 && { signatures }) })}\n`;
}

function formatTime(seconds: number): string {
  return new Date(seconds * 1_000).toISOString();
}
