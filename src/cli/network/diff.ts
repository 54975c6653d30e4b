// `peerster network diff`: simulates two runs, A and B, in virtual time and prints where they diverge.
//
// The runs come from two network files, or from one file with different options. This file builds the two scenarios and
// formats the result of `diffRuns` as text and JSON.

import { escapeUnprintable } from '../../node/logging/line-formatter.js';
import { formatSeconds } from '../../testbed/checker/format.js';
import { formatValue } from '../../testbed/report/format.js';
import { provenanceOf } from '../../testbed/report/provenance.js';
import { getMetric, type SummaryMetric } from '../../testbed/report/results.js';
import {
  type ComparedRun,
  describeEntry,
  diffRuns,
  type NodeDifference,
  type RunsDiff,
  type RunToCompare,
  type Side,
  type TraceEntry,
} from '../../testbed/runner/diff/diff-runs.js';
import type { Task } from '../../testbed/runner/workers/worker-process.js';
import { hasExternalNodes } from '../../testbed/scenario/scenario.js';
import type { EngineKind } from '../../testbed/scenario/scenario-node.js';
import { collectScenarioNotes } from '../../testbed/scenario/strategy.js';
import { formatOverride, parseAssignment } from '../../testbed/scenario/yaml/overrides.js';
import { applyAndPrintRecipes } from '../external-programs.js';
import { ExitError, type Io, UsageError, withUsageErrors, writeOutput } from '../io.js';
import { formatRounded } from '../output/format-values.js';
import { formatTable } from '../output/table.js';
import {
  formatRunCommand,
  type InputFile,
  loadScenario,
  loadVariants,
  type NetworkFileText,
  type RunFlags,
  readNetworkText,
  resolveRunFlags,
} from './read-network-file.js';
import { formatViolation } from './run/reports.js';
import { withWorkerPool } from './with-worker-pool.js';

/** Exit status if the runs differ, as in diff(1). */
const RUNS_DIFFER_STATUS = 1;

/**
 * Simulates two runs and prints where they diverge.
 *
 * @param other Network file for run B. Defaults to `file`.
 * @throws ExitError if the runs differ.
 * @throws UsageError if the runs cannot be compared.
 */
export async function diffNetworkFiles(
  file: string,
  other: string | undefined,
  flags: DiffFlags,
  io: Io,
): Promise<void> {
  io.preserveExitStatus();
  if (other === undefined && JSON.stringify(selectRunFlags(flags, 0)) === JSON.stringify(selectRunFlags(flags, 1)))
    throw new UsageError(
      'runs A and B have identical inputs; specify a second file, or two values for an option, for example --seed 1,2',
    );
  const first = await readNetworkText(file, io);
  const second = other === undefined || other === file ? first : await readNetworkText(other, io);
  const runs = await planRuns([first, second], flags, io);
  for (const note of collectScenarioNotes(...runs.map(({ scenario }) => scenario))) io.err(`note: ${note}\n`);
  const diff = await simulateRuns(runs, io);
  if (flags.json !== '-') io.out(formatDiff(runs, diff));
  if (flags.json !== undefined)
    writeJson(flags.json, diffToJson(runs, diff, [...first.sources, ...second.sources]), io);
  if (diff.runs[0].digest !== diff.runs[1].digest) throw new ExitError(RUNS_DIFFER_STATUS);
}

/**
 * Writes the JSON output. Write errors are rethrown as UsageError (exit status 2), because status 1 is reserved for
 * runs that differ.
 */
function writeJson(file: string, text: string, io: Io): void {
  try {
    writeOutput(file, text, io);
  } catch (error) {
    throw new UsageError((error as Error).message, { cause: error });
  }
}

export const DIFF_TASK: Task<RunPair<RunToCompare>, RunsDiff> = {
  name: 'diff',
  execute: (runs, { signal, onProgress }) =>
    diffRuns(runs, {
      signal,
      onProgress: ({ ms, limit }) =>
        onProgress(() => `simulated ${formatRounded(ms)} ms (limit: ${formatRounded(limit)} ms)`),
    }),
};

