import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { describe, expect, onTestFinished, test } from 'vitest';
import { parseMetricsAddress } from '../../../src/api/metrics/metrics-server.js';
import {
  createNodeHealthChecks,
  type NodeMetricsServer,
  serveNodeMetrics,
} from '../../../src/api/metrics/serve-node-metrics.js';
import { rumor } from '../../../src/core/protocol/packet.js';
import type { DiskWithSyncHook, NodeControl, StorageControl } from '../../../src/node/control/node-control.js';
import type { UdpNodeOptions } from '../../../src/node/udp/open-udp-node.js';
import type { UdpNode } from '../../../src/node/udp/udp-node.js';
import { encode } from '../../../src/wire/codec.js';
import { ROOT } from '../../architecture/sources.js';
import { captureAsyncError } from '../../support/capture-error.js';
import { countSeries, type ParsedMetric, readExposition, valueOf } from '../../support/exposition.js';
import { startUdpNode } from '../embedded-node/test-nodes.js';
import { FakeControl } from '../fake-control.js';
import { callError, startTestServer, stepReader } from '../test-server.js';

const FREE_PORT = parseMetricsAddress('0', '--metrics');

interface ObservedNode<Control> {
  readonly node: Control;
  readonly server: NodeMetricsServer;
  readonly scrape: () => Promise<ReadonlyMap<string, ParsedMetric>>;
  /** Sends a GET request to the metrics server, and returns the status and the body. */
  readonly probe: (path: string) => Promise<readonly [status: number, text: string]>;
}

async function start(name: string, options: Partial<UdpNodeOptions> = {}): Promise<ObservedNode<UdpNode>> {
  return observe(await startUdpNode(name, options));
}

async function observe<Control extends NodeControl>(node: Control): Promise<ObservedNode<Control>> {
  const server = await serveNodeMetrics(node, FREE_PORT);
  onTestFinished(() => server.close());
  const ask = async (path: string): Promise<readonly [number, string]> => {
    const response = await fetch(new URL(path, server.url));
    return [response.status, await response.text()];
  };
  return { node, server, probe: ask, scrape: async () => readExposition((await ask('/metrics'))[1]) };
}

/** Creates a fake node whose log disk is controlled by the test. */
function controlWithDisk(logDisk: DiskWithSyncHook): NodeControl {
  return Object.assign(new FakeControl(), {
    logDisk,
    storage: { bytes: 4_096, damagedRecords: { found: 2, unrepaired: 1 } } as StorageControl,
  });
}

