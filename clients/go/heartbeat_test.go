// Tests that streams skip heartbeats and unknown kinds of response.

package peerster

import (
	"context"
	"io"
	"testing"

	"google.golang.org/grpc"

	pb "github.com/peerster/peerster/clients/go/peersterv1"
	npb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

type scriptedStream[T any] struct {
	grpc.BidiStreamingClient[loopRequest, T]
	responses []*T
}

func (s *scriptedStream[T]) Send(*loopRequest) error { return nil }

func (s *scriptedStream[T]) Recv() (*T, error) {
	if len(s.responses) == 0 {
		return nil, io.EOF
	}
	response := s.responses[0]
	s.responses = s.responses[1:]
	return response, nil
}

// heartbeatClient sends a heartbeat and a response of an unknown kind before its only member change.
type heartbeatClient struct{ pb.NodeServiceClient }

func (heartbeatClient) WatchMembers(context.Context, *pb.WatchMembersRequest, ...grpc.CallOption) (pb.NodeService_WatchMembersClient, error) {
	return &scriptedStream[pb.WatchMembersResponse]{responses: []*pb.WatchMembersResponse{
		{Event: &pb.WatchMembersResponse_Heartbeat{Heartbeat: &pb.Heartbeat{}}},
		{},
		{Event: &pb.WatchMembersResponse_Change{Change: &pb.MemberChange{}}},
	}}, nil
}

func TestMemberWatchSkipsHeartbeats(t *testing.T) {
	watch, err := (&Node{RPC: heartbeatClient{}}).WatchMembers(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if update, err := watch.Next(); update.GetChange() == nil {
		t.Errorf("Next returned %v, %v, want a change", update, err)
	}
}

func TestNodeLoopSkipsHeartbeats(t *testing.T) {
	source := nodeSource{client: &Node{RPC: heartbeatClient{}}, events: make(chan *npb.LoopEvent, maxQueuedEvents)}
	source.watches, source.cancel = context.WithCancelCause(t.Context())
	source.watchMembers()
	if count := len(source.events); count != 1 {
		t.Errorf("the loop queued %d events, want 1", count)
	}
}

func TestNetworkLoopSkipsHeartbeatsAndUnknownResponses(t *testing.T) {
	heartbeat := &loopResponse{Outcome: &npb.RunEventLoopResponse_Heartbeat{Heartbeat: &pb.Heartbeat{}}}
	unknown, reply := &loopResponse{}, &loopResponse{State: &npb.NetworkState{}}
	source := networkSource{stream: &scriptedStream[loopResponse]{responses: []*loopResponse{heartbeat, unknown, reply}}}
	if response, err := source.exchange(t.Context(), &loopRequest{}); response != reply {
		t.Errorf("exchange returned %v, %v, want the reply", response, err)
	}
}