async function simulateRuns(runs: RunPair<RequestedRun>, io: Io): Promise<RunsDiff> {
  const scenarios = runs.map(({ scenario }) => scenario);
  try {
    return await withWorkerPool({ scenarios, engine: 'emulated' }, io, (pool) => pool.execute(DIFF_TASK, runs));
  } catch (error) {
    const message = io.stopSignal().aborted ? 'interrupted before both runs finished' : (error as Error).message;
    throw new UsageError(message, { cause: error });
  }
}

/** A pair of values, the first for run A and the second for run B. */
export type RunPair<Value> = readonly [Value, Value];

/** The options of `peerster network diff`. */
export interface DiffFlags {
  readonly seed?: RunPair<number>;
  readonly strategy?: RunPair<string>;
  /** Unparsed --set overrides, each with one value for both runs or one value per run. */
  readonly set?: readonly string[];
  /** Commands that start the external nodes: one for both runs, or one per run. */
  readonly node?: readonly string[];
  readonly directory?: readonly string[];
  readonly build?: readonly string[];
  readonly engine?: EngineKind;
  readonly json?: string;
}

/**
 * Returns the `peerster network run` options for one of the two runs. Throws UsageError if a --set value is invalid.
 */
function selectRunFlags({ seed, strategy, set, engine, node, directory, build }: DiffFlags, side: Side): RunFlags {
  // An option that is given once applies to both runs.
  const choose = (values: readonly string[] = []): string | undefined => values[side] ?? values[0];
  return {
    runs: 1,
    seed: seed?.[side],
    strategy: strategy?.[side],
    set: set?.map((text) => chooseValue(text, side)),
    engine,
    node: choose(node),
    directory: choose(directory),
    build: choose(build),
    interface: (node ?? directory ?? build) === undefined ? undefined : 'stdio',
  };
}

/** Selects one run's value from an override. For example, `loss=0,5%` becomes `loss=0` for A and `loss=5%` for B. */
function chooseValue(text: string, side: Side): string {
  const { name, values } = withUsageErrors(() => parseAssignment(text));
  if (values.length > 2)
    throw new UsageError(`invalid --set value "${text}": expected one value for both runs, or one value per run`);
  return formatOverride({ name, value: (values[side] ?? values[0]) as string });
}

/** One of the two runs to compare. */
interface RequestedRun extends RunToCompare {
  /** The command line that reproduces this run on its own. */
  readonly command: string;
}

/**
 * Builds the scenarios of both runs. Throws UsageError if a run is invalid or is not in virtual time, or if only one
 * run has external nodes.
 */
async function planRuns(
  [first, second]: RunPair<NetworkFileText>,
  flags: DiffFlags,
  io: Io,
): Promise<RunPair<RequestedRun>> {
  const runs = [
    await planRun(first, selectRunFlags(flags, 0), io),
    await planRun(second, selectRunFlags(flags, 1), io),
  ] as const;
  const [a, b] = runs.map(({ scenario }) => hasExternalNodes(scenario));
  if (a === b) return runs;
  throw new UsageError(
    'cannot compare external nodes with built-in nodes because they make different random choices; use "peerster network shrink" to find the first incorrect response of an external node',
  );
}

async function planRun(source: NetworkFileText, flags: RunFlags, io: Io): Promise<RequestedRun> {
  const { file } = source;
  const scenario = await loadScenario(source, flags, io);
  const { engine, seed } = resolveRunFlags(flags, scenario);
  if (engine !== 'emulated')
    throw new UsageError(
      `cannot compare runs of ${file} because the ${engine} engine is not deterministic; add --engine emulated, or compare packet captures with "peerster network run --pcap" and "peerster decode --pcap"`,
    );
  const [{ scenario: variant }] = await loadVariants(scenario, flags, source);
  return {
    scenario: { ...variant, programs: applyAndPrintRecipes(variant.programs, io) },
    seed,
    command: formatRunCommand(file, seed, flags),
  };
}

const SIDES = ['A', 'B'] as const;

