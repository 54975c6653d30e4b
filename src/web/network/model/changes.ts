// The topology of a network over time. `TopologyTrace` stores the current snapshot and a log of changes, and
// reconstructs an earlier snapshot by undoing changes.
//
// The server sends the current snapshot first and replays older events afterward. Changes older than the snapshot are
// therefore logged but not applied. If events were missed, the trace saves the last snapshot before the gap and
// reconstructs earlier times from there.

import { lowerBound } from '../../../core/collections.js';
import type { Fault, LinkSelection, NodeSelection } from '../../../gen/web/peerster/v1alpha/network_pb.js';
import { groupNumbers } from '../../../testbed/scenario/faults/link-selector.js';
import { matchesPatterns } from '../../../testbed/scenario/node-patterns.js';

/**
 * The node's state before and after each kind of change. The `before` state is only a default, because a paused node
 * can also crash and a node can be removed in any state.
 */
const TRANSITIONS = {
  added: { before: 'removed', after: 'up' },
  restarted: { before: 'down', after: 'up' },
  'restarted-without-state': { before: 'down', after: 'up' },
  paused: { before: 'up', after: 'paused' },
  resumed: { before: 'paused', after: 'up' },
  crashed: { before: 'up', after: 'down' },
  removed: { before: 'up', after: 'removed' },
} as const satisfies Record<string, { readonly before: NodeLifecycleState; readonly after: NodeLifecycleState }>;

export type NodeChange = keyof typeof TRANSITIONS;

/** A change to a node, link or fault. Nodes are indexes. */
export type TopologyChange = {
  /** Network time, in milliseconds. */
  readonly at: number;
  /** Position in the network's event log, which orders events that have the same time. */
  readonly offset?: number;
} & (
  | { readonly kind: 'node'; readonly node: number; readonly change: NodeChange }
  | { readonly kind: 'link'; readonly a: number; readonly b: number; readonly isUp: boolean }
  | { readonly kind: 'fault'; readonly fault: Fault; readonly isActive: boolean }
);

/** Maximum number of changes to retain. The oldest tenth is discarded when the limit is exceeded. */
const MAX_RETAINED_CHANGES = 20_000;

/** The nodes, links and faults of a network at one point in time. */
export interface TopologySnapshot {
  /** State of each node, by node index. */
  readonly states: readonly NodeLifecycleState[];
  /** Keys of the existing links, as returned by `linkKey`. */
  readonly links: ReadonlySet<string>;
  /** The active faults by ID, oldest first. */
  readonly faults: ReadonlyMap<string, Fault>;
}

/** The last known topology before a gap in the event stream. */
interface Gap extends TopologySnapshot {
  readonly at: number;
}

/** Cached snapshot of the state just before the change at index `nextIndex`. */
interface CachedSnapshot {
  readonly nextIndex: number;
  readonly gap: Gap | undefined;
  readonly revision: number;
  readonly snapshot: TopologySnapshot;
}

/** Returns a key that identifies the undirected link between two nodes. */
export function linkKey(a: number, b: number): string {
  return a < b ? `${a} ${b}` : `${b} ${a}`;
}

export function parseLinkKey(key: string): readonly [number, number] {
  const [a, b] = key.split(' ').map(Number);
  return [a as number, b as number];
}

type NodeStep = Extract<TopologyChange, { readonly kind: 'node' }>;

/** The current topology of a network, with the change log needed to reconstruct earlier snapshots. */
export class TopologyTrace implements TopologySnapshot {
  states: NodeLifecycleState[] = [];
  links = new Set<string>();
  faults = new Map<string, Fault>();
  /** The retained changes, oldest first. */
  readonly changes: TopologyChange[] = [];
  /** Network time before which changes were discarded, in milliseconds. */
  knownSince = 0;
  /** Incremented whenever the trace changes. */
  revision = 0;
  /** Incremented whenever a node or link may have been added or removed. */
  graphRevision = 0;
  /** Network time of the server's latest snapshot, which already includes all earlier changes. */
  private snapshotTime = Number.NEGATIVE_INFINITY;
  /** The last known snapshot before each gap in the event stream, oldest first. */
  private readonly gaps: Gap[] = [];
  /** Maps each node change to the state of the node before that change. */
  private readonly statesBefore = new WeakMap<TopologyChange, NodeLifecycleState>();
  /** The state of each node after its most recently added change. */
  private lastStates: NodeLifecycleState[] = [];
  private cached: CachedSnapshot | undefined;

  /** Replaces the current topology with a snapshot from the server. Older changes may still be added afterward. */
  setSnapshot(at: number, snapshot: TopologySnapshot): void {
    Object.assign(this, copy(snapshot));
    this.snapshotTime = at;
    this.revision++;
    this.graphRevision++;
  }

