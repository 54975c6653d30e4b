// Finds where two emulated runs diverge, for `peerster network diff`.
//
// `LockstepRuns` advances both runs alternately in virtual time, and `TraceComparison` compares their traces as they
// are produced. A trace is the sequence of datagrams and events at one node. Traces are compared node by node, so the
// order in which different nodes act within a millisecond is irrelevant.
import { bytesEqual } from '../../../core/hashing/hash.js';
import { type ExplainedField, explain } from '../../../wire/explain.js';
import { Digest } from '../../engines/digest.js';
import type { ObservedNodeInfo, RunObserver } from '../../engines/network-observer.js';
import { EVENT_LOOP } from '../../engines/time-slicing.js';
import type { ProgramPool } from '../../external/stdio/program-pool.js';
import {
  describeArrival,
  describeChange,
  describeEvent,
  describeSend,
  isShiVizEventKind,
} from '../../recording/capture/shiviz-log.js';
import type { ScenarioRun } from '../../report/results.js';
import type { Scenario } from '../../scenario/scenario.js';
import { strategyOf } from '../../scenario/strategy.js';
import { openNetwork, withProgramPool } from '../open-network.js';
import type { RunProgress, ScenarioRunner } from '../scenario-runner.js';

/** The scenario and seed of one of the two runs to compare. */
export interface RunToCompare {
  readonly scenario: Scenario;
  readonly seed: number;
}

export interface RunsDiff {
  readonly runs: readonly [ComparedRun, ComparedRun];
  /** The first difference at each node that diverged, in chronological order. */
  readonly differences: readonly NodeDifference[];
  /** Number of distinct nodes that have a trace in either run. */
  readonly nodes: number;
  /** Whether the first node to diverge had the same initial neighbors in both runs. */
  readonly haveSameNeighbors: boolean;
}

/** A finished run, with its digest and end time. */
export interface ComparedRun extends ScenarioRun {
  readonly digest: string;
  /** Network time at which the run ended, in milliseconds. */
  readonly endedAt: number;
}

interface DiffOptions {
  readonly signal: AbortSignal;
  readonly onProgress?: (progress: RunProgress) => void;
}

/**
 * Executes two runs in virtual time and compares the trace of each node. Errors from `openNetwork` and
 * `ScenarioRunner.run` are propagated.
 */
export async function diffRuns(plans: readonly [RunToCompare, RunToCompare], options: DiffOptions): Promise<RunsDiff> {
  const scenarios = plans.map(({ scenario }) => scenario);
  return withProgramPool(scenarios, (programPool) => new LockstepRuns(plans, options, programPool).compare());
}

/**
 * Executes two runs in lockstep by always giving the next time slice to the run that is behind. Neither run gets more
 * than one slice ahead, so the unmatched trace entries fit in memory regardless of the length of the runs.
 */
class LockstepRuns {
  private readonly networks: [ScenarioRunner | undefined, ScenarioRunner | undefined] = [undefined, undefined];
  private readonly comparison: TraceComparison;
  /** The pending time slice of each run. */
  private readonly slices: [(() => void) | undefined, (() => void) | undefined] = [undefined, undefined];
  private readonly isFinished: [boolean, boolean] = [false, false];
  private readonly failure = new AbortController();

  constructor(
    private readonly plans: readonly [RunToCompare, RunToCompare],
    private readonly options: DiffOptions,
    private readonly programStarter?: ProgramPool,
  ) {
    const [a, b] = plans;
    const isSameStrategy = strategyOf(a.scenario) === strategyOf(b.scenario);
    this.comparison = new TraceComparison(isSameStrategy ? isSameEntry : isEquivalentEntry);
  }

  async compare(): Promise<RunsDiff> {
    const settled = await Promise.allSettled([this.runOrAbort(0), this.runOrAbort(1)]);
    if (this.failure.signal.aborted) throw this.failure.signal.reason;
    const runs = settled.map((each) => (each as PromiseFulfilledResult<ComparedRun>).value) as [
      ComparedRun,
      ComparedRun,
    ];
    const { differences, size } = this.comparison;
    const [a, b] = ([0, 1] as const).map((side) => this.neighborsOf(side, differences[0]?.node));
    return { runs, differences, nodes: size, haveSameNeighbors: a === b };
  }

