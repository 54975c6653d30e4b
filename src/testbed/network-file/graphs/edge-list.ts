// Parses edge lists and adjacency lists.
//
// In an edge list, each row contains the two endpoints of a link, or one node without links. A header such as
// `source,target,delay_ms` names the columns. In an adjacency list, each row contains a node followed by its neighbors.
// A table without a header can be many other things, which headerless-lists.ts rules out.

import { quoteInput } from '../../../text/format.js';
import type { AddNote } from '../../scenario/checks/problem.js';
import { runToCompletion } from '../../scenario/topology/incremental.js';
import {
  checkHeader,
  findColumn,
  isLeftover,
  isNumber,
  MAX_TITLE_ROWS,
  parseRows,
  quotedTextsOf,
  rowError,
  skipTitle,
  type TextRow,
  trimTable,
  withDecimalPoint,
} from '../text-rows.js';
import { checkHeaderlessList, checkNumberedHeader, isAdjacencyList } from './headerless-lists.js';
import { countLines, GraphBuilder, isLinkAttribute, type NamedGraph } from './named-graph.js';

const FIRST_END = /^(?:source|from|src)(?: ?node)?(?: ?id)?$|^node ?[1a]$/;
const SECOND_END = /^(?:target|to|dst|dest|destination)(?: ?node)?(?: ?id)?$|^node ?[2b]$/;

/** Parses an edge list or an adjacency list. Throws INVALID_REQUEST if the text is invalid or ambiguous. */
export function parseEdgeList(text: string, addNote: AddNote): NamedGraph {
  const lines = text.split(/\r\n?|\n/);
  const lists = parseColonLists(lines);
  if (lists !== undefined) return readAdjacencyList(lists, addNote);
  const { plain, dictionaries } = extractDictionaries(lines);
  const all = trimTable(parseRows(plain, rateReading));
  const headerAt = findHeader(all, addNote);
  if (headerAt >= 0) return readTable(skipTitle(all, headerAt, addNote), lines, addNote);

  const rows = withoutArrows(all);
  checkHeaderlessList(rows, addNote);
  if (isAdjacencyList(rows)) return readAdjacencyList(rows, addNote);
  if (rows.some(({ fields }) => fields.length > 2))
    addNote(
      'only the first two columns are used; to use the other columns, add a header line such as "source,target,delay_ms"; if the file is an adjacency list, start each line with "NODE: "',
    );
  noteComments(lines, rows, addNote);
  const links = rows.map((row) => ({ ...row, fields: row.fields.slice(0, 2) }));
  return buildGraph(links, (at) => dictionaries.get(rows[at]?.line ?? 0), addNote);
}

/** Reads the links below a header. */
function readTable(table: readonly TextRow[], lines: readonly string[], addNote: AddNote): NamedGraph {
  const [header, ...rows] = table as [TextRow, ...TextRow[]];
  checkHeader(header, rows);
  noteComments(lines, table, addNote);
  const ends = findEnds(header);
  // pandas and R write the row numbers into an unnamed first column.
  const attributes = [...header.fields.entries()].filter(([at, name]) => !ends.includes(at) && (at > 0 || name !== ''));
  const attributesOf = (row: TextRow): ReadonlyMap<string, string> =>
    new Map(attributes.map(([at, name]) => [name, withDecimalPoint(row.fields[at] ?? '', row)]));
  const single = rows.find(({ fields }) => fields.length === 1);
  if (single !== undefined)
    throw rowError(single, 'is not a link; start a remark with "# ", and list nodes without links under "nodes"');
  const links = rows.map((row) => ({ ...row, fields: ends.map((column) => row.fields[column] ?? '') }));
  return buildGraph(links, (at) => attributesOf(rows[at] as TextRow), addNote);
}

/** Builds a graph from rows that each contain a node followed by its neighbors. */
function buildGraph(
  rows: readonly TextRow[],
  attributesAt: (index: number) => ReadonlyMap<string, string> | undefined,
  addNote: AddNote,
): NamedGraph {
  checkNames(rows);
  noteFooter(rows, addNote);
  const builder = new GraphBuilder();
  for (const [at, { line, fields }] of rows.entries()) {
    const [node = '', ...neighbors] = fields;
    for (const name of fields) builder.add(name);
    for (const neighbor of neighbors) builder.link([node, neighbor], line, attributesAt(at));
  }
  return runToCompletion(builder.build(addNote));
}

/** Adds a note if the last link may be a footer such as `Total,2`, whose number can also be the name of a node. */
function noteFooter(rows: readonly TextRow[], addNote: AddNote): void {
  const last = rows.at(-1);
  if (last?.fields.length !== 2 || rows.length === 1) return;
  const others = rows.slice(0, -1);
  const isKnown = (name: string): boolean => others.some(({ fields }) => fields.includes(name));
  const isOnlyWord = !isNumber(last.fields[0]) && others.every(({ fields }) => fields.every(isNumber));
  if (isOnlyWord || !last.fields.some(isKnown))
    addNote(`the last line, ${quoteInput(last.text)}, is treated as a link; start it with "# " if it is a footer`);
}

