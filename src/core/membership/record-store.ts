// The latest record of every known epoch, the graph that the records form, and the hashes that neighbors compare.
//
// Invariants:
// 1. The graph has an edge between two entries if and only if each record lists the other's epoch.
// 2. `hash` and `rangeHashes` cover exactly the records of the live entries.

import { invariant } from '../protocol/invariant.js';
import { type MemberRecord, SUMMARY_RANGES } from '../protocol/member.js';
import type { Peer } from '../protocol/peer.js';
import { LinkGraph } from './link-graph.js';
import { infoOf, listsNeighbor } from './records.js';

/** What a node stores about one epoch. A large emulated cluster has a million entries, so keep them small. */
export class MemberEntry {
  /** Whether the member is reachable and its record is not stale. Only live records are advertised to neighbors. */
  isLive = false;
  /**
   * Whether the member has been unreachable for `failureDelay` since the record arrived. The record may then be out of
   * date without this node having heard of it.
   */
  isStale = false;
  /** Time that this node has lost to its own stalls while the member was unreachable, in whole milliseconds. */
  lostTime = 0;
  /** The neighbor that sent the record, until the record has been forwarded to the other neighbors. */
  source: Peer | undefined = undefined;

  constructor(
    public record: MemberRecord,
    readonly vertex: number,
    /** Monotonic time at which the member became reachable or unreachable, in whole milliseconds. */
    public since: number,
  ) {}
}

/** The member records of one node. */
export class RecordStore {
  readonly self: MemberEntry;
  readonly graph = new LinkGraph();
  /** The unreachable entries, in the order in which they became unreachable. */
  readonly unreachable = new Set<MemberEntry>();
  /** The XOR of the hashes of the live records, as a signed integer. */
  hash = 0;
  /** For each range of epochs, the XOR of the hashes of the live records in that range. */
  readonly rangeHashes = new Uint32Array(SUMMARY_RANGES);
  private readonly byEpoch = new Map<string, MemberEntry>();
  private readonly byVertex: (MemberEntry | undefined)[] = [];

  constructor(own: MemberRecord, now: number) {
    this.self = this.add(own, now);
    this.unreachable.clear();
    this.setLive(this.self, true);
  }

  get size(): number {
    return this.byEpoch.size;
  }

  find(epoch: string): MemberEntry | undefined {
    return this.byEpoch.get(epoch);
  }

  at(vertex: number): MemberEntry {
    return this.byVertex[vertex] as MemberEntry;
  }

  isReachable(entry: MemberEntry): boolean {
    return this.graph.isReachable(entry.vertex);
  }

  /** Returns the live entries, nearest first. A receiver can connect each of their records as soon as it arrives. */
  listLive(): MemberEntry[] {
    const live: MemberEntry[] = [];
    for (const vertex of this.graph.reachable) if (this.at(vertex).isLive) live.push(this.at(vertex));
    return live;
  }

  /** Stores the first record of an epoch. The entry is unreachable until the next search. */
  add(record: MemberRecord, now: number): MemberEntry {
    const entry = new MemberEntry(record, this.graph.addVertex(), Math.floor(now));
    this.byEpoch.set(record.epoch, entry);
    this.byVertex[entry.vertex] = entry;
    this.unreachable.add(entry);
    this.updateEdges(entry, []);
    return entry;
  }

  replace(entry: MemberEntry, record: MemberRecord): void {
    const before = entry.record;
    entry.record = record;
    this.updateEdges(entry, before.neighbors);
    if (!entry.isLive) return;
    this.toggleHash(before);
    this.toggleHash(record);
  }

  /** Removes an unreachable entry. */
  remove(entry: MemberEntry): void {
    this.graph.removeVertex(entry.vertex);
    this.byEpoch.delete(entry.record.epoch);
    this.byVertex[entry.vertex] = undefined;
    this.unreachable.delete(entry);
  }

  setLive(entry: MemberEntry, isLive: boolean): void {
    if (entry.isLive === isLive) return;
    entry.isLive = isLive;
    this.toggleHash(entry.record);
  }

  /** Searches the graph if it has changed, and calls `onChanged` for each entry whose reachability has changed. */
  search(now: number, onChanged: (entry: MemberEntry) => void): void {
    if (!this.graph.isDirty) return;
    this.graph.search((vertex) => {
      const entry = this.at(vertex);
      entry.since = Math.floor(now);
      entry.lostTime = 0;
      if (this.isReachable(entry)) this.unreachable.delete(entry);
      else this.unreachable.add(entry);
      onChanged(entry);
    });
  }

  /** Applies the difference between an entry's previous neighbors and its current ones. Both lists are sorted. */
  private updateEdges({ record, vertex }: MemberEntry, before: readonly string[]): void {
    const after = record.neighbors;
    for (let i = 0, j = 0; i < before.length || j < after.length;) {
      if (before[i] === after[j]) {
        i++;
        j++;
      } else if (j === after.length || (i < before.length && (before[i] as string) < (after[j] as string))) {
        const other = this.byEpoch.get(before[i++] as string);
        if (other !== undefined) this.graph.disconnect(vertex, other.vertex);
      } else {
        const other = this.byEpoch.get(after[j++] as string);
        if (other !== undefined && listsNeighbor(other.record, record.epoch)) this.graph.connect(vertex, other.vertex);
      }
    }
  }

  private toggleHash(record: MemberRecord): void {
    const { hash, range } = infoOf(record);
    this.hash ^= hash;
    this.rangeHashes[range] = (this.rangeHashes[range] as number) ^ hash;
  }

  get entries(): Iterable<MemberEntry> {
    return this.byEpoch.values();
  }

  checkInvariants(): void {
    let hash = 0;
    for (const { record, vertex, isLive } of this.entries) {
      if (isLive) hash ^= infoOf(record).hash;
      const edges = this.graph.edgesOf(vertex);
      let mutualCount = 0;
      let edgeCount = 0;
      for (const epoch of record.neighbors) {
        const other = this.find(epoch);
        if (other === undefined || !other.record.neighbors.includes(record.epoch)) continue;
        mutualCount++;
        if (edges.includes(other.vertex)) edgeCount++;
      }
      invariant(
        edgeCount === mutualCount && edgeCount === edges.length,
        'the member graph has exactly the links that both records list',
        { name: record.name, neighbors: record.neighbors, edges },
      );
    }
    let rangeHash = 0;
    for (const each of this.rangeHashes) rangeHash ^= each;
    const values = { expected: hash, hash: this.hash, rangeHash };
    invariant(hash === this.hash && hash === rangeHash, 'the hashes cover exactly the live records', values);
  }
}
