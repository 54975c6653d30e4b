// Tests MoveNode: placement, travel, its combination with other commands, and replays.

import { describe, expect, onTestFailed, test } from 'vitest';
import { fromDuration, toDuration } from '../../../clients/typescript/src/durations.js';
import { faults, Network, type NetworkOptions } from '../../../clients/typescript/src/index.js';
import { toCreateRequest } from '../../../clients/typescript/src/network-options.js';
import { Random } from '../../../src/core/protocol/random.js';
import { NetworkEventKind } from '../../../src/gen/peerster/v1alpha/network.js';
import { connectInProcess } from '../../../src/testbed/server/in-process-connection.js';
import { replayHint, seeds } from '../../support/seeds.js';
import { startTestServer } from './test-server.js';

/** Creates a network with a range of 100, and places its first nodes on the x axis. */
async function start(xs: number[], options: NetworkOptions = {}) {
  const request = toCreateRequest({ nodes: xs.length, radioRange: 100, seed: 1, ...options });
  const network = await (options.engine === undefined
    ? Network.create(connectInProcess(), { ...request, digest: true })
    : Network.open((await startTestServer()).address, '', { nodes: xs.length, radioRange: 100, ...options }));
  for (const [at, x] of xs.entries()) await network.move(`n${at + 1}`, x, 0);
  return network;
}

const linksOf = async (network: Network) => (await network.info()).links.map(({ a, b }) => `${a}-${b}`);
const positionsOf = async (network: Network) => (await network.info()).nodes.map(({ position }) => position);

