// Checks what a node of the soak test returns from ListMessages, and what its retention has deleted.

import type { TraceChecker, WatchEvent } from '../../support/trace-checker.js';
import type { SoakNode } from './soak-node.js';

/** Time by which deletion may lag, as a fraction of the age limit. A segment spans about an eighth of the limit. */
const MAX_AGE_EXCESS = 0.5;

/**
 * Checks a node's listing against the acknowledged messages and against the node's watcher. The listing must have every
 * entry that the watcher has received, except for a prefix that retention may delete.
 *
 * @param ageOf Returns the time since a message was sent to its publisher, in milliseconds.
 */
export async function checkListing(
  node: SoakNode,
  checker: TraceChecker,
  ageOf: (text: string) => number,
): Promise<void> {
  const { bytes, ageMs = Number.POSITIVE_INFINITY } = node.retention;
  const watched = [...node.trace.events];
  const { entries, isTruncated } = await node.list();
  const name = `${node.name} (listing)`;
  const fail = (problem: string): void => void checker.failures.add(`${name} ${problem}`);
  checker.checkTraces([{ name, events: entries, isPartial: isTruncated }]);

  const listed = new Map(entries.map((entry) => [entry.offset, entry]));
  const firstOffset = isTruncated ? (entries[0]?.offset ?? Number.POSITIVE_INFINITY) : 1;
  for (const entry of watched) {
    const { offset } = entry;
    if (offset >= firstOffset) {
      const other = listed.get(offset);
      if (other === undefined) return fail(`omits offset ${offset}`);
      if (contentOf(other) !== contentOf(entry)) return fail(`differs from the watch at offset ${offset}`);
    } else if (bytes === undefined && 'text' in entry && ageOf(entry.text) < ageMs)
      return fail(`omits offset ${offset}, which retention must keep`);
  }
}

/**
 * Returns the ways in which an idle node's log violates its retention limits. A violation can be temporary, because a
 * restarted node keeps its own messages until its neighbors have had time to reply.
 */
export async function findRetentionViolations(node: SoakNode): Promise<readonly string[]> {
  const { bytes, ageMs } = node.retention;
  const { entries, isTruncated } = await node.list();
  const [oldestBytes = 0, ...others] = node.measureSegments();
  const otherBytes = others.reduce((sum, size) => sum + size, 0);
  const oldestAgeMs = Date.now() - (entries[0]?.receivedAt ?? Date.now());
  const violations: string[] = [];
  if (bytes !== undefined && otherBytes > bytes)
    violations.push(`keeps ${otherBytes} bytes after its oldest segment, but its limit is ${bytes}`);
  if (bytes !== undefined && ageMs === undefined && isTruncated && oldestBytes + otherBytes < bytes)
    violations.push(`keeps only ${oldestBytes + otherBytes} bytes, but its limit is ${bytes}`);
  if (ageMs !== undefined && oldestAgeMs > ageMs * (1 + MAX_AGE_EXCESS))
    violations.push(`has kept an entry for ${oldestAgeMs} ms, but its limit is ${ageMs} ms`);
  return violations.map((violation) => `${node.name} ${violation}`);
}

function contentOf(event: WatchEvent): string {
  return 'text' in event ? event.text : `${event.epoch}:${event.firstId}-${event.lastId}`;
}
