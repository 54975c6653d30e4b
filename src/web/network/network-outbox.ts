// The outbox of a network's page. A message leaves it once it is published, because the page then lists its rumor.
//
// A request that times out or loses its connection may still publish its message. Such a message stays in the outbox
// until the user decides about it, or until a new rumor from its sender has the same text.

import { effect } from '@preact/signals';
import type { Network } from '../../gen/web/peerster/v1alpha/network_pb.js';
import { originOf } from '../../text/origin.js';
import type { Api } from '../api/api.js';
import { instanceOf } from '../route.js';
import { Outbox, type OutboxMessage, type SendingClient } from '../ui/outbox.js';
import type { NetworkModel } from './model/network-model.js';
import { rumorKey, type TrackedRumor } from './model/rumors.js';

interface Details {
  /** Name of the node that publishes the message. */
  readonly sender: string;
  /** Keys of the sender's rumors at the time of the submission, none of which can be this message. */
  readonly earlier?: readonly string[];
}

/** Publishes rumors from any node of a network. */
export class NetworkOutbox extends Outbox<Details> {
  private readonly network: string;
  /** Keys of the rumors that have confirmed a message, and therefore cannot confirm another with the same text. */
  private readonly claimed = new Set<string>();

  constructor(
    private readonly api: Api,
    private readonly model: NetworkModel,
    private readonly onPublished: () => void,
    stop: AbortSignal,
  ) {
    const network = model.info.peek() as Network;
    super(`peerster.network-outbox:${network.name}@${instanceOf(network)}`, stop);
    this.network = network.name;
    // The sender may have forgotten the request ID since the page was closed, so the user decides about a retry.
    this.set(this.readSaved(() => false));
    stop.addEventListener(
      'abort',
      effect(() => this.reconcile()),
    );
  }

  submit(sender: string, text: string): void {
    this.enqueue({ sender, text, topic: '', destination: '', earlier: this.rumorsOf(sender).map(({ key }) => key) });
  }

  protected override beginRequest({ sender }: OutboxMessage<Details>): SendingClient {
    const node = this.api.node({ network: this.network, node: sender });
    return {
      sendMessage: async (...call) => {
        const response = await node.sendMessage(...call);
        this.claimed.add(rumorKey(originOf(response), response.id));
        return response;
      },
    };
  }

  protected override accept(message: OutboxMessage<Details>): void {
    this.discard(message);
    this.onPublished();
  }

  private reconcile(): void {
    void this.model.version.value;
    for (const message of this.list.value.filter(({ state }) => state === 'failed')) {
      const proof = this.rumorsOf(message.sender).find(
        ({ key, text }) => text === message.text && message.earlier?.includes(key) === false && !this.claimed.has(key),
      );
      if (proof === undefined) continue;
      this.claimed.add(proof.key);
      this.accept(message);
    }
  }

  private rumorsOf(sender: string): readonly TrackedRumor[] {
    return this.model.rumors.newest.filter(({ source }) => source === this.model.nodes.find(sender));
  }
}
