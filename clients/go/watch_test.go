// Tests that watches deliver each message once and in order, resume after disconnects, and end when canceled.

package peerster_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/peerstertest"
	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

func TestWatchDeliversOnceAndInOrderAcrossDisconnects(t *testing.T) {
	t.Parallel()
	const disconnects, batchSize = 20, 3
	ctx, network := testContext(t), createNetwork(t, peerster.WithTopology("line", 1))
	node := network.Node("n1")
	proxy := startProxy(t, node.Address())
	watched := must(peerster.OpenNetwork(testContext(t), proxy.address(), network.Name()))(t)
	defer watched.Close()
	watch := must(watched.Node("n1").Watch(ctx))(t)
	defer watch.Close()
	next, got := uint32(0), 0
	send := func() {
		for range batchSize {
			next++
			must(node.Send(ctx, fmt.Sprint(next)))(t)
		}
	}
	send()
	for message, err := range watch.All() {
		if got++; err != nil || message.Id != uint32(got) {
			t.Fatalf("message %d is %v, %v", got, message, err)
		}
		if got == disconnects*batchSize {
			break
		}
		// Disconnect while messages are still unread.
		if got%batchSize == 1 && next < disconnects*batchSize {
			send()
			proxy.disconnect()
		}
	}
}

func TestWatchDeliversOnceAcrossDisconnectsAndRestarts(t *testing.T) {
	t.Parallel()
	const disconnects, killInterval = 20, 7
	ctx, publisher := testContext(t), peerstertest.StartNode(t, "keeper", "--cluster=test")
	flags := []string{"--peers=" + must(publisher.Info(ctx))(t).GossipAddress, "--gossip-addr=127.0.0.1:0", "--set=antiEntropy=100ms", "--cluster=test"}
	node := peerstertest.StartNode(t, "alice", flags...)
	// Reuse the gossip address so that the publisher still knows the restarted node.
	flags[1] = "--gossip-addr=" + must(node.Info(ctx))(t).GossipAddress
	proxy := startProxy(t, node.Address())
	watched := must(peerster.Connect(proxy.address()))(t)
	defer watched.Close()
	watch := must(watched.Watch(ctx, peerster.FromBeginning()))(t)
	defer watch.Close()
	must(publisher.Send(ctx, "1"))(t)
	got := 0
	for message, err := range watch.All() {
		if message.GetKind() == peerster.MessageReset {
			continue
		}
		if got++; err != nil || message.GetText() != fmt.Sprint(got) {
			t.Fatalf("message %d is %v, %v", got, message, err)
		}
		if got > disconnects {
			break
		}
		if got%killInterval == 0 {
			check(t, node.Kill(ctx))
			node = peerstertest.StartNode(t, "alice", flags...)
			proxy.setTarget(node.Address())
		}
		proxy.disconnect()
		must(publisher.Send(ctx, fmt.Sprint(got+1)))(t)
	}
}

func TestWatchStartsAfterResumeToken(t *testing.T) {
	t.Parallel()
	ctx, node := testContext(t), peerstertest.StartNode(t, "alice")
	sent := must(node.Send(ctx, "before"))(t)
	must(node.Send(ctx, "after"))(t)
	watch := must(node.Watch(ctx, peerster.WithResumeToken(sent.ResumeToken)))(t)
	defer watch.Close()
	for message, err := range watch.All() {
		if err != nil || message.GetText() != "after" {
			t.Fatalf("got %v, %v", message, err)
		}
		break
	}
}

func TestWatchCombinesTopicWithFilter(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), peerstertest.StartNetwork(t, peerster.WithNodes(2))
	node, topic := network.Node("n1"), peerster.WithTopic("t")
	filter := peerster.WithFilter(&pb.MessageFilter{Origin: "n2"})
	watches := []*peerster.Watch{must(node.Watch(ctx, topic, filter))(t), must(network.Watch(ctx, filter, topic))(t)}
	topicOnly := must(node.Watch(ctx, topic, peerster.WithTopic("")))(t)
	must(node.Send(ctx, "no topic"))(t)
	must(node.Send(ctx, "other origin", topic))(t)
	must(network.Node("n2").Send(ctx, "other topic", peerster.WithTopic("u")))(t)
	must(network.Node("n2").Send(ctx, "match", topic))(t)
	for _, watch := range watches {
		expectEqual(t, must(watch.Next())(t).GetText(), "match")
	}
	expectEqual(t, must(topicOnly.Next())(t).GetText(), "other origin")
	expectEqual(t, peerster.ReasonOf(errorOf(node.Watch(ctx, topic, peerster.WithTopic("u")))), peerster.ReasonInvalidRequest)
	expectEqual(t, peerster.ReasonOf(errorOf(node.WatchMembers(ctx, topic))), peerster.ReasonInvalidRequest)
}

