// Tests `peerster decode` with hex input and packet captures.

import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { decodeCommand } from '../../../src/cli/debug/decode.js';
import { UsageError } from '../../../src/cli/io.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { FakeIo, inputChunks } from '../fake-io.js';
import {
  type CapturedPacket,
  cooked1,
  cooked2,
  createCapture,
  ethernet,
  ipv4,
  ipv6,
  udp,
} from '../support/capture-file.js';

const { path: directory, write } = makeTestDirectory();

async function run(argv: readonly string[], stdin?: AsyncIterable<Uint8Array>) {
  const io = new FakeIo({}, stdin);
  const status = await decodeCommand(argv, io);
  return { status, out: io.stdout, err: io.stderr };
}

/** Runs `peerster decode --json` and returns the parsed output lines. */
async function runJson(argv: readonly string[], stdin?: AsyncIterable<Uint8Array>): Promise<Record<string, unknown>[]> {
  const { out } = await run(['--json', ...argv], stdin);
  const lines = out.split('\n').filter((line) => line !== '');
  return lines.map((line) => JSON.parse(line) as Record<string, unknown>);
}

const RUMOR = '120c0a014110011a0548656c6c6f';
const REFERENCE_STATUS = '1a021200';
const PRIVATE = '220e0a014110011a014222024869280a';
const bytesOf = (hex: string) => new Uint8Array(Buffer.from(hex, 'hex'));

describe('peerster decode with hex input', () => {
  test('decode processes every hex argument in order', async () => {
    const explained = await runJson([RUMOR, '0x1A 02:12 00', '']);
    expect(explained.map((one) => one['disposition'])).toEqual([
      { dropped: false, kind: 'rumor' },
      { dropped: false, kind: 'status' },
      { dropped: true, reason: 'bad-message-count', message: 'the packet is empty' },
    ]);
  });

  test('decode supports the JSON packets that the EPFL course has used since 2021', async () => {
    const chat = { Type: 'chat', Payload: { Message: 'hi' } };
    const Header = { Source: '1.2.3.4:1', RelayedBy: '1.2.3.4:2', Destination: '1.2.3.4:3' };
    const packet = {
      Header,
      Msg: { Type: 'rumor', Payload: { Rumors: [{ Origin: '1.2.3.4:1', Sequence: 3, Msg: chat }] } },
    };
    const { out } = await run([Buffer.from(JSON.stringify(packet)).toString('hex')]);
    expect(out).toContain('2021 and later), from 1.2.3.4:1 to 1.2.3.4:3, relayed by 1.2.3.4:2\n');
    expect(out).toContain('rumor { 3 from 1.2.3.4:1: chat {"Message":"hi"} }\n');
  });

  test('decode prints text by default and exits with status 0 even if a node would drop the datagram', async () => {
    const { status, out } = await run(['0a']);
    expect(out).toBe(
      '1 byte\ndialect: cannot be determined from this datagram; decoded as course\ndropped: malformed: at byte 1: a length is truncated\n\n',
    );
    expect(status).toBe(0);
  });

  test('decode reads hex lines that span chunks of standard input, and skips blank lines and comments', async () => {
    const explained = await runJson(
      [],
      inputChunks('# two of them\n\n120c0a01', `4110011a0548656c6c6f\r\n${REFERENCE_STATUS}`),
    );
    expect(explained.map((one) => one['bytes'])).toEqual([14, 4]);
  });

  test('decode parses a private message in the dialect selected by --dialect', async () => {
    expect((await run([PRIVATE])).out).toMatch(/3 text +bytes +"B"/);
    expect((await run(['--dialect', 'reference', PRIVATE])).out).toMatch(/3 destination +bytes +"B"/);
  });
});

