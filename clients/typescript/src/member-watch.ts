// Watches of cluster members on top of the WatchMembers RPC.
//
// The watch needs no resume token, because every stream starts with a snapshot. As in watch.ts, the stream never
// advances an emulated network. A blocking ListMembers call does, and only during a foreground wait.

import { type CallOptions, Metadata, Status } from 'nice-grpc-common';
import type { Member, MemberChange, MemberSnapshot } from '../../../src/gen/peerster/v1/node.js';
import type { Connection } from './connect.js';
import { toDuration } from './durations.js';
import { asTransientError, PeersterError } from './errors.js';
import {
  DEFAULT_VIRTUAL_TIMEOUT_MS,
  type InternalWatchOptions,
  StreamDeadline,
  type StreamState,
  Subscription,
  virtualTimeoutError,
  type WatchOptions,
  withReconnection,
} from './watch.js';
import { WATCH_METADATA_KEY } from './watch-metadata.js';

/** An item of `Node.watchMembers`: the complete list of members, or a change to one member. */
export type MemberUpdate =
  | ({ readonly kind: 'snapshot' } & MemberSnapshot)
  | ({ readonly kind: 'change'; readonly member: Member } & Omit<MemberChange, 'member'>);

/** Options for `Node.watchMembers`. The timeout applies to each update. */
export type MemberWatchOptions = Omit<WatchOptions, 'from' | 'resumeToken' | 'filter'>;

/** The state of a member watch that survives reconnections. */
interface MemberWatchState extends StreamState {
  /** Revision of the latest response. */
  revision: string;
}

/** Implements `Node.watchMembers`. */
export function watchMemberUpdates(connection: Connection, options: MemberWatchOptions): Subscription<MemberUpdate> {
  const state: MemberWatchState = { hasSubscribed: false, isVirtual: false, revision: '' };
  return new Subscription<MemberUpdate>(
    (each) => withReconnection(() => readUpdates(connection, state, each), state, each, noChangeError),
    options,
    state,
    noChangeError,
  );
}

/** Yields the updates of one WatchMembers stream, and an error for each wait that times out in virtual time. */
async function* readUpdates(
  connection: Connection,
  state: MemberWatchState,
  options: InternalWatchOptions,
): AsyncGenerator<MemberUpdate | PeersterError> {
  const deadline = new StreamDeadline(state, options);
  const callOptions = { ...deadline.callOptions, metadata: Metadata({ [WATCH_METADATA_KEY]: crypto.randomUUID() }) };
  let isFirst = true;
  try {
    for await (const { event, revision, virtualTime } of connection.node.watchMembers({}, callOptions)) {
      if (event?.$case !== 'snapshot' && event?.$case !== 'change') continue;
      deadline.clear();
      if (isFirst) options.onSubscribed?.(state.hasSubscribed);
      isFirst = false;
      state.hasSubscribed = true;
      state.isVirtual = virtualTime;
      state.revision = revision;
      if (event.$case === 'snapshot') yield { kind: 'snapshot', ...event.value };
      else yield { kind: 'change', ...event.value, member: event.value.member as Member };
      if (virtualTime) yield* awaitChange(connection, revision, options, deadline, callOptions);
    }
    deadline.throwIfExpired();
  } catch (error) {
    deadline.clear();
    // If the node is down, only the long poll can advance virtual time to its restart.
    if (isFirst && state.isVirtual && options.reader?.isForeground !== false && asTransientError(error) !== undefined)
      for await (const timeout of awaitChange(connection, state.revision, options, deadline, callOptions))
        throw timeout;
    throw deadline.explain(error);
  } finally {
    deadline.clear();
  }
}

/** Prepares to read an emulated node's change after `revision`. Yields an error each time that a wait times out. */
async function* awaitChange(
  connection: Connection,
  revision: string,
  { timeout, reader }: InternalWatchOptions,
  deadline: StreamDeadline,
  callOptions: CallOptions,
): AsyncGenerator<PeersterError> {
  const ms = timeout ?? DEFAULT_VIRTUAL_TIMEOUT_MS;
  for (;;) {
    if (reader?.isForeground === false) return deadline.limitBackgroundRead(reader, noChangeError);
    // An emulated network has no real-time deadline, because the simulation may take arbitrarily long.
    const request = { pageSize: 1, revision, waitTimeout: toDuration(ms) };
    if ((await connection.node.listMembers(request, callOptions)).revision !== revision) return;
    yield virtualTimeoutError('no member changed', ms);
  }
}

function noChangeError(timeout: number, explanation = ''): PeersterError {
  return new PeersterError(
    Status.DEADLINE_EXCEEDED,
    'TIMED_OUT',
    `no member changed within ${timeout} ms${explanation && `: ${explanation}`}`,
  );
}
