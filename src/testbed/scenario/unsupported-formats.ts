// Detects well-known graph and trace formats that Peerster does not support.
//
// The error names the detected format and lists the supported formats. Formats that have no signature are detected
// heuristically, because they would otherwise be silently misread as a different graph or as the wrong numbers.
import { invalidRequest, type PeersterError } from '../../core/protocol/errors.js';
import { type AddNote, lineError, parseRows, type TextRow } from './text-rows.js';

/** Number of leading characters that are examined to detect a file format. */
export const FORMAT_DETECTION_LENGTH = 4_096;

const SUPPORTED_GRAPH_FORMATS = 'GraphML, GML, an edge list or an adjacency list';

/** A pattern that matches near the start of a file, and the name of the file's format. */
type FormatSignature = readonly [pattern: RegExp, name: string];

const GRAPH_FORMATS: readonly FormatSignature[] = [
  [/^\s*(?:strict\s+)?(?:di)?graph\b[^[\]\n]*\{/im, 'DOT'],
  [/^\s*[{[]/, 'JSON'],
  [/^[ \t]*\*(?:vertices|network)/im, 'Pajek'],
  [/^\s*%%MatrixMarket/i, 'Matrix Market'],
  [/^p (?:edge|col|sp) \d/m, 'DIMACS'],
  [/<gexf\b/, 'GEXF'],
  [/^\s*LEDA\.GRAPH/, 'LEDA'],
  [/^>>graph6<</, 'graph6'],
  [/^>>sparse6<</, 'sparse6'],
  [/^(?:#.*\n)*\S+ \d+\r?\n\S+ \{/, 'multiline adjacency list'],
  [/^\s*nodedef\s*>/i, 'GDF'],
  [/^\s*dl\s+n\s*=/i, 'DL'],
];

/** Throws INVALID_REQUEST if the text starts with the signature of an unsupported graph format. */
export function checkGraphFormat(text: string): void {
  checkSignatures(text, GRAPH_FORMATS, SUPPORTED_GRAPH_FORMATS);
}

function checkSignatures(text: string, signatures: readonly FormatSignature[], supported: string): void {
  const head = text.slice(0, FORMAT_DETECTION_LENGTH);
  for (const [pattern, name] of signatures) if (pattern.test(head)) throw unsupportedFormatError(name, supported);
}

function unsupportedFormatError(name: string, supported = SUPPORTED_GRAPH_FORMATS): PeersterError {
  return invalidRequest(`unsupported file format: ${name}; convert the file to ${supported}`);
}

/**
 * Throws INVALID_REQUEST if the rows look like an unsupported graph format instead of an edge list or an adjacency
 * list.
 */
export function checkLinkRows(text: string, rows: readonly TextRow[], addNote: AddNote): void {
  const [first, ...others] = rows;
  if (first === undefined) return;
  const sign = /->|[:>/=~]/.exec(first.text)?.[0];
  if (sign !== undefined && rows.every((row) => row.fields.length === 1 && row.text.includes(sign)))
    throw lineError(
      first.line,
      `cannot split "${first.text}" into node names; replace "${sign}" with a space or a comma`,
    );
  rejectUnclosedBrackets(rows);
  const names = new Set(rows.flatMap(({ fields }) => fields.slice(0, 2)));
  const isList = (name: string): boolean => /,\S/.test(name) && name.split(',').some((part) => names.has(part));
  const list = rows.find(({ fields }) => fields.slice(0, 2).some(isList));
  if (list !== undefined)
    throw lineError(
      list.line,
      `"${list.text}" has several names in one column; write one link per line, for example "n1 n2"`,
    );
  checkColons(rows);
  if (others.some(({ text }) => text.startsWith('- ')) && /:(?:\s|$)/.test(text)) throw unsupportedFormatError('YAML');
  checkContacts(rows, SUPPORTED_GRAPH_FORMATS);
  if (isTgf(text)) throw unsupportedFormatError('TGF');
  checkLgl(text, rows, addNote);
  checkCounts(first, others, addNote);
}

/** Throws INVALID_REQUEST if one of the first two fields of a row has an unclosed bracket. */
export function rejectUnclosedBrackets(rows: readonly TextRow[]): void {
  const open = rows.find(({ fields }) => fields.slice(0, 2).some((name) => /^[([{][^)\]}]*$/.test(name)));
  if (open !== undefined)
    throw lineError(
      open.line,
      `unclosed bracket in "${open.text}"; use GraphML if node names contain commas or spaces`,
    );
}

/**
 * Throws INVALID_REQUEST if the rows look like an adjacency list written as `a:b,c`: each row starts with a different
 * node, and one of those nodes is also listed as a neighbor. Other colons are allowed because node names can be
 * addresses.
 */
function checkColons(rows: readonly TextRow[]): void {
  if (!rows.every(({ text, fields: [first = ''] }) => first.includes(':') && text.split(':').length === 2)) return;
  const lists = rows.map(({ fields }) => fields.join(':').split(':'));
  if (new Set(lists.map(([node]) => node)).size < rows.length) return;
  const neighbors = new Set(lists.flatMap(([node, ...others]) => others.filter((other) => other !== node)));
  const row = rows[lists.findIndex(([node = '']) => neighbors.has(node))];
  if (row !== undefined)
    throw lineError(
      row.line,
      `ambiguous colon in "${row.text}"; for an adjacency list, add a space after the colon on every line; for an edge list, add a header line with the columns "source" and "target"`,
    );
}

/** Reports whether a field is one of the usual markers for a value that was not measured. */
export function isMissingValue(text: string): boolean {
  return /^(?:|-+|\?|\*|nan|n\/?a|null|none|-?inf|-?infinity)$/i.test(text);
}

/** Reports whether a field looks like a matrix entry (a number, a duration or a missing value) and not a node name. */
export function isMatrixCell(text: string): boolean {
  return isNumber(text) || isMissingValue(text) || /^\d+(?:[.,]\d+)? ?(?:[mu]?s)?$/.test(text);
}

const LATENCY_MATRIX_ADVICE =
  'for a latency matrix, add a key such as "matrix: { values: roundTrip, unit: ms }" next to "file"; for an edge list, add a header line that starts with "source target"';

/**
 * Throws INVALID_REQUEST if the rows look like a latency matrix or an adjacency matrix, with or without row and column
 * names. The rows must not have an edge list header.
 */
export function checkMatrix(rows: readonly TextRow[]): void {
  const [first] = rows;
  if (first === undefined) return;
  const all = rows.map(({ fields }) => fields);
  const [corner = '', ...names] = first.fields;
  // A matrix can be preceded by its column names or by its size.
  const hasColumnNames = names.length > 0 && (corner === '' || !names.some(isMatrixCell));
  const lines = hasColumnNames || (names.length === 0 && Number(corner) === all.length - 1) ? all.slice(1) : all;
  const hasRowNames = (hasColumnNames && corner === '') || lines.every(([name = '']) => !isMatrixCell(name));
  if (!isMatrix(hasRowNames ? lines.map((cells) => cells.slice(1)) : lines, hasRowNames, hasColumnNames)) return;
  const { message } = unsupportedFormatError('adjacency matrix');
  throw invalidRequest(`the file looks like a matrix; ${LATENCY_MATRIX_ADVICE}; otherwise, ${message}`);
}

/** Reports whether the cells, without any names, have the shape of a matrix instead of an edge or adjacency list. */
function isMatrix(cells: readonly (readonly string[])[], hasRowNames: boolean, hasColumnNames: boolean): boolean {
  const size = cells.length;
  if (size < 2 || !cells.every((row) => row.every(isMatrixCell))) return false;
  const isSquare = cells.every((row) => row.length === size);
  if (hasRowNames && hasColumnNames) return isSquare || size > 2;
  if (size < 3) return false;
  // In an adjacency list of numbered nodes, each node starts one line and is not its own neighbor.
  const heads = new Set(cells.map(([head]) => head));
  const isList = cells.every((row) => new Set(row).size === row.length && row.every((cell) => heads.has(cell)));
  if (!hasRowNames && heads.size === size && isList) return false;
  // Three lines of three numbers are also a common edge list, so the diagonal must contain the lowest values.
  const hasLowDiagonal = cells.every(
    (row, at) => !row.some((cell) => Number(cell) > 0 && Number(cell) < Number(row[at])),
  );
  if (isSquare) return size > 3 || hasRowNames || hasLowDiagonal;
  const width = cells[0]?.length ?? 0;
  const isLower = width <= 1 && cells.every((row, at) => row.length === width + at);
  const isUpper = width === size && cells.every((row, at) => row.length === size - at);
  if (isLower || isUpper) return isLower || size > 3 || heads.size === 1;
  // Edge lists without a header have up to four columns, such as a weight and a time.
  return cells.every((row) => row.length > 4);
}

/**
 * Throws INVALID_REQUEST if the endpoints of a link look like measurements, or if one numbered node is written in two
 * ways, such as 1 and 1.0. The rows must not have an edge list header.
 */
export function checkEndpoints(rows: readonly TextRow[]): void {
  const spellings = new Map<number, string>();
  for (const { line, text, fields } of rows) {
    if (/^[^\s,;"]+ +[^\s,;"]+ +\d+,\d+$/.test(text))
      throw lineError(line, `"${text}" seems to have a decimal comma; use a decimal point (1.5), or quote the names`);
    for (const name of fields.slice(0, 2).filter(isNumber)) {
      const value = Number(name);
      if (!Number.isInteger(value) && name.includes('.'))
        throw lineError(line, `"${name}" looks like a measurement instead of a node name; ${LATENCY_MATRIX_ADVICE}`);
      const other = spellings.get(value) ?? name;
      if (other !== name && `${other}${name}`.includes('.'))
        throw lineError(line, `"${name}" and "${other}" would be different nodes; write each node in only one way`);
      spellings.set(value, name);
    }
  }
}

/**
 * Throws INVALID_REQUEST if the rows look like a contact trace, which records the times at which pairs of nodes meet.
 * Such a trace contains neither permanent links nor positions.
 */
function checkContacts(rows: readonly TextRow[], supported: string): void {
  if (rows.some(({ fields }) => fields[1] === 'CONN' && fields.length === 5))
    throw unsupportedFormatError('ONE simulator contact trace', '"link" and "unlink" entries in the timeline');
  if (looksLikeContacts(rows))
    throw unsupportedFormatError(
      'timestamped contact list (to load it as a graph, add a header line such as "time source target" or "source target weight")',
      supported,
    );
}

/**
 * Reports whether the rows look like nondecreasing timestamps followed by two node columns. The node columns must
 * overlap much more with each other than with the timestamps.
 */
function looksLikeContacts(rows: readonly TextRow[]): boolean {
  const follows = ([time, a, b]: readonly string[], previous = time): boolean =>
    isNumber(time) && Number(time) >= Number(previous) && b !== undefined && a !== b;
  if (!rows.every(({ fields }, at) => follows(fields, rows[at - 1]?.fields[0]))) return false;
  const column = (at: number): ReadonlySet<string | undefined> => new Set(rows.map(({ fields }) => fields[at]));
  const [times, nodes, others] = [column(0), column(1), column(2)];
  const countIn = (names: typeof nodes): number => [...nodes].filter((name) => names.has(name)).length;
  return times.size > 1 && countIn(others) > 2 * countIn(times);
}

/**
 * Reports whether the text is in Trivial Graph Format: labeled nodes, a line that contains only `#`, and then links.
 */
function isTgf(text: string): boolean {
  const [before = '', after, more] = text.split(/^#[ \t]*\r?$/m);
  if (after === undefined || more !== undefined) return false;
  const [nodes, links] = [parseRows(before), parseRows(after)];
  const ids = new Set(nodes.map(({ fields }) => fields[0]));
  return (
    links.length > 0 &&
    links.every(({ fields: [a, b] }) => ids.has(a) && ids.has(b)) &&
    !nodes.some(({ fields }) => ids.has(fields[1]))
  );
}

/**
 * Throws INVALID_REQUEST if the text is in LGL format, in which a line such as `# ann` is followed by one line per
 * neighbor, with an optional weight. If names and weights are all numbers, the file could also be an edge list with
 * comments, so it is accepted, possibly with a note.
 */
function checkLgl(text: string, rows: readonly TextRow[], addNote: AddNote): void {
  const isNeighbor = ({ fields, separator }: TextRow): boolean =>
    fields.length === 1 || (fields.length === 2 && separator === ' ' && isNumber(fields[1]));
  if (rows.length < 2 || !/^\s*#[ \t]+\S+[ \t]*[\r\n]/.test(text) || !rows.every(isNeighbor)) return;
  if (!rows.some(({ fields }) => fields.length === 2 && isNumber(fields[0])))
    throw unsupportedFormatError('LGL (if the lines that start with # are comments, remove them)');
  const areLinks = !/^\s*#\s+\d+\s/.test(text) && rows.every(({ fields }) => /^\d+ \d+$/.test(fields.join(' ')));
  if (!areLinks)
    addNote('lines such as "# 1" are treated as comments; if the file is in LGL format, convert it to an edge list');
}

/**
 * Reports whether every node is listed as a neighbor of each of its own neighbors. This is true of complete adjacency
 * lists and rarely true of edge lists.
 */
export function isSymmetricAdjacency(lists: readonly (readonly string[])[]): boolean {
  const neighbors = new Map(lists.map(([node, ...others]) => [node, new Set(others)]));
  return lists.every(([node = '', ...others]) =>
    others.every((each) => each !== node && neighbors.get(each)?.has(node)),
  );
}

export function isNumber(text: string | undefined): boolean {
  return text !== undefined && text !== '' && Number.isFinite(Number(text));
}

/**
 * Throws INVALID_REQUEST if the first row contains the node and link counts, as in the METIS format. Adds a note
 * instead if the row could also be a link.
 */
function checkCounts(first: TextRow, others: readonly TextRow[], addNote: AddNote): void {
  const [nodes = 0, links = 0] = first.fields.map(Number);
  const [, , format = '0'] = first.fields;
  const values = others.flatMap(({ fields }) => fields.map(Number));
  if (values.length === 0 || !values.every((value) => Number.isInteger(value) && value >= 0)) return;
  const perLink = format.endsWith('1') ? 4 : 2; // Each link is listed at both endpoints, optionally with a weight.
  const isMetis = /^[01]{1,3}$/.test(format) && values.length === perLink * links + (Number(format) >= 10 ? nodes : 0);
  const arePairs = others.every(({ fields }) => fields.length === Math.max(2, first.fields.length));
  if (
    isMetis &&
    others.length <= nodes &&
    (!arePairs || isSymmetricAdjacency(others.map(({ fields }, at) => [`${at + 1}`, ...fields])))
  )
    throw unsupportedFormatError('METIS');
  if (first.fields.length !== 2 || others.length !== links || !values.every((value) => value <= nodes)) return;
  if (links > nodes)
    throw lineError(
      first.line,
      `"${first.text}" looks like a node count and a link count; remove the line or, if it is a link, move it further down in the file`,
    );
  addNote(`the first line, "${first.text}", is treated as a link; remove it if it contains the node and link counts`);
}

const TRACE_FORMATS: readonly FormatSignature[] = [
  [/^\s*\$(?:node_|ns_|god_)/m, 'ns-2 movement trace'],
  [/<fcd-export\b/, 'SUMO floating car data'],
  [/^\s*</, 'XML'],
  [/^\s*[{[]/, 'JSON'],
];

/**
 * Throws INVALID_REQUEST if the text is in an unsupported trace format.
 *
 * @param header The header line of the expected format, which is shown in the error message.
 */
export function checkTraceFormat(text: string, rows: readonly TextRow[], header: string): void {
  const supported = `the columns "${header}"`;
  checkSignatures(text, TRACE_FORMATS, supported);
  const [first, second] = rows;
  if (first?.fields.length !== 4) checkContacts(rows, supported); // A row with four fields is a position, not a contact.
  if (first === undefined || !first.fields.every(isNumber)) return;
  if (first.fields.length === 6 && second?.fields.length === 4)
    throw unsupportedFormatError('ONE simulator movement trace', supported);
  if (rows.every(({ fields }) => fields.length % 3 === 0 && Number(fields[0]) === 0))
    throw unsupportedFormatError('BonnMotion', supported);
}
