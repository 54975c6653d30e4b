// Delays the responses of a call until the call has stopped advancing virtual time.
//
// Without a speed, virtual time runs as fast as possible while any call waits. Suppose that DownloadFile sent `started`
// at once and kept waiting. The client's next call would then take effect at whatever time the clock had reached when
// that call arrived, which differs in each run. A response also takes real time to write, and the clock would run on
// during the write, even past the end of the download.

import type { CallContext } from 'nice-grpc-common';
import type { RpcMethod } from '../../../api/rpc-method.js';
import { bytesEqual } from '../../../core/hashing/hash.js';
import { canWait } from '../event-loop/handler-calls.js';
import type { HostedNetwork } from '../hosted-network.js';

/**
 * Wraps a method that can wait so that, in virtual time without a speed, it runs to its end before it responds. If the
 * method fails, its error follows the responses that it has produced. Consecutive equal responses are sent once.
 *
 * @param findNetwork Returns the network that a call addresses, or undefined if there is none.
 */
export function withHeldResponses(
  method: RpcMethod,
  findNetwork: (request: Uint8Array, call: CallContext) => HostedNetwork | undefined,
): RpcMethod {
  if (!canWait(method)) return method;
  return {
    ...method,
    async *call(request, context) {
      const time = findNetwork(request as Uint8Array, context)?.engine.time;
      const held: Uint8Array[] = [];
      try {
        for await (const response of method.call(request, context)) {
          // A download at a paused node reports the same progress forever, which would fill the memory.
          const previous = held.at(-1);
          if (previous === undefined || !bytesEqual(previous, response)) held.push(response);
          if (time?.speed !== 0) yield* held.splice(0);
        }
      } finally {
        yield* held;
      }
    },
  };
}
