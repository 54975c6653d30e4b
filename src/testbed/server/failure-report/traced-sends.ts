// Records the private messages and the failed broadcasts of all callers, with or without an event loop. The engine
// itself reports the broadcasts that succeed.

import { ServerError } from 'nice-grpc-common';
import type { NodeRoute } from '../../../api/node-route.js';
import { BatchSendMessagesRequest, SendMessageRequest } from '../../../gen/peerster/v1/node.js';
import { tryDecode } from '../convergence/explain.js';
import type { HostedNetwork } from '../hosted-network.js';
import { createPreview, formatPreview, type Payload, shorten } from './preview.js';
import type { Trace } from './trace.js';

type Route = Pick<NodeRoute, 'call'>;

/** Maximum number of characters that the trace keeps of an error message or of a failed broadcast's payload. */
const MAX_LENGTH = 130;

/** Wraps the route to a node so that its sends appear in the trace. */
export function withTracedSends({ trace }: HostedNetwork, node: number, route: Route): Route {
  return {
    call(path, bytes, call) {
      const forward = () => route.call(path, bytes, call);
      if (path.endsWith('/BatchSendMessages'))
        return onFailure(forward, (error) => {
          const batch = tryDecode(BatchSendMessagesRequest, bytes as Uint8Array);
          recordFailure(trace, node, 'the batch that begins with', batch?.data[0] ?? batch?.texts[0] ?? '', error);
        });
      const request = path.endsWith('/SendMessage') ? tryDecode(SendMessageRequest, bytes as Uint8Array) : undefined;
      if (request === undefined) return forward();
      const payload = request.text === '' ? (request.data ?? '') : request.text;
      if (request.destination === '')
        return onFailure(forward, (error) => recordFailure(trace, node, 'the broadcast of', payload, error));
      const message = trace.recordPrivateSend(node, { ...request, payload });
      return onFailure(forward, (error) => (message.failure = describeError(error)));
    },
  };
}

async function* onFailure(forward: () => AsyncIterable<Uint8Array>, record: (error: unknown) => unknown) {
  try {
    yield* forward();
  } catch (error) {
    record(error);
    throw error;
  }
}

function recordFailure(trace: Trace, node: number, subject: string, payload: Payload, error: unknown): void {
  const text = `${subject} ${formatPreview(createPreview(payload), MAX_LENGTH)} failed: ${describeError(error)}`;
  trace.recordNote(trace.stamp(), 'error', node, text);
}

/** Returns the first part of an error's message, without the advice that follows it. */
export function describeError(error: unknown): string {
  const message = error instanceof ServerError ? error.details : error instanceof Error ? error.message : String(error);
  return shorten(message.split(/[;.] /, 1)[0] as string, MAX_LENGTH);
}
