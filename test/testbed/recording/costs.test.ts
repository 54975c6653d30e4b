// Tests the cost figures and lower bounds of whole runs, and compares the emulator's counts with those on real sockets.

import { resolve } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Digest } from '../../../src/testbed/engines/digest.js';
import type { NetworkReport } from '../../../src/testbed/recording/network-report.js';
import { openNetwork } from '../../../src/testbed/runner/open-network.js';
import { read } from '../network-file/files.js';

/** Floods ten messages along a line, which takes exactly one copy per delivery. */
const FLOODED_LINE = {
  nodes: 4,
  topology: 'line',
  strategy: resolve('examples/strategies/flood.ts'),
  settings: { antiEntropy: 0 },
  links: { delay: '20 ms' },
  workload: { from: 'n1', every: '10 ms', messages: 10 },
  end: '5 s',
};

const LARGE_TEXT = 'x'.repeat(3_000);

/** Runs a network file. If `sendsPrivately` is set, n4 sends a large private message to n1 after three seconds. */
async function run(
  file: object,
  options: Parameters<typeof openNetwork>[1] = {},
  sendsPrivately = false,
): Promise<NetworkReport> {
  const runner = await openNetwork(read(JSON.stringify(file)), { seed: 1, ...options });
  onTestFinished(() => runner.close());
  const { engine, scenario } = runner;
  const send = () => engine.control(3)?.command((node) => node.services.sendPrivate(LARGE_TEXT, 'n1'));
  if (sendsPrivately) engine.time.at(scenario.warmUp + 3_000, send);
  return (await runner.run()).report;
}

function packetsByKind({ traffic }: NetworkReport): Record<string, number> {
  return Object.fromEntries(traffic.map(({ kind, packets }) => [kind, packets]));
}

describe('costs', () => {
  test.each([
    ['a burst', { workload: { from: 'n1', burst: { messages: 10, every: '1 s' }, messages: 10 } }],
    ['jitter', { links: { delay: '5-200 ms' } }],
    ['fragments', { workload: { ...FLOODED_LINE.workload, text: `{n}${LARGE_TEXT}` } }],
    ['route rumors', { settings: { antiEntropy: 0, routeRumorInterval: '200 ms' } }],
    ['encryption', { encrypted: true }],
  ])('flooding a line has no redundancy with %s', async (_name, variant) => {
    expect(await run({ ...FLOODED_LINE, ...variant })).toMatchObject({ deliveries: 30, redundancy: 0 });
  });

  test("a link's duplicates do not count as sent", async () => {
    const report = await run({ ...FLOODED_LINE, links: { delay: '20 ms', duplication: 1 } });
    // Each node acknowledges both copies.
    expect(packetsByKind(report)).toEqual({ rumor: 30, status: 60 });
    expect(report).toMatchObject({ redundancy: 0, load: { packets: { max: 30 } } });
  });

  test.each([
    ['route_rumor', { settings: { antiEntropy: 0, routeRumorInterval: '1033 ms' } }],
    ['private', {}],
  ])('%s packets appear in the traffic but add nothing to the cost of the strategy', async (kind, variant) => {
    const [plain, report] = [
      await run(FLOODED_LINE),
      await run({ ...FLOODED_LINE, ...variant }, {}, kind === 'private'),
    ];
    expect(packetsByKind(report)[kind]).toBeGreaterThanOrEqual(9);
    expect(packetsByKind(report)).not.toHaveProperty('fragment');
    expect(report.perDelivery).toMatchObject({ rumors: 1, strategy: { packets: plain.perDelivery.strategy.packets } });
  });

  test.each(['200 ms', '5 s'])('packets in flight on a removed link are lost once in a run of %s', async (end) => {
    const links = { delay: '500 ms', duplication: 1 };
    const timeline = { at: '150 ms', unlink: ['n1', 'n2'] };
    const report = await run({ ...FLOODED_LINE, warmUp: '10 s', links, timeline, end });
    expect(report.packetsLost).toBe(10);
  });

  test.each([
    ['the default mode', { storage: { retentionSize: 20_000 } }],
    ['the course mode', { course: true }],
    ['a network that corrupts packets', { links: { delay: '5-30 ms', corruption: 0.02 } }],
    ['an encrypted cluster', { encrypted: true, membership: true }],
  ])('observing a run in %s changes no figure', { tags: ['slow'] }, async (_name, variant) => {
    const file = {
      nodes: 6,
      topology: 'ring',
      links: { delay: '5-30 ms', loss: 0.05, duplication: 0.1 },
      workload: [
        { from: 'n1', every: '100 ms', messages: 12, text: `{n}${LARGE_TEXT}` },
        { from: 'n2', every: '5 ms', messages: 20 },
      ],
      timeline: { at: '4 s', add: { name: 'late', neighbors: ['n3'] } },
      end: '8 s',
      ...variant,
    };
    const observer = { sent() {}, arrived() {}, onPacket() {}, onEvent() {}, wants: () => true };
    // A corrupted message violates an invariant, which ends the run.
    const audit = { digest: new Digest(), invariants: !('links' in variant) };
    expect(await run(file, { observers: [() => observer], audit }, true)).toEqual(await run(file, {}, true));
  });
});

