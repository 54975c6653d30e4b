import { describe, expect, test } from 'vitest';
import { formatBytes, formatElapsed, formatPercent } from '../../src/text/format.js';

describe('formatBytes', () => {
  test.each([
    [0, '0 bytes'],
    [0.4, '0 bytes'],
    [1_023, '1023 bytes'],
    [1_024, '1.0 KiB'],
    [1.5 * 1_024 ** 2, '1.5 MiB'],
    [5_000 * 1_024 ** 4, '5000.0 TiB'],
  ])('formatBytes formats %d bytes as %s', (bytes, text) => {
    expect(formatBytes(bytes)).toBe(text);
  });
});

describe('formatPercent', () => {
  test('formatPercent formats every whole percentage exactly', () => {
    for (let percent = 0; percent <= 100; percent++) expect(formatPercent(percent / 100)).toBe(`${percent}%`);
  });

  test('formatPercent does not round a fraction below 1 up to 100%', () => {
    expect(formatPercent(0.999_999)).toBe('99.99%');
  });

  test('formatPercent does not round a small fraction down to 0%', () => {
    expect(formatPercent(0.000_047)).toBe('0.0047%');
  });
});

test.each([
  [59_999, '59,999 ms'],
  [59_999.6, '1 min 0 s'],
  [863_402, '14 min 23 s'],
  [3_599_700, '1 h 0 min'],
  [43_170_001, '12 h 0 min'],
])('formatElapsed shows %d ms as %s', (ms, text) => {
  expect(formatElapsed(ms)).toBe(text);
});
