// The schema of a network file. The definition of each key includes a description, and docs/reference/network-file.md
// and the JSON Schema are generated from these definitions. The top-level keys are at the end of this file, after the
// nested values.

import { isMap, isScalar, isSeq, type Node, type YAMLMap } from 'yaml';
import { INPUT_LIMITS } from '../../../text/input-limits.js';
import { type AttachedNode, mapCredentialPaths } from '../../scenario/attached-node.js';
import { catchError } from '../../scenario/catch-error.js';
import { DISK_FIELDS, type DiskBehavior, RELIABLE_DISK } from '../../scenario/disk-behavior.js';
import { findClusterConfigConflict, resolveClusterConfig } from '../../scenario/membership.js';
import { lastTimeOf, namedNodesOf } from '../../scenario/mobility/plan-mobility.js';
import { validateTestbedNodeName } from '../../scenario/node-name.js';
import { withDefaultCourseCommands } from '../../scenario/programs/commands.js';
import { COURSES_BY_YEAR } from '../../scenario/programs/courses/years.js';
import {
  DEFAULT_PROGRAM,
  defaultEngineFor,
  PROGRAM_INTERFACES,
  PROGRAM_LIMIT_FIELDS,
  type ProgramAssignment,
} from '../../scenario/programs/external-program.js';
import {
  defaultTimeoutMs,
  EMPTY_SCENARIO,
  modeOf,
  type NodeOverride,
  type Scenario,
  type ScenarioTopology,
} from '../../scenario/scenario.js';
import { ENGINE_KINDS, type ScenarioNode } from '../../scenario/scenario-node.js';
import type { LinkWithProperties } from '../../scenario/topology/links.js';
import type { ArrivalProcess, Workload } from '../../scenario/workload.js';
import { selectContacts } from '../contact-files.js';
import { estimateGraph, parseGraph } from '../graphs/graph-file.js';
import { parseLatencyMatrix } from '../graphs/latency-matrix.js';
import { hasLinkProperties } from '../graphs/named-graph.js';
import { schemaForField, schemaForFieldMap } from '../kind-syntax.js';
import { estimateTable } from '../parsed-size.js';
import { checked, listOf, record, transform, withShorthand } from '../schema/compounds.js';
import { bool, choice, integer, scalar, text, unquote } from '../schema/scalars.js';
import type { ParseContext, YamlSchema } from '../schema/shape.js';
import { byteRange, duration } from '../schema/units.js';
import { variant } from '../schema/variant.js';
import { readYamlSnippet } from '../yaml-file.js';
import { memberTags, nodeName, nodeNames, nodeSettings, pairOfNames, profile } from './names.js';
import { strategy } from './strategy.js';
import { assertions, churn, links, mobility, timeline } from './timeline.js';

const address: YamlSchema<string> = scalar(
  'a host:port address, for example 10.0.0.5:5000 or n1.example.org:5000',
  { type: 'string', pattern: ':[0-9]+$' },
  (value) => (typeof value === 'string' && /^\S+:\d{1,5}$/.test(value) ? value : undefined),
);

const credentials = {
  tls: {
    shape: text,
    description:
      'Directory that contains ca.pem, client.pem and client-key.pem. The path is relative to this file. Required if the API uses TLS.',
  },
  tokenFile: {
    shape: text,
    description: 'File that contains a bearer token for the API. The path is relative to this file.',
  },
} as const;

const attachedNode = record('an attached node', {
  name: { shape: nodeName, description: 'Name of the node, as set when the node was started.', required: true },
  api: {
    shape: address,
    description: 'Address of the node API (UIPort). The address must be reachable from this machine.',
    required: true,
  },
  gossip: { shape: address, description: 'Address at which the other nodes can reach the node.', required: true },
  ...credentials,
});

const nodeList = record('a node list', {
  ...credentials,
  nodes: { shape: listOf(attachedNode), description: 'Names and addresses of the attached nodes.', required: true },
});

/**
 * Parses a list of attached nodes. Nodes without their own credentials inherit the credentials of the list. Paths are
 * returned as written.
 *
 * @throws YamlFileError if the list is invalid.
 */
export function parseNodeList(content: string): readonly AttachedNode[] {
  return readYamlSnippet(content, 'node list', readList);
}

