import type { Connection } from '../../../../clients/typescript/src/connect.js';
import type { NodeMessage } from '../../../../src/gen/peerster/v1/node.js';

/** A WatchRumors client that resumes after each restart of the node and records every message that it receives. */
export class LogReader {
  readonly messages: NodeMessage[] = [];
  /** Number of times that the node reported a log reset. */
  logResets = 0;
  private resumeToken = '';
  private waiting: (() => void)[] = [];

  /** Reads messages until the node exits or the signal is aborted. */
  async follow({ node }: Connection, signal: AbortSignal): Promise<void> {
    const start = { resumeToken: this.resumeToken, fromBeginning: true };
    try {
      for await (const { event, resumeToken } of node.watchRumors(start, { signal })) {
        if (event?.$case === 'subscribed' && event.value.logReset) this.logResets++;
        if (event?.$case === 'batch') this.messages.push(...event.value.messages);
        this.resumeToken = resumeToken;
        for (const resolve of this.waiting.splice(0)) resolve();
      }
    } catch {
      // The node was killed or the signal was aborted.
    }
  }

  /** Resolves when at least `count` messages have been read. */
  async until(count: number): Promise<void> {
    while (this.messages.length < count) await new Promise<void>((resolve) => this.waiting.push(resolve));
  }
}
