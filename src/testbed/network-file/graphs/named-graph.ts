// Builds a graph from the nodes, edges and attributes that a file parser reads. All graph formats share this code.
//
// `GraphBuilder` names the nodes and removes duplicate links and self-loops. `LinkAttributes` recognizes delay and
// bandwidth attributes and converts their units. Both report ignored input in notes.

import { invalidRequest, type PeersterError } from '../../../core/protocol/errors.js';
import { ellipsize, quoteInput } from '../../../text/format.js';
import { DURATION_UNITS } from '../../../text/units.js';
import { catchError } from '../../scenario/catch-error.js';
import type { AddNote } from '../../scenario/checks/problem.js';
import { roundToMicroseconds } from '../../scenario/links/link-rule.js';
import { validateTestbedNodeName } from '../../scenario/node-name.js';
import type { Incremental } from '../../scenario/topology/incremental.js';
import type { LinkProperties, LinkWithProperties } from '../../scenario/topology/links.js';
import { lineError, splitWords } from '../text-rows.js';

/** Reports whether a link has its own delay or bandwidth. */
export function hasLinkProperties({ delay, bytesPerSecond }: LinkProperties): boolean {
  return delay !== undefined || bytesPerSecond !== undefined;
}

/** An undirected graph with named nodes, as loaded from a file. */
export interface NamedGraph {
  /** Node names, in the order in which they first appear in the file. */
  readonly names: readonly string[];
  /** Undirected links, without duplicates. */
  readonly links: readonly (readonly [string, string])[];
  /** The links that have a delay or a bandwidth. Undefined if there are none. */
  readonly described?: readonly LinkWithProperties[];
}

/** A link as it appears in the file, before validation. */
interface RawLink {
  readonly ends: readonly [string, string];
  readonly line: number;
  readonly attributes: Attributes;
}

/** Number of links to process between yields, which takes 1 to 2 ms. */
const LINKS_PER_STEP = 2_048;

/** Names of the attributes that can contain a node's label, in order of preference. */
export const LABEL_ATTRIBUTES = ['label', 'Label', 'name'];

/**
 * Builds a graph from nodes and links that are added in any order. Both endpoints of every link must be added or
 * declared before `build` is called. Duplicate links are merged regardless of direction, and self-loops are dropped.
 */
export class GraphBuilder {
  /** Names of the ignored node and edge attributes, which are listed in notes. */
  readonly unused = { node: new Set<string>(), edge: new Set<string>() };
  /** Whether the file declares the graph as directed. */
  isDirected = false;
  /** Maps each node ID to its label, or to an empty string if the node has no label. */
  private readonly labels = new Map<string, string>();
  private readonly links: RawLink[] = [];

  /** Adds a node that the file mentions without declaring it. Adding the same node again has no effect. */
  add(id: string): void {
    if (!this.labels.has(id)) this.labels.set(id, '');
  }

  /** Adds an explicitly declared node. Throws INVALID_REQUEST if the ID is already in use. */
  declare(id: string, line: number, attributes: Attributes): void {
    if (this.labels.has(id)) throw lineError(line, `duplicate node ID ${quoteInput(id)}; IDs must be unique`);
    const name = LABEL_ATTRIBUTES.find((each) => attributes.get(each)) ?? '';
    const label = attributes.get(name) ?? '';
    this.labels.set(id, label !== '' && catchError(() => validateTestbedNodeName(label)) === undefined ? label : '');
    for (const each of attributes.keys()) if (each !== name) this.unused.node.add(each);
  }

  link(ends: RawLink['ends'], line: number, attributes = NO_ATTRIBUTES): void {
    // Share one empty map instead of retaining an empty map for each link.
    this.links.push({ ends, line, attributes: attributes.size === 0 ? NO_ATTRIBUTES : attributes });
  }

  /**
   * Validates the links and returns the graph.
   *
   * @throws INVALID_REQUEST if the graph has no nodes, a link refers to an unknown node, or an attribute is invalid.
   */
  *build(addNote: AddNote): Incremental<NamedGraph> {
    const read = yield* this.readLinks(addNote);
    if (this.labels.size === 0) throw invalidRequest('the graph must contain at least one node');
    const names = nameNodes(this.labels, addNote);
    const links = read.map((link): LinkWithProperties => {
      const [a, b] = link.ends;
      return { ...link, ends: [names.get(a) as string, names.get(b) as string] };
    });
    const described = links.filter(hasLinkProperties);
    return {
      names: [...names.values()],
      links: links.map(({ ends }) => ends),
      ...(described.length > 0 && { described }),
    };
  }

