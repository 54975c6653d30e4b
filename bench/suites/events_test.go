package suites

import (
	"context"
	"os/exec"
	"testing"
	"time"

	peerster "github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/peerstertest"
	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

func TestEvents(t *testing.T) {
	ctx, remaining := context.Background(), envInt(t, "SUITE_COUNT")
	network := peerstertest.StartNetwork(t, peerster.WithNodes(5), peerster.WithJoin("n1"), peerster.WithSeed(1))
	check(t, network.AwaitConverged(ctx))
	check(t, exec.Command("sh", "snapshot.sh", "before").Run())
	loop, err := peerster.NewEventLoop(ctx, network)
	check(t, err)
	_, err = peerster.StartApplication(ctx, loop, func(_ context.Context, app *peerster.Application) (struct{}, error) {
		app.OnMessage(func(context.Context, *pb.NodeMessage) error {
			remaining--
			return nil
		})
		app.CallEvery(100*time.Millisecond, func(ctx context.Context) error {
			_, err := app.Node().Send(ctx, "x")
			return err
		})
		return struct{}{}, nil
	})
	check(t, err)
	check(t, loop.RunUntil(ctx, time.Minute, func(context.Context) (bool, error) { return remaining == 0, nil }))
	loop.Close()
	check(t, exec.Command("sh", "snapshot.sh", "after").Run())
}
