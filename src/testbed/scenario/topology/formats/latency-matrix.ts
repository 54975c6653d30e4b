// Parses a latency matrix, in which row i and column j contain the latency from node i to node j.
//
// A matrix does not state its unit, or whether its values are one-way delays or round-trip times. It is therefore read
// only if the network file specifies both. `checkMatrix` rejects a matrix that is passed as a graph file.

import { invalidRequest } from '../../../../core/protocol/errors.js';
import { DURATION_UNITS } from '../../../../text/units.js';
import { roundToMicroseconds } from '../../links/link-rule.js';
import { type AddNote, lineError, parseRows, type TextRow } from '../../text-rows.js';
import { isMatrixCell, isMissingValue } from '../../unsupported-formats.js';
import type { LinkWithProperties, NamedGraph } from './named-graph.js';

/** The meaning of the numbers in a latency matrix. */
export interface MatrixFormat {
  readonly values: 'oneWay' | 'roundTrip';
  readonly unit: 'us' | 'ms' | 's';
}

/**
 * Returns a graph that links every pair of nodes with a measured latency. Links are symmetric, so the delay of a link
 * is the mean of the measured directions. The diagonal is ignored.
 *
 * @throws INVALID_REQUEST if the matrix is not square, its names are inconsistent, or a value is invalid.
 */
export function parseLatencyMatrix(text: string, { values, unit }: MatrixFormat, addNote: AddNote): NamedGraph {
  const { names, rows } = splitNames(parseRows(text));
  const latencies = rows.map((row) => readLatencies(row, names.length));
  const scale = (DURATION_UNITS.factors.get(unit) as number) / (values === 'roundTrip' ? 2 : 1);
  const described: LinkWithProperties[] = [];
  let asymmetricCount = 0;
  for (const [a, from] of names.entries())
    for (let b = a + 1; b < names.length; b++) {
      const [there, back] = [latencies[a]?.[b], latencies[b]?.[a]];
      const [first, second] = [there ?? back, back ?? there];
      if (first === undefined || second === undefined) continue;
      if (first !== second) asymmetricCount++;
      described.push({ ends: [from, names[b] as string], delay: roundToMicroseconds(((first + second) / 2) * scale) });
    }
  if (described.length === 0) throw invalidRequest('the matrix must contain a positive latency outside its diagonal');
  const pairCount = (names.length * (names.length - 1)) / 2;
  if (described.length < pairCount)
    addNote(`${pairCount - described.length} of ${pairCount} pairs have no positive latency and are not linked`);
  if (asymmetricCount > 0)
    addNote(`the two directions differ for ${asymmetricCount} of ${described.length} links; their mean is used`);
  return { names, links: described.map(({ ends }) => ends), described };
}

/** Separates the node names, which can be in the first row, the first column or both, from the rows of values. */
function splitNames(all: readonly TextRow[]): { readonly names: readonly string[]; readonly rows: readonly TextRow[] } {
  const header = hasHeader(all) ? all[0] : undefined;
  const rows = header === undefined ? all : all.slice(1);
  const hasRowNames =
    header === undefined
      ? rows.every(({ fields: [name = ''] }) => !isMatrixCell(name))
      : rows[0]?.fields.length === rows.length + 1;
  const rowNames = hasRowNames ? rows.map(({ fields: [name = ''] }) => name) : undefined;
  // The cell in the top-left corner is optional.
  const columnNames = header?.fields.slice(hasRowNames && header.fields.length > rows.length ? 1 : 0);
  const names = columnNames ?? rowNames ?? rows.map((_, at) => `n${at + 1}`);
  if (names.length !== rows.length)
    throw invalidRequest(`the matrix has ${names.length} column names and ${rows.length} rows; it must be square`);
  const seen = new Set<string>();
  for (const [at, name] of names.entries()) {
    const { line } = rows[at] as TextRow;
    if (rowNames !== undefined && rowNames[at] !== name)
      throw lineError(line, `expected the row of "${name}"; list the rows in the same order as the columns`);
    if (seen.has(name)) throw lineError(line, `duplicate node name "${name}"; names must be unique`);
    seen.add(name);
  }
  return { names, rows: hasRowNames ? rows.map((row) => ({ ...row, fields: row.fields.slice(1) })) : rows };
}

/** Reports whether the first row contains column names. */
function hasHeader([first, ...others]: readonly TextRow[]): boolean {
  if (first === undefined) return false;
  const [corner = '', ...names] = first.fields;
  if (names.length > 0 && !names.some(isMatrixCell)) return true;
  // Names that are numbers can be recognized only because they reappear in the first column.
  const matchesRows = (each: readonly string[]): boolean =>
    each.length === others.length && others.every(({ fields }, at) => fields[0] === each[at]);
  if (matchesRows(first.fields)) return true;
  if (!matchesRows(names) || (corner !== '' && isMatrixCell(corner))) return false;
  if (corner !== '' || others.some(({ fields }, at) => fields[at + 1] !== '')) return true;
  // A symmetric matrix with an empty diagonal looks the same, but its first row is unlikely to be a sequence.
  if (!names.every((name, at) => Number(name) === Number(names[0]) + at)) return false;
  throw lineError(
    first.line,
    `"${first.text}" could contain node names or latencies; start the line with "node" for names, or with 0 for latencies`,
  );
}

/** Returns the latencies in a row. Data sets mark unmeasured pairs in many ways, all of which become undefined. */
function readLatencies({ line, fields }: TextRow, size: number): readonly (number | undefined)[] {
  if (fields.length !== size)
    throw lineError(
      line,
      `expected ${size} values because the matrix has ${size} rows, but found ${fields.length}; write NaN for pairs that were not measured, such as the other half of a triangle`,
    );
  return fields.map((field) => {
    if (isMissingValue(field)) return undefined;
    const value = Number(field);
    if (!Number.isFinite(value))
      throw lineError(line, `invalid latency "${field}": must be a number without a unit, for example 1.5, or NaN`);
    return value > 0 ? value : undefined;
  });
}
