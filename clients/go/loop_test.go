// Tests the event loop on emulated networks, on real sockets and on a standalone node.

package peerster_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/peerster/peerster/clients/go"
	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

func newLoop[T *peerster.Network | *peerster.Node](t *testing.T, target T, options ...peerster.LoopOption) *peerster.EventLoop {
	t.Helper()
	loop := must(peerster.NewEventLoop(testContext(t), target, options...))(t)
	t.Cleanup(loop.Close)
	return loop
}

// createLoop returns a line of three nodes with seed 7, and a loop for that network.
func createLoop(t *testing.T) (context.Context, *peerster.Network, *peerster.EventLoop) {
	t.Helper()
	network := createNetwork(t, peerster.WithTopology("line", 3), peerster.WithSeed(7))
	return testContext(t), network, newLoop(t, network)
}

// startWith starts an application whose start function cannot fail and whose instance is the Application.
func startWith(t *testing.T, loop *peerster.EventLoop, start func(*peerster.Application), names ...string) *peerster.Instances[*peerster.Application] {
	t.Helper()
	return must(peerster.StartApplication(testContext(t), loop, func(_ context.Context, app *peerster.Application) (*peerster.Application, error) {
		start(app)
		return app, nil
	}, names...))(t)
}

func expectFailure(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Fatalf("got error %v, want it to contain %q", err, part)
		}
	}
}

// chat is an application that publishes two random texts at every start, and records everything that it observes.
type chat struct {
	app         *peerster.Application
	texts       map[string]bool
	sent        int
	hasSnapshot bool
}

func startChat(trace *[]string) func(context.Context, *peerster.Application) (*chat, error) {
	return func(_ context.Context, app *peerster.Application) (*chat, error) {
		c := &chat{app: app, texts: map[string]bool{}}
		record := func(values ...any) {
			if rand.IntN(20) == 0 {
				time.Sleep(rand.N(3 * time.Millisecond)) // Real time must not affect an emulated run.
			}
			*trace = append(*trace, fmt.Sprintln(app.Time(), app.Name(), values))
		}
		app.OnMessage(func(_ context.Context, message *pb.NodeMessage) error {
			record(message.Origin, message.Id, message.GetText())
			c.texts[message.GetText()] = true
			return nil
		})
		var timer *peerster.Timer
		timer = app.CallEvery(100*time.Millisecond+time.Duration(app.Random().Int64N(1e8)), func(ctx context.Context) error {
			if c.sent++; c.sent == 2 {
				timer.Cancel()
			}
			_, err := app.Node().Send(ctx, fmt.Sprint(app.Random().Uint64()))
			return err
		})
		return c, app.OnMemberChange(func(_ context.Context, update *pb.WatchMembersResponse) error {
			c.hasSnapshot = c.hasSnapshot || update.GetSnapshot() != nil
			record(len(update.GetSnapshot().GetMembers()), update.GetChange().GetMember().GetName(), update.GetChange().GetReason())
			return nil
		})
	}
}

// runChat runs chat until all nodes agree, and returns the trace. The run has storage, clock skew, packet loss, delay, a
// partition, and a restart of a node whose handler is waiting.
func runChat(t *testing.T, engine peerster.Engine, seed uint64) (trace []string) {
	t.Helper()
	ctx, network := testContext(t), createNetwork(t, peerster.WithNodes(3), peerster.WithJoin("n1"), peerster.WithStorage(), peerster.WithEngine(engine), peerster.WithSeed(seed))
	defer network.Close()
	check(t, network.AwaitConverged(ctx))
	loop := newLoop(t, network, peerster.WithClockSkew(time.Second))
	chats := must(peerster.StartApplication(ctx, loop, startChat(&trace)))(t)
	partition := peerster.WithDuration(300*time.Millisecond, peerster.Partition([]string{"n3"}))
	must(network.AddFaults(ctx, peerster.Loss(0.05), peerster.Delay(10*time.Millisecond), partition))(t)
	before, _ := chats.Get("n2")
	expectEqual(t, before.app.Time().Equal(loop.Time()), false)
	wasKilled := false
	before.app.CallLater(450*time.Millisecond, func(ctx context.Context) error {
		defer func() { wasKilled = true }()
		loop.CallLater(50*time.Millisecond, func(ctx context.Context) error { return network.Node("n2").Restart(ctx) })
		_, err := network.Advance(ctx, time.Minute)
		t.Errorf("the handler continued with error %v", err)
		return nil
	})
	check(t, loop.RunFor(ctx, time.Second))
	check(t, loop.RunUntil(ctx, time.Minute, func(context.Context) (bool, error) {
		first, _ := chats.Get("n1")
		for _, c := range chats.All() {
			if c.sent < 2 || !c.hasSnapshot || len(c.texts) < 6 || !maps.Equal(c.texts, first.texts) {
				return false, nil
			}
		}
		return wasKilled && chats.Len() == 3, nil
	}))
	if after, _ := chats.Get("n2"); after == before {
		t.Error("the restart did not create a new instance")
	}
	return trace
}