  /** Records that changes after the given time were missed. */
  addGap(at: number): void {
    this.gaps.push({ at, ...copy(this) });
    this.lastStates = [];
  }

  add(change: TopologyChange): void {
    this.revision++;
    this.changes.splice(this.changes.findLastIndex(({ at }) => at <= change.at) + 1, 0, change);
    if (this.changes.length > MAX_RETAINED_CHANGES) this.dropOldest();
    if (changesGraph(change)) this.graphRevision++;
    const isInSnapshot = change.at < this.snapshotTime;
    if (change.kind === 'node') this.addNodeStep(change, isInSnapshot);
    else if (!isInSnapshot) applyChange(this, change, true);
  }

  /**
   * Returns the topology at the given time, or the oldest retained topology if the time is too far in the past.
   * Consecutive calls return the same object if nothing changed between the two times. After the last change, that
   * object is the trace itself, which changes in place.
   */
  at(time: number): TopologySnapshot {
    const { revision, cached } = this;
    const nextIndex = lowerBound(0, this.changes.length, (index) => (this.changes[index] as TopologyChange).at <= time);
    const gap = this.gaps.find(({ at }) => at >= time);
    if (nextIndex === this.changes.length && gap === undefined) return this;
    if (cached?.nextIndex !== nextIndex || cached.gap !== gap || cached.revision !== revision)
      this.cached = { nextIndex, gap, revision, snapshot: this.undo(nextIndex, gap) };
    return (this.cached as CachedSnapshot).snapshot;
  }

  /**
   * Reconstructs an earlier topology by undoing all changes from `nextIndex` onward. Starts from the snapshot in `gap`
   * if one is given, and from the current topology otherwise.
   */
  private undo(nextIndex: number, gap: Gap | undefined): TopologySnapshot {
    const snapshot = copy(gap ?? this);
    const last = gap === undefined ? this.changes.length - 1 : this.changes.findLastIndex(({ at }) => at <= gap.at);
    for (let index = last; index >= nextIndex; index--) {
      const change = this.changes[index] as TopologyChange;
      if (change.kind === 'node') snapshot.states[change.node] = this.statesBefore.get(change) as NodeLifecycleState;
      else applyChange(snapshot, change, false);
    }
    // Undoing a heal appends the fault, so restore the order in which the faults started.
    const starts = new Map(
      this.changes
        .slice(0, nextIndex)
        .flatMap((each, index) => (each.kind === 'fault' ? [[each.fault.id, index]] : [])),
    );
    const byStart = [...snapshot.faults].sort(([a], [b]) => (starts.get(a) ?? -1) - (starts.get(b) ?? -1));
    return { ...snapshot, faults: new Map(byStart) };
  }

  private addNodeStep(step: NodeStep, isInSnapshot: boolean): void {
    const { at, node, change } = step;
    while (this.states.length <= node) this.states.push('removed');
    // A snapshot may or may not include a change that has the same time.
    const last = this.lastStates[node] ?? (at > this.snapshotTime ? this.states[node] : undefined);
    this.statesBefore.set(step, stateBefore(change, last));
    this.lastStates[node] = TRANSITIONS[change].after;
    if (!isInSnapshot) this.states[node] = TRANSITIONS[change].after;
  }

  private dropOldest(): void {
    this.changes.splice(0, MAX_RETAINED_CHANGES / 10);
    this.knownSince = this.changes[0]?.at ?? 0;
    while ((this.gaps[0]?.at ?? Number.POSITIVE_INFINITY) < this.knownSince) this.gaps.shift();
  }
}

/** Reports whether a change adds or removes a node or a link. */
function changesGraph(change: TopologyChange): boolean {
  return (
    change.kind === 'link' || (change.kind === 'node' && (change.change === 'added' || change.change === 'removed'))
  );
}

/**
 * Infers a node's state before a change from its last known state. If `last` is undefined, a crashed or removed node is
 * assumed to have been up.
 */
function stateBefore(change: NodeChange, last: NodeLifecycleState | undefined): NodeLifecycleState {
  const isPossible = (change === 'crashed' && last === 'paused') || (change === 'removed' && last !== 'removed');
  return isPossible && last !== undefined ? last : TRANSITIONS[change].before;
}

interface MutableSnapshot {
  readonly states: NodeLifecycleState[];
  readonly links: Set<string>;
  readonly faults: Map<string, Fault>;
}

function copy({ states, links, faults }: TopologySnapshot): MutableSnapshot {
  return { states: [...states], links: new Set(links), faults: new Map(faults) };
}

