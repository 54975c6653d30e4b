import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { ROOT } from '../../architecture/sources.js';
import { CAPACITIES, CAPACITY_VALUES, exposeCapacities, shrinkCapacities } from './capacities.mjs';

const FILE = 'src/core/peers/peer-table.ts';

function read(file: string): string {
  return readFileSync(join(ROOT, file), 'utf8');
}

describe('the capacities that the swarm shrinks', () => {
  test.each(Object.keys(CAPACITIES))('%s defines each capacity that is listed for it', (file) => {
    expect(exposeCapacities(file, read(file))).not.toBe(read(file));
  });

  test('each capacity has a unique name', () => {
    const names = Object.values(CAPACITIES).flatMap((capacities) => Object.keys(capacities));
    expect(CAPACITY_VALUES.size).toBe(names.length);
  });

  test('a renamed capacity is an error', () => {
    expect(() => exposeCapacities(FILE, read(FILE).replaceAll('MAX_', 'MAXIMUM_'))).toThrow('found 0');
  });

  test('shrinking a capacity outside the bundle is an error', () => {
    expect(() => shrinkCapacities({ MAX_LINEAR_SEARCH_SIZE: 1 })).toThrow('cannot shrink');
  });
});