function readAdjacencyList(rows: readonly TextRow[], addNote: AddNote): NamedGraph {
  addNote('the file is treated as an adjacency list, with one node and its neighbors on each line');
  // A spreadsheet pads short rows with empty fields.
  const lists = rows.map((row) => ({ ...row, fields: row.fields.filter((name, at) => at === 0 || name !== '') }));
  return buildGraph(lists, () => undefined, addNote);
}

/** Throws INVALID_REQUEST if a name is missing, or is the result of splitting a line in the wrong place. */
function checkNames(rows: readonly TextRow[]): void {
  const names = new Set(rows.flatMap(({ fields }) => fields));
  for (const row of rows) {
    const quoted = quotedTextsOf(row);
    for (const name of row.fields) {
      if (name === '')
        throw rowError(row, 'lacks a node name; a link requires two names, with the same separator on every line');
      // pandas writes a column of integers with decimals if one of its cells is empty.
      if (/^\d+\.0+$/.test(name) && names.has(String(Number(name))))
        throw rowError(row, `writes node "${Number(name)}" in another way; write each node in only one way`);
      if (/^[([{][^)\]}]*$/.test(name))
        throw rowError(row, 'has an unclosed bracket; use GraphML if node names contain commas or spaces');
      if (!/[\s,;|]/.test(name) || quoted.has(name)) continue;
      const parts = name.split(/[\s,;]+/);
      const isList = /,\S/.test(name)
        ? parts.some((part) => names.has(part))
        : parts.every((part) => names.has(part) || isNumber(part));
      if (isList || row.fields.length === 1 || isLeftover(name, quoted))
        throw rowError(
          row,
          `has several names in the column ${quoteInput(name)}; write one link per line, with the same separator on every line, or put the name in double quotes`,
        );
    }
  }
}

/**
 * Rates one way to split an edge list whose lines contain several separators, such as `Perth,AU Darwin,AU 7`. Each
 * criterion outweighs all that follow it.
 */
function rateReading(all: readonly TextRow[]): number {
  const headerAt = findNamedEnds(all);
  const rows = all.slice(Math.max(0, headerAt));
  const links = rows.filter(({ fields }) => fields.length > 1);
  const sources = new Set(links.map(({ fields }) => fields[0]));
  const width = links[0]?.fields.length ?? 0;
  const criteria = [
    headerAt >= 0,
    // No line is left whole although it contains another separator.
    rows.every(({ fields }) => fields.length > 1 || !/[\s,;]/.test(fields[0] as string)),
    links.every(({ fields }) => fields.length === width),
    // The columns after the endpoints are weights.
    headerAt >= 0 || links.every((row) => row.fields.slice(2).every((field) => isNumber(field.replace(',', '.')))),
    // Some node is in both endpoint columns.
    links.some(({ fields }) => sources.has(fields[1])),
    // In `a;b;1,5`, the comma is a decimal mark.
    !links.some(({ fields }) => fields.slice(0, 2).some((name) => name.includes(';'))),
    // `New York,Boston` is an ordinary CSV row, but `Room 1,Room 2` could also be two names and a weight.
    rows[0]?.separator !== ' ' || (headerAt < 0 && width > 2),
  ];
  return criteria.reduce((rating, holds) => 2 * rating + Number(holds), 0);
}

/** Returns the indexes of the columns that a header names as the two endpoints, or -1 for a missing column. */
function findEnds(row: TextRow): readonly number[] {
  return [findColumn(row, FIRST_END), findColumn(row, SECOND_END)];
}

/** Returns the index of the first row that names both endpoint columns, or -1. */
function findNamedEnds(rows: readonly TextRow[]): number {
  return rows.slice(0, MAX_TITLE_ROWS).findIndex((row, at) => {
    const ends = findEnds(row);
    // In the title `Links from A to B`, the word "to" is beyond the last column of the table.
    const below = rows.slice(at + 1, at + MAX_TITLE_ROWS).filter(({ fields }) => fields.length > 1);
    const isTitle = below.length > 0 && below.every(({ fields }) => fields.length <= Math.max(...ends));
    return !ends.includes(-1) && !isTitle;
  });
}

/** Returns the index of the header, or -1 if the list has none. Throws INVALID_REQUEST if links precede the header. */
function findHeader(rows: readonly TextRow[], addNote: AddNote): number {
  const index = findNamedEnds(rows);
  const header = rows[index];
  if (header === undefined) return -1;
  const ends = findEnds(header);
  const below = rows.slice(index + 1);
  const namesIn = ({ fields }: TextRow): readonly string[] => ends.map((column) => fields[column] ?? '');
  const names = new Set(rows.filter(({ text }) => text !== header.text).flatMap(namesIn));
  const isHeading = (field: string, column: number): boolean =>
    isLinkAttribute(field) || (!isNumber(field) && below.every(({ fields }) => isNumber(fields[column])));
  // Nodes can be named "source" or "node1", in which case only the other columns identify a header.
  const mayBeLink = !header.fields.some(isHeading);
  if (mayBeLink && namesIn(header).some((name) => names.has(name))) {
    if (index === 0 && !/^node/i.test(header.text))
      addNote(
        `the first line, ${quoteInput(header.text)}, is treated as a link because it names a node; remove it if it is a header`,
      );
    return -1;
  }
  const nodes = new Set(below.flatMap(namesIn));
  if (mayBeLink) checkNumberedHeader(header, namesIn(header), nodes);
  const link = rows.slice(0, index).find((row) => namesIn(row).some((name) => name && nodes.has(name)));
  if (link !== undefined) throw rowError(link, 'names a node, but precedes the header; move the header to the top');
  return index;
}