  private *readLinks(addNote: AddNote): Incremental<LinkWithProperties[]> {
    const { labels, unused } = this;
    const links = new Map<string, LinkWithProperties>();
    const properties = new LinkAttributes(unused.edge);
    const [loops, contradictions]: [number[], number[]] = [[], []];
    for (const [count, { ends, line, attributes }] of this.links.entries()) {
      if (count % LINKS_PER_STEP === 0) yield { unit: 'links', count };
      const unknown = ends.find((end) => !labels.has(end));
      if (unknown !== undefined)
        throw lineError(
          line,
          `an edge refers to unknown node ${quoteInput(unknown)}; add it to the nodes of the graph`,
        );
      const [a, b] = ends.toSorted();
      if (a === b) {
        loops.push(line);
        continue;
      }
      const link = { ends, ...properties.read(attributes, line) };
      const known = links.get(`${a}\n${b}`);
      if (known === undefined) links.set(`${a}\n${b}`, link);
      else if (known.delay !== link.delay || known.bytesPerSecond !== link.bytesPerSecond) contradictions.push(line);
    }
    if (this.isDirected) addNote('the graph is directed, but all links are treated as bidirectional');
    if (unused.node.size > 0) addNote(`ignored node attributes: ${ellipsize([...unused.node].join(', '), 500)}`);
    if (loops.length > 0) addNote(`skipped self-loops on ${countLines(loops)}`);
    if (contradictions.length > 0)
      addNote(
        `skipped ${countLines(contradictions)} with a delay or bandwidth that conflicts with an earlier definition of the same link`,
      );
    const read = [...links.values()];
    properties.report(read, addNote);
    return read;
  }
}

export function countLines(lines: readonly number[]): string {
  return `${lines.length} ${lines.length === 1 ? 'line' : 'lines'} (starting at line ${lines[0]})`;
}

/**
 * Maps each node ID to a name. The name is the node's label, followed by the ID if the label is not unique, or the ID
 * if there is no label. If the resulting names collide, all nodes are named after their IDs.
 */
function nameNodes(labels: ReadonlyMap<string, string>, addNote: AddNote): ReadonlyMap<string, string> {
  const counts = new Map<string, number>();
  for (const label of labels.values()) counts.set(label, (counts.get(label) ?? 0) + 1);
  const named = [...labels].map(
    ([id, label]) => [id, label === '' ? id : counts.get(label) === 1 ? label : `${label} (${id})`] as const,
  );
  const example = named.find(([id, name]) => id !== name);
  if (example !== undefined && new Set(named.map(([, name]) => name)).size === labels.size) {
    addNote(`nodes are named after their labels; for example, node ${example[0]} is named ${example[1]}`);
    return new Map(named);
  }
  if (example !== undefined)
    addNote('nodes are named after their IDs because some labels match the IDs of other nodes');
  return new Map([...labels.keys()].map((id) => [id, id]));
}

/** The attributes of a node or a link, keyed by the names that the file uses. */
type Attributes = ReadonlyMap<string, string>;

const NO_ATTRIBUTES: Attributes = new Map();

interface Quantity {
  readonly property: keyof LinkProperties;
  readonly title: string;
  /** Pattern that matches the name of a link attribute, such as `delay_ms`, and captures the unit at its end. */
  readonly name: RegExp;
  /** Conversion factors from each supported unit to the unit of the property. */
  readonly units: ReadonlyMap<string, number>;
  /**
   * Unit to assume if the file specifies none. Empty for bandwidth, because a bandwidth without a unit is ambiguous and
   * is ignored.
   */
  readonly defaultUnit: string;
}

const QUANTITIES: readonly Quantity[] = [
  {
    property: 'delay',
    title: 'delay',
    name: /^(?:link )?(?:delay|latency)(?: (.+))?$/i,
    // Accept only seconds and smaller units. An attribute named `delay_min` means a minimum delay, not a delay in
    // minutes.
    units: new Map([...DURATION_UNITS.factors].filter(([, ms]) => ms <= 1_000)),
    defaultUnit: 'ms',
  },
  {
    property: 'bytesPerSecond',
    title: 'bandwidth',
    name: /^(?:link )?(?:bandwidth|speed)(?: (.+))?$/i,
    // The unit `raw` comes from the LinkSpeedRaw attribute of the Internet Topology Zoo.
    units: new Map(Object.entries({ bps: 1 / 8, raw: 1 / 8, kbps: 125, mbps: 125_000, gbps: 125_000_000 })),
    defaultUnit: '',
  },
];

/** The quantity and the unit that an attribute name denotes. */
interface Meaning {
  readonly quantity: Quantity;
  readonly unit: string;
  /** Whether the name has no unit, so that the quantity's default applies. */
  readonly isUnitAssumed: boolean;
}

/** Extracts delays and bandwidths from link attributes, and records unrecognized attributes for a note. */
class LinkAttributes {
  private readonly meanings = new Map<string, Meaning | undefined>();
  private readonly used = new Map<keyof LinkProperties, string>();
  /** For each attribute that requires a unit, the error to report for the first value that was written without one. */
  private readonly unclear = new Map<string, PeersterError>();

  constructor(private readonly unused: Set<string>) {}

