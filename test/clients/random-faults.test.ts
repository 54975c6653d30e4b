// Tests the default jitter and random faults through the TypeScript client.

import { describe, expect, test } from 'vitest';
import {
  EventLoop,
  type FaultKindName,
  faults,
  Network,
  type NetworkOptions,
  NodeState,
} from '../../clients/typescript/src/index.js';
import { createEmbeddedNetwork } from '../../src/testbed/server/embedded-network.js';
import { startTestServer } from '../testbed/server/test-server.js';

const { NODE_STATE_UP: UP, NODE_STATE_DOWN: DOWN, NODE_STATE_PAUSED: PAUSED } = NodeState;

async function openOnServer(options: NetworkOptions): Promise<Network> {
  return Network.open((await startTestServer()).address, '', options);
}

async function statesOf(network: Network): Promise<NodeState[]> {
  return (await network.nodeStatuses()).map(({ state }) => state);
}

async function descriptionsOf(network: Network, list: 'baseline' | 'faults'): Promise<string[]> {
  return (await network.info())[list].map(({ description }) => description);
}

/** Starts random faults of one kind at n1, and returns when the first of them has stopped n1. */
async function awaitOutage(network: Network, kinds: FaultKindName): Promise<void> {
  await network.injectRandomFaults(10_000, { kinds, nodes: 'n1' });
  while ((await statesOf(network))[0] === UP) await network.advance(50);
}

describe('the default jitter', () => {
  test.each<[NetworkOptions, string[]]>([
    [{}, ['delay of 1-5 ms on all links']],
    [{ loss: 0.1 }, ['delay of 1-5 ms on all links', '10% packet loss on all links']],
    [{ delay: [10, 50] }, ['delay of 10-50 ms on all links']],
    [{ delay: 0 }, []],
    [{ engine: 'local' }, []],
  ])('the options %j give link settings that survive healing', async (options, expected) => {
    await using network = await openOnServer({ nodes: 2, ...options });
    await network.addFaults(faults.delay(7));
    await network.heal();
    expect(await descriptionsOf(network, 'baseline')).toEqual(expected);
  });

  test('different seeds deliver simultaneous messages in different orders', { tags: ['slow'] }, async () => {
    const winners = new Set<string>();
    for (let seed = 0; seed < 12; seed++) {
      await using network = await createEmbeddedNetwork({ topology: 'complete', nodes: 3, seed });
      for (const name of ['n1', 'n2']) await network.node(name).send('write');
      await network.awaitConverged();
      for await (const { origin } of network.node('n3').messages()) {
        winners.add(origin);
        break;
      }
    }
    expect(winners).toEqual(new Set(['n1', 'n2']));
  });
});

describe('injectRandomFaults', () => {
  test.each([1, 2, 3, 4])('overlapping calls undo exactly their own faults (seed %i)', async (seed) => {
    await using network = await createEmbeddedNetwork({ nodes: 5, seed });
    await network.injectRandomFaults(10_000);
    await network.injectRandomFaults(8_000, { kinds: ['crash', 'pause'] });
    const steps = [
      () => network.heal(),
      () => network.restart('n1..n2'),
      () => network.remove('n5'),
      () => network.kill('n4'),
      () => network.pause('n3'),
      () => network.addFaults(faults.loss(0.01)),
    ];
    for (const step of steps) {
      await network.advance(1_000);
      await step();
    }
    await network.advance(4_000);
    expect(await statesOf(network)).toEqual([UP, UP, PAUSED, DOWN]);
    expect(await descriptionsOf(network, 'faults')).toEqual(['1% packet loss on all links']);
    expect((await network.info()).network?.failure).toBe('');
  });

  test.each([
    ['kill', 'crash', DOWN],
    ['kill', 'pause', DOWN],
    ['pause', 'crash', PAUSED],
    ['pause', 'pause', PAUSED],
  ] as const)('%s takes a node over from a random %s', async (command, kind, state) => {
    await using network = await createEmbeddedNetwork({ nodes: 2, seed: 1 });
    await awaitOutage(network, kind);
    expect(await network[command]('n1')).toEqual(['n1']);
    await expect(network[command]('n1')).rejects.toMatchObject({ reason: 'INVALID_STATE' });
    await network.advance(10_000);
    expect(await statesOf(network)).toEqual([state, UP]);
  });

  test('the seed and the number of the call determine the schedule', async () => {
    const schedules = async (seed: number) => {
      await using network = await createEmbeddedNetwork({ nodes: 3, seed });
      const actions: string[] = [];
      for (let call = 0, seen = 0; call < 2; call++) {
        await network.injectRandomFaults(5_000, { kinds: 'loss' });
        await network.advance(5_000);
        const all = (await network.rpc.getReplay({})).replay?.actions ?? [];
        actions.push(
          all
            .slice(seen)
            .map(({ action }) => (action?.$case === 'fault' ? action.value.description : ''))
            .join(),
        );
        seen = all.length;
      }
      return actions;
    };
    const first = await schedules(1);
    expect(await schedules(1)).toEqual(first);
    expect(new Set([...first, ...(await schedules(2))]).size).toBe(4);
  });

  test.each([
    { engine: 'emulated', ms: 5_000 },
    { engine: 'local', ms: 300 },
  ] as const)('a handler can start crashes, after which applications restart ($engine)', async ({ engine, ms }) => {
    await using network = await openOnServer({ nodes: 2, seed: 1, engine });
    await using loop = new EventLoop(network);
    let starts = 0;
    const instances = await loop.start(() => ++starts);
    loop.callLater(0, () => network.injectRandomFaults(ms, { kinds: 'crash' }));
    await loop.runFor(ms);
    // Real nodes take time to restart.
    if (engine === 'local') await loop.runUntil(() => starts > 2 && instances.size === 2);
    expect(starts).toBeGreaterThan(2);
    expect(instances.size).toBe(2);
  });

  test('invalid arguments are rejected with advice', async () => {
    await using network = await createEmbeddedNetwork({ nodes: 2 });
    await expect(network.injectRandomFaults(0)).rejects.toThrow('must be at least 1 ms');
    await expect(network.injectRandomFaults(-1)).rejects.toThrow('duration');
    await expect(network.injectRandomFaults(1, { kinds: [] })).rejects.toThrow('the list of kinds is empty');
    await expect(network.injectRandomFaults(1, { kinds: 'fire' as never })).rejects.toThrow('must be one of partition');
    await expect(network.injectRandomFaults(1, { nodes: 'n7' })).rejects.toMatchObject({ reason: 'UNKNOWN_NODE' });
  });
});
