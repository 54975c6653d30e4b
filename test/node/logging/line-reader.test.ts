// Tests the parser for the output lines of a node.

import {
  type Arbitrary,
  array,
  assert,
  constantFrom,
  integer,
  oneof,
  property,
  record,
  string,
  stringMatching,
} from 'fast-check';
import { describe, expect, test } from 'vitest';
import { formatAddress } from '../../../src/core/protocol/address.js';
import { createContent } from '../../../src/core/protocol/content.js';
import type { Peer } from '../../../src/core/protocol/context.js';
import type { NodeEvent } from '../../../src/core/protocol/events.js';
import { privateMessage, rumor, simple, status, want } from '../../../src/core/protocol/packet.js';
import { LineFormatter } from '../../../src/node/logging/line-formatter.js';
import { type ParsedLine, parseLine, stripLoggerFormat } from '../../../src/node/logging/line-reader.js';
import { escapeName } from '../../../src/text/escape.js';
import { rumorOrRoute } from '../../support/messages.js';

function readAll(written: string): ParsedLine[] {
  return written.split('\n').flatMap((line) => parseLine(line) ?? []);
}

/** Generates message texts, some of which resemble output lines. */
const text = oneof(string({ maxLength: 40, unit: 'grapheme' }), constantFrom('SEARCH FINISHED', 'say PEERS 1.2.3.4:5'));
const nonEmptyText = text.filter((each) => each !== '');
/**
 * Generates node names. Names that contain a keyword of the line format are excluded because they are ambiguous, as are
 * names that are printed with escapes.
 */
const name = stringMatching(/^[\p{L}\d_.-]{1,8}( [\p{L}\d,]{1,8})?$/u).filter(
  (each) => !/ (from|at|chunk|nextID|peer|ID)( |$)/.test(each) && escapeName(each) === each,
);
const peer: Arbitrary<Peer> = record({
  host: constantFrom('127.0.0.1', '10.0.0.7', '::1', 'localhost'),
  port: integer({ min: 1, max: 65_535 }),
});
const id = integer({ min: 1, max: 2 ** 32 - 1 });
const metahash = stringMatching(/^[0-9a-f]{64}$/);
const aRumor = record({ origin: name, id, text }).map((each) => rumorOrRoute(each.origin, each.id, each.text));

/**
 * Generates events that print a line, each paired with the expected parse result, or with undefined if the line is not
 * parsed.
 */
const pairs: Arbitrary<readonly [NodeEvent, ParsedLine | undefined]> = oneof(
  record({ text: nonEmptyText }).map((each) =>
    pair({ kind: 'client', content: createContent(each.text), destination: undefined }),
  ),
  record({ text: nonEmptyText, destination: name }).map((each) =>
    pair({ kind: 'client', content: createContent(each.text), destination: each.destination }),
  ),
  record({ origin: name, text, from: peer }).map(({ origin, text: contents, from }) =>
    pair({ kind: 'simple', message: simple(origin, '', contents), from }),
  ),
  record({ heard: aRumor, from: peer }).map(({ heard, from }) =>
    pair({ kind: 'rumor', rumor: heard, from, isNew: true }),
  ),
  record({ from: peer, vector: array(record({ name, id }), { maxLength: 5 }) }).map(({ from, vector }) =>
    pair({ kind: 'status', status: status(vector.map((each) => want(each.name, each.id))), from }),
  ),
  record({ heard: aRumor, to: peer }).map(({ heard, to }) => pair({ kind: 'mongering', rumor: heard, to })),
  record({ heard: aRumor, to: peer }).map(({ heard, to }) =>
    pair({ kind: 'coin', heads: true, rumor: heard, to }, { kind: 'coin', to: formatAddress(to) }),
  ),
  peer.map((each) => pair({ kind: 'in-sync', with: each }, { kind: 'in-sync', with: formatAddress(each) })),
  record({ origin: name, nextHop: peer }).map(({ origin, nextHop }) =>
    pair(
      { kind: 'route', rumor: rumor(origin, 1, 'x'), nextHop },
      { kind: 'route', origin, nextHop: formatAddress(nextHop) },
    ),
  ),
  record({ origin: name, text, hopLimit: integer({ min: 0, max: 10 }), from: peer }).map(({ from, ...each }) =>
    pair({ kind: 'private', message: privateMessage(each.origin, 0, each.text, 'me', each.hopLimit), from }),
  ),
  record({ file: name, chunk: integer({ min: 0, max: 9 }), from: name }).map((each) =>
    pair({ kind: 'downloading', metahash: '', ...each }, { kind: 'downloading', ...each }),
  ),
  name.map((file) => pair({ kind: 'reconstructed', file, metahash: '' }, { kind: 'reconstructed', file })),
  record({ fileName: name, node: name, metahash, chunks: array(integer({ min: 1, max: 999 }), { maxLength: 4 }) }).map(
    (match) => pair({ kind: 'found', match: { ...match, chunkCount: 9 } }, { kind: 'found', ...match }),
  ),
  constantFrom(pair({ kind: 'search-finished', search: 1 }, { kind: 'search-finished' })),
);