describe('peerster decode usage errors', () => {
  test.each([
    [
      ['12zz'],
      'argument 1: "z" is not a hex digit; pass a datagram in hex, for example 1a021200, or use --pcap to read a capture',
    ],
    [[RUMOR, '123'], 'argument 2: odd number of hex digits (3); each byte requires two'],
    [['--port', '5000', RUMOR], '--port requires --pcap'],
    [['--pcap', 'file', RUMOR], 'hex arguments cannot be combined with --pcap'],
    [['-', RUMOR], 'hex arguments cannot be combined with - (standard input)'],
    [[RUMOR, '-'], 'hex arguments cannot be combined with - (standard input)'],
  ])('decode rejects the arguments %j with a usage error that explains the problem', async (argv, message) => {
    await expect(run(argv)).rejects.toThrow(new UsageError(message));
  });

  test('decode reports the line number of invalid hex on standard input', async () => {
    await expect(run([], inputChunks(`\n${RUMOR}\nxy\n`))).rejects.toThrow('line 3: "x" is not a hex digit');
  });

  test.each([[['--dialect', 'french']], [['--port', '0', '--pcap', 'x']], [['--unknown']]])(
    'decode exits with status 2 and a one-line error for the arguments %j',
    async (argv) => {
      const { status, err } = await run(argv);
      expect(status).toBe(2);
      expect(err).toMatch(/^peerster decode: .*\n$/);
    },
  );

  test('decode --help prints usage examples', async () => {
    const { status, out } = await run(['--help']);
    expect(status).toBe(0);
    expect(out).toContain('peerster decode --pcap peers.pcap --port 5000');
  });
});

