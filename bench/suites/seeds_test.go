package suites

import (
	"context"
	"fmt"
	"strconv"
	"testing"
	"time"

	peerster "github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/peerstertest"
	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

func startCounter(ctx context.Context, app *peerster.Application) (map[string]int, error) {
	counts := map[string]int{}
	app.OnMessage(func(_ context.Context, message *pb.NodeMessage) error {
		count, err := strconv.Atoi(message.GetText())
		counts[message.Origin] = max(counts[message.Origin], count)
		return err
	})
	for range 3 {
		app.CallLater(time.Duration(app.Random().Int64N(int64(5*time.Second))), func(ctx context.Context) error {
			counts[app.Name()]++
			_, err := app.Node().Send(ctx, strconv.Itoa(counts[app.Name()]))
			return err
		})
	}
	_, err := app.Node().Members(ctx, nil) // The tutorial's counter looks up its epoch.
	return counts, err
}

func TestPartition(t *testing.T) {
	for index := range uint64(envInt(t, "SUITE_COUNT")) {
		t.Run("seed", func(t *testing.T) { testSeed(t, index+1) })
	}
}

func testSeed(t *testing.T, seed uint64) {
	ctx := context.Background()
	network := peerstertest.StartNetwork(t, peerster.WithNodes(3), peerster.WithJoin("n1"), peerster.WithSeed(seed))
	check(t, network.AwaitConverged(ctx))
	loop, err := peerster.NewEventLoop(ctx, network)
	check(t, err)
	defer loop.Close()
	counters, err := peerster.StartApplication(ctx, loop, startCounter)
	check(t, err)
	start := time.Duration(seed%10) * time.Second / 2
	loop.CallLater(start, func(ctx context.Context) error {
		_, err := network.Partition(ctx, []string{fmt.Sprint("n", 1+seed%3)})
		return err
	})
	loop.CallLater(start+time.Second, func(ctx context.Context) error { return network.Heal(ctx) })
	check(t, loop.RunUntil(ctx, time.Minute, func(context.Context) (bool, error) {
		total := 0
		for _, counts := range counters.All() {
			total += counts["n1"] + counts["n2"] + counts["n3"]
		}
		return total == 3*9, nil
	}))
}
