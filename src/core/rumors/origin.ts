import { lowerBound, withAnother } from '../collections.js';
import type { Peer } from '../protocol/context.js';
import { LIMITS } from '../protocol/limits.js';
import { type Dialect, type Rumor, rumor, type Want, want } from '../protocol/packet.js';
import type { IdRange, RestoredTexts } from './log.js';

/**
 * The rumors of one origin, in order and without gaps.
 *
 * Invariant 1: `nextId` never goes back.
 * Invariant 2: `restored`, and then `texts`, are in ascending order of ids, all below `nextId`; an id below `nextId` that is in neither (and not below
 * `keptFrom`) is a route rumor. Route rumors thus cost nothing, or a quiet network would fill memory. One that has bytes of its own, as those of a
 * signature, is in `texts` while it is the last rumor: the next one vouches for it.
 *
 * After damage, or the restore of an old backup, an id without a text may be that of a lost one. Such ids are `lost` until peers have sent what stands there
 * (docs/decisions/log-on-disk.md).
 */
export class Origin {
  nextId = 1;
  /** Texts below this id were forgotten and cannot be sent any more. */
  keptFrom = 1;
  /** The comparison that last found this origin listed in a Status. */
  stamp = 0;
  /** The next id that it was listed with. */
  statedNextId = 0;
  /** For the routing table: the neighbor that delivered the newest rumor, and how new that is. */
  nextHop: Peer | undefined = undefined;
  freshness = 0;
  /** Of its rumors that wait for their turn, though a dissemination strategy has got them. */
  earlyBytes = 0;
  /** Ids that only a signature has shown to be those of route rumors, where they are too many to be sent one by one. */
  vouched: IdRange | undefined = undefined;
  /** Ids without texts, the first of which is `from`, whose texts this node may have lost: peers are asked for them. */
  lost: IdRange | undefined = undefined;
  /**
   * Whether peers are sent route rumors in place of lost texts. Only the origin itself may say that an id has no text, and does so where it goes on above: else
   * nobody who lacks one could take what follows.
   */
  passesLost = false;
  private texts: Rumor[] = [];
  /** Whether `texts` may have a route rumor. Most never do, and reading their last rumor would cost a cache miss with each new one. */
  private hasKeptRouteRumor = false;
  /** The text that was appended last, with its id: most acknowledgments are of it, and need not wait for `texts` then. */
  private newest: Rumor | undefined = undefined;
  private newestId = 0;
  /** What an earlier run has left. */
  private restored: RestoredTexts | undefined = undefined;
  /** Texts at the front of `texts` that were forgotten; they are cut off when they are half of it. */
  private forgottenCount = 0;
  private cachedWant: Want | undefined = undefined;

  constructor(
    readonly name: string,
    /** The peer that delivered its first rumor; undefined for this node's own. */
    readonly introducedBy: Peer | undefined,
    /** Its place among the origins of the node, for good: other parts keep what they know of it in arrays. */
    readonly index: number,
  ) {}

  /** The entry of this origin in a vector: the same object until it changes. */
  get want(): Want {
    if (this.cachedWant === undefined || this.cachedWant.nextId !== this.nextId)
      this.cachedWant = want(this.name, this.nextId);
    return this.cachedWant;
  }

  /** `nextId` without trailing route rumors: what a reference node would report (it reuses their ids). */
  get nextTextId(): number {
    return (this.newestOfRun?.id ?? this.restored?.lastId ?? 0) + 1;
  }

  /** `nextId` for a later run. It cannot show the bytes of a last route rumor that is signed, and gets that one again. */
  get storedNextId(): number {
    return this.texts.at(-1)?.text === '' ? Math.max(this.keptFrom, this.nextTextId) : this.nextId;
  }

  /** The newest rumor with a text; undefined while there is none. */
  get lastText(): Rumor | undefined {
    return this.newestOfRun ?? this.restored?.find(this.restored.lastId);
  }

  private get newestOfRun(): Rumor | undefined {
    const last = this.texts.at(-1);
    return last?.text === '' ? this.texts.at(-2) : last;
  }

