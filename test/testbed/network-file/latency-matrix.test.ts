// Tests that latency matrices are read only on request, and that tables of numbers are not misread as edge lists.

import { expect, test } from 'vitest';
import { parseGraph } from '../../../src/testbed/network-file/graphs/graph-file.js';
import { type MatrixFormat, parseLatencyMatrix } from '../../../src/testbed/network-file/graphs/latency-matrix.js';
import { parseChurnTrace } from '../../../src/testbed/network-file/traces.js';

function read(text: string, format: MatrixFormat = { values: 'oneWay', unit: 'ms' }) {
  const notes: string[] = [];
  const { described = [] } = parseLatencyMatrix(text, format, (note) => notes.push(note));
  return { links: described.map(({ ends, delay }) => `${ends.join('-')} ${delay}`).join(', '), notes };
}

test('parseLatencyMatrix converts the unit, halves round-trip times and averages the two directions', () => {
  expect(read('0.01 0.12 0\n0.14 0 0.09\n-1 NaN 0', { values: 'roundTrip', unit: 's' })).toEqual({
    links: 'n1-n2 65, n2-n3 45',
    notes: [expect.stringContaining('1 of 3 pairs'), expect.stringContaining('differ for 1 of 2 links')],
  });
});

test.each([
  [',a,b\na,0,5\nb,5,0', 'a-b 5'],
  ['\ta\tb\na\t0\t5\nb\t5\t0', 'a-b 5'],
  ['from,a,b\na,,5\nb,,', 'a-b 5'],
  [',a,b,c\nc,7,9,\na,,5,7\nb,5,,9', 'a-b 5, a-c 7, b-c 9'],
  ['Source,a,b\na,,5\nb,5,\nc,7,9', 'a-b 5, a-c 7, b-c 9'],
  ['Source,a,b,c\na,,5,7\nb,5,,9', 'a-b 5, a-c 7, b-c 9'],
  ['\ta\tb\tc\na\t\t\t\nb\t5\t\t\nc\t7\t9\t', 'a-b 5, a-c 7, b-c 9'],
  ['Measured in May, twice\n,a,b\na,,5\nb,5,\n,,\n', 'a-b 5'],
  [',,\n5,,\n7,9,', 'n1-n2 5, n1-n3 7, n2-n3 9'],
  [',A,B\na,0,5\nb,5,0', 'a-b 5'],
  [',e\u0301,a\u00a0b\n\u00e9,0,5\na b,5,0', '\u00e9-a b 5'],
  ['a b\n0 5\n5 0', 'a-b 5'],
  ['a 0 5\nb 5 0', 'a-b 5'],
  [',7,9\n7,0,5\n9,5,0', '7-9 5'],
  ['7 9\n7 0 5\n9 5 0', '7-9 5'],
  [',5,9\n5,,7\n9,7,', 'n1-n2 5, n1-n3 9, n2-n3 7'],
  [',0,1\n0,,5\n1,5,', '0-1 5'],
  ['0,1,2\n0,5,7\n5,0,9\n7,9,0', '0-1 5, 0-2 7, 1-2 9'],
  [',1,2\n1,0,5\n4,7,9', '1-2 5, 1-4 7, 2-4 9'],
  [',a,b\nb,5,x\na,x,5', 'a-b 5'],
  [',Min,Max\nMin,0,5\nMax,5,0', 'Min-Max 5'],
  ['|   | a | b |\n|:--|--:|--:|\n| a | 0 | 5 |\n| b | 5 | 0 |', 'a-b 5'],
])('parseLatencyMatrix finds the node names in %j', (text, links) => {
  expect(read(text).links).toBe(links);
});

test('parseLatencyMatrix skips a footer and an empty column, but keeps a node without measurements', () => {
  const text = ',a,b,c,notes\na,0,5,,\nb,5,0,,\nc,,,,\nSource: ping,,,,';
  expect(parseLatencyMatrix(text, { values: 'oneWay', unit: 'ms' }, () => {}).names).toEqual(['a', 'b', 'c']);
  expect(read(text).notes[0]).toContain('without latencies: "notes, Source: ping"');
});

