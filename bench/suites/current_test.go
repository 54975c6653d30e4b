package suites

import (
	"context"

	peerster "github.com/peerster/peerster/clients/go"
)

// The calls whose signatures differ from those of the baseline. See baseline_test.go.

func awaitConverged(ctx context.Context, network *peerster.Network) error {
	return network.AwaitConverged(ctx)
}
