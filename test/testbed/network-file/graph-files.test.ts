// Tests the parsers for edge lists, GraphML and GML.

import { describe, expect, test } from 'vitest';
import { parseGraph } from '../../../src/testbed/network-file/graphs/graph-file.js';

/** Parses a graph and returns its node names, links, link properties and notes. */
function read(text: string) {
  const notes: string[] = [];
  const { names, links, described = [] } = parseGraph(text, (note) => notes.push(note));
  return { names, links: links.map((ends) => ends.join('-')), described, notes };
}

describe('parseGraph with an edge list', () => {
  test('an edge list can contain comments, weights and isolated nodes', () => {
    expect(read('# a road\nLausanne,Geneva\nGeneva,Nyon , 3.5\n\n%\n Bern\t\r\n')).toMatchObject({
      names: ['Lausanne', 'Geneva', 'Nyon', 'Bern'],
      links: ['Lausanne-Geneva', 'Geneva-Nyon'],
      notes: [
        expect.stringMatching(
          /^only the first two columns are used; to use the other columns, add a header line such as "source,target,delay_ms/,
        ),
      ],
    });
  });

  test.each([
    ['tabs', 'x1\tx2\nx2\tx3\n'],
    ['semicolons', 'x1;x2\nx2;x3'],
    ['carriage returns', 'x1 x2\rx2 x3\r'],
    ['quotes', '"x1","x2"\r\n"x2","x3"\r\n'],
    ['a byte order mark', '\uFEFFx1 x2\nx2 x3'],
    ['vertical bars', 'x1|x2|0\nx2|x3|-1'],
    ['trailing comments', 'x1 x2 # a road, old\nx2 x3 #'],
    ['arrows', 'x1 -> x2\nx2 -- x3'],
    ['comments after quoted names', '"x1" x2 # a "road"\n"x2" "x3" #'],
    ['an empty comment', 'x1 x2\n#\n# the south\n#\nx2 x3'],
    ['a quoted header', '"Source","Target"\n"x1","x2"\n"x2","x3"'],
    ['a header', 'Source,Target,Type,Weight\nx1,x2,Undirected,1\nx2,x3,Undirected,1'],
    ['a header that reorders the columns', 'Id;"Source";"Target"\n7;x1;x2\n8;x2;x3'],
    ['NetworkX attribute dictionaries', "x1 x2 {}\nx2 x3 {'weight': 3, 'color': 'red'}"],
    ['duplicate links in both directions', 'x1 x2\nx2 x1\nx2 x3\nx1 x2'],
    ['a title', 'Backbone\nsource,target\nx1,x2\nx2,x3'],
    ['a title that looks like a link', 'Campus backbone\n\nsource target\nx1 x2\nx2 x3'],
    ['a title with the words of a header', 'Links from A to B\nsource target\nx1 x2\nx2 x3'],
    ['the rule of a Markdown table', '| source | target |\n|:--|---|\n| x1 | x2 |\n| x2 | x3 |'],
    ['an underlined header', 'source  target\n------  -------\nx1  x2\nx2  x3'],
    ['empty rows and columns', ',,,\n,source,target,\n,x1,x2,\n,,,\n,x2,x3,\n,,,'],
    ['a line break in a quoted remark', 'source,target,remark\nx1,x2,"old,\nslow"\nx2,x3,'],
    ['a self-loop', 'x1 x2\nx2 x3\nx3 x3'],
  ])('an edge list parses to the same graph when it is written with %s', (_what, text) => {
    expect(read(text)).toMatchObject({ names: ['x1', 'x2', 'x3'], links: ['x1-x2', 'x2-x3'] });
  });

  test('node names in an edge list can contain spaces, commas and quotes', () => {
    expect(read('New York,Boston\n"Washington, D.C.","New York"').links).toEqual([
      'New York-Boston',
      'Washington, D.C.-New York',
    ]);
    expect(read('"the ""Hub""" Boston').names).toEqual(['the "Hub"', 'Boston']);
    expect(read('from,to\n5" disk,"tape;"').names).toEqual(['5" disk', 'tape;']);
  });

  test.each([
    ['the header', 'source target\nPerth,AU Darwin', ['Perth,AU-Darwin']],
    ['the header', 'source,target\nPerth,AU Darwin 7', ['Perth-AU Darwin 7']],
    ['the weights', 'Perth,AU Darwin,AU 7\nPerth,AU Cairns 9', ['Perth,AU-Darwin,AU', 'Perth,AU-Cairns']],
    ['the weights', 'New York,Los Angeles,7', ['New York-Los Angeles']],
    ['shared nodes', 'Room 1,Room 2\nRoom 2,Room 3', ['Room 1-Room 2', 'Room 2-Room 3']],
    ['shared nodes', 'a b\t5\nb c\t7', ['a-b', 'b-c']],
  ])('parseGraph uses %s to choose the separator of %j', (_what, text, links) => {
    expect(read(text).links).toEqual(links);
  });

  test.each([
    ['a,b #old\na,c', '"b #old" on line 1 is not treated as a comment'],
    ['source,target\nsource,a\na,b', 'the first line, "source,target", is treated as a link because it names a node'],
  ])('parseGraph adds a note about a line that it may have misread: %j', (text, note) => {
    expect(read(text).notes).toEqual([expect.stringContaining(note)]);
  });

  test('parseGraph reads link delays and bandwidths from named columns and notes the ignored columns', () => {
    expect(read('from,to,delay_ms,Bandwidth (Mbps),km\na,b,20,100,7\nb,c,0.4,,9')).toMatchObject({
      described: [
        { ends: ['a', 'b'], delay: 20, bytesPerSecond: 12_500_000 },
        { ends: ['b', 'c'], delay: 0.4 },
      ],
      notes: [
        'link delay is read from "delay_ms", in ms',
        'link bandwidth is read from "Bandwidth (Mbps)", in mbps; the value is missing for 1 of 2 links',
        expect.stringMatching(/^ignored link attributes: km; /),
      ],
    });
    expect(read('from,to,delay_ms,\na,b,,7').notes.join()).toMatch(
      /delay_ms; none of the values is a number.*\(unnamed column\); only/,
    );
    expect(read('source target latency_s\na b 1.5\nb a 2').described).toEqual([{ ends: ['a', 'b'], delay: 1_500 }]);
    expect(read('source,target,bandwidth\na,b,10 Gbps').described).toEqual([
      { ends: ['a', 'b'], bytesPerSecond: 1_250_000_000 },
    ]);
    expect(read('source,target,speed\na,b,8 Mbit/s\nb,c,1 MB/s\nc,d,').described).toEqual([
      { ends: ['a', 'b'], bytesPerSecond: 1_000_000 },
      { ends: ['b', 'c'], bytesPerSecond: 1_000_000 },
    ]);
    expect(read('source,target,LinkSpeed,LinkSpeedUnits,LinkSpeedRaw\na,b,10-20,G,\nb,c,40,G,4e10').described).toEqual([
      { ends: ['b', 'c'], bytesPerSecond: 5_000_000_000 },
    ]);
    for (const micro of ['\u00b5', '\u03bc'])
      expect(read(`source,target,delay (${micro}s)\na,b,500\nb,c,700 ${micro}s`).described).toMatchObject([
        { delay: 0.5 },
        { delay: 0.7 },
      ]);
    expect(read('source,target,speed\na,b,8 MBit/s').described).toMatchObject([{ bytesPerSecond: 1_000_000 }]);
    for (const unit of ['MBps', 'MB/s', 'Mbps', 'Mbit/s', 'Mbit', 'kBps']) {
      const bytesPerSecond = { MB: 1_000_000, Mb: 125_000, kB: 1_000 }[unit.slice(0, 2)];
      expect(read(`source,target,bandwidth_${unit}\na,b,1`).described).toMatchObject([{ bytesPerSecond }]);
      expect(read(`source,target,bandwidth\na,b,1 ${unit}`).described).toMatchObject([{ bytesPerSecond }]);
    }
    expect(read('source,target,bandwidth\na,b,10')).toMatchObject({
      described: [],
      notes: [expect.stringMatching(/ignored link attributes: bandwidth/)],
    });
  });

  test.each([
    [
      'a b c d\nb c\nd e\nf',
      ['a-b', 'a-c', 'a-d', 'b-c', 'd-e'],
      /^the file is treated as an adjacency list, with one node and its neighbors on each line$/,
    ],
    ['1 2 3\n2 3\n4', ['1-2', '1-3', '2-3'], /^the file is treated as an adjacency list/],
    ['a;b;c\nb;c', ['a-b', 'a-c', 'b-c'], /^the file is treated as an adjacency list/],
    ['a: b, c\nb: c\nc:', ['a-b', 'a-c', 'b-c'], /^the file is treated as an adjacency list/],
    ["a: [b, 'c'] # two\n'b': {\"c\"}\nc: []", ['a-b', 'a-c', 'b-c'], /^the file is treated as an adjacency list/],
    ['a: "New York", b # the first\nb: c', ['a-New York', 'a-b', 'b-c'], /^the file is treated as an adjacency list/],
    [
      'ann bob eve\nbob ann cid\ncid bob eve\neve cid ann',
      ['ann-bob', 'ann-eve', 'bob-cid', 'cid-eve'],
      /^the file is treated as an adjacency list/,
    ],
    ['1 2 4\n2 1 3\n3 2 4\n4 3 1', ['1-2', '1-4', '2-3', '3-4'], /^the file is treated as an adjacency list/],
    ['1 2 3\n2\n3', ['1-2', '1-3'], /^the file is treated as an adjacency list/],
    ['00:00:01 s 1\n00:00:02 s 1', ['00:00:01-s', '00:00:02-s'], /^only the first two columns/],
    ['a b 5\nc\nb c 7', ['a-b', 'b-c'], /^only the first two columns/],
    ['1 2 0.5\n2 3', ['1-2', '2-3'], /^only the first two columns/],
    ['1 2 10\n2 3 20\n4', ['1-2', '2-3'], /^only the first two columns/],
    ['ann bob friend\nbob eve', ['ann-bob', 'bob-eve'], /^only the first two columns/],
    ['2 3 5\n3 4 7\n4 2 9', ['2-3', '3-4', '4-2'], /^only the first two columns/],
    ['0\n1 2 3\n2\n3', ['1-2', '1-3'], /^the file is treated as an adjacency list/],
    ['a,b,c\nb,c,\nc,,', ['a-b', 'a-c', 'b-c'], /^the file is treated as an adjacency list/],
  ])('parseGraph distinguishes an adjacency list from a weighted edge list: %j', (text, links, note) => {
    expect(read(text)).toMatchObject({ links, notes: [expect.stringMatching(note)] });
  });

  test.each([
    'source;target;delay_ms\na;b;20,5',
    ',source,target,delay_ms\n0,a,b,20.5',
    "a b {'delay_ms': 20.5}",
    "a,b,{'delay_ms': np.float64(20.5)}",
  ])('parseGraph reads the delay that a spreadsheet, pandas or NetworkX wrote in %j', (text) => {
    expect(read(text)).toMatchObject({
      described: [{ ends: ['a', 'b'], delay: 20.5 }],
      notes: ['link delay is read from "delay_ms", in ms'],
    });
  });

  test('parseGraph adds a note about comment lines that look like links', () => {
    const note = 'skipped 2 lines (starting at line 3) as comments; quote names that start with # or %';
    expect(read('source,target\na,b\n#linux,a\n# the south, old\n#linux,b')).toMatchObject({
      links: ['a-b'],
      notes: [note],
    });
    expect(read('#source,target\na,b\n"#linux",a')).toMatchObject({ links: ['a-b', '#linux-a'], notes: [] });
  });

  test.each([
    ['person1,person2\nann,bob', ['the first line, "person1,person2", is treated as a link', 'the last line']],
    ['10.0.0.1,10.0.0.2\n10.0.0.3,10.0.0.4\n10.0.0.4,10.0.0.5', ['the first line']],
    ['ann bob\nbob eve\nTotal 2', ['the last line, "Total 2", is treated as a link']],
    ['source,target\nann,bob\nbob,eve\nSum,2', ['the last line, "Sum,2", is treated as a link']],
    ['source,target\n1,2\n2,3\nTotal,2', ['the last line']],
    ['source,target\nnode1,node2\nnode3,node4\nnode4,node5', []],
    ['source,target\nsource1,target1\nsource1,target2', []],
    ['node1,node2\nann,bob\nbob,eve', []],
    ['n1 n2\nn2 n3', []],
    ['1 2\n2 3\n3 4\n4 1', []],
    ['3 0\n0 1\n1 2\n2 3', []],
    ['a b\nc', []],
  ])(
    'parseGraph adds a note about the first or the last link of %j only if it may be something else',
    (text, notes) => {
      expect(read(text).notes).toEqual(notes.map((note) => expect.stringContaining(note)));
    },
  );

  test.each([
    ['# north\n1 2\n# south\n2 4', []],
    ['# links\na,1\nb,1', []],
  ])('parseGraph accepts a commented edge list that merely resembles the LGL format: %j', (text, notes) => {
    expect(read(text)).toMatchObject({ links: { length: 2 }, notes });
  });

  test('parseGraph adds notes about skipped self-loops and conflicting link definitions', () => {
    expect(read('a b\na a\nb b').notes).toEqual(['skipped self-loops on 2 lines (starting at line 2)']);
    expect(read('source,target,delay\na,b,5\nb,a,7').notes).toContain(
      'skipped 1 line (starting at line 3) with a delay or bandwidth that conflicts with an earlier definition of the same link',
    );
  });

  test.each([
    ['a,b\n, b', 'line 2: ", b" lacks a node name; a link requires two names'],
    ['1 2, 7\n2 3, 5', 'line 1: "1 2, 7" has several names in the column "1 2"'],
    ['Quelle;Ziel\na;b\nb;c', 'line 1: "Quelle;Ziel" may be a title or a header'],
    ['source,target\na,b\nEnd', 'line 3: "End" is not a link'],
    ['Backbone\na,b\nb,c', 'line 1: "Backbone" may be a title or a header'],
    ['Campus backbone\na b\nb c', 'line 1: "Campus backbone" may be a title or a header'],
    ['Network 1\n1 2\n2 3', 'line 1: "Network 1" may be a title or a header'],
    ['3\n2\n0 1\n1 2', 'line 1: "3" may be a title or a header'],
    ['node1 node2\nnode3 node4\nnode4 node5', 'line 1: "node1 node2" may be a header or a link'],
    ['user1,user2\nuser17,user22\nuser22,user30', 'line 1: "user1,user2" may be a header or a link'],
    ['3 2\n0 15 20\n1 50 60\n2 70 35\n0 1 53\n1 2 32', 'line 1: "3 2" looks like a node count and a link count'],
    ['2 3\n0 1 53\n1 2 32', 'looks like a node count and a link count'],
    ['3 3 2\n1 2 7\n2 3 9', 'looks like a node count and a link count'],
    ['a,b\nsource,target\nb,c', 'line 1: "a,b" names a node, but precedes the header'],
    ['# 1\n2 3\n# 2\n3 4', 'unsupported file format: LGL'],
    ['4 3\n3 2\n2 1\n1 4', 'line 1: "4 3" looks like a node count and a link count'],
    [
      'Room 1,Room 2\nRoom 1,Room 3',
      'line 1: "Room 1,Room 2" can be split in more than one way; put the names in double quotes',
    ],
    ['a,', 'line 1: "a," cannot be split into node names'],
    ['# nothing', 'the graph must contain at least one node'],
    ['a "b', 'line 1: "a "b" has an unterminated quote'],
    [
      'city1,city2,km\nBern,Basel,95',
      'line 1: "city1,city2,km" may be a title or a header; start it with "# " to skip it, or add a header line',
    ],
    ['a b\nb c\nc, Bern', 'with the same separator on every line'],
    [
      'a,b\nb c',
      'line 2: "b c" has several names in the column "b c"; write one link per line, with the same separator',
    ],
    ['source,target,delay\na,b,soon', 'line 2: invalid link delay "soon": must be a non-negative number'],
    [
      'source,target,delay\na,b,1,5',
      'line 2: "a,b,1,5" has more columns than the header; name every column, and put values that contain the separator in double quotes',
    ],
    ['"from" "to"\n"1" "a" "b"\n"2" "b" "c"', 'name every column'],
    [
      'source\ttarget\tdelay\na\tb\t1,250',
      'invalid link delay "1,250": must be a non-negative number with an optional unit, for example 1.5',
    ],
    ['source;target;speed\na;b;1 Mbps\nb;c;15', 'line 3: invalid link speed "15": must be a number with a unit'],
    ['node;neighbors\na;b,c\nb;c,d', 'line 2: "a;b,c" has several names in the column "b,c"'],
    ['a pp b\nb pp c', 'line 1: "a pp b" has more than two names'],
    ['20 1 2\n20 2 3\n40 1 2', '"20 1 2" looks like a time and two nodes'],
    [
      '100 CONN 1 2 up\n200 CONN 1 2 down',
      'contact trace of the ONE simulator; use it as "mobility: { contacts: FILE }"',
    ],
    ['source,target,delay\na,b,-3', 'line 2: invalid link delay "-3"'],
    [
      'graph G {\n a -- b;\n}',
      /^unsupported file format: DOT; convert the file to GraphML, GML, an edge list or an adjacency list$/,
    ],
    ['{"nodes": []}', 'unsupported file format: JSON'],
    ['*Vertices 2\n1 "a"\n2 "b"', 'unsupported file format: Pajek'],
    ['*Vertices 3\n*Edgeslist\n1 2 3', 'unsupported file format: Pajek'],
    ['# hub\na\nb', 'unsupported file format: LGL'],
    ['# a\n2 0.5\n# b\n3 1', 'line 2: "2 0.5" has a measurement'],
    ['# a\nb 0.5\nc 2', 'unsupported file format: LGL'],
    ['% a comment\n*Vertices 2\n*Edges\n1 2', 'unsupported file format: Pajek'],
    ['%%MatrixMarket matrix coordinate\n2 2 1\n1 2', 'unsupported file format: Matrix Market'],
    ['c a road\np edge 3 2\ne 1 2\ne 2 3', 'unsupported file format: DIMACS'],
    ['<?xml version="1.0"?>\n<gexf version="1.2"/>', 'unsupported file format: GEXF'],
    ['LEDA.GRAPH\nstring', 'unsupported file format: LEDA'],
    ['>>graph6<<D?{', 'unsupported file format: graph6'],
    ['a 2\nb {}\nc {}\nb 0\nc 0', 'unsupported file format: multiline adjacency list'],
    ['nodedef>name VARCHAR\na\nedgedef>node1 VARCHAR\na,b', 'unsupported file format: GDF'],
    ['1 January\n2 February\n#\n1 2 next', 'unsupported file format: TGF'],
    ['4 3\n2 3 4\n1\n1\n1', 'looks like a node count and a link count'],
    ['3 2 1\n2 7\n1 7 3 9\n2 9', 'looks like a node count and a link count'],
    ['4 4\n2 4\n1 3\n2 4\n1 3', 'looks like a node count and a link count'],
    ['0 1 1\n1 0 1\n1 1 0', 'adjacency matrices are not supported'],
    ['name;a;b\na;1;2\nb;2;1', 'adjacency matrices are not supported'],
    ['\ta\tb\na\t0\t1\nb\t1\t0', 'adjacency matrices are not supported'],
    [',a,b\na,,1\nb,1,', 'adjacency matrices are not supported'],
    ['3 4\n1 2\n2 3\n3 1\n1 2', 'line 1: "3 4" looks like a node count and a link count; remove the line'],
    [
      'hub a b c\na b',
      'line 1: "hub a b c" has more than two names; for an adjacency list, start each line with "NODE: "',
    ],
    ['a:b,c\nb:c', 'line 1: "a:b,c" has an ambiguous colon; for an adjacency list, add a space after the colon'],
    ['\na: []\nb:\n  - a', 'unsupported file format: YAML; convert'],
    ['a: {b: 5}\nb: {c: 7}', 'line 1: "a: {b: 5}" has an unclosed bracket'],
    ['a: [b, c\nb: [c]', 'line 1: "a: [b, c" has an unclosed bracket'],
    ['a->b\nb->c', 'line 1: "a->b" cannot be split into node names'],
    ['(0, 1) (0, 2) {}', 'line 1: "(0, 1) (0, 2)" has an unclosed bracket'],
  ])('parseGraph rejects %j with a helpful message', (text, message) => {
    expect(() => read(text)).toThrow(message);
  });
});

