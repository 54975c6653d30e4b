import { lowerBound } from '../../../core/collections.js';
import type { Fault, LinkSelection, NodeSelection } from '../../../gen/web/peerster/v1alpha/network_pb.js';
import { matchesPatterns } from '../../../testbed/scenario/node-patterns.js';

/** What happens to nodes, with the states before and after. A crashed node may have been paused, a removed one in any state. */
const TRANSITIONS = {
  added: { before: 'removed', after: 'up' },
  restarted: { before: 'down', after: 'up' },
  'restarted-without-state': { before: 'down', after: 'up' },
  paused: { before: 'up', after: 'paused' },
  resumed: { before: 'paused', after: 'up' },
  crashed: { before: 'up', after: 'down' },
  removed: { before: 'up', after: 'removed' },
} as const satisfies Record<string, { readonly before: NodeState; readonly after: NodeState }>;

export type NodeChange = keyof typeof TRANSITIONS;

/** A change of a network. Times are ms of its time, nodes numbers. */
export type Change =
  | { readonly kind: 'node'; readonly at: number; readonly node: number; readonly change: NodeChange }
  | { readonly kind: 'link'; readonly at: number; readonly a: number; readonly b: number; readonly isUp: boolean }
  | { readonly kind: 'fault'; readonly at: number; readonly id: string; readonly isInForce: boolean };

/** Changes that are kept: the newest so many. */
const MOST_CHANGES = 20_000;

/** The state of nodes, links and faults at one time. */
export interface Shape {
  /** By number. */
  readonly states: readonly NodeState[];
  /** Keys of links. */
  readonly links: ReadonlySet<string>;
  /** Ids. */
  readonly faults: ReadonlySet<string>;
}

/** The last known shape before changes that were missed. */
interface Gap extends Shape {
  readonly at: number;
}

/** A shape of the past: that before the changes from number `later` on. */
interface Past {
  readonly later: number;
  readonly gap: Gap | undefined;
  readonly revision: number;
  readonly shape: Shape;
}

/** The key of a link: its ends by number, the lower one first. */
export function linkKey(a: number, b: number): string {
  return a < b ? `${a} ${b}` : `${b} ${a}`;
}

export function linkEnds(key: string): readonly [number, number] {
  const [a, b] = key.split(' ').map(Number);
  return [a as number, b as number];
}

type NodeStep = Extract<Change, { readonly kind: 'node' }>;

/** How nodes, links and faults came and went: the present shape, and the changes that lead back from it. */
export class ChangeHistory implements Shape {
  states: NodeState[] = [];
  links = new Set<string>();
  faults = new Set<string>();
  /** Oldest first. */
  readonly changes: Change[] = [];
  /** Grows with each change of the present shape. */
  revision = 0;
  /** Grows when a node or a link may have come or gone. */
  graphRevision = 0;
  /** When the server described the present: it knew of earlier changes. */
  private describedAt = Number.NEGATIVE_INFINITY;
  /** The last known shape before each gap, oldest first. */
  private readonly gaps: Gap[] = [];
  /** The state of a node before each of its changes. */
  private readonly statesBefore = new WeakMap<Change, NodeState>();
  /** The state of each node after its last change. */
  private lastStates: NodeState[] = [];
  private past: Past | undefined;

  /** Takes the shape at a time as the server describes it. Changes that led to it may still come. */
  setPresent(at: number, shape: Shape): void {
    Object.assign(this, copy(shape));
    this.describedAt = at;
    this.revision++;
    this.graphRevision++;
  }

  /** Changes after this time were missed. */
  addGap(at: number): void {
    this.gaps.push({ at, ...copy(this) });
    this.lastStates = [];
  }

  add(change: Change): void {
    this.revision++;
    this.changes.splice(this.changes.findLastIndex(({ at }) => at <= change.at) + 1, 0, change);
    if (this.changes.length > MOST_CHANGES) this.dropOldest();
    if (isOfGraph(change)) this.graphRevision++;
    const isKnown = change.at < this.describedAt;
    if (change.kind === 'node') this.addNodeStep(change, isKnown);
    else if (!isKnown) setMember(this, change, true);
  }

  /** The shape at a time, as far back as the changes go. It is the same object for all times without a change between them. */
  at(time: number): Shape {
    const { revision, past } = this;
    const later = lowerBound(0, this.changes.length, (index) => (this.changes[index] as Change).at <= time);
    const gap = this.gaps.find(({ at }) => at >= time);
    if (past?.later !== later || past.gap !== gap || past.revision !== revision)
      this.past = { later, gap, revision, shape: this.undo(later, gap) };
    return (this.past as Past).shape;
  }

  /** The shape before all changes from number `later` on, which follows from that at the gap, or from the present one. */
  private undo(later: number, gap: Gap | undefined): Shape {
    const shape = copy(gap ?? this);
    const last = gap === undefined ? this.changes.length - 1 : this.changes.findLastIndex(({ at }) => at <= gap.at);
    for (let index = last; index >= later; index--) {
      const change = this.changes[index] as Change;
      if (change.kind === 'node') shape.states[change.node] = this.statesBefore.get(change) as NodeState;
      else setMember(shape, change, false);
    }
    return shape;
  }

