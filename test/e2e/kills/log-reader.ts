import type { Connection } from '../../../clients/typescript/src/connect.js';
import type { NodeMessage } from '../../../src/gen/peerster/v1/node.js';

/** A watch that goes on where it was after each restart of its node: what a reader has been shown. */
export class LogReader {
  readonly messages: NodeMessage[] = [];
  /** How often the node has said that its log begins anew. */
  restarts = 0;
  private resumeToken = '';
  private waiting: (() => void)[] = [];

  /** Reads until the node ends, or the signal. */
  async follow({ node }: Connection, signal: AbortSignal): Promise<void> {
    const start = { resumeToken: this.resumeToken, fromBeginning: true };
    try {
      for await (const { event, resumeToken } of node.watchRumors(start, { signal })) {
        if (event?.$case === 'subscribed' && event.value.logReset) this.restarts++;
        if (event?.$case === 'batch') this.messages.push(...event.value.messages);
        this.resumeToken = resumeToken;
        for (const resolve of this.waiting.splice(0)) resolve();
      }
    } catch {
      // The node was killed, or nobody wants to read any more.
    }
  }

  /** Resolves once so many messages were read. */
  async until(count: number): Promise<void> {
    while (this.messages.length < count) await new Promise<void>((resolve) => this.waiting.push(resolve));
  }
}
