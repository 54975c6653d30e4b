// Rejects resume tokens from other networks, such as a deleted network with the same name or a network of an earlier
// server process.
//
// A node treats every token from an unknown log as a sign of its own restart and reports a log reset. Clients then drop
// the rumors whose IDs they have already seen, which would hide the messages of a different network. The server
// therefore allows a log reset only if the token belongs to an earlier log of this network.
//
// Emulated networks with the same seed have the same log incarnations, because their resume tokens are deterministic.
// Such networks accept each other's tokens if the log has the same entry before the token's position.

import type { CallContext } from 'nice-grpc-common';
import { decodeIncarnationHash } from '../../../api/messages/resume-token.js';
import type { NodeRoute } from '../../../api/node-route.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import { NodeServiceDefinition, WatchRumorsRequest, WatchRumorsResponse } from '../../../gen/peerster/v1/node.js';

const { fullName, methods } = NodeServiceDefinition;
const WATCH_RUMORS = `/${fullName}/${methods.watchRumors.name}`;

/** The response types of the methods that return a resume token for a node's log, by path. */
const RESPONSE_TYPES = new Map(
  [methods.getNode, methods.sendMessage, methods.batchSendMessages, methods.listMessages, methods.watchRumors].map(
    ({ name, responseType }) => [`/${fullName}/${name}`, responseType],
  ),
);

/** Creates the error for a resume token that another network has returned. */
export function foreignTokenError(): PeersterError {
  return new PeersterError(
    'RESUME_TOKEN_EXPIRED',
    'resume_token belongs to a different network: the server has restarted, or the network has been created again. Omit the token to receive only new messages, or set from_beginning instead to start at the oldest message',
  );
}

/** Checks the resume tokens of the watches on one network's nodes. */
export class ResumeTokenGuard {
  /** Incarnation hashes of the logs for which this network has returned a resume token. */
  private readonly knownLogs = new Set<number>();

  /** Records that this network has returned a token. */
  allow(token: string): void {
    this.knownLogs.add(decodeIncarnationHash(token));
  }

  /** Returns a route on which a watch with a token from another network throws RESUME_TOKEN_EXPIRED. */
  wrap(route: NodeRoute): NodeRoute {
    return {
      call: (path, requests, context) =>
        RESPONSE_TYPES.has(path)
          ? this.call(route, path, requests as Uint8Array, context)
          : route.call(path, requests, context),
      close: () => route.close(),
    };
  }

  private async *call(
    route: NodeRoute,
    path: string,
    request: Uint8Array,
    context: CallContext,
  ): AsyncGenerator<Uint8Array> {
    let isFirst = true;
    for await (const response of route.call(path, request, context)) {
      // All responses of a stream refer to the same log, so only the first response is decoded.
      if (isFirst) this.inspect(path, request, response);
      isFirst = false;
      yield response;
    }
  }

  private inspect(path: string, request: Uint8Array, response: Uint8Array): void {
    const message = RESPONSE_TYPES.get(path)?.decode(response);
    const token = message !== undefined && 'resumeToken' in message ? message.resumeToken : message?.node?.resumeToken;
    if (!token) return;
    this.allow(token);
    if (path !== WATCH_RUMORS || !isLogReset(response)) return;
    const requestedLog = decodeIncarnationHash(WatchRumorsRequest.decode(request).resumeToken);
    // A reset within the same incarnation means that an emulated network with the same seed returned the token.
    if (requestedLog === decodeIncarnationHash(token) || !this.knownLogs.has(requestedLog)) throw foreignTokenError();
  }
}

function isLogReset(response: Uint8Array): boolean {
  const { event } = WatchRumorsResponse.decode(response);
  return event?.$case === 'subscribed' && event.value.logReset;
}
