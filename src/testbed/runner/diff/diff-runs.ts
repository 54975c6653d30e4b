// Plays two runs side by side until a node does something else in one of them, and shows that moment: entry by entry, node by node, whatever the order
// between nodes.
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
  isDescribed,
} from '../../recording/capture/shiviz-log.js';
import type { ScenarioRun } from '../../report/results.js';
import type { Scenario } from '../../scenario/scenario.js';
import { strategyOf } from '../../scenario/strategy.js';
import type { Network, RunProgress } from '../network.js';
import { openNetwork, withProgramPool } from '../open-network.js';

/** A run that is to be played and compared. */
export interface RunToCompare {
  readonly scenario: Scenario;
  readonly seed: number;
}

export interface RunsDiff {
  readonly runs: readonly [ComparedRun, ComparedRun];
  /** By node, in the order in which they came about. */
  readonly differences: readonly NodeDifference[];
  /** How many nodes there were in the two runs together. */
  readonly nodes: number;
  /** Whether the node that differs first had the same neighbors in both runs when they began. */
  readonly haveSameNeighbors: boolean;
}

/** A run with its digest. */
export interface ComparedRun extends ScenarioRun {
  readonly digest: string;
  /** ms of the network's time. */
  readonly endedAt: number;
}

interface DiffOptions {
  readonly signal: AbortSignal;
  readonly onProgress?: (progress: RunProgress) => void;
}

/** Plays two runs side by side in virtual time, and compares what each node does. Throws what openNetwork and Network.run throw. */
export async function diffRuns(plans: readonly [RunToCompare, RunToCompare], options: DiffOptions): Promise<RunsDiff> {
  const scenarios = plans.map(({ scenario }) => scenario);
  return withProgramPool(scenarios, (programPool) => new PairOfRuns(plans, options, programPool).play());
}

/**
 * Two runs whose virtual times pass side by side: of each run, the next slice is played when the other one is not behind. So neither is ever ahead by
 * more than a slice, and what one has done until the other has done it, too, fits into memory however long the runs are.
 */
class PairOfRuns {
  private readonly networks: [Network | undefined, Network | undefined] = [undefined, undefined];
  private readonly comparison: HistoryComparison;
  /** What each run is to do next. */
  private readonly slices: [(() => void) | undefined, (() => void) | undefined] = [undefined, undefined];
  private readonly isOver: [boolean, boolean] = [false, false];
  private readonly failure = new AbortController();

  constructor(
    private readonly plans: readonly [RunToCompare, RunToCompare],
    private readonly options: DiffOptions,
    private readonly programStarter?: ProgramPool,
  ) {
    const [a, b] = plans;
    const isSameNode = strategyOf(a.scenario) === strategyOf(b.scenario);
    this.comparison = new HistoryComparison(isSameNode ? isSameEntry : isSameForProtocol);
  }

  async play(): Promise<RunsDiff> {
    const played = await Promise.allSettled([this.playOne(0), this.playOne(1)]);
    if (this.failure.signal.aborted) throw this.failure.signal.reason;
    const runs = played.map((each) => (each as PromiseFulfilledResult<ComparedRun>).value) as [
      ComparedRun,
      ComparedRun,
    ];
    const { differences, size } = this.comparison;
    const [a, b] = ([0, 1] as const).map((side) => this.neighborsOf(side, differences[0]?.node));
    return { runs, differences, nodes: size, haveSameNeighbors: a === b };
  }

  /** The names of those that a node has at the beginning. */
  private neighborsOf(side: Side, name: string | undefined): string {
    const { initialLinks: links, engine } = this.networks[side] as Network;
    const node = engine.names.indexOf(name ?? '');
    if (node < 0 || node >= links.nodes) return '';
    const names = Array.from(
      { length: links.degree(node) },
      (_, at) => engine.names[links.neighbor(node, at)] as string,
    );
    return names.toSorted().join();
  }