  /** The rumor that is held under an id; undefined when it is not, or no longer. */
  get(id: number): Rumor | undefined {
    if (id >= this.nextId || id < this.keptFrom) return undefined;
    return id === this.newestId ? this.newest : (this.textAt(id) ?? rumor(this.name, id, ''));
  }

  /** Appends the next rumor: `next.id` must be `nextId`. */
  append(next: Rumor): void {
    this.removeRouteRumor();
    if (next.text !== '' || (next.raw !== undefined && next.raw.length <= LIMITS.routeRumorBytes))
      this.insertText(this.texts.length, next);
    if (next.text === '' && next.raw !== undefined) this.hasKeptRouteRumor = true;
    if (next.text !== '') {
      this.newest = next;
      this.newestId = next.id;
    }
    this.nextId = next.id + 1;
  }

  /** Takes the ids below this one as those of route rumors, as a signature shows. */
  passRouteRumors(nextId: number): void {
    this.nextId = Math.max(this.nextId, nextId);
  }

  /**
   * One past the last id that a peer can take which holds all below `from`. A reference node never counts trailing route rumors. `checksSignatures`: it can
   * do without the rumors that a signature vouches for.
   */
  endFor(from: number, dialect: Dialect, checksSignatures: boolean): number {
    const { vouched, lost } = this;
    const last = dialect === 'reference' ? this.nextTextId : this.nextId;
    const end = vouched === undefined || checksSignatures || from >= vouched.to ? last : Math.min(last, vouched.from);
    if (lost === undefined || from >= lost.to || this.passesLost) return end;
    const first = Math.max(from, lost.from);
    return Math.min(end, this.firstLost(first, Math.min(lost.to, first + MOST_SEARCHED)));
  }

  /** The first id from `id` on that is sent to a peer that checks signatures: where one vouches for a long range, the rumor that has it. */
  skipVouched(id: number): number {
    const { vouched } = this;
    if (vouched === undefined || id < vouched.from || id >= vouched.to) return id;
    const held = this.get(id);
    return held === undefined || held.text !== '' ? id : (this.voucherOf(held)?.id ?? vouched.to);
  }

  /** Takes all ids without a text for lost ones. */
  findLost(from = this.keptFrom, to = this.nextId): void {
    const first = this.firstLost(from, to);
    this.lost = first < to ? { from: first, to } : undefined;
  }

  /** The first id without a text; `to` or more where there is none. Ids that only a signature has shown never had one. */
  private firstLost(from: number, to: number): number {
    const { vouched } = this;
    let first = from;
    while (first < to && this.hasText(first)) first++;
    const isVouched = vouched !== undefined && first >= vouched.from && first < vouched.to;
    return isVouched ? this.firstLost(vouched.to, to) : first;
  }

  /** Whether a rumor that came may be lost here. */
  isLost({ id }: Rumor): boolean {
    return this.lost !== undefined && id >= this.lost.from && id < this.lost.to && this.get(id)?.text === '';
  }

  /** Puts back a rumor that is lost here. Returns whether it has a text. */
  recover(found: Rumor): boolean {
    if (found.text !== '') this.replace(found);
    const { from, to } = this.lost as IdRange;
    if (found.id === from) this.findLost(from + 1, to);
    if (this.lost === undefined && this.passesLost) this.findLost(this.keptFrom, to); // others may have that route rumor from here
    return found.text !== '';
  }

  /** Puts a text where a route rumor stood (reference nodes issue its id again). */
  replace(text: Rumor): void {
    if (this.restored !== undefined && text.id < this.restored.lastId) this.readRestored(this.restored);
    if (this.texts.at(-1)?.id === text.id) this.removeRouteRumor();
    this.insertText(this.lowerBound(text.id), text);
  }

  /** The rumor with bytes of its own that follows a route rumor; undefined where there is none. It may vouch for that one. */
  voucherOf({ id, text, raw }: Rumor): Rumor | undefined {
    if (text !== '' || raw !== undefined) return undefined;
    const { restored } = this;
    const next =
      restored !== undefined && id < restored.lastId ? restored.findFrom(id) : this.texts[this.lowerBound(id)];
    return next?.raw === undefined ? undefined : next;
  }

