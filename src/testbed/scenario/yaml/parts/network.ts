// The keys of a network file: for each its shape, and a sentence for docs/network-file.md and the JSON schema. The whole file is at the end; the
// parts that need more than a line stand before it.
import { isMap, isScalar, isSeq, type Node } from 'yaml';
import { type AttachedNode, mapCredentials } from '../../attached-node.js';
import { YEARS } from '../../courses/years.js';
import { DISK_FIELDS, type DiskBehavior, RELIABLE_DISK } from '../../disk-behavior.js';
import { withCourseCommands } from '../../programs/commands.js';
import {
  DEFAULT_PROGRAM,
  engineFor,
  LIMIT_FIELDS,
  PROGRAM_INTERFACES,
  type ProgramAssignment,
} from '../../programs/external-program.js';
import { EMPTY_SCENARIO, type NodeOverride, type Scenario, type ScenarioTopology } from '../../scenario.js';
import { ENGINE_KINDS, type ScenarioNode } from '../../scenario-node.js';
import { parseGraph } from '../../topology/formats/graph-file.js';
import { type DescribedLink, isDescribed } from '../../topology/formats/named-graph.js';
import type { ArrivalProcess, Workload } from '../../workload.js';
import { fieldShape, fieldsShape } from '../kind-syntax.js';
import { listOf, record, shortOr, transform } from '../shape/compounds.js';
import { bool, choice, integer, scalar, text } from '../shape/scalars.js';
import type { ParseContext, Shape } from '../shape/shape.js';
import { byteRange, duration } from '../shape/units.js';
import { variant } from '../shape/variant.js';
import { readAlone } from '../yaml-file.js';
import { nodeName, nodeNames, nodeSettings, pairOfNames, profile } from './names.js';
import { strategy } from './strategy.js';
import { assertions, churn, links, mobility, timeline } from './timeline.js';

const address: Shape<string> = scalar(
  'an address, as 10.0.0.5:5000 or n1.example.org:5000',
  { type: 'string', pattern: ':[0-9]+$' },
  (value) => (typeof value === 'string' && /^\S+:\d{1,5}$/.test(value) ? value : undefined),
);

const credentials = {
  tls: {
    shape: text,
    about: 'the directory with ca.pem, client.pem and client-key.pem, from this file, where the API speaks TLS',
  },
  tokenFile: { shape: text, about: 'the file with a token for the API, from this file' },
} as const;

const attachedNode = record('where a node is', {
  name: { shape: nodeName, about: 'the name with which it was started', required: true },
  api: { shape: address, about: 'where this machine reaches its API (UIPort)', required: true },
  gossip: { shape: address, about: 'where the other nodes reach it', required: true },
  ...credentials,
});

const nodeList = record('a list of nodes', {
  ...credentials,
  nodes: { shape: listOf(attachedNode), about: 'each with its name and its addresses', required: true },
});

/** The nodes of a list, with credentials of their own or those of the list; their paths are as written. Throws YamlFileError. */
export function parseNodeList(content: string): readonly AttachedNode[] {
  return readAlone(content, 'the list of nodes', readList);
}

function readList(contents: Node, context: ParseContext): readonly AttachedNode[] | undefined {
  if (!isMap(contents)) context.addProblemAt(0, 'a list of nodes is a map with nodes; see docs/attached.md');
  const list = isMap(contents) ? nodeList.read(contents, context) : undefined;
  if (list === undefined) return undefined;
  const nodes = list.nodes.map((node) => ({
    ...node,
    tls: node.tls ?? list.tls,
    tokenFile: node.tokenFile ?? list.tokenFile,
  }));
  for (const key of ['name', 'api', 'gossip'] as const) checkDistinct(list.nodes, key, context);
  return nodes;
}

function checkDistinct(nodes: readonly AttachedNode[], key: 'name' | 'api' | 'gossip', context: ParseContext): void {
  const seen = new Set<string>();
  for (const node of nodes) {
    if (seen.has(node[key]))
      context.addProblemOf(node, `${key} is ${node[key]}, as of a node before: each has its own`);
    seen.add(node[key]);
  }
}

/** The nodes of a file that a network file names; none while it is not there, because a file is rendered before its nodes run. Their credentials are paths from the network file then. */
const attachedNodes: Shape<readonly AttachedNode[]> = {
  title: 'the path of a list of nodes from this file',
  schema: text.schema,
  read(node, context) {
    const path = text.read(node, context);
    if (path === undefined) return undefined;
    const directory = path.slice(0, path.lastIndexOf('/') + 1);
    const fromDirectory = (credential: string): string =>
      credential.startsWith('/') ? credential : directory + credential;
    return context.include(path, node, (content) => mapCredentials(parseNodeList(content), fromDirectory), []);
  },
};

