// Answers the checkpoints in which a neighbor asks what this node has received and saved (X27 in
// docs/reference/extensions.md). progress-requester.ts is the other end.
//
// Invariant: a report confirms only messages that this node can still serve, and only after they are as durable as the
// node's sync mode makes its own messages.

import { fingerprint } from '../hashing/fingerprint.js';
import { type Content, contentKey } from '../protocol/content.js';
import { LIMITS } from '../protocol/limits.js';
import { Capability, type ProgressEntry, type SavedRange } from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';
import type { Origin } from '../rumors/origin.js';
import type { RumorStore } from '../rumors/rumor-store.js';
import type { NodeComponents } from './components.js';
import { describeHistory } from './statuses.js';

/** Answers the progress queries of a node's neighbors. */
export class ProgressReporter {
  /** Number of reports that are waiting for a disk write. */
  private waitingCount = 0;

  constructor(private readonly parts: NodeComponents) {}

  /** Sends the report once the listed messages are saved. If the disk cannot save them, the report confirms none. */
  onQuery(number: number, asked: readonly ProgressEntry[], from: Peer): void {
    const { context, rumors } = this.parts;
    const { durable, next } = rumors.log;
    const answers = asked.map(({ origin, saved }) => ({
      origin,
      saved: saved.filter((each) => matches(rumors.find(origin), each)),
      discarded: saved.filter(
        (each) => hasDiscarded(rumors, origin, each) || matches(rumors.find(origin), each) === false,
      ),
    }));
    const report = (isSaved: boolean): void => {
      const origins = answers.map((each) => this.describe(isSaved ? each : { ...each, saved: [] }, from));
      const progress = { origins, replica: context.name };
      context.outbox.send({ kind: 'checkpointReport', number, entries: [], progress }, from);
    };
    if (durable === undefined || durable.persistedEnd >= next) return report(true);
    const isBlocked = durable.full !== undefined || durable.isStalled || this.waitingCount >= MAX_WAITING_REPORTS;
    if (isBlocked || answers.every(({ saved }) => saved.length === 0)) return report(false);
    this.waitingCount++;
    durable.whenPersisted(() => {
      this.waitingCount--;
      report(true);
    });
  }

  private describe({ origin, saved: ranges, discarded }: Omit<ProgressEntry, 'nextId'>, peer: Peer): ProgressEntry {
    const { rumors, vector } = this.parts;
    const saved = ranges.filter((range) => this.retains(origin, range));
    const entry = { origin, nextId: rumors.nextIdOf(origin), saved, discarded };
    if ((vector.capabilities & Capability.gaps) === 0) return entry;
    const { firstId, nextId } = describeHistory(this.parts, origin, LIMITS.maxRumorId, peer);
    return { ...entry, retained: { from: firstId, to: nextId } };
  }

  /** Returns whether no message of a range has been skipped, damaged or discarded. */
  private retains(name: string, { firstId, lastId }: SavedRange): boolean {
    const origin = this.parts.rumors.find(name);
    if (origin === undefined || firstId < origin.firstRetainedId) return false;
    return origin.holes?.overlaps({ from: firstId, to: lastId + 1 }) !== true;
  }
}

/** Returns whether an origin has the same messages at both ends of a range, or undefined if an end is unavailable. */
function matches(origin: Origin | undefined, { firstId, lastId, digest }: SavedRange): boolean | undefined {
  const [first, last] = [origin?.get(firstId), origin?.get(lastId)];
  if (first === undefined || last === undefined) return undefined;
  return (
    first.content !== undefined && last.content !== undefined && rangeDigest(first.content, last.content) === digest
  );
}

/** Returns whether a node has deleted, skipped or lost a message of a range. A record under repair does not count. */
export function hasDiscarded(rumors: RumorStore, name: string, { firstId, lastId }: SavedRange): boolean {
  const origin = rumors.find(name);
  if (origin === undefined) return rumors.declines(name, firstId + 1);
  if (firstId < origin.firstRetainedId) return true;
  return origin.holes?.list.some(({ kind, from, to }) => kind !== 'damaged' && from <= lastId && to > firstId) === true;
}

/** Returns the `SavedRange.digest` of a range, given the content of its first and last message. */
export function rangeDigest(first: Content, last: Content): number {
  return fingerprint(`${digestOf(first)} ${digestOf(last)}`);
}

/** Digests are cached because queries are repeated, and a small query can list one large message many times. */
const digests = new WeakMap<Content, number>();

function digestOf(content: Content): number {
  const digest = digests.get(content) ?? fingerprint(contentKey(content));
  digests.set(content, digest);
  return digest;
}

/** Maximum number of reports that wait for the disk, which bounds the memory use while the disk is unresponsive. */
const MAX_WAITING_REPORTS = 256;
