// Tracks the epoch in which each node of a cluster has published most recently, for requests that omit the epoch.

import { joinOrigin, nodeNameOf } from '../../core/protocol/epoch.js';
import { validateEpoch } from '../../text/origin.js';
import type { Engine } from '../engines/engine.js';

/** The origin under which each node of a cluster has published most recently. */
export class LatestOrigins {
  private readonly byName = new Map<string, string>();

  constructor(engine: Engine) {
    engine.observe({
      onAccepted: (_at, _node, origin, id, from) => {
        const isPublication = id > 0 && from < 0;
        if (isPublication && nodeNameOf(origin) !== origin) this.byName.set(nodeNameOf(origin), origin);
      },
    });
  }

  /**
   * Returns the origin that a request refers to. Without an epoch, this is the node's latest epoch. Throws
   * INVALID_REQUEST if the epoch is malformed.
   */
  resolve({ origin, epoch = '' }: { readonly origin: string; readonly epoch?: string | undefined }): string {
    validateEpoch(epoch);
    return epoch === '' ? (this.byName.get(origin) ?? origin) : joinOrigin(origin, epoch);
  }
}