describe('node metrics', () => {
  test('the metrics report accepted messages, traffic, peers and routes', async () => {
    const ann = await start('ann');
    const bob = await start('bob', { peers: [ann.node.info.gossipAddress] });
    await bob.node.ready();
    for (const text of ['one', 'two', 'three']) bob.node.command((node) => node.publish(text));
    await expect.poll(() => ann.node.query((node) => node.nextId(node.latestOriginOf('bob')))).toBe(4);
    const [there, here] = [await ann.scrape(), await bob.scrape()];
    expect(valueOf(here, 'peerster_messages_accepted_total', { kind: 'rumor', source: 'client' })).toBe(3);
    expect(valueOf(there, 'peerster_messages_accepted_total', { kind: 'rumor', source: 'peer' })).toBe(3);
    expect(valueOf(there, 'peerster_messages_accepted_total', { kind: 'private', source: 'peer' })).toBe(0);
    expect(valueOf(there, 'peerster_rumors_received_total')).toBeGreaterThanOrEqual(3);
    expect(valueOf(there, 'peerster_version_vector_rumors')).toBe(3);
    expect(valueOf(there, 'peerster_log_next_offset')).toBe(4);
    expect(valueOf(there, 'peerster_log_oldest_offset')).toBe(1);
    expect(valueOf(there, 'peerster_log_memory_bytes')).toBe('onetwothree'.length);
    expect(valueOf(there, 'peerster_routes')).toBe(1);
    expect(valueOf(there, 'peerster_peers', { kind: 'discovered', state: 'reachable' })).toBe(1);
    expect(valueOf(here, 'peerster_peers', { kind: 'configured', state: 'reachable' })).toBe(1);
    const { packetsOut, bytesOut } = ann.node.counters.byKind.status;
    expect(valueOf(await ann.scrape(), 'peerster_datagrams_sent_total', { kind: 'status' })).toBeGreaterThanOrEqual(
      packetsOut,
    );
    expect(valueOf(await ann.scrape(), 'peerster_sent_bytes_total', { kind: 'status' })).toBeGreaterThanOrEqual(
      bytesOut,
    );
    expect((valueOf(there, 'peerster_last_receive_timestamp_seconds') ?? 0) * 1_000).toBeGreaterThan(
      ann.node.info.startTime,
    );
    expect(valueOf(there, 'peerster_node_info', { name: 'ann', incarnation: ann.node.info.incarnation })).toBe(1);
    expect(valueOf(there, 'nodejs_heap_size_used_bytes')).toBeGreaterThan(1e6);
    ann.node.info.incarnation = 'renewed';
    expect(valueOf(await ann.scrape(), 'peerster_node_info', { name: 'ann', incarnation: 'renewed' })).toBe(1);
  });

  test('the metrics contain no message text, and forged origins or peers do not create new time series', async () => {
    const { node, probe, scrape } = await start('ann', { course: true });
    const before = countSeries(await scrape());
    const attackers = await Promise.all(Array.from({ length: 20 }, () => openSocket()));
    const port = Number(node.info.gossipAddress.split(':')[1]);
    for (const [at, socket] of attackers.entries())
      for (let origin = 0; origin < 10; origin++)
        socket.send(encode(rumor(`origin-${at}-${origin}`, 1, 'a secret'), 'course'), port, '127.0.0.1');
    await expect.poll(() => node.query(({ log }) => log.end)).toBeGreaterThan(100);
    const metrics = await scrape();
    expect(valueOf(metrics, 'peerster_origins')).toBeGreaterThan(100);
    expect(countSeries(metrics)).toBe(before);
    expect((await probe('/metrics'))[1]).not.toMatch(/secret|origin-/);
  });

  test('the metrics count retransmissions to an unresponsive peer', async () => {
    const silent = await openSocket();
    const { node, scrape } = await start('ann', {
      course: true,
      peers: [`127.0.0.1:${silent.address().port}`],
      settings: { idRecoveryTimeout: 0, ackTimeout: 60_000, minRetransmitTimeout: 5, initialRetransmitTimeout: 5 },
    });
    for (let i = 0; i < 8; i++) node.command((core) => core.publish(`text ${i}`));
    await expect.poll(async () => valueOf(await scrape(), 'peerster_retransmissions_total')).toBeGreaterThan(0);
  });

  test('the metrics report the size of the log on disk and the duration of syncs', async () => {
    const logDisk: DiskWithSyncHook = { onSync() {} };
    const { scrape } = await observe(controlWithDisk(logDisk));
    for (const ms of [0.2, 3, 700]) logDisk.onSync(ms);
    const metrics = await scrape();
    expect(valueOf(metrics, 'peerster_log_disk_bytes')).toBe(4_096);
    expect(valueOf(metrics, 'peerster_log_sync_duration_seconds_count')).toBe(3);
    expect(valueOf(metrics, 'peerster_log_sync_duration_seconds_sum')).toBeCloseTo(0.7032);
    expect(valueOf(metrics, 'peerster_log_sync_duration_seconds_bucket', { le: '0.005' })).toBe(2);
  });

  test('the metrics count API calls by method and status', async () => {
    const { node, server, scrape } = await start('ann');
    const { client, server: api } = await startTestServer(node, { calls: server.calls });
    await client.sendMessage({ text: 'hello' });
    await callError(client.sendMessage({ text: '' }));
    const watch = stepReader(client.watchRumors({}));
    await watch.next();
    const labels = { grpc_service: 'peerster.v1.NodeService', grpc_method: 'SendMessage' };
    const metrics = await scrape();
    expect(api.methods.length).toBeGreaterThan(1);
    expect(valueOf(metrics, 'grpc_server_handled_total', { ...labels, grpc_code: 'OK' })).toBe(1);
    expect(valueOf(metrics, 'grpc_server_handled_total', { ...labels, grpc_code: 'INVALID_ARGUMENT' })).toBe(1);
    expect(valueOf(metrics, 'grpc_server_handling_seconds_count', labels)).toBe(2);
    const watched = { grpc_method: 'WatchRumors', grpc_type: 'server_stream' };
    expect(valueOf(metrics, 'grpc_server_started_total', watched)).toBe(1);
    expect(valueOf(metrics, 'grpc_server_handled_total', watched)).toBe(0); // The stream is still open.
    expect(valueOf(metrics, 'grpc_server_started_total', { grpc_method: 'Shutdown' })).toBe(0);
    node.close();
    await callError(watch.next());
    expect(valueOf(await scrape(), 'grpc_server_handled_total', { ...watched, grpc_code: 'UNAVAILABLE' })).toBe(1);
  });

  test('the node exports every metric that the example dashboard and alerts use', async () => {
    const { scrape } = await observe(controlWithDisk({ onSync() {} }));
    const known = new Set(['up', ...(await scrape()).keys()]);
    for (const file of ['dashboard.json', 'alerts.yml']) {
      const text = readFileSync(`${ROOT}examples/monitoring/${file}`, 'utf8');
      const asked = [...text.matchAll(/\b(?:peerster|grpc_server|process|nodejs)_\w+(?=[[{) ]|\\")/g)].map(([name]) =>
        name.replace(/_bucket$/, ''),
      );
      expect(asked.length).toBeGreaterThan(8);
      expect(asked.filter((name) => !known.has(name))).toEqual([]);
    }
  });
});

describe('health probes', () => {
  test('a node is live immediately and becomes ready once it can assign rumor IDs', async () => {
    const silent = await openSocket();
    const settings = { idRecoveryTimeout: 60_000 };
    const { node, probe, scrape } = await start('ann', {
      course: true,
      peers: [`127.0.0.1:${silent.address().port}`],
      settings,
    });
    expect(await probe('/livez')).toEqual([200, 'ok\n']);
    expect(await probe('/readyz')).toEqual([503, expect.stringContaining('cannot publish until a peer reports')]);
    expect(valueOf(await scrape(), 'peerster_ready')).toBe(0);
    // Bob immediately sends a Status, which shows that ann has not used any IDs.
    await start('bob', { course: true, peers: [node.info.gossipAddress] });
    await node.ready();
    expect(await probe('/readyz')).toEqual([200, 'ok\n']);
    expect(valueOf(await scrape(), 'peerster_ready')).toBe(1);
  });

  test('the liveness probe fails if timers are long overdue, unless the node was paused deliberately', async () => {
    const { node } = await start('ann');
    node.pause();
    const inAMinute = Object.assign(Object.create(node) as NodeControl, {
      clock: { now: () => node.clock.now() + 60_000 },
    });
    expect(await createNodeHealthChecks(node).livenessProblem()).toBeUndefined();
    expect(await createNodeHealthChecks(inAMinute).livenessProblem()).toMatch(/^the node has been stalled for \d\d s$/);
    expect(await createNodeHealthChecks(inAMinute, () => true).livenessProblem()).toBeUndefined();
  });

  test('health probes succeed while another client keeps many connections open', async () => {
    const { server, probe } = await start('ann');
    const open = Array.from({ length: 100 }, () =>
      connect(Number(new URL(server.url).port), '127.0.0.1').on('error', () => {}),
    );
    await Promise.all(open.map((socket) => once(socket, 'connect')));
    expect(await probe('/livez')).toEqual([200, 'ok\n']);
    for (const socket of open) socket.destroy();
  });

  test('the health probes report a node that is shutting down as live but not ready', async () => {
    const { node, probe } = await start('ann');
    node.close();
    expect(await probe('/readyz')).toEqual([503, 'the node is closing\n']);
    expect(await probe('/livez')).toEqual([200, 'ok\n']);
  });

  test('the metrics server rejects unknown paths and POST requests', async () => {
    const { server, probe } = await start('ann');
    expect(await probe('/')).toEqual([404, 'not found; valid paths: /metrics, /livez, /readyz\n']);
    expect((await fetch(server.url, { method: 'POST' })).status).toBe(405);
    expect((await fetch(server.url)).headers.get('content-type')).toBe('text/plain; version=0.0.4; charset=utf-8');
  });
});

describe('metrics address', () => {
  test('the metrics server binds to the loopback address if only a port is given', () => {
    expect(parseMetricsAddress('9100', '--metrics')).toEqual({ host: '127.0.0.1', port: 9_100, flag: '--metrics' });
    expect(parseMetricsAddress('0.0.0.0:9100', '--metrics')).toMatchObject({ host: '0.0.0.0', port: 9_100 });
    expect(() => parseMetricsAddress(':9100', '--metrics')).toThrow(
      'use 127.0.0.1:9100, or 0.0.0.0:9100 for all interfaces',
    );
  });

  test('serveNodeMetrics fails with a clear error if the port is in use', async () => {
    const { node, server } = await start('ann');
    const { port } = new URL(server.url);
    expect(await captureAsyncError(serveNodeMetrics(node, parseMetricsAddress(port, '--metrics')))).toMatchObject({
      code: 'INVALID_ADDRESS',
      message: `cannot serve metrics on 127.0.0.1:${port}: the port is in use; choose a different port with --metrics (0 selects a free port)`,
    });
  });
});

async function openSocket(): Promise<ReturnType<typeof createSocket>> {
  const socket = createSocket('udp4');
  await new Promise<void>((resolve) => socket.bind(0, '127.0.0.1', resolve));
  onTestFinished(() => void socket.close());
  return socket;
}
