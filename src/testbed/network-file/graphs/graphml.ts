// A streaming parser for GraphML (graphml.graphdrawing.org), with limits that make it safe for untrusted input.

import { SaxesParser, type SaxesTagNS } from 'saxes';
import { quoteInput } from '../../../text/format.js';
import { INPUT_LIMITS } from '../../../text/input-limits.js';
import type { AddNote } from '../../scenario/checks/problem.js';
import { type Incremental, runToCompletion } from '../../scenario/topology/incremental.js';
import { lineError } from '../text-rows.js';
import { GraphBuilder, isLinkAttribute, LABEL_ATTRIBUTES, type NamedGraph } from './named-graph.js';

/** Error messages for the GraphML elements that have no equivalent in a gossip network. */
const UNSUPPORTED_ELEMENTS: Readonly<Record<string, string>> = {
  hyperedge: 'hyperedges are not supported; use one edge for each pair of nodes',
  port: 'GraphML ports are not supported; link the nodes directly',
};

/** Number of characters to parse between yields, which takes 1 to 2 ms. */
const CHARACTERS_PER_STEP = 2 ** 15;

/**
 * Parses a GraphML document. Nodes are named after their labels or IDs. Edges are undirected and can have a delay and a
 * bandwidth.
 *
 * @throws INVALID_REQUEST with the line number if the text is not valid XML, is not GraphML, or does not contain
 *   exactly one flat graph.
 */
export function parseGraphml(text: string, addNote?: AddNote): NamedGraph {
  return runToCompletion(parseGraphmlIncrementally(text, addNote));
}

/** Incremental version of `parseGraphml`, which avoids blocking the event loop on large or untrusted input. */
export function* parseGraphmlIncrementally(text: string, addNote: AddNote = () => {}): Incremental<NamedGraph> {
  const reader = new GraphmlReader();
  const parser = new SaxesParser({ xmlns: true, position: false });
  parser.on('error', (error) => {
    throw lineError(parser.line, `invalid XML: ${error.message.replace(/\.$/, '')}`);
  });
  parser.on('opentag', (tag) => reader.open(tag, parser.line));
  parser.on('text', (content) => reader.addText(content));
  parser.on('cdata', (content) => reader.addText(content));
  parser.on('closetag', ({ local }) => reader.close(local));
  for (let at = 0; at < text.length; at += CHARACTERS_PER_STEP) {
    parser.write(text.slice(at, at + CHARACTERS_PER_STEP));
    yield { unit: 'characters', count: at };
  }
  parser.close();
  return yield* reader.graph(parser.line, addNote);
}

/** A node or edge attribute that a `<key>` element declares. */
interface Key {
  readonly name: string;
  /** The elements that the attribute applies to: `node`, `edge` or `all`. */
  readonly of: string;
}

/**
 * Maximum number of default values that are applied to nodes or to edges. Each default is copied to every element, so
 * without a limit the cost would be quadratic in the file size.
 */
const MAX_DEFAULTS = 8;

/** The GraphML node or edge that is being parsed. */
interface Item {
  readonly tag: SaxesTagNS;
  readonly line: number;
  readonly attributes: Map<string, string>;
  /** Attribute names of the `<data>` elements so far. */
  readonly dataNames: Set<string>;
}

class GraphmlReader {
  private readonly builder = new GraphBuilder();
  private readonly keys = new Map<string, Key>();
  private readonly defaults = { node: new Map<string, string>(), edge: new Map<string, string>() };
  private key: Key | undefined;
  private item: Item | undefined;
  /** Name of the attribute whose text content is being parsed. */
  private attribute: string | undefined;
  private text = '';
  private levels = 0;
  private graphs = 0;

