package peerster_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/peerster/peerster/clients/go"
	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

// hangingClient confirms only the subscriptions that start at the beginning, and sends nothing else.
type hangingClient struct{ pb.NodeServiceClient }

func (hangingClient) WatchRumors(ctx context.Context, request *pb.WatchRumorsRequest, _ ...grpc.CallOption) (grpc.ServerStreamingClient[pb.WatchRumorsResponse], error) {
	if !request.FromBeginning {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return &subscribedStream{ctx: ctx}, nil
}

type subscribedStream struct {
	grpc.ServerStreamingClient[pb.WatchRumorsResponse]
	ctx          context.Context
	isSubscribed bool
}

func (s *subscribedStream) Recv() (*pb.WatchRumorsResponse, error) {
	if s.isSubscribed {
		<-s.ctx.Done()
		return nil, s.ctx.Err()
	}
	s.isSubscribed = true
	return &pb.WatchRumorsResponse{Event: &pb.WatchRumorsResponse_Subscribed{Subscribed: &pb.Subscribed{}}, ResumeToken: "1"}, nil
}

func TestWatchTimesOutIfServerHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := &peerster.Node{RPC: hangingClient{}}
		if _, err := node.Watch(t.Context()); status.Code(err) != codes.Unavailable {
			t.Fatalf("Watch returned %v, want Unavailable", err)
		}
		watch := must(node.Watch(t.Context(), peerster.FromBeginning(), peerster.WithTimeout(time.Second)))(t)
		defer watch.Close()
		for _, err := range watch.All() {
			if peerster.ReasonOf(err) != "TIMED_OUT" {
				t.Fatalf("got %v, want TIMED_OUT", err)
			}
		}
	})
}

func TestCallsInsideSynctestBubbleFailAtOnce(t *testing.T) {
	network := createNetwork(t)
	synctest.Test(t, func(t *testing.T) {
		for _, err := range []error{
			errorOf(peerster.StartNetwork(t.Context())),
			errorOf(peerster.StartNode(t.Context(), "alice")),
			errorOf(peerster.Connect(network.Address())),
			errorOf(network.Info(t.Context())),
			errorOf(network.Watch(t.Context())),
		} {
			expectFailure(t, err, "UNSUPPORTED", "outside synctest.Test")
		}
	})
	must(network.Info(t.Context()))(t)
}
