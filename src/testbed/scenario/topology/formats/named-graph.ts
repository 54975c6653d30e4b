import { invalidRequest, type PeersterError } from '../../../../core/protocol/errors.js';
import { validateName } from '../../../../core/protocol/node-name.js';
import { DURATION_UNITS } from '../../../../core/units.js';
import { errorOf } from '../../checks/problem.js';
import { exactMs } from '../../links/link-rule.js';
import { type AddNote, lineError, splitWords } from '../../text-rows.js';
import type { Incremental } from '../incremental.js';

/** A link whose graph says what it does to datagrams. */
export interface DescribedLink extends LinkProperties {
  readonly ends: readonly [string, string];
}

/** Whether a link has properties of its own. */
export function isDescribed({ delay, bytesPerSecond }: LinkProperties): boolean {
  return delay !== undefined || bytesPerSecond !== undefined;
}

/** A graph whose nodes have names. */
export interface NamedGraph {
  /** In the order in which the file names them. */
  readonly names: readonly string[];
  /** Undirected, each pair once. */
  readonly links: readonly (readonly [string, string])[];
  /** Those of `links` of which the file says more; undefined where there is none. */
  readonly described?: readonly DescribedLink[];
}

/** A link as a file has it. */
interface WrittenLink {
  readonly ends: readonly [string, string];
  readonly line: number;
  readonly attributes: Attributes;
}

/** Links read in one step of the work: a ms or two. */
const LINKS_PER_STEP = 2_048;

/** Attributes of a node that say what it is called, the best first. */
export const LABELS = ['label', 'Label', 'name'];

/**
 * Builds a graph of what a file says, in any order: each end of a link has to be added or declared, before or after it. A repeated link, in either
 * direction, is the same link, and one of a node with itself is left out: nobody gossips with himself.
 */
export class GraphBuilder {
  /** Attributes that are not read: notes name them. */
  readonly unused = { node: new Set<string>(), edge: new Set<string>() };
  /** The file says that its links have a direction. */
  isDirected = false;
  /** By id; empty where there is none. */
  private readonly labels = new Map<string, string>();
  private readonly links: WrittenLink[] = [];

  /** A node that the file does not declare, but only names: any number of times. */
  add(id: string): void {
    if (!this.labels.has(id)) this.labels.set(id, '');
  }

  /** Throws INVALID_REQUEST for a node that was declared before. */
  declare(id: string, line: number, attributes: Attributes): void {
    if (this.labels.has(id)) throw lineError(line, `duplicate node ID "${id}"; IDs must be unique`);
    const name = LABELS.find((each) => attributes.get(each)) ?? '';
    const label = attributes.get(name) ?? '';
    this.labels.set(id, label !== '' && errorOf(() => validateName(label)) === undefined ? label : '');
    for (const each of attributes.keys()) if (each !== name) this.unused.node.add(each);
  }

  link(ends: WrittenLink['ends'], line: number, attributes = NO_ATTRIBUTES): void {
    this.links.push({ ends, line, attributes: attributes.size === 0 ? NO_ATTRIBUTES : attributes }); // not an empty map for each
  }

  /** Throws INVALID_REQUEST for a graph without nodes, with the line for links of unknown nodes and attributes that cannot be. */
  *build(addNote: AddNote): Incremental<NamedGraph> {
    const read = yield* this.readLinks(addNote);
    if (this.labels.size === 0) throw invalidRequest('the graph must contain at least one node');
    const names = nameNodes(this.labels, addNote);
    const links = read.map((link): DescribedLink => {
      const [a, b] = link.ends;
      return { ...link, ends: [names.get(a) as string, names.get(b) as string] };
    });
    const described = links.filter(isDescribed);
    return {
      names: [...names.values()],
      links: links.map(({ ends }) => ends),
      ...(described.length > 0 && { described }),
    };
  }