  open(tag: SaxesTagNS, line: number): void {
    if (this.levels === 0 && tag.local !== 'graphml')
      throw lineError(line, `the root element must be <graphml>, not <${tag.name}>`);
    if (++this.levels > INPUT_LIMITS.graphmlDepth.max)
      throw lineError(line, `elements are nested more than ${INPUT_LIMITS.graphmlDepth.max} levels deep`);
    const reason = UNSUPPORTED_ELEMENTS[tag.local];
    if (reason !== undefined) throw lineError(line, reason);
    if (tag.local === 'graph' && ++this.graphs > 1)
      throw lineError(line, 'the file must contain only one graph, without nested graphs');
    this.builder.isDirected ||=
      tag.attributes['edgedefault']?.value === 'directed' || tag.attributes['directed']?.value === 'true';
    if (tag.local === 'key') this.declareKey(tag, line);
    if (tag.local === 'node' || tag.local === 'edge') {
      if (this.item !== undefined) throw lineError(line, `<${tag.name}> must not be inside <${this.item.tag.name}>`);
      for (const name of tag.local === 'node' ? ['id'] : ['source', 'target']) attribute(tag, name, line);
      this.item = { tag, line, attributes: new Map(), dataNames: new Set() };
    }
    if (tag.local === 'data') this.beginData(this.nameOf(attribute(tag, 'key', line)), line);
    if (tag.local === 'default') this.beginText('default');
    if (tag.local === 'NodeLabel') this.beginText('label'); // The yEd editor stores labels in this element.
  }

  addText(content: string): void {
    if (this.attribute !== undefined) this.text += content;
  }

  close(element: string): void {
    this.levels--;
    if (element === 'default' && this.key !== undefined) this.addDefault(this.key, this.text.trim());
    if (element === 'data' || element === 'default' || element === 'NodeLabel') this.endText();
    if (element === 'node' || element === 'edge') this.endItem(element);
  }

  graph(line: number, addNote: AddNote): Incremental<NamedGraph> {
    if (this.graphs === 0) throw lineError(line, 'the document has no <graph> element');
    return this.builder.build(addNote);
  }

  private declareKey(tag: SaxesTagNS, line: number): void {
    const id = attribute(tag, 'id', line);
    this.key = { name: tag.attributes['attr.name']?.value ?? id, of: tag.attributes['for']?.value ?? 'all' };
    this.keys.set(id, this.key);
  }

  private addDefault({ name, of }: Key, value: string): void {
    if (value === '') return;
    for (const element of ['node', 'edge'] as const) {
      if (of !== element && of !== 'all') continue;
      const defaults = this.defaults[element];
      if (isRead(element, name) && defaults.size < MAX_DEFAULTS) defaults.set(name, value);
      else this.builder.unused[element].add(name);
    }
  }

  private nameOf(key: string): string {
    return this.keys.get(key)?.name ?? key;
  }

  /** Starts a `<data>` element. An ignored attribute may repeat, because none of its values affects the graph. */
  private beginData(name: string, line: number): void {
    const { item } = this;
    if (item?.dataNames.has(name) && isRead(item.tag.local as 'node' | 'edge', name))
      throw lineError(
        line,
        `<${item.tag.name}> has more than one <data> element for ${quoteInput(name)}; keep only one value`,
      );
    item?.dataNames.add(name);
    this.beginText(name);
  }

  private beginText(name: string): void {
    this.attribute = name;
    this.text = '';
  }

  private endText(): void {
    const value = this.text.trim();
    const { attribute: name, item } = this;
    if (name !== undefined && value !== '' && item !== undefined && !item.attributes.has(name))
      item.attributes.set(name, value);
    this.attribute = undefined;
  }

  private endItem(element: 'node' | 'edge'): void {
    const { tag, line, attributes } = this.item as Item;
    for (const [name, value] of this.defaults[element]) if (!attributes.has(name)) attributes.set(name, value);
    if (element === 'node') this.builder.declare(attribute(tag, 'id', line), line, attributes);
    else this.builder.link([attribute(tag, 'source', line), attribute(tag, 'target', line)], line, attributes);
    this.item = undefined;
  }
}

function isRead(element: 'node' | 'edge', attribute: string): boolean {
  return element === 'node' ? LABEL_ATTRIBUTES.includes(attribute) : isLinkAttribute(attribute);
}

function attribute(tag: SaxesTagNS, name: string, line: number): string {
  const value = tag.attributes[name]?.value ?? '';
  if (value === '') throw lineError(line, `<${tag.name}> is missing the "${name}" attribute`);
  return value;
}
