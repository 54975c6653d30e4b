// Logs when the replication of an origin stalls, and when the stall ends.

import { STALL_CAUSES, type Stall, type StallCause } from '../../core/delivery/stall-detector.js';
import { formatAddress } from '../../core/protocol/address.js';
import { nodeNameOf } from '../../core/protocol/epoch.js';
import { escapeName } from '../../text/escape.js';
import { splitOrigin } from '../../text/origin.js';
import { LogThrottle } from './log-throttle.js';
import type { DiagnosticReporter } from './logger.js';

const STALL_CHECK_INTERVAL_MS = 2_000;
/** Maximum number of warnings per minute. A peer can make up any number of origins. */
const MAX_STALL_WARNINGS = 5;

/** Logs each stall once, and again if its cause changes. */
export class StallLogger {
  /** The cause that was last logged for each origin that is still stalled. */
  private readonly logged = new Map<string, StallCause>();
  /** Time of the last check, in monotonic milliseconds. */
  private checkedAt = Number.NEGATIVE_INFINITY;
  private readonly throttle = new LogThrottle(MAX_STALL_WARNINGS, () => this.checkedAt);

  constructor(
    private readonly listStalls: (now: number) => readonly Stall[],
    private readonly report: DiagnosticReporter,
  ) {}

  /** Logs the changes since the last check, unless that check was recent. `now` is in monotonic milliseconds. */
  check(now: number): void {
    if (now < this.checkedAt + STALL_CHECK_INTERVAL_MS) return;
    this.checkedAt = now;
    const stalls = this.listStalls(now);
    const stalled = new Set(stalls.map(({ origin }) => origin));
    for (const key of this.logged.keys()) {
      if (stalled.has(key)) continue;
      this.logged.delete(key);
      const origin = nodeNameOf(key);
      this.report('info', `replication of "${escapeName(origin)}" is no longer stalled`, splitOrigin(key));
    }
    for (const stall of stalls)
      if (this.logged.get(stall.origin) !== stall.cause && this.throttle.allows(`${stall.cause} ${stall.origin}`))
        this.warn(stall, stalls.length, now);
  }

  private warn(stall: Stall, stalledOrigins: number, now: number): void {
    const { nextId, peerNextId, since, cause, awaited } = stall;
    const [origin, peer] = [nodeNameOf(stall.origin), formatAddress(stall.peer)];
    const explanation =
      awaited === undefined
        ? `likely cause: ${STALL_CAUSES[cause]}`
        : `this node is waiting for "${escapeName(awaited)}", which is running and may have the message; check its load and its connection to this node`;
    this.logged.set(stall.origin, cause);
    this.report(
      'warn',
      `replication of "${escapeName(origin)}" has stalled: message ${nextId} has been missing for ${Math.round((now - since) / 1_000)} s, although ${peer} has reached ID ${peerNextId - 1}; ${explanation}`,
      { ...splitOrigin(stall.origin), peer, cause, stalledOrigins },
    );
  }
}
