// The baseline for the benchmarks of the API and the test suites: a nice-grpc server without a node behind it.

import { createServer } from 'nice-grpc';
import { MessageKind, NodeServiceDefinition, type WatchRumorsResponse } from '../../src/gen/peerster/v1/node.js';
import { createPayload } from './messages.js';

const { sendMessage, watchRumors } = NodeServiceDefinition.methods;

/** The node service, reduced to the two methods that the benchmarks call. */
const definition = { ...NodeServiceDefinition, methods: { sendMessage, watchRumors } } as const;
const createResumeToken = (sequence: number): string => `${sequence}.1f2e3d4c5b6.00000000-0000-4000-8000-000000000000`;

export interface BareServer {
  readonly address: string;
  /** Starts sending `messages` messages on each open stream. */
  begin(messages: number): void;
}

/** Starts a server that returns a typical SendMessage response and streams one message per WatchRumors response. */
export async function serveBare(): Promise<BareServer> {
  let begin: BareServer['begin'] = () => {};
  const begun = new Promise<number>((resolve) => (begin = resolve));
  const server = createServer();
  server.add(definition, {
    sendMessage: async () => ({ origin: 'node-0', id: 1, resumeToken: createResumeToken(1) }),
    async *watchRumors() {
      yield { event: { $case: 'subscribed' as const, value: {} }, resumeToken: createResumeToken(0) };
      const messages = await begun;
      for (let index = 0; index < messages; index++) yield response(index);
    },
  });
  const port = await server.listen('127.0.0.1:0');
  return { address: `127.0.0.1:${port}`, begin };
}

function response(index: number): WatchRumorsResponse {
  const message = {
    kind: MessageKind.MESSAGE_KIND_RUMOR,
    origin: 'node-0',
    id: index + 1,
    text: createPayload(index),
    receivedFrom: '',
    acceptTime: { seconds: 1_800_000_000n, nanos: index },
    offset: BigInt(index + 1),
    destination: '',
    topic: '',
    resumeToken: createResumeToken(index + 1),
    node: '',
    bestEffort: false,
    gap: undefined,
  };
  return { event: { $case: 'batch', value: { messages: [message] } }, resumeToken: createResumeToken(index + 1) };
}
