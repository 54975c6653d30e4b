import { NOTHING, withAnother } from '../collections.js';
import { areEqual } from '../hashing/hash.js';
import type { Context, Peer } from '../protocol/context.js';
import { PeersterError } from '../protocol/errors.js';
import type { DropReason } from '../protocol/events.js';
import { LIMITS } from '../protocol/limits.js';
import type { MemoryLimits } from '../protocol/memory-limits.js';
import { type Rumor, rumor, type Status, want } from '../protocol/packet.js';
import { type DurableLog, type Entry, Log, type Losses, type RestoredState, type RestoredTexts } from './log.js';
import { Origin } from './origin.js';

/**
 * What a node holds, and the one way into it: the origins that it knows, in order of first appearance, each with its rumors (`Origin`), and the log of
 * all texts (`Log`). A rumor that comes is the next of its origin and accepted; or known; or earlier ones are missing, and it waits in the reorder buffer
 * for its turn; or there is no room for it.
 *
 * Invariant 1: per origin, rumors enter in the order of their ids, each once (a text that replaces a route rumor is the one
 * exception: reference nodes reuse the id).
 * Invariant 2: every rumor with a text that enters is appended to the log in the same step, and forgotten when it leaves the log.
 */
export class Rumors {
  /** In order of first appearance; not to be changed or kept by others: the first origin makes a new list. */
  origins: readonly Origin[] = NOTHING;
  /** Undefined while there are few: most of a million nodes know one. */
  private byName: Map<string, Origin> | undefined = undefined;
  /** The origin that was last looked for: within a turn most questions are about the same. */
  private lastFound: Origin | undefined = undefined;
  /** Grows with every change of the vector. */
  version = 0;
  /** The first origin that a peer was not sent for its `vouched` ids. */
  withheld: Withheld | undefined = undefined;
  /** Which origins may have `lost` ids: this node itself, or others, too. */
  losses: Losses | undefined = undefined;
  private reorderBuffer: ReorderBuffer | undefined = undefined;
  /** Of the rumors that a strategy has got before their turn. */
  private earlyBytes = 0;
  private messageLog: Log | undefined = undefined;
  private sortedCache: readonly Origin[] = NOTHING;
  /** How many origins each peer introduced; counted once the table is half full, because it does not matter before. */
  private countByIntroducer: Map<Peer, number> | undefined = undefined;
  /** Origins that learned peers introduced. */
  private countByLearnedPeers = 0;

  constructor(
    private readonly context: Context,
    private readonly peers: NamedPeers,
    private readonly limits: MemoryLimits,
    /** The dissemination strategy gets rumors as they come, and not in their turn. */
    readonly areSpreadInAnyOrder: boolean,
  ) {}

  find(name: string): Origin | undefined {
    if (this.lastFound?.name === name) return this.lastFound;
    return (this.lastFound = this.byName === undefined ? this.findAmongFew(name) : this.byName.get(name));
  }

  private findAmongFew(name: string): Origin | undefined {
    for (const origin of this.origins) if (origin.name === name) return origin;
    return undefined;
  }

  /** The origins in code-unit order of their names. */
  get sorted(): readonly Origin[] {
    const { origins, sortedCache } = this;
    if (sortedCache.length < origins.length)
      this.sortedCache = merge(sortedCache, origins.slice(sortedCache.length).sort(byName));
    return this.sortedCache;
  }

  get log(): Log {
    this.messageLog ??= new Log(this.limits.logEntries, this.limits.logBytes, this);
    return this.messageLog;
  }

  /** Continues with what an earlier run has left in `durable`, which keeps all that follows. To be called before anything else. */
  restore({ nextIds, entries, origins, losses }: RestoredState, durable: DurableLog): void {
    for (const [name, nextId] of nextIds) this.restoreOrigin(name, undefined).skipTo(nextId);
    for (const [name, texts] of entries.textsByOrigin) this.restoreTexts(name, texts);
    for (const { name, nextId, nextHop, vouched } of origins) {
      const origin = this.restoreOrigin(name, nextHop);
      origin.continueAt(nextId, nextHop);
      origin.vouched ??= vouched;
    }
    this.losses = losses;
    for (const origin of this.origins)
      if (losses === 'all' || (losses === 'own' && origin.name === this.context.name)) origin.findLost();
    const own = this.find(this.context.name);
    if (own !== undefined) own.passesLost = losses === 'own'; // an earlier run has gone on above them
    this.version++;
    this.log.restore(entries);
    this.log.durable = durable;
  }