  /** A run that fails ends the other one, too. */
  private async playOne(side: Side): Promise<ComparedRun> {
    try {
      return await this.run(side);
    } catch (error) {
      this.failure.abort(error);
      throw error;
    } finally {
      this.isOver[side] = true; // the other one waits for it no more
      this.playNext();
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
      observers: [(nodes) => historyObserver(nodes, (node, entry) => this.comparison.add(side, node, entry))],
      loop: { ...EVENT_LOOP, soon: (act) => this.playLater(side, act) },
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

  private playLater(side: Side, slice: () => void): void {
    this.slices[side] = slice;
    this.playNext();
  }

  private playNext(): void {
    const side = this.nextSide();
    const slice = side === undefined ? undefined : this.slices[side];
    if (side === undefined || slice === undefined) return;
    this.slices[side] = undefined;
    EVENT_LOOP.soon(() => {
      slice();
      this.comparison.settle(Math.min(this.timeOf(0), this.timeOf(1)));
    });
  }

  /** Undefined while a run is at something else than a slice: its set-up, or what it does between two waits. */
  private nextSide(): Side | undefined {
    const [a, b] = this.slices;
    if (a !== undefined && b !== undefined) return this.timeOf(0) <= this.timeOf(1) ? 0 : 1;
    if (a !== undefined) return this.isOver[1] ? 0 : undefined;
    return b !== undefined && this.isOver[0] ? 1 : undefined;
  }

  private timeOf(side: Side): number {
    return this.networks[side]?.engine.time.now ?? 0;
  }
}

/** Extensions have these numbers and those above. */
const FIRST_EXTENSION = 16;

/** Whether two entries say the same of a node: datagrams byte by byte. */
export function isSameEntry(a: NodeHistoryEntry, b: NodeHistoryEntry): boolean {
  return isAlike(a, b, bytesEqual);
}

/** The same for nodes of two dissemination strategies: what they announce and add beyond the protocol of the course makes no difference. */
export function isSameForProtocol(a: NodeHistoryEntry, b: NodeHistoryEntry): boolean {
  return isAlike(a, b, (one, other) => bytesEqual(one, other) || standardPartOf(one) === standardPartOf(other));
}

function isAlike(a: NodeHistoryEntry, b: NodeHistoryEntry, areAlike: typeof bytesEqual): boolean {
  if (a.at !== b.at) return false;
  if (a.kind === 'event' || b.kind === 'event') return a.kind === 'event' && b.kind === 'event' && a.text === b.text;
  return a.kind === b.kind && a.peer === b.peer && areAlike(a.bytes, b.bytes);
}

/**
 * What every node understands of a datagram, in one order: programs may write fields and vectors in any. In simple mode the address of the last sender
 * is left out, because the two programs know it by different ones.
 */
export function standardPartOf(bytes: Uint8Array): string {
  return explain(bytes, 'course').fields.map(describeField).join();
}

function describeField({ number, value }: ExplainedField): string {
  if (!('message' in value)) return `${number} ${JSON.stringify(value)}`;
  const standard = value.fields.filter((field) => field.number < FIRST_EXTENSION && field.name !== 'relay_peer_addr');
  return `${number} {${standard.map(describeField).sort().join()}}`;
}

/** What a node did, or what happened to it. `at`: ms of the network's time. `order`: its place among the entries of all nodes. */
export type NodeHistoryEntry = { readonly at: number; readonly order: number } & (
  | { readonly kind: 'sent' | 'got'; readonly peer: string; readonly bytes: Uint8Array }
  /** `text`: words that follow the node's name. */
  | { readonly kind: 'event'; readonly text: string }
);

/** An entry as words that follow the name of its node. */
export function describeEntry(entry: NodeHistoryEntry): string {
  if (entry.kind === 'event') return entry.text;
  return entry.kind === 'sent' ? describeSend(entry.bytes, entry.peer) : describeArrival(entry.bytes, entry.peer);
}

type AddEntry = (node: string, entry: NodeHistoryEntry) => void;

/** Writes the histories of a network's nodes: the datagrams that they sent and got, and the events that no datagram shows. */
function historyObserver(nodes: ObservedNodeInfo, add: AddEntry): RunObserver {
  let order = 0;
  const addEvent = (at: number, node: number, text: string): void =>
    add(nodes.nameOf(node), { at, order: order++, kind: 'event', text });
  return {
    wants: isDescribed,
    sent: (at, from, to, bytes) =>
      add(nodes.nameOf(from), { at, order: order++, kind: 'sent', peer: nodes.nameOf(to), bytes }),
    arrived: (at, from, to, bytes) =>
      add(nodes.nameOf(to), { at, order: order++, kind: 'got', peer: nodes.nameOf(from), bytes }),
    onEvent: (at, node, event) => addEvent(at, node, describeEvent(event)),
    onNodeChange: (at, node, change) => addEvent(at, node, describeChange(change)),
  };
}

/** One of two runs: A or B. */
export type Side = 0 | 1;

/** Entries that are kept of a node from before its histories differ, and of each history from then on. */
const KEPT_BEFORE = 6;
const KEPT_AFTER = 6;

/** Where the two histories of a node begin to differ. */
export interface NodeDifference {
  readonly node: string;
  /** ms of the network's time: of the first entry that only one of them has. */
  readonly at: number;
  /** The last entries that both have, oldest first; also those of the ms `at`, in whatever order. */
  readonly before: readonly NodeHistoryEntry[];
  /** What comes then in each of them; the first entry is what differs. */
  readonly after: readonly [readonly NodeHistoryEntry[], readonly NodeHistoryEntry[]];
  /** Both have the same entries in that ms, in another order. */
  readonly isOrder: boolean;
}

/** The two histories of a node up to where they differ. */
interface ComparedNode {
  readonly node: string;
  readonly before: NodeHistoryEntry[];
  /** Of each history, what the other one does not have, or not yet. */
  readonly after: [NodeHistoryEntry[], NodeHistoryEntry[]];
  isDifferent: boolean;
}

/**
 * Compares the histories of nodes in two runs while they are played. The histories of one node are compared, not those of the whole network: in which
 * order different nodes act within a ms changes nothing for any of them.
 */
export class HistoryComparison {
  private readonly nodes = new Map<string, ComparedNode>();
  /** ms at which each run ended. */
  private readonly ends: [number, number] = [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY];

  constructor(private readonly areEqual: (a: NodeHistoryEntry, b: NodeHistoryEntry) => boolean) {}

  /** Adds the next entry of a node. What comes after the end of the other run is no difference. */
  add(side: Side, node: string, entry: NodeHistoryEntry): void {
    let compared = this.nodes.get(node);
    if (compared === undefined)
      this.nodes.set(node, (compared = { node, before: [], after: [[], []], isDifferent: false }));
    const own = compared.after[side];
    if (compared.isDifferent ? isKept(entry, own.length, own) : entry.at <= this.ends[side === 0 ? 1 : 0])
      own.push(entry);
  }

  /** Compares what both runs have done before that ms: it is complete. */
  settle(time: number): void {
    const isDue = (entry: NodeHistoryEntry | undefined): boolean => entry !== undefined && entry.at < time;
    for (const compared of this.nodes.values()) {
      const { before, after } = compared;
      while (!compared.isDifferent && after.some(([next]) => isDue(next))) {
        const [[a], [b]] = after;
        if (a === undefined || b === undefined || !this.areEqual(a, b)) {
          compared.isDifferent = true;
          for (const entries of after) entries.splice(0, Number.POSITIVE_INFINITY, ...entries.filter(isKept));
          continue;
        }
        before.push(a);
        if (before.length > KEPT_BEFORE) before.shift();
        for (const entries of after) entries.shift();
      }
    }
  }

  /** A run has ended: its times are complete up to `at`, that ms included. */
  end(side: Side, at: number): void {
    this.ends[side] = at;
    const other = side === 0 ? 1 : 0;
    for (const { after, isDifferent } of this.nodes.values())
      if (!isDifferent) after[other] = after[other].filter((entry) => entry.at <= at);
    if (this.ends[other] !== Number.POSITIVE_INFINITY) this.settle(Number.POSITIVE_INFINITY);
  }

  /** Those of all nodes, in the order in which they came about. */
  get differences(): readonly NodeDifference[] {
    return [...this.nodes.values()]
      .filter(({ isDifferent }) => isDifferent)
      .map((compared) => this.differenceOf(compared))
      .map((difference) => ({ first: firstOf(difference.after), difference }))
      .toSorted(({ first: a }, { first: b }) => a.at - b.at || a.order - b.order)
      .map(({ difference }) => difference);
  }

  /** How many nodes were compared. */
  get size(): number {
    return this.nodes.size;
  }

  /** What both runs have in the ms of the difference makes none: a datagram that one of them sends in between only moves it. */
  private differenceOf({ node, before, after }: ComparedNode): NodeDifference {
    const { at } = firstOf(after);
    const common: NodeHistoryEntry[] = [];
    const onlyB = [...after[1]];
    const onlyA = after[0].filter((entry) => {
      const place = entry.at === at ? onlyB.findIndex((other) => this.areEqual(entry, other)) : -1;
      if (place >= 0) common.push(...onlyB.splice(place, 1));
      return place < 0;
    });
    const isOrder = onlyA[0]?.at !== at && onlyB[0]?.at !== at;
    const [shared, [a, b]] = isOrder
      ? [before, after]
      : [
          [...before, ...common],
          [onlyA, onlyB],
        ];
    return {
      node,
      at,
      before: shared.slice(-KEPT_BEFORE),
      after: [a.slice(0, KEPT_AFTER), b.slice(0, KEPT_AFTER)],
      isOrder,
    };
  }
}

/** Of what follows a difference, all of its first ms are kept, and the first ones after that. */
function isKept({ at }: NodeHistoryEntry, place: number, entries: readonly NodeHistoryEntry[]): boolean {
  const first = entries[0]?.at ?? at;
  const later = entries.findIndex((each) => each.at > first);
  return at === first || place < KEPT_AFTER + (later < 0 ? entries.length : later);
}

/** The earlier one of the two entries that differ. */
function firstOf([[a], [b]]: NodeDifference['after']): NodeHistoryEntry {
  const [first, second] = [a ?? b, b ?? a] as [NodeHistoryEntry, NodeHistoryEntry];
  return second.at < first.at || (second.at === first.at && second.order < first.order) ? second : first;
}
