import { invalidSetting } from '../../../core/protocol/errors.js';
import type { Random } from '../../../core/protocol/random.js';
import { type Incremental, runToCompletion } from './incremental.js';
import { CompleteGraph, edge, type Links, type Topology, toLinksIncrementally, toTopology } from './links.js';
import { barabasiAlbert, clusters, erdosRenyi, gnp, regular, torus, wattsStrogatz } from './random-graphs.js';

/** A number that a topology is made with. */
interface TopologyParameter {
  readonly about: string;
  /** Any number from 0 to 1; otherwise a whole one from 1. */
  readonly isFraction?: boolean;
  /** Where none is given. */
  readonly defaultFor: (nodes: number) => number;
}

/** A kind of graph. The parameter that comes first is the one that `name:N` gives. */
interface TopologyGenerator<Name extends string = string> {
  readonly about: string;
  readonly minNodes: number;
  readonly parameters: Readonly<Record<Name, TopologyParameter>>;
  /** Why no such graph exists; undefined when one does. `given`: the parameters that were named. */
  problem?(
    nodes: number,
    values: Readonly<Record<Name, number>>,
    given: ReadonlyMap<string, number>,
  ): string | undefined;
  /** What is plain is there at once. Undefined when no connected graph was found. */
  generate(
    nodes: number,
    values: Readonly<Record<Name, number>>,
    random: Random,
  ): Topology | Links | Incremental<Links | undefined>;
}

function define<const Name extends string>(generator: TopologyGenerator<Name>): TopologyGenerator {
  return generator;
}

const NONE = {};
const parameter = (about: string, defaultFor: (nodes: number) => number): TopologyParameter => ({ about, defaultFor });
const fraction = (about: string, value: number): TopologyParameter => ({
  about,
  defaultFor: () => value,
  isFraction: true,
});

/** Every topology by its name. */
export const GENERATORS: Readonly<Record<string, TopologyGenerator>> = {
  line: define({ about: 'each node is linked to the next', minNodes: 1, parameters: NONE, generate: line }),
  ring: define({ about: 'a line whose ends are linked', minNodes: 3, parameters: NONE, generate: ring }),
  star: define({ about: 'the first node is linked to all other nodes', minNodes: 1, parameters: NONE, generate: star }),
  complete: define({
    about: 'every node is linked to every other node',
    minNodes: 1,
    parameters: NONE,
    generate: (nodes) => new CompleteGraph(nodes),
  }),
  tree: define({
    about: 'a tree filled level by level',
    minNodes: 1,
    parameters: { children: parameter('children per node', () => 2) },
    generate: (nodes, { children }) => ({
      nodes,
      edges: range(nodes - 1).map((i) => edge(Math.floor(i / children), i + 1)),
    }),
  }),
  grid: define({
    about: 'a two-dimensional grid, filled row by row',
    minNodes: 1,
    parameters: { width: parameter('nodes per row', (nodes) => Math.ceil(Math.sqrt(nodes))) },
    generate: (nodes, { width }) => grid(nodes, width),
  }),
  regular: define({
    about: 'a connected random graph in which all nodes have the same degree',
    minNodes: 3,
    parameters: { links: parameter('links per node', () => 4) },
    problem: (nodes, { links }) => regularProblem(nodes, links),
    generate: (nodes, { links }, random) => regular(nodes, links, random),
  }),
  torus: define({
    about: 'a grid that wraps around at the edges',
    minNodes: 1,
    parameters: { width: parameter('nodes per row', nearestDivisor) },
    problem: (nodes, { width }) =>
      nodes % width === 0 ? undefined : `invalid torus width ${width}: must be a divisor of the node count (${nodes})`,
    generate: (nodes, { width }) => torus(nodes, width),
  }),
  erdos: define({
    about: 'an Erdős-Rényi random graph',
    minNodes: 2,
    parameters: {
      links: parameter('average links per node', (nodes) => Math.min(nodes - 1, 2 * (32 - Math.clz32(nodes)))),
      p: fraction('link probability (alternative to links)', 0),
    },
    problem: (nodes, { links }, given) => (given.has('p') ? probabilityProblem(given) : degreeProblem(nodes, links)),
    generate: (nodes, { links, p }, random) => (p > 0 ? gnp(nodes, p, random) : erdosRenyi(nodes, links, random)),
  }),
  'small-world': define({
    about: 'a Watts-Strogatz small-world graph',
    minNodes: 4,
    parameters: {
      links: parameter('links per node (even)', (nodes) => (nodes > 8 ? 4 : 2)),
      rewired: fraction('rewiring probability', 0.1),
    },
    problem: (nodes, { links }) => smallWorldProblem(nodes, links),
    generate: (nodes, { links, rewired }, random) => wattsStrogatz(nodes, links, rewired, random),
  }),
  preferential: define({
    about: 'a Barabási-Albert preferential attachment graph',
    minNodes: 2,
    parameters: { links: parameter('links per new node', (nodes) => Math.min(nodes - 1, 4)) },
    problem: (nodes, { links }) => degreeProblem(nodes, links),
    generate: (nodes, { links }, random) => barabasiAlbert(nodes, links, random),
  }),
  clusters: define({
    about: 'random clusters connected in a ring by bridge links',
    minNodes: 2,
    parameters: {
      count: parameter('number of clusters', (nodes) => Math.max(2, Math.floor(Math.sqrt(nodes) / 2))),
      bridges: parameter('links from each cluster to the next', () => 1),
      links: parameter('maximum links per node within a cluster', () => 4),
    },
    problem: (nodes, { count, bridges, links }) => clustersProblem(nodes, count, bridges, links),
    generate: (nodes, { count, bridges, links }, random) => clusters(nodes, { count, bridges, links }, random),
  }),
};

