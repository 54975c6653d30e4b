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
  line: define({ about: 'each node linked with the next', minNodes: 1, parameters: NONE, generate: line }),
  ring: define({ about: 'a line with its ends linked', minNodes: 3, parameters: NONE, generate: ring }),
  star: define({ about: 'the first node linked with all others', minNodes: 1, parameters: NONE, generate: star }),
  complete: define({
    about: 'every node linked with every other',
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
    about: 'rows of nodes, linked right and down',
    minNodes: 1,
    parameters: { width: parameter('nodes per row', (nodes) => Math.ceil(Math.sqrt(nodes))) },
    generate: (nodes, { width }) => grid(nodes, width),
  }),
  regular: define({
    about: 'a connected random graph with equally many links at every node',
    minNodes: 3,
    parameters: { links: parameter('links per node', () => 4) },
    problem: (nodes, { links }) => regularProblem(nodes, links),
    generate: (nodes, { links }, random) => regular(nodes, links, random),
  }),
  torus: define({
    about: 'a grid whose edges meet',
    minNodes: 1,
    parameters: { width: parameter('nodes per row', nearestDivisor) },
    problem: (nodes, { width }) =>
      nodes % width === 0
        ? undefined
        : `${nodes} nodes do not fill rows of ${width}; take a width that divides ${nodes}`,
    generate: (nodes, { width }) => torus(nodes, width),
  }),
  erdos: define({
    about: 'links between random pairs (Erdős and Rényi)',
    minNodes: 2,
    parameters: {
      links: parameter('links per node on average', (nodes) => Math.min(nodes - 1, 2 * (32 - Math.clz32(nodes)))),
      p: fraction('in place of links, the probability of each', 0),
    },
    problem: (nodes, { links }, given) => (given.has('p') ? probabilityProblem(given) : degreeProblem(nodes, links)),
    generate: (nodes, { links, p }, random) => (p > 0 ? gnp(nodes, p, random) : erdosRenyi(nodes, links, random)),
  }),
  'small-world': define({
    about: 'a ring of near neighbors with some links led elsewhere (Watts and Strogatz)',
    minNodes: 4,
    parameters: {
      links: parameter('links per node, even', (nodes) => (nodes > 8 ? 4 : 2)),
      rewired: fraction('the share that is led elsewhere', 0.1),
    },
    problem: (nodes, { links }) => smallWorldProblem(nodes, links),
    generate: (nodes, { links, rewired }, random) => wattsStrogatz(nodes, links, rewired, random),
  }),
  preferential: define({
    about: 'new nodes prefer those with many links (Barabási and Albert)',
    minNodes: 2,
    parameters: { links: parameter('links of each new node', (nodes) => Math.min(nodes - 1, 4)) },
    problem: (nodes, { links }) => degreeProblem(nodes, links),
    generate: (nodes, { links }, random) => barabasiAlbert(nodes, links, random),
  }),
  clusters: define({
    about: 'random graphs, each linked with the next by a few bridges, the last with the first',
    minNodes: 2,
    parameters: {
      count: parameter('clusters', (nodes) => Math.max(2, Math.floor(Math.sqrt(nodes) / 2))),
      bridges: parameter('links from each cluster to the next', () => 1),
      links: parameter('links per node within, at the most', () => 4),
    },
    problem: (nodes, { count, bridges, links }) => clustersProblem(nodes, count, bridges, links),
    generate: (nodes, { count, bridges, links }, random) => clusters(nodes, { count, bridges, links }, random),
  }),
};

function regularProblem(nodes: number, degree: number): string | undefined {
  if (degree < 2) return `regular:${degree} is not connected; take at least regular:2`;
  if (degree >= nodes) return `${nodes} nodes cannot have ${degree} links each; take at most regular:${nodes - 1}`;
  if ((nodes * degree) % 2 !== 0) return `${nodes} nodes with ${degree} links each: one of the two must be even`;
  return undefined;
}

function degreeProblem(nodes: number, links: number): string | undefined {
  return links < nodes ? undefined : `${nodes} nodes cannot have ${links} links each; take at most ${nodes - 1}`;
}

function probabilityProblem(given: ReadonlyMap<string, number>): string | undefined {
  if (given.has('links')) return 'erdos takes links or p, not both';
  return given.get('p') === 0 ? 'erdos:p=0 has no links; take a greater p' : undefined;
}

function smallWorldProblem(nodes: number, degree: number): string | undefined {
  if (degree % 2 !== 0) return `small-world:${degree}: links per node must be even, half of them to each side`;
  return degree < nodes - 1 ? undefined : `${nodes} nodes leave no choice with ${degree} links each; take fewer`;
}

function clustersProblem(nodes: number, count: number, bridges: number, links: number): string | undefined {
  const least = Math.floor(nodes / count);
  if (count < 2) return 'clusters:1 is one graph; take at least 2 clusters, or regular';
  if (least < 2)
    return `${nodes} nodes in ${count} clusters: each needs two nodes; take at most ${Math.floor(nodes / 2)} clusters`;
  if (links % 2 !== 0) return `clusters with links=${links}: it must be even, so that clusters of any size have it`;
  const most = least * least;
  return bridges <= most ? undefined : `clusters of ${least} nodes have room for ${most} bridges, not ${bridges}`;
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
  return `that would be ${total.toLocaleString('en-GB')} links; ${MOST_LINKS.toLocaleString('en-GB')} are the most: take fewer, or complete`;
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
      `there is no topology "${name}"; there are: ${known}; and in a network file { file: graph.txt }`,
    );
  }
  if (!Number.isSafeInteger(nodes) || nodes < generator.minNodes) {
    throw invalidSetting(
      `a ${name} needs at least ${generator.minNodes} ${generator.minNodes === 1 ? 'node' : 'nodes'}, not ${nodes}`,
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
    throw invalidSetting(`no connected ${notation} of ${nodes} nodes was found; take more links per node`);
  return made;
}

/** Those of `4` or `links=4,rewired=0.2`. */
function readParameters(notation: string, { parameters }: TopologyGenerator, text: string): Map<string, number> {
  const names = Object.keys(parameters);
  const name = notation.slice(0, notation.indexOf(':'));
  if (names.length === 0) throw invalidSetting(`a ${name} takes no number: write "${name}", not "${notation}"`);
  const values = new Map<string, number>();
  for (const part of text.split(',')) {
    const [, key = names[0] as string, value = ''] = /^(?:([^=]*)=)?(.*)$/s.exec(part) ?? [];
    const parameter = Object.hasOwn(parameters, key) ? parameters[key] : undefined;
    if (parameter === undefined)
      throw invalidSetting(`"${notation}": a ${name} has no "${key}"; it has ${names.join(', ')}`);
    if (values.has(key)) throw invalidSetting(`"${notation}" gives ${key} twice; give it once`);
    values.set(key, readValue(notation, parameter, value));
  }
  return values;
}

function readValue(notation: string, { about, isFraction }: TopologyParameter, text: string): number {
  const value = Number(text);
  if (isFraction) {
    if (/^[\d.]+$/.test(text) && value >= 0 && value <= 1) return value;
    throw invalidSetting(`"${notation}": ${about} must be a fraction from 0 to 1`);
  }
  if (/^\d+$/.test(text) && Number.isSafeInteger(value) && value >= 1) return value;
  throw invalidSetting(`"${notation}": ${about} must be a whole number from 1`);
}
