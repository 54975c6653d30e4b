package counter

import (
	"context"
	"strconv"

	"github.com/peerster/peerster/clients/go"
	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

// BuggyCounter is a counter with a deliberate bug. Each node publishes its new total, and each replica keeps the highest
// total. If two nodes increment before they receive each other's total, one increment is lost.
type BuggyCounter struct {
	node  *peerster.Node
	total int
}

// StartBuggy starts a BuggyCounter. Pass it to [peerster.StartApplication].
func StartBuggy(_ context.Context, app *peerster.Application) (*BuggyCounter, error) {
	c := &BuggyCounter{node: app.Node()}
	app.OnMessage(c.receive, peerster.WithTopic(topic))
	scheduleIncrements(app, c.increment)
	return c, nil
}

// Value returns the highest total that this replica has seen.
func (c *BuggyCounter) Value() int { return c.total }

func (c *BuggyCounter) increment(ctx context.Context) error {
	c.total++
	return publish(ctx, c.node, c.total)
}

func (c *BuggyCounter) receive(_ context.Context, message *pb.NodeMessage) error {
	if message.GetText() == "" { // A gap, or the notice of a truncated log.
		return nil
	}
	total, err := strconv.Atoi(message.GetText())
	c.total = max(c.total, total)
	return err
}