function regularProblem(nodes: number, degree: number): string | undefined {
  if (degree < 2) return `regular:${degree} is not a connected graph; use regular:2 or higher`;
  if (degree >= nodes) return `${nodes} nodes cannot have ${degree} links each; the maximum is regular:${nodes - 1}`;
  if ((nodes * degree) % 2 !== 0)
    return `${nodes} nodes cannot have ${degree} links each; the node count or the degree must be even`;
  return undefined;
}

function degreeProblem(nodes: number, links: number): string | undefined {
  return links < nodes ? undefined : `${nodes} nodes cannot have ${links} links each; the maximum is ${nodes - 1}`;
}

function probabilityProblem(given: ReadonlyMap<string, number>): string | undefined {
  if (given.has('links')) return 'the erdos parameters "links" and "p" are mutually exclusive';
  return given.get('p') === 0 ? 'erdos:p=0 produces no links; p must be greater than 0' : undefined;
}

function smallWorldProblem(nodes: number, degree: number): string | undefined {
  if (degree % 2 !== 0) return `invalid topology "small-world:${degree}": the number of links per node must be even`;
  return degree < nodes - 1
    ? undefined
    : `${nodes} nodes with ${degree} links each leave no room for rewiring; use fewer links`;
}

function clustersProblem(nodes: number, count: number, bridges: number, links: number): string | undefined {
  const least = Math.floor(nodes / count);
  if (count < 2) return 'the clusters topology requires at least 2 clusters; use "regular" for a single cluster';
  if (least < 2)
    return `cannot split ${nodes} nodes into ${count} clusters of at least two nodes each; use at most ${Math.floor(nodes / 2)} clusters`;
  if (links % 2 !== 0) return `invalid clusters parameter links=${links}: must be even`;
  const most = least * least;
  return bridges <= most ? undefined : `clusters of ${least} nodes can have at most ${most} bridges, got ${bridges}`;
}

/** The width of the torus that is closest to a square. */
function nearestDivisor(nodes: number): number {
  for (let width = Math.ceil(Math.sqrt(nodes)); width < nodes; width++) if (nodes % width === 0) return width;
  return nodes;
}

/** Each node linked with the next. */
function line(nodes: number): Topology {
  return { nodes, edges: range(nodes - 1).map((i) => edge(i, i + 1)) };
}

/** A line whose ends are linked; at least 3 nodes. */
function ring(nodes: number): Topology {
  return { nodes, edges: range(nodes).map((i) => edge(i, (i + 1) % nodes)) };
}

/** Node 0 linked with all others. */
function star(nodes: number): Topology {
  return { nodes, edges: range(nodes - 1).map((i) => edge(0, i + 1)) };
}

/** Rows of `width` nodes, each linked with its right and lower neighbor; the last row may be short. */
function grid(nodes: number, width: number): Topology {
  const right = range(nodes).filter((i) => (i + 1) % width !== 0 && i + 1 < nodes);
  const below = range(nodes).filter((i) => i + width < nodes);
  return { nodes, edges: [...right.map((i) => edge(i, i + 1)), ...below.map((i) => edge(i, i + width))] };
}

function range(length: number): number[] {
  return Array.from({ length: Math.max(0, length) }, (_, i) => i);
}

/** Of a graph that is drawn: a gigabyte. A network of a million nodes with 16 links each has 8 million. */
const MOST_LINKS = 50_000_000;

/** Why a graph would be too large for any machine, though its notation is short; undefined where it is not. */
function sizeProblem(
  nodes: number,
  { links = 0, p = 0, count = 0, bridges = 0 }: Readonly<Record<string, number>>,
): string | undefined {
  const perNode = p === 0 ? links : p < 1 ? p * nodes : 0; // with all links the graph is complete, which takes no room
  const total = Math.round((nodes * perNode) / 2 + count * bridges);
  if (total <= MOST_LINKS) return undefined;
  return `the topology would have ${total.toLocaleString('en-GB')} links, which exceeds the limit of ${MOST_LINKS.toLocaleString('en-GB')}; use fewer links or the "complete" topology`;
}

