import { describe, expect, test } from 'vitest';
import { formatColumns, formatTable } from '../../../src/cli/output/table.js';

describe('terminal tables', () => {
  test('formatTable aligns CJK names and emoji', () => {
    const rows = [
      ['東京大学', '1'],
      ['😀', '2'],
      ['bob', '3'],
    ];
    expect(formatTable(['NAME', 'ID'], rows)).toBe('NAME      ID\n東京大学  1\n😀        2\nbob       3\n');
  });

  test('formatColumns handles double-width characters in both left-aligned and right-aligned columns', () => {
    const rows = [
      ['規則', '速い'],
      ['e\u0301', '1'],
    ];
    expect(formatColumns(rows)).toEqual(['規則   速い', 'e\u0301         1']);
  });
});

test('formatTable handles a very large number of rows', { tags: ['slow'] }, () => {
  const rows = Array.from({ length: 200_000 }, () => ['a']);
  expect(formatTable(['A'], rows)).toHaveLength(2 * 200_001);
});