describe('MoveNode', () => {
  test.for(['emulated', 'local'] as const)(
    'a ferry carries a message between two islands on the %s engine',
    { tags: ['slow'] },
    async (engine) => {
      await using network = await start([0, 50, 500], { engine });
      const sent = await network.node('n1').send('hello');
      await network.node('n2').awaitMessage(sent);
      expect(await linksOf(network)).toEqual(['n1-n2']);
      expect(await network.advance(await network.move('n2', 400, 0, { speed: 1_000 }))).toBeGreaterThanOrEqual(350);
      expect(await linksOf(network)).toEqual(['n2-n3']);
      await network.node('n3').awaitMessage(sent);
      expect((await network.info()).network?.failure).toBe('');
    },
  );

  test('links only placed nodes, up to exactly the range, and reports the positions', async () => {
    await using network = await start([-100, 0, 100.001], { nodes: 4 });
    expect(await linksOf(network)).toEqual(['n1-n2']);
    expect(await positionsOf(network)).toEqual([{ x: -100, y: 0 }, { x: 0, y: 0 }, { x: 100.001, y: 0 }, undefined]);
    expect((await network.info()).network?.radioRange).toBe(100);
  });

  test('a new move starts from the current position, and placing a node ends its journey', async () => {
    await using network = await start([0]);
    expect(await network.move('n1', 1_000, 0, { speed: 100 })).toBe(10_000);
    await network.advance(3_050);
    expect(await positionsOf(network)).toEqual([{ x: 305, y: 0 }]);
    expect(await network.move('n1', 305, 400, { speed: 50 })).toBe(8_000);
    expect(await network.move('n1', 305, 0, { speed: 50 })).toBe(0);
    await network.move('n1', 0, 0, { speed: 50 });
    expect(await network.move('n1', 7, 7)).toBe(0);
    await network.advance(20_000);
    expect(await positionsOf(network)).toEqual([{ x: 7, y: 7 }]);
  });

  test('a convoy keeps its link, even if one node changes its destination between two steps', async () => {
    await using network = await start([0, 99]);
    await network.move('n1', 5_000, 0, { speed: 500 });
    await network.move('n2', 5_099, 0, { speed: 500 });
    await network.advance(1_050);
    await network.move('n2', 9_000, 0, { speed: 500 });
    await network.advance(5_000);
    const { actions } = JSON.parse((await network.rpc.getReport({})).json);
    expect(actions).toHaveLength(1);
  });

  test('a node travels while it is down, and a new node can be placed while a traveling node is removed', async () => {
    await using network = await start([0, 50, 500]);
    const sent = await network.node('n3').send('hello');
    await network.kill('n2');
    await network.move('n1', 500, 0, { speed: 100 });
    await network.advance(1_000);
    await network.remove('n1');
    await network.move(await network.addNode('late'), 550, 0);
    await network.advance(await network.move('n2', 420, 0, { speed: 70 }));
    await network.restart('n2');
    await network.node('n2').awaitMessage(sent);
    expect(await linksOf(network)).toEqual(['n2-n3', 'n3-late']);
    expect((await network.info()).network?.failure).toBe('');
    await expect(network.move('n1', 0, 0)).rejects.toThrow('n1 has been removed');
  });

  test('link and unlink keep their effect until the nodes cross the range', async () => {
    await using network = await start([0, 50, 500]);
    await network.unlink('n1', 'n2');
    await network.link('n1', 'n3');
    await network.advance(await network.move('n1', 10, 0, { speed: 10 }));
    expect(await linksOf(network)).toEqual(['n1-n3']);
    await network.move('n1', 450, 0);
    await network.move('n1', 0, 0);
    expect(await linksOf(network)).toEqual(['n1-n2']);
    expect((await network.info()).network?.failure).toBe('');
  });

  test('the links of a topology remain until both of their nodes are placed', async () => {
    await using network = await start([0, 50, 500], { topology: 'line', nodes: 4 });
    expect(await linksOf(network)).toEqual(['n1-n2', 'n3-n4']);
  });

  test('a fault applies to links that appear later, and causes no warning', async () => {
    await using network = await start([0, 500]);
    const { ids, notes } = await network.rpc.addFaults({ faults: [faults.partition('n1')] });
    expect(notes).toEqual([]);
    await network.node('n1').send('hello');
    await network.move('n2', 0, 0);
    await expect(network.awaitConverged({ timeout: 2_000 })).rejects.toThrow(`fault ${ids[0]}`);
    await network.heal();
    await network.awaitConverged();
  });

  test('a wait lets nodes travel, ends before their arrival, and names them if it times out', async () => {
    await using network = await start([0, 1_000], { nodes: 3 });
    const sent = await network.node('n1').send('hello');
    await network.move('n1', 5_000, 0, { speed: 50 });
    await expect(network.node('n2').awaitMessage(sent)).rejects.toThrow(
      '(still traveling: n1, for another 90.000 s; not placed yet, and therefore without links: n3)',
    );
    await expect(network.awaitConverged({ timeout: 1_000 })).rejects.toThrow('still traveling: n1');
    await network.remove('n3');
    await network.awaitConverged();
    expect((await positionsOf(network))[0]?.x).toBeLessThan(1_100);
  });

  test.each([
    ['invalid position (NaN, 0)', Number.NaN, 0],
    ['invalid position (-Infinity, 0)', -Infinity, 0],
    ['invalid speed -1', 1, -1],
    ['invalid speed NaN', 1, Number.NaN],
    ['invalid speed Infinity', 1, Infinity],
    ['more than 100 years', 1, 1e-300],
    ['invalid x null', null as never, 0],
  ])('refuses a move with "%s", and the journey continues', async (message, x, speed) => {
    await using network = await start([0]);
    const travelMs = await network.move('n1', 30, 40, { speed: 7 });
    await expect(network.move('n1', x, 0, { speed })).rejects.toThrow(message);
    await network.advance(travelMs);
    expect(await positionsOf(network)).toEqual([{ x: 30, y: 40 }]);
  });

  test('refuses to move a node without a position or without a radio range', async () => {
    await using network = await start([], { nodes: 1 });
    await expect(network.move('n1', 0, 0, { speed: 1 })).rejects.toThrow('n1 has no position to start from');
    await expect(start([0], { radioRange: undefined })).rejects.toThrow('create the network with radio_range');
  });

  test('CreateNetwork refuses an invalid radio range, and one with seed nodes or a file', async () => {
    for (const radioRange of [0, -1, Number.NaN, Infinity])
      await expect(start([0], { radioRange })).rejects.toThrow(`invalid radio range ${radioRange}`);
    await expect(start([0], { join: 'n1' })).rejects.toThrow('cannot be combined with "join"');
    const shape = { $case: 'networkFile', value: 'nodes: 3\ntopology: ring' } as const;
    await expect(Network.create(connectInProcess(), { shape, radioRange: 1 })).rejects.toThrow('a network file');
  });

  test.each(seeds(4))(
    'random moves keep the links within range, and can be replayed (seed %i)',
    { tags: ['slow'] },
    async (seed) => {
      onTestFailed(() => console.error(replayHint(seed)));
      const random = new Random(seed);
      const coordinate = () => 500 * random.fraction() - 250;
      await using network = await start(Array.from({ length: 10 }, coordinate), { seed, membership: seed % 2 === 0 });
      await network.injectRandomFaults(5_000);
      for (let count = 0; count < 60; count++) {
        const name = `n${1 + random.below(10)}`;
        await network.move(name, coordinate(), coordinate(), { speed: 150 * random.below(4) });
        await network.advance(random.below(3) * 50);
      }
      await network.advance(6_000);
      await network.node('n1').send('hello');
      await network.advance(100);
      const points = (await positionsOf(network)).map((each) => each ?? { x: Number.NaN, y: 0 });
      const near = points.flatMap((a, i) =>
        points.flatMap((b, j) => (i < j && Math.hypot(a.x - b.x, a.y - b.y) <= 100 ? `n${i + 1}-n${j + 1}` : [])),
      );
      expect(await linksOf(network)).toEqual(near);
      const { replay, omitted } = await network.rpc.getReplay({});
      await using again = await Network.create(connectInProcess(), replay?.network ?? {});
      await again.rpc.runTimeline({ entries: replay?.actions ?? [], deferValidation: true });
      await again.rpc.advance({ duration: replay?.endTime ?? toDuration(0) });
      expect([omitted, (await again.rpc.getReport({})).digest]).toEqual([[], replay?.digest]);
      expect(await positionsOf(again)).toEqual(points);
    },
  );

  test('a replay records moves instead of the link changes that they cause', async () => {
    await using network = await start(Array(5).fill(0));
    await network.move('n1', 500, 0);
    const { replay } = await network.rpc.getReplay({});
    const commands = replay?.actions.map(({ action }) => action?.$case).filter((kind) => kind !== 'settle');
    expect(commands).toEqual(Array(6).fill('move'));
  });

  test('a move in a timeline requires a replay, and an invalid move in a replay is a failure', async () => {
    await using network = await start([0]);
    const entries = [{ action: { $case: 'move', value: { node: 'n7', x: 0, y: 0, speed: 0 } } } as const];
    await expect(network.rpc.runTimeline({ entries })).rejects.toThrow('allowed only in the replay');
    await network.rpc.runTimeline({ entries, deferValidation: true });
    expect((await network.info()).network?.failure).toContain('n7');
  });
});