  /** Returns the names of a node's initial neighbors, sorted and joined with commas. */
  private neighborsOf(side: Side, name: string | undefined): string {
    const { initialLinks: links, engine } = this.networks[side] as ScenarioRunner;
    const node = engine.names.indexOf(name ?? '');
    if (node < 0 || node >= links.nodes) return '';
    const names = Array.from(
      { length: links.degree(node) },
      (_, at) => engine.names[links.neighbor(node, at)] as string,
    );
    return names.toSorted().join();
  }

  /** Executes one run. If the run throws, the other run is aborted. */
  private async runOrAbort(side: Side): Promise<ComparedRun> {
    try {
      return await this.run(side);
    } catch (error) {
      this.failure.abort(error);
      throw error;
    } finally {
      this.isFinished[side] = true; // Mark this run as finished so that the other run stops waiting for it.
      this.runNextSlice();
    }
  }

  private async run(side: Side): Promise<ComparedRun> {
    const startedAt = performance.now();
    const { scenario, seed } = this.plans[side];
    const digest = new Digest();
    const signal = AbortSignal.any([this.options.signal, this.failure.signal]);
    const network = await openNetwork(scenario, {
      engine: 'emulated',
      seed,
      audit: { digest, invariants: false },
      programStarter: this.programStarter,
      observers: [(nodes) => createTraceObserver(nodes, (node, entry) => this.comparison.add(side, node, entry))],
      loop: { ...EVENT_LOOP, soon: (act) => this.queueSlice(side, act) },
      setUp: { signal },
    });
    this.networks[side] = network;
    try {
      const checked = await network.run(signal, side === 0 ? this.options.onProgress : undefined);
      const endedAt = this.timeOf(side);
      this.comparison.end(side, endedAt);
      return { seed, ...checked, digest: digest.hex(), endedAt, seconds: (performance.now() - startedAt) / 1_000 };
    } finally {
      await network.close();
    }
  }

  private queueSlice(side: Side, slice: () => void): void {
    this.slices[side] = slice;
    this.runNextSlice();
  }

  private runNextSlice(): void {
    const side = this.nextSide();
    const slice = side === undefined ? undefined : this.slices[side];
    if (side === undefined || slice === undefined) return;
    this.slices[side] = undefined;
    EVENT_LOOP.soon(() => {
      slice();
      this.comparison.settle(Math.min(this.timeOf(0), this.timeOf(1)));
    });
  }

  /**
   * Returns the run that gets the next slice. Returns undefined while an unfinished run has no pending slice, for
   * example during its setup.
   */
  private nextSide(): Side | undefined {
    const [a, b] = this.slices;
    if (a !== undefined && b !== undefined) return this.timeOf(0) <= this.timeOf(1) ? 0 : 1;
    if (a !== undefined) return this.isFinished[1] ? 0 : undefined;
    return b !== undefined && this.isFinished[0] ? 1 : undefined;
  }

  private timeOf(side: Side): number {
    return this.networks[side]?.engine.time.now ?? 0;
  }
}

/** Protobuf fields with this number or higher are Peerster extensions. */
const FIRST_EXTENSION_FIELD = 16;

/** Reports whether two trace entries are identical. Datagrams are compared byte by byte. */
export function isSameEntry(a: TraceEntry, b: TraceEntry): boolean {
  return entriesMatch(a, b, bytesEqual);
}

/**
 * Reports whether two trace entries are equivalent in the course protocol. Runs with different strategies use this
 * comparison because their capabilities and other extension fields always differ.
 */
export function isEquivalentEntry(a: TraceEntry, b: TraceEntry): boolean {
  return entriesMatch(
    a,
    b,
    (one, other) => bytesEqual(one, other) || canonicalizeDatagram(one) === canonicalizeDatagram(other),
  );
}

function entriesMatch(a: TraceEntry, b: TraceEntry, payloadsMatch: typeof bytesEqual): boolean {
  if (a.at !== b.at) return false;
  if (a.kind === 'event' || b.kind === 'event') return a.kind === 'event' && b.kind === 'event' && a.text === b.text;
  return a.kind === b.kind && a.peer === b.peer && payloadsMatch(a.bytes, b.bytes);
}

