import { invalidRequest, PeersterError } from '../../../core/protocol/errors.js';
import type { Random } from '../../../core/protocol/random.js';
import { CurrentDatagram, LinkRandom } from '../links/link-random.js';
import { type ByteChange, DROP, PASS } from '../links/link-rule.js';
import { seedWord, stableName } from '../stable-names.js';
import { checkFault, definitionOf, FAULT_NAMES, type FaultEffect, type FaultKind, type LinkFault } from './fault.js';
import { checkSelector, createMatcher, drawLinks, type LinkMatcher } from './link-selector.js';

/** Faults × nodes: each fault has a mark for every node, and is asked for every datagram. */
const MOST_MARKS = 20_000_000;

/** A fault in force. */
export interface ActiveFault extends LinkFault {
  readonly id: string;
  readonly sequence: string;
  /** Part of how the network is; `healAll` leaves it. */
  readonly isBase: boolean;
}

/** Called with a fault that begins or ends. */
type FaultListener = (id: string, isInForce: boolean) => void;

interface CompiledFault {
  readonly active: ActiveFault;
  readonly rank: number;
  /** Undefined: all links. */
  readonly matcher: LinkMatcher | undefined;
  readonly effect: FaultEffect;
}

/**
 * The faults in force in a network, and what its links do to datagrams because of them: an engine's `LinkBehavior`. The engine reports
 * every node that joins. For each datagram it asks `extraCopies`; then `transitTime` for it and for each of these, and at once `changeOf`
 * if it arrives. An engine that hands packets over as objects encodes one that is changed, and decodes the result like a datagram. Nothing is allocated per datagram.
 *
 * Faults on the same link add up: delays are added, losses are independent, queues stand behind one another. Which was added first does
 * not matter. Each has a random number of its own for each datagram (docs/decisions/randomness.md).
 */
export class ActiveFaults {
  private faults: readonly CompiledFault[] = [];
  private rules: readonly CompiledFault[] = [];
  private copiers: readonly CompiledFault[] = [];
  private changers: readonly CompiledFault[] = [];
  private readonly ended = new Set<string>();
  private readonly reserved = new Set<string>();
  private readonly names: string[] = [];
  private readonly listeners = new Set<FaultListener>();
  /** The number of faults without an id so far, by kind. */
  private readonly counts = new Map<string, number>();
  private readonly datagram = new CurrentDatagram();

  /** `base`: what links do from the beginning on, as the first faults. Throws what `add` throws. */
  constructor(
    private readonly random: Random,
    names: Iterable<string> = [],
    base: readonly LinkFault[] = [],
  ) {
    for (const name of names) this.addNode(name);
    for (const fault of base) this.add(fault, true);
  }

  /** Calls `listener` for every fault that begins or ends, until the returned function is called. */
  onChange(listener: FaultListener): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  /** A node has joined; nodes are numbered in this order. Faults on patterns that fit its name concern it from now on. */
  addNode(name: string): void {
    const node = this.names.push(name) - 1;
    this.datagram.addNode(name);
    for (const { matcher } of this.faults) matcher?.addNode(node, name);
  }

  /**
   * Puts a fault in force and returns its id. Throws INVALID_SETTING for impossible values, UNKNOWN_NODE for an unknown name,
   * INVALID_REQUEST for a selection of nothing, NAME_IN_USE for the id of a fault in force.
   */
  add(linkFault: LinkFault, isBase = false): string {
    const { fault } = linkFault;
    if (linkFault.id !== undefined && this.isInForce(linkFault.id))
      throw new PeersterError(
        'NAME_IN_USE',
        `fault "${linkFault.id}" is already active; heal it first or use a different ID`,
      );
    if ((this.faults.length + 1) * this.names.length > MOST_MARKS)
      throw invalidRequest(
        `too many faults (${this.faults.length + 1}) for ${this.names.length} nodes; heal some faults, or select several links in one fault`,
      );
    const sequence = linkFault.sequence ?? givenName(linkFault) ?? this.freeSequence(linkFault);
    const on = drawLinks(linkFault.on, this.names, this.random.fork(`nodes of ${sequence}`));
    checkSelector(on, this.names);
    checkFault(linkFault);
    const id = linkFault.id ?? this.freeId(fault.kind); // a refused fault takes none
    const matcher = createMatcher(on);
    const random = new LinkRandom(this.random.fork(`fault ${sequence}`), this.datagram);
    const isNamed = (node: number): boolean => matcher?.includesNode(node) ?? true;
    const effect = definitionOf(fault).effect(fault, random, {
      isSender: on.links === 'into' ? () => false : isNamed,
      isReceiver: on.links === 'outOf' ? () => false : isNamed,
    });
    for (let node = 0; matcher !== undefined && node < this.names.length; node++)
      matcher.addNode(node, this.names[node] as string);
    this.faults = [
      ...this.faults,
      { active: { id, sequence, on, fault, isBase }, rank: FAULT_NAMES.indexOf(fault.kind), matcher, effect },
    ];
    this.compile();
    this.notify(id, true);
    return id;
  }

