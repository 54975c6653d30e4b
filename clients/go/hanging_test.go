//go:build go1.25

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

// hanging begins streams, and answers nothing else.
type hanging struct{ pb.NodeServiceClient }

func (hanging) GetVersionVector(ctx context.Context, _ *pb.GetVersionVectorRequest, _ ...grpc.CallOption) (*pb.GetVersionVectorResponse, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func (hanging) ListMessages(ctx context.Context, _ *pb.ListMessagesRequest, _ ...grpc.CallOption) (*pb.ListMessagesResponse, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func (hanging) WatchRumors(context.Context, *pb.WatchRumorsRequest, ...grpc.CallOption) (grpc.ServerStreamingClient[pb.WatchRumorsResponse], error) {
	return begun{}, nil
}

type begun struct {
	grpc.ServerStreamingClient[pb.WatchRumorsResponse]
}

func (begun) Recv() (*pb.WatchRumorsResponse, error) {
	return &pb.WatchRumorsResponse{Event: &pb.WatchRumorsResponse_Subscribed{Subscribed: &pb.Subscribed{}}, ResumeToken: "1"}, nil
}

func TestAWatchEndsWhereItsServerHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := &peerster.Node{RPC: hanging{}}
		if _, err := node.Watch(t.Context()); status.Code(err) != codes.Unavailable {
			t.Fatalf("it begins with %v", err)
		}
		watch := must(node.Watch(t.Context(), peerster.FromBeginning(), peerster.Within(time.Second)))(t)
		defer watch.Close()
		for _, err := range watch.All() {
			if peerster.ReasonOf(err) != "TIMED_OUT" {
				t.Fatalf("it ends with %v", err)
			}
		}
	})
}
