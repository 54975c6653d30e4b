// `peerster decode`: explains gossip datagrams that are given as hex or read from a tcpdump or Wireshark capture. The
// payloads are decoded by src/wire/explain.ts.

import { createReadStream } from 'node:fs';
import type { Dialect } from '../../core/protocol/packet.js';
import { describeReadError } from '../../system/read-bounded.js';
import {
  type CapturedDatagram,
  type CapturedFrame,
  extractDatagram,
  readCapture,
} from '../../testbed/recording/capture/capture-reader.js';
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