const graphml = (...body: string[]) =>
  ['<?xml version="1.0"?>', '<graphml xmlns="http://graphml.graphdrawing.org/xmlns">', ...body, '</graphml>'].join(
    '\n',
  );

describe('parseGraph with GraphML', () => {
  test('GraphML nodes are named after their IDs, regardless of element order, extra data and namespace', () => {
    const text = graphml(
      '<key id="d0" for="edge" attr.name="weight" attr.type="double"/>',
      '<graph id="G" edgedefault="directed">',
      '<edge source="a&amp;b" target="c"><data key="d0">1.0</data></edge>',
      '<node id="a&amp;b"/><node id="c"><data key="d1">Bern</data></node><node id="d"/>',
      '<edge source="c" target="a&amp;b"/><edge source="d" target="d"/>',
      '</graph>',
    );
    const graph = { names: ['a&b', 'c', 'd'], links: ['a&b-c'] };
    expect(read(text)).toMatchObject(graph);
    for (const directed of [text, 'graph [ directed 1 node [ id 1 ] ]'])
      expect(read(directed).notes).toContain('the graph is directed, but all links are treated as bidirectional');
    expect(read(text.replace(' xmlns="http://graphml.graphdrawing.org/xmlns"', ''))).toMatchObject(graph);
  });

  test('parseGraph reads node labels, link delays and link bandwidths from GraphML', () => {
    const text = graphml(
      '<key id="d0" for="node" attr.name="label"/><key id="d1" for="node" attr.name="Latitude"/>',
      '<key id="d2" for="edge" attr.name="LinkSpeedRaw"/><key id="d3" for="edge" attr.name="delay"><default>5</default></key>',
      '<graph><node id="0"><data key="d0">Geneva</data><data key="d1">46.2</data></node>',
      '<node id="1"><data key="d0">Bern</data></node><node id="2"><data key="d0">Bern</data></node><node id="3"/>',
      '<edge source="0" target="1"><data key="d2">8000000000.0</data></edge><edge source="1" target="2"><data key="d3">9</data></edge></graph>',
    );
    expect(read(text)).toEqual({
      names: ['Geneva', 'Bern (1)', 'Bern (2)', '3'],
      links: ['Geneva-Bern (1)', 'Bern (1)-Bern (2)'],
      described: [
        { ends: ['Geneva', 'Bern (1)'], delay: 5, bytesPerSecond: 1_000_000_000 },
        { ends: ['Bern (1)', 'Bern (2)'], delay: 9 },
      ],
      notes: [
        'ignored node attributes: Latitude',
        'link bandwidth is read from "LinkSpeedRaw", in bits per second; the value is missing for 1 of 2 links',
        'link delay is read from "delay", in ms',
        'nodes are named after their labels; for example, node 0 is named Geneva',
      ],
    });
  });

  test.each([
    ['<a>', /^line 1: the root element must be <graphml>, not <a>$/],
    ['<a b', /^line 1: invalid XML: /],
    [graphml('<graph>', '<node id="a">', '</graph>'), /^line 5: invalid XML: /],
    [graphml(), /the document has no <graph>/],
    [graphml('<graph/>'), /the graph must contain at least one node/],
    [graphml('<graph>', '<node/>', '</graph>'), /^line 4: <node> is missing the "id" attribute$/],
    [graphml('<graph>', '<node id="a"/>', '<node id="a"/>', '</graph>'), /^line 5: duplicate node ID "a"/],
    [
      graphml('<graph>', '<node id="a"/>', '<edge source="a" target="b"/>', '</graph>'),
      /^line 5: an edge refers to unknown node "b"/,
    ],
    [
      graphml('<graph>', '<node id="a"/>', '<edge source="a"/>', '</graph>'),
      /^line 5: <edge> is missing the "target" attribute/,
    ],
    [graphml('<graph>', '<node id="a"><graph/></node>', '</graph>'), /^line 4: the file must contain only one graph/],
    [
      graphml('<graph>', '<hyperedge/>', '</graph>'),
      /^line 4: hyperedges are not supported; use one edge for each pair of nodes/,
    ],
    [
      graphml('<graph><edge source="a" target="b">', '<data key="delay">1</data>', '<data key="delay">2</data>'),
      /^line 5: <edge> has more than one <data> element for "delay"; keep only one value$/,
    ],
    [
      graphml('<key id="k" attr.name="label"/><graph><node id="a"><data key="k">x</data><data key="label">y</data>'),
      /^line 3: <node> has more than one <data> element for "label"/,
    ],
    [graphml('<graph><node id="&x;"/></graph>'), /^line 3: invalid XML: undefined entity/],
    [graphml('<graph>', '<a>'.repeat(30_000)), /^line 4: elements are nested more than 100 levels deep/],
  ])('parseGraph rejects the GraphML document %.80j with a helpful message', (text, message) => {
    expect(() => read(text)).toThrow(message);
  });
});