const MOST_NODES = 1_000_000;

const counted = record('the nodes', {
  count: { shape: integer(1, MOST_NODES), about: 'how many', required: true },
  prefix: { shape: text, about: 'of their names: n gives n1, n2, …; n unless told otherwise' },
});
const count = integer(1, MOST_NODES);
const names = listOf(nodeName);

/** How many, or their names. */
const nodes: Shape<readonly ScenarioNode[]> = {
  title: 'how many nodes, as 20; or their names, as [ann, bob]; or count and prefix',
  schema: { anyOf: [count.schema, { type: 'array', items: nodeName.schema, minItems: 1 }, counted.schema] },
  read(node, context) {
    const scenarioNodes = isSeq(node) ? names.read(node, context)?.map((name) => ({ name })) : readMany(node, context);
    return scenarioNodes === undefined ? undefined : context.withSource(scenarioNodes, node);
  },
};

function readMany(node: Node, context: ParseContext): readonly ScenarioNode[] | undefined {
  if (isMap(node)) {
    const read = counted.read(node, context);
    return read === undefined ? undefined : numberedNodes(read.count, read.prefix ?? 'n');
  }
  if (!isScalar(node) || typeof node.value !== 'number')
    return context.addProblem(node, `the nodes must be ${nodes.title}`);
  const many = count.read(node, context);
  return many === undefined ? undefined : numberedNodes(many, 'n');
}

function numberedNodes(many: number, prefix: string): readonly ScenarioNode[] {
  return Array.from({ length: many }, (_, at) => ({ name: `${prefix}${at + 1}` }));
}

const override = record('an override', {
  nodes: { shape: nodeNames, about: 'which nodes', required: true },
  settings: { shape: nodeSettings, about: 'over those of the network' },
  strategy: { shape: strategy, about: 'how they spread rumors, if not as the network' },
});

/** Settings of some nodes. */
const overrides: Shape<readonly NodeOverride[]> = listOf(
  transform(override, ({ nodes, settings = {}, strategy }): NodeOverride => ({ nodes, settings, strategy })),
  'settings of some nodes',
);

/** A graph, and its nodes where it brings them along. */
interface TopologyPart {
  readonly topology: ScenarioTopology;
  readonly nodes?: readonly ScenarioNode[];
  readonly describedLinks?: readonly DescribedLink[] | undefined;
}

/** A link with properties of its own, as files of graphs have them. */
const describedLink = record('a link', {
  link: { shape: pairOfNames, about: 'its two ends', required: true },
  delay: { shape: fieldShape({ unit: 'ms' }), about: 'that every datagram takes' },
  bytesPerSecond: { shape: fieldShape({ unit: 'bytes', least: 1 }), about: 'of each direction' },
});
const edge: Shape<DescribedLink> = shortOr(
  transform(pairOfNames, (ends): DescribedLink => ({ ends })),
  transform(describedLink, ({ link: ends, ...properties }) => ({ ends, ...properties }) as DescribedLink),
);
const edges = listOf(edge, 'links, as [[ann, bob], [bob, eve]]');
const topologyFile = record('a graph from a file', {
  file: {
    shape: text,
    about: 'GraphML, GML, or links or neighbors as text or CSV; its path from this file',
    required: true,
  },
});

/** A graph by its name, link by link, or from a file. */
const topology: Shape<TopologyPart> = {
  title: 'a topology by its name, as ring or regular:4; links, as [[ann, bob], [bob, eve]]; or file: graph.graphml',
  schema: { anyOf: [{ type: 'string' }, { type: 'array', items: edge.schema }, topologyFile.schema] },
  read(node, context) {
    if (isMap(node)) return readFile(node, context);
    const read = isScalar(node) ? text.read(node, context) : edges.read(node, context);
    if (read === undefined || typeof read === 'string') return read === undefined ? undefined : { topology: read };
    const links = read.map(({ ends }) => ends);
    return { topology: context.withSource(links, node), describedLinks: read.filter(isDescribed) };
  },
};

function readFile(node: Node, context: ParseContext): TopologyPart | undefined {
  const path = topologyFile.read(node, context)?.file;
  if (path === undefined) return undefined;
  const graph = context.include(path, node, parseGraph);
  if (graph === undefined) return undefined;
  const { names, links, described } = graph;
  return {
    topology: context.withSource(links, node),
    nodes: names.map((name) => ({ name })),
    describedLinks: described,
  };
}

const MOST_MESSAGES = 1_000_000;

