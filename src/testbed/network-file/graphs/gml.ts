// A parser for the Graph Modeling Language (GML), as NetworkX, igraph and the Internet Topology Zoo write it.

import { decodeHTMLStrict } from 'entities/decode';
import { quoteInput } from '../../../text/format.js';
import type { AddNote } from '../../scenario/checks/problem.js';
import { runToCompletion } from '../../scenario/topology/incremental.js';
import { lineError } from '../text-rows.js';
import { GraphBuilder, isLinkAttribute, LABEL_ATTRIBUTES, type NamedGraph } from './named-graph.js';

const TOKEN = /\s+|#[^\r\n]*|"([^"]*)"|\[|\]|[^\s[\]"]+/y;

/**
 * Parses a graph in the Graph Modeling Language (Himsolt 1996). Nodes are named after their labels or IDs. Edges are
 * undirected and can have a delay and a bandwidth. Nested lists inside nodes and edges contain layout information and
 * are ignored.
 *
 * @throws INVALID_REQUEST with the line number if the text is invalid.
 */
export function parseGml(text: string, addNote: AddNote = () => {}): NamedGraph {
  const reader = new GmlReader();
  let line = 1;
  for (TOKEN.lastIndex = 0; TOKEN.lastIndex < text.length;) {
    const match = TOKEN.exec(text);
    if (match === null) throw lineError(line, 'unterminated quote');
    const [token, quoted] = match;
    if (quoted !== undefined || !/^[\s#]/.test(token)) reader.read(token, quoted, line);
    line += token.match(/\r\n|[\r\n]/g)?.length ?? 0;
  }
  return reader.graph(line, addNote);
}

/** The GML node or edge that is being parsed. */
interface Item {
  readonly line: number;
  readonly attributes: Map<string, string>;
}

class GmlReader {
  private readonly builder = new GraphBuilder();
  /** Stack of the names of the open lists. */
  private readonly open: string[] = [];
  /** The key whose value is the next token. */
  private key: string | undefined;
  private item: Item | undefined;
  private graphs = 0;

  read(token: string, quoted: string | undefined, line: number): void {
    if (token === ']') return this.close(line);
    const { key } = this;
    this.key = key === undefined ? token : undefined;
    if (key === undefined) return;
    if (token === '[') this.begin(key.toLowerCase(), line);
    else if (this.open.length === 1) this.builder.isDirected ||= key === 'directed' && token === '1';
    else if (this.open.length === 2)
      this.setAttribute(key, quoted === undefined ? token : decodeHTMLStrict(quoted), line);
  }

  private setAttribute(key: string, value: string, line: number): void {
    const isUsed = ['id', 'source', 'target', ...LABEL_ATTRIBUTES].includes(key) || isLinkAttribute(key);
    if (isUsed && this.item?.attributes.has(key))
      throw lineError(line, `duplicate key ${quoteInput(key)}; keep only one value`);
    this.item?.attributes.set(key, value);
  }

  graph(line: number, addNote: AddNote): NamedGraph {
    if (this.open.length > 0)
      throw lineError(line, `the ${quoteInput(this.open.at(-1) as string)} list is missing its closing "]"`);
    return runToCompletion(this.builder.build(addNote));
  }

  private begin(list: string, line: number): void {
    if (list === 'graph' && ++this.graphs > 1)
      throw lineError(line, 'the file must contain only one graph, without nested graphs');
    this.open.push(list);
    if (this.open.length === 2 && this.open[0] === 'graph') this.item = { line, attributes: new Map() };
  }

  private close(line: number): void {
    const list = this.open.pop();
    if (list === undefined || this.key !== undefined)
      throw lineError(line, 'unexpected "]": no list is open, or a value is missing');
    if (this.open.length !== 1 || this.item === undefined) return;
    const { attributes, line: from } = this.item;
    this.item = undefined;
    const take = (name: string): string => {
      const value = attributes.get(name);
      if (value === undefined) throw lineError(from, `the ${quoteInput(list)} list is missing the "${name}" key`);
      attributes.delete(name);
      return value;
    };
    if (list === 'node') this.builder.declare(take('id'), from, attributes);
    if (list === 'edge') this.builder.link([take('source'), take('target')], from, attributes);
  }
}
