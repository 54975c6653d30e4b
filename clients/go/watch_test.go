package peerster_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/peerstertest"
	pb "github.com/peerster/peerster/clients/go/peersterv1"
	npb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

func TestAWatchThatIsCutAgainAndAgainDeliversEverythingOnceAndInOrder(t *testing.T) {
	t.Parallel()
	const cuts, each = 20, 3
	ctx, network := soon(t), createNetwork(t, peerster.Topology("line", 1))
	node := network.Node("n1")
	proxy := startProxy(t, node.Address())
	watched := must(peerster.ConnectNetwork(proxy.address(), network.Name()))(t)
	defer watched.Close()
	watch := must(watched.Node("n1").Watch(ctx))(t)
	defer watch.Close()
	next, got := uint32(0), 0
	send := func() {
		for range each {
			next++
			must(node.Send(ctx, fmt.Sprint(next)))(t)
		}
	}
	send()
	for message, err := range watch.All() {
		if got++; err != nil || message.Id != uint32(got) {
			t.Fatalf("message %d is %v, %v", got, message, err)
		}
		if got == cuts*each {
			break
		}
		// In the middle of what is there to be read.
		if got%each == 1 && next < cuts*each {
			send()
			proxy.cut()
		}
	}
}

func TestAWatchThatIsCutAgainAndAgainOfANodeThatIsKilledTellsEveryRumorThatAnotherHoldsOnce(t *testing.T) {
	t.Parallel()
	const cuts, killEach = 20, 7
	ctx, keeper := soon(t), peerstertest.StartNode(t, "keeper")
	flags := []string{"-peers=" + must(keeper.Info(ctx))(t).GossipAddress, "-gossipAddr=127.0.0.1:0", "-set=antiEntropy=100"}
	node := peerstertest.StartNode(t, "alice", flags...)
	// A node that comes back under its old address is one that its neighbors know.
	flags[1] = "-gossipAddr=" + must(node.Info(ctx))(t).GossipAddress
	proxy := startProxy(t, node.Address())
	watched := must(peerster.Connect(proxy.address()))(t)
	defer watched.Close()
	watch := must(watched.Watch(ctx, peerster.FromBeginning()))(t)
	defer watch.Close()
	must(keeper.Send(ctx, "1"))(t)
	got := 0
	for message, err := range watch.All() {
		if got++; err != nil || message.Text != fmt.Sprint(got) {
			t.Fatalf("message %d is %v, %v", got, message, err)
		}
		if got > cuts {
			break
		}
		if got%killEach == 0 {
			node.Kill()
			node = peerstertest.StartNode(t, "alice", flags...)
			proxy.leadTo(node.Address())
		}
		proxy.cut()
		must(keeper.Send(ctx, fmt.Sprint(got+1)))(t)
	}
}

func TestAWatchBeginsAfterAMessage(t *testing.T) {
	t.Parallel()
	ctx, node := soon(t), peerstertest.StartNode(t, "alice")
	sent := must(node.Send(ctx, "before"))(t)
	must(node.Send(ctx, "after"))(t)
	watch := must(node.Watch(ctx, peerster.After(sent.ResumeToken)))(t)
	defer watch.Close()
	for message, err := range watch.All() {
		if err != nil || message.Text != "after" {
			t.Fatalf("got %v, %v", message, err)
		}
		break
	}
}

func TestAWatchEndsWithItsContext(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(soon(t))
	watch := must(createNode(t).Watch(ctx))(t)
	cancel()
	for message, err := range watch.All() {
		t.Fatalf("got %v, %v", message, err)
	}
}

func TestAWatchThatWaitsInVainSaysSoAtItsDeadline(t *testing.T) {
	t.Parallel()
	node := createNode(t)
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	watch := must(node.Watch(ctx, peerster.LookingOn()))(t) // or the network runs for a minute of its time, at once
	defer watch.Close()
	var ends []error
	for _, err := range watch.All() {
		ends = append(ends, err)
	}
	if len(ends) != 1 || !errors.Is(ends[0], context.DeadlineExceeded) {
		t.Fatalf("got %v", ends)
	}
}

func TestAWatchWhoseNodeIsClosedHereEndsWithAnError(t *testing.T) {
	t.Parallel()
	network := createNetwork(t, peerster.Topology("line", 1))
	watch := must(network.Node("n1").Watch(soon(t)))(t)
	defer watch.Close()
	check(t, network.Close())
	var ends []error
	for _, err := range watch.All() {
		ends = append(ends, err)
	}
	if len(ends) != 1 || !errors.Is(ends[0], context.Canceled) {
		t.Fatalf("got %v", ends)
	}
}

