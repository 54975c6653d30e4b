// Writes known graphs, matrices and traces in randomly chosen dialects of delimited text, and parses them again. Every
// file must produce the known data or an error. Files in a common dialect must produce the data.

import { describe, expect, test } from 'vitest';
import { PeersterError } from '../../../src/core/protocol/errors.js';
import { Random } from '../../../src/core/protocol/random.js';
import { parseContactTrace } from '../../../src/testbed/network-file/contact-files.js';
import { parseGraph } from '../../../src/testbed/network-file/graphs/graph-file.js';
import { parseLatencyMatrix } from '../../../src/testbed/network-file/graphs/latency-matrix.js';
import { parsePositionTrace } from '../../../src/testbed/network-file/movement-files.js';
import { parseChurnTrace } from '../../../src/testbed/network-file/traces.js';
import { decodeText } from '../../../src/text/utf8.js';
import { replayHint, seeds } from '../../support/seeds.js';

const FILES_PER_SEED = 100;

type Names = readonly [string, string, string, string];
const NAMES: readonly Names[] = [
  ['ann', 'bob', 'eve', 'dan'],
  ['11', '12', '13', '14'],
  ['Perth,+AU1', 'Darwin,+AU2', 'Sydney,+AU3', 'Cairns,+AU4'],
  ['Perth,+AU1', 'Darwin', 'Sydney', 'Cairns,+AU4'],
  ['Room 1', 'Room 2', 'Room 3', 'Room 4'],
  ['New York', 'Boston', 'Washington, D.C.', 'Salt Lake City'],
  ['R;D', 'sales', 'legal', 'x;y'],
  ['10.0.0.1:80', '10.0.0.2:80', '10.0.0.3:80', '10.0.0.4:80'],
  ['Zürich', "L'Aquila", 'the "Hub"', '東京'],
  ['source', 'relay', 'target', 'sink'],
];

/** A way to write a table. */
interface Dialect {
  readonly names: Names;
  readonly separator: string;
  readonly quoting: 'minimal' | 'all' | 'single';
  readonly decimalMark: string;
  readonly lineEnd: string;
  readonly encoding: 'utf8' | 'utf8 with BOM';
  readonly comment: string;
  readonly hasHeader: boolean;
  /** Text above the header, or an empty string. */
  readonly title: string;
  readonly hasEmptyRows: boolean;
  /** Whether a header's columns are reversed and in uppercase, behind an unnamed column of row numbers. */
  readonly isRearranged: boolean;
}

function choose<const T>(random: Random, values: readonly T[]): T {
  return values[random.below(values.length)] as T;
}

function chooseDialect(random: Random): Dialect {
  return {
    names: choose(random, NAMES),
    separator: choose(random, [',', ' ', '\t', ';', ', ', ',\t', '   ', ' | ']),
    quoting: choose(random, ['minimal', 'minimal', 'minimal', 'all', 'single']),
    decimalMark: choose(random, ['.', '.', '.', ',']),
    lineEnd: choose(random, ['\n', '\r\n', '\r']),
    encoding: choose(random, ['utf8', 'utf8 with BOM']),
    comment: choose(random, ['', '', '# measured in May, twice', '% measured; twice', '// measured']),
    hasHeader: choose(random, [true, false]),
    title: choose(random, ['', '', '', 'Backbone', 'Campus backbone', 'Measured in May, twice', 'Run 7']),
    hasEmptyRows: choose(random, [true, false, false]),
    isRearranged: choose(random, [true, false, false]),
  };
}

type Table = readonly (readonly (string | number)[])[];

/** Writes a table as a CSV library would: with minimal quoting, a cell is quoted only if it contains the separator. */
function write(header: readonly string[], rows: Table, dialect: Dialect): string {
  const { separator, quoting, decimalMark, lineEnd, encoding, comment, hasHeader, title, hasEmptyRows } = dialect;
  const writeCell = (cell: string | number): string => {
    const text = typeof cell === 'number' ? String(cell).replace('.', decimalMark) : cell;
    if (quoting === 'single' && typeof cell === 'string') return `'${text}'`;
    const needsQuotes = text.includes('"') || text.includes(separator.trim() || separator.charAt(0));
    return quoting === 'all' || needsQuotes || (text === '' && separator.startsWith(' '))
      ? `"${text.replaceAll('"', '""')}"`
      : text;
  };
  const lines = [...(hasHeader ? [header] : []), ...rows].map((row) => row.map(writeCell).join(separator));
  const empty = hasEmptyRows ? [separator.repeat(header.length - 1)] : [];
  const top = title === '' ? [] : [title, ...empty];
  const text = [...top, ...lines.slice(0, 2), comment, ...lines.slice(2), ...empty, ''].join(lineEnd);
  return decodeText(Buffer.from(encoding === 'utf8' ? text : `\uFEFF${text}`));
}

/** Writes a table whose columns are found by name. */
function writeColumns(header: readonly string[], rows: Table, dialect: Dialect): string {
  if (!dialect.hasHeader || !dialect.isRearranged) return write(header, rows, dialect);
  const names = ['', ...header.toReversed().map((name) => name.toUpperCase())];
  return write(
    names,
    rows.map((row, at) => [at, ...row.toReversed()]),
    dialect,
  );
}

function isCommon({ names, quoting, decimalMark, comment, title, hasHeader, separator }: Dialect): boolean {
  if (title !== '' && !hasHeader) return false;
  const hasPlainNames = names === NAMES[0] || (quoting === 'all' && names !== NAMES[1] && names !== NAMES.at(-1));
  return (
    hasPlainNames && quoting !== 'single' && (decimalMark === '.' || separator === ';') && comment !== '// measured'
  );
}