  /** Origins with lost ids to ask for now: all, or some of many, others each time. */
  pickLost(): readonly Origin[] {
    if (this.losses === undefined) return [];
    const { random, name } = this.context;
    const all = this.origins.filter(({ lost }) => lost !== undefined);
    this.losses = all.some((origin) => origin.name !== name) ? 'all' : all.length > 0 ? 'own' : undefined;
    const due = all.filter(({ passesLost }) => !passesLost || random.chance(SHARE_OF_PASSED));
    const first = due.length > MOST_ASKED ? random.below(due.length) : 0;
    return [...due.slice(first), ...due.slice(0, first)].slice(0, MOST_ASKED);
  }

  /** A vector as if this node held nothing from the first lost id of each origin on: peers send that then. */
  askForLost(vector: Status): Status {
    const wants = vector.want.map((entry) => {
      const lost = this.find(entry.identifier)?.lost;
      return lost === undefined ? entry : want(entry.identifier, Math.min(entry.nextId, lost.from));
    });
    return { ...vector, want: wants };
  }

  /** Issues the next own rumor, signed where there is a `signer`. Throws IDS_EXHAUSTED. */
  issue(text: string, signer?: { sign(rumor: Rumor): Rumor }): { rumor: Rumor; position: number } {
    const own = this.find(this.context.name) ?? this.admit(this.context.name, undefined, true);
    if (own.nextId > LIMITS.maxRumorId)
      throw new PeersterError(
        'IDS_EXHAUSTED',
        `origin "${own.name}" has run out of rumor IDs; restart the node with a different name`,
      );
    const plain = rumor(own.name, own.nextId, text);
    const next = signer?.sign(plain) ?? plain;
    const position = this.log.next;
    own.passesLost = true;
    this.accept(own, next, undefined);
    return { rumor: next, position };
  }

  /** Never issues an own id below this one: those that the log lacks had texts, which are lost here. */
  skipOwnIds(nextId: number): void {
    const { name } = this.context;
    const firstLost = this.find(name)?.nextId ?? 1;
    if (nextId <= firstLost) return;
    const own = this.restoreOrigin(name, undefined);
    own.passRouteRumors(nextId);
    own.findLost(own.lost?.from ?? firstLost);
    own.passesLost = false;
    this.losses ??= 'own';
    this.version++;
  }

  receive(rumor: Rumor, from: Peer): Reception {
    const origin = this.find(rumor.origin);
    const nextId = origin === undefined ? 1 : origin.nextId;
    if (rumor.id > nextId) return this.bufferRumor(rumor, nextId, from);
    if (origin !== undefined && rumor.id < nextId) return this.receiveOld(origin, rumor, from);
    return this.receiveNext(origin, rumor, from);
  }

  /** The origin of this name, added if it is new; undefined if there is no room for it. */
  meet(name: string, from: Peer): Origin | undefined {
    const existing = this.find(name);
    if (existing !== undefined || !this.hasRoomFor(from)) return existing;
    return this.admit(name, from, this.peers.isNamed(from));
  }

  /**
   * Whether a new origin may be taken from this peer. A peer may introduce as many origins as places are still free (the dynamic
   * threshold of Choudhury and Hahne 1998, α = 1): one peer that invents names can fill half of the table and no more, and
   * there is always room for origins of other peers. Peers that the user has not named share a smaller room in the same way: names that
   * they invent must not fill the room that each honest node keeps for the next one.
   */
  hasRoomFor(from: Peer): boolean {
    const isNamed = this.peers.isNamed(from);
    const free = Math.min(
      this.limits.origins - this.origins.length,
      isNamed ? this.limits.origins : LIMITS.discoveredPeerOrigins - this.countByLearnedPeers,
    );
    if ((isNamed ? this.origins.length : this.countByLearnedPeers) < free) return true;
    this.countByIntroducer ??= countByPeer(this.origins);
    return (this.countByIntroducer.get(from) ?? 0) < free;
  }