  private addNodeStep(step: NodeStep, isKnown: boolean): void {
    const { node, change } = step;
    while (this.states.length <= node) this.states.push('removed');
    this.statesBefore.set(
      step,
      stateBefore(change, this.lastStates[node] ?? (isKnown ? undefined : this.states[node])),
    );
    this.lastStates[node] = TRANSITIONS[change].after;
    if (!isKnown) this.states[node] = TRANSITIONS[change].after;
  }

  private dropOldest(): void {
    this.changes.splice(0, MOST_CHANGES / 10);
    const oldest = this.changes[0]?.at ?? 0;
    while ((this.gaps[0]?.at ?? Number.POSITIVE_INFINITY) < oldest) this.gaps.shift();
  }
}

/** Whether a node or a link comes or goes. */
function isOfGraph(change: Change): boolean {
  return (
    change.kind === 'link' || (change.kind === 'node' && (change.change === 'added' || change.change === 'removed'))
  );
}

/** `last`: the last state that is known of the node. Where none is, a crashed or removed node is taken for one that was up. */
function stateBefore(change: NodeChange, last: NodeState | undefined): NodeState {
  const isPossible = (change === 'crashed' && last === 'paused') || (change === 'removed' && last !== 'removed');
  return isPossible && last !== undefined ? last : TRANSITIONS[change].before;
}

interface MutableShape {
  readonly states: NodeState[];
  readonly links: Set<string>;
  readonly faults: Set<string>;
}

function copy({ states, links, faults }: Shape): MutableShape {
  return { states: [...states], links: new Set(links), faults: new Set(faults) };
}

/** Does a change of a link or a fault to a shape, or undoes it. */
function setMember({ links, faults }: MutableShape, change: Exclude<Change, NodeStep>, isDone: boolean): void {
  const [members, key, isIn] =
    change.kind === 'link' ? [links, linkKey(change.a, change.b), change.isUp] : [faults, change.id, change.isInForce];
  if (isIn === isDone) members.add(key);
  else members.delete(key);
}

/** The state of a node: `removed` is one that was removed. */
export type NodeState = 'up' | 'paused' | 'down' | 'removed';

/** The nodes of a network, by name and by number. A number stays that of its node. */
export class NodeTable {
  readonly names: string[] = [];
  private readonly numbers = new Map<string, number>();

  get size(): number {
    return this.names.length;
  }

  /** Undefined for an unknown name. */
  find(name: string): number | undefined {
    return this.numbers.get(name);
  }

  /** The number of a name, which is new if need be. */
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
}

/** The nodes that one is linked with, by number. */
export function neighborsOf({ links }: Pick<Shape, 'links'>, node: number): readonly number[] {
  const neighbors: number[] = [];
  for (const link of links) {
    const [a, b] = linkEnds(link);
    if (a === node) neighbors.push(b);
    else if (b === node) neighbors.push(a);
  }
  return neighbors.toSorted((a, b) => a - b);
}

/** By node, those that it is linked with; none for a node without links. */
export function neighborLists({ links }: Pick<Shape, 'links'>): ReadonlyMap<number, readonly number[]> {
  const neighbors = new Map<number, number[]>();
  const add = (node: number, other: number): void => {
    const known = neighbors.get(node);
    if (known === undefined) neighbors.set(node, [other]);
    else known.push(other);
  };
  for (const link of links) {
    const [a, b] = linkEnds(link);
    add(a, b);
    add(b, a);
  }
  return neighbors;
}

interface KnownFaults {
  readonly nodes: NodeTable;
  readonly faultsById: ReadonlyMap<string, Fault>;
}

/** The keys of the links of a shape that its faults affect, in one direction at least. */
export function faultyLinks({ nodes, faultsById }: KnownFaults, { links, faults }: Shape): Set<string> {
  const inForce = [...faults].flatMap((id) => faultsById.get(id) ?? []);
  if (inForce.length === 0) return new Set();
  const isFaulty = (key: string): boolean => {
    const [a, b] = nodes.namesOf(linkEnds(key)) as [string, string];
    return inForce.some((fault) => affects(fault, a, b) || affects(fault, b, a));
  };
  return new Set([...links].filter(isFaulty));
}

/** Whether a fault affects datagrams from one node to another. */
function affects({ selection }: Fault, from: string, to: string): boolean {
  if (selection === undefined) return true;
  if (selection.groups.length > 0) return areApart(selection.groups, from, to);
  return leads(selection, from, to) || (!selection.oneWay && leads(selection, to, from));
}

function leads(selection: LinkSelection, from: string, to: string): boolean {
  return isSelected(selection.senders, from) && isSelected(selection.receivers, to);
}

function areApart(groups: readonly NodeSelection[], from: string, to: string): boolean {
  const [a, b] = [from, to].map((name) => groups.findIndex((group) => isSelected(group, name))) as [number, number];
  return a >= 0 && b >= 0 && a !== b; // a node in no group is left alone
}

/** A selection that is not there selects all. */
function isSelected(selection: NodeSelection | undefined, name: string): boolean {
  return selection === undefined || selection.all || matchesPatterns(selection.names, name);
}