test.each([
  [',a,b\na,0,5\nb,5,0\nTypical,5,5', 'rows without a column are treated as nodes: "Typical"'],
  [',a,b,max\na,0,5,5\nb,5,0,5', 'columns without a row are treated as nodes: "max"'],
  [';a;b;Overall\na;0;5;5\nb;5;0;5\nOverall;5;5;10,0', 'only "Overall" has a latency to itself'],
  [',a,b\na,0.1,5\nb,5,0.1', undefined],
  ['Round trip times\n0 1 2\n1 0 3\n2 3 0', 'line 1, "Round trip times", is treated as the node names'],
  [',10,35\n10,,5\n35,5,', 'line 1, ",10,35", is treated as latencies; start it with "node"'],
  [',10,35\n10,0,5\n35,5,0', 'line 1, ",10,35", is treated as node names; start it with 0'],
  ['node,10,35\n10,,5\n35,5,', undefined],
  ['0,10,35\n10,,5\n35,5,', undefined],
  [',0,1\n0,0,5\n1,5,0', undefined],
  [',a,b\na,,5\nb,5,', undefined],
])('parseLatencyMatrix states its reading of %j only if there is another reading', (text, note) => {
  expect(read(text).notes).toEqual([note ?? []].flat().map((each) => expect.stringContaining(each)));
});

test.each([
  ['0\n5 0\n7 9 0', 'line 1: expected 3 values'],
  [',a,b\nc,0,5\nd,5,0', 'no row has the name of a column'],
  [',a,b,Total\na,0,5,5\nb,5,0,5\nTotal,5,5,10', '"Total" is not a node'],
  [',a,b\na,0,5\nb,5,0\nAverage,5,5', '"Average" is not a node'],
  [',a,b,mean\na,0,5,5\nb,5,0,5', '"mean" is not a node'],
  ['RTT,\n0,5\n5,0', 'line 1: "RTT," may be a title'],
  [';a;b\na;0;1.200\nb;10,5;0', 'line 2: "a;0;1.200" has a point in a number, but the file has decimal commas'],
  ['a a\n0 5\n5 0', 'duplicate node name "a"'],
  ['a b c\n0 5\n5 0', 'must be square'],
  ['0 5ms\n5ms 0', 'invalid latency "5ms"'],
  [',1,2\n1,,5\n2,5,', 'could contain node names or latencies'],
  ['', 'must contain a positive latency'],
])('parseLatencyMatrix rejects %j', (text, message) => {
  expect(() => read(text)).toThrow(message);
});

test.each([
  '0 0.12 0.31\n0.14 0 0.09\n0.3 0.1 0.01',
  '1 12 31\n14 0 9\n30 10 2',
  '1 12 31 20\n14 0 -1 40\n30 NaN 1 25\n20 41 27 0',
  ',12,31\n14,,9\n30,10,',
  '- 12ms 31ms\n14ms - 9ms\n30ms 10ms -',
  '3\n0 12 31\n14 0 9\n30 10 1',
  'a 0 12 31\nb 14 0 9\nc 30 10 0',
  'a b c\n0 12 31\n14 0 9\n30 10 0',
  '0\n12 0\n31 9 0',
  '12\n31 9\n20 41 27',
  '0 12 31\n0 9\n0',
  'a\nb 12\nc 31 9',
  '0 12 31 20 8\n14 0 9 40 7\n30 10 0 25 6',
  '0 0.12\n0.14 0',
])('parseGraph rejects the matrix %j and names the key that reads it', (text) => {
  expect(() => parseGraph(text)).toThrow('matrix: { values: roundTrip, unit: ms }');
});

test.each([
  ['1 2 10\n2 3 20\n3 1 5', 3],
  ['1 2 3 4\n2 1 3 4\n3 1 2 4\n4 1 2 3', 6],
  ['source target a b\n1.1 1.2 5 5\n1.2 1.3 5 5\n1.3 1.4 5 5\n1.4 1.1 5 5', 4],
])('parseGraph accepts the list %j although it is a square of numbers', (text, linkCount) => {
  expect(parseGraph(text).links).toHaveLength(linkCount);
});

test.each([
  ['source,target\na,b\nsource,target\nb,c', 'line 3: "source,target" repeats the header'],
  ['source,target,delay,delay\na,b,1,2', 'names a column twice'],
  ['a b 0,5\na c 1,5', 'can be split in more than one way'],
  ['source,target\n1,2.0\n2,3.0', '"1,2.0" writes node "2" in another way'],
  ['1 2\n2.0 3', '"2.0 3" writes node "2" in another way'],
  ['graph [ node [ id 1 ] node [ id 2 ] edge [ source 1 target 2 delay 5 delay 7 ] ]', 'duplicate key "delay"'],
])('parseGraph rejects %j instead of misreading it', (text, message) => {
  expect(() => parseGraph(text)).toThrow(message);
});

test('parseChurnTrace reads Unix timestamps in microseconds only if the header names the unit', () => {
  const lines = '1700000000000000 n1 down\n1700000001000000 n1 up';
  expect(() => parseChurnTrace(lines)).toThrow('the table does not name its columns');
  expect(parseChurnTrace(`time_us node state\n${lines}`).map(({ at }) => at)).toEqual([0, 1_000]);
});
