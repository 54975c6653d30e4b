// Finds the rumor at which a peer can start to verify an origin's hash chain after a gap (H5 in
// docs/reference/protocol.md). Only the first message of a series has a signature, so an anchor may be up to one series
// away from the ID that the peer wants.

import { hasSignature, type Rumor } from '../protocol/packet.js';
import type { Origin } from './origin.js';
import { MAX_SERIES_LENGTH } from './signatures.js';

/**
 * Returns the last signed rumor before `wantedId` if there is one nearby, and otherwise the first signed rumor that
 * follows. If only the unsigned end of a series remains, returns its first message, which shows the peer that the origin
 * is signed. Returns undefined for an unsigned origin, and `loading` if a rumor must first be read from disk.
 */
export function findAnchor(origin: Origin, wantedId: number): Rumor | 'loading' | undefined {
  const isRetained = (id: number): boolean => id >= origin.firstRetainedId && id < origin.nextId;
  // The disk is read forward. Request the lowest ID first, so that one read covers the whole backward search.
  origin.get(Math.max(origin.firstRetainedId, Math.min(wantedId, origin.nextId) - MAX_SERIES_LENGTH));
  for (let id = Math.min(wantedId, origin.nextId) - 1, left = MAX_SERIES_LENGTH; left > 0; id--, left--) {
    const rumor = origin.get(id);
    if (rumor === undefined && isRetained(id)) return 'loading';
    if (rumor === undefined || (rumor.text !== '' && rumor.raw === undefined)) break;
    if (hasSignature(rumor)) return rumor;
  }
  let first: Rumor | undefined;
  for (let id = Math.max(wantedId, origin.firstRetainedId), left = MAX_SERIES_LENGTH; left > 0; left--) {
    const stored = origin.get(id);
    if (stored === undefined && isRetained(id)) return 'loading';
    const rumor = stored && (origin.findCoveringRumor(stored) ?? stored);
    if (rumor?.raw === undefined) break;
    if (hasSignature(rumor)) return rumor;
    first ??= rumor;
    id = rumor.id + 1;
  }
  return first;
}
