// Tests the network server methods that report on rumors and their delivery.

import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { fromDuration, toDuration } from '../../../clients/typescript/src/durations.js';
import { parseMetricsAddress } from '../../../src/api/metrics/metrics-server.js';
import { NetworkEngine, Outcome, type RumorArrival } from '../../../src/gen/peerster/v1alpha/network.js';
import { parseNetworkFile } from '../../../src/testbed/network-file/network-file.js';
import { latestEndTimeMs } from '../../../src/testbed/scenario/scenario.js';
import { toResultMessage } from '../../../src/testbed/server/network-messages.js';
import { serveNetworks } from '../../../src/testbed/server/serve-networks.js';
import { callError } from '../../api/test-server.js';
import { ROOT } from '../../architecture/sources.js';
import { countSeries, type ParsedMetric, readExposition, valueOf } from '../../support/exposition.js';
import { networkRequest, startTestNetwork, startTestServer } from './test-server.js';

/**
 * Asserts that the arrivals of a rumor form a tree rooted at `source`. Each node's hop count must be one more than its
 * sender's, and no node may receive the rumor before its sender did or before `earliestTime`.
 */
function expectTree(arrivals: readonly RumorArrival[], source: string): void {
  const byName = new Map(arrivals.map((arrival) => [arrival.node, arrival]));
  const first = byName.get(source) as RumorArrival;
  expect(first).toEqual({
    node: source,
    sender: '',
    hopCount: 0,
    time: first.earliestTime,
    earliestTime: first.earliestTime,
  });
  for (const { sender, time, hopCount, earliestTime } of arrivals) {
    const [came, bound] = [fromDuration(time), fromDuration(earliestTime)];
    expect(came).toBeGreaterThanOrEqual(bound);
    const deliverer = byName.get(sender);
    if (deliverer === undefined) continue;
    expect(hopCount).toBe(deliverer.hopCount + 1);
    expect(came).toBeGreaterThanOrEqual(fromDuration(deliverer.time));
  }
}

test('GetRumor reports which neighbor sent the rumor to each node, when it arrived and the earliest it could have arrived', async () => {
  const { networks, node } = await startTestServer();
  const delay = {
    distribution: { $case: 'uniform', value: { min: toDuration(20.5), max: toDuration(50.25) } },
  } as const;
  await networks.createNetwork(networkRequest('regular:4', 40, { links: { delay, loss: 0.1 } }));
  await networks.advance({ duration: toDuration(1_234) });
  await node('n3').sendMessage({ text: 'hello' });
  expect(
    (await networks.getRumor({ origin: 'n3', id: 1 })).arrivals.filter(({ time }) => time !== undefined),
  ).toHaveLength(1);
  await networks.awaitConverged({});
  const { rumor, arrivals } = await networks.getRumor({ origin: 'n3', id: 1 });
  expect(rumor).toMatchObject({ node: 'n3', text: 'hello', replicaCount: 40, publishTime: toDuration(1_234) });
  expect(arrivals).toHaveLength(40);
  expectTree(arrivals, 'n3');
  expect(Math.max(...arrivals.map(({ earliestTime }) => fromDuration(earliestTime)))).toBeGreaterThan(1_234 + 40);
});

test('GetRumor reports no earliest possible arrival time for an unreachable node and omits removed nodes', async () => {
  const { networks, node } = await startTestNetwork('line', 4);
  await networks.removeLinks({ links: [{ a: 'n2', b: 'n3' }] });
  await networks.removeNodes({ nodes: { names: ['n4'] } });
  await node('n1').sendMessage({ text: 'hello' });
  await networks.advance({ duration: toDuration(5_000) });
  const { arrivals } = await networks.getRumor({ origin: 'n1', id: 1 });
  expect(
    arrivals.map(({ node: name, time, earliestTime }) => [name, time !== undefined, earliestTime !== undefined]),
  ).toEqual([
    ['n1', true, true],
    ['n2', true, true],
    ['n3', false, false],
  ]);
});

test('ListRumors returns the newest rumors first, and its pages stay stable while new rumors are published', async () => {
  const { networks, node } = await startTestNetwork('ring', 5);
  for (let i = 1; i <= 5; i++) await node(`n${i}`).sendMessage({ text: `text ${i}` });
  const texts: string[] = [];
  for (let pageToken = ''; texts.length === 0 || pageToken !== '';) {
    const page = await networks.listRumors({ pageSize: 2, pageToken });
    texts.push(...page.rumors.map(({ text }) => text));
    pageToken = page.nextPageToken;
    await node('n1').sendMessage({ text: 'later' });
  }
  expect(texts).toEqual(['text 5', 'text 4', 'text 3', 'text 2', 'text 1']);
  const pages = [await networks.getRumor({ origin: 'n1', id: 1, pageSize: 3 })];
  pages.push(
    await networks.getRumor({ origin: 'n1', id: 1, pageSize: 3, pageToken: pages[0]?.nextPageToken as string }),
  );
  expect(pages.map(({ arrivals, nextPageToken }) => [arrivals.map(({ node: name }) => name), nextPageToken])).toEqual([
    [['n1', 'n2', 'n3'], expect.stringMatching(/^3\./)],
    [['n4', 'n5'], ''],
  ]);
});

