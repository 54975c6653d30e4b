// Helpers that start a node API server, connect a client, and inspect errors and streams.

import { type Channel, type Client, ClientError, createChannel, createClientFactory, type Status } from 'nice-grpc';
import { ErrorInfo, errorDetailsClientMiddleware, RetryInfo, RichClientError } from 'nice-grpc-error-details';
import { onTestFinished } from 'vitest';
import { type ServeNodeOptions, serveNode } from '../../src/api/serve-node.js';
import type { ListeningServer } from '../../src/api/server/listen.js';
import { type NodeMessage, NodeServiceDefinition, type WatchRumorsResponse } from '../../src/gen/peerster/v1/node.js';
import type { NodeControl } from '../../src/node/control/node-control.js';
import { FakeControl } from './fake-control.js';

export type NodeClient = Client<typeof NodeServiceDefinition>;

export interface TestServer<Control extends NodeControl = FakeControl> {
  readonly control: Control;
  readonly server: ListeningServer;
  readonly channel: Channel;
  readonly client: NodeClient;
  /** Exceptions that the server reported as internal errors. */
  readonly internalErrors: unknown[];
}

/** Starts a server on a free loopback port and connects a client. Both close when the test ends. */
export async function startTestServer<Control extends NodeControl = FakeControl>(
  control: Control = new FakeControl() as NodeControl as Control,
  options: Partial<ServeNodeOptions> = {},
): Promise<TestServer<Control>> {
  const internalErrors: unknown[] = [];
  const onInternalError = (_message: string, error: unknown) => void internalErrors.push(error);
  const server = await serveNode(control, {
    host: '127.0.0.1',
    port: 0,
    version: '1.2.3',
    insecure: false,
    onInternalError,
    ...options,
  });
  const channel = createChannel(server.address);
  onTestFinished(() => {
    channel.close();
    return server.close();
  });
  const client = createClientFactory().use(errorDetailsClientMiddleware).create(NodeServiceDefinition, channel);
  return { control, server, channel, client, internalErrors };
}

export interface CallError {
  readonly code: Status;
  readonly message: string;
  readonly reason: string | undefined;
  readonly metadata: Record<string, string>;
}

/** Returns the error of a failed call. Throws unless the error has exactly one ErrorInfo in the domain "peerster". */
export async function callError(call: Promise<unknown>): Promise<CallError> {
  const error = await call.then(
    () => new Error('the call succeeded'),
    (reason: unknown) => reason,
  );
  if (!(error instanceof ClientError)) throw error;
  const infos = error instanceof RichClientError ? error.extra.filter(({ $type }) => $type !== RetryInfo.$type) : [];
  const [info] = infos;
  if (infos.length !== 1 || info?.$type !== ErrorInfo.$type)
    throw new Error(`${error.message} has ${infos.length} details`);
  const { reason, domain, metadata } = info;
  if (domain !== 'peerster') throw new Error(`the domain is ${domain}`);
  return { code: error.code, message: error.details, reason, metadata };
}

/** Wraps a stream so that a test can read the next response, or all remaining responses. */
export function stepReader<Response>(stream: AsyncIterable<Response>): {
  next(): Promise<Response>;
  rest(): Promise<Response[]>;
} {
  const iterator = stream[Symbol.asyncIterator]();
  const next = async (): Promise<Response> => {
    const { done, value } = await iterator.next();
    if (done === true) throw new Error('the stream ended');
    return value;
  };
  const rest = async (): Promise<Response[]> => {
    const all: Response[] = [];
    for (let step = await iterator.next(); step.done !== true; step = await iterator.next()) all.push(step.value);
    return all;
  };
  return { next, rest };
}

export function messagesOf(response: WatchRumorsResponse): NodeMessage[] {
  return response.event?.$case === 'batch' ? response.event.value.messages : [];
}

/** Reads from a WatchRumors stream until at least `count` messages have arrived. */
export async function collect(stream: { next(): Promise<WatchRumorsResponse> }, count: number): Promise<NodeMessage[]> {
  const all: NodeMessage[] = [];
  while (all.length < count) all.push(...messagesOf(await stream.next()));
  return all;
}