function readList(contents: Node, context: ParseContext): readonly AttachedNode[] | undefined {
  if (!isMap(contents))
    context.addProblemAt(0, 'a node list must be a YAML map with a "nodes" key; see docs/guides/attached-nodes.md');
  const list = isMap(contents) ? nodeList.read(contents, context) : undefined;
  if (list === undefined) return undefined;
  if (list.nodes.length === 0) context.addProblemAt(0, 'the node list is empty; add at least one node to "nodes"');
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
      context.addProblemOf(node, `duplicate ${key} value "${node[key]}"; each node must have a different value`, [key]);
    seen.add(node[key]);
  }
}

/**
 * Loads the node list that a network file refers to, and makes its credential paths relative to the network file. A
 * missing file is treated as an empty list, because deployment files are generated from the network file before the
 * nodes exist.
 */
const attachedNodes: YamlSchema<readonly AttachedNode[]> = {
  title: 'the path to a node list, relative to this file',
  schema: text.schema,
  read(node, context) {
    const path = text.read(node, context);
    if (path === undefined) return undefined;
    const directory = path.slice(0, path.lastIndexOf('/') + 1);
    const fromDirectory = (credential: string): string =>
      credential.startsWith('/') ? credential : directory + credential;
    return context.include(path, node, (content) => mapCredentialPaths(parseNodeList(content), fromDirectory), []);
  },
};

const counted = record('a node set', {
  count: { shape: integer(1, INPUT_LIMITS.fileNodes.max), description: 'Number of nodes.', required: true },
  prefix: {
    shape: text,
    description: 'Prefix of the node names. For example, n produces n1, n2, and so on. Default: n.',
  },
});
const count = integer(1, INPUT_LIMITS.fileNodes.max);
const names = listOf(nodeName);

/** Parses the `nodes` key: a node count, a list of names, or a count with a name prefix. */
const nodes: YamlSchema<readonly ScenarioNode[]> = {
  title: 'a node count (for example, 20), a list of names (for example, [ann, bob]) or { count, prefix }',
  schema: { anyOf: [count.schema, { type: 'array', items: nodeName.schema, minItems: 1 }, counted.schema] },
  read(node, context) {
    const scenarioNodes = isSeq(node)
      ? names.read(node, context)?.map((name) => ({ name }))
      : readNumberedNodes(node, context);
    return scenarioNodes === undefined ? undefined : context.withSource(scenarioNodes, node);
  },
};

function readNumberedNodes(node: Node, context: ParseContext): readonly ScenarioNode[] | undefined {
  if (isMap(node)) {
    const read = counted.read(node, context);
    if (read === undefined) return undefined;
    const { count: nodeCount, prefix = 'n' } = read;
    // Validate the first name before repeating the prefix for every node.
    const error = catchError(() => validateTestbedNodeName(`${prefix}1`));
    return error === undefined
      ? numberedNodes(nodeCount, prefix)
      : void context.addProblemOf(read, error.message, ['prefix']);
  }
  if (!isScalar(node) || typeof unquote(node.value) !== 'number')
    return context.addProblem(node, `"nodes" must be ${nodes.title}`);
  const nodeCount = count.read(node, context);
  return nodeCount === undefined ? undefined : numberedNodes(nodeCount, 'n');
}

function numberedNodes(nodeCount: number, prefix: string): readonly ScenarioNode[] {
  return Array.from({ length: nodeCount }, (_, at) => ({ name: `${prefix}${at + 1}` }));
}

const override = record('an override', {
  nodes: {
    shape: nodeNames,
    description: 'Initial nodes that the override applies to. Overrides do not apply to nodes that join later.',
    required: true,
  },
  settings: { shape: nodeSettings, description: 'Settings that override the network-wide settings for these nodes.' },
  strategy: {
    shape: strategy,
    description: 'Dissemination strategy of these nodes. Default: the network-wide strategy.',
  },
  tags: { shape: memberTags, description: 'Tags of these nodes, in addition to the network-wide tags.' },
});

/** Parses the list of per-node overrides. */
const overrides: YamlSchema<readonly NodeOverride[]> = listOf(
  transform(
    override,
    ({ nodes, settings = {}, strategy, tags }): NodeOverride => ({ nodes, settings, strategy, ...(tags && { tags }) }),
  ),
  'a list of per-node overrides',
);

/** A parsed topology, with the nodes and link properties that it defines, if any. */
interface TopologyPart {
  readonly topology: ScenarioTopology;
  readonly nodes?: readonly ScenarioNode[];
  readonly describedLinks?: readonly LinkWithProperties[] | undefined;
}