const burst = record('a burst', {
  messages: { shape: integer(1, MOST_MESSAGES), about: 'how many at once', required: true },
  every: { shape: duration, about: 'from one burst to the next', required: true },
});

const COMMON = {
  from: {
    shape: nodeNames,
    about: 'who sends: each of these nodes at this rate. Without it one that lives is drawn for each message.',
  },
  start: { shape: duration, about: 'when it begins; 0 unless told otherwise' },
  until: { shape: duration, about: 'after which nobody sends any more' },
  messages: {
    shape: integer(1, MOST_MESSAGES),
    about: 'how many each sender sends; all together where they are drawn',
  },
  size: { shape: byteRange, about: 'bytes of a text, as 40 or 20-100; 32 unless told otherwise' },
  text: { shape: text, about: 'the text instead; {n} in it is the number of the message' },
  files: {
    shape: bool,
    about:
      'each text is the content of a file that its sender shares, and a node holds it once it has downloaded it; for nodes of the course since 2021',
  },
} as const;

const entry = variant('a workload', COMMON, {
  once: { shape: duration, about: 'one message of each sender, at this time', alone: 0 },
  every: { shape: duration, about: 'a constant rate: one message of each sender every so long' },
  poisson: { shape: duration, about: 'a Poisson process: so long apart on average, independent of one another' },
  burst: { shape: burst, about: 'several at once, again and again' },
});

type ParsedWorkload = NonNullable<ReturnType<typeof entry.read>>;

/** The messages that nodes publish. */
const workload: Shape<readonly Workload[]> = listOf(
  transform(entry, toWorkload),
  'workloads: who sends what, and how often',
);

function toWorkload(parsed: ParsedWorkload): Workload {
  const { from = 'any' as const, start = 0, until: end, messages, size, text, files } = parsed.common;
  const shared = { from, end, size, text, ...(files !== undefined && { files }) };
  if (parsed.kind !== 'once') return { ...shared, start, messages, process: toArrivalProcess(parsed) };
  return { ...shared, start: parsed.value + start, messages: messages ?? 1, process: { kind: 'constant', every: 1 } };
}

function toArrivalProcess(parsed: Exclude<ParsedWorkload, { kind: 'once' }>): ArrivalProcess {
  if (parsed.kind === 'burst') return { kind: 'burst', ...parsed.value };
  return { kind: parsed.kind === 'poisson' ? 'poisson' : 'constant', every: parsed.value };
}

const program = record('a program', {
  nodes: { shape: nodeNames, about: 'which nodes; all unless told otherwise' },
  interface: {
    shape: choice(...PROGRAM_INTERFACES),
    about:
      "how its nodes are connected: sockets; stdio, JSON Lines in virtual time (docs/stdio-nodes.md); maelstrom, Maelstrom's protocol (docs/maelstrom.md); or http, as in the course since 2021 (docs/course-since-2021.md); sockets unless told otherwise",
  },
  directory: { shape: text, about: 'the directory with the program, from this file; each node runs in a copy of it' },
  inPlace: { shape: bool, about: 'all of it happens in the directory itself, without copies' },
  build: {
    shape: listOf(text, 'a command for the shell, or several'),
    about: 'what is done once, before the first node',
  },
  node: {
    shape: text,
    about:
      "the command that starts a node, with {gossip}, {name} and {peers} in it, or without any {…} for the course's flags; without it, and without build, all three are found by the files of the directory",
  },
  client: { shape: text, about: 'the command that tells a node something, with {text} in it' },
  readyPattern: {
    shape: text,
    about: 'a regular expression for the line by which a node is ready; without it, once its ports are open',
  },
  deliveryPattern: {
    shape: text,
    about:
      'for nodes by a protocol of their own (docs/any-protocol.md): a regular expression for the line by which a node says that it has a message; its first group, or all that fits, is the text',
  },
  limits: { shape: fieldsShape('the limits of a program', LIMIT_FIELDS), about: 'what a node may use' },
});

/** Which nodes run external programs. The directory is as written. */
const programs: Shape<readonly ProgramAssignment[]> = listOf(transform(program, toAssignment), 'external programs');

function toAssignment(parsed: NonNullable<ReturnType<typeof program.read>>): ProgramAssignment {
  const {
    nodes = ['*'],
    interface: connection = 'sockets',
    directory,
    inPlace = false,
    build = [],
    node,
    client,
    readyPattern,
    deliveryPattern,
    limits,
  } = parsed;
  const commands = withCourseCommands({ directory, build, node, client });
  return {
    nodes,
    program: {
      ...DEFAULT_PROGRAM,
      ...commands,
      interface: connection,
      isInPlace: inPlace,
      readyPattern,
      deliveryPattern,
      ...(limits && { limits }),
    },
  };
}

