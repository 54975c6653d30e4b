// NodeService handlers for cluster membership: ListMembers, WatchMembers and Join.
//
// Changes are not stored in a log, so each watcher has its own bounded queue. A watcher that overflows its queue
// receives a new snapshot instead. A snapshot is taken in the same event-loop iteration in which the queue is emptied,
// so every change is either part of the snapshot or follows it.

import { toTimestamp } from '../../../clients/typescript/src/durations.js';
import type { Membership } from '../../core/membership/membership.js';
import { epochOf } from '../../core/protocol/epoch.js';
import { invalidRequest, PeersterError } from '../../core/protocol/errors.js';
import type { NodeEvent } from '../../core/protocol/events.js';
import { LIMITS } from '../../core/protocol/limits.js';
import * as api from '../../gen/peerster/v1/node.js';
import { awaitChange } from '../../node/control/change-notifier.js';
import { requireMembership } from '../../node/control/membership.js';
import type { NodeControl } from '../../node/control/node-control.js';
import { findAccount } from '../call-budget.js';
import { scheduleBeforeDeadline } from '../call-context.js';
import { toMilliseconds } from '../messages/durations.js';
import { stringToEnum } from '../messages/enums.js';
import { toMemberMessage, toMemberPredicate } from '../messages/member-messages.js';
import { paginate } from '../messages/pages.js';
import type { ServiceHandlers } from '../rpc-method.js';
import type { NodeHandler, ServiceContext } from '../service-context.js';
import { toWaitOptions } from './messages.js';

type Handlers = ServiceHandlers<typeof api.NodeServiceDefinition>;

/** A change to a member, with the time of the change and the revision after it. */
interface Change {
  readonly event: Extract<NodeEvent, { kind: 'member' }>;
  readonly at: number;
  readonly revision: string;
}

/**
 * The last revision number that any feed in this process has used. A node that restarts with its memory keeps its epoch
 * but gets a new feed, which must not repeat a revision.
 */
let lastRevisionNumber = 0;

/** Assigns a revision to each change of a node's members, and passes the changes on to the waiting calls. */
class MemberFeed {
  readonly membership: Membership;
  readonly watchers = new Set<(change: Change) => void>();
  revision: string;

  /** Listens to the node until the service shuts down. Throws INVALID_STATE if the node runs without membership. */
  constructor({ control, notifier, shutdownSignal }: ServiceContext) {
    notifier.checkOpen();
    this.membership = control.query(requireMembership);
    const epoch = control.query(({ origin }) => epochOf(origin));
    const nextRevision = (): string => `${epoch}.${(++lastRevisionNumber).toString(36)}`;
    this.revision = nextRevision();
    const unsubscribe = control.onEvent(new Set(['member']), (event) => {
      if (event.kind !== 'member') return;
      this.revision = nextRevision();
      const change = { event, at: control.clock.now(), revision: this.revision };
      for (const watcher of this.watchers) watcher(change);
      notifier.wakeAll();
    });
    shutdownSignal.addEventListener('abort', unsubscribe, { once: true });
  }
}

/** Creates the ListMembers and WatchMembers handlers of one node. The node has no listener until one is called. */
export function createMemberReaders(context: ServiceContext): Pick<Handlers, 'listMembers' | 'watchMembers'> {
  let feed: MemberFeed | undefined;
  const openFeed = (): MemberFeed => (feed ??= new MemberFeed(context));
  return {
    listMembers: (request, call) => listMembers({ context, feed: openFeed() }, request, call),
    watchMembers: (request, call) => watchMembers({ context, feed: openFeed() }, request, call),
  };
}

interface ReaderContext {
  readonly context: ServiceContext;
  readonly feed: MemberFeed;
}

