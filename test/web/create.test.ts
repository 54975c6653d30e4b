import { describe, expect, test } from 'vitest';
import { parseNetworkFile } from '../../src/testbed/scenario/yaml/network-file.js';
import { addFiles, FIRST_FILE, offsetOf, readMistakes, toFileRequest } from '../../src/web/network/new-network.js';

const file = (name: string, text: string) => ({ name, bytes: new TextEncoder().encode(text) });
const NETWORK = file('net.yaml', 'topology: { file: graphs/ring.csv }\n');
const GRAPH = file('ring.csv', 'a,b\nb,c\nc,a\n');

/** The scenario that a server reads. */
function parse(draft: typeof FIRST_FILE) {
  const { shape, files = {} } = toFileRequest(draft);
  return parseNetworkFile(shape?.value as string, 'file', (path) => new TextDecoder().decode(files[path]));
}

describe('files for a network', () => {
  test('begin with one that can be played', () => {
    expect(parse(FIRST_FILE)).toMatchObject({ engine: 'emulated', strategy: 'mongering', nodes: { length: 20 } });
  });

  test('may come in any order, and are found by the directories in which the network file looks for them', () => {
    for (const files of [
      [NETWORK, GRAPH],
      [GRAPH, NETWORK],
    ])
      expect(parse(addFiles(FIRST_FILE, files)).nodes.map(({ name }) => name)).toEqual(['a', 'b', 'c']);
  });

  test('may come one after the other', () => {
    expect(parse(addFiles(addFiles(FIRST_FILE, [NETWORK]), [GRAPH])).nodes).toHaveLength(3);
  });

  test('may be a graph alone, whose datagrams are slow enough to be seen unless it has delays itself', () => {
    expect(parse(addFiles(FIRST_FILE, [GRAPH]))).toMatchObject({
      topology: [
        ['a', 'b'],
        ['b', 'c'],
        ['c', 'a'],
      ],
      links: [{ fault: { kind: 'delay' } }],
    });
    expect(addFiles(FIRST_FILE, [file('x "y".csv', 'source,target,delay\na,b,5 ms\n')]).text).toBe(
      'topology: { file: "x \\"y\\".csv" }\n',
    );
  });

  test('never replace a text that was typed by one made for a graph', () => {
    expect(addFiles({ ...FIRST_FILE, text: 'nodes: 3' }, [GRAPH]).text).toBe('nodes: 3');
  });
});

describe('the mistakes in a network file', () => {
  test('have the places that the server names', () => {
    const text = 'nodes: five\ntopology: ring\nloss: 1\n';
    let error = '';
    try {
      parseNetworkFile(text, 'file');
    } catch (thrown) {
      error = (thrown as Error).message;
    }
    const mistakes = readMistakes(error);
    expect(mistakes.map((mistake) => text.slice(offsetOf(text, mistake)).split('\n')[0])).toEqual(['five', 'loss: 1']);
  });

  test('are none where the error is about something else', () => {
    expect(readMistakes('there is a network "x" already')).toEqual([]);
  });
});