/** Matches a line that ends with a Python dictionary, which NetworkX writes after the two node names of a link. */
const DICTIONARY = /^([^{#]+)\{('.*)?\}\s*$/;
/** Matches an entry of such a dictionary. NumPy writes its numbers as `np.float64(1.5)`. */
const DICTIONARY_ENTRY = /'([^']+)': (?:np\.\w+\()?'?([^,')]*)/g;

/** Removes the dictionaries from the lines, and returns their entries by line number. */
function extractDictionaries(lines: readonly string[]): {
  readonly plain: string;
  readonly dictionaries: ReadonlyMap<number, ReadonlyMap<string, string>>;
} {
  const dictionaries = new Map<number, ReadonlyMap<string, string>>();
  const plain = lines.map((line, at) => {
    const [, names, entries] = DICTIONARY.exec(line) ?? [];
    if (entries !== undefined)
      dictionaries.set(
        at + 1,
        new Map(Array.from(entries.matchAll(DICTIONARY_ENTRY), ([, key = '', value = '']) => [key, value])),
      );
    return names?.replace(/[,;]$/, '') ?? line;
  });
  return { plain: plain.join('\n'), dictionaries };
}

/** Matches a node and its neighbors in the form `a: b, c`, `a: [b, c]` or `'a': {'b', 'c'}`. */
const COLON_LIST = /^\s*('?)([^\s:"'[\]]+)\1:(?:\s+[[{]((?:(?!: )[^[\]{}#])*)[\]}],?\s*(?:#.*)?|(\s.*))?$/;

/** Returns the rows of an adjacency list in which every line has a colon, or undefined for any other text. */
function parseColonLists(lines: readonly string[]): readonly TextRow[] | undefined {
  if (!lines.every((line) => /^\s*(?:[#%]|$)/.test(line) || COLON_LIST.test(line))) return undefined;
  const lists = lines.map((line) => {
    const [, , node, bracketed, bare = ''] = /^\s*[#%]/.test(line) ? [] : (COLON_LIST.exec(line) ?? []);
    return { node, neighbors: bracketed?.replaceAll(/(?<=^|[\s,])'([^']*)'/g, '"$1"') ?? bare.trim() };
  });
  const parsed = parseRows(lists.map(({ neighbors }) => neighbors).join('\n'), ([first]) =>
    Number(first?.separator !== ' '),
  );
  const neighborsByLine = new Map(parsed.map(({ line, fields }) => [line, fields]));
  return lists.flatMap(({ node }, at) => {
    const fields = [node ?? '', ...(neighborsByLine.get(at + 1) ?? [])];
    return node === undefined ? [] : [{ line: at + 1, text: (lines[at] as string).trim(), separator: ',', fields }];
  });
}

/** Removes the arrow column if every row is written as `a -> b` or `a -- b`. */
function withoutArrows(rows: readonly TextRow[]): readonly TextRow[] {
  const haveArrows = rows.every(({ fields: [, arrow = ''] }) => /^<?[-=]+>?$/.test(arrow));
  return haveArrows ? rows.map((row) => ({ ...row, fields: row.fields.toSpliced(1, 1) })) : rows;
}

/**
 * Adds notes if a name and a comment may have been confused. Programs that write CSV do not quote a name such as
 * `#linux`, and `a,b #old` looks like a link to `Room #5`.
 */
function noteComments(lines: readonly string[], rows: readonly TextRow[], addNote: AddNote): void {
  const first = rows.find(({ fields }) => fields.length > 1);
  if (first === undefined) return;
  const isLikeRow = (line: string): boolean =>
    /^\s*[#%][^\s#%]/.test(line) && line.trim().split(first.separator).length === first.fields.length;
  const skipped = lines.flatMap((line, at) => (at >= first.line && isLikeRow(line) ? [at + 1] : []));
  if (skipped.length > 0) addNote(`skipped ${countLines(skipped)} as comments; quote names that start with # or %`);
  const row = rows.find(({ text, fields }) => !text.includes('"') && /\s(?:[#%]|\/\/)|#\s/.test(fields[1] ?? ''));
  if (row !== undefined)
    addNote(
      `${quoteInput(row.fields[1] as string)} on line ${row.line} is not treated as a comment; start trailing comments with " # "`,
    );
}