/** Parses a link that has its own delay or bandwidth. */
const describedLink = record('a link', {
  link: { shape: pairOfNames, description: 'Names of the two nodes that the link connects.', required: true },
  delay: { shape: schemaForField({ unit: 'ms' }), description: 'Delay of every packet on the link.' },
  bytesPerSecond: {
    shape: schemaForField({ unit: 'bytes', min: 1 }),
    description: 'Bandwidth of each direction of the link, in bytes per second.',
  },
});
const edge: YamlSchema<LinkWithProperties> = withShorthand(
  transform(pairOfNames, (ends): LinkWithProperties => ({ ends })),
  transform(describedLink, ({ link: ends, ...properties }) => ({ ends, ...properties }) as LinkWithProperties),
);
const edges = listOf(edge, 'a list of links, for example [[ann, bob], [bob, eve]]');
const matrixFormat = record('a latency matrix format', {
  values: {
    shape: choice('oneWay', 'roundTrip'),
    description: 'Whether the matrix contains one-way delays or round-trip times. Round-trip times are halved.',
    required: true,
  },
  unit: { shape: choice('us', 'ms', 's'), description: 'Unit of the values in the matrix.', required: true },
});
const topologyFile = record('a graph file reference', {
  file: {
    shape: text,
    description:
      'Path to a graph file, relative to this file. Supported formats are GraphML, GML, and edge or adjacency lists as text or CSV.',
    required: true,
  },
  matrix: {
    shape: matrixFormat,
    description: 'Reads the file as a latency matrix, for example { values: roundTrip, unit: ms }.',
  },
});

/** Parses the `topology` key: a generator specification, a list of links or a reference to a graph file. */
const topology: YamlSchema<TopologyPart> = {
  title:
    'a topology name (for example, ring or regular:4), a list of links (for example, [[ann, bob], [bob, eve]]) or { file: graph.graphml }',
  schema: { anyOf: [{ type: 'string' }, { type: 'array', items: edge.schema }, topologyFile.schema] },
  read(node, context) {
    if (isMap(node)) return readFile(node, context);
    const read = isScalar(node) ? text.read(node, context) : edges.read(node, context);
    if (read === undefined || typeof read === 'string') return read === undefined ? undefined : { topology: read };
    const links = read.map(({ ends }) => ends);
    return { topology: context.withSource(links, node), describedLinks: read.filter(hasLinkProperties) };
  },
};

function readFile(node: Node, context: ParseContext): TopologyPart | undefined {
  const { file, matrix } = topologyFile.read(node, context) ?? {};
  if (file === undefined) return undefined;
  const graph = context.include(file, (node as YAMLMap).get('file', true) as Node, (content, addNote) => {
    context.reserveHeap(matrix === undefined ? estimateGraph(content) : estimateTable(content, 'matrix'));
    return matrix === undefined ? parseGraph(content, addNote) : parseLatencyMatrix(content, matrix, addNote);
  });
  if (graph === undefined) return undefined;
  const { names, links, described } = graph;
  return {
    topology: context.withSource(links, node),
    nodes: names.map((name) => ({ name })),
    describedLinks: described,
  };
}

const burst = record('a burst', {
  messages: {
    shape: integer(1, INPUT_LIMITS.workloadMessages.max),
    description: 'Number of messages in each burst.',
    required: true,
  },
  every: { shape: duration, description: 'Interval between bursts.', required: true },
});

const COMMON = {
  from: {
    shape: nodeNames,
    description:
      'Nodes that publish messages. Each node publishes at the given rate. By default, each message is published by a random running node. A vehicle of floating car data publishes only while the trace lists it.',
  },
  start: { shape: duration, description: 'Time at which the workload starts. Default: 0.' },
  until: { shape: duration, description: 'Time after which no more messages are published.' },
  messages: {
    shape: integer(1, INPUT_LIMITS.workloadMessages.max),
    description:
      'Number of messages that each sender publishes. If `from` is not set, this is the total number of messages.',
  },
  size: {
    shape: byteRange,
    description: 'Message size in bytes, or a range of sizes, for example 40 or 20-100. Default: 32.',
  },
  text: {
    shape: text,
    description: 'Message text to use instead of generated text. {n} is replaced with the message number.',
  },
  files: {
    shape: bool,
    description:
      'If true, the sender shares each message as a file, and the message counts as delivered when a node has downloaded the file. Requires nodes that use the 2021 course protocol.',
  },
} as const;