  /** Returns the delay and bandwidth in the attributes of one link. Throws INVALID_REQUEST if a value is invalid. */
  read(attributes: Attributes, line: number): LinkProperties {
    const properties: { -readonly [Key in keyof LinkProperties]: number } = {};
    for (const [name, written] of attributes) {
      const text = /^(?:nan|#?n\/?a|none|null)$/i.test(written) ? '' : written; // The value was not measured.
      const meaning = this.meaningOf(name);
      const value = meaning === undefined || text === '' ? undefined : readQuantity(name, text, meaning, line);
      const property = meaning?.quantity.property;
      if (meaning !== undefined && value === undefined && text !== '' && !this.unclear.has(name))
        this.unclear.set(
          name,
          lineError(
            line,
            `invalid link ${name} ${quoteInput(text)}: must be a number with a unit, for example 1.5 Mbps`,
          ),
        );
      if (value === undefined || property === undefined || (this.used.get(property) ?? name) !== name)
        this.unused.add(name);
      else {
        this.used.set(property, name);
        properties[property] = value;
      }
    }
    return properties;
  }

  /**
   * Adds notes that list which attributes were used and which were ignored. Throws INVALID_REQUEST if only some values
   * of an attribute have a unit, because the values without a unit would be silently dropped.
   */
  report(links: readonly LinkProperties[], addNote: AddNote): void {
    const used = [...this.used.values()];
    for (const [property, name] of this.used) {
      const error = this.unclear.get(name);
      if (error !== undefined) throw error;
      const missing = links.filter((link) => link[property] === undefined).length;
      const exception = missing === 0 ? '' : `; the value is missing for ${missing} of ${links.length} links`;
      addNote(
        `link ${this.meaningOf(name)?.quantity.title} is read from "${name}", ${this.describeUnit(name)}${exception}`,
        this.meaningOf(name)?.isUnitAssumed === false,
      );
    }
    const unused = [...this.unused].filter((name) => !used.includes(name));
    for (const explanation of new Set(unused.map((name) => this.explainUnused(name)))) {
      const names = unused
        .filter((name) => this.explainUnused(name) === explanation)
        .map((name) => name || '(unnamed column)');
      addNote(`ignored link attributes: ${names.join(', ')}; ${explanation}`);
    }
  }

  private explainUnused(name: string): string {
    const quantity = this.meaningOf(name)?.quantity;
    if (quantity === undefined) return 'only names such as delay_ms and bandwidth_mbps are recognized';
    return this.used.has(quantity.property)
      ? `the ${quantity.title} is read from another attribute`
      : 'none of the values is a number with a unit';
  }

  private describeUnit(name: string): string {
    const unit = this.meaningOf(name)?.unit;
    return unit === '' ? 'using the unit given in each value' : `in ${unit === 'raw' ? 'bits per second' : unit}`;
  }

  private meaningOf(name: string): Meaning | undefined {
    if (!this.meanings.has(name)) this.meanings.set(name, findMeaning(name));
    return this.meanings.get(name);
  }
}

/** Reports whether an attribute name denotes a link delay or bandwidth. */
export function isLinkAttribute(name: string): boolean {
  return findMeaning(name) !== undefined;
}

function findMeaning(name: string): Meaning | undefined {
  for (const quantity of QUANTITIES) {
    const match = quantity.name.exec(splitWords(name));
    const unit = shortUnit(match?.[1] ?? quantity.defaultUnit);
    if (match !== null && (unit === '' || !Number.isNaN(scaleOf(quantity, unit))))
      return { quantity, unit, isUnitAssumed: match[1] === undefined && unit !== '' };
  }
  return undefined;
}

/**
 * Normalizes a unit. For example, `Mbit/s` becomes `mbps` and `MB/s` becomes `MBps`. Only byte units keep their capital
 * letters.
 */
function shortUnit(written: string): string {
  const short = splitWords(written)
    .replaceAll(' ', '')
    .replace(/bits?$/i, 'bps')
    .replace(/(b)s?$/i, '$1ps');
  return short.endsWith('Bps') ? short : short.toLowerCase();
}

/** Returns the conversion factor for a normalized unit, or NaN if the unit is unknown. */
function scaleOf({ units }: Quantity, unit: string): number {
  return (units.get(unit.toLowerCase()) ?? Number.NaN) * (unit.endsWith('Bps') ? 8 : 1);
}

/**
 * Parses a number with an optional unit, for example `10 Gbps`, `10 Gbit/s` or `1 GB/s`. If the attribute name has no
 * unit, returns undefined for values that have no unit either, such as `10-20`.
 */
function readQuantity(name: string, text: string, { quantity, unit }: Meaning, line: number): number | undefined {
  const [, number, ownUnit] = /^\+?(\.?\d[\d.]*(?:e[+-]?\d+)?) ?(\D*)$/i.exec(text) ?? [];
  const value = Number(number) * scaleOf(quantity, ownUnit ? shortUnit(ownUnit) : unit);
  if (Number.isFinite(value)) return quantity.property === 'delay' ? roundToMicroseconds(value) : Math.round(value);
  if (unit === '') return undefined;
  throw lineError(
    line,
    `invalid link ${name} ${quoteInput(text)}: must be a non-negative number with an optional unit, for example 1.5`,
  );
}