/** One line per topology and per further parameter, for help. */
export function describeTopologies(): string[] {
  return Object.entries(GENERATORS).flatMap(([name, { about, parameters }]) => {
    const [first, ...others] = Object.entries(parameters);
    if (first === undefined) return [`${name.padEnd(18)}${about}`];
    const number = others.length === 0 ? 'N' : `N or ${first[0]}=N`;
    const line = `${`${name}[:N]`.padEnd(18)}${about} (${number}: ${first[1].about})`;
    return [line, ...others.map(([key, { about: what }]) => `${' '.repeat(20)}${key}=N: ${what}`)];
  });
}

/**
 * The graph of a notation such as `ring`, `regular:4` or `clusters:count=5,bridges=2` over `nodes` nodes. Throws INVALID_SETTING with what
 * to do instead.
 */
export function makeTopology(notation: string, nodes: number, random: Random): Topology {
  const made = runToCompletion(generate(notation, nodes, random));
  return isLinks(made) ? toTopology(made) : made;
}

/** The same graph in its compact form, for any number of nodes. */
export function makeLinks(notation: string, nodes: number, random: Random): Links {
  return runToCompletion(makeLinksIncrementally(notation, nodes, random));
}

/** The same for graphs so large that others are to have their turn meanwhile. */
export function* makeLinksIncrementally(notation: string, nodes: number, random: Random): Incremental<Links> {
  const made = yield* generate(notation, nodes, random);
  return isLinks(made) ? made : yield* toLinksIncrementally(made);
}

function isLinks(made: Topology | Links): made is Links {
  return 'degree' in made;
}

function* generate(notation: string, nodes: number, random: Random): Incremental<Topology | Links> {
  const [, name = '', given] = /^([^:]*)(?::(.*))?$/s.exec(notation) ?? [];
  const generator = Object.hasOwn(GENERATORS, name) ? GENERATORS[name] : undefined;
  if (generator === undefined) {
    const known = Object.keys(GENERATORS).join(', ');
    throw invalidSetting(
      `unknown topology "${name}"; valid topologies: ${known}, or { file: graph.txt } in a network file`,
    );
  }
  if (!Number.isSafeInteger(nodes) || nodes < generator.minNodes) {
    throw invalidSetting(
      `the ${name} topology requires at least ${generator.minNodes} ${generator.minNodes === 1 ? 'node' : 'nodes'}, got ${nodes}`,
    );
  }
  const chosen = given === undefined ? new Map<string, number>() : readParameters(notation, generator, given);
  const parameters = Object.entries(generator.parameters);
  const values = Object.fromEntries(
    parameters.map(([key, { defaultFor }]) => [key, chosen.get(key) ?? defaultFor(nodes)]),
  );
  const problem = generator.problem?.(nodes, values, chosen) ?? sizeProblem(nodes, values);
  if (problem !== undefined) throw invalidSetting(problem);
  const result = generator.generate(nodes, values, random);
  const made = 'next' in result ? yield* result : result;
  if (made === undefined)
    throw invalidSetting(`cannot generate a connected ${notation} graph with ${nodes} nodes; use more links per node`);
  return made;
}

/** Those of `4` or `links=4,rewired=0.2`. */
function readParameters(notation: string, { parameters }: TopologyGenerator, text: string): Map<string, number> {
  const names = Object.keys(parameters);
  const name = notation.slice(0, notation.indexOf(':'));
  if (names.length === 0)
    throw invalidSetting(`the ${name} topology has no parameters; use "${name}" instead of "${notation}"`);
  const values = new Map<string, number>();
  for (const part of text.split(',')) {
    const [, key = names[0] as string, value = ''] = /^(?:([^=]*)=)?(.*)$/s.exec(part) ?? [];
    const parameter = Object.hasOwn(parameters, key) ? parameters[key] : undefined;
    if (parameter === undefined)
      throw invalidSetting(
        `unknown parameter "${key}" in topology "${notation}"; valid parameters: ${names.join(', ')}`,
      );
    if (values.has(key)) throw invalidSetting(`duplicate parameter "${key}" in topology "${notation}"`);
    values.set(key, readValue(notation, parameter, value));
  }
  return values;
}

function readValue(notation: string, { about, isFraction }: TopologyParameter, text: string): number {
  const value = Number(text);
  if (isFraction) {
    if (/^[\d.]+$/.test(text) && value >= 0 && value <= 1) return value;
    throw invalidSetting(`invalid topology "${notation}": ${about} must be between 0 and 1`);
  }
  if (/^\d+$/.test(text) && Number.isSafeInteger(value) && value >= 1) return value;
  throw invalidSetting(`invalid topology "${notation}": ${about} must be a positive integer`);
}