func TestWatchEndsWhenContextIsCanceled(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(testContext(t))
	watch := must(createNode(t).Watch(ctx))(t)
	cancel()
	for message, err := range watch.All() {
		t.Fatalf("got %v, %v", message, err)
	}
}

func TestWatchYieldsErrorAtContextDeadline(t *testing.T) {
	t.Parallel()
	node := createNode(t)
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	watch := must(node.Watch(ctx))(t)
	defer watch.Close()
	var errs []error
	for _, err := range watch.All() {
		errs = append(errs, err)
	}
	if len(errs) != 1 || !errors.Is(errs[0], context.DeadlineExceeded) {
		t.Fatalf("got %v", errs)
	}
}

func TestNextReportsThatTheWatchIsClosed(t *testing.T) {
	t.Parallel()
	network := createNetwork(t, peerster.WithTopology("line", 1))
	watch := must(network.Node("n1").Watch(testContext(t)))(t)
	watch.Close()
	if _, err := watch.Next(); !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "the watch is closed") {
		t.Fatalf("got %v", err)
	}
}

func TestWatchFailsWhenConnectionIsClosed(t *testing.T) {
	t.Parallel()
	network := createNetwork(t, peerster.WithTopology("line", 1))
	watch := must(network.Node("n1").Watch(testContext(t)))(t)
	defer watch.Close()
	check(t, network.Close())
	var errs []error
	for _, err := range watch.All() {
		errs = append(errs, err)
	}
	if len(errs) != 1 || !errors.Is(errs[0], context.Canceled) {
		t.Fatalf("got %v", errs)
	}
}

func TestWatchAdvancesVirtualTimeDeterministically(t *testing.T) {
	t.Parallel()
	ctx, times := testContext(t), map[time.Duration]bool{}
	for range 20 {
		ring := createNetwork(t, peerster.WithTopology("ring", 5))
		inbox := must(ring.Node("n3").Watch(ctx, peerster.WithAdvancingTime()))(t)
		sent := must(ring.Node("n1").Send(ctx, "hello"))(t)
		for message, err := range inbox.All() {
			if check(t, err); message.GetText() != "hello" {
				t.Fatalf("got %v", message)
			}
			break
		}
		check(t, ring.Node("n5").AwaitMessage(ctx, sent))
		times[must(ring.Advance(ctx, 0))(t)] = true
	}
	if len(times) != 1 {
		t.Fatalf("identical runs ended at different times: %v", times)
	}
}

func TestWatchTimesOutWithoutMessages(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), createNetwork(t, peerster.WithTopology("line", 2))
	inbox := must(network.Node("n2").Watch(ctx, peerster.WithTimeout(100*time.Millisecond)))(t)
	reasonOfNext := func() (reason string) {
		for _, err := range inbox.All() {
			return peerster.ReasonOf(err)
		}
		return ""
	}
	alive := reasonOfNext()
	check(t, network.Kill(ctx, "n2"))
	if crashed := reasonOfNext(); alive != "TIMED_OUT" || crashed != "TIMED_OUT" {
		t.Fatalf("got %q for a running node and %q for a killed node, want TIMED_OUT", alive, crashed)
	}
}

func TestWatchDeliversNewMessagesWithReusedIDs(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), createNetwork(t, peerster.WithTopology("line", 2))
	watch := must(network.Node("n2").Watch(ctx, peerster.FromBeginning(), peerster.WithAdvancingTime()))(t)
	defer watch.Close()
	for _, texts := range [][]string{{"a", "b", "c"}, {"A", "B"}} {
		for _, text := range texts {
			must(network.Node("n1").Send(ctx, text))(t)
		}
		got := 0
		for message, err := range watch.All() {
			if err != nil || message.GetText() != texts[got] {
				t.Fatalf("want %q, got %v, %v", texts[got], message, err)
			}
			if got++; got == len(texts) {
				break
			}
		}
		check(t, network.Kill(ctx, "n1", "n2"))
		check(t, network.Restart(ctx, "n1", "n2"))
		if entry := must(watch.Next())(t); entry.Kind != peerster.MessageReset {
			t.Fatalf("want a reset entry, got %v", entry)
		}
	}
}

func TestWatchDeliversOnceWhenItFailsOverBetweenMembers(t *testing.T) {
	t.Parallel()
	ctx, a := testContext(t), peerstertest.StartNode(t, "a", "--cluster=test")
	b := peerstertest.StartNode(t, "b", "--cluster=test", "--join="+must(a.Info(ctx))(t).GossipAddress)
	check(t, a.AwaitMessage(ctx, must(b.Send(ctx, "old"))(t)))
	proxy := startProxy(t, a.Address())
	balanced := must(peerster.Connect(proxy.address()))(t)
	defer balanced.Close()
	watch := must(balanced.Watch(ctx))(t)
	defer watch.Close()
	for number, member := range []*peerster.Node{b, a, b} {
		proxy.setTarget(member.Address())
		proxy.disconnect()
		must(member.Send(ctx, fmt.Sprint(number)))(t)
		reset, message := must(watch.Next())(t), must(watch.Next())(t)
		if reset.Kind != peerster.MessageReset || reset.ResumeToken == "" || message.GetText() != fmt.Sprint(number) {
			t.Fatalf("failover %d delivered %v and %v", number, reset, message)
		}
	}
}

