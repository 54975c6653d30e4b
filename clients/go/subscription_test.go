// Tests the receiver of a watch: timeouts, backoff, the buffer, and the polls in virtual time.

package peerster_test

import (
	"context"
	"fmt"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/peerster/peerster/clients/go"
	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

// fakeNode confirms every subscription, and then calls next for each further response. Its polls find a response.
type fakeNode struct {
	pb.NodeServiceClient
	isVirtual              bool
	isSilent               bool // whether the streams after the first get no response
	next                   func(ctx context.Context) (*pb.WatchRumorsResponse, error)
	streamCount, pollCount atomic.Int32
}

type fakeStream struct {
	grpc.ServerStreamingClient[pb.WatchRumorsResponse]
	recv func() (*pb.WatchRumorsResponse, error)
}

func (s *fakeStream) Recv() (*pb.WatchRumorsResponse, error) { return s.recv() }

func (n *fakeNode) WatchRumors(ctx context.Context, _ *pb.WatchRumorsRequest, _ ...grpc.CallOption) (grpc.ServerStreamingClient[pb.WatchRumorsResponse], error) {
	if n.streamCount.Add(1) > 1 && n.isSilent {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	stream := &fakeStream{}
	stream.recv = func() (*pb.WatchRumorsResponse, error) {
		stream.recv = func() (*pb.WatchRumorsResponse, error) { return n.next(ctx) }
		return &pb.WatchRumorsResponse{Event: &pb.WatchRumorsResponse_Subscribed{Subscribed: &pb.Subscribed{VirtualTime: n.isVirtual}}}, nil
	}
	return stream, nil
}

func (n *fakeNode) ListMessages(context.Context, *pb.ListMessagesRequest, ...grpc.CallOption) (*pb.ListMessagesResponse, error) {
	n.pollCount.Add(1)
	return &pb.ListMessagesResponse{NextPageToken: "more"}, nil
}

func batchOf(messages ...*pb.NodeMessage) *pb.WatchRumorsResponse {
	return &pb.WatchRumorsResponse{Event: &pb.WatchRumorsResponse_Batch{Batch: &pb.MessageBatch{Messages: messages}}}
}

func failAtOnce(context.Context) (*pb.WatchRumorsResponse, error) {
	return nil, status.Error(codes.Unavailable, "connection reset")
}

func TestReadsKeepTimeoutWhileReceiverBacksOff(t *testing.T) {
	for _, isVirtual := range []bool{false, true} {
		for _, timeout := range []time.Duration{0, 20 * time.Millisecond, 5 * time.Second} {
			synctest.Test(t, func(t *testing.T) {
				fake := &fakeNode{isVirtual: isVirtual, next: failAtOnce}
				watch := must((&peerster.Node{RPC: fake}).Watch(t.Context(), peerster.WithTimeout(timeout)))(t)
				for end := time.Now().Add(10 * time.Second); time.Now().Before(end); time.Sleep(time.Millisecond) {
					start := time.Now()
					expectTimeout(t, errorOf(watch.Next()), "no message received")
					expectEqual(t, time.Since(start), timeout)
				}
				// The delays are 50, 100, 200, 400 and 800 ms, and then one second each. A foreground wait skips the first.
				if count := fake.streamCount.Load(); count != 14 {
					t.Errorf("virtual time %v, timeout %v: got %d streams, want 14", isVirtual, timeout, count)
				}
			})
		}
	}
}

func TestForegroundWaitKeepsDefaultTimeoutWithoutServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		watch := must((&peerster.Node{RPC: &fakeNode{isVirtual: true, next: failAtOnce}}).Watch(ctx))(t)
		start := time.Now()
		expectTimeout(t, errorOf(watch.Next()), "no message received within 1m0s")
		expectEqual(t, time.Since(start), time.Minute)
	})
}

func TestAttemptToResubscribeHasItsOwnLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake := &fakeNode{isSilent: true, next: failAtOnce}
		watch := must((&peerster.Node{RPC: fake}).Watch(t.Context(), peerster.WithTimeout(5*time.Second)))(t)
		for _, want := range []int{2, 2, 3} {
			expectTimeout(t, errorOf(watch.Next()), "the watch is disconnected")
			expectEqual(t, int(fake.streamCount.Load()), want)
		}
	})
}