/** Applies a link or fault change to a snapshot, or undoes the change if `isForward` is false. */
function applyChange(
  { links, faults }: MutableSnapshot,
  change: Exclude<TopologyChange, NodeStep>,
  isForward: boolean,
): void {
  if (change.kind === 'link') links[change.isUp === isForward ? 'add' : 'delete'](linkKey(change.a, change.b));
  else {
    faults.delete(change.fault.id);
    if (change.isActive === isForward) faults.set(change.fault.id, change.fault);
  }
}

/** Lifecycle state of a node. `removed` also stands for a node that has not been added yet. */
export type NodeLifecycleState = 'up' | 'paused' | 'down' | 'removed';

const NAME_ORDER = new Intl.Collator('en', { numeric: true });

/** Maps between node names and indexes. An index is never reassigned. */
export class NodeTable {
  readonly names: string[] = [];
  private readonly numbers = new Map<string, number>();

  get size(): number {
    return this.names.length;
  }

  /** Returns the index of a node, or undefined if the name is unknown. */
  find(name: string): number | undefined {
    return this.numbers.get(name);
  }

  /** Returns the index of a node, assigning a new index if the name is unknown. */
  intern(name: string): number {
    const known = this.numbers.get(name);
    if (known !== undefined) return known;
    this.numbers.set(name, this.names.length);
    return this.names.push(name) - 1;
  }

  nameOf(node: number): string {
    return this.names[node] ?? '?';
  }

  namesOf(nodes: readonly number[]): string[] {
    return nodes.map((node) => this.nameOf(node));
  }

  compareNames(a: number, b: number): number {
    return NAME_ORDER.compare(this.nameOf(a), this.nameOf(b));
  }

  /** Sorts nodes by name. Unlike the order of their indexes, this order does not depend on when the page opened. */
  sortByName(nodes: readonly number[]): number[] {
    return nodes.toSorted((a, b) => this.compareNames(a, b));
  }
}

/** Returns the indexes of a node's neighbors in ascending order. */
export function neighborsOf({ links }: Pick<TopologySnapshot, 'links'>, node: number): readonly number[] {
  const neighbors: number[] = [];
  for (const link of links) {
    const [a, b] = parseLinkKey(link);
    if (a === node) neighbors.push(b);
    else if (b === node) neighbors.push(a);
  }
  return neighbors.toSorted((a, b) => a - b);
}

/** Maps each node to its neighbors. Nodes without links have no entry. */
export function neighborLists({ links }: Pick<TopologySnapshot, 'links'>): ReadonlyMap<number, readonly number[]> {
  const neighbors = new Map<number, number[]>();
  const add = (node: number, other: number): void => {
    const known = neighbors.get(node);
    if (known === undefined) neighbors.set(node, [other]);
    else known.push(other);
  };
  for (const link of links) {
    const [a, b] = parseLinkKey(link);
    add(a, b);
    add(b, a);
  }
  return neighbors;
}

/** Returns the keys of the links that one of the faults affects in at least one direction. */
export function faultyLinks(nodes: NodeTable, links: Iterable<string>, active: readonly Fault[]): Set<string> {
  if (active.length === 0) return new Set();
  const isFaulty = (key: string): boolean => {
    const [a, b] = nodes.namesOf(parseLinkKey(key)) as [string, string];
    return active.some((fault) => affects(fault, a, b) || affects(fault, b, a));
  };
  return new Set([...links].filter(isFaulty));
}

/** Reports whether a fault affects the packets that `from` sends to `to`. */
export function affects({ selection }: Fault, from: string, to: string): boolean {
  if (selection === undefined) return true;
  if (selection.groups.length > 0) return crossesGroups(selection, from, to);
  return matchesDirection(selection, from, to) || (!selection.oneWay && matchesDirection(selection, to, from));
}

function matchesDirection(selection: LinkSelection, from: string, to: string): boolean {
  return isSelected(selection.senders, from) && isSelected(selection.receivers, to);
}

/** Caches the function that maps a node name to its group number, for each selection with groups. */
const groupLookups = new WeakMap<LinkSelection, (name: string) => number>();

function crossesGroups(selection: LinkSelection, from: string, to: string): boolean {
  const groupOf =
    groupLookups.get(selection) ?? groupNumbers(selection.groups.map(({ all, names }) => (all ? ['*'] : names)));
  groupLookups.set(selection, groupOf);
  const [a, b] = [groupOf(from), groupOf(to)];
  return a > 0 && b > 0 && (selection.oneWay ? a < b : a !== b); // A node that belongs to no group is unaffected.
}

/** Reports whether a selection includes a node. An undefined selection includes all nodes. */
function isSelected(selection: NodeSelection | undefined, name: string): boolean {
  return selection === undefined || selection.all || matchesPatterns(selection.names, name);
}