  private admit(name: string, from: Peer | undefined, isNamed: boolean): Origin {
    if (!isNamed) this.countByLearnedPeers++;
    if (from !== undefined) this.countByIntroducer?.set(from, (this.countByIntroducer.get(from) ?? 0) + 1);
    const origin = new Origin(name, from, this.origins.length);
    this.origins = withAnother(this.origins, origin);
    if (this.byName !== undefined) this.byName.set(name, origin);
    else if (this.origins.length > FEW_ORIGINS) this.byName = new Map(this.origins.map((each) => [each.name, each]));
    return origin;
  }

  /** Accepts the next rumor of an origin from the reorder buffer and returns it; undefined when there is none. */
  release(name: string): { readonly rumor: Rumor; readonly from: Peer } | undefined {
    if (this.reorderBuffer === undefined || this.reorderBuffer.size === 0) return undefined;
    const origin = this.find(name);
    if (origin === undefined) return undefined;
    const due = this.reorderBuffer.take(name, origin.nextId, this.context.now);
    if (due === undefined) return undefined;
    this.accept(origin, due.rumor, due.from);
    if (this.areSpreadInAnyOrder) {
      origin.earlyBytes -= earlyBytes(due.rumor);
      this.earlyBytes -= earlyBytes(due.rumor);
    }
    return due;
  }

  /** Removes a rumor from the reorder buffer; undefined when it is not there. */
  takeBuffered(name: string, id: number): { readonly rumor: Rumor; readonly from: Peer } | undefined {
    return this.reorderBuffer === undefined || this.reorderBuffer.size === 0
      ? undefined
      : this.reorderBuffer.take(name, id, this.context.now);
  }

  /** A rumor that the dissemination strategy has got before its turn. */
  findEarly(name: string, id: number): Rumor | undefined {
    return this.areSpreadInAnyOrder ? this.reorderBuffer?.get(name, id) : undefined;
  }

  /** Notes ids up to `to` that are not sent one by one, though all are of route rumors: nobody has sent them. */
  noteVouched(origin: Origin, to: number): void {
    origin.vouched = { from: Math.min(origin.vouched?.from ?? origin.nextId, origin.nextId), to };
    this.messageLog?.durable?.onVouched(origin.name, origin.vouched);
  }

  /** The entry of a rumor in the log, if it is among the last; a route rumor has none. */
  recentEntry({ id, origin }: Rumor): Entry | undefined {
    const { log } = this;
    for (let position = log.next - 1; position >= Math.max(log.oldest, log.next - RECENT_ENTRIES); position--) {
      const entry = log.at(position);
      if (entry.id === id && entry.origin === origin) return entry;
    }
    return undefined;
  }

  /** Origins of the last texts, as far as these came at or after `since` (ms). */
  recentOrigins(since: number): ReadonlySet<Origin> {
    const { log } = this;
    const recent = new Set<Origin>();
    for (let position = log.next - 1; position >= Math.max(log.oldest, log.next - RECENT_ENTRIES); position--) {
      const { at, origin } = log.at(position);
      if (at < since) break;
      const known = this.find(origin);
      if (known !== undefined) recent.add(known);
    }
    return recent;
  }

  /** The origins of others of which the log does not show all: the newest rumors are route rumors or were evicted, or `isLacking` says so. */
  listBeyondLog(isLacking: (origin: Origin) => boolean): readonly Origin[] {
    return this.origins.filter(
      (origin) => origin.name !== this.context.name && (origin.nextId > origin.nextTextId || isLacking(origin)),
    );
  }

  /** An entry that was evicted from the log can no longer be sent to peers that lack it. */
  onForgotten({ kind, origin, id }: Entry): void {
    if (kind === 'rumor') this.find(origin)?.forget(id);
  }

