import { describe, expect, it } from 'vitest';
import { parseGraph } from '../../../../src/testbed/scenario/topology/formats/graph-file.js';

/** Names, links, and what a reader has to say besides. */
function read(text: string) {
  const notes: string[] = [];
  const { names, links, described = [] } = parseGraph(text, (note) => notes.push(note));
  return { names, links: links.map((ends) => ends.join('-')), described, notes };
}

describe('an edge list', () => {
  it('names the ends of links, separated by blanks or commas, and nodes without links', () => {
    expect(read('# a road\nLausanne Geneva\nGeneva,Nyon , 3.5\n\n%\n Bern\t\r\n')).toMatchObject({
      names: ['Lausanne', 'Geneva', 'Nyon', 'Bern'],
      links: ['Lausanne-Geneva', 'Geneva-Nyon'],
      notes: [
        expect.stringMatching(/^only the two names in each line are read; begin with a line as source,target,delay_ms/),
      ],
    });
  });

  it.each([
    ['tabs', 'x1\tx2\nx2\tx3\n'],
    ['semicolons', 'x1;x2\nx2;x3'],
    ['carriage returns', 'x1 x2\rx2 x3\r'],
    ['quotes', '"x1","x2"\r\n"x2","x3"\r\n'],
    ['a byte order mark', '\uFEFFx1 x2\nx2 x3'],
    ['bars', 'x1|x2|0\nx2|x3|-1'],
    ['comments behind links', 'x1 x2 # a road, old\nx2 x3 #'],
    ['arrows', 'x1 -> x2\nx2 -- x3'],
    ['comments behind quotes', '"x1" x2 # a "road"\n"x2" "x3" #'],
    ['an empty comment', 'x1 x2\n#\n# the south\n#\nx2 x3'],
    ['a header in quotes', '"Source","Target"\n"x1","x2"\n"x2","x3"'],
    ['a header', 'Source,Target,Type,Weight\nx1,x2,Undirected,1\nx2,x3,Undirected,1'],
    ['a header with the ends elsewhere', 'Id;"Source";"Target"\n7;x1;x2\n8;x2;x3'],
    ['a dictionary, as NetworkX writes it', "x1 x2 {}\nx2 x3 {'weight': 3, 'color': 'red'}"],
    ['a link again, in either direction', 'x1 x2\nx2 x1\nx2 x3\nx1 x2'],
    ['a loop', 'x1 x2\nx2 x3\nx3 x3'],
  ])('is the same graph with %s', (_what, text) => {
    expect(read(text)).toMatchObject({ names: ['x1', 'x2', 'x3'], links: ['x1-x2', 'x2-x3'] });
  });

  it('may have blanks, commas and quotes in a name', () => {
    expect(read('New York,Boston\n"Washington, D.C.","New York"').links).toEqual([
      'New York-Boston',
      'Washington, D.C.-New York',
    ]);
    expect(read('"the ""Hub""" Boston').names).toEqual(['the "Hub"', 'Boston']);
    expect(read('1 2, 7\n2 3, 5').links).toEqual(['1-2', '2-3']);
  });

  it('may say what its links do, and what is not used is told', () => {
    expect(read('from,to,delay_ms,Bandwidth (Mbps),km\na,b,20,100,7\nb,c,0.4,,9')).toMatchObject({
      described: [
        { ends: ['a', 'b'], delay: 20, bytesPerSecond: 12_500_000 },
        { ends: ['b', 'c'], delay: 0.4 },
      ],
      notes: [
        'links have the delay of "delay_ms", in ms',
        'links have the bandwidth of "Bandwidth (Mbps)", in mbps; it is missing for 1 of 2',
        expect.stringMatching(/^of links this is not used: km; /),
      ],
    });
    expect(read('from,to,delay_ms,\na,b,,7').notes.join()).toMatch(
      /delay_ms; no value is a number.*a column without a name; only/,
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
      notes: [expect.stringMatching(/not used: bandwidth/)],
    });
  });

  it.each([
    ['a b c d\nb c\nd e\nf', ['a-b', 'a-c', 'a-d', 'b-c', 'd-e'], /^each line is read as a node and its neighbors$/],
    ['1 2 3\n2 3\n4', ['1-2', '1-3', '2-3'], /^each line is read as a node/],
    ['a;b;c\nb;c', ['a-b', 'a-c', 'b-c'], /^each line is read as a node/],
    ['a: b, c\nb: c\nc:', ['a-b', 'a-c', 'b-c'], /^each line is read as a node/],
    ["a: [b, 'c'] # two\n'b': {\"c\"}\nc: []", ['a-b', 'a-c', 'b-c'], /^each line is read as a node/],
    ['a: "New York", b # the first\nb: c', ['a-New York', 'a-b', 'b-c'], /^each line is read as a node/],
    [
      'ann bob eve\nbob ann cid\ncid bob eve\neve cid ann',
      ['ann-bob', 'ann-eve', 'bob-cid', 'cid-eve'],
      /^each line is read as a node/,
    ],
    ['1 2 4\n2 1 3\n3 2 4\n4 3 1', ['1-2', '1-4', '2-3', '3-4'], /^each line is read as a node/],
    ['1 2 3\n2\n3', ['1-2', '1-3'], /^each line is read as a node/],
    ['00:00:01 s 1\n00:00:02 s 1', ['00:00:01-s', '00:00:02-s'], /^only the two names/],
    ['a b 5\nc\nb c 7', ['a-b', 'b-c'], /^only the two names/],
    ['1 2 0.5\n2 3', ['1-2', '2-3'], /^only the two names/],
    ['1 2 10\n2 3 20\n4', ['1-2', '2-3'], /^only the two names/],
    ['ann bob friend\nbob eve', ['ann-bob', 'bob-eve'], /^only the two names/],
    ['4 3 1\n1 2 1\n2 3 1\n3 1 1\n4 1 1', ['4-3', '1-2', '2-3', '3-1', '4-1'], /^only the two names/],
    ['4 3\n3 2\n2 1\n1 4', ['4-3', '3-2', '2-1', '1-4'], /^its first line, "4 3", is read as a link/],
  ])('may be an adjacency list, but weights are no neighbors: %j', (text, links, note) => {
    expect(read(text)).toMatchObject({ links, notes: [expect.stringMatching(note)] });
  });

  it('tells which comments may be links', () => {
    const note =
      'left out as comments: 2 lines (the first is line 3); a name that begins with # or % must be in quotes';
    expect(read('source,target\na,b\n#linux,a\n# the south, old\n#linux,b')).toMatchObject({
      links: ['a-b'],
      notes: [note],
    });
    expect(read('#source,target\na,b\n"#linux",a')).toMatchObject({ links: ['a-b', '#linux-a'], notes: [] });
  });

  it.each([
    ['Quelle;Ziel\na;b\nb;c', ['Quelle-Ziel', 'a-b', 'b-c'], 'its first line, "Quelle;Ziel", is read as a link'],
    [
      'person1,person2\nann,bob',
      ['person1-person2', 'ann-bob'],
      'its first line, "person1,person2", is read as a link',
    ],
    ['n1 n2\nn3 n4\nn4 n5', ['n1-n2', 'n3-n4', 'n4-n5'], undefined],
    ['10.0.0.1,10.0.0.2\n10.0.0.3,10.0.0.4', ['10.0.0.1-10.0.0.2', '10.0.0.3-10.0.0.4'], undefined],
    ['a b\nc', ['a-b'], undefined],
  ])('tells of a first line that may be names of columns: %j', (text, links, note) => {
    const { notes, ...graph } = read(text);
    expect(graph).toMatchObject({ links });
    expect(notes.map((each) => each.slice(0, note?.length))).toEqual(note === undefined ? [] : [note]);
  });

  it.each([
    ['# 1\n2 3\n# 2\n3 4', [expect.stringContaining('if this is LGL')]],
    ['# a\n2 0.5\n# b\n3 1', [expect.stringContaining('if this is LGL')]],
    ['# north\n1 2\n# south\n2 4', []],
    ['# links\na,1\nb,1', []],
  ])('reads links under comments that are not surely LGL: %j', (text, notes) => {
    expect(read(text)).toMatchObject({ links: { length: 2 }, notes });
  });

  it('tells which loops it leaves out, and links that contradict one another', () => {
    expect(read('a b\na a\nb b').notes).toEqual([
      'left out: 2 lines (the first is line 2) that link a node with itself',
    ]);
    expect(read('source,target,delay\na,b,5\nb,a,7').notes).toContain(
      'left out: 1 line (the first is line 3) with another delay or bandwidth than an earlier line has for the link',
    );
  });

  it.each([
    ['a b\n, c', 'line 2: ", c" lacks a name; write two'],
    ['a,', 'line 1: "a," lacks a name'],
    ['# nothing', 'there is no node in this graph'],
    ['a "b', 'line 1: "a "b": a quote is not closed'],
    [
      'city1,city2,km\nBern,Basel,95',
      'line 1: "city1,city2,km" looks like names of columns: call those of the two ends source and target',
    ],
    ['a b c\nNew York, Bern', 'line 2: "New York, Bern": its names are not separated as in line 1'],
    ['a,b\nb c', 'line 2: "b c": its names are not separated as in line 1'],
    ['source,target,delay\na,b,soon', 'line 2: the delay of a link is "soon"; it must be a number from 0'],
    [
      'source,target,delay\na,b,1,5',
      'line 2: "a,b,1,5" has more values than the first line has names; a decimal comma must be a point',
    ],
    ['"from" "to"\n"1" "a" "b"\n"2" "b" "c"', 'and each column needs a name'],
    ['source;target;delay\na;b;20,5', 'the delay of a link is "20,5"; it must be a number from 0, as 1.5'],
    [
      'source;target;speed\na;b;1 Mbps\nb;c;1,5 Mbps',
      'line 3: the speed of a link is "1,5 Mbps"; it must be a number with its unit',
    ],
    ['node;neighbors\na;b,c\nb;c,d', 'line 2: "a;b,c" has several names in one column'],
    ['a pp b\nb pp c', 'line 1: "a pp b" has more than two names'],
    ['20 1 2\n20 2 3\n40 1 2', 'this is a list of contacts, each with its time'],
    ['100 CONN 1 2 up\n200 CONN 1 2 down', 'this is a list of contacts of ONE'],
    ['source,target,delay\na,b,-3', 'line 2: the delay of a link is "-3"'],
    ['graph G {\n a -- b;\n}', 'this is DOT, which is not read; save the graph as GraphML, as GML or as an edge list'],
    ['{"nodes": []}', 'this is JSON'],
    ['*Vertices 2\n1 "a"\n2 "b"', 'this is Pajek'],
    ['*Vertices 3\n*Edgeslist\n1 2 3', /this is Pajek.* edge list$/],
    ['# hub\na\nb', 'this is LGL'],
    ['# a\nb 0.5\nc 2', 'this is LGL'],
    ['% a comment\n*Vertices 2\n*Edges\n1 2', 'this is Pajek'],
    ['%%MatrixMarket matrix coordinate\n2 2 1\n1 2', 'this is Matrix Market'],
    ['c a road\np edge 3 2\ne 1 2\ne 2 3', 'this is DIMACS'],
    [
      '<?xml version="1.0"?>\n<gexf version="1.2"/>',
      'nx.write_graphml(nx.Graph(nx.to_dict_of_lists(nx.read_gexf("FILE", relabel=True))), "graph.graphml")',
    ],
    ['LEDA.GRAPH\nstring', 'this is LEDA'],
    ['>>graph6<<D?{', 'this is graph6'],
    ['a 2\nb {}\nc {}\nb 0\nc 0', 'this is a multiline adjacency list'],
    ['nodedef>name VARCHAR\na\nedgedef>node1 VARCHAR\na,b', 'this is GDF'],
    ['1 January\n2 February\n#\n1 2 next', 'this is TGF'],
    ['4 3\n2 3 4\n1\n1\n1', 'this is METIS'],
    ['3 2 1\n2 7\n1 7 3 9\n2 9', 'this is METIS'],
    ['4 4\n2 4\n1 3\n2 4\n1 3', 'this is METIS'],
    ['0 1 1\n1 0 1\n1 1 0', 'this is an adjacency matrix'],
    ['name;a;b\na;1;2\nb;2;1', 'pandas.read_csv("FILE", sep=";", index_col=0)'],
    ['\ta\tb\na\t0\t1\nb\t1\t0', 'this is an adjacency matrix'],
    [',a,b\na,,1\nb,1,', 'this is an adjacency matrix'],
    ['3 4\n1 2\n2 3\n3 1\n1 2', 'line 1: "3 4" are the numbers of nodes and links: leave this line out'],
    [
      'hub a b c\na b',
      'line 1: "hub a b c" has more than two names: if these are neighbors, begin each line as "NODE: "',
    ],
    ['a:b,c\nb:c', 'line 2: "b:c": if neighbors follow the colon, write a blank behind it'],
    ['\na: []\nb:\n  - a', 'this is YAML, which is not read'],
    ['a: {b: 5}\nb: {c: 7}', 'line 1: "a: {b: 5}": a bracket is not closed'],
    ['a: [b, c\nb: [c]', 'line 1: "a: [b, c": a bracket is not closed'],
    ['a->b\nb->c', 'line 1: "a->b" is one word: write a blank or a comma in place of "->"'],
    ['(0, 1) (0, 2) {}', 'line 1: "(0, 1) (0, 2) {}": a bracket is not closed'],
  ])('%j is refused, with its line where there is one', (text, message) => {
    expect(() => read(text)).toThrow(message);
  });
});

