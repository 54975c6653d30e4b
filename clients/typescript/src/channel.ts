// The gRPC channel that the client library and the command line use.

import { Channel, connectivityState, status } from '@grpc/grpc-js';
import { type Credentials, type GrpcCredentials, toGrpcCredentials } from './credentials.js';
import { CONNECT_TIMEOUT_MS, KEEP_ALIVE, MAX_BACKOFF_MS, MIN_BACKOFF_MS } from './timeouts.js';

const CHANNEL_OPTIONS = {
  'grpc.initial_reconnect_backoff_ms': MIN_BACKOFF_MS,
  'grpc.max_reconnect_backoff_ms': MAX_BACKOFF_MS,
  // By default, channels to one address share a connection, so a new client would inherit an older client's backoff.
  'grpc.use_local_subchannel_pool': 1,
  // Reports of large networks exceed gRPC's default of 4 MiB.
  'grpc.max_receive_message_length': 64 << 20,
  'grpc.enable_http_proxy': 0,
  ...KEEP_ALIVE,
};

/**
 * Returns a channel that connects on the first call, and the metadata to send with every call.
 *
 * @throws {PeersterError} `INVALID_CREDENTIALS`.
 */
export function openChannel(
  address: string,
  credentials: Credentials,
): { readonly channel: Channel; readonly metadata: GrpcCredentials['metadata'] } {
  const { channel, options, metadata } = toGrpcCredentials(credentials);
  return { channel: new ChannelWithConnectTimeout(address, channel, { ...CHANNEL_OPTIONS, ...options }), metadata };
}

/**
 * Fails a call with UNAVAILABLE if connecting takes too long. grpc-js has no such timeout, so a call would wait forever
 * for a server that accepts the connection and then hangs.
 */
class ChannelWithConnectTimeout extends Channel {
  override createCall(...parameters: Parameters<Channel['createCall']>): ReturnType<Channel['createCall']> {
    const call = super.createCall(...parameters);
    this.limitConnecting(Date.now() + CONNECT_TIMEOUT_MS, () =>
      call.cancelWithStatus(status.UNAVAILABLE, `no connection established within ${CONNECT_TIMEOUT_MS / 1_000} s`),
    );
    return call;
  }

  /** Calls `onTimeout` at the deadline unless the channel has connected, failed or closed by then. */
  private limitConnecting(deadline: number, onTimeout: () => void): void {
    const state = this.getConnectivityState(false);
    if (state !== connectivityState.IDLE && state !== connectivityState.CONNECTING) return;
    this.watchConnectivityState(state, deadline, (error) =>
      error === undefined ? this.limitConnecting(deadline, onTimeout) : onTimeout(),
    );
  }
}
