// The send status of the private messages that a node has sent. A watch does not report it, so the page lists the
// messages again until the node has settled them.

import type { Client } from '@connectrpc/connect';
import { MessageKind, type NodeMessage, type NodeService, SendStatus } from '../../gen/web/peerster/v1/node_pb.js';
import type { Conversation } from './messages.js';

export class SendStatuses {
  /** The statuses from later listings. UNSPECIFIED means that the node has no status for the message. */
  private readonly updates = new WeakMap<NodeMessage, SendStatus>();

  get(message: NodeMessage): SendStatus | undefined {
    return this.updates.get(message) ?? message.sendStatus;
  }

  /** Reads the statuses that are unknown or can still change. Resolves to whether there were any. */
  async refresh(
    client: Pick<Client<typeof NodeService>, 'listMessages'>,
    { partner, messages }: Pick<Conversation, 'partner' | 'messages'>,
    origin: string,
    signal: AbortSignal,
  ): Promise<boolean> {
    const own = messages.filter((message) => message.kind === MessageKind.PRIVATE && message.origin === origin);
    const from = own.findIndex((message) => (this.get(message) ?? SendStatus.PENDING) === SendStatus.PENDING);
    if (from < 0) return false;
    const open = own.slice(from);
    const listed = new Map<bigint, SendStatus | undefined>();
    const request = { newestFirst: true, pageSize: open.length, filter: { conversation: partner ?? '', origin } };
    let pageToken = '';
    do {
      const page = await client.listMessages({ ...request, pageToken }, { signal });
      for (const { offset, sendStatus } of page.messages) listed.set(offset, sendStatus);
      pageToken = page.messages.some(({ offset }) => offset <= (open[0] as NodeMessage).offset)
        ? ''
        : page.nextPageToken;
    } while (pageToken !== '');
    for (const message of open) this.updates.set(message, listed.get(message.offset) ?? SendStatus.UNSPECIFIED);
    return true;
  }
}