describe('the positions of a network with mobility', () => {
  const FILE = `
nodes: [a, b]
warmUp: 1 s
mobility: { range: 100, until: 8 s, move: { paths: [{ node: a, waypoints: [[0, 0, 0], [10 s, 100, 0]] }] } }`;

  test('a node follows its path from the end of the warm-up until the movement ends', async () => {
    const shape = { $case: 'networkFile', value: FILE } as const;
    await using network = await Network.create(connectInProcess(), { shape });
    const seen = [];
    for (const ms of [500, 2_500, 20_000]) {
      await network.advance(ms);
      seen.push(await positionsOf(network));
    }
    expect(seen).toEqual([0, 20, 80].map((x) => [{ x, y: 0 }, undefined]));
    await expect(network.move('a', 0, 0)).rejects.toThrow('follow a network file');

    const request = { fromBeginning: true, filter: { kinds: [NetworkEventKind.NETWORK_EVENT_KIND_MOVE] } };
    for await (const { event } of network.rpc.watchNetwork(request)) {
      if (event?.$case !== 'batch') continue;
      const legs = event.value.events.map(({ time, payload }) =>
        payload?.$case === 'move' ? [fromDuration(time), payload.value.start?.x, payload.value.end?.x] : [],
      );
      expect(legs).toEqual([
        [1_000, 0, 100],
        [6_000, 50, 100],
        [9_000, 80, 80],
      ]);
      break;
    }
  });

  test('a vehicle has a position only while floating car data lists it', async () => {
    const steps = ['', '<vehicle id="car" x="0" y="0"/>', '<vehicle id="car" x="10" y="0"/>', '', ''];
    const trace = steps.map((vehicles, time) => `<timestep time="${time}">${vehicles}</timestep>\n`).join('');
    const value = 'warmUp: 0\nend: 4 s\nmobility: { range: 100, move: { positions: fcd.xml } }';
    const files = { 'fcd.xml': Buffer.from(`<fcd-export>\n${trace}</fcd-export>`) };
    await using network = await Network.create(connectInProcess(), { shape: { $case: 'networkFile', value }, files });
    const seen = [];
    for (const ms of [500, 1_000, 2_000]) {
      await network.advance(ms);
      seen.push(...(await positionsOf(network)));
    }
    expect(seen).toEqual([undefined, { x: 5, y: 0 }, undefined]);

    const request = { fromBeginning: true, filter: { kinds: [NetworkEventKind.NETWORK_EVENT_KIND_MOVE] } };
    for await (const { event } of network.rpc.watchNetwork(request)) {
      if (event?.$case !== 'batch') continue;
      const ends = event.value.events.map(({ payload }) => payload?.$case === 'move' && payload.value.end?.x);
      expect([ends[0], ends.includes(10), ends.at(-1)]).toEqual([undefined, true, undefined]);
      break;
    }
  });
});
