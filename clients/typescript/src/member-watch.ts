// Watches of cluster members on top of the WatchMembers RPC. subscription.ts implements their reads.
//
// The watch needs no resume token, because every stream starts with a snapshot.

import { type CallOptions, Metadata } from 'nice-grpc-common';
import type {
  Member,
  MemberChange,
  MemberSnapshot,
  NodeServiceClient,
  WatchMembersResponse,
} from '../../../src/gen/peerster/v1/node.js';
import type { Connection } from './connect.js';
import { toDuration } from './durations.js';
import { type CommonWatchOptions, Subscription, type WatchSource } from './subscription.js';
import { WATCH_METADATA_KEY } from './watch-metadata.js';

/** Approximate memory of a member with its tags and neighbors, in bytes. */
const MEMBER_BYTES = 1_024;

/** An item of `Node.watchMembers`: the complete list of members, or a change to one member. */
export type MemberUpdate =
  | ({ readonly kind: 'snapshot' } & MemberSnapshot)
  | ({ readonly kind: 'change'; readonly member: Member } & Omit<MemberChange, 'member'>);

/** Implements `Node.watchMembers`. */
export function watchMemberUpdates(connection: Connection, options: CommonWatchOptions): Subscription<MemberUpdate> {
  return new Subscription(connection, new MemberSource(connection.node), options);
}

class MemberSource implements WatchSource<MemberUpdate, WatchMembersResponse> {
  readonly timeoutSummary = 'no member changed';
  isVirtual = false;
  private revision = '';

  constructor(private readonly rpc: NodeServiceClient) {}

  open(options: CallOptions): AsyncIterable<WatchMembersResponse> {
    return this.rpc.watchMembers({}, options);
  }

  accept({ event, revision, virtualTime }: WatchMembersResponse): readonly MemberUpdate[] {
    if (event?.$case !== 'snapshot' && event?.$case !== 'change') return [];
    this.isVirtual = virtualTime;
    this.revision = revision;
    if (event.$case === 'snapshot') return [{ kind: 'snapshot', ...event.value }];
    return [{ kind: 'change', ...event.value, member: event.value.member as Member }];
  }

  sizeOf(update: MemberUpdate): number {
    return MEMBER_BYTES * (update.kind === 'snapshot' ? update.members.length : 1);
  }

  async poll(streamId: string, timeout: number, signal: AbortSignal) {
    const request = { pageSize: 1, revision: this.revision, waitTimeout: toDuration(timeout) };
    const metadata = Metadata({ [WATCH_METADATA_KEY]: streamId });
    return { isReady: (await this.rpc.listMembers(request, { signal, metadata })).revision !== request.revision };
  }
}