const graphml = (...body: string[]) =>
  ['<?xml version="1.0"?>', '<graphml xmlns="http://graphml.graphdrawing.org/xmlns">', ...body, '</graphml>'].join(
    '\n',
  );

describe('a GraphML document', () => {
  it('names nodes by their ids, in any order with the edges, whatever data and namespace it has', () => {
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
      expect(read(directed).notes).toContain('the graph is directed, but links count in both directions');
    expect(read(text.replace(' xmlns="http://graphml.graphdrawing.org/xmlns"', ''))).toMatchObject(graph);
  });

  it('gives nodes their labels, and links their delays and bandwidths', () => {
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
        'of nodes this is not used: Latitude',
        'links have the bandwidth of "LinkSpeedRaw", in bits per second; it is missing for 1 of 2',
        'links have the delay of "delay", in ms',
        'nodes are called by their labels: 0 is Geneva',
      ],
    });
  });

  it.each([
    ['<a>', /^line 1: the document is a <a>; it must be a <graphml>$/],
    ['<a b', /^line 1: this is no XML: /],
    [graphml('<graph>', '<node id="a">', '</graph>'), /^line 5: this is no XML: /],
    [graphml(), /there is no <graph>/],
    [graphml('<graph/>'), /there is no node in this graph/],
    [graphml('<graph>', '<node/>', '</graph>'), /^line 4: a <node> lacks its id$/],
    [graphml('<graph>', '<node id="a"/>', '<node id="a"/>', '</graph>'), /^line 5: there are two nodes "a"/],
    [
      graphml('<graph>', '<node id="a"/>', '<edge source="a" target="b"/>', '</graph>'),
      /^line 5: an edge names "b", which is no node/,
    ],
    [graphml('<graph>', '<node id="a"/>', '<edge source="a"/>', '</graph>'), /^line 5: a <edge> lacks its target/],
    [graphml('<graph>', '<node id="a"><graph/></node>', '</graph>'), /^line 4: there is a second graph/],
    [
      graphml('<graph>', '<hyperedge/>', '</graph>'),
      /^line 4: a hyperedge links more than two nodes; write an edge for each pair/,
    ],
    [graphml('<graph><node id="&x;"/></graph>'), /^line 3: this is no XML: undefined entity/],
    [graphml('<graph>', '<a>'.repeat(30_000)), /^line 4: more than 100 elements are inside one another/],
  ])('%.80j is refused with its line', (text, message) => {
    expect(() => read(text)).toThrow(message);
  });
});

