// Tests link rules, delay distributions and per-link randomness.

import { describe, expect, test } from 'vitest';
import { Random } from '../../../src/core/protocol/random.js';
import { mean } from '../../../src/testbed/recording/statistics.js';
import { ActiveFaults } from '../../../src/testbed/scenario/faults/active-faults.js';
import { type Fault, faultDefinition, loss } from '../../../src/testbed/scenario/faults/fault.js';
import { faultsOfLink, PerLinkBehavior } from '../../../src/testbed/scenario/faults/per-link-behavior.js';
import { DatagramIdentity, LinkRandom, threefry } from '../../../src/testbed/scenario/links/link-random.js';
import { DROP, type LinkRule, PASS } from '../../../src/testbed/scenario/links/link-rule.js';
import { PairTable } from '../../../src/testbed/scenario/links/pair-table.js';
import { EXPONENTIAL_QUANTILES, exp, ln, NORMAL_QUANTILES } from '../../../src/testbed/scenario/links/quantiles.js';

/** Payload size of a datagram that is 100 bytes long including its IP and UDP headers. */
const PAYLOAD_BYTES = 72;

const SEED = 11;
const ruleOf = (fault: Fault, random: Random): LinkRule =>
  faultDefinition(fault).effect(fault, random, { isSender: () => true, isReceiver: () => true }).rule as LinkRule;
const sample = (rule: LinkRule, count: number) => Array.from({ length: count }, () => rule(0, 1, 100, 0));

test('PairTable keeps separate values for each ordered pair of nodes as the table grows', () => {
  const table = new PairTable(2);
  const pairs = Array.from({ length: 10_000 }, (_, at) => [(at % 100) * 1_024, Math.floor(at / 100) * 1_024] as const);
  for (const round of ['new', 'known'])
    expect(
      pairs.findIndex(([from, to], at) => table.offsetOf(from, to) !== 2 * at),
      round,
    ).toBe(-1);
  expect([table.size, table.values.length, new Set(table.values)]).toEqual([10_000, 20_000, new Set([0])]);
});

describe('link rules', () => {
  test('a loss rule drops no datagrams with probability 0 and all datagrams with probability 1', () => {
    expect(new Set(sample(loss(0, new Random(SEED)), 1_000))).toEqual(new Set([PASS]));
    expect(new Set(sample(loss(1, new Random(SEED)), 1_000))).toEqual(new Set([DROP]));
  });

  test('a uniform delay is evenly distributed over its range, including both ends', () => {
    const delays = sample(
      ruleOf({ kind: 'delay', distribution: 'uniform', min: 100, max: 109 }, new Random(SEED)),
      100_000,
    );
    for (let ms = 100; ms <= 109; ms++) {
      expect(delays.filter((each) => each === ms).length / 100_000, `seed ${SEED}`).toBeCloseTo(0.1, 1.7);
    }
    expect(Math.min(...delays)).toBe(100);
    expect(Math.max(...delays)).toBe(109);
  });

  test('the delay and bandwidth of a link apply in both directions, even after they are converted to faults', () => {
    const link = { ends: ['a', 'b'], delay: 20, bytesPerSecond: 10_000 } as const;
    const own = new PerLinkBehavior([link], ['a', 'b', 'c'], new ActiveFaults(new Random(1), ['a', 'b', 'c']));
    const faults = new ActiveFaults(new Random(1), ['a', 'b', 'c'], faultsOfLink(link));
    for (const links of [own, faults]) {
      expect([
        links.transitTime(0, 1, PAYLOAD_BYTES, 0),
        links.transitTime(1, 0, PAYLOAD_BYTES, 0),
        links.transitTime(1, 2, PAYLOAD_BYTES, 0),
      ]).toEqual([30, 30, PASS]);
    }
  });

  test('a packet on a long link does not hold up the packets that reach a slow node earlier', () => {
    const names = ['far', 'near', 'slow'];
    const fault = { kind: 'slow', delay: 0, packetsPerSecond: 1_000, queuePackets: 10 } as const;
    const faults = new ActiveFaults(new Random(1), names, [{ on: { links: 'all' }, fault }]);
    const links = new PerLinkBehavior([{ ends: ['far', 'slow'], delay: 500 }], names, faults);
    expect([links.transitTime(0, 2, PAYLOAD_BYTES, 0), links.transitTime(1, 2, PAYLOAD_BYTES, 10)]).toEqual([501, 1]);
  });

  test('a link has its delay even if it spells a name in another Unicode normalization form', () => {
    const names = ['a', 'b', '\u00e9'];
    const faults = new ActiveFaults(new Random(1), names);
    const links = new PerLinkBehavior([{ ends: ['e\u0301', 'b'], delay: 20 }], names, faults);
    expect([links.transitTime(2, 1, PAYLOAD_BYTES, 0), links.transitTime(0, 1, PAYLOAD_BYTES, 0)]).toEqual([20, PASS]);
  });
});