func TestAnEmulatedNetworkRunsForAReaderAndNoFurther(t *testing.T) {
	t.Parallel()
	ctx, times := soon(t), map[time.Duration]bool{}
	for range 20 {
		ring := createNetwork(t, peerster.Topology("ring", 5))
		inbox := must(ring.Node("n3").Watch(ctx, peerster.Within(time.Minute)))(t)
		sent := must(ring.Node("n1").Send(ctx, "hello"))(t)
		for message, err := range inbox.All() {
			if check(t, err); message.Text != "hello" {
				t.Fatalf("got %v", message)
			}
			break
		}
		check(t, ring.Node("n5").AwaitMessage(ctx, sent, time.Minute))
		times[must(ring.Advance(ctx, 0))(t)] = true
	}
	if len(times) != 1 {
		t.Fatalf("the same network has got to %v", times)
	}
}

func TestAReadInVainEndsInTime(t *testing.T) {
	t.Parallel()
	ctx, network := soon(t), createNetwork(t, peerster.Topology("line", 2))
	inbox := must(network.Node("n2").Watch(ctx, peerster.Within(100*time.Millisecond)))(t)
	reasonOfNext := func() (reason string) {
		for _, err := range inbox.All() {
			return peerster.ReasonOf(err)
		}
		return ""
	}
	alive := reasonOfNext()
	check(t, network.Crash(ctx, "n2"))
	if crashed := reasonOfNext(); alive != "TIMED_OUT" || crashed != "TIMED_OUT" {
		t.Fatalf("a living node ends a read with %q, a crashed one with %q", alive, crashed)
	}
}

func TestWhatIsNewAfterAllNodesHaveLostTheirMemoryIsReadThoughItsIdsAreOld(t *testing.T) {
	t.Parallel()
	ctx, network := soon(t), createNetwork(t, peerster.Topology("line", 2))
	watch := must(network.Node("n2").Watch(ctx, peerster.FromBeginning()))(t)
	defer watch.Close()
	for _, texts := range [][]string{{"a", "b", "c"}, {"A", "B"}} {
		for _, text := range texts {
			must(network.Node("n1").Send(ctx, text))(t)
		}
		got := 0
		for message, err := range watch.All() {
			if err != nil || message.Text != texts[got] {
				t.Fatalf("%q came as %v, %v", texts[got], message, err)
			}
			if got++; got == len(texts) {
				break
			}
		}
		check(t, network.Crash(ctx, "n1", "n2"))
		check(t, network.Restart(ctx, npb.NodeMemory_NODE_MEMORY_LOST, "n1", "n2"))
	}
}

func TestAReaderThatLeavesItsLoopGoesOnInAnotherOne(t *testing.T) {
	t.Parallel()
	ctx, network := soon(t), createNetwork(t, peerster.Topology("line", 1))
	node, read := network.Node("n1"), 0
	for number := range 40 { // so many come in one response
		must(node.Send(ctx, fmt.Sprint(number)))(t)
	}
	watch := must(node.Watch(ctx, peerster.FromBeginning()))(t)
	defer watch.Close()
	for read < 40 {
		for message, err := range watch.All() {
			if err != nil || message.Text != fmt.Sprint(read) {
				t.Fatalf("message %d is %v, %v", read, message, err)
			}
			read++
			break
		}
	}
}

// silent ends the first stream, and leaves the second without an answer.
type silent struct {
	pb.UnimplementedNodeServiceServer
	streams atomic.Int32
}

func (*silent) GetVersionVector(context.Context, *pb.GetVersionVectorRequest) (*pb.GetVersionVectorResponse, error) {
	return &pb.GetVersionVectorResponse{}, nil
}

func (*silent) ListMessages(context.Context, *pb.ListMessagesRequest) (*pb.ListMessagesResponse, error) {
	return &pb.ListMessagesResponse{NextPageToken: "1"}, nil
}

func (s *silent) WatchRumors(_ *pb.WatchRumorsRequest, stream grpc.ServerStreamingServer[pb.WatchRumorsResponse]) error {
	if s.streams.Add(1) > 1 {
		<-stream.Context().Done()
		return nil
	}
	subscribed := &pb.WatchRumorsResponse_Subscribed{Subscribed: &pb.Subscribed{}}
	if err := stream.Send(&pb.WatchRumorsResponse{Event: subscribed, ResumeToken: "1"}); err != nil {
		return err
	}
	return status.Error(codes.Unavailable, "the server ends")
}

func TestAWatchWhoseNewStreamGetsNoAnswerKeepsItsTimeout(t *testing.T) {
	t.Parallel()
	listener := must(net.Listen("tcp", "127.0.0.1:0"))(t)
	server := grpc.NewServer()
	pb.RegisterNodeServiceServer(server, &silent{})
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	node := must(peerster.Connect(listener.Addr().String()))(t)
	defer node.Close()
	watch := must(node.Watch(soon(t), peerster.Within(100*time.Millisecond)))(t)
	for _, err := range watch.All() {
		if peerster.ReasonOf(err) != "TIMED_OUT" {
			t.Fatalf("it ends with %v", err)
		}
		return
	}
	t.Fatal("it ends without an error")
}
