// This file defines the timeouts that all Peerster clients share. See "Timeouts" in clients/README.md.

package peerster

import "time"

const (
	// connectTimeout limits one connection attempt, including the TLS and HTTP/2 handshakes. The value is gRPC's
	// default. A shorter timeout makes calls fail while the server is busy or far away.
	connectTimeout = 20 * time.Second

	// minBackoff and maxBackoff bound the delay between attempts to reconnect or to resume a watch. gRPC's default
	// backoff grows to two minutes.
	minBackoff = 50 * time.Millisecond
	maxBackoff = 1 * time.Second

	// keepAliveInterval and keepAliveTimeout fail calls within 30 seconds if the server hangs or becomes unreachable. A
	// server may be busy for up to 20 seconds without losing the connection.
	keepAliveInterval = 10 * time.Second
	keepAliveTimeout  = 20 * time.Second

	// responseTimeout limits the calls that the client makes on its own behalf. It exceeds connectTimeout because such
	// a call may have to connect first.
	responseTimeout = 30 * time.Second

	// resubscribeTimeout limits one attempt to resume a watch. A call that races with a server shutdown may never get
	// a response.
	resubscribeTimeout = 10 * time.Second

	// stallTimeout is the time after which a background reader fails if its next message needs a virtual clock that is
	// not advancing.
	stallTimeout = 20 * time.Second
)
