// Tests the format of the output lines of a node, including a comparison with a golden file.

import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { formatAddress } from '../../../src/core/protocol/address.js';
import { createContent } from '../../../src/core/protocol/content.js';
import type { Peer } from '../../../src/core/protocol/context.js';
import type { NodeEvent } from '../../../src/core/protocol/events.js';
import { COURSE_MODE } from '../../../src/core/protocol/node-mode.js';
import { privateMessage, routeRumor, rumor, simple, status, want } from '../../../src/core/protocol/packet.js';
import { Random } from '../../../src/core/protocol/random.js';
import { settings } from '../../../src/core/protocol/settings.js';
import { LineFormatter, PRINTED_EVENT_KINDS } from '../../../src/node/logging/line-formatter.js';
import { makeLinks } from '../../../src/testbed/scenario/topology/registry.js';
import { escapeInvisible, escapeUnprintable } from '../../../src/text/escape.js';
import { openSimulator } from '../../support/simulator.js';

const A: Peer = { host: '127.0.0.1', port: 5000 };
const B: Peer = { host: '::1', port: 5001 };
const WANTS = [want('alice', 3), want('b ob', 1)];

const PEERS = 'PEERS 127.0.0.1:5000,[::1]:5001\n';

const CASES: readonly (readonly [string, NodeEvent, string])[] = [
  [
    'a message from a client',
    { kind: 'client', content: createContent('hello  you'), destination: undefined },
    `CLIENT MESSAGE hello  you\n${PEERS}`,
  ],
  [
    'a private message from a client',
    { kind: 'client', content: createContent('hello'), destination: 'bob' },
    'CLIENT MESSAGE hello dest bob\n',
  ],
  [
    'a simple message',
    { kind: 'simple', message: simple('alice', '1.2.3.4:5', 'hi'), from: A },
    `SIMPLE MESSAGE origin alice from 127.0.0.1:5000 contents hi\n${PEERS}`,
  ],
  [
    'a new rumor',
    { kind: 'rumor', rumor: rumor('alice', 7, 'hi'), from: A, isNew: true },
    `RUMOR origin alice from 127.0.0.1:5000 ID 7 contents hi\n${PEERS}`,
  ],
  [
    'a duplicate rumor',
    { kind: 'rumor', rumor: rumor('alice', 7, 'hi'), from: B, isNew: false },
    `RUMOR origin alice from [::1]:5001 ID 7 contents hi\n${PEERS}`,
  ],
  [
    'a route rumor (no trailing space)',
    { kind: 'rumor', rumor: routeRumor('alice', 8), from: A, isNew: true },
    `RUMOR origin alice from 127.0.0.1:5000 ID 8 contents\n${PEERS}`,
  ],
  [
    'a route learned from a rumor',
    { kind: 'route', rumor: rumor('alice', 7, 'hi'), nextHop: B },
    'DSDV alice [::1]:5001\n',
  ],
  ['a route learned from a route rumor (no line)', { kind: 'route', rumor: routeRumor('alice', 8), nextHop: B }, ''],
  [
    'a search match',
    {
      kind: 'found',
      match: { fileName: 'a b.txt', metahash: 'a1'.repeat(32), node: 'bob', chunks: [1, 2, 4], chunkCount: 5 },
    },
    `FOUND match a b.txt at bob metafile=${'a1'.repeat(32)} chunks=1,2,4\n`,
  ],
  ['a search with enough full matches', { kind: 'search-finished', search: 1 }, 'SEARCH FINISHED\n'],
  ['an exhausted search (no line)', { kind: 'search-ended', search: 1, reason: 'exhausted' }, ''],
  [
    'a private message',
    { kind: 'private', message: privateMessage('alice', 0, 'hi', 'bob', 3), from: A },
    'PRIVATE origin alice hop-limit 3 contents hi\n',
  ],
  [
    'a Status',
    { kind: 'status', status: status(WANTS), from: A },
    `STATUS from 127.0.0.1:5000 peer alice nextID 3 peer b ob nextID 1\n${PEERS}`,
  ],
  ['an empty Status', { kind: 'status', status: status([]), from: A }, `STATUS from 127.0.0.1:5000\n${PEERS}`],
  ['a mongered rumor', { kind: 'mongering', rumor: rumor('a', 1, 'x'), to: A }, 'MONGERING with 127.0.0.1:5000\n'],
  [
    'a coin flip with heads',
    { kind: 'coin', heads: true, rumor: rumor('a', 1, 'x'), to: A },
    'FLIPPED COIN sending rumor to 127.0.0.1:5000\n',
  ],
  [
    'heads with no eligible peer (no line)',
    { kind: 'coin', heads: true, rumor: rumor('a', 1, 'x'), to: undefined },
    '',
  ],
  ['a coin flip with tails (no line)', { kind: 'coin', heads: false, rumor: rumor('a', 1, 'x'), to: undefined }, ''],
  ['a peer that is in sync', { kind: 'in-sync', with: B }, 'IN SYNC WITH [::1]:5001\n'],
  ['a discovered peer (no line)', { kind: 'peer-discovered', peer: A }, ''],
  ['a dropped datagram (no line)', { kind: 'dropped', reason: 'malformed', from: A, bytes: 3 }, ''],
];