/** The disks on which nodes have their logs; undefined: none. */
const storage: Shape<DiskBehavior | undefined> = shortOr(
  transform(bool, (hasDisks) => (hasDisks ? RELIABLE_DISK : undefined)),
  fieldsShape('disks', DISK_FIELDS),
);

/** The longest that a run waits for what may never come. */
const DEFAULT_LIMIT = 60_000;

const fields = record('a network', {
  name: { shape: text, about: 'what it is called; its file unless told otherwise' },
  description: { shape: text, about: 'for whom reads the file' },
  engine: {
    shape: choice(...ENGINE_KINDS),
    about:
      'where the nodes live; emulated unless told otherwise, processes where there are programs with sockets, attached where attach names them',
  },
  attach: {
    shape: attachedNodes,
    about: 'a list of nodes that run already (docs/attached.md); its path from this file',
  },
  seed: {
    shape: integer(0, Number.MAX_SAFE_INTEGER),
    about: 'of everything left to chance, unless --seed says another; without either 1, and on a server a random one',
  },
  nodes: { shape: nodes, about: 'how many nodes, or their names; those of the graph where it comes from a file' },
  topology: { shape: topology, about: 'who is linked with whom; nobody at first where nodes move' },
  settings: { shape: nodeSettings, about: 'of all nodes, over the defaults of docs/settings.md' },
  profile: {
    shape: profile,
    about:
      'a year of the course, for its timeouts: 2018 (acknowledgment and anti-entropy 1 s), 2019 (10 s each) or 2021 (3 s and 1 s), and its mongering; settings and strategy win over it',
  },
  overrides: { shape: overrides, about: 'settings of some nodes, over those of all; later entries win' },
  programs: {
    shape: programs,
    about: 'external programs as nodes: the commands that build, start and control them; see docs/external-nodes.md',
  },
  strategy: {
    shape: strategy,
    about:
      'how nodes spread rumors (docs/strategies.md): tree, mongering, simple, or a module with a strategy of your own, as ./my-strategy.ts or { strategy: ./my-strategy.ts, parameters: { fanOut: 3 } }; tree unless told otherwise, mongering where there are programs',
  },
  links: { shape: links, about: 'what links do from the beginning on' },
  warmUp: {
    shape: duration,
    about: 'that passes before all times of this file, and of which no report tells; 1 s unless told otherwise',
  },
  workload: { shape: workload, about: 'who sends what, and how often' },
  timeline: { shape: timeline, about: 'faults and commands' },
  churn: { shape: churn, about: 'nodes that come and go by chance' },
  mobility: { shape: mobility, about: 'nodes that move, and are linked while they are within range' },
  storage: {
    shape: storage,
    about:
      'whether each node has its log on a disk, so that one that restarts with memory lost goes on with it; a map says how the disks of emulated nodes fail',
  },
  pcap: { shape: text, about: 'a directory, from this file, for captures of every link; --pcap says another' },
  end: { shape: duration, about: 'when the run is over; once everything has spread unless told otherwise' },
  timeout: { shape: duration, about: 'when it is over at the latest, without end; 1 min unless told otherwise' },
  assert: { shape: assertions, about: 'what every run is to keep' },
});

/** A whole network file. A dissemination strategy is as written; the name may be empty. */
export const network: Shape<Scenario> = transform(fields, toScenario);

/** What a file does not say is as in an empty scenario. */
function toScenario(parsed: NonNullable<ReturnType<typeof fields.read>>): Scenario {
  const {
    description: _,
    attach: attached,
    topology: graph,
    profile: year,
    settings,
    end,
    timeout,
    assert: assertions = [],
    ...given
  } = parsed;
  return {
    ...EMPTY_SCENARIO,
    warmUp: 1_000,
    ...(given as Partial<Scenario>),
    engine: given.engine ?? (attached === undefined ? engineFor(given.programs) : 'attached'),
    nodes: given.nodes ?? graph?.nodes ?? [],
    topology: graph?.topology ?? [],
    settings: year === undefined ? (settings ?? {}) : { ...YEARS[year].times, ...settings }, // its problems are told by its place in the file
    describedLinks: graph?.describedLinks ?? [],
    end: end === undefined ? { kind: 'converged', timeout: timeout ?? DEFAULT_LIMIT } : { kind: 'at', ms: end },
    assertions,
    strategy: given.strategy ?? (year && 'mongering'),
    attached: attached ?? [],
  };
}