  private *readLinks(addNote: AddNote): Incremental<DescribedLink[]> {
    const { labels, unused } = this;
    const links = new Map<string, DescribedLink>();
    const properties = new LinkAttributes(unused.edge);
    const [loops, contradictions]: [number[], number[]] = [[], []];
    for (const [count, { ends, line, attributes }] of this.links.entries()) {
      if (count % LINKS_PER_STEP === 0) yield { made: 'links', count };
      const unknown = ends.find((end) => !labels.has(end));
      if (unknown !== undefined)
        throw lineError(line, `an edge refers to unknown node "${unknown}"; add it to the nodes of the graph`);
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
    if (unused.node.size > 0) addNote(`ignored node attributes: ${[...unused.node].join(', ')}`);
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

/** The name of each id: its label, with the id behind it where others have the same; the id where it has none, or where labels are other nodes' ids. */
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

/** What a file says of a node or a link, by the names that it uses. */
type Attributes = ReadonlyMap<string, string>;

const NO_ATTRIBUTES: Attributes = new Map();

/** What a link does to datagrams according to its graph. */
interface LinkProperties {
  /** ms. */
  readonly delay?: number;
  readonly bytesPerSecond?: number;
}

interface Quantity {
  readonly property: keyof LinkProperties;
  readonly title: string;
  /** The attribute's name in words, and its unit behind them. */
  readonly name: RegExp;
  /** The property for one unit. */
  readonly units: ReadonlyMap<string, number>;
  /** Where the file names no unit. A bandwidth may be in anything then, so that it is not used. */
  readonly usualUnit: string;
}

const QUANTITIES: readonly Quantity[] = [
  {
    property: 'delay',
    title: 'delay',
    name: /^(?:link )?(?:delay|latency)(?: (.+))?$/i,
    // Only seconds and smaller units, because an attribute named `delay_min` is a minimum, not a delay in minutes.
    units: new Map([...DURATION_UNITS.factors].filter(([, ms]) => ms <= 1_000)),
    usualUnit: 'ms',
  },
  {
    property: 'bytesPerSecond',
    title: 'bandwidth',
    name: /^(?:link )?(?:bandwidth|speed)(?: (.+))?$/i,
    // `raw`: LinkSpeedRaw of the Topology Zoo.
    units: new Map(Object.entries({ bps: 1 / 8, raw: 1 / 8, kbps: 125, mbps: 125_000, gbps: 125_000_000 })),
    usualUnit: '',
  },
];

/** An attribute that is a quantity, and its unit. */
interface Meaning {
  readonly quantity: Quantity;
  readonly unit: string;
}

/** Reads the attributes of a graph's links. Those that mean nothing here are remembered for a note. */
class LinkAttributes {
  private readonly meanings = new Map<string, Meaning | undefined>();
  private readonly used = new Map<keyof LinkProperties, string>();
  /** What is wrong with the first value without a unit, of each attribute that needs one. */
  private readonly unclear = new Map<string, PeersterError>();

  constructor(private readonly unused: Set<string>) {}

  /** Throws INVALID_REQUEST for a delay or a bandwidth that is none. */
  read(attributes: Attributes, line: number): LinkProperties {
    const properties: { -readonly [Key in keyof LinkProperties]: number } = {};
    for (const [name, text] of attributes) {
      const meaning = this.meaningOf(name);
      const value = meaning === undefined || text === '' ? undefined : readQuantity(name, text, meaning, line);
      const property = meaning?.quantity.property;
      if (meaning !== undefined && value === undefined && text !== '' && !this.unclear.has(name))
        this.unclear.set(
          name,
          lineError(line, `invalid link ${name} "${text}": must be a number with a unit, for example 1.5 Mbps`),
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

  /** Throws INVALID_REQUEST for an attribute of which only some values have a unit: the other links would do without. */
  report(links: readonly LinkProperties[], addNote: AddNote): void {
    const used = [...this.used.values()];
    for (const [property, name] of this.used) {
      const error = this.unclear.get(name);
      if (error !== undefined) throw error;
      const lacking = links.filter((link) => link[property] === undefined).length;
      const exception = lacking === 0 ? '' : `; the value is missing for ${lacking} of ${links.length} links`;
      addNote(
        `link ${this.meaningOf(name)?.quantity.title} is read from "${name}", ${this.describeUnit(name)}${exception}`,
      );
    }
    const unused = [...this.unused].filter((name) => !used.includes(name));
    for (const why of new Set(unused.map((name) => this.whyUnused(name)))) {
      const names = unused.filter((name) => this.whyUnused(name) === why).map((name) => name || '(unnamed column)');
      addNote(`ignored link attributes: ${names.join(', ')}; ${why}`);
    }
  }

  private whyUnused(name: string): string {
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

/** Whether an attribute of this name says what a link does. */
export function describesLink(name: string): boolean {
  return findMeaning(name) !== undefined;
}

function findMeaning(name: string): Meaning | undefined {
  for (const quantity of QUANTITIES) {
    const match = quantity.name.exec(splitWords(name));
    const unit = shortUnit(match?.[1] ?? quantity.usualUnit);
    if (match !== null && (unit === '' || !Number.isNaN(scaleOf(quantity, unit)))) return { quantity, unit };
  }
  return undefined;
}

/** A unit in the name of an attribute or behind a number: `Mbit/s` is `mbps`, and `MB/s` is `MBps`, for only bytes have capitals. */
function shortUnit(written: string): string {
  const short = splitWords(written)
    .replaceAll(' ', '')
    .replace(/bits?$/i, 'bps')
    .replace(/(b)s?$/i, '$1ps');
  return short.endsWith('Bps') ? short : short.toLowerCase();
}

/** The property for one short unit; NaN where there is no such unit. */
function scaleOf({ units }: Quantity, unit: string): number {
  return (units.get(unit.toLowerCase()) ?? Number.NaN) * (unit.endsWith('Bps') ? 8 : 1);
}

/** Of a number, or of one with a unit of its own, as `10 Gbps`, `10 Gbit/s` or `1 GB/s`. Undefined where nobody says the unit, as for `10-20`. */
function readQuantity(name: string, text: string, { quantity, unit }: Meaning, line: number): number | undefined {
  const [, number, ownUnit] = /^(\d[\d.]*(?:e[+-]?\d+)?) ?(\D*)$/i.exec(text) ?? [];
  const value = Number(number) * scaleOf(quantity, ownUnit ? shortUnit(ownUnit) : unit);
  if (Number.isFinite(value)) return quantity.property === 'delay' ? exactMs(value) : Math.round(value);
  if (unit === '') return undefined;
  throw lineError(
    line,
    `invalid link ${name} "${text}": must be a non-negative number with an optional unit, for example 1.5`,
  );
}
