// The few info lines that a running node logs by default: its readiness, and the members that fail or return.

import type { MemberChangeReason } from '../../core/protocol/member.js';
import type { NodeControl } from '../../node/control/node-control.js';
import { findReadinessProblem } from '../../node/control/readiness.js';
import type { Logger } from '../../node/logging/logger.js';
import { MemberLogger } from '../../node/logging/member-logger.js';

const OUTAGE_REASONS: readonly MemberChangeReason[] = ['unreachable', 'recovered', 'restarted'];
/** Maximum number of members per interval that get a line of their own. A summary counts the others. */
const MAX_MEMBER_LINES = 5;

/** Logs when a node first becomes ready, which may be at once, and whether it stores anything. */
export function logReadiness(node: NodeControl, logger: Logger): void {
  const { storage } = node;
  const log = (): void =>
    storage === undefined
      ? logger.announce('node is ready; it stores nothing on disk, because --data is not set')
      : logger.announce('node is ready; it stores its messages on disk', { data: storage.directory });
  if (node.query(findReadinessProblem) === undefined) return log();
  // The wait rejects if the node closes first.
  node.until((core) => findReadinessProblem(core) === undefined).then(log, () => {});
}

/** Logs the members that fail or return, unless the log level already includes all member changes. */
export function logOutages(node: NodeControl, logger: Logger): void {
  if (logger.isEnabled('info')) return;
  const members = new MemberLogger((_, message, fields) => logger.announce(message, fields), MAX_MEMBER_LINES);
  node.closing.addEventListener('abort', () => members.flush(), { once: true });
  node.onEvent(new Set(['member']), (event) => {
    if (event.kind === 'member' && OUTAGE_REASONS.includes(event.reason)) members.log(event.member, event.reason);
  });
}
