// Estimates of the memory that requests need, which the server checks against its budget before it allocates anything.
// The sizes are rough. If an estimate is too low, the budget's measurement of the real heap stops the network instead.

import { LIMITS } from '../../../core/protocol/limits.js';
import { formatBytes, formatCount } from '../../../text/format.js';
import { INPUT_LIMITS } from '../../../text/input-limits.js';
import { MIN_NODE_BYTES } from '../../runner/check-heap.js';
import type { TimedCommand } from '../../runner/timeline-executor.js';
import type { Mobility } from '../../scenario/mobility/plan-mobility.js';
import { hasPercentages, isGlob, type NodePatterns } from '../../scenario/node-patterns.js';
import type { Scenario } from '../../scenario/scenario.js';
import type { EngineKind } from '../../scenario/scenario-node.js';
import { countGeneratedLinks } from '../../scenario/topology/registry.js';
import { countSenders, estimateMessagesPerSender, type Workload } from '../../scenario/workload.js';
import { MAX_TRAFFIC_EVENTS } from '../failure-report/trace.js';
import type { MemoryEstimate } from './memory-budget.js';

/** Approximate size of each kind of item, in bytes. */
const BYTES = {
  /** The engine, recorder and event log of a network without nodes. */
  network: 64_000,
  /** A node on real sockets, or the server's connection to a node in another process. */
  socketNode: 200_000,
  /** A link in a generated graph, including the generator's temporary tables. */
  generatedLink: 80,
  /** A link that is given by the names of its ends. */
  namedLink: 300,
  /** A timeline entry, with its plan and its timer. */
  timelineEntry: 800,
  /** A node that a pattern in a timeline entry or in a fault can select. */
  selectedNode: 32,
  /** A message without its text. All emulated nodes share one copy. */
  message: 300,
  /** A message in the log of one node and in the recorder. */
  delivery: 50,
  /** The state that one node keeps for one origin. */
  origin: 200,
  /** The stream of one node in a watch of all nodes. */
  nodeStream: 30_000,
  /** An event in the trace, without the payload that it shares with the logs. */
  traceEvent: 250,
  /** One byte of a request or of a graph or trace file, after parsing. Two bytes can encode a whole object. */
  parsedByte: 60,
  /** One character of a network file, in the YAML syntax tree. */
  yamlCharacter: 250,
  /** One byte of a shared file, which is copied as it is received, joined and split into blocks. */
  fileByte: 3,
};

/** Number of characters beyond which the parser's limit on tokens bounds the size of a YAML syntax tree. */
const MAX_YAML_CHARACTERS = 1_000_000;

function estimate(count: number, noun: string, bytesEach: number): MemoryEstimate {
  return { what: formatCount(Math.ceil(count), noun), bytes: count * bytesEach };
}

export function estimateNodes(engine: EngineKind, count: number): MemoryEstimate {
  return estimate(count, 'node', engine === 'emulated' ? MIN_NODE_BYTES : BYTES.socketNode);
}

export function estimateNamedLinks(count: number): MemoryEstimate {
  return estimate(count, 'link', BYTES.namedLink);
}

export function estimateTimelineEntries(count: number): MemoryEstimate {
  return estimate(count, 'scheduled action', BYTES.timelineEntry);
}

export function estimateFaults(count: number, nodes: number): MemoryEstimate {
  return estimate(count, 'fault', BYTES.timelineEntry + nodes);
}

export function estimateSelectedNodes(count: number): MemoryEstimate {
  return estimate(count, 'selected node', BYTES.selectedNode);
}

export function estimateWatchOfAll(nodes: number): MemoryEstimate {
  return { what: `a watch of ${formatCount(nodes, 'node')}`, bytes: nodes * BYTES.nodeStream };
}

/** Estimates the trace of a network after the given number of sends, deliveries and waits. */
export function estimateTrace(events = MAX_TRAFFIC_EVENTS): MemoryEstimate {
  return { what: 'the trace', bytes: Math.min(events, MAX_TRAFFIC_EVENTS) * BYTES.traceEvent };
}

export function estimateParsing(bytes: number): MemoryEstimate {
  return { what: `parsing ${formatBytes(bytes)} of input`, bytes: bytes * BYTES.parsedByte };
}

