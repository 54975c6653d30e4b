// Tests the readers of movement files and contact traces, and the defaults that a trace provides.

import { describe, expect, test } from 'vitest';
import { Random } from '../../../src/core/protocol/random.js';
import { parseContactTrace } from '../../../src/testbed/network-file/contact-files.js';
import { parsePositionTrace } from '../../../src/testbed/network-file/movement-files.js';
import { parseNetworkFile } from '../../../src/testbed/network-file/network-file.js';
import { formatNetworkFile } from '../../../src/testbed/network-file/write/network-file.js';
import { catchError } from '../../../src/testbed/scenario/catch-error.js';
import { PathPosition } from '../../../src/testbed/scenario/mobility/geometry.js';
import { planScenario } from '../../../src/testbed/scenario/plan-scenario.js';
import type { Scenario } from '../../../src/testbed/scenario/scenario.js';
import { runToCompletion } from '../../../src/testbed/scenario/topology/incremental.js';

const POSITIONS = 'mobility: { range: 100, move: { positions: trace } }';
const CONTACTS = 'mobility: { contacts: trace }';

const read = (yaml: string, trace: string, once = '0') =>
  parseNetworkFile(`workload: { once: ${once} }\n${yaml}`, 'net.yaml', () => trace);

/** Returns the initial links and the link changes of a scenario as text. */
function linksOf(scenario: Scenario): string[] {
  const { topology, entries } = runToCompletion(planScenario(scenario, new Random(1)));
  return [
    ...(topology as string[][]).map((ends) => `0 link ${ends.join('-')}`),
    ...entries.map(({ at, action }) => `${at} ${action.do} ${'ends' in action ? action.ends.join('-') : ''}`),
  ];
}

/** Returns the position of the first node of a trace at each of the times, which are in seconds. */
function follow(trace: string, ...times: number[]): string[] {
  const position = new PathPosition(parsePositionTrace(trace).paths[0]?.waypoints ?? []);
  return times.map((time) => {
    position.advanceTo(1_000 * time);
    return position.isPresent ? `${position.x},${position.y}` : 'absent';
  });
}

const vehicle = (id: number | string, x: number) => `<vehicle id="${id}" x="${x}" y="0.00" lane="a_0"/>\n`;
const fcd = (steps: Record<string, string>) =>
  `<?xml version="1.0"?>\n<!-- <vehicle id="no"/> -->\n<fcd-export>\n${Object.entries(steps)
    .map(([time, content]) => `<timestep time="${time}">\n${content}</timestep>\n`)
    .join('')}</fcd-export>\n`;
const ferryAt = (x: number) => vehicle(0, 0) + vehicle(1, x) + vehicle(2, 1_000);

/** In each file, node 1 leaves node 0 at 2 s and drives to node 2 at 50 m/s. The last value is the last line, cut short. */
const FERRY = [
  ['a table', POSITIONS, 'time_s node x y\n0 0 0 0\n0 1 50 0\n0 2 1000 0\n2 1 50 0\n22 1 1050 0\n', '22 1 10'],
  [
    'ns-2',
    POSITIONS,
    `${[0, 50, 1_000].map((x, node) => `$node_(${node}) set X_ ${x}\n$node_(${node}) set Y_ 0\n$node_(${node}) set Z_ 0\n`).join('')}$god_ set-dist 0 1 1\n$ns_ at 2.0 "$node_(1) setdest 1050.0 0.0 50.0"\n`,
    '$ns_ at 2.0 "$node_(1) setdest 1050.0 0.0 5',
  ],
  [
    'the ONE',
    POSITIONS,
    '100 122 0 1050 0 10\n100 0 0 0\n100 1 50 0\n100 2 1000 0\n102 1 50 0\n122 1 1050 0\n',
    '122 1 10',
  ],
  ['BonnMotion', POSITIONS, '0.0 0.0 0.0\n0.0 50.0 0.0 2.0 50.0 0.0 22.0 1.05E3 0.0\n0.0 1000.0 0.0\n', '0.0 1000'],
  ['BonnMotion in 3D', POSITIONS, '#3D\n0 0 0 5\n0 50 0 5 2 50 0 5 22 1050 0 9\n0 1000 0 5\n', '0 1000 0'],
  ['SUMO', POSITIONS, fcd({ 0: ferryAt(50), 2: ferryAt(50), 22: ferryAt(1_050) }), '</fcd-'],
  [
    "SUMO's CSV",
    POSITIONS,
    `timestep_time;vehicle_id;vehicle_x;vehicle_y;vehicle_speed\n${[
      [25_200, 50],
      [25_202, 50],
      [25_222, 1_050],
    ]
      .map(([time, x]) => `${time};0;0;0;0\n${time};1;${x};0;9\n${time};2;1000;0;0\n`)
      .join('')}`,
    '25222;2;1000;0',
  ],
  [
    'a table with "columns"',
    POSITIONS.replace('trace', 'trace, columns: [node, time_s, _, x, y]'),
    '0 0 9 0 0 9\n1 0 9 50 0 9\n2 0 9 1000 0 9\n1 2 9 50 0 9\n1 22 9 1050 0 9\n',
    '1 22 9 10',
  ],
  [
    "the ONE's EventLogReport",
    CONTACTS,
    '0.0 C 0 M1\n0.0 CONN 0 1 up\n0.1 S 0 1 M1\n0.30000000000000004 DE 0 1 M1 R\n3.1 CONN 0 1 down\n4.0 DR 0 M1\n19.0 CONN 1 2 up\n',
    '19.0 CONN 1',
  ],
  ['CONN lines', CONTACTS, '0.00 CONN 0 1 up\n3.10 CONN 1 0 down\n19.00 CONN 1 2 up\n', '19.00 CONN 1 2 u'],
  ['a table of contacts', CONTACTS, 'start_s,end_s,a,b\n0,3.1,0,1\n19,99,1,2\n', '19,99,1'],
] as const;

