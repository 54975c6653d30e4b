// Describes what retention has deleted, for the node's log.

import { formatCount } from '../../text/format.js';
import { LogThrottle } from '../logging/log-throttle.js';
import type { Deletion, DeletionReason } from './log/retention.js';
import type { NodeStorageOptions } from './storage-host.js';

const REASONS: Record<DeletionReason, string> = {
  age: 'because of --retention-age',
  size: 'because of --retention-size',
  'full disk':
    'because the disk is full, although the rest of the log is smaller than --retention-size; lower the limit or add disk space',
};

/** Reports each deletion. Deletions that the user may not expect are warnings. */
export class RetentionReporter {
  /** A node without neighbors deletes its only copies all the time. */
  private readonly throttle: LogThrottle;
  /** The consecutive segments that the current pass of retention has deleted. */
  private pending: (Deletion & { readonly hasOnlyCopies: boolean }) | undefined;

  constructor(private readonly options: Pick<NodeStorageOptions, 'clock' | 'onRetention'>) {
    this.throttle = new LogThrottle(1, () => options.clock.now());
  }

  /** @param hasOnlyCopies Whether the entries include messages of this node that no neighbor is known to have. */
  add({ from, to, reason }: Deletion, hasOnlyCopies: boolean): void {
    if (from === to || this.options.onRetention === undefined) return;
    if (this.pending?.reason !== reason) this.flush();
    const { pending } = this;
    if (pending === undefined) this.options.clock.after(0, () => this.flush());
    this.pending = { from: pending?.from ?? from, to, reason, hasOnlyCopies: pending?.hasOnlyCopies || hasOnlyCopies };
  }

  private flush(): void {
    if (this.pending === undefined) return;
    const { from, to, reason, hasOnlyCopies } = this.pending;
    this.pending = undefined;
    const isWarning = reason === 'full disk' || (hasOnlyCopies && this.throttle.allows('only copies'));
    const offsets = to === from + 1 ? `offset ${to}` : `offsets ${from + 1} to ${to}`;
    const loss = hasOnlyCopies ? '; this includes messages of this node that no reachable neighbor has' : '';
    this.options.onRetention?.(
      isWarning ? 'warn' : 'info',
      `retention deleted ${formatCount(to - from, 'message')} at ${offsets} ${REASONS[reason]}${loss}`,
    );
  }
}