func TestForegroundWaitReplacesLostStreamWithoutCountingRealTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var responseCount int
		fake := &fakeNode{isVirtual: true, next: func(ctx context.Context) (*pb.WatchRumorsResponse, error) {
			if responseCount++; responseCount%2 == 1 {
				return failAtOnce(ctx)
			}
			return batchOf(&pb.NodeMessage{}), nil
		}}
		watch := must((&peerster.Node{RPC: fake}).Watch(t.Context(), peerster.WithTimeout(0)))(t)
		start := time.Now()
		for range 3 {
			must(watch.Next())(t)
		}
		expectEqual(t, time.Now(), start)
	})
}

func TestOnlyWatchInRealTimeResubscribesWithoutRead(t *testing.T) {
	for isVirtual, want := range map[bool]int{false: 5, true: 1} {
		synctest.Test(t, func(t *testing.T) {
			fake := &fakeNode{isVirtual: isVirtual, next: failAtOnce}
			must((&peerster.Node{RPC: fake}).Watch(t.Context()))(t)
			time.Sleep(time.Second)
			expectEqual(t, int(fake.streamCount.Load()), want)
		})
	}
}

func TestRestartEndsBackoffOnce(t *testing.T) {
	for isVirtual, want := range map[bool]int{false: 1, true: 0} {
		synctest.Test(t, func(t *testing.T) {
			fake := &fakeNode{isVirtual: isVirtual, next: failAtOnce}
			node := &peerster.Node{RPC: fake}
			must(node.Watch(t.Context()))(t)
			time.Sleep(10 * time.Second)
			before := fake.streamCount.Load()
			node.ReportRestart()
			synctest.Wait()
			expectEqual(t, int(fake.streamCount.Load()-before), want)
		})
	}
}

// synctest.Test fails if the receiver outlives the watch.
func TestBufferIsBoundedAndItsReadsMakeNoPoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var sentCount atomic.Int32
		message := &pb.NodeMessage{Topic: strings.Repeat("x", 1<<20)}
		fake := &fakeNode{isVirtual: true, next: func(ctx context.Context) (*pb.WatchRumorsResponse, error) {
			sentCount.Add(1)
			return batchOf(message), ctx.Err()
		}}
		watch := must((&peerster.Node{RPC: fake}).Watch(t.Context()))(t)
		defer watch.Close()
		for want := 4; want < 7; want++ {
			synctest.Wait()
			expectEqual(t, int(sentCount.Load()), want)
			must(watch.Next())(t)
		}
		expectEqual(t, int(fake.pollCount.Load()), 0)
	})
}

func TestTimeoutOfLoopKeepsBestEffortMessages(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), createNetwork(t, peerster.WithTopology("line", 2))
	watch := must(network.Node("n2").Watch(ctx, peerster.WithTimeout(0)))(t)
	expectTimeout(t, errorOf(readInLoop(watch)), "within 0s")
	must(network.Node("n1").Send(ctx, "beat", peerster.WithDestination("n2"), peerster.WithBestEffort()))(t)
	now := must(network.Advance(ctx, 2*time.Second))(t)
	expectEqual(t, must(watch.Next())(t).GetText(), "beat")
	expectTimeout(t, errorOf(watch.Next()), "within 0s of virtual time")
	check(t, network.Restart(ctx, "n2"))
	expectEqual(t, must(watch.Next())(t).Kind, peerster.MessageReset)
	expectEqual(t, must(network.Advance(ctx, 0))(t), now)
}

func TestWatchFirstYieldsBacklogOfPausedNode(t *testing.T) {
	t.Parallel()
	const batches, batchSize = 3, 450 // The 11 MB exceed the buffers of the watch and of gRPC.
	ctx, network := testContext(t), createNetwork(t, peerster.WithTopology("line", 1))
	watch := must(network.Node("n1").Watch(ctx, peerster.WithTimeout(time.Second)))(t)
	payloads := make([]string, batchSize)
	for i := range payloads {
		payloads[i] = strings.Repeat("x", 8_000)
	}
	for range batches {
		must(network.Node("n1").SendBatch(ctx, payloads))(t)
	}
	check(t, network.Pause(ctx, "n1"))
	now := must(network.Advance(ctx, 0))(t)
	for id := range uint32(batches * batchSize) {
		expectEqual(t, must(watch.Next())(t).Id, id+1)
	}
	expectEqual(t, must(network.Advance(ctx, 0))(t), now)
}

