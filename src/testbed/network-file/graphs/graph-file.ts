// Chooses the parser for a graph file. The format is detected from the contents, not from the file name.

import type { AddNote } from '../../scenario/checks/problem.js';
import { estimateMarkup, estimateTable } from '../parsed-size.js';
import { checkGraphFormat, FORMAT_DETECTION_LENGTH } from '../unsupported-formats.js';
import { parseEdgeList } from './edge-list.js';
import { parseGml } from './gml.js';
import { parseGraphml } from './graphml.js';
import type { NamedGraph } from './named-graph.js';

/**
 * Parses a graph in GraphML, GML, edge list or adjacency list format.
 *
 * @throws INVALID_REQUEST if the text is invalid or in an unsupported format. The message includes the line number if
 *   there is one.
 */
export function parseGraph(text: string, addNote: AddNote = () => {}): NamedGraph {
  checkGraphFormat(text); // This check comes first because a DOT file can also contain `graph [`.
  return chooseParser(text)(text, addNote);
}

/** Estimates the memory that `parseGraph` needs, in bytes. */
export function estimateGraph(text: string): number {
  return chooseParser(text) === parseEdgeList ? estimateTable(text, 'graph') : estimateMarkup(text);
}

function chooseParser(text: string): (text: string, addNote: AddNote) => NamedGraph {
  const head = text.slice(0, FORMAT_DETECTION_LENGTH);
  if (/^\s*graph\s*\[/im.test(head)) return parseGml;
  return /^\s*</.test(head) ? parseGraphml : parseEdgeList;
}