const entry = variant('a workload', COMMON, {
  once: { shape: duration, description: 'Publishes one message per sender at the given time.', bareValue: 0 },
  every: { shape: duration, description: 'Publishes one message per sender at the given fixed interval.' },
  poisson: { shape: duration, description: 'Publishes messages as a Poisson process with the given mean interval.' },
  burst: { shape: burst, description: 'Publishes bursts of messages at a fixed interval.' },
});

type ParsedWorkload = NonNullable<ReturnType<typeof entry.read>>;

/** Parses one or more workloads. */
const workload: YamlSchema<readonly Workload[]> = listOf(transform(entry, toWorkload), 'one or more workloads');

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
  nodes: { shape: nodeNames, description: 'Nodes that run the program. Default: all.' },
  interface: {
    shape: choice(...PROGRAM_INTERFACES),
    description:
      'Interface between the nodes and the testbed: `sockets` (UDP), `stdio` (JSON Lines in virtual time; see docs/reference/stdio-protocol.md), `maelstrom` (see docs/guides/maelstrom.md) or `http` (the 2021 course protocol; see docs/guides/epfl-course-2021.md). Default: sockets.',
  },
  directory: {
    shape: text,
    description:
      'Directory that contains the program. The path is relative to this file. Each node runs in its own copy of the directory.',
  },
  inPlace: {
    shape: bool,
    description:
      'If true, the program is built and run in its original directory instead of in a separate copy for each node.',
  },
  build: {
    shape: listOf(text, 'one or more shell commands'),
    description: 'Shell commands that run once, before the first node starts.',
  },
  node: {
    shape: text,
    description:
      'Command that starts a node. The command can contain placeholders such as {gossip}, {name} and {peers}. If the command has no placeholders, the standard course flags are appended. If both `node` and `build` are omitted, the build, node and client commands are detected from the files in `directory`.',
  },
  client: {
    shape: text,
    description: 'Client command that sends a request to a node. The command must contain the placeholder {text}.',
  },
  readyPattern: {
    shape: text,
    description:
      'Regular expression that matches the line that a node prints when it is ready. By default, a node is ready when its ports are open.',
  },
  deliveryPattern: {
    shape: text,
    description:
      'Regular expression that matches the line that a node prints when it delivers a message. Use this key for nodes that implement a custom protocol (see docs/guides/external-nodes.md). The message text is the first capture group, or the whole match if there is no group.',
  },
  limits: {
    shape: schemaForFieldMap('a map of resource limits', PROGRAM_LIMIT_FIELDS),
    description: 'Resource limits for each node.',
  },
});

/** Parses the assignments of external programs to nodes. Directory paths are returned as written. */
const programs: YamlSchema<readonly ProgramAssignment[]> = listOf(
  transform(program, toAssignment),
  'one or more external programs',
);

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
  const commands = withDefaultCourseCommands({ directory, build, node, client });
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

/** Parses the `storage` key into a disk configuration, or into undefined if nodes have no disks. */
const storage: YamlSchema<DiskBehavior | undefined> = withShorthand(
  transform(bool, (hasDisks) => (hasDisks ? RELIABLE_DISK : undefined)),
  schemaForFieldMap('a storage configuration', DISK_FIELDS),
);