describe.each(FERRY)('%s', (_format, yaml, trace, cut) => {
  const links = ['0 link 0-1', '3100 unlink 0-1', '19000 link 1-2'];

  test('the trace provides the nodes and their links', () => {
    const scenario = read(`${yaml}\nend: 21 s`, trace);
    expect(scenario.nodes).toEqual([{ name: '0' }, { name: '1' }, { name: '2' }]);
    expect(linksOf(scenario)).toEqual(links);
  });

  test('a byte order mark, Windows line breaks, comments and empty lines do not change the links', () => {
    const untidy = `\ufeff# A ferry\n\n${trace.replaceAll('\n', '\n \t\n# Comment\n')}`.replaceAll('\n', '\r\n');
    expect(linksOf(read(`${yaml}\nend: 21 s`, untidy))).toEqual(links);
  });

  test('the error for a truncated file names its last line', () => {
    const lines = [...trace.split('\n').slice(0, -2), cut];
    expect(() => read(yaml, lines.join('\n'))).toThrow(`trace: line ${lines.length}: `);
  });

  test('formatNetworkFile keeps the reference to the trace', () => {
    const scenario = read(`${yaml}\nend: 21 s`, trace);
    const copy = parseNetworkFile(formatNetworkFile(scenario), 'copy.yaml', () => trace);
    expect([copy.mobility, linksOf(copy)]).toEqual([scenario.mobility, links]);
  });
});