const deviation = (numbers: readonly number[]) => {
  const middle = mean(numbers);
  return Math.sqrt(mean(numbers.map((each) => (each - middle) ** 2)));
};

describe('non-uniform delays', () => {
  test('the quantile tables match the exponential and normal distributions', () => {
    for (const part of [0, 1, 1_000, 2_047, 4_000, 4_095]) {
      expect(
        Math.abs((EXPONENTIAL_QUANTILES[part] as number) + 1_000 * Math.log(1 - (part + 0.5) / 4_096)),
      ).toBeLessThanOrEqual(0.5001);
    }
    // Table indexes for the probabilities 0.5, 0.8413, 0.97725 and 0.99865, which are 0 to 3 standard deviations above
    // the mean.
    const close: readonly [number, number][] = [
      [2_048, 0],
      [3_446, 1_000],
      [4_003, 2_000],
      [4_090, 3_000],
    ];
    for (const [part, thousandths] of close)
      expect(Math.abs((NORMAL_QUANTILES[part] as number) - thousandths)).toBeLessThan(20);
    for (let part = 0; part < 2_048; part++) {
      expect(
        Math.abs((NORMAL_QUANTILES[part] as number) + (NORMAL_QUANTILES[4_095 - part] as number)),
      ).toBeLessThanOrEqual(1);
    }
  });

  test('normally distributed delays are non-negative integers with the configured mean and standard deviation', () => {
    const delays = sample(
      ruleOf({ kind: 'delay', distribution: 'normal', mean: 80, jitter: 15 }, new Random(3)),
      100_000,
    );
    expect(Math.abs(mean(delays) - 80)).toBeLessThan(0.2);
    expect(Math.abs(deviation(delays) - 15)).toBeLessThan(0.2);
    expect(delays.every((ms) => Number.isInteger(ms))).toBe(true);
    expect(
      sample(ruleOf({ kind: 'delay', distribution: 'normal', mean: 1, jitter: 50 }, new Random(3)), 100_000).every(
        (ms) => ms >= 0,
      ),
    ).toBe(true);
  });

  test('exponentially distributed delays have the configured minimum and mean', () => {
    const delays = sample(
      ruleOf({ kind: 'delay', distribution: 'exponential', min: 20, scale: 50 }, new Random(4)),
      100_000,
    );
    expect(delays.reduce((a, b) => Math.min(a, b))).toBe(20);
    expect(Math.abs(mean(delays) - 70)).toBeLessThan(0.5);
    expect(Math.abs(deviation(delays) - 50)).toBeLessThan(1);
  });
});

test('ln and exp agree with Math.log and Math.exp to twelve digits', () => {
  for (const x of [1e-12, 1e-6, 0.001, 0.1, 0.3, 0.5, 0.75, 0.99, 1]) expect(ln(x)).toBeCloseTo(Math.log(x), 12);
  for (const x of [-20, -3, -0.5, 0, 0.2, 1, 5, 30]) expect(exp(x) / Math.exp(x)).toBeCloseTo(1, 12);
});

describe('threefry', () => {
  // Test vectors from the kat_vectors file of Random123, the reference implementation. Each row contains the counter,
  // the key and the second output word.
  test.each([
    [0x0000_0000, 0x0000_0000, 0x0000_0000, 0x0000_0000, 0x8bd5_0731],
    [0xffff_ffff, 0xffff_ffff, 0xffff_ffff, 0xffff_ffff, 0x2d17_272c],
    [0x243f_6a88, 0x85a3_08d3, 0x1319_8a2e, 0x0370_7344, 0xf27d_669e],
  ])(
    'the Threefry random number generator matches the published test vector for the counter %i, %i',
    (counter0, counter1, key0, key1, word) => {
      expect(threefry(key0, key1, counter0, counter1) >>> 0).toBe(word);
    },
  );
});

