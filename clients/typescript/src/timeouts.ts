// The timeouts that all Peerster clients share, in milliseconds. See "Timeouts" in clients/README.md.

/** Maximum wait for a connection, including the TLS and HTTP/2 handshakes. Other gRPC libraries have this default. */
export const CONNECT_TIMEOUT_MS = 20_000;

/** Initial delay between attempts to reconnect or to resume a watch. */
export const MIN_BACKOFF_MS = 50;
/** Maximum delay between attempts, so that a client reconnects within a second even after a long outage. */
export const MAX_BACKOFF_MS = 1_000;

/** Detects a hung or unreachable server within 30 s, while tolerating a server that is busy for up to 20 s. */
export const KEEP_ALIVE = { 'grpc.keepalive_time_ms': 10_000, 'grpc.keepalive_timeout_ms': 20_000 };

/** Maximum wait for a call that the client makes on its own behalf. Such a call may have to connect first. */
export const RESPONSE_TIMEOUT_MS = 30_000;

/** Maximum wait for one attempt to resume a watch. A call can hang if the server exits at the moment of the call. */
export const RESUBSCRIBE_TIMEOUT_MS = 10_000;

/** Maximum wait for the call that fetches the explanation after a read has timed out. */
export const EXPLAIN_TIMEOUT_MS = 1_000;

/** Maximum wait for a node's current gossip address if an earlier address is known. */
export const ADDRESS_REFRESH_TIMEOUT_MS = 1_000;

/** Time after which a background reader fails if its next message needs a virtual clock that is not advancing. */
export const STALL_TIMEOUT_MS = 20_000;

/** Longest delay that `setTimeout` supports. */
export const MAX_TIMER_MS = 2 ** 31 - 1;