describe('a GML file', () => {
  it('is nodes with their labels and links with their attributes, however it is drawn', () => {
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

  it('calls nodes by their ids where labels are ids of others', () => {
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

  it.each([
    ['graph [\nnode [ label "a" ] ]', 'line 2: a list "node" lacks its id'],
    ['graph [\nnode [ id 1 ]\nedge [ source 1 target 2 ] ]', 'line 3: an edge names "2", which is no node'],
    ['graph [\nnode [ id 1 ]', 'line 2: a list "graph" is not closed'],
    ['graph [ ]\n]', 'line 2: a ] closes nothing'],
    ['graph [ node [ id 1\nlabel "x ] ]', 'line 2: a quote is not closed'],
    ['graph [ ]\ngraph [ ]', 'line 2: there is a second graph'],
  ])('%j is refused with its line', (text, message) => {
    expect(() => read(text)).toThrow(message);
  });
});

it('takes defaults of many keys for many edges as one note, not as a value for each edge', () => {
  const keys = Array.from({ length: 20_000 }, (_, at) => `<key id="k${at}" for="edge"><default>x</default></key>`).join(
    '',
  );
  const edges = '<edge source="a" target="b"/>'.repeat(20_000);
  expect(read(`<graphml>${keys}<graph><node id="a"/><node id="b"/>${edges}</graph></graphml>`)).toEqual({
    names: ['a', 'b'],
    links: ['a-b'],
    described: [],
    notes: [expect.stringMatching(/^of links this is not used: k0, k1, /)],
  });
});
