// The outbox of a network's page. A message leaves it once it is published, because the page then lists its rumor.

import type { Network } from '../../gen/web/peerster/v1alpha/network_pb.js';
import type { Api } from '../api/api.js';
import { instanceOf } from '../route.js';
import { Outbox, type OutboxMessage, type SendingClient } from '../ui/outbox.js';

interface Sender {
  /** Name of the node that publishes the message. */
  readonly sender: string;
}

/** Publishes rumors from any node of a network. */
export class NetworkOutbox extends Outbox<Sender> {
  constructor(
    private readonly api: Api,
    private readonly network: Network,
    private readonly onPublished: () => void,
    stop: AbortSignal,
  ) {
    super(`peerster.network-outbox:${network.name}@${instanceOf(network)}`, stop);
    // The sender may have forgotten the request ID since the page was closed, so the user decides about a retry.
    this.set(this.readSaved(() => false));
  }

  submit(sender: string, text: string): void {
    this.enqueue({ sender, text, topic: '', destination: '' });
  }

  protected override beginRequest({ sender }: OutboxMessage<Sender>): SendingClient {
    return this.api.node({ network: this.network.name, node: sender });
  }

  protected override accept(message: OutboxMessage<Sender>): void {
    this.discard(message);
    this.onPublished();
  }
}