/** Returns a page of members, after waiting for a change if `wait_timeout` is set. Throws INVALID_REQUEST or CLOSED. */
const listMembers: NodeHandler<'listMembers', ReaderContext> = async ({ context, feed }, request, call) => {
  const { control, notifier } = context;
  const { filter, revision, waitTimeout } = request;
  const matches = toMemberPredicate(filter);
  if ((waitTimeout === undefined) !== (revision === ''))
    throw invalidRequest('wait_timeout and revision must be set together; use the revision of an earlier response');
  if (waitTimeout !== undefined) {
    const wait = { ...toWaitOptions({}, call), timeout: toMilliseconds(waitTimeout, 'wait_timeout') };
    if (feed.revision === revision) await awaitChange(control, notifier, () => feed.revision !== revision, wait);
  }
  const members = describeMembers(control, feed.membership).filter(matches);
  const criteria = JSON.stringify([
    filter?.states ?? [],
    Object.entries(filter?.tags ?? {})
      .map(String)
      .sort(),
  ]);
  const { page, nextPageToken } = paginate(members, request, `members of ${control.info.name} ${criteria}`);
  return { members: [...page], nextPageToken, revision: feed.revision };
};

export function describeMembers(control: NodeControl, membership: Membership): api.Member[] {
  return membership.list().map((member) => toMemberMessage(control, member));
}

/** Streams a snapshot and then the changes until the call ends. Throws CLOSED when the node closes. */
const watchMembers: NodeHandler<'watchMembers', ReaderContext> = async function* ({ context, feed }, _, call) {
  const { signal } = call;
  const account = findAccount(call);
  const { control, notifier } = context;
  const virtualTime = control.clock.isVirtual;
  const queue: Change[] = [];
  let missedChangeCount = 0;
  const enqueue = (change: Change): void => {
    if (missedChangeCount > 0) missedChangeCount++;
    else if (queue.push(change) > LIMITS.queuedMemberChanges) {
      missedChangeCount = queue.splice(0).length;
      control.limits?.record('queuedMemberChanges');
    }
    account?.resize('queue', queue.length * CHANGE_BYTES);
  };
  const takeSnapshot = (): api.WatchMembersResponse => {
    const value = { members: describeMembers(control, feed.membership), missedChangeCount };
    missedChangeCount = 0;
    return { event: { $case: 'snapshot', value }, revision: feed.revision, virtualTime };
  };
  const waiter = notifier.register(signal);
  feed.watchers.add(enqueue);
  try {
    yield takeSnapshot();
    while (!signal.aborted) {
      // Deliver the queued changes even if the node is closing, because the last change is the node's own departure.
      const change = queue.shift();
      account?.resize('queue', queue.length * CHANGE_BYTES);
      if (change === undefined) notifier.checkOpen();
      if (change !== undefined)
        yield { event: { $case: 'change', value: toChange(control, change) }, revision: change.revision, virtualTime };
      else if (missedChangeCount > 0) yield takeSnapshot();
      else await waiter.wait();
    }
  } finally {
    feed.watchers.delete(enqueue);
    notifier.unregister(waiter);
  }
};

/** Estimated memory of a queued change, in bytes. */
const CHANGE_BYTES = 256;

export function toChange(control: NodeControl, { event, at }: Pick<Change, 'event' | 'at'>): api.MemberChange {
  return {
    member: toMemberMessage(control, event.member),
    reason: stringToEnum(api.MemberChangeReason, event.reason),
    time: toTimestamp(control.wallTime(at)),
  };
}

/** Joins a cluster. Throws the errors of `NodeControl.join`, and TIMED_OUT shortly before the call's deadline. */
export const joinCluster: NodeHandler<'join'> = async ({ control }, { addresses, timeout }, call) => {
  const deadline = new AbortController();
  const message = "no seed accepted this node before the call's deadline; the node keeps trying in the background";
  const cancelDeadline = scheduleBeforeDeadline(call, () => deadline.abort(new PeersterError('TIMED_OUT', message)));
  try {
    const reached = await control.join(addresses, {
      timeout: timeout === undefined ? undefined : toMilliseconds(timeout, 'timeout'),
      signal: AbortSignal.any([call.signal, deadline.signal]),
    });
    return { reachedAddresses: [...reached] };
  } finally {
    cancelDeadline();
  }
};
