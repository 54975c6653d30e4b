// Logs the signs of a wrong clock. See "Messages are dropped as expired" in docs/guides/troubleshooting.md.

import type { ClockWarning } from '../../core/protocol/context.js';
import { splitOrigin } from '../../text/origin.js';
import { LogThrottle } from './log-throttle.js';
import type { DiagnosticReporter } from './logger.js';

/** Maximum number of neighbors, and of origins, about which the node warns per minute. */
const MAX_WARNINGS = 8;

/** Returns a function that logs clock warnings, at most once a minute for each neighbor and each origin. */
export function createClockWarner(report: DiagnosticReporter): (warning: ClockWarning) => void {
  const now = (): number => performance.now();
  const [neighbors, origins] = [new LogThrottle(MAX_WARNINGS, now), new LogThrottle(MAX_WARNINGS, now)];
  return (warning) => {
    if (warning.kind === 'skew' && neighbors.allows(warning.neighbor))
      report(
        'warn',
        `clock skew: a neighbor's clock is ${warning.offsetMs > 0 ? 'ahead of' : 'behind'} this node's clock; synchronize the clocks, for example with NTP`,
        { neighbor: warning.neighbor, seconds: Math.round(Math.abs(warning.offsetMs) / 1_000) },
      );
    else if (warning.kind === 'expired' && origins.allows(warning.origin))
      report(
        'warn',
        "refused messages as expired because they are older than originExpiry; if they are recent, correct this node's clock or the publisher's clock",
        { ...splitOrigin(warning.origin), ageSeconds: Math.round(warning.ageMs / 1_000) },
      );
  };
}