/**
 * Returns a canonical string for the fields of a datagram that are not extensions. Nested fields are sorted because
 * programs may encode fields and version vector entries in any order. The relay address of a simple message is omitted
 * because it differs between the programs being compared.
 */
export function canonicalizeDatagram(bytes: Uint8Array): string {
  return explain(bytes, 'course').fields.map(describeField).join();
}

function describeField({ number, value }: ExplainedField): string {
  if (!('message' in value)) return `${number} ${JSON.stringify(value)}`;
  const standard = value.fields.filter(
    (field) => field.number < FIRST_EXTENSION_FIELD && field.name !== 'relay_peer_addr',
  );
  return `${number} {${standard.map(describeField).sort().join()}}`;
}

/**
 * A datagram that a node sent or received, or an event at the node. `at` is the network time in milliseconds, and
 * `order` is the entry's sequence number across all nodes of the run.
 */
export type TraceEntry = { readonly at: number; readonly order: number } & (
  | { readonly kind: 'sent' | 'got'; readonly peer: string; readonly bytes: Uint8Array }
  /** An event at the node. `text` describes it with a verb phrase that is printed after the node's name. */
  | { readonly kind: 'event'; readonly text: string }
);

/** Describes a trace entry as a verb phrase to be printed after the node's name. */
export function describeEntry(entry: TraceEntry): string {
  if (entry.kind === 'event') return entry.text;
  return entry.kind === 'sent' ? describeSend(entry.bytes, entry.peer) : describeArrival(entry.bytes, entry.peer);
}

type AddEntry = (node: string, entry: TraceEntry) => void;

/** Returns an observer that traces the datagrams of each node and the events that are not visible in the traffic. */
function createTraceObserver(nodes: ObservedNodeInfo, add: AddEntry): RunObserver {
  let order = 0;
  const addEvent = (at: number, node: number, text: string): void =>
    add(nodes.nameOf(node), { at, order: order++, kind: 'event', text });
  return {
    wants: isShiVizEventKind,
    sent: (at, from, to, bytes) =>
      add(nodes.nameOf(from), { at, order: order++, kind: 'sent', peer: nodes.nameOf(to), bytes }),
    arrived: (at, from, to, bytes) =>
      add(nodes.nameOf(to), { at, order: order++, kind: 'got', peer: nodes.nameOf(from), bytes }),
    onEvent: (at, node, event) => addEvent(at, node, describeEvent(event)),
    onNodeChange: (at, node, change) => addEvent(at, node, describeChange(change)),
  };
}

/** Identifies one of the two compared runs: 0 is run A, and 1 is run B. */
export type Side = 0 | 1;

/** Number of trace entries to report before the point at which a node diverges. */
const MAX_ENTRIES_BEFORE = 6;
/** Number of entries to report from each trace, starting at the point of divergence. */
const MAX_ENTRIES_AFTER = 6;

/** The point at which a node's traces diverge. */
export interface NodeDifference {
  readonly node: string;
  /** Network time of the first entry that occurs in only one trace, in milliseconds. */
  readonly at: number;
  /**
   * The most recent entries that both traces have in common, oldest first. This includes entries at time `at` that
   * appear in both traces, even in a different order.
   */
  readonly before: readonly TraceEntry[];
  /** The following entries of each trace, starting with the first entry that differs. */
  readonly after: readonly [readonly TraceEntry[], readonly TraceEntry[]];
  /** Whether both traces have the same entries at time `at` and differ only in their order. */
  readonly differsOnlyInOrder: boolean;
}

/** The comparison state of one node. */
interface ComparedNode {
  readonly node: string;
  readonly before: TraceEntry[];
  /** The entries of each trace that have not been matched in the other trace. */
  readonly after: [TraceEntry[], TraceEntry[]];
  isDifferent: boolean;
}

/**
 * Incrementally compares the traces of two runs in progress. Each node is compared separately, because the order in
 * which different nodes act within a millisecond does not affect any of them.
 */
export class TraceComparison {
  private readonly nodes = new Map<string, ComparedNode>();
  /** End time of each run in milliseconds, or Infinity while the run is in progress. */
  private readonly ends: [number, number] = [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY];

  constructor(private readonly areEqual: (a: TraceEntry, b: TraceEntry) => boolean) {}

