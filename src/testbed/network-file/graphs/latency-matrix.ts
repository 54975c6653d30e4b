// Parses a latency matrix, in which row i and column j contain the latency from node i to node j.
//
// A matrix does not state its unit, or whether its values are one-way delays or round-trip times. It is therefore read
// only if the network file specifies both. If both rows and columns have names, they are matched by name.

import { invalidRequest } from '../../../core/protocol/errors.js';
import { quoteInput } from '../../../text/format.js';
import { DURATION_UNITS } from '../../../text/units.js';
import type { AddNote } from '../../scenario/checks/problem.js';
import { roundToMicroseconds } from '../../scenario/links/link-rule.js';
import type { LinkWithProperties } from '../../scenario/topology/links.js';
import {
  isLeftover,
  isNumber,
  lineError,
  MAX_TITLE_ROWS,
  parseNumberField,
  parseRows,
  quotedTextsOf,
  rowError,
  skipTitle,
  type TextRow,
  trimTable,
  withDecimalPoint,
} from '../text-rows.js';
import type { NamedGraph } from './named-graph.js';

/** The meaning of the numbers in a latency matrix. */
export interface MatrixFormat {
  readonly values: 'oneWay' | 'roundTrip';
  readonly unit: 'us' | 'ms' | 's';
}

/** The latencies of a matrix, with a name for each row and each column. Zero stands for a missing measurement. */
interface Matrix {
  readonly rowNames: readonly string[];
  readonly columnNames: readonly string[];
  readonly latencies: readonly Float64Array[];
}

/**
 * Returns a graph that links every pair of nodes with a measured latency. Links are symmetric, so the delay of a link
 * is the mean of the measured directions. The diagonal is ignored.
 *
 * @throws INVALID_REQUEST if the rows cannot be matched to the columns, or if a value is invalid.
 */
export function parseLatencyMatrix(text: string, { values, unit }: MatrixFormat, addNote: AddNote): NamedGraph {
  const { rowNames, columnNames, latencies } = readMatrix(text, addNote);
  const names = [...new Set([...columnNames, ...rowNames])];
  const rowOf = new Map(rowNames.map((name, at) => [name, latencies[at]]));
  // The column names come first in `names`, so a node without a column has an index beyond the end of every row.
  const rows = names.map((name) => rowOf.get(name));
  const scale = (DURATION_UNITS.factors.get(unit) as number) / (values === 'roundTrip' ? 2 : 1);
  const described: LinkWithProperties[] = [];
  let asymmetricCount = 0;
  for (const [a, from] of columnNames.entries())
    for (let b = a + 1; b < names.length; b++) {
      const [there, back] = [rows[a]?.[b] ?? 0, rows[b]?.[a] ?? 0];
      const [first, second] = [there || back, back || there];
      if (first === 0) continue;
      if (first !== second) asymmetricCount++;
      described.push({ ends: [from, names[b] as string], delay: roundToMicroseconds(((first + second) / 2) * scale) });
    }
  if (described.length === 0) throw invalidRequest('the matrix must contain a positive latency outside its diagonal');
  // A footer or a column of remarks has no latencies, and its name is in only one of the two directions.
  const isRemark = (name: string, at: number): boolean =>
    !rowOf.has(name)
      ? latencies.every((row) => row[at] === 0)
      : at >= columnNames.length && !rows[at]?.some((latency) => latency > 0);
  const remarks = new Set(names.filter(isRemark));
  if (remarks.size > 0) addNote(`skipped rows or columns without latencies: ${quoteInput([...remarks].join(', '))}`);
  const nodes = names.filter((name) => !remarks.has(name));
  // A row of means looks like a node that was measured only in one direction.
  for (const [subject, lone] of [
    ['rows without a column', nodes.slice(columnNames.filter((name) => !remarks.has(name)).length)],
    ['columns without a row', nodes.filter((name) => !rowOf.has(name))],
  ] as const)
    if (lone.length > 0)
      addNote(`${subject} are treated as nodes: ${quoteInput(lone.join(', '))}; remove any that summarize the others`);
  const pairCount = (nodes.length * (nodes.length - 1)) / 2;
  if (described.length < pairCount)
    addNote(`${pairCount - described.length} of ${pairCount} pairs have no positive latency and are not linked`);
  if (asymmetricCount > 0)
    addNote(`the two directions differ for ${asymmetricCount} of ${described.length} links; their mean is used`);
  return { names: nodes, links: described.map(({ ends }) => ends), described };
}

