// Limits on the files and other input that users and callers supply. The limits on a running node's memory are in
// src/core/protocol/limits.ts.

import { MAX_CLUSTER_NODE_NAME_BYTES } from '../core/protocol/epoch.js';
import { PeersterError } from '../core/protocol/errors.js';
import { LIMITS } from '../core/protocol/limits.js';
import { formatBytes, formatCount } from './format.js';

/** An upper bound on one kind of input. */
interface InputLimit {
  /** The input, as a noun phrase that can follow "the limit for". */
  readonly subject: string;
  readonly max: number;
  /** `byte`, or the singular noun for the items that are counted. */
  readonly unit: string;
  /** Advice for the error of `checkInputLimit`. Absent if the code that enforces the limit words its own error. */
  readonly remedy?: string;
}

const KIB = 1_024;
const MIB = 1_024 * KIB;

/** The source of docs/reference/input-limits.md. test/e2e/cli/input-limits.test.ts exceeds each limit. */
export const INPUT_LIMITS = {
  message: {
    subject: 'a message',
    max: LIMITS.messageBytes,
    unit: 'byte',
    remedy: 'use "peerster share" for larger files',
  },
  jsonRequests: {
    subject: 'the JSON requests of "peerster call"',
    max: 64 * MIB,
    unit: 'byte',
    remedy: 'use "peerster share" or "peerster send --lines" for more data',
  },
  hexLine: {
    subject: 'a line of hex digits',
    max: 256 * KIB,
    unit: 'byte',
    remedy: 'put each datagram on its own line',
  },
  capturedFrame: {
    subject: 'a frame in a packet capture',
    max: 16 * MIB,
    unit: 'byte',
    remedy: 'check whether the capture is damaged',
  },
  credentialFile: {
    subject: 'a token file, a cluster key file, a certificate or a private key',
    max: MIB,
    unit: 'byte',
    remedy: 'check the path',
  },
  yamlFile: {
    subject: 'a network file, a grading file or a node list',
    max: 8 * MIB,
    unit: 'byte',
    remedy: 'move a large graph to its own file with "topology: { file: PATH }"',
  },
  moodleWorksheet: {
    subject: 'a Moodle grading worksheet',
    max: 32 * MIB,
    unit: 'byte',
    remedy: 'download the worksheet of one group at a time',
  },
  dataFile: {
    subject: 'a graph, a matrix, a trace or another file that a YAML file refers to',
    max: 256 * MIB,
    unit: 'byte',
    remedy: 'use a part of the data',
  },
  // Every student's page embeds the overlay.
  overlay: {
    subject: 'the overlay of a grading file',
    max: 8 * MIB,
    unit: 'byte',
    remedy: 'keep only the files that must be replaced',
  },
  replayLink: {
    subject: 'the decompressed contents of a link to a replay or a strategy',
    max: 5_000_000,
    unit: 'byte',
    remedy: 'share the network file instead',
  },

  // Requests to a node.
  request: { subject: 'an API request', max: LIMITS.requestBytes, unit: 'byte' },
  sharedFile: { subject: 'a shared file', max: LIMITS.fileBytes, unit: 'byte', remedy: 'split it into smaller files' },
  tags: { subject: 'the tags of a member', max: LIMITS.tagBytes, unit: 'byte' },
  defaultModeName: { subject: 'a node name in the default mode', max: MAX_CLUSTER_NODE_NAME_BYTES, unit: 'byte' },
  nodeName: { subject: 'a node name in any mode', max: LIMITS.nameBytes, unit: 'byte', remedy: 'check the name' },
  batchMessages: { subject: 'a BatchSendMessages request', max: LIMITS.sendBatchMessages, unit: 'message' },
  searchKeywords: { subject: 'a search', max: LIMITS.searchKeywords, unit: 'keyword' },
  // Each address can cost a DNS lookup.
  joinAddresses: { subject: 'a Join request', max: 64, unit: 'seed' },
  // Assigning a block compares the sources with each other. The limit allows every member of a cluster.
  downloadSources: { subject: 'a download', max: 1_024, unit: 'source', remedy: 'name fewer nodes' },
  versionVector: {
    subject: 'the version vector of a wait',
    max: LIMITS.origins,
    unit: 'origin',
    remedy: 'list each origin once',
  },

  // A network file needs about ten levels, and the YAML composer recurses for each level.
  yamlDepth: { subject: 'nested lists and maps in a YAML file', max: 64, unit: 'level' },
  yamlTokens: {
    subject: 'the syntax of a YAML file, in which a listed name takes four tokens',
    max: 500_000,
    unit: 'token',
  },
  // Protects against exponential alias expansion ("billion laughs").
  yamlValues: { subject: 'a YAML file after its aliases are expanded', max: 500_000, unit: 'value' },
  // Graph editors produce about ten levels, and the cost of parsing an element grows with its depth.
  graphmlDepth: { subject: 'nested elements in a GraphML file', max: 100, unit: 'level' },

  fileNodes: { subject: 'the node count in a network file', max: 1_000_000, unit: 'node' },
  emulatedNodes: { subject: 'a network on the emulated engine', max: 10_000_000, unit: 'node' },
  // Nodes with real sockets share one machine and need at least two sockets per link.
  localNodes: { subject: 'a network on the local engine', max: 300, unit: 'node' },
  processesNodes: { subject: 'a network on the processes engine', max: 100, unit: 'node' },
  // Attached nodes need a few connections each.
  attachedNodes: { subject: 'a network on the attached engine', max: 1_000, unit: 'node' },
  // Every node contacts every seed.
  seedNodes: { subject: 'a self-organizing cluster', max: 1_024, unit: 'seed', remedy: 'a few seeds are enough' },
  // About 1 GB of memory. For comparison, 100,000 nodes of degree 16 have 800,000 links.
  generatedLinks: { subject: 'a generated topology', max: 50_000_000, unit: 'link' },
  workloadMessages: { subject: 'the message count of a workload or a burst', max: 1_000_000, unit: 'message' },
  // Each pattern is compared with every node.
  nodePatterns: { subject: 'one selection of nodes', max: 100, unit: 'pattern' },
  patternLength: {
    subject: 'a node pattern or range in a request',
    max: KIB,
    unit: 'byte',
    remedy: 'put each name in its own list item',
  },
  // Adding a fault and sending a datagram both scan all active faults.
  activeFaults: {
    subject: 'the active faults of a network',
    max: 10_000,
    unit: 'fault',
    remedy: 'select several links in one fault, or put the delays of individual links in the topology',
  },
  serverFaults: { subject: 'the faults that requests to a server make active at once', max: 1_000, unit: 'fault' },
  // Each fault stores the group of every node.
  faultMarks: { subject: 'the active faults times the nodes of a network', max: 20_000_000, unit: 'pair' },
  // These comparisons of names with selectors block the event loop. Reaching a limit takes about one second.
  fileComparisons: {
    subject: 'the overrides, links, workloads and other entries of a network file times its nodes',
    max: 20_000_000,
    unit: 'pair',
  },
  requestComparisons: {
    subject: 'the ranges and patterns of a request times the nodes of the network',
    max: 10_000_000,
    unit: 'pair',
  },

  // These limits bound the time and memory for planning a run. A waypoint takes about 30 bytes.
  churnEvents: { subject: 'one churn model', max: 1_000_000, unit: 'event' },
  mobilityChanges: { subject: 'the links that mobility adds and removes', max: 1_000_000, unit: 'change' },
  mobilityContacts: { subject: 'the moving nodes that are within range at one time', max: 1_000_000, unit: 'pair' },
  mobilityPositions: { subject: 'the moving nodes times the steps of mobility', max: 100_000_000, unit: 'position' },
  positionLines: { subject: 'a position trace', max: 10_000_000, unit: 'line', remedy: 'use a part of the trace' },
  contactLines: { subject: 'a contact trace', max: 1_000_000, unit: 'line', remedy: 'use a part of the trace' },
  nodeWaypoints: { subject: 'the path of one moving node', max: 1_000_000, unit: 'waypoint' },
  waypoints: { subject: 'the paths of all moving nodes', max: 10_000_000, unit: 'waypoint' },

  runs: { subject: '--runs and --repeat of "peerster network run"', max: 100_000, unit: 'run' },
  // A sweep keeps the results of all runs in memory, and validates every combination before the first run.
  sweepRuns: { subject: 'all combinations of a sweep together', max: 10_000_000, unit: 'run' },
  sweepCombinations: {
    subject: 'the --vary values of a sweep',
    max: 100_000,
    unit: 'combination',
    remedy: 'use fewer values, or split the sweep',
  },

  // A submission that exceeds one of these limits needs review.
  archiveBytes: {
    subject:
      "the extracted contents of a student's archives, unless they are at most 20 times as large as the archives",
    max: 512 * MIB,
    unit: 'byte',
  },
  archiveFiles: { subject: "the files and directories in a student's archives", max: 200_000, unit: 'file' },
  // The tar library needs minutes for a chain of 1,000 directories.
  archiveDepth: { subject: 'a path in an archive', max: 50, unit: 'level' },
  searchDepth: { subject: 'the directories and archives that enclose a submitted program', max: 8, unit: 'level' },
  studentPrograms: { subject: "one student's uploads to a learning platform", max: 10, unit: 'program' },
  groupPrograms: { subject: 'any other directory or archive in a class', max: 1_000, unit: 'program' },
  programCopy: { subject: 'a program directory that is copied for each node', max: 512 * MIB, unit: 'byte' },

  // Detection reads a program only up to these limits, and reports that. A large data file is no reason for a refusal.
  sourceFiles: { subject: 'the detection of a program', max: 20_000, unit: 'file' },
  // Go binaries take tens of megabytes.
  sourceFile: {
    subject: "the detection of a program, per file, and Gradescope's metadata",
    max: 64 * MIB,
    unit: 'byte',
  },
  // Parsing nested brackets takes fifty times their size in memory.
  manifest: { subject: 'the detection of a program, per JSON or TOML file', max: MIB, unit: 'byte' },
  sourceTree: { subject: 'the detection of a program, in all files together', max: 256 * MIB, unit: 'byte' },
} as const satisfies Record<string, InputLimit>;