func TestEventLoopReproducesTraceFromSeed(t *testing.T) {
	t.Parallel()
	want := runChat(t, peerster.EngineEmulated, 1)
	var runs sync.WaitGroup
	for range 20 {
		runs.Go(func() { // Unlike t.Parallel, goroutines are not limited by the number of cores.
			t.Run("replay", func(t *testing.T) { expectEqual(t, runChat(t, peerster.EngineEmulated, 1), want) })
		})
	}
	runs.Wait()
	if slices.Equal(runChat(t, peerster.EngineEmulated, 2), want) {
		t.Error("seeds 1 and 2 gave the same trace")
	}
}

func TestEventLoopRunsOnRealSockets(t *testing.T) {
	t.Parallel()
	runChat(t, peerster.EngineLocal, 1)
}

func TestEventLoopFollowsRestartOfStandaloneNode(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	node := must(peerster.StartNode(ctx, "alice", "--cluster=test", "--membership", "--data="+t.TempDir()))(t)
	defer node.Close()
	loop := newLoop(t, node)
	chats := must(peerster.StartApplication(ctx, loop, startChat(new([]string))))(t)
	awaitTexts := func(count int) {
		check(t, loop.RunUntil(ctx, 30*time.Second, func(context.Context) (bool, error) {
			c, isRunning := chats.Get("alice")
			return isRunning && c.hasSnapshot && len(c.texts) == count, nil
		}))
	}
	awaitTexts(2)
	check(t, node.Kill(ctx))
	check(t, loop.RunUntil(ctx, 30*time.Second, func(context.Context) (bool, error) { return chats.Len() == 0, nil }))
	_, err := peerster.StartApplication(ctx, newLoop(t, node), startChat(nil))
	expectFailure(t, err, "Unavailable")
	check(t, node.Restart(ctx))
	awaitTexts(4) // The new instance also receives the two stored texts.
	loop.Close()

	// A call that fails because the node has died is a crash of the application, not a failure.
	loop = newLoop(t, node)
	apps := startWith(t, loop, func(app *peerster.Application) {
		app.CallLater(0, func(ctx context.Context) error {
			check(t, node.Kill(ctx))
			_, err := node.Send(ctx, "too late")
			return err
		})
	})
	check(t, loop.RunUntil(ctx, 30*time.Second, func(context.Context) (bool, error) { return apps.Len() == 0, nil }))
}

// frozenClient never responds to GetNode after isFrozen is set.
type frozenClient struct {
	pb.NodeServiceClient
	isFrozen bool
}

func (c *frozenClient) GetNode(ctx context.Context, request *pb.GetNodeRequest, options ...grpc.CallOption) (*pb.GetNodeResponse, error) {
	if c.isFrozen {
		<-ctx.Done()
	}
	return c.NodeServiceClient.GetNode(ctx, request, options...)
}

func TestUnresponsiveNodeDoesNotExtendRun(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	node := must(peerster.StartNode(ctx, "alice"))(t)
	defer node.Close()
	client := &frozenClient{NodeServiceClient: node.RPC}
	node.RPC = client
	loop := newLoop(t, node)
	apps := startWith(t, loop, func(*peerster.Application) {})
	client.isFrozen = true
	start := time.Now()
	check(t, loop.RunFor(ctx, 10*time.Millisecond))
	if elapsed := time.Since(start); elapsed > 10*time.Second || apps.Len() != 1 {
		t.Fatalf("the run took %v and left %d instances, want less than 10s and 1 instance", elapsed, apps.Len())
	}
}

