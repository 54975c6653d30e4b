// This file defines the timeouts that all Peerster clients share. See "Timeouts" in clients/README.md.

package peerster

import (
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/durationpb"

	npb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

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

	// explainTimeout limits the call that fetches the explanation after a read has timed out.
	explainTimeout = 1 * time.Second

	// stallTimeout is the time after which a background reader fails if its next message needs a virtual clock that is
	// not advancing.
	stallTimeout = 20 * time.Second

	// networkWaitTimeout and nodeWaitTimeout are the default limits of waits, in network time.
	networkWaitTimeout = 60 * time.Second
	nodeWaitTimeout    = 10 * time.Second

	// sharedServerTimeout limits a liveness check of the server that tests share, and the deletion of a network on that
	// server.
	sharedServerTimeout = 5 * time.Second
)

// TimeoutOption is the result of [WithTimeout]. It is also a [SendOption], a [RunOption] and a [WatchOption].
type TimeoutOption struct{ timeout time.Duration }

// WithTimeout limits a wait, in network time. The default is 60 seconds for the waits of a [Network] and 10 seconds for
// the waits of a [Node]. For a send, it limits all waits together, including backpressure and replicas.
//
// For a watch, it limits each read. If the timeout expires, only that read fails, with reason TIMED_OUT, and the watch
// stays subscribed. With a timeout of 0, a read returns what has already arrived. Next measures network time, unless the
// server is unreachable, and a loop over All measures real time. The default is one minute for Next on an emulated
// network and no limit otherwise.
//
// A call with a negative timeout fails with reason INVALID_REQUEST.
func WithTimeout(timeout time.Duration) TimeoutOption { return TimeoutOption{timeout} }

func (o TimeoutOption) applyToWatch(watch *watchOptions) {
	watch.timeout, watch.virtualTimeout = o.timeout, o.timeout
}

func (o TimeoutOption) applyToSend(send *sendOptions) { send.timeout = durationpb.New(o.timeout) }

func (o TimeoutOption) applyToRun(request *npb.RunUntilRequest) error {
	request.Timeout = durationpb.New(o.timeout)
	return nil
}

func waitTimeout(defaultTimeout time.Duration, options []TimeoutOption) *durationpb.Duration {
	if len(options) == 0 {
		return durationpb.New(defaultTimeout)
	}
	return durationpb.New(options[len(options)-1].timeout)
}

// checkDuration refuses a negative duration. The name identifies the option or the method that received the duration.
func checkDuration(name string, duration time.Duration) error {
	if duration < 0 {
		return invalidRequest("invalid duration %v for %s: must not be negative", duration, name)
	}
	return nil
}

// checkRealTime fails inside a testing/synctest bubble, which it detects by the missing monotonic clock reading. gRPC
// cannot work there: a connection that is opened inside stops the fake clock, and a call on a connection from outside
// crashes the process.
func checkRealTime() error {
	if now := time.Now(); now == now.Round(0) {
		return unsupported("cannot use Peerster inside a testing/synctest bubble, which does not support sockets: make this call outside synctest.Test, and use Network.Advance or an EventLoop for virtual time")
	}
	return nil
}

func requireRealTime(ctx context.Context, method string, request, response any, connection *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	if err := checkRealTime(); err != nil {
		return err
	}
	return invoke(ctx, method, request, response, connection, options...)
}

func requireRealTimeForStream(ctx context.Context, stream *grpc.StreamDesc, connection *grpc.ClientConn, method string, open grpc.Streamer, options ...grpc.CallOption) (grpc.ClientStream, error) {
	if err := checkRealTime(); err != nil {
		return nil, err
	}
	return open(ctx, stream, connection, method, options...)
}
