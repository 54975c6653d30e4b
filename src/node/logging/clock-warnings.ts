// Logs the signs of a wrong clock. See "A node warns about clock skew" in docs/guides/troubleshooting.md.

import type { ClockWarning } from '../../core/protocol/context.js';
import { LogThrottle } from './log-throttle.js';
import type { DiagnosticReporter } from './logger.js';

/** Maximum number of neighbors about which the node warns per minute. */
const MAX_WARNINGS = 8;

/** Returns a function that logs clock warnings, at most once a minute for each neighbor. */
export function createClockWarner(report: DiagnosticReporter): (warning: ClockWarning) => void {
  const neighbors = new LogThrottle(MAX_WARNINGS, () => performance.now());
  return (warning) => {
    if (neighbors.allows(warning.neighbor))
      report(
        'warn',
        `clock skew: a neighbor's clock is ${warning.offsetMs > 0 ? 'ahead of' : 'behind'} this node's clock; synchronize the clocks, for example with NTP`,
        { neighbor: warning.neighbor, seconds: Math.round(Math.abs(warning.offsetMs) / 1_000) },
      );
  };
}
