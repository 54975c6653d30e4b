// Lets a watch in virtual time read what a node had streamed before it stopped.
//
// A client that has nothing to read advances virtual time with a long poll. A node that is down, paused or removed cannot
// answer that poll, although its responses may still be on their way to the client. The server therefore records how far
// each stream has come, and ends a poll at once if the client has not read that far.

import type { CallContext } from 'nice-grpc-common';
import { WATCH_METADATA_KEY, WATCH_READY_TRAILER_KEY } from '../../../../clients/typescript/src/watch-metadata.js';
import { readWatchPosition } from '../../../api/best-effort-counter.js';
import type { NodeRoute } from '../../../api/node-route.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import * as api from '../../../gen/peerster/v1/node.js';
import type { Engine } from '../../engines/engine.js';

type Route = Pick<NodeRoute, 'call'>;

/** Maximum number of ended streams whose positions are kept. The oldest position is discarded first. */
const MAX_ENDED_STREAMS = 10_000;

interface Position {
  /** Index of the stream's node, or undefined for a watch of all nodes. */
  readonly node: number | undefined;
  /** The resume token or the revision of the latest response. */
  token: string;
  bestEffortCount: number;
}

/** The positions of the WatchRumors and WatchMembers streams of one network, by watch ID. */
export class StreamedPositions {
  private readonly positions = new Map<string, Position>();
  private readonly endedIds = new Set<string>();

  constructor(private readonly engine: Engine) {}

  /** Wraps a route, so that each watch in virtual time records how far its stream has sent the log. */
  record(node: number | undefined, route: Route): Route {
    return {
      call: (path, bytes, call) => {
        const responses = route.call(path, bytes, call);
        const isWatch = path.endsWith('/WatchRumors') || path.endsWith('/WatchMembers');
        if (!isWatch || !this.engine.time.isVirtual || !call.metadata.get(WATCH_METADATA_KEY)) return responses;
        return this.follow(node, path.endsWith('/WatchMembers'), responses, call);
      },
    };
  }

  /** Returns whether the stream that a poll names has sent responses after `token`, or unread best-effort messages. */
  hasUnread(token: string, call: CallContext): boolean {
    const { watchId, bestEffortCount } = readWatchPosition(call);
    const position = this.positions.get(watchId);
    return position !== undefined && (position.token !== token || position.bestEffortCount > bestEffortCount);
  }

  /** Returns a route that answers the polls for unread responses of a stopped node, and forwards all other calls. */
  answerPolls(findRoute: () => Route): Route {
    return {
      call: (path, bytes, call) => {
        const response = this.answerPoll(path, bytes, call);
        return response === undefined ? findRoute().call(path, bytes, call) : yieldOne(response);
      },
    };
  }

  private answerPoll(path: string, bytes: unknown, call: CallContext): Uint8Array | undefined {
    const isForMembers = path.endsWith('/ListMembers');
    if (!(isForMembers || path.endsWith('/ListMessages')) || !(bytes instanceof Uint8Array)) return undefined;
    const position = this.positions.get(readWatchPosition(call).watchId);
    if (position?.node === undefined || this.engine.state(position.node) === 'up') return undefined;
    const token = readToken(isForMembers, bytes);
    if (token === undefined || !this.hasUnread(token, call)) return undefined;
    if (isForMembers)
      return api.ListMembersResponse.encode({ members: [], nextPageToken: '', revision: position.token }).finish();
    call.trailer.set(WATCH_READY_TRAILER_KEY, 'true');
    return api.ListMessagesResponse.encode(api.ListMessagesResponse.create({ resumeToken: token })).finish();
  }

  private async *follow(
    node: number | undefined,
    isForMembers: boolean,
    responses: AsyncIterable<Uint8Array>,
    call: CallContext,
  ): AsyncGenerator<Uint8Array> {
    const { watchId } = readWatchPosition(call);
    const position: Position = { node, token: '', bestEffortCount: 0 };
    try {
      for await (const bytes of responses) {
        if (isForMembers) position.token = api.WatchMembersResponse.decode(bytes).revision || position.token;
        else {
          const { event, resumeToken } = api.WatchRumorsResponse.decode(bytes);
          position.token = resumeToken;
          if (event?.$case === 'batch')
            position.bestEffortCount += event.value.messages.filter(({ bestEffort }) => bestEffort).length;
        }
        this.positions.set(watchId, position);
        yield bytes;
      }
    } catch (error) {
      // Some gRPC libraries discard the unread responses of a call that fails, so the end of the node is not an error.
      const hasStopped = error instanceof PeersterError && error.code === 'CLOSED';
      if (!hasStopped || !this.positions.has(watchId)) throw error;
    } finally {
      // A client that has canceled its stream can no longer read from it.
      if (call.signal.aborted) this.positions.delete(watchId);
      else if (this.positions.has(watchId)) this.retain(watchId);
    }
  }

  private retain(watchId: string): void {
    this.endedIds.add(watchId);
    const [oldest] = this.endedIds;
    if (oldest === undefined || this.endedIds.size <= MAX_ENDED_STREAMS) return;
    this.endedIds.delete(oldest);
    this.positions.delete(oldest);
  }
}

async function* yieldOne(response: Uint8Array): AsyncGenerator<Uint8Array> {
  yield response;
}

/** Returns the position after which a poll waits, or undefined if the request is malformed or does not wait. */
function readToken(isForMembers: boolean, bytes: Uint8Array): string | undefined {
  try {
    const request = isForMembers ? api.ListMembersRequest.decode(bytes) : api.ListMessagesRequest.decode(bytes);
    return request.waitTimeout && ('revision' in request ? request.revision : request.pageToken);
  } catch {
    return undefined;
  }
}
