// Tracks the epoch in which each node has published most recently, for requests that omit the epoch.

import { hasEpoch, joinOrigin, nodeNameOf } from '../../../core/protocol/epoch.js';
import type { VersionVectorEntry } from '../../../gen/peerster/v1/node.js';
import { originOf, splitOrigin, validateEpoch } from '../../../text/origin.js';
import type { Engine } from '../../engines/engine.js';

/** The origin under which each node has published most recently. */
export class LatestOrigins {
  private readonly byName = new Map<string, string>();
  /** Every origin that has published. A restarted node reports the publications in its stored log again. */
  private readonly known = new Set<string>();
  private readonly listeners = new Set<(name: string) => void>();

  constructor(engine: Engine) {
    engine.observe({
      onAccepted: (_at, _node, origin, id, from) => {
        const isPublication = id > 0 && from < 0;
        if (!isPublication || !hasEpoch(origin) || this.known.has(origin)) return;
        this.known.add(origin);
        this.byName.set(nodeNameOf(origin), origin);
        for (const listener of this.listeners) listener(nodeNameOf(origin));
      },
    });
  }

  /** Calls `listener` whenever a node first publishes in an epoch. Returns a function that removes the listener. */
  onChange(listener: (name: string) => void): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  /**
   * Returns the origin that a request refers to. Without an epoch, this is the node's latest epoch. Throws
   * INVALID_REQUEST if the epoch is malformed.
   */
  resolve({ origin, epoch = '' }: { readonly origin: string; readonly epoch?: string | undefined }): string {
    validateEpoch(epoch);
    return epoch === '' ? (this.byName.get(origin) ?? origin) : joinOrigin(origin, epoch);
  }

  /**
   * Adds an entry without rumors for each name in a version vector that resolves to an epoch outside the vector. Clients
   * omit the epoch of a name that has one entry, so a wait for the vector would otherwise refer to the wrong epoch.
   */
  disambiguate(vector: readonly VersionVectorEntry[]): VersionVectorEntry[] {
    const absent = new Set(vector.flatMap(({ origin }) => this.byName.get(origin) ?? []));
    for (const entry of vector) absent.delete(originOf(entry));
    return [...Array.from(absent, (origin) => ({ ...splitOrigin(origin), lastId: 0 })), ...vector];
  }
}
