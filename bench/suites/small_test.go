package suites

import (
	"context"
	"testing"

	"github.com/peerster/peerster/clients/go/peerstertest"
)

func TestDelivery(t *testing.T) {
	ctx := context.Background()
	for range 100 {
		t.Run("ring", func(t *testing.T) {
			network := peerstertest.StartNetwork(t, peerstertest.Topology("ring", 5))
			if _, err := network.Node("n1").Send(ctx, "hello"); err != nil {
				t.Fatal(err)
			}
			if err := network.AwaitConverged(ctx); err != nil {
				t.Fatal(err)
			}
		})
	}
}