function pair(event: NodeEvent, parsed?: ParsedLine): readonly [NodeEvent, ParsedLine | undefined] {
  return [event, parsed];
}

describe('parseLine', () => {
  test('parseLine parses the lines that LineFormatter prints for any sequence of events', {
    tags: ['slow'],
  }, async () => {
    await assert(
      property(array(pairs, { minLength: 1, maxLength: 6 }), array(peer, { maxLength: 3 }), (some, peers) => {
        const lines = new LineFormatter(() => peers);
        const parsed = readAll(some.map(([event]) => lines.format(event)).join(''));
        expect(parsed.filter(({ kind }) => kind !== 'peers')).toEqual(some.flatMap(([, printed]) => printed ?? []));
        const lists = parsed.flatMap((each) => (each.kind === 'peers' ? [each.peers.join()] : []));
        expect(lists.every((list) => list === peers.map(formatAddress).join())).toBe(true);
      }),
      { numRuns: 500 },
    );
  });

  const ROUTE: ParsedLine = { kind: 'route', origin: 'A B', nextHop: '127.0.0.1:5000' };
  const LINE = 'DSDV A B 127.0.0.1:5000';

  test.each([
    ['a timestamp prefix', `2026/11/24 18:15:14 ${LINE}`],
    ['a source file prefix', `main.go:212: ${LINE}`],
    ['a level in brackets', `[INFO] ${LINE}`],
    ['a colored level', `\u001B[36mINFO\u001B[0m[0001] ${LINE}`],
    ['the logrus text format', `time="2026-11-24T18:15:14Z" level=info msg="${LINE}"`],
    ['JSON encoding', `{"level":"info","msg":"${LINE}","time":1}`],
    ['a module name that looks like a keyword', `{"module":"DSDV","msg":"${LINE}"}`],
    ['a CRLF line ending', `${LINE}\r`],
    ['extra spaces', 'DSDV  A B  127.0.0.1:5000'],
  ])('parseLine parses a line that a logging library printed with %s', (_what, line) => {
    expect(readAll(`${line}\n`)).toEqual([ROUTE]);
    expect(stripLoggerFormat(line)).toMatch(/^DSDV +A B +127\.0\.0\.1:5000$/);
  });

  test('parseLine ignores trailing spaces in PEERS, DSDV and SEARCH FINISHED lines', () => {
    expect(readAll('PEERS 1.2.3.4:5,1.2.3.4:6 \nDSDV A 1.2.3.4:5 \nSEARCH FINISHED \n')).toEqual([
      { kind: 'peers', peers: ['1.2.3.4:5', '1.2.3.4:6'] },
      { kind: 'route', origin: 'A', nextHop: '1.2.3.4:5' },
      { kind: 'search-finished' },
    ]);
  });

  test('stripLoggerFormat removes the logger prefix from incomplete lines and from lines that are not parsed', () => {
    expect(stripLoggerFormat('[INFO] DSDV A')).toBe('DSDV A');
    expect(stripLoggerFormat('{"module":"DSDV","msg":"CLIENT MESSAGE DSDV A 1.2.3.4:5"}')).toBe(
      'CLIENT MESSAGE DSDV A 1.2.3.4:5',
    );
  });

  test('parseLine ignores lines that contain a keyword but do not match the course format', () => {
    const others = [
      '',
      'Gossiper running',
      'XPEERS 1.2.3.4:5',
      'no PEERS yet',
      'DSDV',
      'DSDV A',
      'SEARCH FINISHED soon',
    ];
    expect(readAll(others.join('\n'))).toEqual([]);
  });

  test('parseLine strips the search budget from the node name in a FOUND match line', () => {
    const line = `FOUND match a.txt at bob budget=4 metafile=${'AB'.repeat(32)} chunks=1,2`;
    expect(readAll(`${line}\n`)).toEqual([
      { kind: 'found', fileName: 'a.txt', node: 'bob', metahash: 'ab'.repeat(32), chunks: [1, 2] },
    ]);
  });

  test('parseLine parses very long adversarial lines without catastrophic backtracking', () => {
    const blanks = ' '.repeat(500_000);
    for (const start of [
      'RUMOR origin',
      'DSDV',
      'PEERS',
      'FOUND match',
      'DOWNLOADING',
      'PRIVATE origin',
      'STATUS from',
      'RECONSTRUCTED file',
    ])
      readAll(`${start}${blanks}x\n${`${start} a from at chunk `.repeat(10_000)}`);
    const startedAt = process.cpuUsage();
    expect(readAll(`PEERS ${'[127.0.0.1]:5000,'.repeat(24)} and more`)).toEqual([]);
    expect(process.cpuUsage(startedAt).user).toBeLessThan(1_000_000);
  });
});