describe('peerster decode --pcap', () => {
  let files = 0;

  const store = (content: Uint8Array): string => write(`${files++}.pcap`, content);

  const plain = { little: true, nanoseconds: false, linkType: 1 };
  const at = (frame: readonly number[], seconds = 1_700_000_000, fraction = 0): CapturedPacket => ({
    seconds,
    fraction,
    frame,
  });
  const rumor = udp(5_000, 5_001, bytesOf(RUMOR));

  test('decode prints the exact millisecond of a time', async () => {
    const file = store(createCapture(plain, [at(ethernet(ipv4(rumor)), 1, 1_000)]));
    expect(await runJson(['--pcap', file])).toMatchObject([{ time: '1970-01-01T00:00:01.001Z' }]);
  });

  test.each([
    [1, 'Ethernet, IPv4, padded', [...ethernet(ipv4(rumor)), 0, 0, 0, 0], '127.0.0.1'],
    [1, 'Ethernet, IPv6', ethernet(ipv6(rumor), 0x86dd), '[::1]'],
    [1, 'Ethernet in two VLANs', ethernet(ipv4(rumor), 0x0800, [0x88, 0xa8, 0, 1, 0x81, 0, 0, 2]), '127.0.0.1'],
    [113, 'Linux cooked', cooked1(ipv4(rumor)), '127.0.0.1'],
    [113, 'Linux cooked, IPv6', cooked1(ipv6(rumor), 0x86dd), '[::1]'],
    [276, 'Linux cooked, version 2', cooked2(ipv4(rumor)), '127.0.0.1'],
    [0, 'loopback, little endian', [2, 0, 0, 0, ...ipv4(rumor)], '127.0.0.1'],
    [0, 'loopback, big endian, IPv6', [0, 0, 0, 30, ...ipv6(rumor)], '[::1]'],
    [108, 'OpenBSD loopback', [0, 0, 0, 2, ...ipv4(rumor)], '127.0.0.1'],
    [101, 'raw IPv4 with options', ipv4(rumor, { options: 2 }), '127.0.0.1'],
    [101, 'raw IPv6 with hop-by-hop options', ipv6(rumor, [17, 0, 1, 4, 0, 0, 0, 0], 0), '[::1]'],
    [228, 'IPv4', ipv4(rumor), '127.0.0.1'],
    [229, 'IPv6', ipv6(rumor), '[::1]'],
  ])('decode --pcap reads a capture with link type %i (%s)', async (linkType, _, frame, host) => {
    const file = store(createCapture({ ...plain, linkType }, [at(frame)]));
    const [explained, ...others] = await runJson(['--pcap', file]);
    expect(others).toEqual([]);
    expect(explained).toMatchObject({ from: `${host}:5000`, bytes: 14, disposition: { kind: 'rumor' } });
  });

  test.each([
    [true, false, 250_000],
    [false, false, 250_000],
    [true, true, 250_000_000],
    [false, true, 250_000_000],
  ])(
    'decode --pcap reads timestamps correctly (little-endian: %s, nanoseconds: %s)',
    async (little, nanoseconds, fraction) => {
      const file = store(
        createCapture({ little, nanoseconds, linkType: 1 }, [at(ethernet(ipv4(rumor)), 1_700_000_000, fraction)]),
      );
      expect(await runJson(['--pcap', file])).toMatchObject([
        { time: '2023-11-14T22:13:20.250Z', from: '127.0.0.1:5000', to: '127.0.0.2:5001' },
      ]);
    },
  );

  test('decode --pcap prints the time, source and destination of each datagram', async () => {
    const file = store(createCapture(plain, [at(ethernet(ipv6(rumor), 0x86dd))]));
    expect((await run(['--pcap', file])).out).toMatch(
      /^2023-11-14T22:13:20.000Z {2}\[::1\]:5000 -> \[fe80::2\]:5001\n14 bytes\n/,
    );
  });

  test('decode --pcap skips non-UDP packets and datagrams that do not match --port', async () => {
    const others = [
      ethernet(ipv4(rumor, { protocol: 6 })),
      ethernet([1, 2, 3], 0x0806),
      ethernet([]),
      [1, 2],
      ethernet(ipv4(udp(7, 8, bytesOf(RUMOR)))),
    ];
    const file = store(
      createCapture(
        plain,
        [...others, ethernet(ipv4(rumor))].map((frame) => at(frame)),
      ),
    );
    expect((await runJson(['--pcap', file])).map((one) => one['to'])).toEqual(['127.0.0.2:8', '127.0.0.2:5001']);
    expect((await runJson(['--pcap', file, '--port', '5001'])).map((one) => one['to'])).toEqual(['127.0.0.2:5001']);
    expect((await runJson(['--pcap', file, '--port', '5000'])).map((one) => one['to'])).toEqual(['127.0.0.2:5001']);
  });

  test("decode --pcap infers the dialect of a private message from the sender's most recent Status packet", async () => {
    const packets = [PRIVATE, REFERENCE_STATUS, PRIVATE, '1a00', PRIVATE].map((hex) =>
      at(ethernet(ipv4(udp(5_000, 5_001, bytesOf(hex))))),
    );
    const other = at(ethernet(ipv4(udp(6_000, 5_001, bytesOf(PRIVATE)))));
    const file = store(createCapture(plain, [...packets.slice(0, 3), other, ...packets.slice(3)]));
    const dialects = (await runJson(['--pcap', file])).map((one) => one['dialect']);
    expect(dialects).toEqual(['course', 'course', 'reference', 'course', 'reference', 'course']);
  });

  test('decode --pcap reports the number of skipped IP fragments and truncated datagrams', async () => {
    const first = at(ethernet(ipv4(rumor, { fragment: 0x2000 })));
    const later = at(ethernet(ipv4([1, 2, 3], { fragment: 5 })));
    const ipv6Fragment = at(ethernet(ipv6(rumor, [17, 0, 0, 1, 0, 0, 0, 0], 44), 0x86dd));
    const truncated = at(ethernet(ipv4(rumor)).slice(0, -3));
    const { out, err } = await run(['--pcap', store(createCapture(plain, [first, later, ipv6Fragment, truncated]))]);
    expect(out).toBe('');
    expect(err).toMatch(/skipped 3 IP fragments;.*\n.*skipped 1 truncated datagram;/);
  });

  test.each([
    [
      'a pcapng file',
      bytesOf('0a0d0d0a1c0000004d3c2b1a01000000ffffffffffffffff1c000000'),
      'pcapng files are not supported; convert the file with "tcpdump -r FILE -w FILE.pcap" or "editcap -F pcap FILE FILE.pcap"',
    ],
    ['a file in an unknown format', new Uint8Array(100), 'not a pcap file: unrecognized magic number'],
    ['an empty file', new Uint8Array(0), 'not a pcap file: too short to contain a pcap header'],
    [
      'a wireless capture',
      createCapture({ ...plain, linkType: 105 }, []),
      'unsupported link type 105: must be Ethernet, Linux cooked, loopback or raw IP',
    ],
    [
      'a file truncated in a frame',
      createCapture(plain, [at([1, 2, 3])]).slice(0, -1),
      'unexpected end of file in a frame',
    ],
    [
      'a file truncated in a frame header',
      createCapture(plain, [at([])]).slice(0, -1),
      'unexpected end of file in a frame header',
    ],
  ])('decode --pcap rejects %s with a one-line error', async (_, content, message) => {
    const file = store(content);
    await expect(run(['--pcap', file])).rejects.toThrow(new Error(`${file}: ${message}`));
  });

  test('decode --pcap reports an error if the capture file does not exist', async () => {
    await expect(run(['--pcap', join(directory, 'none')])).rejects.toThrow('no such file');
  });
});
