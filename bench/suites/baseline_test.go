//go:build ignore

package suites

import (
	"context"
	"time"

	peerster "github.com/peerster/peerster/clients/go"
)

// Replaces current_test.go when a suite is compiled against the baseline.

func awaitConverged(ctx context.Context, network *peerster.Network) error {
	return network.AwaitConverged(ctx, time.Minute)
}
