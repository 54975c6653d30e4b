// Simulates bulk transfers across bottlenecks (L10 to L14 in docs/reference/extensions.md).

import { describe, expect, test } from 'vitest';
import { Random } from '../../../src/core/protocol/random.js';
import { DROP, type LinkRule, PASS } from '../../../src/testbed/scenario/links/link-rule.js';
import { bandwidth } from '../../../src/testbed/scenario/links/rate-limited-queue.js';
import { replayHint, seeds } from '../../support/seeds.js';
import { MAX_BYTE_RATIO, maxElapsedMs, measureTransfer, TRANSFERS, type Transfer } from './transfer.js';

const JOINER: Transfer = { kind: 'joiner', messageBytes: 1_000, megabitsPerSecond: 10, delayMs: 10 };

describe('congestion control', () => {
  for (const transfer of TRANSFERS) {
    const { kind, messageBytes, megabitsPerSecond, delayMs } = transfer;
    test(`a ${kind} of ${messageBytes}-byte messages fills a link of ${megabitsPerSecond} Mbit/s and ${delayMs} ms with few duplicates`, {
      tags: [messageBytes / megabitsPerSecond >= 100 ? 'slow' : 'extended'],
    }, async () => {
      const result = await measureTransfer(transfer);
      expect(result.elapsedMs).toBeLessThanOrEqual(maxElapsedMs(transfer, result));
      expect(result.byteRatio).toBeLessThanOrEqual(MAX_BYTE_RATIO);
    });
  }

  test('a fast link with a delay of 50 ms carries at least 20,000 small messages per second', {
    tags: ['slow'],
  }, async () => {
    const transfer: Transfer = { kind: 'burst', messageBytes: 100, megabitsPerSecond: 1_000, delayMs: 50 };
    const { messages, elapsedMs } = await measureTransfer(transfer, 25);
    expect((1_000 * messages) / elapsedMs).toBeGreaterThanOrEqual(20_000);
  });

  test.each(['burst', 'joiner'] as const)(
    'a long %s on a very slow link does not starve the keepalives',
    { tags: ['slow'] },
    async (kind) => {
      const result = await measureTransfer({ kind, messageBytes: 8_000, megabitsPerSecond: 0.2, delayMs: 20 }, 30_000);
      expect(result.failureReports).toBe(0);
      expect(result.elapsedMs).toBeLessThanOrEqual(1.5 * result.idealMs);
    },
  );

  test('the first window of a burst does not starve the keepalives at 100 kbit/s', { tags: ['slow'] }, async () => {
    const transfer: Transfer = { kind: 'burst', messageBytes: 8_000, megabitsPerSecond: 0.1, delayMs: 10 };
    expect((await measureTransfer(transfer, 30_000)).failureReports).toBe(0);
  });

  test('fragments keep a member alive while one message takes longer than linkTimeout', async () => {
    const transfer: Transfer = { kind: 'burst', messageBytes: 8_000, megabitsPerSecond: 0.0192, delayMs: 50 };
    expect((await measureTransfer(transfer, 30_000)).failureReports).toBe(0);
  });

  test('a joiner keeps one supplier at a time on a path with a round trip of 4 s', { tags: ['slow'] }, async () => {
    const fault: LinkRule = (_from, _to, _bytes, now) => Math.min(2_000, Math.max(0, now - 300) / 2);
    const result = await measureTransfer({ ...JOINER, megabitsPerSecond: 1, fault }, 30_000);
    expect(result.byteRatio).toBeLessThanOrEqual(1.3);
    expect(result.elapsedMs).toBeLessThanOrEqual(1.5 * result.idealMs + 17 * 4_000);
  });

  test('a stream recovers its speed after the path has become much longer', { tags: ['slow'] }, async () => {
    const fault: LinkRule = (_from, _to, _bytes, now) => (now > 1_000 ? 120 : PASS);
    const result = await measureTransfer({ ...JOINER, fault }, 5_000);
    expect(result.elapsedMs).toBeLessThanOrEqual(3 * result.idealMs);
  });

  test('a loss on a long path does not make the receiver discard the rumors that followed it', {
    tags: ['slow'],
  }, async () => {
    const random = new Random(1);
    const fault = () => (random.below(50) === 0 ? DROP : PASS);
    const result = await measureTransfer({ ...JOINER, megabitsPerSecond: 1, delayMs: 300, fault }, 10_000);
    expect(result.byteRatio).toBeLessThanOrEqual(1.5);
  });

  test('a joiner fetches different origins from different neighbors', { tags: ['slow'] }, async () => {
    const result = await measureTransfer({ ...JOINER, megabitsPerSecond: 1, origins: 30 }, 10_000);
    expect(result.byteRatio).toBeLessThanOrEqual(1.2);
    expect(result.elapsedMs).toBeLessThanOrEqual(0.6 * result.idealMs);
  });

  test.each(seeds(1))(
    'a stream resends little more than the datagrams that are lost at a rate of 1 in 20 (seed %i)',
    { tags: ['slow'] },
    async (seed) => {
      const random = new Random(seed);
      const result = await measureTransfer({ ...JOINER, fault: () => (random.below(20) === 0 ? DROP : PASS) });
      expect(result.byteRatio, replayHint(seed)).toBeLessThanOrEqual(1.5);
      expect(result.elapsedMs, replayHint(seed)).toBeLessThanOrEqual(3 * result.idealMs);
    },
  );

  test.each(seeds(1))('a stream does not mistake reordering for loss (seed %i)', { tags: ['slow'] }, async (seed) => {
    const random = new Random(seed);
    const result = await measureTransfer({ ...JOINER, fault: () => random.below(10) });
    expect(result.byteRatio, replayHint(seed)).toBeLessThanOrEqual(1.5);
    expect(result.elapsedMs, replayHint(seed)).toBeLessThanOrEqual(2 * result.idealMs);
  });

  test('a joiner continues with another neighbor when the link to its supplier fails', { tags: ['slow'] }, async () => {
    const result = await measureTransfer({
      ...JOINER,
      fault: (from, to, _bytes, now) =>
        now > 1_000 && [from, to].every((node) => node === 0 || node === 3) ? DROP : PASS,
    });
    expect(result.byteRatio).toBeLessThanOrEqual(1.5);
    expect(result.elapsedMs).toBeLessThanOrEqual(result.idealMs + 3_000);
  });

  test('a joiner switches from a slow supplier to a fast one', { tags: ['slow'] }, async () => {
    const slowLink = bandwidth(25_000, 65_536);
    const result = await measureTransfer({
      ...JOINER,
      fault: (from, to, bytes, now) => (from === 0 && to === 3 ? slowLink(from, to, bytes, now) : PASS),
    });
    expect(result.elapsedMs).toBeLessThanOrEqual(result.idealMs + 5_000);
  });

  test.each(['burst', 'joiner'] as const)('rumor mongering streams a %s too', { tags: ['slow'] }, async (kind) => {
    const result = await measureTransfer({ ...JOINER, kind, strategy: 'mongering' });
    expect(result.byteRatio).toBeLessThanOrEqual(1.5);
    expect(result.elapsedMs).toBeLessThanOrEqual(2 * result.idealMs);
  });
});
