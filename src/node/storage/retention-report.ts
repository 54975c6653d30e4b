// Describes what retention has deleted, for the node's log.

import { formatCount } from '../../text/format.js';
import { LogThrottle } from '../logging/log-throttle.js';
import type { Deletion, DeletionReason } from './log/retention.js';
import type { NodeStorageOptions } from './storage-host.js';

const REASONS: Record<DeletionReason, string> = {
  age: 'because of --retention-age',
  size: 'because of --retention-size',
  'full disk':
    'because the disk is full, although less than --retention-size remains; lower the limit or add disk space',
};

/** Reports each deletion. Deletions that the user may not expect are warnings. */
export class RetentionReporter {
  /** A node without neighbors deletes its only copies all the time. */
  private readonly throttle: LogThrottle;

  constructor(private readonly options: Pick<NodeStorageOptions, 'clock' | 'onRetention'>) {
    this.throttle = new LogThrottle(1, () => options.clock.now());
  }

  /** @param hasOnlyCopies Whether the entries include messages of this node that no neighbor is known to have. */
  report({ from, to, reason }: Deletion, hasOnlyCopies: boolean): void {
    if (from === to) return;
    const isWarning = reason === 'full disk' || (hasOnlyCopies && this.throttle.allows('only copies'));
    const offsets = to === from + 1 ? `offset ${to}` : `offsets ${from + 1} to ${to}`;
    const loss = hasOnlyCopies ? '; this node published some of them, and no reachable neighbor has a copy' : '';
    this.options.onRetention?.(
      isWarning ? 'warn' : 'info',
      `retention deleted ${formatCount(to - from, 'message')} at ${offsets} ${REASONS[reason]}${loss}`,
    );
  }
}
