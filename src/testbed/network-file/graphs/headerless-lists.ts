// Tells an edge list without a header from the tables that resemble it: adjacency lists, matrices, contact traces, and
// lists below a title, an unknown header or a line of counts. A header settles each of these questions, so most errors
// ask for one.

import { invalidRequest } from '../../../core/protocol/errors.js';
import { quoteInput } from '../../../text/format.js';
import type { AddNote } from '../../scenario/checks/problem.js';
import { isNumber, rowError, type TextRow } from '../text-rows.js';
import { isMatrixCell } from './latency-matrix.js';

const HEADER_ADVICE = 'add a header line with the columns "source" and "target"';
const MATRIX_ADVICE = `for a latency matrix, add a key such as "matrix: { values: roundTrip, unit: ms }" next to "file"; for an edge list, ${HEADER_ADVICE}`;

/** Throws INVALID_REQUEST if reading the rows as an edge list or an adjacency list may produce the wrong graph. */
export function checkHeaderlessList(rows: readonly TextRow[], addNote: AddNote): void {
  const [first, ...others] = rows;
  if (first === undefined) return;
  if (rows.every(({ fields }) => fields.length === 1))
    throw rowError(first, 'cannot be split into node names; separate the names with a space, a comma or a tab');
  if (isMatrix(rows.map(({ fields }) => fields)))
    throw invalidRequest(`the file looks like a matrix; ${MATRIX_ADVICE}; adjacency matrices are not supported`);
  if (isContactList(rows))
    throw rowError(
      first,
      'looks like a time and two nodes; add a header line such as "time source target" or "source target weight"',
    );
  if (hasCounts(first, others))
    throw rowError(
      first,
      `looks like a node count and a link count; remove the line and any lines that describe nodes or, if it is a link, ${HEADER_ADVICE}`,
    );
  const measured = rows.find(({ fields }) =>
    fields.slice(0, 2).some((name) => name.includes('.') && Math.abs(Number(name) % 1) > 0),
  );
  if (measured !== undefined) throw rowError(measured, `has a measurement instead of a node name; ${MATRIX_ADVICE}`);
  checkColons(rows);
  checkFirstRows(rows, addNote);
}