/** Number of trace entries to show before the first difference. */
const MAX_ENTRIES_BEFORE = 4;
/** Number of trace entries to show for each run, starting at the first difference. */
const MAX_ENTRIES_AFTER = 3;
/** Maximum number of nodes to list after the first node that diverges. */
const MAX_LISTED_NODES = 8;

/**
 * Formats a comparison as text: the first difference, the nodes that diverged later, and the final results of both
 * runs.
 */
function formatDiff(requested: RunPair<RequestedRun>, diff: RunsDiff): string {
  const { runs, differences } = diff;
  const heads = requested.map(({ command }, side) => `${SIDES[side]}  ${command}`);
  const [first, ...others] = differences;
  const body =
    first === undefined
      ? formatMatchingRuns(diff)
      : [...formatFirstDifference(first, others), ...formatLaterDifferences(others, diff.nodes)];
  const remarks = requested[0].seed !== requested[1].seed && !diff.haveSameNeighbors ? DIFFERENT_LINKS_NOTE : [];
  const ends = runs[0].digest === runs[1].digest ? '' : `\nFinal results\n${formatFinalResults(runs)}`;
  return `${[...heads, '', ...body, ...remarks, ...runs.flatMap(formatViolations)].map(escapeUnprintable).join('\n')}\n${ends}`;
}

const DIFFERENT_LINKS_NOTE = [
  '',
  'The links also differ because a random topology depends on the seed.',
  'To use the same links with both seeds, list them in the network file or choose a fixed topology such as ring or grid:5.',
];

/** Lists the requirements that external nodes violated in a run, with the evidence for the earliest violation. */
function formatViolations({ result: { violations } }: ComparedRun, side: number): string[] {
  const [first] = violations.toSorted((a, b) => a.at - b.at);
  if (first === undefined) return [];
  const requirements = [...new Set(violations.map(({ requirement }) => requirement))];
  return [
    '',
    `Run ${SIDES[side]} violates ${requirements.join(', ')}. First violation:`,
    ...formatViolation(first, true),
  ];
}

/** Describes two runs in which every node behaved identically, at least until the shorter run ended. */
function formatMatchingRuns({ runs: [a, b], nodes }: RunsDiff): string[] {
  if (a.digest === b.digest)
    return [`The runs are identical: ${nodes} nodes, ${formatSeconds(a.endedAt)}, digest ${a.digest}`];
  if (a.endedAt === b.endedAt)
    return [
      'Every node performed the same actions at the same times. The digests differ only because of protocol extension fields in the packets, or because simultaneous events on different nodes ran in a different order.',
    ];
  const [shorter, longer] = a.endedAt < b.endedAt ? SIDES : SIDES.toReversed();
  return [
    `The runs are identical until ${formatSeconds(Math.min(a.endedAt, b.endedAt))}, when run ${shorter} ended and run ${longer} continued.`,
  ];
}

function formatFirstDifference(difference: NodeDifference, others: readonly NodeDifference[]): string[] {
  const { node, at, before, after } = difference;
  const startOf = (side: Side): number => after[side][0]?.at ?? Number.POSITIVE_INFINITY;
  const sides: readonly Side[] = startOf(1) < startOf(0) ? [1, 0] : [0, 1];
  return [
    before.length === 0 && at === 0
      ? `The runs diverge from the start, on node ${node}:`
      : `The runs diverge at ${formatSeconds(at)}, on node ${node}:`,
    ...before.slice(-MAX_ENTRIES_BEFORE).map((entry) => formatEntry(' ', node, entry)),
    ...sides.flatMap((side) => formatSide(SIDES[side], node, after[side].slice(0, MAX_ENTRIES_AFTER))),
    ...explainFirstDifference(difference, others),
  ];
}

/**
 * Returns a note on the cause of the first difference. For example, a datagram may arrive in only one run although its
 * sender had behaved identically until then. That datagram was sent in both runs, so the link must have caused the
 * difference.
 */
