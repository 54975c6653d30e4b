// Remembers which rumors each node had when a watch of all nodes started.
//
// A node that loses its log receives the old rumors again from its peers, and a watch of new messages must not deliver
// them. A watch of a single node sends the node's version vector to the client for that purpose. The version vectors of
// all nodes are too large for a response, so the server keeps them, and the watch's resume tokens contain their ID.

import { createHash } from 'node:crypto';
import type { VersionVectorEntry } from '../../../gen/peerster/v1/node.js';

/** Number of version vector entries above which the least recently used starts are discarded. */
export const MAX_ENTRY_COUNT = 100_000;
const ID_LENGTH = 12;

/** The nonempty version vectors, by node name. */
export type WatchStart = ReadonlyMap<string, readonly VersionVectorEntry[]>;

/** The starts of one network's watches. A watch whose start was discarded may repeat old rumors after a reset entry. */
export class WatchStarts {
  private readonly starts = new Map<string, WatchStart>();
  private entryCount = 0;

  /** Stores a start and returns its ID. The ID depends only on the first resume token, so that runs are reproducible. */
  add(resumeToken: string, start: WatchStart): string {
    const id = createHash('sha256').update(resumeToken).digest('base64url').slice(0, ID_LENGTH);
    this.delete(id);
    this.entryCount += countEntries(start);
    for (const oldId of this.starts.keys()) if (this.entryCount > MAX_ENTRY_COUNT) this.delete(oldId);
    this.starts.set(id, start);
    return id;
  }

  /** Returns the start with this ID, which is empty if the ID is unknown. */
  get(id: string): WatchStart {
    const start = this.starts.get(id);
    if (start === undefined) return new Map();
    this.starts.delete(id); // Reinsert the entry, so that the map orders it as the most recently used.
    this.starts.set(id, start);
    return start;
  }

  private delete(id: string): void {
    this.entryCount -= countEntries(this.get(id));
    this.starts.delete(id);
  }
}

function countEntries(start: WatchStart): number {
  return [...start.values()].reduce((count, vector) => count + vector.length, 0);
}
