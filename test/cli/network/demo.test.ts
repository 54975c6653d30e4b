import { describe, expect, test } from 'vitest';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { Node } from '../../../clients/typescript/src/node.js';
import { programName } from '../../../src/cli/output/format-values.js';
import { formatCommandHints } from '../../../src/testbed/demo/command-hints.js';
import { describeDemoNetwork as describeNetwork } from '../../../src/testbed/demo/description.js';
import { watchDeliveries } from '../../../src/testbed/demo/run-demo.js';
import { formatNodeRanges, waitUntil } from '../../../src/testbed/demo/script.js';
import { DeliveryBoard } from '../../../src/testbed/report/terminal/board.js';
import { type Display, plainDisplay } from '../../../src/testbed/report/terminal/display.js';
import { startTestNetwork } from '../../testbed/server/test-server.js';

const createNodes = (count: number) =>
  Array.from({ length: count }, (_, node) => ({
    name: `n${node + 1}`,
    gossipAddress: '127.0.0.1:1',
    uiAddress: `127.0.0.1:${40_001 + node}`,
  }));

describe('plainDisplay', () => {
  function captureLines(
    act: (note: (node: number, origin: string) => void, display: Display, at: (ms: number) => void) => void,
  ): string[] {
    let [now, text] = [0, ''];
    const board = new DeliveryBoard(['n1', 'n2', 'n3', 'n4']);
    const display = plainDisplay(
      board,
      () => now,
      (more) => (text += more),
    );
    const note = (node: number, origin: string) => {
      const row = board.record(node, { origin, id: 1, text: 'hi' }, now);
      if (row !== undefined) display.onDelivery(node, row);
    };
    act(note, display, (ms) => (now = ms));
    return text.trimEnd().split('\n');
  }

  test('plainDisplay prints one line when a rumor is published and another when it reaches all nodes', () => {
    const lines = captureLines((note, display, at) => {
      display.explain('It begins.');
      for (const [node, ms] of [
        [0, 100],
        [1, 200],
        [2, 300],
        [3, 1_350],
      ] as const) {
        at(ms);
        note(node, 'n1');
      }
    });
    expect(lines).toEqual([
      '  0.00 s  -- It begins.',
      '  0.10 s  n1:1 "hi"',
      '  1.35 s  n1:1 reached all 4 nodes in 1.25 s',
    ]);
  });

  test('plainDisplay prints a line when a rumor reaches every node on its side of a partition', () => {
    const lines = captureLines((note, display) => {
      display.setPartition([0, 0, 1, 1]);
      note(0, 'n1');
      note(1, 'n1');
      display.setPartition(undefined);
      note(2, 'n1');
    });
    expect(lines).toEqual([
      '  0.00 s  n1:1 "hi"',
      '  0.00 s  n1:1 reached 2 of 4 nodes (every node on its side of the partition)',
    ]);
  });
});

describe('example commands after the demo', () => {
  test.each([2, 10, 300])(
    "the commands suggested after the demo use the nodes' addresses and fit in 80 columns with %i nodes",
    (count) => {
      const program = '/home/ann/projects/systems/peerster/dist/peerster.cjs';
      const lines = formatCommandHints(createNodes(count), '127.0.0.1:10100', program);
      expect(Math.max(...lines.map((line) => line.length))).toBeLessThanOrEqual(80);
      expect(lines.length).toBeLessThanOrEqual(15);
      expect(lines.join('\n')).toContain(`${program} \\\n     send --address 127.0.0.1:40001 "hello"`);
    },
  );

  test('the commands suggested after the demo use the network API address if the nodes have no API ports of their own', () => {
    const nodes = createNodes(3).map((node) => ({ ...node, uiAddress: undefined }));
    const text = formatCommandHints(nodes, '127.0.0.1:10100', 'peerster').join('\n');
    expect(text).toContain('peerster send --address 127.0.0.1:10100 --node n1 "hello"');
    expect(text).not.toContain('UIPorts');
  });

  test.each([
    ['/home/me/peerster/dist/peerster.cjs', '/home/me/peerster/dist/peerster.cjs'],
    ['/home/me/my work/peerster.cjs', "'/home/me/my work/peerster.cjs'"],
    ['/home/me/course/node_modules/.bin/peerster', '/home/me/course/node_modules/.bin/peerster'],
    ['/usr/bin/peerster', 'peerster'],
    [undefined, 'peerster'],
  ])('programName converts the program path %s to the command %s', (file, name) => {
    expect(programName(file)).toBe(name);
  });
});

test('watchDeliveries ignores private messages, which never reach all nodes', async () => {
  const { node, address } = await startTestNetwork('line', 2);
  await node('n2').sendMessage({ text: 'here I am' });
  await node('n1').awaitRumors({ versionVector: [{ origin: 'n2', lastId: 1 }], timeout: toDuration(20_000) });
  await node('n1').sendMessage({ text: 'for you alone', destination: 'n2' });
  await node('n1').sendMessage({ text: 'for all' });
  const nodes = Node.connect(address, { node: '*' });
  const board = new DeliveryBoard(['n1', 'n2']);
  const end = new AbortController();
  const watching = watchDeliveries(
    nodes,
    board,
    () => 0,
    () => {},
    end.signal,
  );
  const isLastShown = () => board.rows.some(({ text }) => text === 'for all');
  expect(await waitUntil(isLastShown, 10_000, end.signal)).toBe(true);
  expect(board.rows.map(({ text }) => text)).toEqual(['here I am', 'for all']);
  end.abort();
  await watching;
  await nodes.close();
});

test('formatNodeRanges collapses consecutive nodes into ranges', () => {
  const names = ['n1', 'n2', 'n3', 'n4', 'n5', 'n6'];
  expect([[0, 1, 2], [0], [0, 2, 3, 5]].map((nodes) => formatNodeRanges(names, nodes))).toEqual([
    'n1 to n3',
    'n1',
    'n1, n3 to n4, n6',
  ]);
});

test('describeDemoNetwork summarizes the nodes, topology, link faults and seed', () => {
  const plain = {
    engine: 'local' as const,
    nodes: 10,
    topology: 'ring',
    delay: { min: 100, max: 300 },
    loss: 0,
    seed: 5,
  };
  expect(describeNetwork(plain)).toEqual({
    title: 'Peerster: 10 nodes, ring, 100-300 ms delay, seed 5',
    sentence: '10 real nodes on this machine, connected in a ring topology',
  });
  const lossy = { ...plain, topology: 'regular:4', delay: { min: 0, max: 0 }, loss: 0.2 };
  expect(describeNetwork(lossy).title).toBe('Peerster: 10 nodes, regular:4, 20% packet loss, seed 5');
});
