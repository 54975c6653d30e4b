import { rmSync, writeFileSync } from 'node:fs';
import { afterEach, expect, test, vi } from 'vitest';
import { TokenFile } from '../../../src/api/access/token-file.js';
import { makeTokenFile } from './secure-server.js';

afterEach(() => void vi.restoreAllMocks());

const open = (text: string) => new TokenFile(makeTokenFile(text));

test('TokenFile ignores whitespace, comments, a byte order mark and CRLF line endings', () => {
  const tokens = open('\uFEFF# issue#5\r\n\r\n  read \t one  # of ann\r\ntwo\r\n');
  expect(['one', 'two', 'read', '', 'two\r'].map((token) => tokens.find(token))).toEqual([
    'read',
    'admin',
    undefined,
    undefined,
    undefined,
  ]);
});

test.each([
  ['a scope without a token', 'read\n'],
  ['a token with a # character', 'admin half#half\n'],
  ['an unknown scope', 'reader one\n'],
  ['two tokens on a line', 'read one two\n'],
])('TokenFile rejects a file that contains %s', (_, text) => {
  expect(() => open(text)).toThrow(
    /cannot load token file .*: line 1: (expected "TOKEN" or "SCOPE TOKEN"|a token must not contain "#")/,
  );
});

test('TokenFile warns once and keeps the old tokens after a bad edit, and rejects all tokens if the file is deleted', () => {
  const tokens = open('read one\n');
  const warnings: string[] = [];
  tokens.onWarning = (warning) => void warnings.push(warning);
  let now = performance.now();
  // Advance the clock so that every lookup checks the file for changes.
  vi.spyOn(performance, 'now').mockImplementation(() => (now += 2_000));
  const search = () => ['one', 'two'].map((token) => tokens.find(token));
  expect(search()).toEqual(['read', undefined]);
  writeFileSync(tokens.path, 'write two\nreader three\n');
  expect([search(), search()]).toEqual([
    ['read', undefined],
    ['read', undefined],
  ]);
  expect(warnings).toEqual([
    expect.stringMatching(/line 2: expected "TOKEN" or "SCOPE TOKEN".*; the previous tokens remain valid/),
  ]);
  writeFileSync(tokens.path, 'write two\n');
  expect(search()).toEqual([undefined, 'write']);
  rmSync(tokens.path);
  expect([search(), search()].flat()).toEqual([undefined, undefined, undefined, undefined]);
  expect(warnings.slice(1)).toEqual([
    expect.stringMatching(/^rejecting all tokens until the token file can be read: ENOENT/),
  ]);
});