test("GetRumor reports the arrival times of a message that was published during the network's warm-up period", async () => {
  const { networks, node } = await startTestServer();
  await networks.createNetwork({
    shape: { $case: 'networkFile', value: 'nodes: 3\ntopology: line\nlinks: { delay: 900 ms }\nwarmUp: 1 s' },
  });
  await node('n1').sendMessage({ text: 'early' });
  await networks.advance({ duration: toDuration(5_000) });
  const { rumor, arrivals } = await networks.getRumor({ origin: 'n1', id: 1 });
  expect(rumor).toMatchObject({ node: 'n1', text: 'early', replicaCount: 3 });
  expect(arrivals.map(({ time }) => time !== undefined)).toEqual([true, true, true]);
});

test('GetRumor rejects an unknown rumor, and ListRumors rejects invalid page parameters', async () => {
  const { networks } = await startTestNetwork('ring', 3);
  expect(await networks.listRumors({})).toEqual({ rumors: [], nextPageToken: '' });
  expect(await callError(networks.getRumor({ origin: 'n1', id: 1 }))).toMatchObject({
    reason: 'INVALID_REQUEST',
    message: 'rumor 1 from "n1" was not seen in this network',
  });
  const { nextPageToken: ofNodes } = await networks.listNodes({ pageSize: 1 });
  for (const page of [{ pageSize: -1 }, { pageToken: 'x' }, { pageToken: ofNodes }])
    expect(await callError(networks.listRumors(page))).toMatchObject({ reason: 'INVALID_REQUEST' });
});

test('a run on the server has the same digest as "peerster network run"', async () => {
  const file = 'cars.yaml';
  const digests = JSON.parse(readFileSync(`${ROOT}/test/simulation/network-digests.json`, 'utf8')) as Record<
    string,
    string
  >;
  const { networks } = await startTestServer();
  const value = readFileSync(`${ROOT}/examples/networks/${file}`, 'utf8');
  await networks.createNetwork({ shape: { $case: 'networkFile', value }, seed: 1n, digest: true });
  const scenario = parseNetworkFile(value, file);
  await networks.advance({ duration: toDuration(scenario.warmUp + latestEndTimeMs(scenario)) });
  const { digest } = await networks.getReport({});
  expect(digest).toBe(digests[`default/${file}`]);
  await networks.crashNodes({ nodes: { all: true, count: 1 } });
  expect((await networks.getReport({})).digest).not.toBe(digest);
});

test.each([
  ['in virtual time, where traffic is not checked', NetworkEngine.NETWORK_ENGINE_EMULATED, false],
  ['on real sockets', NetworkEngine.NETWORK_ENGINE_LOCAL, true],
])('GetReport finds no violations for correct nodes %s', async (_name, engine, isChecked) => {
  const { networks, node } = await startTestNetwork('line', 3, { engine });
  await node('n1').sendMessage({ text: 'hello' });
  await networks.awaitConverged({});
  const { result } = await networks.getReport({});
  expect(result?.violations).toEqual([]);
  expect(Object.keys(result?.checkCounts ?? {}).includes('R6')).toBe(isChecked);
});

test('GetReport returns PASS, or FAIL if the caller supplies failures', async () => {
  const { networks } = await startTestNetwork('line', 3);
  const { result, json } = await networks.getReport({});
  expect(result).toMatchObject({ outcome: Outcome.OUTCOME_PASS, reasons: [] });
  expect(JSON.parse(json)).toMatchObject({ result: { outcome: 'PASS' } });
  const failures = ['n3 was too slow for me'];
  expect((await networks.getReport({ failures })).result).toMatchObject({
    outcome: Outcome.OUTCOME_FAIL,
    reasons: failures,
  });
});