test('real sockets count the same messages and fragments as the emulator', { tags: ['slow'] }, async () => {
  // Flooding a ring of five nodes takes six copies of a message, in whichever order they arrive.
  const workload = ['small', 'x'.repeat(1_250)].map((text) => ({ from: 'n1', once: 0, text }));
  const file = {
    ...FLOODED_LINE,
    nodes: 5,
    topology: 'ring',
    links: { duplication: 1 },
    workload,
    warmUp: '1 s',
    end: '30 s',
  };
  const count = async (engine: 'emulated' | 'local') => {
    const runner = await openNetwork(read(JSON.stringify(file)), { engine });
    onTestFinished(() => runner.close());
    await runner.execute(({ deliveries }) => deliveries === 8 && (packetsByKind(runner.report())['rumor'] ?? 0) >= 18);
    const { deliveries, redundancy, packetsLost, perDelivery, lowerBounds } = runner.report();
    return { deliveries, redundancy, packetsLost, strategy: perDelivery.strategy, lowerBounds };
  };
  const emulated = await count('emulated');
  expect(emulated).toMatchObject({ deliveries: 8, redundancy: 0.5, strategy: { packets: 18 / 8 } });
  const local = await count('local');
  // The IDs of fragments are hashes, so their encoded sizes vary by a few bytes.
  expect(Math.abs(local.strategy.bytes - emulated.strategy.bytes)).toBeLessThan(8);
  expect({ ...local, strategy: local.strategy.packets }).toEqual({ ...emulated, strategy: emulated.strategy.packets });
});

describe('lower bounds', () => {
  const chain = [1, 2, 3, 4, 5].map((at) => ({ link: [`n${at}`, `n${at + 1}`], delay: '33.3334 ms' }));
  const hub = { at: 0, add: { name: 'hub', neighbors: ['n1', 'n6'] } };
  test.each([
    ['per-link delays', { topology: chain, links: [] }],
    ['a node with faster links', { topology: chain, links: [], timeline: hub }],
    ['a faster link', { topology: chain, links: [], timeline: { at: 0, link: ['n1', 'n6'] } }],
    ['a healed delay', { links: { delay: '100 ms', id: 'slow' }, timeline: { at: 0, heal: 'slow' } }],
    ['a node that joins late', { timeline: { at: '1050 ms', add: { name: 'late', neighbors: ['n6'] } } }],
    ['a node that is removed later', { timeline: { at: '3 s', remove: 'n6' } }],
    ['a crash that stops the message', { timeline: { at: 0, crash: 'n3' } }],
  ])('flooding does not beat the lower bounds with %s', async (_name, variant) => {
    const file = { ...FLOODED_LINE, nodes: 6, settings: {}, workload: { from: 'n1', once: '1 s' }, ...variant };
    const { lowerBounds, coverage, maxHops } = await run(file);
    expect(lowerBounds.ms).toBeLessThanOrEqual(coverage.at(-1)?.ms ?? Infinity);
    expect(lowerBounds.hops).toBeGreaterThan(0);
    expect(lowerBounds.hops).toBeLessThanOrEqual(maxHops);
  });
});