describe('parseGraph with GML', () => {
  test('parseGraph reads node labels and link attributes from GML and ignores layout information', () => {
    const text = `Creator "a program"
graph [
  directed 0
  # Zürich has an entity
  node [ id 0 label "Z&#252;rich" graphics [ x 5 label "no" ] ]
  node
  [
    id 1
    label "Bern"
  ]
  edge [ source 0 target 1 LinkSpeedRaw "1000000.0" ]
  edge [ source 1 target 1 ]
]`;
    expect(read(text)).toMatchObject({
      names: ['Zürich', 'Bern'],
      links: ['Zürich-Bern'],
      described: [{ ends: ['Zürich', 'Bern'], bytesPerSecond: 125_000 }],
    });
  });

  test('GML can contain hexadecimal entities, signed numbers, and the NAN that NetworkX writes for a missing value', () => {
    const nodes = 'node [ id 0 label "Z&#xFC;rich" ] node [ id 1 label "b" ] node [ id 2 label "c" ]';
    const edges = 'edge [ source 0 target 1 delay +5.E0 ] edge [ source 1 target 2 delay NAN ]';
    expect(read(`graph [ ${nodes} ${edges} ]`)).toMatchObject({
      links: ['Zürich-b', 'b-c'],
      described: [{ ends: ['Zürich', 'b'], delay: 5 }],
    });
  });

  test('a GML node is named after its ID if its label has a wildcard', () => {
    const text = 'graph [ node [ id 0 label "?" ] node [ id 1 label "Bern" ] edge [ source 0 target 1 ] ]';
    expect(read(text)).toMatchObject({ names: ['0', 'Bern'] });
  });

  test('GML nodes are named after their IDs if labels would collide with the IDs of other nodes', () => {
    const node = (id: number) => `node [ id ${id} label "${id + 1}" ]`;
    expect(read(`graph [ ${node(0)} ${node(1)} ${node(2)} edge [ source 0 target 1 ] ]`)).toMatchObject({
      names: ['1', '2', '3'],
      links: ['1-2'],
    });
    expect(read(`graph [ ${node(0)} node [ id 1 ] edge [ source 0 target 1 ] ]`)).toMatchObject({
      names: ['0', '1'],
      links: ['0-1'],
    });
  });

  test.each([
    ['graph [\nnode [ label "a" ] ]', 'line 2: the "node" list is missing the "id" key'],
    ['graph [\nnode [ id 1 ]\nedge [ source 1 target 2 ] ]', 'line 3: an edge refers to unknown node "2"'],
    ['graph [\nnode [ id 1 ]', 'line 2: the "graph" list is missing its closing "]"'],
    ['graph [ node [ id 1 label "a"\nlabel "b" ] ]', 'line 2: duplicate key "label"'],
    ['graph [ ]\n]', 'line 2: unexpected "]"'],
    ['graph [ node [ id 1\nlabel "x ] ]', 'line 2: unterminated quote'],
    ['graph [ ]\ngraph [ ]', 'line 2: the file must contain only one graph'],
  ])('parseGraph rejects the GML text %j and reports the line number', (text, message) => {
    expect(() => read(text)).toThrow(message);
  });
});

