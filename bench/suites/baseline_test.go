//go:build ignore

package suites

import (
	"context"
	"testing"
	"time"

	peerster "github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/peerstertest"
)

// Replaces current_test.go when a suite is compiled against the baseline.

func awaitConverged(ctx context.Context, network *peerster.Network) error {
	return network.AwaitConverged(ctx, time.Minute)
}

func startCluster(t *testing.T, nodes int, seed uint64) *peerster.Network {
	request := peerstertest.SelfOrganizing(uint32(nodes), "n1")
	request.Seed = &seed
	return peerstertest.StartNetwork(t, request)
}
