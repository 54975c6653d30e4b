// Watches of cluster members on top of the WatchMembers RPC.
//
// The watch needs no resume token, because every stream starts with a snapshot. As in watch.ts, the stream never
// advances an emulated network. A blocking ListMembers call does, and only while the reader waits for an update.

import { type CallOptions, Status } from 'nice-grpc-common';
import type { Member, MemberChange, MemberSnapshot } from '../../../src/gen/peerster/v1/node.js';
import type { Connection } from './connect.js';
import { toDuration } from './durations.js';
import { PeersterError } from './errors.js';
import {
  DEFAULT_VIRTUAL_TIMEOUT_MS,
  StreamDeadline,
  type StreamState,
  type WatchOptions,
  withReconnection,
} from './watch.js';

/** An item of `Node.watchMembers`: the complete list of members, or a change to one member. */
export type MemberUpdate =
  | ({ readonly kind: 'snapshot' } & MemberSnapshot)
  | ({ readonly kind: 'change'; readonly member: Member } & Omit<MemberChange, 'member'>);

/** Options for `Node.watchMembers`. The timeout applies to each update. */
export type MemberWatchOptions = Omit<WatchOptions, 'from' | 'resumeToken' | 'filter'>;

/** Implements `Node.watchMembers`. */
export function watchMemberUpdates(
  connection: Connection,
  options: MemberWatchOptions,
): AsyncGenerator<MemberUpdate, void> {
  const state: StreamState = { hasSubscribed: false, isVirtual: false };
  return withReconnection(() => readUpdates(connection, state, options), state, options, noChangeError);
}

/** Yields the updates of one WatchMembers stream. */
async function* readUpdates(
  connection: Connection,
  state: StreamState,
  options: MemberWatchOptions,
): AsyncGenerator<MemberUpdate> {
  const { timeout, advanceTime } = options;
  const deadline = new StreamDeadline(state, options);
  let isFirst = true;
  try {
    for await (const { event, revision, virtualTime } of connection.node.watchMembers({}, deadline.callOptions)) {
      deadline.clear();
      if (isFirst) options.onSubscribed?.(state.hasSubscribed);
      isFirst = false;
      state.hasSubscribed = true;
      state.isVirtual = virtualTime;
      if (event?.$case === 'snapshot') yield { kind: 'snapshot', ...event.value };
      else if (event?.$case === 'change')
        yield { kind: 'change', ...event.value, member: event.value.member as Member };
      if (virtualTime && advanceTime !== false)
        await advanceToChange(connection, revision, timeout, deadline.callOptions);
      else if (!virtualTime && timeout !== undefined) deadline.failAfter(timeout, noChangeError(timeout));
    }
  } catch (error) {
    throw deadline.explain(error);
  } finally {
    deadline.clear();
  }
}

/** Runs an emulated network until the node's members have changed since `revision`. Throws `TIMED_OUT`. */
async function advanceToChange(
  connection: Connection,
  revision: string,
  timeout: number | undefined,
  options: CallOptions,
): Promise<void> {
  const ms = timeout ?? DEFAULT_VIRTUAL_TIMEOUT_MS;
  const page = await connection.node.listMembers({ pageSize: 1, revision, waitTimeout: toDuration(ms) }, options);
  if (page.revision === revision) throw noChangeError(ms);
}

function noChangeError(timeout: number): PeersterError {
  return new PeersterError(Status.DEADLINE_EXCEEDED, 'TIMED_OUT', `no member changed within ${timeout} ms`);
}
