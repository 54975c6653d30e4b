// Logs changes to the member list. A mass event, such as joining a cluster of 1,000 members or a partition, produces a
// few lines about individual members and then one summary per interval.

import type { Member, MemberChangeReason } from '../../core/protocol/member.js';
import { escapeName } from '../../text/escape.js';
import { LogThrottle } from './log-throttle.js';
import type { DiagnosticReporter } from './logger.js';

const INTERVAL_MS = 10_000;
/** Maximum number of changes per interval that are logged individually. */
const MAX_LINES_PER_INTERVAL = 20;

const MESSAGES: Readonly<Record<MemberChangeReason, string>> = {
  joined: 'member joined',
  recovered: 'member recovered',
  restarted: 'member restarted',
  updated: 'member changed its tags or address',
  unreachable: 'member failed',
  left: 'member left',
  'name-conflict': 'member left because its name was in use',
  forgotten: 'forgot a departed member',
};

/** Logs member changes at the info level, at a limited rate. */
export class MemberLogger {
  private readonly throttle: LogThrottle;
  /** Number of changes so far. Each change has its own throttle key, because one member can change repeatedly. */
  private changeCount = 0;
  /** Number of changes since the last summary that were not logged, by reason. */
  private readonly omitted = new Map<MemberChangeReason, number>();
  private timer: NodeJS.Timeout | undefined;

  constructor(
    private readonly report: DiagnosticReporter,
    maxLines = MAX_LINES_PER_INTERVAL,
  ) {
    this.throttle = new LogThrottle(maxLines, () => performance.now(), INTERVAL_MS);
  }

  log({ name, address }: Pick<Member, 'name' | 'address'>, reason: MemberChangeReason): void {
    if (this.throttle.allows(String(++this.changeCount)))
      return this.report('info', MESSAGES[reason], { member: escapeName(name), address: escapeName(address) });
    this.omitted.set(reason, (this.omitted.get(reason) ?? 0) + 1);
    this.timer ??= setTimeout(() => this.flush(), INTERVAL_MS).unref();
  }

  /** Logs a summary of the omitted changes, if there are any. */
  flush(): void {
    clearTimeout(this.timer);
    if (this.omitted.size > 0)
      this.report(
        'info',
        'more members changed; run "peerster members" for the current list',
        Object.fromEntries(this.omitted),
      );
    this.omitted.clear();
    this.timer = undefined;
  }
}
