// A transparent gRPC proxy, through which the network server reaches nodes that run in other processes.

import { once } from 'node:events';
import { Client, type ClientDuplexStream, Metadata, type ServiceError, status } from '@grpc/grpc-js';
import { type CallContext, ServerError, Status } from 'nice-grpc';
import { CHANNEL_OPTIONS } from '../../../../clients/typescript/src/channel.js';
import { toGrpcCredentials } from '../../../../clients/typescript/src/credentials.js';
import { getDeadline } from '../../../api/call-context.js';
import type { RouteCredentials } from '../../../api/node-route.js';
import type { RequestBytes } from '../../../api/rpc-method.js';
import { STATUS_DETAILS_KEY } from '../../../api/status.js';
import { PeersterError } from '../../../core/protocol/errors.js';

/**
 * Matches metadata keys that apply to a single hop and are not forwarded. `peerster-scope` is forwarded because the
 * node's handlers check the scope of the original caller.
 */
const CONNECTION_METADATA =
  /^(:|grpc-|peerster-(?!scope$)|authorization$|user-agent$|content-|te$|host$|connection$|keep-alive$|transfer-encoding$|upgrade$)/;

/** Forwards calls to a node in another process, and returns its responses, errors and trailers unchanged. */
export class GrpcProxy {
  private readonly client: Client;
  /** Metadata with the proxy's own credentials, which is added to every call. */
  private readonly credentialMetadata: readonly (readonly [string, string])[];

  /** `address` is the node's API address, as `ip:port`. */
  constructor(
    private readonly address: string,
    private readonly name: string,
    credentials: RouteCredentials = {},
  ) {
    const { channel, options, metadata } = toGrpcCredentials(credentials);
    // The channel has no connect timeout, because a call must wait for as long as a node is paused.
    this.client = new Client(address, channel, { ...CHANNEL_OPTIONS, ...options });
    this.credentialMetadata = Object.entries(metadata);
  }

  /** Forwards a call as a bidirectional stream. On the wire, all four kinds of gRPC methods have this form. */
  async *call(path: string, requests: RequestBytes, incoming: CallContext): AsyncGenerator<Uint8Array> {
    const ended = new AbortController();
    const call = this.client.makeBidiStreamRequest(path, asBuffer, (bytes) => bytes, this.metadataFor(incoming), {
      deadline: getDeadline(incoming),
    });
    forwardEvents(call, incoming);
    void forwardRequests(requests, call, ended.signal, incoming.signal);
    try {
      for await (const response of call as AsyncIterable<Buffer>) yield response;
    } catch (error) {
      throw this.toError(error as ServiceError, incoming);
    } finally {
      ended.abort();
      call.cancel(); // Cancel the call in case the consumer stopped reading early.
    }
  }

  close(): void {
    this.client.close();
  }

  private metadataFor(incoming: CallContext): Metadata {
    const metadata = forwardedMetadata(incoming);
    for (const [name, value] of this.credentialMetadata) metadata.set(name, value);
    return metadata;
  }

  /** Converts the node's error, or returns CLOSED if the node was unreachable. */
  private toError({ code, details, metadata }: ServiceError, incoming: CallContext): Error {
    if (code === status.UNAVAILABLE && metadata?.get(STATUS_DETAILS_KEY).length === 0) {
      return new PeersterError(
        'CLOSED',
        `${this.name} has stopped or is still starting; it is not responding at ${this.address}`,
      );
    }
    copyMetadata(metadata, incoming.trailer);
    return new ServerError(Status[status[code] as keyof typeof Status], details);
  }
}

type OutgoingCall = ClientDuplexStream<Uint8Array, Buffer>;

/** Forwards one request or a stream of requests, with backpressure. */
async function forwardRequests(
  requests: RequestBytes,
  call: OutgoingCall,
  callEnded: AbortSignal,
  callerSignal: AbortSignal,
): Promise<void> {
  try {
    for await (const request of requests instanceof Uint8Array ? [requests] : requests)
      if (!call.write(request)) await once(call, 'drain', { signal: callEnded });
    callerSignal.throwIfAborted();
    call.end();
  } catch {
    call.cancel(); // The client disconnected or the call ended. Both cases are reported elsewhere.
  }
}

/** Cancels the outgoing call if the client disconnects, and copies response headers and trailers to the client. */
function forwardEvents(call: OutgoingCall, { signal, header, trailer }: CallContext): void {
  const cancel = (): void => call.cancel();
  if (signal.aborted) cancel();
  signal.addEventListener('abort', cancel, { once: true });
  call.on('metadata', (metadata: Metadata) => copyMetadata(metadata, header));
  call.on('status', ({ code, metadata }: { code: status; metadata: Metadata }) => {
    if (code === status.OK) copyMetadata(metadata, trailer);
  });
}

function forwardedMetadata({ metadata }: CallContext): Metadata {
  const copied = new Metadata();
  for (const [name, values] of metadata) {
    if (!CONNECTION_METADATA.test(name))
      for (const value of values) copied.add(name, typeof value === 'string' ? value : Buffer.from(value));
  }
  return copied;
}

function copyMetadata(from: Metadata | undefined, to: CallContext['trailer']): void {
  for (const name of Object.keys(from?.getMap() ?? {})) {
    if (!CONNECTION_METADATA.test(name) || name === STATUS_DETAILS_KEY)
      for (const value of from?.get(name) ?? []) to.append(name, value);
  }
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
