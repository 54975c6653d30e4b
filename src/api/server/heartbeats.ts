// Adds heartbeats to idle response streams. Proxies close a stream that carries no data, and ignore HTTP/2 pings.
//
// Heartbeats are added where responses leave the process, and use real time. They never wake a handler, so they cannot
// affect an emulated run. A heartbeat is never the first response, and none is queued while the transport is blocked.

import { fromDuration } from '../../../clients/typescript/src/durations.js';
import * as api from '../../gen/peerster/v1/node.js';
import { MAX_TIMER_DELAY_MS } from '../../system/system-clock.js';
import type { RequestBytes, RpcMethod } from '../rpc-method.js';

/** Idle time before a heartbeat, in milliseconds. The shortest common idle timeout of proxies is 30 seconds. */
const HEARTBEAT_INTERVAL_MS = 10_000;

/** Encodes a heartbeat. Fields that clients save from every response, such as a resume token, come from `previous`. */
type HeartbeatEncoder = (previous: Uint8Array) => Uint8Array;

/** The heartbeats of streaming methods, by method name. */
export type Heartbeats = Readonly<Record<string, HeartbeatEncoder>>;

export const HEARTBEAT = { $case: 'heartbeat', value: {} } as const;

/** The heartbeats of the methods that a node serves. */
export const NODE_HEARTBEATS: Heartbeats = {
  WatchRumors: (previous) =>
    api.WatchRumorsResponse.encode({
      ...api.WatchRumorsResponse.decode(previous),
      event: { $case: 'progress', value: api.WatchProgress.create() },
    }).finish(),
  WatchMembers: (previous) =>
    api.WatchMembersResponse.encode({ ...api.WatchMembersResponse.decode(previous), event: HEARTBEAT }).finish(),
  WatchEvents: () => api.WatchEventsResponse.encode({ payload: HEARTBEAT }).finish(),
  SearchFiles: () => api.SearchFilesResponse.encode({ event: HEARTBEAT }).finish(),
  DownloadFile: () => api.DownloadFileResponse.encode({ event: HEARTBEAT }).finish(),
  WatchDatagrams: () => new Uint8Array(), // An empty batch.
};

/** Wraps a method so that its idle streams send heartbeats. Returns methods that have no heartbeat unchanged. */
export function withHeartbeats(method: RpcMethod, heartbeats = NODE_HEARTBEATS): RpcMethod {
  const name = method.path.slice(method.path.lastIndexOf('/') + 1);
  const encode = heartbeats[name];
  if (encode === undefined) return method;
  return {
    ...method,
    call: (requests, context) => fillSilence(method.call(requests, context), encode, () => getInterval(name, requests)),
  };
}

/**
 * Returns the idle time before a heartbeat, in milliseconds. The WatchRumors handler sends its own heartbeats, so they
 * are added only if they are overdue, for example because all watched nodes of a network are down or paused.
 */
function getInterval(name: string, request: RequestBytes): number {
  if (name !== 'WatchRumors') return HEARTBEAT_INTERVAL_MS;
  const requested = fromDuration(api.WatchRumorsRequest.decode(request as Uint8Array).progressInterval);
  return Math.min(MAX_TIMER_DELAY_MS, 2 * Math.max(HEARTBEAT_INTERVAL_MS, requested));
}

/** Yields the responses and the heartbeats between them. Calls `intervalMs` after the handler has accepted the request. */
async function* fillSilence(
  responses: AsyncIterable<Uint8Array>,
  encode: HeartbeatEncoder,
  intervalMs: () => number,
): AsyncGenerator<Uint8Array, void> {
  const iterator = responses[Symbol.asyncIterator]();
  let timer: NodeJS.Timeout | undefined;
  let isReading = false;
  // Promise.race would retain one reaction per heartbeat until the read completes.
  let wake = (): void => {};
  const onRead = (): void => {
    isReading = false;
    wake();
  };
  try {
    for (let step = await iterator.next(); step.done !== true;) {
      yield step.value;
      timer ??= setTimeout(() => wake(), intervalMs()).unref();
      const read = iterator.next();
      isReading = true;
      read.then(onRead, onRead);
      while (isReading) {
        timer.refresh();
        await new Promise<void>((resolve) => (wake = resolve));
        if (isReading) yield (step.value = encode(step.value));
      }
      step = await read;
    }
  } finally {
    clearTimeout(timer);
    const closing = iterator.return?.();
    // A waiting handler returns only after the call has ended, so awaiting that handler would deadlock.
    if (isReading) closing?.catch(() => {});
    else await closing;
  }
}