export function estimateYaml({ length }: string): MemoryEstimate {
  return { what: 'parsing the network file', bytes: Math.min(length, MAX_YAML_CHARACTERS) * BYTES.yamlCharacter };
}

export function estimateSharedFile(bytes: number): MemoryEstimate {
  return { what: `a file of at least ${formatBytes(bytes)}`, bytes: bytes * BYTES.fileByte };
}

/** Estimates a network with its links and workloads. The timeline is estimated separately, after churn is planned. */
export function estimateNetwork(scenario: Scenario): MemoryEstimate[] {
  const { engine, nodes, topology, mobility, links, workload } = scenario;
  return [
    { what: 'the network itself', bytes: BYTES.network },
    estimateNodes(engine, nodes.length),
    typeof topology === 'string'
      ? estimate(countGeneratedLinks(topology, nodes.length), 'link', BYTES.generatedLink)
      : estimateNamedLinks(topology.length + countContacts(mobility, nodes.length)),
    estimateFaults(links.length, nodes.length),
    ...estimateWorkloads(scenario, workload),
  ];
}

/** Estimates timeline actions in a network that starts with the given number of nodes. */
export function estimateTimeline(
  engine: EngineKind,
  initialNodes: number,
  entries: readonly Pick<TimedCommand, 'action'>[],
): MemoryEstimate[] {
  let [nodes, links, selected, faults] = [initialNodes, 0, 0, 0];
  for (const { action } of entries) {
    if (typeof action !== 'object') continue;
    if (action.do === 'add') links += countSelected(action.neighbors, nodes++);
    else if (action.do === 'fault') faults++;
    else if ('nodes' in action) selected += countSelected(action.nodes, nodes);
  }
  return [
    estimateTimelineEntries(entries.length),
    estimateNodes(engine, nodes - initialNodes),
    estimateNamedLinks(links),
    estimateFaults(faults, nodes),
    estimateSelectedNodes(selected),
  ];
}

/** Returns an upper bound on the number of names to which a list of patterns expands. */
export function countSelected(patterns: NodePatterns, nodes: number): number {
  return patterns.reduce((sum, pattern) => sum + (isGlob(pattern) || hasPercentages([[pattern]]) ? nodes : 1), 0);
}

/** Returns the expected number of pairs of moving nodes that are within range of each other. */
function countContacts(mobility: Mobility | undefined, nodes: number): number {
  if (mobility === undefined) return 0;
  const diameter = 2 * (mobility.range ?? 0);
  const contacts = mobility.movements.reduce((sum, movement) => {
    if (movement.kind === 'scripted') return sum + movement.paths.length ** 2 / 2;
    if (movement.kind === 'contacts') return sum + Math.min(movement.entries.length, nodes ** 2 / 2);
    const covered = (length: number): number => (length > diameter ? diameter / length : 1);
    return sum + (nodes ** 2 / 2) * covered(movement.width) * covered(movement.height);
  }, 0);
  return Math.min(INPUT_LIMITS.mobilityContacts.max, contacts);
}

function estimateWorkloads({ engine, nodes }: Scenario, workloads: readonly Workload[]): MemoryEstimate[] {
  let [messages, textBytes, origins] = [0, 0, 0];
  for (const workload of workloads) {
    const { from, size = { min: 32, max: 32 }, text } = workload;
    const senders = countSenders(workload, nodes);
    const count = senders * estimateMessagesPerSender(workload);
    messages += count;
    textBytes += count * (text?.length ?? (size.min + size.max) / 2);
    origins += from === 'any' ? count : senders;
  }
  // Nodes discard old messages when their logs are full. Emulated nodes share the text of a message.
  const retained = Math.min(messages, LIMITS.logEntries);
  const copies = engine === 'local' ? nodes.length : 1;
  const bytes =
    copies * (retained * BYTES.message + Math.min(textBytes, LIMITS.logBytes)) +
    nodes.length * (retained * BYTES.delivery + Math.min(origins, nodes.length) * BYTES.origin);
  return [
    { what: `a workload of ${formatCount(messages, 'message')} to ${formatCount(nodes.length, 'node')}`, bytes },
    estimateTrace(messages),
  ];
}