  private restoreTexts(name: string, texts: RestoredTexts): void {
    const [first, last] = texts.ends;
    const nextHop = name === this.context.name ? undefined : last.receivedFrom;
    this.restoreOrigin(name, first.receivedFrom).restore(texts, nextHop);
  }

  private restoreOrigin(name: string, from: Peer | undefined): Origin {
    return this.find(name) ?? this.admit(name, from, from === undefined || this.peers.isNamed(from));
  }

  private receiveNext(existing: Origin | undefined, rumor: Rumor, from: Peer): Reception {
    const origin = existing ?? this.meet(rumor.origin, from);
    if (origin === undefined) return 'origins-full';
    this.accept(origin, rumor, from);
    return 'new';
  }

  private receiveOld(origin: Origin, rumor: Rumor, from: Peer): Reception {
    if (origin.isLost(rumor)) {
      if (!origin.recover(rumor)) return 'known';
      this.record(rumor, from);
      return origin.name === this.context.name ? 'recovered' : 'known'; // of others, nobody was sent a route rumor in its place
    }
    if (rumor.text === '') return 'known';
    const held = origin.get(rumor.id);
    if (held === undefined || held.text === rumor.text) return 'known';
    if (held.text !== '') {
      if (this.context.outbox.wants('collision')) this.context.outbox.emit({ kind: 'collision', rumor, from });
      return 'collision';
    }
    origin.replace(rumor);
    this.version++;
    this.record(rumor, from);
    return 'replaced';
  }

  private bufferRumor(rumor: Rumor, nextId: number, from: Peer): Reception {
    if (this.areSpreadInAnyOrder) return this.takeEarly(rumor, from);
    if (rumor.id - nextId > LIMITS.reorderWindow) return 'out-of-window';
    this.reorderBuffer ??= new ReorderBuffer(this.limits.bufferedRumorBytes);
    this.reorderBuffer.put(rumor, from, this.context.now);
    return 'buffered';
  }

  /** Buffers a rumor for good: one that was evicted would be spread again when its next copy comes. */
  private takeEarly(rumor: Rumor, from: Peer): Reception {
    const origin = this.meet(rumor.origin, from);
    if (origin === undefined) return 'origins-full';
    this.reorderBuffer ??= new ReorderBuffer(
      Number.POSITIVE_INFINITY,
      Number.POSITIVE_INFINITY,
      Number.POSITIVE_INFINITY,
    );
    if (this.reorderBuffer.get(rumor.origin, rumor.id) !== undefined) return 'known';
    const bytes = earlyBytes(rumor);
    if (origin.earlyBytes + bytes > this.limits.bufferedRumorBytes - this.earlyBytes) return 'out-of-window'; // whoever invents rumors gets half of the room
    origin.earlyBytes += bytes;
    this.earlyBytes += bytes;
    this.reorderBuffer.put(rumor, from, this.context.now);
    return 'early';
  }

  private accept(origin: Origin, rumor: Rumor, from: Peer | undefined): void {
    origin.append(rumor);
    this.version++;
    if (rumor.text !== '') this.record(rumor, from);
    else if (origin.name === this.context.name) this.messageLog?.durable?.append(this.entryOf(rumor, from), rumor.raw);
  }

  private record(rumor: Rumor, from: Peer | undefined): void {
    this.log.append(this.entryOf(rumor, from), rumor.raw);
  }

  private entryOf({ origin, id, text }: Rumor, from: Peer | undefined): Entry {
    return { kind: 'rumor', origin, id, text, destination: undefined, receivedFrom: from, at: this.context.now };
  }
}

/** An origin that a peer lacks and is not sent: it checks no signatures, and one stands for more route rumors than are sent one by one. */
export interface Withheld {
  readonly origin: string;
  readonly peer: Peer;
}

/** The peers that the user has named. */
interface NamedPeers {
  isNamed(peer: Peer): boolean;
}

/**
 * The result of receiving a rumor: accepted (as the next, or in place of a route rumor), known, a text that was lost here and for which others may have got a
 * route rumor, buffered, early (buffered, and new to a dissemination strategy that takes any order), or why it was dropped.
 */
export type Reception = 'new' | 'replaced' | 'known' | 'recovered' | 'buffered' | 'early' | DropReason;

