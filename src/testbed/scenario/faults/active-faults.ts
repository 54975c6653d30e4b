// Tracks the active link faults of a network and applies them to datagrams.
//
// Faults on the same link compose: delays add up, losses are independent, and queues are connected in series. The
// result does not depend on the order in which the faults were added. Each fault draws its own random number for each
// datagram, so adding or removing one fault does not change the random choices of the others (see
// docs/design/simulation.md).

import { invalidRequest, PeersterError } from '../../../core/protocol/errors.js';
import type { Random } from '../../../core/protocol/random.js';
import { ellipsize, quoteInput } from '../../../text/format.js';
import { checkInputLimit, INPUT_LIMITS } from '../../../text/input-limits.js';
import { DatagramIdentity, LinkRandom } from '../links/link-random.js';
import { type DatagramCorruptor, DROP, PASS } from '../links/link-rule.js';
import { stableName } from '../stable-names.js';
import { checkFault, FAULT_NAMES, type FaultEffect, type FaultKind, faultDefinition, type LinkFault } from './fault.js';
import { checkSelector, createMatcher, type LinkMatcher, resolveSelectorPercentages } from './link-selector.js';

/** A fault that has been injected and not yet healed. */
export interface ActiveFault extends LinkFault {
  readonly id: string;
  readonly sequence: string;
  /** Whether the fault is part of the network's initial link configuration. `healAll` does not heal such faults. */
  readonly isBase: boolean;
}

/** Callback that is invoked when a fault starts or ends. */
type FaultListener = (fault: ActiveFault, isActive: boolean) => void;

interface CompiledFault {
  readonly active: ActiveFault;
  readonly rank: number;
  /** Matcher for the affected links. Undefined if the fault applies to all links. */
  readonly matcher: LinkMatcher | undefined;
  readonly effect: FaultEffect;
}

/**
 * The set of active faults in a network. This class implements `LinkBehavior` for the engines.
 *
 * An engine calls `addNode` for every node that joins. For each datagram, it calls `extraCopies` once and then
 * `transitTime` for the original and for each extra copy. If a copy is not dropped, the engine calls `changeOf`
 * immediately afterward. An engine that passes packets as objects must encode a corrupted packet, apply the change, and
 * decode the result. These calls do not allocate per datagram.
 */
export class ActiveFaults {
  /** The active faults by ID, in the order in which they were added. */
  private readonly faults = new Map<string, CompiledFault>();
  /** The faults that have each kind of effect, sorted by rank, and within a rank by age. */
  private readonly rules: CompiledFault[] = [];
  private readonly duplicators: CompiledFault[] = [];
  private readonly corrupters: CompiledFault[] = [];
  private readonly sequences = new SequenceNames();
  private readonly ended = new Set<string>();
  private readonly reserved = new Set<string>();
  private readonly names: string[] = [];
  private readonly listeners = new Set<FaultListener>();
  /** Number of IDs generated so far for each fault kind. */
  private readonly counts = new Map<string, number>();
  private readonly datagram = new DatagramIdentity();

  /** @param base The initial link faults, which are added first with the same validation as in `add`. */
  constructor(
    private readonly random: Random,
    names: Iterable<string> = [],
    base: readonly LinkFault[] = [],
  ) {
    for (const name of names) this.addNode(name);
    for (const fault of base) this.add(fault, true);
  }

  /** Calls `listener` whenever a fault starts or ends. Returns a function that unsubscribes the listener. */
  onChange(listener: FaultListener): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  /**
   * Registers a node. Nodes are numbered in registration order. Active faults whose patterns match the name apply to
   * the new node immediately.
   */
  addNode(name: string): void {
    const node = this.names.push(name) - 1;
    this.datagram.addNode(name);
    for (const { matcher } of this.faults.values()) matcher?.addNode(node, name);
  }

