// Tests the network server's memory budget against a small simulated heap.

import { describe, expect, onTestFinished, test } from 'vitest';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { createCallContext } from '../../../src/api/call-context.js';
import { createServiceClient, type RpcMethod } from '../../../src/api/rpc-method.js';
import { type NodeServiceClient, NodeServiceDefinition } from '../../../src/gen/peerster/v1/node.js';
import { type NetworkServiceClient, NetworkServiceDefinition } from '../../../src/gen/peerster/v1alpha/network.js';
import { LimitMonitor } from '../../../src/node/limit-monitor.js';
import { type Heap, MemoryBudget } from '../../../src/testbed/server/memory/memory-budget.js';
import { NetworkRegistry } from '../../../src/testbed/server/network-registry.js';
import { createInProcessApi } from '../../../src/testbed/server/network-service.js';
import { networkRequest } from './test-server.js';

const MIB = 2 ** 20;
const RESOURCE_EXHAUSTED = 8;

class FakeHeap implements Heap {
  readonly limitBytes = 20 * MIB;
  live = 0;
  garbage = 0;

  usedBytes(): number {
    return this.live + this.garbage;
  }

  collect(type: 'minor' | 'major'): void {
    if (type === 'major') this.garbage = 0;
  }
}

function startServer() {
  const heap = new FakeHeap();
  const log: string[] = [];
  const budget = new MemoryBudget(heap, new LimitMonitor((_, line) => log.push(line)), (line) => void log.push(line));
  const registry = new NetworkRegistry(undefined, undefined, undefined, budget);
  onTestFinished(() => registry.close());
  const api = createInProcessApi(registry);
  const connect = (service: Parameters<typeof createServiceClient>[0], headers: [string, string][]) =>
    createServiceClient(service, (path, requests) =>
      (api.get(path) as RpcMethod).call(requests, createCallContext({ headers, signal: new AbortController().signal })),
    );
  const networks = connect(NetworkServiceDefinition, []) as NetworkServiceClient;
  const node = (name: string) => connect(NodeServiceDefinition, [['peerster-node', name]]) as NodeServiceClient;
  return { heap, log, budget, registry, networks, node };
}

function exhausted(text: string) {
  return { code: RESOURCE_EXHAUSTED, details: expect.stringContaining(text) as string };
}

function fileRequest(value: string) {
  return { shape: { $case: 'networkFile', value } } as const;
}

const ALIASED_RESTARTS = `- &a { at: 1 s, crash: "*" }\n- &b { at: 1 s, restart: "*" }\n${'- *a\n- *b\n'.repeat(500)}`;