/** Reports whether a field is one of the usual markers for a value that was not measured. */
function isMissingValue(text: string): boolean {
  return /^(?:|-+|\u2014|\?|\*|nan|#?n\/?a|null|none|-?inf|-?infinity)$/i.test(text);
}

/** Reports whether a field looks like a matrix entry (a number, a duration or a missing value) and not a node name. */
export function isMatrixCell(text: string): boolean {
  return isNumber(text) || isMissingValue(text) || /^\d+(?:[.,]\d+)? ?(?:[mu]?s)?$/.test(text);
}

/** Separates the node names, which can be in the first row, the first column or both, from the values. */
function readMatrix(text: string, addNote: AddNote): Matrix {
  const raw = parseRows(text, rateReading);
  // One triangle of a matrix without names has an empty row and an empty column, which belong to a node.
  const isBare = raw.every(({ fields }) => fields.length === raw.length && fields.every(isMatrixCell));
  const all = isBare ? raw : trimTable(raw);
  const headerAt = findHeader(all);
  const table = skipTitle(all, headerAt, addNote);
  const [header, rows] = headerAt < 0 ? [undefined, table] : [table[0], table.slice(1)];
  const width = rows[0]?.fields.length ?? 0;
  if (header === undefined) checkTitle(rows);
  const hasRowNames =
    rows.every(({ fields: [name = ''] }) => !isMatrixCell(name)) ||
    (header !== undefined && (header.fields[0] === '' || width === rows.length + 1));
  const start = hasRowNames ? 1 : 0;
  const rowNames = hasRowNames ? rows.map(({ fields: [name = ''] }) => name) : undefined;
  // The cell in the top-left corner is optional.
  const hasCorner = hasRowNames && (header?.fields[0] === '' || (header?.fields.length ?? 0) >= width);
  const written = header?.fields.slice(hasCorner ? 1 : 0) ?? rowNames ?? rows.map((_, at) => `n${at + 1}`);
  const columnNames = header !== undefined && rowNames !== undefined ? matchNames(written, rowNames) : written;
  if (rowNames === undefined && columnNames.length !== rows.length)
    throw invalidRequest(
      `the matrix has ${columnNames.length} column names and ${rows.length} rows; it must be square unless its rows have names too`,
    );
  if (header !== undefined) checkNames(columnNames, () => header);
  if (rowNames !== undefined) checkNames(rowNames, (at) => rows[at] as TextRow);
  if (header !== undefined && rowNames === undefined)
    addNote(
      `line ${header.line}, ${quoteInput(header.text)}, is treated as the node names; start it with "# " if it is a title`,
    );
  if (isBare) noteEmptyCorner(raw, header !== undefined, addNote);
  const columnOf = new Map(columnNames.map((name, at) => [name, at]));
  const latencies = rows.map((row, at) =>
    readLatencies(row, start, columnNames.length, rowNames === undefined ? at : columnOf.get(rowNames[at] as string)),
  );
  // Totals in both directions look like a node, except that they also fill their cell of the diagonal.
  const [total, ...others] = (rowNames ?? []).filter((name, at) => {
    const row = rows[at] as TextRow;
    return Number(withDecimalPoint(row.fields[start + (columnOf.get(name) ?? Number.NaN)] ?? '', row)) > 0;
  });
  if (total !== undefined && others.length === 0)
    addNote(
      `only ${quoteInput(total)} has a latency to itself; remove its row and its column if they summarize the others`,
    );
  return { rowNames: rowNames ?? columnNames, columnNames, latencies };
}

/** Adds a note if the first row and column of a square of numbers may be names, or latencies beside an empty diagonal. */
function noteEmptyCorner([first, ...others]: readonly TextRow[], hasNames: boolean, addNote: AddNote): void {
  if (first?.fields[0] !== '' || others.length < 2) return;
  const edge = [...first.fields.slice(1), ...others.map(({ fields }) => fields[0])];
  if (!edge.every((cell) => Number(cell) > 0)) return;
  const [reading, remedy] = hasNames ? ['node names', '0 for latencies'] : ['latencies', '"node" for node names'];
  addNote(`line ${first.line}, ${quoteInput(first.text)}, is treated as ${reading}; start it with ${remedy}`);
}

/** Throws INVALID_REQUEST if a matrix without names starts with text, which may be a title or a name. */
function checkTitle([first, ...others]: readonly TextRow[]): void {
  const isValues = ({ fields }: TextRow): boolean => fields.every(isMatrixCell);
  if (
    first !== undefined &&
    others.length > 0 &&
    !isValues(first) &&
    !first.fields.some(isNumber) &&
    others.every(isValues)
  )
    throw rowError(first, 'may be a title; start it with "# " to skip it, or give every row a name');
}

/** Prefers the reading with the most values. Among equal readings, names that contain spaces stay whole. */
function rateReading(rows: readonly TextRow[]): number {
  const countValues = ({ fields }: TextRow): number => fields.filter(isMatrixCell).length;
  return 2 * rows.reduce((sum, row) => sum + countValues(row), 0) + Number(rows[0]?.separator !== ' ');
}

/** Returns the index of the row that contains the column names, or -1. */
function findHeader(rows: readonly TextRow[]): number {
  const hasNames = ({ fields: [, ...names] }: TextRow): boolean =>
    names.length > 0 &&
    names.every((name) => isMissingValue(name) || !isMatrixCell(name)) &&
    !names.every(isMissingValue);
  const index = rows.slice(0, MAX_TITLE_ROWS).findLastIndex(hasNames);
  if (index >= 0 || rows.length === 0) return index;
  // Names that are numbers can be recognized only if they count from 0, as in pandas, or reappear in the first column.
  const [first, ...others] = rows as [TextRow, ...TextRow[]];
  const [corner = '', ...names] = first.fields;
  const heads = new Set(others.map(({ fields }) => fields[0]));
  const matchesRows = (each: readonly string[]): boolean =>
    each.length === others.length && heads.size === each.length && each.every((name) => heads.has(name));
  const countsRows = (each: readonly string[]): boolean =>
    each.length === others.length && each.every((name, at) => name === String(at));
  if (matchesRows(first.fields) || countsRows(first.fields)) return 0;
  if (corner !== '') return matchesRows(names) && !isMatrixCell(corner) ? 0 : -1;
  const shared = names.filter((name) => name !== '' && heads.has(name));
  if (others.some(({ fields }, at) => fields[at + 1] !== ''))
    return 2 * shared.length >= Math.min(names.length, heads.size) ? 0 : -1;
  // A symmetric matrix with an empty diagonal looks the same, but its first row is unlikely to be a sequence.
  if (!matchesRows(names) || !names.every((name, at) => Number(name) === Number(names[0]) + at)) return -1;
  if (countsRows(names)) return 0;
  throw rowError(
    first,
    'could contain node names or latencies; start the line with "node" for names, or with 0 for latencies',
  );
}

function checkNames(names: readonly string[], rowAt: (index: number) => TextRow): void {
  const seen = new Set<string>();
  const quoted = new Set([...new Set(names.map((_, at) => rowAt(at)))].flatMap((row) => [...quotedTextsOf(row)]));
  for (const [at, name] of names.entries()) {
    if (name === '') throw rowError(rowAt(at), 'lacks a node name');
    if (isLeftover(name, quoted))
      throw rowError(rowAt(at), 'uses another separator than the values; if it is a title, start it with "# "');
    if (seen.has(name))
      throw lineError(rowAt(at).line, `duplicate node name ${quoteInput(name)}; names must be unique`);
    seen.add(name);
  }
}

/**
 * Returns the column names, spelled as the matching rows are if they differ only in letter case or punctuation. Throws
 * INVALID_REQUEST if no name matches, or if a row or a column summarizes the others.
 */
function matchNames(columnNames: readonly string[], rowNames: readonly string[]): readonly string[] {
  const [withRow, withColumn] = [new Set(rowNames), new Set(columnNames)];
  const simplify = (name: string): string => name.toLowerCase().replaceAll(/[^\p{L}\d]/gu, '');
  const unmatched = new Map(rowNames.filter((name) => !withColumn.has(name)).map((name) => [simplify(name), name]));
  const names = columnNames.map((name) => (withRow.has(name) ? name : (unmatched.get(simplify(name)) ?? name)));
  if (!names.some((name) => withRow.has(name)))
    throw invalidRequest('no row has the name of a column; rows and columns are matched by name');
  // A pivot table has its totals in both directions, and a footer only in one.
  const summary = [...rowNames, ...names].find((name) =>
    /^(?:(?:grand )?total|all|sum|mean|average|avg|median)$/i.test(name),
  );
  if (summary !== undefined)
    throw invalidRequest(`${quoteInput(summary)} is not a node; remove each row and column with that name`);
  return names;
}

/** Returns the latencies in a row. The diagonal and the many markers of an unmeasured pair become zero. */
function readLatencies(row: TextRow, start: number, size: number, diagonal: number | undefined): Float64Array {
  const { line, fields } = row;
  if (fields.length - start !== size)
    throw lineError(
      line,
      `expected ${size} values, one for each column, but found ${fields.length - start}; write NaN for pairs that were not measured, such as the other half of a triangle`,
    );
  return Float64Array.from(fields.slice(start), (field, at) =>
    at === diagonal || isMissingValue(field) ? 0 : Math.max(0, parseNumberField(row, start + at, 'latency')),
  );
}
