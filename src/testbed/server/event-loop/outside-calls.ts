// Coordinates virtual time with the calls that do not come from the handlers of an event loop.
//
// Such a call advances virtual time even while handlers are suspended, and a trailer reports to the client's loops how
// the call has changed the network. The responses are delayed until the call has stopped advancing the time.
//
// Without a speed, virtual time runs as fast as possible while any call waits. Suppose that DownloadFile sent `started`
// at once and kept waiting. The client's next call would then take effect at whatever time the clock had reached when
// that call arrived, which differs in each run. A response also takes real time to write, and the clock would run on
// during the write, even past the end of the download.

import type { CallContext } from 'nice-grpc-common';
import type { RpcMethod } from '../../../api/rpc-method.js';
import { bytesEqual } from '../../../core/hashing/hash.js';
import { NetworkState } from '../../../gen/peerster/v1alpha/network.js';
import type { HostedNetwork } from '../hosted-network.js';
import { canWait } from './handler-calls.js';
import { describeState } from './loop-session.js';

const STATE_TRAILER_KEY = 'peerster-network-state-bin';

/**
 * Wraps a method for callers outside an event loop. In virtual time without a speed, a method that can wait runs to its
 * end before it responds. If the method fails, its error follows the responses that it has produced. Consecutive equal
 * responses are sent once.
 *
 * @param findNetwork Returns the network that a call addresses, or undefined if there is none.
 */
export function forOutsideCallers(
  method: RpcMethod,
  findNetwork: (request: Uint8Array, call: CallContext) => HostedNetwork | undefined,
): RpcMethod {
  const isWait = canWait(method);
  if (!isWait && (method.requestStream || method.responseStream)) return method;
  return {
    ...method,
    async *call(request, context) {
      const hosted = findNetwork(request as Uint8Array, context);
      const time = isWait ? hosted?.engine.time : undefined;
      const release = time?.drive?.();
      const held: Uint8Array[] = [];
      try {
        for await (const response of method.call(request, context)) {
          // A download at a paused node reports the same progress forever, which would fill the memory.
          const previous = held.at(-1);
          if (previous === undefined || !bytesEqual(previous, response)) held.push(response);
          if (time?.speed !== 0) yield* held.splice(0);
        }
      } finally {
        release?.();
        if (hosted !== undefined && hosted.eventLoopCount > 0)
          context.trailer.set(STATE_TRAILER_KEY, NetworkState.encode(describeState(hosted)).finish());
        yield* held;
      }
    },
  };
}
