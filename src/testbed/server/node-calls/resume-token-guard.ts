// Rejects resume tokens from other networks, such as a deleted network with the same name or a network of an earlier
// server process.
//
// A node treats every token from an unknown log as a sign of its own restart and reports a log reset. Clients then drop
// the rumors whose IDs they have already seen, which would hide the messages of a different network. The server
// therefore allows a log reset only if the token belongs to an earlier log of this network.
//
// Emulated networks with the same seed have the same log incarnations, because their resume tokens are deterministic.
// Such networks accept each other's tokens if the log has the same entry before the token's position.

import type { Interceptor } from '../../../api/intercept.js';
import { decodeIncarnationHash } from '../../../api/messages/resume-token.js';
import { mapStream } from '../../../api/rpc-method.js';
import { PeersterError } from '../../../core/protocol/errors.js';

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
  allow(token: string | undefined): void {
    if (token) this.knownLogs.add(decodeIncarnationHash(token));
  }

  private readonly allowFrom = <Response extends { resumeToken: string }>(response: Response): Response => {
    this.allow(response.resumeToken);
    return response;
  };

  /** Records the tokens that a node returns. A watch with a token from another network throws RESUME_TOKEN_EXPIRED. */
  readonly interceptor: Interceptor = {
    getNode: async (request, call, next) => {
      const response = await next(request, call);
      this.allow(response.node?.resumeToken);
      return response;
    },
    sendMessage: (request, call, next) => next(request, call).then(this.allowFrom),
    batchSendMessages: (request, call, next) => next(request, call).then(this.allowFrom),
    listMessages: (request, call, next) => next(request, call).then(this.allowFrom),
    watchRumors: (request, call, next) =>
      mapStream(next(request, call), (response) => {
        // All responses of a stream refer to the same log as its first response.
        const { event, resumeToken } = response;
        if (event?.$case !== 'subscribed') return response;
        this.allow(resumeToken);
        if (event.value.logReset) this.checkReset(request.resumeToken, resumeToken);
        return response;
      }),
  };

  private checkReset(requestedToken: string, currentToken: string): void {
    const log = decodeIncarnationHash(requestedToken);
    // A reset within the same incarnation means that an emulated network with the same seed returned the token.
    if (log === decodeIncarnationHash(currentToken) || !this.knownLogs.has(log)) throw foreignTokenError();
  }
}
