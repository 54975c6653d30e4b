package suites

import (
	"context"
	"testing"

	peerster "github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/peerstertest"
)

// The calls whose signatures differ from those of the baseline. See baseline_test.go.

func awaitConverged(ctx context.Context, network *peerster.Network) error {
	return network.AwaitConverged(ctx)
}

func startCluster(t *testing.T, nodes int, seed uint64) *peerster.Network {
	return peerstertest.StartNetwork(t, peerster.WithNodes(nodes), peerster.WithJoin("n1"), peerster.WithSeed(seed))
}
