// Estimates the heap space that parsing a data file needs, so that heap-limit.ts can refuse the file first. The sizes are
// rounded up from measurements with the densest files of each kind.

import { checkInputLimit } from '../../text/input-limits.js';

const BYTES = {
  character: 6,
  line: 100,
  /** A matrix consists mostly of digits, which are not kept. */
  matrixCharacter: 2,
  /** A field of an edge list that is not an endpoint. */
  attribute: 100,
  /** A field of each kind of table. A field of an edge list or an adjacency list can become a link. */
  field: { matrix: 220, trace: 250, graph: 480 },
  traceLine: { positionLines: 100, contactLines: 800 },
  /** An occurrence of the word "node" or "edge" in GraphML or GML. */
  element: 300,
};

/** Matches the header or the dictionaries of an edge list, in which each line is at most one link. */
const ATTRIBUTES = /\b(?:target|to|dst|dest|destination)\b|\{'[^']+': /i;

/** Estimates the memory for parsing delimited text, in bytes. */
export function estimateTable(text: string, kind: keyof typeof BYTES.field): number {
  const [lines, fields] = [countMatches(text, /\r\n?|\n/g), countMatches(text, /[,;|\t\r\n]\s?| +/g)];
  const hasAttributes = kind === 'graph' && ATTRIBUTES.test(text.slice(0, 1_000));
  const attributes = hasAttributes ? Math.max(0, fields - 2 * lines) : 0;
  return (
    text.length * (kind === 'matrix' ? BYTES.matrixCharacter : BYTES.character) +
    lines * BYTES.line +
    (fields - attributes) * BYTES.field[kind] +
    attributes * BYTES.attribute
  );
}

/**
 * Estimates the memory for a trace that is read line by line, in bytes. Throws INVALID_REQUEST if the trace has too many
 * lines.
 */
export function estimateTrace(text: string, kind: keyof typeof BYTES.traceLine): number {
  const lines = countMatches(text, /\r\n?|\n/g);
  checkInputLimit(kind, lines);
  return 2 * text.length + lines * BYTES.traceLine[kind];
}

/** Estimates the memory for parsing GraphML or GML, in bytes. */
export function estimateMarkup(text: string): number {
  return text.length * BYTES.character + countMatches(text, /node|edge/gi) * BYTES.element;
}

function countMatches(text: string, pattern: RegExp): number {
  let count = 0;
  while (pattern.test(text)) count++;
  return count;
}