  /**
   * Activates a fault and returns its ID.
   *
   * @param eligible Names of the nodes that a percentage can select.
   * @throws INVALID_SETTING if a parameter is out of range.
   * @throws UNKNOWN_NODE if the selector names an unknown node.
   * @throws INVALID_REQUEST if the selector is invalid or there are too many faults.
   * @throws NAME_IN_USE if a fault with the same ID is already active.
   */
  add(linkFault: LinkFault, isBase = false, eligible: readonly string[] = this.names): string {
    const { fault } = linkFault;
    checkInputLimit('activeFaults', this.faults.size + 1, 'this fault');
    if (linkFault.id !== undefined && this.isActive(linkFault.id))
      throw new PeersterError(
        'NAME_IN_USE',
        `fault ${quoteInput(linkFault.id)} is already active; heal it first or use a different ID`,
      );
    if ((this.faults.size + 1) * this.names.length > INPUT_LIMITS.faultMarks.max)
      throw invalidRequest(
        `too many faults (${this.faults.size + 1}) for ${this.names.length} nodes; heal some faults, or select several links in one fault`,
      );
    const sequence = linkFault.sequence ?? userChosenId(linkFault) ?? this.generateSequence(linkFault);
    const on = resolveSelectorPercentages(linkFault.on, eligible, this.random.fork(`nodes of ${sequence}`));
    checkSelector(on, this.names);
    checkFault(linkFault);
    // Generate the ID after validation so that a rejected fault does not consume an ID.
    const id = linkFault.id ?? this.generateId(fault.kind);
    const matcher = createMatcher(on);
    const random = new LinkRandom(this.random.fork(`fault ${sequence}`), this.datagram);
    const isNamed = (node: number): boolean => matcher?.includesNode(node) ?? true;
    const effect = faultDefinition(fault).effect(fault, random, {
      isSender: on.links === 'into' ? () => false : isNamed,
      isReceiver: on.links === 'outOf' ? () => false : isNamed,
    });
    for (let node = 0; matcher !== undefined && node < this.names.length; node++)
      matcher.addNode(node, this.names[node] as string);
    const active = { id, sequence, on, fault, isBase };
    const entry = { active, rank: FAULT_NAMES.indexOf(fault.kind), matcher, effect };
    this.faults.set(id, entry);
    this.sequences.acquire(sequence);
    for (const list of this.listsOf(entry))
      list.splice(list.findLastIndex(({ rank }) => rank <= entry.rank) + 1, 0, entry);
    this.notify(active, true);
    return id;
  }

  /** Heals the fault with the given ID. Throws UNKNOWN_FAULT if that fault is not active. */
  remove(id: string): void {
    this.checkActive(id);
    this.end([this.faults.get(id) as CompiledFault]);
  }

  /** Throws UNKNOWN_FAULT unless a fault with the given ID is active. */
  checkActive(id: string): void {
    if (!this.isActive(id))
      throw new PeersterError('UNKNOWN_FAULT', `unknown fault ${quoteInput(id)}; ${this.describeActive()}`);
  }

  /** Returns the active fault with the given ID. */
  find(id: string): ActiveFault | undefined {
    return this.faults.get(id)?.active;
  }

  isActive(id: string): boolean {
    return this.faults.has(id);
  }

  /** Reports whether a fault with this ID has been healed before. */
  hasEnded(id: string): boolean {
    return this.ended.has(id);
  }

  /** Reserves the IDs of scheduled faults, so that no other fault is automatically assigned one of them. */
  reserve(ids: readonly string[]): void {
    for (const id of ids) this.reserved.add(id);
  }

  /** Returns a copy of a scheduled fault with a reserved ID. An ID is generated if the fault has none. */
  withReservedId(fault: LinkFault): LinkFault {
    const id = fault.id ?? this.generateId(fault.fault.kind);
    this.reserved.add(id);
    return { ...fault, id };
  }

  /** IDs of healed and scheduled faults, which must not be generated again. */
  get takenIds(): readonly string[] {
    return [...this.ended, ...this.reserved];
  }

  /** Heals all faults except the initial link faults and returns the IDs of the healed faults. */
  healAll(): readonly string[] {
    const ended = [...this.faults.values()].filter(({ active }) => !active.isBase);
    this.end(ended);
    return ended.map(({ active }) => active.id);
  }

  /** Returns the active faults in the order in which they were added. */
  list(): readonly ActiveFault[] {
    return Array.from(this.faults.values(), ({ active }) => active);
  }

  /** Returns the active faults that apply to the directed link between two nodes. */
  affecting(from: number, to: number): readonly ActiveFault[] {
    return [...this.faults.values()].filter((entry) => affects(entry, from, to)).map(({ active }) => active);
  }

  /** Starts processing a new datagram and returns the number of duplicates to send in addition to the original. */
  extraCopies(from: number, to: number, now: number): number {
    this.datagram.begin(from, to);
    let copies = 0;
    for (const entry of this.duplicators)
      if (affects(entry, from, to)) copies += entry.effect.copies?.(from, to, now) ?? 0;
    return copies;
  }

