"""gRPC channel options for reconnection, keepalive and TLS. See "Timeouts" in clients/README.md."""

import os

# While no call is active, gRPC detects a restored connection only through its backup poller. Shorten the poller's
# default interval of 5 seconds so that watches resume promptly. gRPC reads this variable when it creates the first
# channel.
os.environ.setdefault("GRPC_CLIENT_CHANNEL_BACKUP_POLL_INTERVAL_MS", "200")

OPTIONS = (
    # Reconnect quickly so that watches resume promptly. The default backoff grows to two minutes.
    ("grpc.initial_reconnect_backoff_ms", 50),
    # Despite its name, this option is the timeout of one connection attempt, including the handshakes.
    ("grpc.min_reconnect_backoff_ms", 20_000),
    ("grpc.max_reconnect_backoff_ms", 1_000),
    # A replaced pod has a new address. By default, gRPC looks up a host name again only after 30 seconds.
    ("grpc.dns_min_time_between_resolutions_ms", 1_000),
    ("grpc.dns_ares_query_timeout", 20_000),  # The timeout of a connection attempt does not include the lookup.
    # By default, channels to one address share a connection, so a new client would inherit an older client's backoff.
    ("grpc.use_local_subchannel_pool", 1),
    ("grpc.max_receive_message_length", 64 << 20),
    # If a stopping node refuses a stream, gRPC's own retry can leave the call blocked for good, even after a cancel.
    # The client therefore repeats refused calls itself (see ``is_unprocessed``).
    ("grpc.enable_retries", 0),
    # Ignore $http_proxy, as the other Peerster clients do.
    ("grpc.enable_http_proxy", 0),
    # Detect a hung or unreachable server within 30 seconds, but tolerate a server that is busy for 20 seconds.
    ("grpc.keepalive_time_ms", 10_000),
    ("grpc.keepalive_timeout_ms", 20_000),
    ("grpc.http2.ping_timeout_ms", 20_000),  # The default of one minute overrides a shorter keepalive timeout.
    ("grpc.http2.max_pings_without_data", 0),
)

TLS_OPTIONS = (
    *OPTIONS,
    # Every server certificate contains this name. Verifying the name instead of the address lets clients connect
    # through a tunnel or a published container port.
    ("grpc.ssl_target_name_override", "peerster"),
)