/** Origins in one question for lost texts: about a kilobyte. */
const MOST_ASKED = 64;

/** Of the questions, those that ask for own ids which this node has passed by: each peer may answer with a window of rumors that are known here. */
const SHARE_OF_PASSED = 1 / 16;

/** Up to so many are looked through one by one. */
const FEW_ORIGINS = 4;

/** Of the log; so many are accepted within a few round trips. */
const RECENT_ENTRIES = 64;

function countByPeer(origins: readonly Origin[]): Map<Peer, number> {
  const counts = new Map<Peer, number>();
  for (const { introducedBy } of origins)
    if (introducedBy !== undefined) counts.set(introducedBy, (counts.get(introducedBy) ?? 0) + 1);
  return counts;
}

function byName(a: Origin, b: Origin): number {
  return a.name < b.name ? -1 : 1;
}

/** Merges two sorted lists: few origins are new, and sorting all of them again would cost more than everything else. */
function merge(old: readonly Origin[], added: readonly Origin[]): readonly Origin[] {
  const merged: Origin[] = [];
  let next = 0;
  for (const origin of old) {
    while (next < added.length && byName(added[next] as Origin, origin) < 0) merged.push(added[next++] as Origin);
    merged.push(origin);
  }
  while (next < added.length) merged.push(added[next++] as Origin);
  return merged;
}

interface BufferedRumor {
  readonly rumor: Rumor;
  readonly from: Peer;
  /** Ms at which it last came. */
  at: number;
}

/**
 * Rumors that came before earlier ones of their origin. The buffer is bounded: the oldest entry is evicted first. One that has waited for long is not taken:
 * its origin may have started again meanwhile and have given its id to another text. If it has not, a peer sends the rumor again.
 */
export class ReorderBuffer {
  private readonly rumors = new Map<string, BufferedRumor>();
  private bytes = 0;

  /** `longestWait`: ms. */
  constructor(
    private readonly byteCapacity: number,
    private readonly capacity: number = LIMITS.bufferedRumors,
    private readonly longestWait = LONGEST_WAIT,
  ) {}

  get size(): number {
    return this.rumors.size;
  }

  get(origin: string, id: number): Rumor | undefined {
    return this.rumors.get(keyOf(origin, id))?.rumor;
  }

  put(rumor: Rumor, from: Peer, now: number): void {
    const key = keyOf(rumor.origin, rumor.id);
    const known = this.rumors.get(key);
    if (known !== undefined && isSame(known.rumor, rumor)) return void (known.at = now);
    this.remove(key); // its origin has given the id again
    this.rumors.set(key, { rumor, from, at: now });
    this.bytes += sizeOf(rumor);
    while (this.rumors.size > this.capacity || this.bytes > this.byteCapacity)
      this.remove(this.rumors.keys().next().value as string);
  }

  /** Removes and returns the rumor with this id, if any. */
  take(origin: string, id: number, now: number): BufferedRumor | undefined {
    const buffered = this.remove(keyOf(origin, id));
    return buffered !== undefined && now - buffered.at <= this.longestWait ? buffered : undefined;
  }

  private remove(key: string): BufferedRumor | undefined {
    const buffered = this.rumors.get(key);
    if (buffered === undefined) return undefined;
    this.rumors.delete(key);
    this.bytes -= sizeOf(buffered.rumor);
    return buffered;
  }
}

/** Ms: within this time a missing rumor has been sent again, or nobody has it. */
const LONGEST_WAIT = 1_000;

/** A text that is published again has another signature. */
function isSame(one: Rumor, other: Rumor): boolean {
  return (
    one.text === other.text &&
    (one.raw === other.raw || (one.raw !== undefined && other.raw !== undefined && areEqual(one.raw, other.raw)))
  );
}

/** What a rumor counts as that is kept until its turn, with what stands around its text. */
function earlyBytes({ text }: Rumor): number {
  return text.length + 128;
}

function sizeOf({ text, raw }: Rumor): number {
  return text.length + (raw?.length ?? 0);
}

function keyOf(origin: string, id: number): string {
  return `${id}:${origin}`;
}
