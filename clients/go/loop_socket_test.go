// Tests the local socket of an event loop, and the reuse of goroutines.

package peerster_test

import (
	"context"
	"runtime"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/peerster/peerster/clients/go/internal/config"
	npb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

// remoteServer offers a socket that does not exist, like a server on another machine.
type remoteServer struct{ npb.NetworkServiceClient }

type remoteStream struct {
	npb.NetworkService_RunEventLoopClient
}

func (s remoteServer) RunEventLoop(ctx context.Context, options ...grpc.CallOption) (npb.NetworkService_RunEventLoopClient, error) {
	stream, err := s.NetworkServiceClient.RunEventLoop(ctx, options...)
	return remoteStream{stream}, err
}

func (s remoteStream) Recv() (*npb.RunEventLoopResponse, error) {
	response, err := s.NetworkService_RunEventLoopClient.Recv()
	if opened := response.GetOpened(); opened != nil {
		opened.SocketAddress += "-missing"
	}
	return response, err
}

func TestLoopUsesTheSocketOnlyIfItCanConnect(t *testing.T) {
	t.Parallel()
	_, network, loop := createLoop(t)
	expectEqual(t, loop.HasSocket(), runtime.GOOS != "windows")
	network.RPC = remoteServer{network.RPC}
	expectEqual(t, newLoop(t, network).HasSocket(), false)
}

func TestHandlersShareAGoroutineButNoContext(t *testing.T) {
	t.Parallel()
	ctx, _, loop := createLoop(t)
	type key struct{}
	var goroutines []string
	var values []any
	loop.CallEvery(time.Second, func(ctx context.Context) error {
		goroutines, values = append(goroutines, config.GoroutineID()), append(values, ctx.Value(key{}))
		return nil
	})
	check(t, loop.RunFor(context.WithValue(ctx, key{}, "first"), time.Second))
	check(t, loop.RunFor(ctx, time.Second))
	expectEqual(t, values, []any{"first", nil})
	expectEqual(t, goroutines[0], goroutines[1])
}
