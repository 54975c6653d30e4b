// Tests how the "New network" form combines uploaded files and locates errors in a network file.

import { describe, expect, test } from 'vitest';
import { parseNetworkFile } from '../../src/testbed/network-file/network-file.js';
import {
  addFiles,
  DEFAULT_DRAFT,
  parseFileErrors,
  TEMPLATES,
  toCharacterOffset,
  toFileRequest,
} from '../../src/web/network/new-network.js';

const file = (name: string, text: string) => ({ name, bytes: new TextEncoder().encode(text) });
const NETWORK = file('net.yaml', 'topology: { file: graphs/ring.csv }\n');
const GRAPH = file('ring.csv', 'a,b\nb,c\nc,a\n');

/** Parses a draft into a scenario in the same way as the server. */
function parse(draft: typeof DEFAULT_DRAFT) {
  const { shape, files = {} } = toFileRequest(draft);
  return parseNetworkFile(shape?.value as string, 'file', (path) => new TextDecoder().decode(files[path]));
}

describe('network file draft', () => {
  test('the default text in the new-network editor is a valid network file', () => {
    expect(parse(DEFAULT_DRAFT)).toMatchObject({ engine: 'emulated', strategy: 'mongering', nodes: { length: 20 } });
  });

  test('the cluster template joins through one seed and has no warm-up', () => {
    const text = TEMPLATES['Self-organizing cluster'];
    expect(parse({ ...DEFAULT_DRAFT, text })).toMatchObject({ membership: { seedNodes: ['n1'] }, warmUp: 0 });
  });

  test('addFiles accepts files in any order and makes them available at the paths that the network file refers to', () => {
    for (const files of [
      [NETWORK, GRAPH],
      [GRAPH, NETWORK],
    ])
      expect(parse(addFiles(DEFAULT_DRAFT, files)).nodes.map(({ name }) => name)).toEqual(['a', 'b', 'c']);
  });

  test('toFileRequest does not confuse a file with another file whose name ends with its name', () => {
    const [used, other] = [Uint8Array.of(1), Uint8Array.of(2)];
    const referencedFiles = new Map(Object.entries({ 'new-links.csv': used, 'links.csv': other }));
    const { files } = toFileRequest({ text: 'topology: { file: maps/new-links.csv }', referencedFiles });
    expect(files).toEqual({ 'new-links.csv': used, 'maps/new-links.csv': used, 'links.csv': other });
  });

  test('addFiles combines files from separate uploads', () => {
    expect(parse(addFiles(addFiles(DEFAULT_DRAFT, [NETWORK]), [GRAPH])).nodes).toHaveLength(3);
  });

  test('addFiles generates a network file for an uploaded graph and adds link delays only if the graph has none', () => {
    expect(parse(addFiles(DEFAULT_DRAFT, [GRAPH]))).toMatchObject({
      topology: [
        ['a', 'b'],
        ['b', 'c'],
        ['c', 'a'],
      ],
      links: [{ fault: { kind: 'delay' } }],
    });
    expect(addFiles(DEFAULT_DRAFT, [file('x "y".csv', 'source,target,delay\na,b,5 ms\n')]).text).toBe(
      'topology: { file: "x \\"y\\".csv" }\n',
    );
  });

  test.for([
    ['a table of positions', 'time_s,node,x,y\n0,a,0,0\n0,b,5,0\n9,a,1,1\n'],
    ['a table with a title', 'Walk\nNode;Time (s);X;Y\na;0;0;0\nb;0;5;0\na;9;1;1\n'],
    ["SUMO's CSV", 'timestep_time;vehicle_id;vehicle_x;vehicle_y\n0;a;0;0\n0;b;5;0\n1;a;1;1\n'],
    ['BonnMotion', '0 10 20 30.5 90 20 40 1 1\n0 15 20 30.5 90 25 40 1 1\n'],
    ["the ONE's movement", '0 9 0 100 0 100\n0 a 1 2\n0 b 3 4\n9 a 5 6\n'],
    [
      'ns-2',
      ['0', '1']
        .map(
          (node) =>
            `$node_(${node}) set X_ 1\n$node_(${node}) set Y_ 1\n$ns_ at 2.0 "$node_(${node}) setdest 90 20 5"\n`,
        )
        .join(''),
    ],
    ['a table of contacts', 'start_s end_s node1 node2\n0 5 a b\n'],
  ] as const)('addFiles generates a network file with mobility for %s', ([, text]) => {
    expect(parse(addFiles(DEFAULT_DRAFT, [file('trace', text)]))).toMatchObject({ nodes: { length: 2 }, mobility: {} });
  });

  test.for(['1 2 0.5\n2 3 1.5\n', '0 1 2 3\n1 2\n2 3\n3\n', 'x,y\ny,t\n', 'time,source,target\n1,a,b\n'])(
    'addFiles treats %j as a graph',
    (text) => expect(addFiles(DEFAULT_DRAFT, [file('graph', text)]).text).toMatch(/^topology/),
  );

  test('uploading a graph does not overwrite text that the user typed', () => {
    expect(addFiles({ ...DEFAULT_DRAFT, text: 'nodes: 3' }, [GRAPH]).text).toBe('nodes: 3');
  });
});

describe('parseFileErrors', () => {
  test('parseFileErrors returns the line and column of each error', () => {
    const text = 'nodes: five\ntopology: ring\nloss: 1\n';
    let error = '';
    try {
      parseNetworkFile(text, 'file');
    } catch (thrown) {
      error = (thrown as Error).message;
    }
    const errors = parseFileErrors(error);
    expect(errors.map((fileError) => text.slice(toCharacterOffset(text, fileError)).split('\n')[0])).toEqual([
      'five',
      'loss: 1',
    ]);
  });

  test('parseFileErrors returns no errors for a message without file positions', () => {
    expect(parseFileErrors('there is a network "x" already')).toEqual([]);
  });
});

test('a second upload replaces the network file that was generated for the first', () => {
  const bytes = new TextEncoder().encode('0 CONN a b up\n');
  const first = addFiles(DEFAULT_DRAFT, [{ name: 'wrong.txt', bytes }]);
  const second = addFiles(first, [{ name: 'right.txt', bytes }]);
  expect(second.text).toBe(first.text.replace('wrong.txt', 'right.txt'));
  expect(second.text).toContain('right.txt');
});
