// Tests that each error in a network file names the line of its own key.

import { expect, test } from 'vitest';
import { stringify } from 'yaml';
import { parseNetworkFile } from '../../../src/testbed/network-file/network-file.js';
import type { YamlFileError } from '../../../src/testbed/network-file/yaml-file.js';

const BASE = { name: 'lines', nodes: 3, topology: 'line' };
const ONCE = { workload: { once: '1 s' }, end: '9 s' };
const CRASHES = { crashes: { every: '1 s', downtime: '1 s' }, until: '5 s' };
const WALK = { speed: 1, width: 10, height: 10 };

/** Returns the lines that the errors point at, in a file that has one key or list item per line. */
function findLines(keys: object): string[] {
  const text = stringify({ ...BASE, ...keys }, { lineWidth: 0, aliasDuplicateObjects: false });
  try {
    parseNetworkFile(text, 'network.yaml', () => 'a b\nEnd "');
    return [];
  } catch (error) {
    return (error as YamlFileError).problems.map(({ line }) => text.split('\n')[line - 1]?.trim() ?? '');
  }
}

test.each<[string, object]>([
  ['topology: rnig', { topology: 'rnig' }],
  ['topology: regular:7', { topology: 'regular:7' }],
  [
    '- - n9',
    {
      topology: [
        ['n1', 'n2'],
        ['n9', 'n1'],
      ],
    },
  ],
  ['file: x', { topology: { matrix: { values: 'oneWay', unit: 'ms' }, file: 'x' } }],
  ['nodes: 3', { topology: undefined }],
  ['nodes: 5000', { engine: 'processes', nodes: 5_000 }],
  ['- " b"', { nodes: ['a', ' b'] }],
  ['- b', { nodes: ['a', 'b', 'b'] }],
  [`- ${'n'.repeat(239)}`, { nodes: ['a', 'n'.repeat(239)] }],
  ['prefix: " n"', { nodes: { count: 3, prefix: ' n' } }],
  ['cluster: " x"', { cluster: ' x' }],
  ['course: true', { encrypted: true, course: true }],
  ['course: false', { strategy: 'simple', course: false }],
  ['tags:', { tags: { role: 'x' } }],
  ['join: n9', { topology: undefined, join: 'n9' }],
  ['join: n1', { join: 'n1' }],
  ['- n9', { topology: undefined, join: ['n1', 'n9'] }],
  ['strategy: simple', { cluster: 'x', strategy: 'simple' }],
  ['extensions: false', { cluster: 'x', settings: { hopLimit: 9, extensions: false } }],
  ['nodes: n9', { overrides: [{ settings: { hopLimit: 9 }, nodes: 'n9' }] }],
  ['tags:', { overrides: [{ nodes: 'n1', tags: { role: 'x' } }] }],
  ['on: n9', { links: { delay: '1 ms', on: 'n9' } }],
  [
    'id: x',
    {
      links: [
        { delay: '1 ms', id: 'x' },
        { loss: '1%', id: 'x' },
      ],
    },
  ],
  ['crash: n9', { timeline: [{ at: '1 s', crash: 'n9' }] }],
  ['partition:', { timeline: [{ at: '1 s', partition: ['n9'] }] }],
  ['on: n9', { timeline: [{ at: '1 s', loss: '1%', on: 'n9' }] }],
  ['at: 20 s', { end: '9 s', timeline: [{ crash: 'n1', at: '20 s' }] }],
  ['from: n9', { workload: { once: '1 s', from: 'n9' } }],
  ['until: 1 s', { workload: { every: '1 s', start: '2 s', until: '1 s' } }],
  ['size: 99999', { workload: { once: '1 s', size: 99_999 } }],
  ['assert:', { assert: ['noneLost'] }],
  ['to: n9', { ...ONCE, assert: [{ delivered: { within: '1 s', to: 'n9' } }] }],
  ['nodes: n9', { churn: { ...CRASHES, nodes: 'n9' } }],
  ['until: 5 s', { churn: { ...CRASHES, from: '6 s' } }],
  ['nodes: n1', { churn: [CRASHES, { ...CRASHES, nodes: 'n1' }] }],
  ['topology: line', { mobility: { range: 5, until: '5 s', move: { randomWaypoint: WALK } } }],
  [
    'nodes: n9',
    { topology: undefined, mobility: { range: 5, until: '5 s', move: { randomWaypoint: { ...WALK, nodes: 'n9' } } } },
  ],
  ['readyPattern: (', { programs: { node: 'gossiper', readyPattern: '(' } }],
  ['client: send {what}', { programs: { node: 'gossiper', client: 'send {what}' } }],
  ['nodes: n9', { programs: { node: 'gossiper', nodes: 'n9' } }],
  ['engine: emulated', { programs: { node: 'gossiper' }, engine: 'emulated' }],
  ['strategy: tree', { programs: { node: 'gossiper' }, strategy: 'tree' }],
])('the error points at the line "%s"', (line, keys) => {
  expect(findLines(keys)).toEqual([line]);
});
