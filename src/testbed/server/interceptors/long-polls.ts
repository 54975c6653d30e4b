// Keeps the long polls of watches running while their emulated node is down or paused.
//
// A foreground wait advances virtual time through ListMessages or ListMembers with `wait_timeout`. If that call failed
// with its node, the clock would stop, so a scheduled restart would never happen and the timeout would never expire.

import type { CallContext } from 'nice-grpc-common';
import { toDuration } from '../../../../clients/typescript/src/durations.js';
import { WATCH_READY_TRAILER_KEY } from '../../../../clients/typescript/src/watch-metadata.js';
import type { Interceptor } from '../../../api/intercept.js';
import { toMilliseconds } from '../../../api/messages/durations.js';
import type { Duration } from '../../../gen/google/protobuf/duration.js';
import { roundToMicroseconds } from '../../scenario/links/link-rule.js';
import type { HostedNetwork } from '../hosted-network.js';

interface LongPoll<Response> {
  readonly timeout: Duration;
  /** The resume token or the revision after which the poll waits. */
  readonly token: string;
  send(waitTimeout: Duration, call: CallContext): Promise<Response>;
  onTimeout(explanation: string): Response;
}

/** Lets the long polls that wait for what follows an earlier response outlast the outages of an emulated node. */
export function outlastOutages(hosted: HostedNetwork, node: number): Interceptor {
  return {
    listMessages(request, call, next) {
      const { waitTimeout: timeout, pageToken: token } = request;
      if (timeout === undefined || token === '') return next(request, call);
      return runPoll(hosted, node, call, {
        timeout,
        token,
        send: (waitTimeout, context) => next({ ...request, waitTimeout }, context),
        onTimeout: (explanation) => ({ messages: [], nextPageToken: '', resumeToken: token, explanation }),
      });
    },
    listMembers(request, call, next) {
      const { waitTimeout: timeout, revision: token } = request;
      if (timeout === undefined || token === '') return next(request, call);
      return runPoll(hosted, node, call, {
        timeout,
        token,
        send: (waitTimeout, context) => next({ ...request, waitTimeout }, context),
        onTimeout: () => ({ members: [], nextPageToken: '', revision: token }),
      });
    },
  };
}

async function runPoll<Response>(
  { engine, closing, streamedPositions }: HostedNetwork,
  node: number,
  call: CallContext,
  poll: LongPoll<Response>,
): Promise<Response> {
  const { time } = engine;
  const deadline = time.now + toMilliseconds(poll.timeout, 'wait_timeout');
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
          const response = await poll.send(toDuration(remainingMs()), { ...call, signal });
          // A crash ends the client's stream, which the node reports as something to read. If the stream has no
          // unread messages, drop that response and keep waiting, because the client would otherwise start its
          // timeout over.
          const isEndOfStream = recovery !== undefined && call.trailer.has(WATCH_READY_TRAILER_KEY);
          if (!isEndOfStream || streamedPositions.hasUnread(poll.token, call)) return response;
          call.trailer.delete(WATCH_READY_TRAILER_KEY);
        } catch (error) {
          if (recovery === undefined) throw error;
        }
      if (!(await recovery)) return poll.onTimeout(`${engine.names[node]} is ${engine.state(node)}`);
    } finally {
      stopObserving();
      wait.abort();
    }
  }
}