test('parseGraph mentions 20,000 unused GraphML default values in a single note instead of copying them to every edge', {
  tags: ['slow'],
}, () => {
  const keys = Array.from({ length: 20_000 }, (_, at) => `<key id="k${at}" for="edge"><default>x</default></key>`).join(
    '',
  );
  const edges = '<edge source="a" target="b"/>'.repeat(20_000);
  expect(read(`<graphml>${keys}<graph><node id="a"/><node id="b"/>${edges}</graph></graphml>`)).toEqual({
    names: ['a', 'b'],
    links: ['a-b'],
    described: [],
    notes: [expect.stringMatching(/^ignored link attributes: k0, k1, /)],
  });
});

test('a DOT file with graph attributes is not mistaken for GML', () => {
  expect(() => read('graph G {\n  graph [splines=true];\n  a -- b;\n}')).toThrow('unsupported file format: DOT');
});

test('a GraphML node inside another node is rejected', () => {
  const text = '<graphml><graph><node id="a"><node id="b"/></node></graph></graphml>';
  expect(() => read(text)).toThrow('<node> must not be inside <node>');
});

test('an adjacency list with 50,000 lines is parsed before the test times out', { tags: ['slow'] }, () => {
  const lines = Array.from({ length: 50_000 }, (_, at) => `n${at}: n${at + 1}`);
  expect(read(lines.join('\n')).links).toHaveLength(50_000);
});

test('parseGraph decodes the named and numeric entities in GML labels', () => {
  // cspell:ignore uuml Genève Köln
  const labels = ['Z&uuml;rich', 'Gen&#xE8;ve', 'K&#246;ln', 'AT&T &copy &nothing;'];
  const nodes = labels.map((label, at) => `node [ id ${at} label "${label}" ]`);
  expect(read(`graph [ ${nodes.join(' ')} ]`).names).toEqual(['Zürich', 'Genève', 'Köln', 'AT&T &copy &nothing;']);
});