type Limits = typeof INPUT_LIMITS;

/** The limits that `checkInputLimit` enforces. */
export type InputLimitName = {
  [Name in keyof Limits]: Limits[Name] extends { remedy: string } ? Name : never;
}[keyof Limits];

/**
 * Throws INVALID_REQUEST if `amount` exceeds the limit.
 *
 * @param input Name of the field or flag, with which the message starts. Omit it if the caller names the input.
 */
export function checkInputLimit(name: InputLimitName, amount: number, input = ''): void {
  const { subject, max, remedy } = INPUT_LIMITS[name];
  if (amount <= max) return;
  const message = `${input} exceeds the limit of ${formatInputLimit(name)} for ${subject}; ${remedy}`;
  throw new PeersterError('INVALID_REQUEST', message.trimStart(), { limit: String(max) });
}

/** Reports whether a random count with this expected value is practically certain to exceed the limit. */
export function isFarBeyondLimit(name: keyof Limits, expected: number): boolean {
  return expected > 2 * INPUT_LIMITS[name].max;
}

/** Formats a limit with its unit, for example `8 MiB` or `1,000 sources`. */
export function formatInputLimit(name: keyof Limits): string {
  const { max, unit }: InputLimit = INPUT_LIMITS[name];
  return unit === 'byte' && max % KIB === 0 ? formatBytes(max).replace('.0', '') : formatCount(max, unit);
}