test('a Violation message includes the node, the time, the evidence packets and the output lines', () => {
  const evidence = [{ at: 1_400, from: 'n1', to: 'n2', summary: 'Rumor', payloadHex: '1200' }];
  const printed = [{ at: 1_490, text: 'MONGERING with 127.0.0.1:5000' }];
  const violation = {
    requirement: 'G1',
    statement: 'ids start at 1',
    node: 'n1',
    at: 1_500,
    description: 'sent id 0',
    count: 2,
    evidence,
    outputLines: printed,
  } as const;
  const message = toResultMessage({
    outcome: 'FAIL',
    reasons: ['G1: n1 sent id 0'],
    failures: [],
    violations: [violation],
    checkCounts: { G1: 3 },
    machine: undefined,
  });
  expect(message).toEqual({
    outcome: Outcome.OUTCOME_FAIL,
    reasons: ['G1: n1 sent id 0'],
    violations: [
      {
        requirement: 'G1',
        statement: 'ids start at 1',
        node: 'n1',
        time: toDuration(1_500),
        description: 'sent id 0',
        count: 2,
        evidence: [{ time: toDuration(1_400), sender: 'n1', receiver: 'n2', summary: 'Rumor', payloadHex: '1200' }],
        outputLines: [{ time: toDuration(1_490), text: 'MONGERING with 127.0.0.1:5000' }],
      },
    ],
    checkCounts: { G1: 3n },
    machineProblems: [],
  });
});

const FREE_PORT = parseMetricsAddress('0', '--metrics');

async function startObserved() {
  const server = await startTestServer({ metrics: FREE_PORT });
  const scrape = async (): Promise<ReadonlyMap<string, ParsedMetric>> =>
    readExposition(await (await fetch(server.metricsUrl as string)).text());
  return { ...server, scrape };
}

const EMULATED = { engine: 'emulated' };

test('server metrics aggregate all networks, including deleted ones', { tags: ['slow'] }, async () => {
  const { networks, node, scrape } = await startObserved();
  await networks.createNetwork(networkRequest('ring', 5, { name: 'first' }));
  await node('n1').sendMessage({ text: 'hello' });
  await networks.advance({ duration: toDuration(5_000) });
  const running = await scrape();
  expect(valueOf(running, 'peerster_networks', EMULATED)).toBe(1);
  expect(valueOf(running, 'peerster_network_nodes', { ...EMULATED, state: 'up' })).toBe(5);
  expect(valueOf(running, 'peerster_network_links', EMULATED)).toBe(5);
  expect(valueOf(running, 'peerster_network_deliveries_total', EMULATED)).toBe(4);
  const datagrams = valueOf(running, 'peerster_network_datagrams_sent_total', EMULATED) as number;
  const seconds = valueOf(running, 'peerster_network_time_seconds_total', EMULATED) as number;
  expect([datagrams > 10, seconds >= 5]).toEqual([true, true]);

  await networks.deleteNetwork({ network: 'first' });
  await networks.createNetwork(networkRequest('line', 2, { name: 'second' }));
  await networks.advance({ duration: toDuration(5_000) });
  const later = await scrape();
  expect(valueOf(later, 'peerster_network_nodes', { ...EMULATED, state: 'up' })).toBe(2);
  expect(valueOf(later, 'peerster_network_time_seconds_total', EMULATED)).toBeGreaterThanOrEqual(seconds + 5);
  expect(valueOf(later, 'peerster_network_datagrams_sent_total', EMULATED)).toBeGreaterThan(datagrams);
  expect(valueOf(later, 'grpc_server_handled_total', { grpc_method: 'CreateNetwork', grpc_code: 'OK' })).toBe(2);
  expect(valueOf(later, 'grpc_server_handled_total', { grpc_method: 'SendMessage', grpc_code: 'OK' })).toBe(1);
});

test("counter metrics do not decrease when a network's warm-up period ends", async () => {
  const { networks, scrape } = await startObserved();
  await networks.createNetwork({ shape: { $case: 'networkFile', value: 'nodes: 3\ntopology: line\nwarmUp: 1 s\n' } });
  const counts: number[] = [];
  for (const ms of [900, 101]) {
    await networks.advance({ duration: toDuration(ms) });
    counts.push(valueOf(await scrape(), 'peerster_network_datagrams_sent_total', EMULATED) as number);
  }
  expect(counts[0]).toBeGreaterThan(0);
  expect(counts[1]).toBeGreaterThanOrEqual(counts[0] as number);
});

test('the number of metric time series does not grow with the number of networks or nodes', async () => {
  const { networks, scrape } = await startObserved();
  await networks.createNetwork(networkRequest('ring', 3));
  await networks.deleteNetwork({ network: 'net1' });
  const before = countSeries(await scrape());
  for (let at = 0; at < 5; at++) await networks.createNetwork(networkRequest('ring', 20));
  expect(countSeries(await scrape())).toBe(before);
});

test('a network server passes its liveness and readiness checks immediately after it starts', async () => {
  const server = await serveNetworks({ host: '127.0.0.1', port: 0, insecure: false, metrics: FREE_PORT });
  const ask = async (path: string): Promise<number> => (await fetch(new URL(path, server.metricsUrl))).status;
  expect([await ask('/livez'), await ask('/readyz')]).toEqual([200, 200]);
  await server.close();
  await expect(ask('/livez')).rejects.toThrow('fetch failed');
});
