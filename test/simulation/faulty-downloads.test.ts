import { describe, expect, test } from 'vitest';
import { replayHint, seeds } from '../support/seeds.js';
import { MODE_NAMES } from '../support/simulator.js';
import { simulateDownloads } from './download-scenario.js';

describe.each(MODE_NAMES)('downloads under network faults in the %s mode', (mode) => {
  test('a download completes with the correct bytes whenever it can, or else fails for a stated reason and replaces no file', {
    tags: ['slow'],
  }, () => {
    const ends = { running: 0, assembling: 0, done: 0, failed: 0 };
    for (const seed of seeds(3)) {
      const { failures, states } = simulateDownloads(seed, mode);
      for (const state of states) ends[state]++;
      expect(failures, replayHint(seed)).toEqual([]);
    }
    expect(ends.done).toBeGreaterThan(ends.failed);
  });
});