  /**
   * Returns the transit time of the next copy of the current datagram, in milliseconds, or `DROP` if the copy is lost.
   */
  transitTime(from: number, to: number, bytes: number, now: number): number {
    const { rules } = this;
    this.datagram.copy++;
    let delay = PASS;
    for (let at = 0; at < rules.length; at++) {
      const entry = rules[at] as CompiledFault;
      if (entry.matcher !== undefined && !entry.matcher.matches(from, to)) continue;
      delay += entry.effect.rule?.(from, to, bytes, now + delay) ?? PASS;
      if (delay === DROP) break;
    }
    return delay;
  }

  /** Returns the function that corrupts the current copy, or undefined if the copy arrives intact. */
  changeOf(from: number, to: number): DatagramCorruptor | undefined {
    let changed: DatagramCorruptor | undefined;
    for (const entry of this.corrupters) {
      const change = affects(entry, from, to) ? entry.effect.changeOf?.() : undefined;
      const before = changed;
      if (change !== undefined) changed = before === undefined ? change : (bytes) => change(before(bytes));
    }
    return changed;
  }

  private listsOf({ effect }: CompiledFault): readonly CompiledFault[][] {
    return [
      ...(effect.rule === undefined ? [] : [this.rules]),
      ...(effect.copies === undefined ? [] : [this.duplicators]),
      ...(effect.changeOf === undefined ? [] : [this.corrupters]),
    ];
  }

  /** Removes all of the faults before it notifies the listeners of any. */
  private end(ended: readonly CompiledFault[]): void {
    for (const entry of ended) {
      this.faults.delete(entry.active.id);
      this.sequences.release(entry.active.sequence);
      for (const list of this.listsOf(entry)) list.splice(list.indexOf(entry), 1);
    }
    for (const { active } of ended) {
      this.ended.add(active.id);
      this.notify(active, false);
    }
  }

  private notify(fault: ActiveFault, isActive: boolean): void {
    for (const listener of this.listeners) listener(fault, isActive);
  }

  private generateId(kind: FaultKind): string {
    for (;;) {
      const count = (this.counts.get(kind) ?? 0) + 1;
      this.counts.set(kind, count);
      const id = `${kind}-${count}`;
      if (!this.isActive(id) && !this.ended.has(id) && !this.reserved.has(id)) return id;
    }
  }

  /**
   * Derives the name of a random sequence from the contents of a fault that has no ID. Identical faults that are active
   * at the same time get a numeric suffix.
   */
  private generateSequence({ on, fault }: LinkFault): string {
    return this.sequences.firstUnused(`${fault.kind}-${stableName({ on, fault })}`);
  }

  private describeActive(): string {
    const ids = this.list().map(({ id }) => id);
    return ids.length === 0 ? 'no faults are active' : `active faults: ${ellipsize(ids.join(', '), 500)}`;
  }
}

/** The names of the random sequences that active faults use. */
class SequenceNames {
  /** Number of users of each name. A caller can give several faults the same sequence. */
  private readonly users = new Map<string, number>();
  /** For each name, the suffix below which all suffixes are in use, so that identical faults need not try them again. */
  private readonly searchStarts = new Map<string, number>();

  /** Returns the first of `NAME`, `NAME-2`, `NAME-3` and so on that is not in use. */
  firstUnused(name: string): string {
    if (!this.users.has(name)) return name;
    let suffix = this.searchStarts.get(name) ?? 2;
    while (this.users.has(`${name}-${suffix}`)) suffix++;
    this.searchStarts.set(name, suffix);
    return `${name}-${suffix}`;
  }

  acquire(sequence: string): void {
    this.users.set(sequence, (this.users.get(sequence) ?? 0) + 1);
  }

  release(sequence: string): void {
    const remaining = (this.users.get(sequence) as number) - 1;
    if (remaining > 0) this.users.set(sequence, remaining);
    else this.users.delete(sequence);
    const [, name = '', suffix] = /^(.*)-(\d+)$/.exec(sequence) ?? [];
    const start = this.searchStarts.get(name);
    if (start !== undefined) this.searchStarts.set(name, Math.max(2, Math.min(start, Number(suffix))));
  }
}

/**
 * Returns the ID of a fault if the user chose it. IDs that look automatically generated, such as `loss-1`, are ignored.
 * A replay specifies such IDs explicitly, and they must not change the random numbers that the fault used in the
 * original run.
 */
function userChosenId({ id, fault }: LinkFault): string | undefined {
  return id !== undefined && new RegExp(`^${fault.kind}-\\d{1,5}$`).test(id) ? undefined : id;
}

function affects({ matcher }: CompiledFault, from: number, to: number): boolean {
  return matcher === undefined || matcher.matches(from, to);
}