  /** Appends an entry to a node's trace. Entries after the end of the other run do not count as differences. */
  add(side: Side, node: string, entry: TraceEntry): void {
    let compared = this.nodes.get(node);
    if (compared === undefined)
      this.nodes.set(node, (compared = { node, before: [], after: [[], []], isDifferent: false }));
    const own = compared.after[side];
    if (compared.isDifferent ? shouldRetain(entry, own.length, own) : entry.at <= this.ends[side === 0 ? 1 : 0])
      own.push(entry);
  }

  /** Compares all entries earlier than `time`. Both runs must have advanced to at least that time. */
  settle(time: number): void {
    const isDue = (entry: TraceEntry | undefined): boolean => entry !== undefined && entry.at < time;
    for (const compared of this.nodes.values()) {
      const { before, after } = compared;
      while (!compared.isDifferent && after.some(([next]) => isDue(next))) {
        const [[a], [b]] = after;
        if (a === undefined || b === undefined || !this.areEqual(a, b)) {
          compared.isDifferent = true;
          for (const entries of after) entries.splice(0, Number.POSITIVE_INFINITY, ...entries.filter(shouldRetain));
          continue;
        }
        before.push(a);
        if (before.length > MAX_ENTRIES_BEFORE) before.shift();
        for (const entries of after) entries.shift();
      }
    }
  }

  /** Marks a run as finished. Its traces are complete up to and including time `at`. */
  end(side: Side, at: number): void {
    this.ends[side] = at;
    const other = side === 0 ? 1 : 0;
    for (const { after, isDifferent } of this.nodes.values())
      if (!isDifferent) after[other] = after[other].filter((entry) => entry.at <= at);
    if (this.ends[other] !== Number.POSITIVE_INFINITY) this.settle(Number.POSITIVE_INFINITY);
  }

  /** The first difference at each node that has diverged, in chronological order. */
  get differences(): readonly NodeDifference[] {
    return [...this.nodes.values()]
      .filter(({ isDifferent }) => isDifferent)
      .map((compared) => this.differenceOf(compared))
      .map((difference) => ({ first: firstOf(difference.after), difference }))
      .toSorted(({ first: a }, { first: b }) => a.at - b.at || a.order - b.order)
      .map(({ difference }) => difference);
  }

  /** Number of nodes that have a trace in either run. */
  get size(): number {
    return this.nodes.size;
  }

  /**
   * Describes where the two traces of a node diverge. Entries that appear in both traces during that millisecond are
   * not reported as differences, because an extra datagram in one run merely shifts their position.
   */
  private differenceOf({ node, before, after }: ComparedNode): NodeDifference {
    const { at } = firstOf(after);
    const common: TraceEntry[] = [];
    const onlyB = [...after[1]];
    const onlyA = after[0].filter((entry) => {
      const index = entry.at === at ? onlyB.findIndex((other) => this.areEqual(entry, other)) : -1;
      if (index >= 0) common.push(...onlyB.splice(index, 1));
      return index < 0;
    });
    const differsOnlyInOrder = onlyA[0]?.at !== at && onlyB[0]?.at !== at;
    const [shared, [a, b]] = differsOnlyInOrder
      ? [before, after]
      : [
          [...before, ...common],
          [onlyA, onlyB],
        ];
    return {
      node,
      at,
      before: shared.slice(-MAX_ENTRIES_BEFORE),
      after: [a.slice(0, MAX_ENTRIES_AFTER), b.slice(0, MAX_ENTRIES_AFTER)],
      differsOnlyInOrder,
    };
  }
}

/**
 * Reports whether to keep a trace entry that follows a divergence. All entries in the first millisecond are kept, plus
 * a few later ones.
 */
function shouldRetain({ at }: TraceEntry, index: number, entries: readonly TraceEntry[]): boolean {
  const first = entries[0]?.at ?? at;
  const later = entries.findIndex((each) => each.at > first);
  return at === first || index < MAX_ENTRIES_AFTER + (later < 0 ? entries.length : later);
}

/** Returns the earlier of the first unmatched entries of the two traces. */
function firstOf([[a], [b]]: NodeDifference['after']): TraceEntry {
  const [first, second] = [a ?? b, b ?? a] as [TraceEntry, TraceEntry];
  return second.at < first.at || (second.at === first.at && second.order < first.order) ? second : first;
}
