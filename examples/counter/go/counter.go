// Package counter is a replicated counter. Each node increments the counter three times, at random moments.
//
//	go -C examples/counter/go test -run Partition -count 50          # tests Counter with 50 seeds, which pass
//	go -C examples/counter/go test -run Partition -count 50 -buggy   # tests BuggyCounter, which fails for some seeds
package counter

import (
	"context"
	"strconv"
	"time"

	"github.com/peerster/peerster/clients/go"
	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

const topic = "counter"

// Counter is a grow-only counter (G-Counter). Each node publishes its own count in each epoch, and the value is the sum
// of the counts.
type Counter struct {
	node   *peerster.Node
	self   nodeEpoch
	counts map[nodeEpoch]int
}

// nodeEpoch identifies one epoch of a node. A restarted node counts from zero under a new epoch.
type nodeEpoch struct{ origin, epoch string }

// Start starts a Counter. Pass it to [peerster.StartApplication].
func Start(ctx context.Context, app *peerster.Application) (*Counter, error) {
	members, err := app.Node().Members(ctx, nil)
	if err != nil {
		return nil, err
	}
	c := &Counter{node: app.Node(), counts: map[nodeEpoch]int{}}
	for _, member := range members {
		if member.Local {
			c.self = nodeEpoch{member.Name, member.GetEpoch()}
		}
	}
	app.OnMessage(c.receive, peerster.WithTopic(topic))
	scheduleIncrements(app, c.increment)
	return c, nil
}

// Value returns the number of increments that this replica has seen.
func (c *Counter) Value() (value int) {
	for _, count := range c.counts {
		value += count
	}
	return value
}

func (c *Counter) increment(ctx context.Context) error {
	c.counts[c.self]++
	return publish(ctx, c.node, c.counts[c.self])
}

func (c *Counter) receive(_ context.Context, message *pb.NodeMessage) error {
	if message.GetText() == "" { // A gap, or the notice of a truncated log.
		return nil
	}
	count, err := strconv.Atoi(message.GetText())
	key := nodeEpoch{message.Origin, message.GetEpoch()}
	c.counts[key] = max(c.counts[key], count)
	return err
}

// scheduleIncrements calls increment three times within five seconds.
func scheduleIncrements(app *peerster.Application, increment func(context.Context) error) {
	for range 3 {
		app.CallLater(time.Duration(app.Random().Int64N(int64(5*time.Second))), increment)
	}
}

func publish(ctx context.Context, node *peerster.Node, number int) error {
	_, err := node.Send(ctx, strconv.Itoa(number), peerster.WithTopic(topic))
	return err
}