describe('admission control', () => {
  test.each([
    ['nodes', networkRequest('complete', 9_000_000), '9,000,000 nodes'],
    ['links', networkRequest('erdos:900', 1_000), '450,000 links'],
    ['links in a file', fileRequest('nodes: 1000\ntopology: regular:900'), '450,000 links'],
    [
      'messages',
      fileRequest('nodes: 3\ntopology: ring\nworkload: { every: 1 s, messages: 9000, size: 8000 }'),
      '9,000 messages',
    ],
    [
      'churn events',
      fileRequest('nodes: 3\ntopology: ring\nchurn: { sessions: { uptime: 1 ms, downtime: 1 ms }, until: 10 s }'),
      'scheduled actions',
    ],
    ['pattern matches', fileRequest(`nodes: 1000\ntopology: ring\ntimeline:\n${ALIASED_RESTARTS}`), 'selected nodes'],
  ])('refuses a network with too many %s and releases its reservation', async (_, request, largest) => {
    const { networks, budget, log } = startServer();
    await expect(networks.createNetwork(request)).rejects.toMatchObject(exhausted(largest));
    expect(log).toEqual([expect.stringContaining('NODE_OPTIONS=--max-old-space-size=')]);
    expect(budget.counts).toEqual({ refused: 1, stopped: 0 });
    expect(budget.reservedBytes).toBe(0);
  });

  test('logs repeated refusals once but counts each refusal', async () => {
    const { networks, budget, log } = startServer();
    for (let count = 0; count < 3; count++)
      await expect(networks.createNetwork(networkRequest('ring', 100_000))).rejects.toThrow('memory budget');
    expect([log.length, budget.counts.refused]).toEqual([1, 3]);
  });

  test('shares the budget between networks until one is deleted', { tags: ['slow'] }, async () => {
    const { networks } = startServer();
    const create = (name: string) => networks.createNetwork(networkRequest('ring', 1_800, { name }));
    await create('a');
    await expect(create('b')).rejects.toMatchObject(exhausted('1,800 nodes'));
    await networks.deleteNetwork({ network: 'a' });
    await create('b');
  });

  test('counts live objects against the budget, but not garbage', async () => {
    const { networks, heap } = startServer();
    heap.garbage = 14 * MIB;
    await networks.createNetwork(networkRequest('ring', 3));
    heap.live = 14 * MIB;
    await expect(networks.createNetwork(networkRequest('ring', 3))).rejects.toMatchObject(exhausted('only 0 bytes'));
  });

  test('refuses oversized additions and leaves the network unchanged', async () => {
    const { networks, node } = startServer();
    await networks.createNetwork(networkRequest('ring', 1_000));
    const nodes = Array.from({ length: 5_000 }, () => ({}));
    await expect(networks.addNodes({ nodes })).rejects.toMatchObject(exhausted('5,000 nodes'));
    const entry = { at: toDuration(1), action: { $case: 'pause' as const, value: { names: ['n1..n999'] } } };
    const entries = Array.from({ length: 1_000 }, () => entry);
    await expect(networks.runTimeline({ entries })).rejects.toMatchObject(exhausted('selected nodes'));
    const watch = node('*').watchRumors({})[Symbol.asyncIterator]();
    await expect(watch.next()).rejects.toMatchObject(exhausted('a watch of 1,000 nodes'));
    expect((await networks.listNodes({ pageSize: 1_000 })).nextPageToken).toBe('');
  });
});

describe('heap measurement', () => {
  test('stops the network that grew, even if another network crosses the threshold', () => {
    const heap = new FakeHeap();
    const budget = new MemoryBudget(heap);
    const [idle, small, growing] = [budget.open('idle'), budget.open('small'), budget.open('growing')];
    for (const [account, live] of [
      [idle, 7],
      [growing, 14.5],
      [small, 16],
      [small, 17],
    ] as const) {
      heap.live = live * MIB;
      account.measure();
    }
    expect([idle, small, growing].map(({ stopped }) => stopped.aborted)).toEqual([false, false, true]);
  });

  test('interrupts a burst, reports why the network stopped, and keeps other networks', {
    tags: ['slow'],
  }, async () => {
    const { networks, heap, registry, budget } = startServer();
    await networks.createNetwork(networkRequest('ring', 3, { name: 'other' }));
    const file = 'nodes: 1\ntopology: line\nworkload: { burst: { messages: 20000, every: 1 s }, messages: 20000 }';
    await networks.createNetwork({ name: 'big', ...fileRequest(file) });
    // Each message takes far more memory than its estimate.
    registry.find('big').engine.observe({ onAccepted: () => void (heap.live += 10_000) });
    const stopped = exhausted('network "big" was stopped');
    await expect(networks.advance({ network: 'big', duration: toDuration(5_000) })).rejects.toMatchObject(stopped);
    expect(heap.live).toBeLessThan(heap.limitBytes);
    await expect(networks.getNetwork({ network: 'big' })).rejects.toMatchObject(stopped);
    await networks.advance({ network: 'other', duration: toDuration(1_000) });
    await networks.deleteNetwork({ network: 'big' });
    expect(budget.counts).toEqual({ refused: 0, stopped: 1 });
  });
});