const fields = record('a network definition', {
  name: { shape: text, description: 'Name of the network. Default: the file name.' },
  description: { shape: text, description: 'Free-form description for readers of the file.' },
  engine: {
    shape: choice(...ENGINE_KINDS),
    description:
      'Engine that runs the nodes. The default is `attached` if `attach` is set, `processes` if any external program is not a stdio node, and `emulated` otherwise.',
  },
  attach: {
    shape: attachedNodes,
    description:
      'File that lists the running nodes to attach to. The path is relative to this file. See docs/guides/attached-nodes.md.',
  },
  seed: {
    shape: integer(0, Number.MAX_SAFE_INTEGER),
    description:
      'Seed for all random choices. The --seed flag overrides this value. The default is 1, except on a server, which picks a random seed.',
  },
  course: {
    shape: bool,
    description:
      'If true, the nodes use the packets of the EPFL course, with mongering as the default strategy. A restart can then lose messages; see docs/concepts/course-mode.md. External programs, `profile`, the simple strategy and `extensions: false` imply this mode.',
  },
  cluster: {
    shape: text,
    description:
      'Name of the cluster that all nodes belong to. A cluster cannot have external programs. See docs/concepts/clusters.md. The default is `default` with `join`, `membership` or `encrypted`, and no name otherwise.',
  },
  join: {
    shape: checked(listOf(nodeName, 'one or more node names'), (seedNodes) =>
      seedNodes.length === 0 ? '"join" requires at least one seed, for example join: n1' : undefined,
    ),
    description:
      'Seed nodes of a self-organizing cluster, for example n1 or [n1, n2]. Every node joins through the seed nodes whenever it starts, and chooses its own neighbors. Any node can reach any other node unless a fault prevents it. Replaces `topology`, and enables membership.',
  },
  membership: {
    shape: bool,
    description:
      'If true, the nodes keep a member list and detect failures, but their neighbors remain those of `topology` or `mobility`. Default: true with `join`, and false otherwise.',
  },
  tags: { shape: memberTags, description: 'Tags of every node, for example { role: worker }. Requires membership.' },
  encrypted: { shape: bool, description: 'If true, the nodes share a cluster key and encrypt all datagrams.' },
  nodes: {
    shape: nodes,
    description:
      'Number of nodes, or a list of node names. Default: the nodes of the topology file, and the nodes that the paths or the traces of `mobility` name. A list of names selects the participants of a contact trace.',
  },
  topology: {
    shape: topology,
    description:
      'Graph that connects the nodes. Optional if `mobility` is set, and not allowed with `join`. For Maelstrom programs, the graph is only a suggestion, and the default is `grid`.',
  },
  settings: {
    shape: nodeSettings,
    description: 'Settings for all nodes. See docs/reference/settings.md for the defaults.',
  },
  profile: {
    shape: profile,
    description:
      'Course year that provides the default settings: 2018, 2019 or 2021. Every profile selects the course mode and the mongering strategy. The acknowledgment timeout is 1 s in 2018, 10 s in 2019 and 3 s in 2021. The anti-entropy interval is 10 s in 2019 and 1 s in the other years. `settings` and `strategy` override the profile.',
  },
  overrides: {
    shape: overrides,
    description:
      'Settings of individual initial nodes, which override the network-wide settings. Later entries take precedence. Nodes that join later are not affected.',
  },
  programs: {
    shape: programs,
    description:
      'External programs to run as nodes, with the commands that build, start and control them. See docs/guides/external-nodes.md.',
  },
  strategy: {
    shape: strategy,
    description:
      'Dissemination strategy: tree, mongering, simple, or a custom strategy module, for example ./my-strategy.ts or { module: ./my-strategy.ts, parameters: { fanOut: 3 } }. See docs/guides/custom-strategies.md. Default: tree, or mongering in the course mode.',
  },
  links: { shape: links, description: 'Link faults, such as delay and packet loss, that are active from the start.' },
  warmUp: {
    shape: duration,
    description:
      'Duration of the warm-up period. All times in this file are measured from the end of the warm-up. Reports exclude the warm-up. Default: 1 s.',
  },
  workload: {
    shape: workload,
    description: 'Messages that the nodes publish during the run, including how often they are published.',
  },
  timeline: { shape: timeline, description: 'Faults and actions that are scheduled at specific times.' },
  churn: {
    shape: churn,
    description: 'Random crashes, restarts, joins and departures of nodes, and random link faults.',
  },
  mobility: {
    shape: mobility,
    description:
      'Model that describes how nodes move. Moving nodes are linked while they are within range of each other, or as a contact trace specifies.',
  },
  storage: {
    shape: storage,
    description:
      'If true, each node stores its log on a disk and recovers the log after a restart. Use a map to configure disk faults for emulated nodes.',
  },
  pcap: {
    shape: text,
    description:
      'Directory in which to save packet captures of all links. The path is relative to this file. The --pcap flag overrides this value.',
  },
  end: {
    shape: duration,
    description:
      'Time at which the run ends. By default, the run ends when the network has converged. With membership, every member list must be accurate too.',
  },
  timeout: {
    shape: duration,
    description:
      'Maximum duration of the run if `end` is not set. Default: 1 min, counted from the end of the movement if `mobility` is set.',
  },
  assert: { shape: assertions, description: 'Assertions that must hold in every run.' },
});

/**
 * Parses a complete network file. Strategy paths are returned as written, and the name is empty if the file has none.
 */
