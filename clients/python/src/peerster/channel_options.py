"""How connections behave."""

import os

# Between two calls nobody else looks whether a lost connection stands again: every 5 seconds by default, which makes a watch late. Read with the first connection.
os.environ.setdefault("GRPC_CLIENT_CHANNEL_BACKUP_POLL_INTERVAL_MS", "200")

OPTIONS = (
    # A watch over a cut resumes at once; the library's own pauses grow to two minutes.
    ("grpc.initial_reconnect_backoff_ms", 50),
    # How long one attempt may take, whatever its name says: a busy machine needs more than the pause between two.
    ("grpc.min_reconnect_backoff_ms", 10_000),
    ("grpc.max_reconnect_backoff_ms", 1_000),
    ("grpc.max_receive_message_length", 64 << 20),
    # As all clients: $http_proxy is for the web.
    ("grpc.enable_http_proxy", 0),
    # A server that hangs, or whose machine is lost without a word, ends its calls within half a minute. One that computes for 20 s still answers in time.
    ("grpc.keepalive_time_ms", 10_000),
    ("grpc.keepalive_timeout_ms", 20_000),
    ("grpc.http2.ping_timeout_ms", 20_000),  # a minute by default, and that counts where the other one is shorter
    ("grpc.http2.max_pings_without_data", 0),
)

TLS_OPTIONS = (
    *OPTIONS,
    # Every server's certificate has this name. It is looked for instead of the address: the authority of the client's directory vouches for the
    # server, also behind a tunnel or the port of a container.
    ("grpc.ssl_target_name_override", "peerster"),
)