  /** What is below this id was accepted in an earlier run and is held no longer. */
  skipTo(nextId: number): void {
    this.nextId = nextId;
    this.keptFrom = nextId;
  }

  /** Takes back the texts of an earlier run, and the route that the newest one has shown. */
  restore(texts: RestoredTexts, nextHop: Peer | undefined): void {
    this.restored = texts;
    this.nextId = Math.max(this.nextId, texts.lastId + 1);
    this.restoreRoute(nextHop, 2 * texts.lastId);
  }

  /** Takes back what was known beside the texts: ids below `nextId` that have none are of route rumors. */
  continueAt(nextId: number, nextHop: Peer | undefined): void {
    this.nextId = Math.max(this.nextId, nextId);
    this.restoreRoute(nextHop, Math.max(1, 2 * (nextId - 1)));
  }

  private restoreRoute(nextHop: Peer | undefined, freshness: number): void {
    if (nextHop === undefined || freshness < this.freshness) return;
    this.nextHop = nextHop;
    this.freshness = freshness;
  }

  /** Forgets the texts up to and including `id`. */
  forget(id: number): void {
    this.keptFrom = Math.max(this.keptFrom, id + 1);
    if (id >= this.newestId) this.newest = undefined;
    if (this.lost !== undefined && this.lost.from < this.keptFrom) this.findLost(this.keptFrom, this.lost.to);
    if (this.restored !== undefined && this.restored.lastId < this.keptFrom) this.restored = undefined;
    this.forgottenCount = this.lowerBound(id + 1);
    if (this.forgottenCount * 2 <= this.texts.length) return;
    this.texts = this.texts.slice(this.forgottenCount);
    this.forgottenCount = 0;
  }

  /** The texts with ids from `id` on. */
  textsFrom(id: number): readonly Rumor[] {
    const restored = this.restored?.listFrom(Math.max(id, this.keptFrom)) ?? [];
    return [...restored, ...this.texts.slice(this.lowerBound(id)).filter(({ text }) => text !== '')];
  }

  /** So that another text can stand among them. */
  private readRestored(restored: RestoredTexts): void {
    this.texts = [...restored.listFrom(this.keptFrom), ...this.texts.slice(this.forgottenCount)];
    this.forgottenCount = 0;
    this.restored = undefined;
  }

  /** Of the last rumor, if it is a route rumor that is kept. */
  private removeRouteRumor(): void {
    if (this.hasKeptRouteRumor && this.texts.at(-1)?.text === '') this.texts.pop();
  }

  private insertText(at: number, text: Rumor): void {
    if (at === this.texts.length) this.texts = withAnother(this.texts, text);
    else this.texts.splice(at, 0, text);
  }

  /** Whether the rumor that is held under an id has a text; so, too, where it was forgotten. */
  private hasText(id: number): boolean {
    const { restored } = this;
    return (
      id < this.keptFrom ||
      (restored !== undefined && id <= restored.lastId ? restored.has(id) : this.get(id)?.text !== '')
    );
  }

  private textAt(id: number): Rumor | undefined {
    const fromEnd = this.texts.length - (this.nextId - id); // where it stands unless route rumors follow
    const guess = fromEnd < this.forgottenCount ? undefined : this.texts[fromEnd];
    if (guess !== undefined && guess.id === id) return guess;
    const first = this.texts[this.forgottenCount];
    if (first === undefined || id < first.id) return this.restored?.find(id);
    const found = this.texts[this.lowerBound(id)];
    return found !== undefined && found.id === id ? found : undefined;
  }

  /** Index of the first text whose id is at least `id`. */
  private lowerBound(id: number): number {
    return lowerBound(this.forgottenCount, this.texts.length, (index) => (this.texts[index] as Rumor).id < id);
  }
}

/** Ids among which the next lost one is looked for at a time: a peer's next Status shows that it lacks the rest. */
const MOST_SEARCHED = 256;