export const network: YamlSchema<Scenario> = transform(
  {
    ...fields,
    read(node, context) {
      const keys = fields.read(node, context);
      if (keys !== undefined && isMovementEndless(keys))
        return void context.addProblemOf(
          keys,
          'random movement never ends; set "until" in "mobility", or the top-level "end" key',
          ['mobility'],
        );
      if (keys !== undefined && isSeq(context.resolve((node as YAMLMap).get('nodes', true) as Node | undefined))) {
        const error = catchError(() => selectParticipants(keys, context));
        if (error !== undefined) return void context.addProblemOf(keys, error.message, ['nodes']);
      }
      const conflict = keys && findModeConflict(keys);
      if (keys === undefined || conflict === undefined) return keys;
      return void context.addProblemOf(keys, conflict, findConflictingKeys(keys));
    },
  },
  toScenario,
);

type ParsedKeys = NonNullable<ReturnType<typeof fields.read>>;

/** Limits a contact trace to the nodes that the file lists by name. */
function selectParticipants({ mobility, nodes = [] }: ParsedKeys, context: ParseContext): void {
  const [trace] = mobility?.movements ?? [];
  if (trace?.kind !== 'contacts') return;
  const listed = nodes.map(({ name }) => name);
  Object.assign(
    trace,
    selectContacts(trace, listed, (note) => context.notes.push(note)),
  );
}

function isMovementEndless({ mobility, end }: ParsedKeys): boolean {
  if (mobility === undefined || (mobility.until ?? end) !== undefined) return false;
  return mobility.movements.every(({ kind }) => kind === 'randomWaypoint');
}

/** Returns an error message if the keys that select the mode contradict each other. */
function findModeConflict(keys: ParsedKeys): string | undefined {
  if (keys.course === false && modeOf(toScenario(keys)).kind === 'course')
    return 'external programs, "profile", the simple strategy and "extensions: false" require the course mode; remove them or "course: false"';
  return findClusterConfigConflict({ ...keys, course: selectsCourse(keys) });
}

/** Returns the keys without which the mode would be valid. */
function findConflictingKeys(keys: ParsedKeys): string[] {
  const candidates = ['course', 'profile', 'tags', 'membership'];
  return [...candidates.filter((key) => findModeConflict({ ...keys, [key]: undefined }) === undefined), ...candidates];
}

/** Appends the nodes that paths and traces name. Numbered nodes are sorted. */
function withMovingNodes(known: readonly ScenarioNode[], moving: Scenario['mobility']): readonly ScenarioNode[] {
  if (moving === undefined) return known;
  const named = moving.movements.flatMap(namedNodesOf);
  if (named.every((name) => /^\d+$/.test(name))) named.sort((a, b) => Number(a) - Number(b));
  return Array.from(new Set([...known.map(({ name }) => name), ...named]), (name) => ({ name }));
}

function selectsCourse(keys: ParsedKeys): boolean {
  return keys.course === true || keys.profile !== undefined;
}

/** Converts the parsed keys into a scenario, using default values for omitted keys. */
function toScenario(parsed: ParsedKeys): Scenario {
  const {
    description: _,
    join,
    membership,
    tags,
    encrypted,
    attach: attached,
    topology: graph,
    profile: year,
    settings,
    end,
    timeout,
    assert: assertions = [],
    course: _course,
    cluster,
    ...given
  } = parsed;
  // Complete the parsed object instead of copying it, so that errors can point to its position in the file.
  const moving =
    given.mobility &&
    Object.assign(given.mobility, { until: given.mobility.until ?? end ?? lastTimeOf(given.mobility) });
  return {
    ...EMPTY_SCENARIO,
    warmUp: 1_000,
    ...(given as Partial<Scenario>),
    ...resolveClusterConfig({
      course: selectsCourse(parsed),
      cluster,
      join,
      membership,
      tags,
      encrypted,
    }),
    engine: given.engine ?? (attached === undefined ? defaultEngineFor(given.programs) : 'attached'),
    nodes: given.nodes ?? withMovingNodes(graph?.nodes ?? [], moving),
    topology: graph?.topology ?? [],
    // If no course profile is set, reuse the parsed settings object so that errors can point to its position in the
    // file.
    settings: year === undefined ? (settings ?? {}) : { ...COURSES_BY_YEAR[year].times, ...settings },
    ...(year !== undefined && settings?.antiEntropy === undefined && { hasProfileAntiEntropy: true }),
    describedLinks: graph?.describedLinks ?? [],
    end:
      end === undefined ? { kind: 'converged', timeout: timeout ?? defaultTimeoutMs(moving) } : { kind: 'at', ms: end },
    assertions,
    strategy: given.strategy ?? (year && 'mongering'),
    attached: attached ?? [],
  };
}