  /** Heals one fault. Throws UNKNOWN_FAULT. */
  remove(id: string): void {
    this.checkInForce(id);
    this.keep(({ active }) => active.id !== id);
  }

  /** Throws UNKNOWN_FAULT. */
  checkInForce(id: string): void {
    if (!this.isInForce(id))
      throw new PeersterError('UNKNOWN_FAULT', `unknown fault "${id}"; ${this.describeActive()}`);
  }

  isInForce(id: string): boolean {
    return this.faults.some(({ active }) => active.id === id);
  }

  /** Whether a fault of this id was in force earlier. */
  hasEnded(id: string): boolean {
    return this.ended.has(id);
  }

  /** Of faults that were in force earlier, the latest last. */
  get endedIds(): readonly string[] {
    return [...this.ended];
  }

  /** Takes ids for those of faults that have ended: new ones get others. */
  noteEnded(ids: readonly string[]): void {
    for (const id of ids) this.ended.add(id);
  }

  /** Keeps ids for faults that are planned: those without an id get others. */
  reserve(ids: readonly string[]): void {
    for (const id of ids) this.reserved.add(id);
  }

  /** Returns a fault for later with an id, which is kept for it. */
  withReservedId(fault: LinkFault): LinkFault {
    const id = fault.id ?? this.freeId(fault.fault.kind);
    this.reserved.add(id);
    return { ...fault, id };
  }

  /** Of faults that have ended or are planned. */
  get takenIds(): readonly string[] {
    return [...this.ended, ...this.reserved];
  }

  /** Heals all but what links do from the beginning on. Returns the ids. */
  healAll(): readonly string[] {
    const ended = this.list().filter(({ isBase }) => !isBase);
    this.keep(({ active }) => active.isBase);
    return ended.map(({ id }) => id);
  }

  /** The faults in force, in the order in which they were added. */
  list(): readonly ActiveFault[] {
    return this.faults.map(({ active }) => active);
  }

  /** The faults in force on the link from one node to another. */
  affecting(from: number, to: number): readonly ActiveFault[] {
    return this.faults.filter((entry) => affects(entry, from, to)).map(({ active }) => active);
  }

  /** How many more copies of a datagram are sent that leaves now. */
  extraCopies(from: number, to: number, now: number): number {
    this.datagram.begin(from, to);
    let copies = 0;
    for (const entry of this.copiers) if (affects(entry, from, to)) copies += entry.effect.copies?.(from, to, now) ?? 0;
    return copies;
  }

  /** The ms that the datagram or a copy takes, or DROP. */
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

  /** What becomes of the bytes of this copy; undefined: it arrives as it is. */
  changeOf(from: number, to: number): ByteChange | undefined {
    let changed: ByteChange | undefined;
    for (const entry of this.changers) {
      const change = affects(entry, from, to) ? entry.effect.changeOf?.() : undefined;
      const before = changed;
      if (change !== undefined) changed = before === undefined ? change : (bytes) => change(before(bytes));
    }
    return changed;
  }

  private keep(isKept: (entry: CompiledFault) => boolean): void {
    const ended = this.faults.filter((entry) => !isKept(entry));
    this.faults = this.faults.filter(isKept);
    this.compile();
    for (const { active } of ended) {
      this.ended.add(active.id);
      this.notify(active.id, false);
    }
  }

  private notify(id: string, isInForce: boolean): void {
    for (const listener of this.listeners) listener(id, isInForce);
  }

  private compile(): void {
    const ranked = this.faults.toSorted((a, b) => a.rank - b.rank);
    this.rules = ranked.filter(({ effect }) => effect.rule !== undefined);
    this.copiers = ranked.filter(({ effect }) => effect.copies !== undefined);
    this.changers = ranked.filter(({ effect }) => effect.changeOf !== undefined);
  }

  private freeId(kind: FaultKind): string {
    for (;;) {
      const count = (this.counts.get(kind) ?? 0) + 1;
      this.counts.set(kind, count);
      const id = `${kind}-${count}`;
      if (!this.isInForce(id) && !this.ended.has(id) && !this.reserved.has(id)) return id;
    }
  }

  /** Of a fault without an id: what it is. Equal ones that are in force together differ by a number. */
  private freeSequence({ on, fault }: LinkFault): string {
    const name = `${seedWord(fault.kind)}-${stableName({ on, fault })}`;
    const isTaken = (sequence: string): boolean => this.faults.some(({ active }) => active.sequence === sequence);
    let sequence = name;
    for (let count = 2; isTaken(sequence); count++) sequence = `${name}-${count}`;
    return sequence;
  }

  private describeActive(): string {
    const ids = this.list().map(({ id }) => id);
    return ids.length === 0 ? 'no faults are active' : `active faults: ${ids.join(', ')}`;
  }
}

/** The id, unless it only counts, as `loss-1`: such a one has a fault that was given none, and a replay names it so. */
function givenName({ id, fault }: LinkFault): string | undefined {
  return id !== undefined && new RegExp(`^${fault.kind}-\\d{1,5}$`).test(id) ? undefined : id;
}

function affects({ matcher }: CompiledFault, from: number, to: number): boolean {
  return matcher === undefined || matcher.matches(from, to);
}