// raceMargin decides the race between a read and the receiver. A test passes whichever of them wins.
const raceMargin = 10 * time.Millisecond

type lateStream struct{ grpc.ClientStream }

func (s lateStream) RecvMsg(response any) error {
	defer time.Sleep(raceMargin)
	return s.ClientStream.RecvMsg(response)
}

func withLateReceivers(isLate bool) peerster.NetworkOption {
	return peerster.WithDialOptions(grpc.WithChainStreamInterceptor(func(
		ctx context.Context, description *grpc.StreamDesc, connection *grpc.ClientConn, method string, open grpc.Streamer, options ...grpc.CallOption,
	) (grpc.ClientStream, error) {
		stream, err := open(ctx, description, connection, method, options...)
		if isLate && strings.HasPrefix(path.Base(method), "Watch") {
			stream = lateStream{stream}
		}
		return stream, err
	}))
}

func TestSkippedPollsDoNotChangeRun(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"messages", "network", "best-effort", "members"} {
		for _, isInHandler := range []bool{false, true} {
			t.Run(fmt.Sprint(kind, " in handler ", isInHandler), func(t *testing.T) {
				t.Parallel()
				expectEqual(t, traceReads(t, kind, isInHandler, true), traceReads(t, kind, isInHandler, false))
			})
		}
	}
}

func TestSkippedPollsDoNotChangeChecksOfCondition(t *testing.T) {
	t.Parallel()
	countChecks := func(isReceiverLate bool) (count int) {
		ctx, network := testContext(t), createNetwork(t, peerster.WithTopology("line", 1), withLateReceivers(isReceiverLate))
		node, loop := network.Node("n1"), newLoop(t, network)
		watch := must(node.Watch(ctx))(t)
		must(node.Send(ctx, "hello"))(t)
		if !isReceiverLate {
			time.Sleep(raceMargin)
		}
		expectFailure(t, loop.RunUntil(ctx, time.Second, func(context.Context) (bool, error) {
			if count++; count == 1 {
				must(watch.Next())(t)
			}
			return false, nil
		}), "TIMED_OUT")
		return count
	}
	expectEqual(t, countChecks(true), countChecks(false))
}

// traceReads reads items that the node has already streamed while other work is due, and returns the trace of the run.
// If the receiver is late, every read polls. Otherwise, the reads find their items in the buffer.
func traceReads(t *testing.T, kind string, isInHandler, isReceiverLate bool) string {
	ctx := testContext(t)
	network := createNetwork(t, peerster.WithNodes(3), peerster.WithMembership(), peerster.WithSeed(1), peerster.WithDelay(0), withLateReceivers(isReceiverLate))
	check(t, network.AwaitConverged(ctx))
	n1, n2 := network.Node("n1"), network.Node("n2")
	watched := n1
	if kind == "network" {
		watched = network.Node("*")
	}
	read := openReader(t, watched, kind)
	var log []string
	step := func(ctx context.Context) error {
		value := fmt.Sprint(len(log))
		switch kind {
		case "members":
			must(n1.UpdateTags(ctx, map[string]string{"value": value}))(t)
		case "best-effort":
			must(n2.Send(ctx, value, peerster.WithDestination("n1"), peerster.WithBestEffort()))(t)
			must(network.Advance(ctx, time.Second))(t)
		default:
			must(n1.Send(ctx, value))(t)
		}
		if !isReceiverLate {
			time.Sleep(raceMargin)
		}
		text := must(read())(t)
		log = append(log, fmt.Sprint(text, " ", must(n2.VersionVector(ctx))(t), must(n2.Members(ctx, nil))(t)[0].Tags))
		return nil
	}
	if isInHandler {
		loop := newLoop(t, network)
		for i := range 3 {
			loop.CallLater(time.Duration(i)*10*time.Second, step)
			loop.CallLater(time.Duration(i)*10*time.Second, func(context.Context) error { log = append(log, "timer"); return nil })
		}
		check(t, loop.RunFor(ctx, 30*time.Second))
	} else {
		for range 3 {
			check(t, step(ctx))
		}
	}
	return strings.Join(log, "\n") + "\n" + readTrace(t, network)
}