func TestWatchContinuesAfterBreak(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), createNetwork(t, peerster.WithTopology("line", 1))
	node, read := network.Node("n1"), 0
	for number := range 40 { // These messages arrive in one batch.
		must(node.Send(ctx, fmt.Sprint(number)))(t)
	}
	watch := must(node.Watch(ctx, peerster.FromBeginning()))(t)
	defer watch.Close()
	for read < 40 {
		for message, err := range watch.All() {
			if err != nil || message.GetText() != fmt.Sprint(read) {
				t.Fatalf("message %d is %v, %v", read, message, err)
			}
			read++
			break
		}
	}
}

// stallingServer fails the first stream and never responds on later streams.
type stallingServer struct {
	pb.UnimplementedNodeServiceServer
	streams atomic.Int32
}

func (s *stallingServer) WatchRumors(_ *pb.WatchRumorsRequest, stream grpc.ServerStreamingServer[pb.WatchRumorsResponse]) error {
	if s.streams.Add(1) > 1 {
		<-stream.Context().Done()
		return nil
	}
	subscribed := &pb.WatchRumorsResponse_Subscribed{Subscribed: &pb.Subscribed{}}
	if err := stream.Send(&pb.WatchRumorsResponse{Event: subscribed, ResumeToken: "1"}); err != nil {
		return err
	}
	return status.Error(codes.Unavailable, "server is shutting down")
}

func TestWatchTimesOutIfResubscriptionHangs(t *testing.T) {
	t.Parallel()
	listener := must(net.Listen("tcp", "127.0.0.1:0"))(t)
	server := grpc.NewServer()
	pb.RegisterNodeServiceServer(server, &stallingServer{})
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	node := must(peerster.Connect(listener.Addr().String()))(t)
	defer node.Close()
	watch := must(node.Watch(testContext(t), peerster.WithTimeout(100*time.Millisecond)))(t)
	for _, err := range watch.All() {
		if peerster.ReasonOf(err) != "TIMED_OUT" {
			t.Fatalf("got %v, want TIMED_OUT", err)
		}
		return
	}
	t.Fatal("watch ended without an error")
}

func TestReadersOfTheBeginningLearnOfTruncation(t *testing.T) {
	t.Parallel()
	settings := peerster.WithSettings(map[string]float64{"maxLogEntries": 10})
	ctx, node := testContext(t), createNetwork(t, peerster.WithTopology("line", 1), settings).Node("n1")
	for range 40 {
		must(node.Send(ctx, "x"))(t)
	}
	watch := must(node.Watch(ctx, peerster.FromBeginning()))(t)
	defer watch.Close()
	if first := must(watch.Next())(t); first.Kind != peerster.MessageTruncated {
		t.Errorf("the watch starts with %v", first)
	}
	var kinds []pb.MessageKind
	for message, err := range node.Messages(ctx, nil) {
		kinds = append(kinds, must(message, err)(t).Kind)
	}
	if kinds[0] != peerster.MessageTruncated {
		t.Errorf("the listing has the kinds %v", kinds)
	}
}

func TestWatchWaitsForEachBestEffortMessage(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), createNetwork(t, peerster.WithTopology("line", 2))
	sender := network.Node("n1")
	must(sender.Send(ctx, "find a route", peerster.WithDestination("n2")))(t)
	watch := must(network.Node("n2").Watch(ctx, peerster.FromBeginning()))(t)
	defer watch.Close()
	must(watch.Next())(t)
	for range 2 {
		must(sender.Send(ctx, "beat", peerster.WithDestination("n2"), peerster.WithBestEffort()))(t)
		if message := must(watch.Next())(t); !message.BestEffort || message.GetText() != "beat" {
			t.Fatalf("got %v, want the best-effort message", message)
		}
	}
}

func TestWatchExplainsMissingPrivateMessageInRealTime(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), createNetwork(t, peerster.WithEngine(peerster.EngineLocal), peerster.WithTopology("line", 2))
	sender, recipient := network.Node("n1"), network.Node("n2")
	check(t, sender.AwaitMessage(ctx, must(recipient.Send(ctx, "announce a route"))(t)))
	watch := must(recipient.Watch(ctx, peerster.WithTimeout(time.Second)))(t)
	defer watch.Close()
	must(network.Partition(ctx, []string{"n1"}, []string{"n2"}))(t)
	must(sender.Send(ctx, "lost", peerster.WithDestination("n2")))(t)
	expectTimeout(t, errorOf(watch.Next()), "n1")
}