interface Sample {
  readonly text: string;
  readonly parse: (text: string) => unknown;
  readonly expected: unknown;
}

function edgeList(dialect: Dialect, random: Random): Sample {
  const [a, b, c, d] = dialect.names;
  const links = choose(random, [
    [
      [a, b],
      [b, c],
      [c, d],
      [d, a],
      [a, c],
    ],
    [
      [a, b],
      [a, d],
      [a, c],
    ],
  ]);
  // A two-column header that consists of node names cannot be told from a link, so the parser adds a note instead.
  const layouts = [
    ['source', 'target', 'delay_ms'],
    ['source', 'target', 'delay_ms', 'km'],
  ];
  if (a !== 'source') layouts.push(['source', 'target']);
  if (dialect.hasHeader) layouts.push(['remark', 'source', 'target', 'delay_ms', 'km']);
  const header = choose(random, layouts);
  const cells = links.map(([source, target], at) => ({
    source,
    target,
    delay_ms: 20.25 + at,
    km: 70.5,
    remark: at === 1 ? '' : 'old',
  }));
  const rows = cells.map((row) => header.map((column) => row[column as keyof typeof row]));
  const hasDelays = dialect.hasHeader && header.includes('delay_ms');
  return {
    text: writeColumns(header, rows, dialect),
    parse(text) {
      const graph = parseGraph(text);
      return { names: graph.names.toSorted(), links: graph.links, delays: graph.described?.map(({ delay }) => delay) };
    },
    expected: {
      names: dialect.names.toSorted(),
      links,
      delays: hasDelays ? cells.map((row) => row.delay_ms) : undefined,
    },
  };
}

function latencyMatrix(dialect: Dialect, random: Random): Sample {
  const hasRowNames = dialect.names === NAMES[1] ? dialect.hasHeader : choose(random, [true, false]);
  const names = dialect.hasHeader || hasRowNames ? dialect.names : ['n1', 'n2', 'n3', 'n4'];
  const latency = (from: number, to: number): number => (from === to ? 0 : 2 ** from + 2 ** to + 0.25);
  const rows = names.map((name, from) => [...(hasRowNames ? [name] : []), ...names.map((_, to) => latency(from, to))]);
  return {
    text: write([...(hasRowNames ? [choose(random, ['', 'node'])] : []), ...names], rows, dialect),
    parse: (text) => parseLatencyMatrix(text, { values: 'oneWay', unit: 'ms' }, () => {}).described,
    expected: names.flatMap((one, from) =>
      names.flatMap((other, to) => (to > from ? [{ ends: [one, other], delay: latency(from, to) }] : [])),
    ),
  };
}

/** Returns the `columns` key that a trace without a header needs. */
const stateColumns = ({ hasHeader }: Dialect, ...columns: string[]) => (hasHeader ? {} : { columns });

function positionTrace(dialect: Dialect): Sample {
  const paths = dialect.names.map((node, at) => ({ node, waypoints: [1_500 * at, at - 0.5, 7] }));
  const rows = paths.map(({ node, waypoints: [at = 0, ...place] }) => [
    dialect.hasHeader ? at / 1_000 : at,
    node,
    ...place,
  ]);
  return {
    text: writeColumns(['time_s', 'node', 'x', 'y'], rows, dialect),
    parse: (text) => parsePositionTrace(text, undefined, {}, stateColumns(dialect, 'time_ms', 'node', 'x', 'y')).paths,
    expected: paths,
  };
}

function contactTrace(dialect: Dialect): Sample {
  const [first, ...others] = dialect.names;
  const unit = dialect.hasHeader ? 1.5 : 1_500;
  const rows = others.map((node, at) => [unit * 2 * at, unit * (2 * at + 1), first, node]);
  return {
    text: writeColumns(['start_s', 'end_s', 'node1', 'node2'], rows, dialect),
    parse: (text) =>
      parseContactTrace(text, undefined, {}, stateColumns(dialect, 'start_ms', 'end_ms', 'a', 'b')).entries,
    expected: others.flatMap((node, at) => [
      { at: 3_000 * at, action: { do: 'link', ends: [first, node] } },
      { at: 3_000 * at + 1_500, action: { do: 'unlink', ends: [first, node] } },
    ]),
  };
}

function churnTrace(dialect: Dialect): Sample {
  const rows = dialect.names.map((node, at) => [(dialect.hasHeader ? 1.5 : 1_500) * at, node, 'down']);
  return {
    text: writeColumns(['time_s', 'node', 'state'], rows, dialect),
    parse: (text) => parseChurnTrace(text, undefined, {}, stateColumns(dialect, 'time_ms', 'node', 'state')),
    expected: dialect.names.map((node, at) => ({ at: 1_500 * at, action: { do: 'crash', nodes: [node] } })),
  };
}

describe.each([
  ['an edge list', edgeList],
  ['a latency matrix', latencyMatrix],
  ['a position trace', positionTrace],
  ['a contact trace', contactTrace],
  ['a churn trace', churnTrace],
])('%s', (_format, createSample) => {
  test.each(seeds(5))('a file in any dialect is read as it was written or is rejected (seed %i)', (seed) => {
    const random = new Random(seed);
    const misread: string[] = [];
    for (let count = 0; count < FILES_PER_SEED; count++) {
      const dialect = chooseDialect(random);
      const { text, parse, expected } = createSample(dialect, random);
      try {
        expect(parse(text)).toEqual(expected);
      } catch (error) {
        if (!(error instanceof PeersterError)) misread.push(`misread ${JSON.stringify(text)}`);
        else if (isCommon(dialect)) misread.push(`rejected ${JSON.stringify(text)}: ${error.message}`);
      }
    }
    expect(misread, replayHint(seed)).toEqual([]);
  });
});