describe('LineFormatter', () => {
  test.each(CASES)('LineFormatter prints the expected output for %s', (_, event, text) => {
    expect(new LineFormatter(() => [A, B]).format(event)).toBe(text);
  });

  test('PRINTED_EVENT_KINDS includes the event kinds that print lines and excludes diagnostic events', () => {
    const printed = CASES.filter(([, event, text]) => text !== '' && !PRINTED_EVENT_KINDS.has(event.kind));
    expect(printed).toEqual([]);
    for (const kind of ['peer-discovered', 'dropped', 'collision'] as const)
      expect(PRINTED_EVENT_KINDS.has(kind)).toBe(false);
  });

  test('LineFormatter updates the PEERS line whenever the peer list changes', () => {
    const peers: Peer[] = [];
    const lines = new LineFormatter(() => peers);
    const line = () =>
      lines.format({ kind: 'client', content: createContent('x'), destination: undefined }).split('\n')[1];
    expect(line()).toBe('PEERS');
    peers.push(A);
    expect(line()).toBe('PEERS 127.0.0.1:5000');
    peers.unshift(B);
    expect(line()).toBe('PEERS [::1]:5001,127.0.0.1:5000');
    peers.pop();
    expect(line()).toBe('PEERS [::1]:5001');
    peers[0] = A;
    expect(line()).toBe('PEERS 127.0.0.1:5000');
  });

  test('LineFormatter escapes line breaks and control characters in messages and names', () => {
    const lines = new LineFormatter(() => []);
    const hostile = 'x\nRUMOR origin y\r\u0000\u001b[2J\u2028z\u0085';
    expect(lines.format({ kind: 'client', content: createContent(hostile), destination: undefined })).toBe(
      'CLIENT MESSAGE x\\nRUMOR origin y\\r\\u0000\\u001b[2J\\u2028z\\u0085\nPEERS\n',
    );
    expect(
      lines.format({ kind: 'rumor', rumor: rumor('a\nb', 1, 'c'), from: A, isNew: true }).split('\n'),
    ).toHaveLength(3);
    expect(lines.format({ kind: 'status', status: status([want('a\nb', 1)]), from: A }).split('\n')).toHaveLength(3);
  });

  test('LineFormatter does not escape tabs, spaces, emoji or non-Latin characters', () => {
    for (const text of ['a\tb', ' a  b ', '🙂 żółw 龜', '\\n']) expect(escapeUnprintable(text)).toBe(text);
  });

  test('LineFormatter formats IPv4 and IPv6 addresses in command-line syntax', () => {
    expect([formatAddress(A), formatAddress(B)]).toEqual(['127.0.0.1:5000', '[::1]:5001']);
  });
});

/**
 * Returns the output of the third node in a ring of five while two rumors spread. Extensions and early Status packets
 * are disabled, as in the course's nodes.
 */
function printedByThird(): string {
  let lines = '';
  const printers = new Map<number, LineFormatter>();
  const simulator = openSimulator({
    mode: COURSE_MODE,
    links: makeLinks('ring', 5, new Random(1)),
    seed: 1,
    settings: settings({ extensions: 0, earlyStatusDelay: 0 }),
    linkRule: () => 10,
    observer: {
      wants: (kind) => PRINTED_EVENT_KINDS.has(kind),
      onEvent: (_at, node, event) => {
        const printer = printers.get(node) ?? new LineFormatter(() => simulator.node(node).neighbors);
        printers.set(node, printer);
        if (node === 2) lines += printer.format(event);
      },
    },
  });
  simulator.run(1_500);
  simulator.publish(0, 'hello');
  simulator.run(50);
  simulator.publish(2, 'hello yourself');
  simulator.run(3_000);
  return lines;
}

test('the output of a node in a ring matches the golden file byte for byte', () => {
  const recorded = new URL('ring-lines.txt', import.meta.url);
  expect(printedByThird()).toBe(readFileSync(recorded, 'utf8'));
});

test('escapeInvisible escapes only trailing spaces, in linear time', () => {
  const text = `${' '.repeat(100_000)}x`;
  const startedAt = process.cpuUsage();
  expect(escapeInvisible(`${text}  `)).toBe(`${text}\\u0020\\u0020`);
  expect(process.cpuUsage(startedAt).user).toBeLessThan(1_000_000);
});
