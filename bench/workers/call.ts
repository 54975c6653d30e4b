// The client process of the API benchmarks. It generates SendMessage load and reads WatchRumors streams.

import { type Client, createChannel, createClient } from 'nice-grpc';
import { toGrpcCredentials } from '../../clients/typescript/src/credentials.js';
import { NodeServiceDefinition, type WatchRumorsResponse } from '../../src/gen/peerster/v1/node.js';
import { handleRequests } from '../harness/handle-requests.js';
import type { Calls } from '../harness/measured-server.js';
import { createPayload } from './messages.js';

type NodeClient = Client<typeof NodeServiceDefinition>;

type Batches = Readonly<Record<'batches' | 'batchSize' | 'inFlight' | 'minReplicas', number>>;

/** gRPC clients by server name. */
const clients = new Map<string, NodeClient>();
let streams: AsyncIterator<WatchRumorsResponse>[] = [];

handleRequests({
  /** Connects to a server. If the server uses TLS, `tls` is the directory that contains the certificates. */
  connect({ name, address, tls = '' }: { name: string; address: string; tls?: string }) {
    const { channel, options } = toGrpcCredentials({ tls });
    clients.set(name, createClient(NodeServiceDefinition, createChannel(address, channel, options)));
  },

  /** Keeps `inFlight` SendMessage calls in progress for `ms` milliseconds. */
  async send({ name, inFlight, ms, batchSize }: Calls & { readonly name: string }) {
    const client = clientOf(name);
    const start = performance.now();
    let calls = 0;
    const sendLoop = async (): Promise<void> => {
      while (performance.now() - start < ms) {
        const text = createPayload(calls++);
        if (batchSize === undefined) await client.sendMessage({ text });
        else await client.batchSendMessages({ texts: new Array<string>(batchSize).fill(text) });
      }
    };
    await Promise.all(Array.from({ length: inFlight }, sendLoop));
    return { calls, seconds: (performance.now() - start) / 1000 };
  },

  /** Publishes a fixed number of batches, with `inFlight` calls in progress. */
  async publish({ name, batches, batchSize, inFlight, minReplicas }: Batches & { readonly name: string }) {
    const request = { texts: new Array<string>(batchSize).fill(createPayload(0)), minReplicas };
    let calls = 0;
    const sendLoop = async (): Promise<void> => {
      while (calls++ < batches) await clientOf(name).batchSendMessages(request);
    };
    await Promise.all(Array.from({ length: inFlight }, sendLoop));
  },

  /** Opens `watchers` streams and waits until the server has confirmed each subscription. */
  async watch({ name, watchers, fromBeginning }: { name: string; watchers: number; fromBeginning: boolean }) {
    const client = clientOf(name);
    streams = Array.from({ length: watchers }, () => client.watchRumors({ fromBeginning })[Symbol.asyncIterator]());
    await Promise.all(streams.map((stream) => stream.next()));
  },

  /** Reads `messages` messages from each stream, and returns the throughput. */
  async read({ messages }: { messages: number }) {
    const start = performance.now();
    const counts = await Promise.all(streams.map((stream) => count(stream, messages)));
    const seconds = (performance.now() - start) / 1000;
    const responses = counts.reduce((sum, each) => sum + each.responses, 0);
    const missing = counts.reduce((sum, each) => sum + messages - each.inOrder, 0);
    if (missing > 0) throw new Error(`${missing} messages are missing or out of order`);
    return {
      messagesPerSecond: (messages * streams.length) / seconds,
      perResponse: (messages * streams.length) / responses,
    };
  },
});

function clientOf(name: string): NodeClient {
  const client = clients.get(name);
  if (client === undefined) throw new Error(`not connected to the server "${name}"`);
  return client;
}

/** Reads messages from a stream. Returns the number of responses and of messages that had the expected offset. */
async function count(
  stream: AsyncIterator<WatchRumorsResponse>,
  messages: number,
): Promise<{ responses: number; inOrder: number }> {
  let [responses, inOrder, expected] = [0, 0, -1n];
  for (let seen = 0; seen < messages; ) {
    const { value, done } = await stream.next();
    if (done === true) break;
    const { event } = value;
    if (event?.$case !== 'batch') continue;
    responses++;
    for (const { offset } of event.value.messages) {
      seen++;
      if (offset === expected || expected < 0n) inOrder++;
      expected = offset + 1n;
    }
  }
  return { responses, inOrder };
}