func TestOverdueTimersDoNotBlockMessages(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), createNetwork(t, peerster.WithTopology("line", 1), peerster.WithEngine(peerster.EngineLocal))
	node := must(peerster.StartNode(ctx, "alice"))(t)
	defer node.Close()
	for _, loop := range []*peerster.EventLoop{newLoop(t, network), newLoop(t, node)} {
		isReceived := false
		startWith(t, loop, func(app *peerster.Application) {
			app.OnMessage(func(context.Context, *pb.NodeMessage) error { isReceived = true; return nil })
			for range 2 { // Each timer becomes due while the handler of the other timer runs.
				app.CallEvery(time.Millisecond, func(context.Context) error { time.Sleep(3 * time.Millisecond); return nil })
			}
			app.CallLater(10*time.Millisecond, func(ctx context.Context) error {
				_, err := app.Node().Send(ctx, "hello")
				return err
			})
		})
		check(t, loop.RunUntil(ctx, 30*time.Second, func(context.Context) (bool, error) { return isReceived, nil }))
	}
}

func TestWaitSuspendsHandlerWithAnyContext(t *testing.T) {
	t.Parallel()
	testCtx, network, loop := createLoop(t)
	start := loop.Time()
	var times []time.Duration
	wait := func(ctx context.Context, duration time.Duration) error {
		_, err := network.Advance(ctx, duration)
		times = append(times, loop.Time().Sub(start))
		return err
	}
	loop.CallLater(0, func(context.Context) error { return wait(testCtx, 10*time.Minute) }) // Outlasts the deadline of testCtx.
	loop.CallLater(0, func(ctx context.Context) error {
		result := make(chan error)
		go func() { result <- wait(ctx, 2*time.Second) }()
		return <-result
	})
	loop.CallLater(0, func(ctx context.Context) error { return wait(ctx, time.Second) })
	loop.CallLater(math.MaxInt64, loop.Run)
	check(t, loop.RunFor(testCtx, 10*time.Minute))
	expectEqual(t, times, "[1s 2s 10m0s]")
}

func TestHandlerSearchesAndDownloads(t *testing.T) {
	t.Parallel()
	ctx, network, loop := createLoop(t)
	file := must(network.Node("n2").Share(ctx, "notes", strings.NewReader("hello")))(t)
	search := func(ctx context.Context) {
		for _, err := range must(network.Node("n1").Search(ctx, 0, "notes"))(t).Matches() {
			check(t, err)
		}
	}
	start := loop.Time()
	search(ctx)
	expectEqual(t, loop.Time().Sub(start), must(network.Advance(ctx, 0))(t))
	var calls []string
	loop.CallLater(0, func(ctx context.Context) error {
		search(ctx)
		calls = append(calls, must(must(network.Node("n1").Download(ctx, file.Metahash, "copy"))(t).Wait())(t).Name)
		return nil
	})
	loop.CallLater(0, func(context.Context) error { calls = append(calls, "timer"); return nil })
	check(t, loop.RunFor(ctx, time.Minute))
	expectEqual(t, calls, "[timer copy]")
}

func TestDeadlockNamesBothHandlers(t *testing.T) {
	t.Parallel()
	ctx, network, loop := createLoop(t)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var mutex sync.Mutex
	startWith(t, loop, func(app *peerster.Application) {
		app.CallLater(0, func(ctx context.Context) error {
			if app.Name() == "n2" {
				cancel()
			}
			mutex.Lock()
			defer mutex.Unlock()
			_, err := network.Advance(ctx, time.Second)
			return err
		})
	})
	expectFailure(t, loop.Run(ctx), "of n2 is blocking the event loop", "of n1 is waiting for a call")
}

func TestHandlerFailureNamesNodeAndTime(t *testing.T) {
	t.Parallel()
	ctx, _, loop := createLoop(t)
	cause := errors.New("out of stock")
	startWith(t, loop, func(app *peerster.Application) {
		app.CallLater(time.Second, func(context.Context) error { return cause })
		app.CallLater(2*time.Second, func(context.Context) error { panic("bad index") })
		app.CallLater(3*time.Second, loop.Run)
		app.CallLater(4*time.Second, func(context.Context) error { runtime.Goexit(); return nil })
	}, "n2")
	err := loop.Run(ctx)
	expectFailure(t, err, "HANDLER_FAILED: the timer on line ", " of n2 failed at 1.000 s: out of stock")
	expectEqual(t, errors.Is(err, cause), true)
	expectFailure(t, loop.Run(ctx), "HANDLER_FAILED", "at 2.000 s: panic: bad index", "loop_test.go")
	expectFailure(t, loop.Run(ctx), "HANDLER_FAILED", "the timer Run of n2", "the event loop is already running")

	// t.Fatal calls runtime.Goexit, which must end the calling goroutine and leave the loop usable.
	exited := make(chan struct{})
	go func() {
		defer close(exited)
		t.Errorf("Run returned %v after runtime.Goexit", loop.Run(ctx))
	}()
	<-exited
	check(t, loop.RunFor(ctx, time.Second))
}