/** Reports whether the rows look like a matrix, with or without row and column names. */
function isMatrix(all: readonly (readonly string[])[]): boolean {
  const [corner = '', ...names] = all[0] ?? [];
  // A matrix can be preceded by its column names or by its size.
  const hasColumnNames = names.length > 0 && (corner === '' || !names.some(isMatrixCell));
  const lines = hasColumnNames || (names.length === 0 && Number(corner) === all.length - 1) ? all.slice(1) : all;
  const hasRowNames = (hasColumnNames && corner === '') || lines.every(([name = '']) => !isMatrixCell(name));
  const cells = hasRowNames ? lines.map((row) => row.slice(1)) : lines;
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
 * Reports whether the rows look like nondecreasing timestamps followed by two node columns. The node columns must
 * overlap much more with each other than with the timestamps.
 */
function isContactList(rows: readonly TextRow[]): boolean {
  const follows = ([time, a, b]: readonly string[], previous = time): boolean =>
    isNumber(time) && Number(time) >= Number(previous) && b !== undefined && a !== b;
  if (!rows.every(({ fields }, at) => follows(fields, rows[at - 1]?.fields[0]))) return false;
  const column = (at: number): ReadonlySet<string | undefined> => new Set(rows.map(({ fields }) => fields[at]));
  const [times, nodes, others] = [column(0), column(1), column(2)];
  const countIn = (names: typeof nodes): number => [...nodes].filter((name) => names.has(name)).length;
  return times.size > 1 && countIn(others) > 2 * countIn(times);
}

/** Reports whether the first row counts the nodes and the links below it, as in textbooks, METIS and Inet. */
function hasCounts({ fields }: TextRow, others: readonly TextRow[]): boolean {
  const [nodes = 0, links = 0, format = 0] = fields.map(Number);
  const values = others.flatMap((row) => row.fields);
  // METIS has one line per node, which lists each link at both endpoints, optionally with weights.
  const metisValueCount = (format % 10 === 1 ? 4 : 2) * links + (format >= 10 ? nodes : 0);
  const isMetis = /^[01]{1,3}$/.test(`${format}`) && others.length === nodes && values.length === metisValueCount;
  if (isMetis && values.every(isNumber)) return true;
  const fit = (rows: readonly TextRow[], nodeCount: number, linkCount: number): boolean =>
    rows.length === linkCount &&
    rows.every((row) => row.fields.slice(0, 2).every((name) => isNumber(name) && Number(name) <= nodeCount));
  const differInWidth = (rows: readonly TextRow[]): boolean => rows.every((row) => row.fields.length !== fields.length);
  if (links === 0 || others.length === 0 || !fields.every((field) => /^\d+$/.test(field))) return false;
  // A sparse matrix starts with its numbers of rows, columns and entries.
  if (fields.length === 3) return nodes === links && fit(others, nodes, format);
  return (
    fields.length === 2 &&
    (fit(others, nodes, links) ||
      (differInWidth(others) && fit(others, links, nodes)) ||
      // Inet lists the positions of the nodes before the links.
      (differInWidth(others.slice(0, nodes)) && fit(others.slice(nodes), nodes, links)))
  );
}

/** Throws if the rows look like an adjacency list written as `a:b,c`. Other colons can be part of an address. */
function checkColons(rows: readonly TextRow[]): void {
  if (!rows.every(({ text, fields: [first = ''] }) => first.includes(':') && text.split(':').length === 2)) return;
  const heads = new Set(rows.map(({ text }) => text.split(':')[0]));
  const row = rows.find(({ fields }) => fields.some((field) => heads.has(field.split(':').at(-1))));
  if (row !== undefined && heads.size === rows.length)
    throw rowError(
      row,
      `has an ambiguous colon; for an adjacency list, add a space after the colon on every line; for an edge list, ${HEADER_ADVICE}`,
    );
}

/**
 * Throws if the list may start with a title, a count or a header in other words. Such a row shares no name with the
 * other rows, or is like `Network 1` above numbered nodes.
 */
function checkFirstRows(rows: readonly TextRow[], addNote: AddNote): void {
  const [first, ...others] = rows as [TextRow, ...TextRow[]];
  const links = others.filter(({ fields }) => fields.length > 1);
  const names = new Set(links.flatMap(({ fields }) => fields.slice(0, first.fields.length === 1 ? undefined : 2)));
  const ends = first.fields.slice(0, 2);
  const isNumberedTitle = !isNumber(ends[0]) && [...names].every(isNumber);
  if (links.length === 0 || (!isNumberedTitle && ends.some((name) => names.has(name)))) return;
  const heads = new Set(rows.map(({ fields }) => fields[0]));
  // NetworkX writes one line for each node of an adjacency list, and no neighbors for the last node.
  if (heads.size === rows.length && others.at(-1)?.fields.length === 1 && [...names].every((name) => heads.has(name)))
    return;
  const isHeading = (field: string, column: number): boolean =>
    !isNumber(field) && links.every(({ fields }) => isNumber(fields[column]));
  const error = rowError(first, `may be a title or a header; start it with "# " to skip it, or ${HEADER_ADVICE}`);
  if (first.fields.length === 1 || first.fields.some(isHeading)) throw error;
  const allNames = new Set(others.flatMap(({ fields }) => fields));
  const stems = new Set([...names].map(stemOf));
  const isLikeLink = ends.some((name) => stems.has(stemOf(name)));
  if (
    isLikeLink &&
    (ends.some((name) => allNames.has(name) && !isNumber(name)) || first.fields.slice(2).some(isNumber))
  )
    return;
  checkNumberedHeader(first, ends, names);
  // If the other links share no nodes either, this line does not stand out.
  if (!isLikeLink && (names.size < 2 * links.length || first.fields.length !== links[0]?.fields.length)) throw error;
  addNote(
    `the first line, ${quoteInput(first.text)}, is treated as a link; start it with "# " if it is a title or a header`,
  );
}

/**
 * Throws INVALID_REQUEST if a row such as `user1,user2` above `user17,user22` may be a header or a link.
 *
 * @param ends The two names in the row, which appear in no other row.
 * @param names The node names in the other rows.
 */
export function checkNumberedHeader(row: TextRow, ends: readonly string[], names: Iterable<string>): void {
  const stems = new Set([...names].map(stemOf));
  if (ends.every((name) => /\p{L}/u.test(name) && /\d/.test(name) && stems.has(stemOf(name))))
    throw rowError(
      row,
      `may be a header or a link; if it is a header, rename these columns to "source" and "target"; if it is a link, ${HEADER_ADVICE}`,
    );
}

function stemOf(name: string): string {
  return name.replaceAll(/\d+/g, '');
}

/**
 * Reports whether the rows form an adjacency list, in which each node starts at most one line. In an edge list, the
 * extra columns contain values instead of node names. Throws INVALID_REQUEST if the rows could be either.
 */
export function isAdjacencyList(padded: readonly TextRow[]): boolean {
  const rows = padded.map((row) => ({ ...row, fields: row.fields.filter((field) => field !== '') }));
  const linked = rows.filter(({ fields }) => fields.length > 1);
  const more = linked.flatMap(({ fields }) => fields.slice(2));
  if (more.length === 0) return false;
  const ends = new Set(linked.flatMap(({ fields }) => fields.slice(0, 2)));
  const heads = new Set(rows.map(({ fields }) => fields[0]));
  const isNode = (name: string): boolean => ends.has(name) || heads.has(name);
  const named = linked.find(({ fields }) => fields.slice(2).some((name) => isNode(name) && !isNumber(name)));
  // In an edge list, all links have the same number of columns. Lines that contain only an isolated node do not count.
  const counted = rows.filter(({ fields: [node = '', other] }) => other !== undefined || ends.has(node));
  const areEven = new Set(counted.map(({ fields }) => fields.length)).size === 1;
  const areHeadsUnique = heads.size === rows.length;
  if (areHeadsUnique && more.every(isNode) && (named !== undefined || !areEven || isSymmetric(rows))) return true;
  const areValues =
    more.some((name) => /^-?\d*\.\d/.test(name)) || (more.every(isNumber) && ![...ends].every(isNumber));
  const unclear =
    named ?? (areEven || areValues || !areHeadsUnique ? undefined : linked.find(({ fields }) => fields.length > 3));
  if (unclear === undefined) return false;
  throw rowError(
    unclear,
    `has more than two names; for an adjacency list, start each line with "NODE: "; otherwise, ${HEADER_ADVICE}`,
  );
}

/** Reports whether every node is listed as a neighbor of each of its neighbors, which is rarely true of edge lists. */
function isSymmetric(rows: readonly TextRow[]): boolean {
  const neighbors = new Map(rows.map(({ fields: [node, ...others] }) => [node, new Set(others)]));
  return rows.every(({ fields: [node = '', ...others] }) =>
    others.every((each) => each !== node && neighbors.get(each)?.has(node)),
  );
}
