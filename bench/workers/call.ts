// The client process of the API benchmarks. It publishes batches and reads WatchRumors streams.

import { type Client, createChannel, createClient } from 'nice-grpc';
import { NodeServiceDefinition, type WatchRumorsResponse } from '../../src/gen/peerster/v1/node.js';
import { handleRequests } from '../harness/handle-requests.js';
import { createPayload } from './messages.js';

type Batches = Readonly<Record<'batches' | 'batchSize' | 'inFlight' | 'minReplicas', number>>;

let client: Client<typeof NodeServiceDefinition>;
let streams: AsyncIterator<WatchRumorsResponse>[] = [];

handleRequests({
  connect({ address }: { address: string }) {
    client = createClient(NodeServiceDefinition, createChannel(address));
  },

  /** Publishes a fixed number of batches, with `inFlight` calls in progress. */
  async publish({ batches, batchSize, inFlight, minReplicas }: Batches) {
    const request = { texts: new Array<string>(batchSize).fill(createPayload(0)), minReplicas };
    let calls = 0;
    const sendLoop = async (): Promise<void> => {
      while (calls++ < batches) await client.batchSendMessages(request);
    };
    await Promise.all(Array.from({ length: inFlight }, sendLoop));
  },

  /** Opens `watchers` streams and waits until the server has confirmed each subscription. */
  async watch({ watchers }: { watchers: number }) {
    streams = Array.from({ length: watchers }, () => client.watchRumors({})[Symbol.asyncIterator]());
    await Promise.all(streams.map((stream) => stream.next()));
  },

  /** Reads `messages` messages from each stream. Throws if a message is missing or out of order. */
  async read({ messages }: { messages: number }) {
    for (const stream of streams) {
      const offsets: bigint[] = [];
      while (offsets.length < messages) {
        const { value, done } = await stream.next();
        if (done === true) throw new Error(`the watch has ended after ${offsets.length} messages`);
        if (value.event?.$case === 'batch') offsets.push(...value.event.value.messages.map(({ offset }) => offset));
      }
      if (offsets.some((offset, index) => offset !== (offsets[0] as bigint) + BigInt(index)))
        throw new Error('messages are missing or out of order');
    }
  },
});