func TestRunUntilTimesOutWithExplanation(t *testing.T) {
	t.Parallel()
	ctx, network, loop := createLoop(t)
	must(network.Partition(ctx, []string{"n3"}))(t)
	must(network.Node("n1").Send(ctx, "hello"))(t)
	checks, start := 0, loop.Time()
	err := loop.RunUntil(ctx, time.Second, func(context.Context) (bool, error) { checks++; return loop.Time().IsZero(), nil })
	expectFailure(t, err, "TIMED_OUT", "after 1 s of virtual time", "n3 is missing")
	expectEqual(t, checks, 11)
	expectEqual(t, loop.Time().Sub(start), time.Second)
}

func TestCanceledContextEndsRun(t *testing.T) {
	t.Parallel()
	network := createNetwork(t, peerster.WithTopology("line", 1), peerster.WithEngine(peerster.EngineLocal))
	loop := newLoop(t, network)
	startWith(t, loop, func(*peerster.Application) {})
	ctx, cancel := context.WithCancel(testContext(t))
	defer time.AfterFunc(100*time.Millisecond, cancel).Stop()
	if err := loop.Run(ctx); !errors.Is(err, context.Canceled) {
		t.Fatalf("got %v, want context.Canceled", err)
	}
	check(t, loop.RunFor(testContext(t), time.Millisecond))
}

func TestEventLoopRejectsMisuse(t *testing.T) {
	t.Parallel()
	ctx, network, loop := createLoop(t)
	_, err := peerster.NewEventLoop(ctx, network.Node("n1"))
	expectFailure(t, err, "INVALID_REQUEST", "pass the network")
	expectEqual(t, startWith(t, loop, func(*peerster.Application) {}, "n2..n3", "?3").Len(), 2)
	// The order matters: n1 keeps its application after the failed start, so "n*" would then report n1 instead of n2.
	for _, misuse := range []struct{ name, want string }{
		{"n9", "UNKNOWN_NODE"},
		{"n*", "n2 already has an application"},
		{"n1", "n1 runs without membership"},
	} {
		_, err = peerster.StartApplication(ctx, loop, startChat(nil), misuse.name)
		expectFailure(t, err, misuse.want)
	}
	check(t, loop.RunFor(ctx, time.Second))
	expectEqual(t, must(network.Node("n1").VersionVector(ctx))(t)["n1"], 0) // The timer of the failed start has not run.
	loop.Close()
	expectFailure(t, loop.RunFor(ctx, time.Second), peerster.ReasonClientClosed, "the event loop is closed")
}

func TestWaitsOfTestDoNotSkipApplications(t *testing.T) {
	t.Parallel()
	ctx, network, loop := createLoop(t)
	advance := func() error { _, err := network.Advance(ctx, 0); return err }
	check(t, advance())
	startWith(t, loop, func(*peerster.Application) {})
	inCondition := loop.RunUntil(ctx, time.Second, func(context.Context) (bool, error) { return true, advance() })
	for _, err := range []error{advance(), network.AwaitConverged(ctx), network.RunUntil(ctx), inCondition} {
		expectFailure(t, err, "would skip the applications", "loop.RunFor or loop.RunUntil")
	}
	loop.CallLater(0, func(context.Context) error {
		result := make(chan error)
		go func() { result <- advance() }()
		return <-result
	})
	check(t, loop.RunFor(ctx, time.Second))
	other := must(peerster.OpenNetwork(ctx, network.Address(), network.Name()))(t)
	defer other.Close()
	check(t, other.AwaitConverged(ctx))
	loop.Close()
	check(t, advance())

	local := createNetwork(t, peerster.WithNodes(2), peerster.WithEngine(peerster.EngineLocal))
	defer local.Close()
	startWith(t, newLoop(t, local), func(*peerster.Application) {})
	must(local.Advance(ctx, time.Millisecond))(t)
}