describe('LinkRandom', () => {
  const NODES = 24;
  const DATAGRAMS = 300;

  /** Random fractions for two faults, indexed by directed link and then by datagram. */
  const [first, second] = drawAll();
  const all = first.flat();

  function drawAll(): [number[][], number[][]] {
    const datagram = new DatagramIdentity();
    for (let node = 1; node <= NODES; node++) datagram.addNode(`n${node}`);
    const faults = ['loss-1', 'loss-2'].map((name) => new LinkRandom(new Random(1).fork(name), datagram));
    const links = Array.from(
      { length: NODES * NODES },
      (_, at) => [Math.floor(at / NODES), at % NODES] as const,
    ).filter(([a, b]) => a !== b);
    const drawn = faults.map(() => links.map(() => [] as number[]));
    for (let number = 0; number < DATAGRAMS; number++) {
      for (const [link, [from, to]] of links.entries()) {
        datagram.begin(from, to);
        faults.forEach((random, fault) => void drawn[fault]?.[link]?.push(random.next() / 2 ** 32));
      }
    }
    return drawn as [number[][], number[][]];
  }

  /**
   * Returns the absolute z-score of the correlation of two samples. Independent samples exceed 4.5 once in 150,000
   * trials.
   */
  function correlation(a: readonly number[], b: readonly number[]): number {
    const sum = a.reduce((total, each, at) => total + (each - 0.5) * ((b[at] as number) - 0.5), 0);
    return Math.abs((12 * sum) / Math.sqrt(a.length));
  }

  /** Returns the absolute z-score of a χ² test for uniformity over `count` cells. */
  function chiSquaredScore(cells: Iterable<number>, count: number): number {
    const counts = new Float64Array(count);
    let total = 0;
    for (const cell of cells) {
      counts[cell]!++;
      total++;
    }
    const expected = total / count;
    const sum = counts.reduce((chi, each) => chi + (each - expected) ** 2 / expected, 0);
    return Math.abs(sum - (count - 1)) / Math.sqrt(2 * (count - 1));
  }

  test('LinkRandom produces uniformly distributed high and low bits', () => {
    const highBits = all.map((each) => Math.floor(each * 1_024));
    const lowBits = all.map((each) => Math.floor(each * 2 ** 32) & 1_023);
    expect(chiSquaredScore(highBits, 1_024)).toBeLessThan(4.5);
    expect(chiSquaredScore(lowBits, 1_024)).toBeLessThan(4.5);
  });

  test.each<[string, number[][], number[][]]>([
    ['the next datagram on the same link', first.map((link) => link.slice(0, -1)), first.map((link) => link.slice(1))],
    ['the same datagram on the next link', first.slice(0, -1), first.slice(1)],
    ['the same datagram of the next sender', first.slice(0, -NODES), first.slice(NODES)],
    ['another fault on the same datagram', first, second],
  ])(
    'the random number generated for a datagram is independent of the one generated for %s',
    { tags: ['slow'] },
    (_name, links, others) => {
      const [a, b] = [links.flat(), others.flat()];
      expect(correlation(a, b)).toBeLessThan(4.5);
      const cells = a.map((each, at) => 32 * Math.floor(32 * each) + Math.floor(32 * (b[at] as number)));
      expect(chiSquaredScore(cells, 1_024)).toBeLessThan(4.5);
    },
  );

  test('the number of losses per link has the variance of a binomial distribution', () => {
    const lost = first.map((link) => link.filter((each) => each < 0.2).length);
    const variance = lost.reduce((sum, each) => sum + (each - 0.2 * DATAGRAMS) ** 2, 0) / lost.length;
    const relative = variance / (DATAGRAMS * 0.2 * 0.8);
    expect(Math.abs(relative - 1)).toBeLessThan(4.5 * Math.sqrt(2 / lost.length));
  });

  test('LinkRandom produces different numbers for each copy of a datagram and for each direction of a link', () => {
    const datagram = new DatagramIdentity();
    for (const name of ['a', 'b']) datagram.addNode(name);
    const random = new LinkRandom(new Random(1), datagram);
    const drawn = [0, 1].flatMap((from) => {
      datagram.begin(from, 1 - from);
      return [1, 2, 3].map((copy) => {
        datagram.copy = copy;
        return random.next();
      });
    });
    expect(new Set(drawn).size).toBe(6);
  });
});