describe('parsePositionTrace', () => {
  const at = (time: number, command: string) => `$ns_ at ${time} "$node_(0) ${command}"\n`;
  const START = '$node_(0) set X_ 0\n$node_(0) set Y_ 0\n';

  test.each([
    ['0 300 0 20 50', /line 2: .*ends within a waypoint/],
    ['0 300 0 20', /line 2: .*ends within a waypoint/],
    ['0 300 0 20\n0 1 1 20 2 2', /line 2: .*ends within a waypoint/],
    ['0 300 0 20 far 0', 'line 2: invalid x "far"'],
  ])('the damaged BonnMotion line %j below six numbers is not taken for a row of the ONE', (line, message) => {
    expect(() => parsePositionTrace(`0 0 0 20 0 0\n${line}`)).toThrow(message);
  });

  test.each([
    ['0 9 0 9 0 9\n0 a 1 1', 'ONE'],
    ['0 9 0 9 0 9 0 9\n0 1 1 1 1', 'ONE'],
    ['0 9 0 9 0 9\n0 1 1', 'BonnMotion'],
    ['0 9 9 5 0 0', 'BonnMotion'],
    ['0 9 0 9 0 9 9 0 9', 'BonnMotion'],
  ])('%j has the format %s', (text, format) => {
    expect(parsePositionTrace(text).trace).toBe(format);
  });

  test('a later setdest interrupts an earlier one, wherever it is in the file', () => {
    const trace = at(5, 'setdest 40 30 10') + at(1, 'setdest 100 0 10') + START;
    expect(follow(trace, 0, 3, 5, 6.5, 60)).toEqual(['0,0', '20,0', '40,0', '40,15', '40,30']);
  });

  test('a setdest without speed stops the node, and a scheduled set moves it at once', () => {
    const trace = START + at(0, 'setdest 100 0 10') + at(2, 'setdest 100 0 0') + at(4, 'set X_ 7') + at(4, 'set Y_ 8');
    expect(follow(trace, 2, 3.999, 4, 9)).toEqual(['20,0', '20,0', '7,8', '7,8']);
  });

  test('a vehicle of SUMO is absent before, between and after the time steps that list it', () => {
    const trace = fcd({ 0: '', 1: vehicle('a', 0), 2: vehicle('a', 10), 3: '', 4: vehicle('a', 50) });
    expect(follow(trace, 0.9, 1, 1.5, 2, 2.1, 3.9, 4, 4.1).join(' ')).toBe(
      'absent 0,0 5,0 10,0 absent absent 50,0 absent',
    );
  });

  test('a person of SUMO does not clash with a vehicle that has the same ID', () => {
    const { paths } = parsePositionTrace(
      fcd({ '00:01:00': `${vehicle('a&#38;b', 1)}<person y='2' x='1' id='a&amp;b'/>` }),
    );
    expect(paths.map(({ node, waypoints }) => [node, waypoints[1]])).toEqual([
      ['a&b', 1],
      ['person_a&b', 1],
    ]);
  });

  test.each([
    fcd({ 25_200: '', 25_201: vehicle('a', 0), 25_202: vehicle('a', 10), 25_203: '' }),
    'timestep_time;vehicle_id;vehicle_x;vehicle_y\n07:00:00;;;\n07:00:01;a;0;0\n07:00:02;a;10;0\n07:00:03;;;',
    'time;id;x;y;angle;type\n25200;;;;;\n25201;a;0;0;9;car\n25202;a;10;0;9;car\n',
    'timestep_time,vehicle_id,vehicle_x,vehicle_y,person_id,person_x,person_y\n5,,,,,,\n6,,,,a,0,0\n7,,,,a,10,0',
  ])('floating car data counts from its first time step: %j', (trace) => {
    expect(follow(trace, 0.9, 1, 1.5, 2, 2.1).join(' ')).toBe('absent 0,0 5,0 10,0 absent');
  });

  test('the options that SUMO writes with --write-metadata are skipped', () => {
    const options = '<metadata><fcd-output.attributes value="x,y"/><fcd-output.geo value="False"/></metadata>';
    expect(follow(fcd({ 0: vehicle('a', 7) }).replace('<timestep', `${options}<timestep`), 0)).toEqual(['7,0']);
  });

  test('the speed of a setdest with a height includes the climb', () => {
    const trace = `${START}$node_(0) set Z_ 10\n${at(0, 'setdest 30 0 50 10')}${at(5, 'setdest 60 0 50 10')}`;
    expect(follow(trace, 2.5, 5, 6)).toEqual(['15,0', '30,0', '40,0']);
  });

  test('the column "x" is preferred to a column whose name starts with it', () => {
    expect(follow('time_s,node,x_speed,y_speed,x,y\n0,a,8,9,1,2', 0)).toEqual(['1,2']);
  });

  test('a long table keeps its header, its quoted fields and its line numbers throughout', () => {
    const rows = Array.from({ length: 1_000 }, (_, time) => `0,${time},"a, b",${time},"two\nlines"\n`);
    const trace = `y,time_s,node,x,remark\n${rows.join('')}`;
    expect(follow(trace, 199, 200, 999)).toEqual(['199,0', '200,0', '999,0']);
    expect(() => follow(`${trace}0,1000,a,far`)).toThrow('line 2002: invalid x "far"');
  });

  test.each([
    '0.5, 1, 10, 20, 0',
    '0.5;a;10;20',
    '0.5\ta\t10\t20\t3\t4',
    '| 0.5 | a | 10 | 20 | 3 |',
    '0.5 1 10 20 0 7\n0.5 2 10 20 0 7',
    '0.5 1 10 20 0 7 21 0 0 22 0 0 23 0 0\n0.5 2 10 20 0 7 21 0 0 22 0 0 23 0 0',
    '#Node Time X Y\n1 0.5 10 20',
    'speed,y,x,id,time\n3,20,10,a,0.5',
    'when,who,east,north\n0.5,a,10,20',
  ])('the table %j is refused with the key that makes it valid', (trace) => {
    const [, key] = /"(columns: .*?)"/.exec(catchError(() => read(POSITIONS, trace))?.message ?? '') ?? [];
    const { mobility } = read(POSITIONS.replace('trace', `trace, ${key}`), trace, '1 s');
    expect(mobility?.movements).toMatchObject([
      { paths: expect.arrayContaining([{ node: expect.any(String), waypoints: [500, 10, 20] }]) },
    ]);
  });

  test.each([
    ['time_ms node x y\n0 n1 1', 'line 2: "0 n1 1" must have a time, a node, x and y'],
    ['time_ms node x y\n0 n1 1 far', 'line 2: invalid y "far": must be a number'],
    ['# time_ms node x y\n5 n1 1 1\n5 n1 2 2', 'line 3: n1 has a position at 5 ms after a position at 5 ms; sort the'],
    ['# time_s node x y\n5 n1 1 1\n6 n 2 2 2', 'line 3: "6 n 2 2 2" has more columns than the first row'],
    ['time,node,x,y\n0.5,a,1,1', 'has no time unit; if the times are in seconds, rename it to "time_s"'],
    ['timestep_time;vehicle_id;vehicle_speed\n0;a;1', 'must have the columns vehicle_id, vehicle_x and vehicle_y'],
    ['# nothing', 'the trace has no positions'],
    ['$node_(0) set X_ 1', 'line 1: node 0 has only one initial coordinate'],
    [START + at(1, 'setdest 1 1 -1'), 'line 3: invalid speed -1'],
    [START + at(-1, 'setdest 1 1 1'), 'line 3: invalid time -1'],
    ['10 20 0 9 0 9\n5 a 1 1', 'line 2: "5 a 1 1" is earlier than the first time in the header'],
    ['0 1 1 9 2 2 5 3 3', 'line 1: 0 has a position at 5000 ms after a position at 9000 ms'],
    ['0 100 0 500 0 500', /^line 1: .* may be the header of the ONE's format, but no positions follow/],
    ['0 100 0 500 0 500 0 9', 'the trace has no positions'],
    [fcd({ 0: vehicle('a', 0) + vehicle('a', 5) }), 'line 6: "a" is listed twice in one time step'],
    [fcd({ 1: vehicle('a', 0) + vehicle('a', 5) }), 'line 6: "a" is listed twice in one time step'],
    [fcd({ '5.0': '', '1.0': '' }), 'line 6: the time step at 1000 ms follows the time step at 5000 ms'],
    [fcd({ 0: '<vehicle id="a" x="1" y="1"\n', 1: vehicle('a', 0) }), 'line 5: the tag is incomplete'],
    [fcd({ 0: vehicle('a', 0) }).repeat(2), 'further time steps follow the end of the export'],
    ['<routes/>', "line 1: this XML file is not SUMO's floating car data"],
    [fcd({ 0: '<vehicle id="a" speed="1"/>' }), /^line 5: .* lacks the attribute "x"/],
    ['<!-- <fcd-output.geo value="true"/> -->\n<fcd-export/>', 'run SUMO without --fcd-output.geo'],
    ['<!-- <fcd-output.geo value="1"/> -->\n<fcd-export/>', 'run SUMO without --fcd-output.geo'],
    [
      "<fcd-export><metadata><fcd-output.geo value='Yes'/></metadata></fcd-export>",
      'run SUMO without --fcd-output.geo',
    ],
    ['1 CONN 1 2 up', 'use it as "mobility: { contacts: FILE }"'],
  ])('%j is rejected', (text, message) => {
    expect(() => parsePositionTrace(text)).toThrow(message);
  });
});

describe('parseContactTrace', () => {
  test.each([
    'start_s end_s node1 node2\n4 6 a b\n1 3 a b\n2 4 b a',
    'Source,Target,Start time (ms),End time (ms)\na,b,1000,6000\na,b,2000,3000',
    '1 CONN a b up wifi\n2 CONN b a UP radio\n3 CONN a b down wifi\n6 CONN a b down radio',
    '1 CONN a b up\n3 CONN a b down\n3 CONN a b up\n4 CONN a b up\n4 CONN a b down\n6 CONN a b down',
  ])('two nodes are linked while any of their contacts is open: %j', (trace) => {
    const scenario = read(CONTACTS, trace);
    expect([linksOf(scenario), scenario.notes]).toEqual([['1000 link a-b', '6000 unlink a-b'], []]);
  });

  test('the events without an effect get notes', () => {
    const trace =
      '0 C M1 a b 100\n1 CONN a b down\n2 CONN a b down\n2 CONN a b up\n3 CONN a b up\n4 CONN b a up\n5 CONN a b down\n6 CONN a a up';
    const scenario = read(CONTACTS, trace);
    expect(linksOf(scenario)).toEqual(['3000 link a-b', '5000 unlink a-b']);
    expect(scenario.notes).toEqual([
      'trace: ignored 1 message event; use "workload" to publish messages',
      'trace: skipped 1 contact of a device with itself',
      'trace: ignored 1 "up" event during an open contact',
      'trace: ignored 1 "down" event without an open contact',
      'trace: ignored 1 contact without a duration',
    ]);
  });

  test.each([
    ['columns: [time_s, node1, node2], duration: 20 s', '20\t3\t4\tred\tblue\n40\t4\t3\tblue\tred', 60_000],
    ['duration: 20 s', 't_s,i,j\n20,3,4\n40,3,4', 60_000],
    ['columns: [node1, node2, start_s, end_s]', '3 4 20 20 1 0\n3 3 30 30 1 0', 21_000],
    ['columns: [node1, node2, start_s, end_s], duration: 5 s', 'a b from to\n3 4 20 20', 25_000],
  ])('with %j, the sightings %j last as long as stated', (keys, trace, end) => {
    expect(linksOf(read(`mobility: { contacts: trace, ${keys} }`, trace))).toEqual([
      '20000 link 3-4',
      `${end} unlink 3-4`,
    ]);
  });

  test('a list of nodes selects the participants', () => {
    const scenario = read(`nodes: [a, b, z]\n${CONTACTS}`, 'start_s end_s a b\n1 2 a b\n1 9 a c\n3 4 c d');
    expect(linksOf(scenario)).toEqual(['1000 link a-b', '2000 unlink a-b']);
    expect(scenario).toMatchObject({
      mobility: { until: 2_000 },
      notes: ['omitted 2 devices that "nodes" does not list: c, d'],
    });
  });

  test('Unix timestamps count from the first contact', () => {
    const trace = 'start_s end_s a b\n1700000005 1700000006 a c\n1700000000 1700000002 a b';
    expect(linksOf(read(CONTACTS, trace))).toEqual([
      '0 link a-b',
      '2000 unlink a-b',
      '5000 link a-c',
      '6000 unlink a-c',
    ]);
  });

  test.each([
    ['start_s end_s a b\n5 3 a b', 'line 2: "5 3 a b" ends before it starts'],
    ['start_s end_s a b\n1 2 a a', 'the trace has no contacts between two different nodes'],
    ['1 2 100 200 1 0', 'add "columns: [start_s, end_s, node1, node2]" or "columns: [time_s, node1, node2]"'],
    ['start,end,node1,node2\n0,300,a,b', 'the column "start" has no time unit'],
    ['time_s a b\n20 a b', 'line 2: "20 a b" is a sighting without an end; add its duration'],
    ['start,end,node1\n1,2,a', 'lacks the column "node2"'],
    ['', 'the trace has no contacts'],
  ])('%j is rejected', (text, message) => {
    expect(() => parseContactTrace(text)).toThrow(message);
  });

  test('"columns" is refused if the header has a node where it has the time', () => {
    const parse = (columns: string[]) =>
      parseContactTrace('node1,node2,start,end\n1,2,10,20', () => {}, {}, { columns });
    expect(() => parse(['start_s', 'end_s', 'node1', 'node2'])).toThrow('has another order than "columns"');
    expect(parse(['node1', 'node2', 'start_s', 'end_s']).nodes).toEqual(['1', '2']);
  });
});

describe('a network file with a trace', () => {
  const TABLE = 'time_s node x y\n0 10 0 0\n0 9 50 0\n200 10 100 0\n600.05 9 150 0';

  test.each([
    [POSITIONS, 600_100, { kind: 'converged', timeout: 660_100 }],
    [`${POSITIONS}\nend: 10 s`, 10_000, { kind: 'at', ms: 10_000 }],
    [`${POSITIONS}\ntimeout: 10 s`, 600_100, { kind: 'converged', timeout: 10_000 }],
    [POSITIONS.replace('{', '{ until: 100 s,'), 100_000, { kind: 'converged', timeout: 160_000 }],
  ])('%j has the defaults of its trace', (yaml, until, end) => {
    expect(read(yaml, TABLE)).toMatchObject({ nodes: [{ name: '9' }, { name: '10' }], mobility: { until }, end });
  });

  test.each([
    [POSITIONS, 'time_s node x y\n25200 a 0 0\n25200 b 500 0'],
    [POSITIONS, '$node_(0) set X_ 0\n$node_(0) set Y_ 0\n$ns_ at 25200 "$node_(0) setdest 9 9 1"'],
    [POSITIONS, fcd({ 0: '', 25_200: vehicle('a', 0) })],
    [CONTACTS, '25200 CONN a b up'],
  ])('a workload that ends before the trace begins is refused with a start that works: %j, %j', (yaml, trace) => {
    const { message = '' } = catchError(() => read(yaml, trace)) ?? {};
    expect(message).toContain('the workload ends at 0 ms, before the trace begins at 7 h 0 min');
    expect(read(yaml, trace, /"start: (.*?)"/.exec(message)?.[1]).workload).toMatchObject([{ start: 25_200_000 }]);
  });

  test('the error for an invalid node name in a trace points at the mobility key', () => {
    expect(() => read(CONTACTS, '1 CONN a* b up')).toThrow('net.yaml:2:1: invalid node name "a*"');
  });

  test('the vehicles of SUMO have no links after the last time step', () => {
    expect(linksOf(read(POSITIONS, fcd({ 0: ferryAt(50), 1: ferryAt(50) })))).toEqual([
      '0 link 0-1',
      '1100 unlink 0-1',
    ]);
  });

  test.each([
    ['', TABLE, [expect.stringMatching(/1 of 2 nodes .* 10 from 0 to 200000 ms.*churn trace/)]],
    [
      '',
      '0 9 0 9 0 9\n0 a 0 0\n5 b 0 0\n9 a 1 0\n9 b 200 0',
      [expect.stringMatching(/b from 5000 to 9000 ms.*keep gossiping/)],
    ],
    ['end: 100 s', TABLE, []],
    ['', FERRY[1][2], []],
    ['', 'time_s node x y\n0 a 6.56 46.52\n0 b 6.63 46.51', [expect.stringMatching(/always linked; .* degrees/)]],
  ])('a note reports doubtful positions within the run: %j, %j', (keys, trace, notes) => {
    expect(read(`${POSITIONS}\n${keys}`, trace).notes).toEqual(notes);
  });

  test.each([
    [
      `nodes: 2\n${CONTACTS}`,
      '3:13: the contact trace refers to unknown node "0"; add it to "nodes", or remove "nodes"',
    ],
    ['mobility: { contacts: trace, range: 5 }', '"range" cannot be combined with "contacts"'],
    [`nodes: [a, "1"]\n${CONTACTS}`, '2:1: the trace has no contact between two of these nodes; it names 0, 1'],
    ['mobility: { contacts: trace, duration: 5 s }', '"duration" apply only to a table'],
    ['mobility: { range: 5, columns: [time_s] }', 'put "columns" next to "positions"'],
    ['mobility: { contacts: trace, columns: [time_s, _, _, node1, node1] }', '"columns" names "node1" twice'],
    ['mobility: { range: 5 }', '"mobility" requires "range" and "move", or "contacts"'],
    [`${CONTACTS}\ntimeline: { at: 1 s, link: ["0", "1"] }`, 'changes the links of a moving node'],
    [
      'nodes: 2\nmobility: { range: 5, move: { randomWaypoint: { width: 9, height: 9, speed: 1 } } }',
      'random movement never ends',
    ],
  ])('%j is rejected', (yaml, message) => {
    expect(() => read(yaml, '1 CONN 0 1 up')).toThrow(message);
  });
});