function explainFirstDifference(
  { node, at, after, differsOnlyInOrder }: NodeDifference,
  others: readonly NodeDifference[],
): string[] {
  if (differsOnlyInOrder) return ['   Both runs have the same events in this millisecond, but in a different order.'];
  const firsts = after.flatMap(([entry]) => (entry?.at === at ? [entry] : []));
  const peers = firsts.flatMap((entry) => (entry.kind === 'got' ? [entry.peer] : []));
  if (peers.length === 0 || peers.length === 2) return [];
  if (firsts.length === 2 || others.some((other) => other.at === at && peers.includes(other.node)))
    return ['   Several differences occur in this millisecond, and their order is unknown.'];
  return [`   ${peers[0]} sent this datagram in both runs, so the link to ${node} caused the difference.`];
}

function formatSide(side: string, node: string, entries: readonly TraceEntry[]): string[] {
  return entries.length === 0
    ? [`${side}  no further events on ${node}`]
    : entries.map((entry) => formatEntry(side, node, entry));
}

function formatEntry(side: string, node: string, entry: TraceEntry): string {
  return `${side}  ${formatSeconds(entry.at)}  ${node} ${describeEntry(entry)}`;
}

function formatLaterDifferences(others: readonly NodeDifference[], nodes: number): string[] {
  const last = others.at(-1);
  if (last === undefined) return ['', 'No other nodes were affected.'];
  const more = others.length - MAX_LISTED_NODES;
  return [
    '',
    `Later differences: ${others.length} of the other ${nodes - 1} nodes diverged, the last at ${formatSeconds(last.at)}`,
    ...others.slice(0, MAX_LISTED_NODES).flatMap(formatLaterDifference),
    ...(more > 0 ? [`   and ${more} more (use --json for the full list)`] : []),
  ];
}

/** Formats the trace entries at which a node diverged. One of the two runs may have no entry at that time. */
function formatLaterDifference({ node, at, after }: NodeDifference): string[] {
  return after.flatMap(([entry], side) => (entry?.at === at ? [formatEntry(SIDES[side] as string, node, entry)] : []));
}

const METRICS: readonly (readonly [string, SummaryMetric, string])[] = [
  ['rumors', 'rumors', ''],
  ['deliveries', 'deliveries', ''],
  ['time to 50%', 'timeTo50', ' ms'],
  ['time to 100%', 'timeTo100', ' ms'],
  ['packets per delivery', 'packetsPerDelivery', ''],
];

function formatFinalResults(runs: RunPair<ComparedRun>): string {
  const row = (name: string, cell: (run: ComparedRun) => string): string[] => [name, ...runs.map(cell)];
  const metrics = METRICS.map(([name, number, unit]) =>
    row(name, ({ report }) => formatValue(getMetric(report, number), unit)),
  );
  return formatTable(
    ['', ...SIDES],
    [
      row('outcome', ({ result }) => result.outcome),
      row('end time', ({ endedAt }) => formatSeconds(endedAt)),
      ...metrics,
    ],
  );
}

/**
 * Formats the full comparison as JSON. Times are in milliseconds of network time.
 *
 * @param sources The input files of both runs, which are recorded as provenance.
 */
function diffToJson(
  requested: RunPair<RequestedRun>,
  { runs, differences, nodes }: RunsDiff,
  sources: readonly InputFile[],
): string {
  const [a, b] = runs;
  const result = {
    identical: a.digest === b.digest,
    nodes,
    differences: differences.map(({ node, at, before, after }) => ({
      node,
      at,
      before: before.map(toJson),
      a: after[0].map(toJson),
      b: after[1].map(toJson),
    })),
    a: { provenance: provenanceOf(requested[0].command, requested[0].scenario, sources), ...a },
    b: { provenance: provenanceOf(requested[1].command, requested[1].scenario, sources), ...b },
  };
  return `${JSON.stringify(result, undefined, 2)}\n`;
}

function toJson(entry: TraceEntry): object {
  const { at, kind } = entry;
  const datagram = entry.kind === 'event' ? {} : { peer: entry.peer, bytes: Buffer.from(entry.bytes).toString('hex') };
  return { at, kind, ...datagram, description: describeEntry(entry) };
}
