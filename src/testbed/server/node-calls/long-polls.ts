// Keeps the long polls of watches running while their emulated node is down or paused.
//
// A foreground wait advances virtual time through ListMessages or ListMembers with `wait_timeout`. If that call failed
// with its node, the clock would stop, so a scheduled restart would never happen and the timeout would never expire.

import type { CallContext } from 'nice-grpc-common';
import { toDuration } from '../../../../clients/typescript/src/durations.js';
import { WATCH_READY_TRAILER_KEY } from '../../../../clients/typescript/src/watch-metadata.js';
import { toMilliseconds } from '../../../api/messages/durations.js';
import type { NodeRoute } from '../../../api/node-route.js';
import * as api from '../../../gen/peerster/v1/node.js';
import { roundToMicroseconds } from '../../scenario/links/link-rule.js';
import type { HostedNetwork } from '../hosted-network.js';

type Route = Pick<NodeRoute, 'call'>;

interface LongPoll {
  readonly timeoutMs: number;
  /** The resume token or the revision after which the poll waits. */
  readonly token: string;
  /** Encodes the request with a different timeout. */
  encodeRequest(timeoutMs: number): Uint8Array;
  /** Encodes the response that reports a timeout. */
  encodeTimeout(explanation: string): Uint8Array;
}

/**
 * Returns a route on which long polls outlast the outages of an emulated node.
 *
 * @param findRoute - Returns the node's current route. Throws CLOSED if the node is unavailable.
 */
export function withLastingPolls(hosted: HostedNetwork, node: number, findRoute: () => Route): Route {
  return {
    call(path, bytes, call) {
      const poll = hosted.engine.time.isVirtual && bytes instanceof Uint8Array ? readPoll(path, bytes) : undefined;
      if (poll === undefined) return findRoute().call(path, bytes, call);
      return runPoll(hosted, node, poll, call, (request, signal) =>
        findRoute().call(path, request, { ...call, signal }),
      );
    },
  };
}

/** Returns undefined unless the request waits for what follows an earlier response. */
function readPoll(path: string, bytes: Uint8Array): LongPoll | undefined {
  try {
    if (path.endsWith('/ListMessages')) {
      const request = api.ListMessagesRequest.decode(bytes);
      const { waitTimeout, pageToken: resumeToken } = request;
      if (waitTimeout === undefined || resumeToken === '') return undefined;
      return {
        timeoutMs: toMilliseconds(waitTimeout, 'wait_timeout'),
        token: resumeToken,
        encodeRequest: (ms) => api.ListMessagesRequest.encode({ ...request, waitTimeout: toDuration(ms) }).finish(),
        encodeTimeout: (explanation) =>
          api.ListMessagesResponse.encode({ messages: [], nextPageToken: '', resumeToken, explanation }).finish(),
      };
    }
    if (!path.endsWith('/ListMembers')) return undefined;
    const request = api.ListMembersRequest.decode(bytes);
    const { waitTimeout, revision } = request;
    if (waitTimeout === undefined || revision === '') return undefined;
    return {
      timeoutMs: toMilliseconds(waitTimeout, 'wait_timeout'),
      token: revision,
      encodeRequest: (ms) => api.ListMembersRequest.encode({ ...request, waitTimeout: toDuration(ms) }).finish(),
      encodeTimeout: () => api.ListMembersResponse.encode({ members: [], nextPageToken: '', revision }).finish(),
    };
  } catch {
    return undefined; // The node rejects a malformed request.
  }
}

async function* runPoll(
  { engine, closing, streamedPositions }: HostedNetwork,
  node: number,
  poll: LongPoll,
  call: CallContext,
  forward: (request: Uint8Array, signal: AbortSignal) => AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const { time } = engine;
  const deadline = time.now + poll.timeoutMs;
  const remainingMs = (): number => Math.max(0, roundToMicroseconds(deadline - time.now));
  const isUnavailable = (): boolean => engine.state(node) === 'down' || engine.state(node) === 'paused';
  for (;;) {
    const [attempt, wait] = [new AbortController(), new AbortController()];
    let recovery: Promise<boolean> | undefined;
    // The wait must begin at the instant of the outage. Otherwise, the clock could run past the restart.
    const awaitRecovery = (): void => {
      if (recovery !== undefined) return;
      recovery = time.until(
        () => !isUnavailable(),
        remainingMs(),
        AbortSignal.any([call.signal, closing, wait.signal]),
      );
      recovery.catch(() => {}); // The wait is canceled if the node has already responded.
      attempt.abort();
    };
    const stopObserving = engine.observe({
      onNodeChange: (_at, changed, change) => {
        if (changed === node && (change === 'crashed' || change === 'paused')) awaitRecovery();
      },
    });
    try {
      if (isUnavailable()) awaitRecovery();
      else
        try {
          const signal = AbortSignal.any([call.signal, attempt.signal]);
          for await (const response of forward(poll.encodeRequest(remainingMs()), signal)) {
            // A crash ends the client's stream, which the node reports as something to read. If the stream has no
            // unread messages, drop that response and keep waiting, because the client would otherwise start its
            // timeout over.
            const isEndOfStream = recovery !== undefined && call.trailer.has(WATCH_READY_TRAILER_KEY);
            if (isEndOfStream && !streamedPositions.hasUnread(poll.token, call))
              call.trailer.delete(WATCH_READY_TRAILER_KEY);
            else return yield response;
          }
        } catch (error) {
          if (recovery === undefined) throw error;
        }
      if (!(await recovery)) return yield poll.encodeTimeout(`${engine.names[node]} is ${engine.state(node)}`);
    } finally {
      stopObserving();
      wait.abort();
    }
  }
}
