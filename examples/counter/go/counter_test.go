package counter

import (
	"context"
	"flag"
	"slices"
	"testing"
	"time"

	"github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/peerstertest"
)

var isBuggy = flag.Bool("buggy", false, "test BuggyCounter instead of Counter")

type replica interface{ Value() int }

func start(ctx context.Context, app *peerster.Application) (replica, error) {
	if *isBuggy {
		return StartBuggy(ctx, app)
	}
	return Start(ctx, app)
}

func TestPartitionAndRestart(t *testing.T) {
	ctx := context.Background()
	network := peerstertest.StartNetwork(t, peerster.WithNodes(3), peerster.WithJoin("n1"))
	check(t, network.AwaitConverged(ctx))
	loop, err := peerster.NewEventLoop(ctx, network)
	check(t, err)
	defer loop.Close()
	counters, err := peerster.StartApplication(ctx, loop, start)
	check(t, err)

	awaitValue := func(want int) {
		t.Helper()
		var values []int
		err := loop.RunUntil(ctx, 30*time.Second, func(context.Context) (bool, error) {
			values = nil
			for _, counter := range counters.All() {
				values = append(values, counter.Value())
			}
			return slices.Equal(values, []int{want, want, want}), nil
		})
		if err != nil {
			t.Fatalf("got values %v, want %d on every node: %v", values, want, err)
		}
	}

	check(t, network.InjectRandomFaults(ctx, 5*time.Second, peerster.WithFaultKinds(peerster.FaultPartition)))
	awaitValue(9)

	// The restarted node has lost its state, and increments three more times.
	check(t, network.Node("n2").Restart(ctx))
	awaitValue(12)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
