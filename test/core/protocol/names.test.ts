// Tests the safe display of untrusted names and the matching of names across Unicode normalization forms.

import { describe, expect, test } from 'vitest';
import { escapeInvisibleCharacters, findEquivalentName } from '../../../src/core/protocol/names.js';
import { matchesKeywords } from '../../../src/core/search/search-requests.js';
import { escapeName } from '../../../src/text/escape.js';
import { entryAt } from '../../support/messages.js';
import { NodeHarness, peer, rumorFrom } from '../node-harness.js';

const [NFC, NFD] = ['Ren\u00e9', 'Rene\u0301'];

describe('displaying names', () => {
  test.each([
    'alice',
    'Алиса',
    'отчёт.pdf',
    'отчёт о работе.txt',
    '日本 a',
    'Ωμέγα 2',
    '日本ＡＢ 1',
    '№ 7™',
    NFC,
    NFD,
    '👨‍👩‍👧 ❤️',
    'a  b',
  ])('an unambiguous name is displayed unchanged: %s', (name) => {
    expect(escapeName(name)).toBe(name);
  });

  test.each([
    ['ali\u200bce', 'ali\\u200bce'],
    ['a\u202egnp.exe', 'a\\u202egnp.exe'],
    ['alice\u00a0\u3164', 'alice\\u00a0\\u3164'],
    ['alice\ufe0f', 'alice\\ufe0f'],
    ['👍\u200d', '👍\\u200d'],
    ['alice ', 'alice\\u0020'],
    ['\u0430lice', '\\u0430lice'],
    ['node-\u0430', 'node-\\u0430'],
    ['\u0391lice', '\\u0391lice'],
    ['\u0441\u043e\u0440e', '\\u0441\\u043e\\u0440e'],
    ['\uff41lice\uff01', '\\uff41lice\\uff01'],
    ['\u212aate', '\\u212aate'],
    ['\u0441\u043e\u0440 2', '\\u0441\\u043e\\u0440 2'],
  ])('invisible and look-alike characters in a name are escaped: %s', (name, shown) => {
    expect(escapeName(name)).toBe(shown);
  });
});

// With a pattern that takes quadratic time, this test times out.
test('a long sequence of spaces is escaped only at the end of a text', () => {
  const text = `a${' '.repeat(500_000)}a`;
  expect(escapeInvisibleCharacters(`${text}  `) === `${text}\\u0020\\u0020`).toBe(true);
});

test('free text may mix alphabets, and only its invisible characters are escaped', () => {
  expect(escapeInvisibleCharacters('cannot open "данные с диска" of ali\u200bce')).toBe(
    'cannot open "данные с диска" of ali\\u200bce',
  );
});

describe('Unicode normalization of names', () => {
  test('a node name matches a name in another Unicode normalization form only if the match is unique', () => {
    expect(findEquivalentName(NFC, ['Rene', NFD])).toBe(NFD);
    expect(findEquivalentName(NFC, ['Rene'])).toBeUndefined();
    expect(findEquivalentName('\u1e69', ['s\u0323\u0307', 's\u0307\u0323'])).toBeUndefined();
  });

  test("a private message is addressed to the destination's name in its own Unicode normalization form, preferring an exact match", () => {
    const node = new NodeHarness({ peers: [peer(1)] }).receive(peer(1), rumorFrom(NFD, 1, 'x'));
    const send = () => node.run((core) => entryAt(core.log, core.services.sendPrivate('hi', NFC))).destination;
    expect(send()).toBe(NFD);
    node.receive(peer(1), rumorFrom(NFC, 1, 'x'));
    expect(send()).toBe(NFC);
  });

  test('search keywords match file names in any Unicode normalization form', () => {
    expect([
      matchesKeywords(`${NFD}.txt`, [NFC]),
      matchesKeywords(`${NFC}.txt`, [NFD]),
      matchesKeywords('Rene.txt', [NFC]),
    ]).toEqual([true, true, false]);
  });
});
