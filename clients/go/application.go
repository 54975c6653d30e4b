// This file defines the applications that an EventLoop runs on nodes.

package peerster

import (
	"context"
	"crypto/sha256"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"time"

	"google.golang.org/grpc/codes"

	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

// Application connects one instance of your application to its node and to the [EventLoop]. The start function of
// [StartApplication] receives a new Application at every start of the node. Its handlers and timers end when the node
// stops.
type Application struct {
	loop           *EventLoop
	node           *Node
	random         *rand.Rand
	hasMembership  bool
	onMessage      []func(context.Context, *pb.NodeMessage) error
	onMemberChange []func(context.Context, *pb.WatchMembersResponse) error

	instance            any // result of the start function
	isStarted           bool
	isPaused, isStopped bool
	heldTimers          []*Timer // timers that are set aside until the node resumes
}

// Node returns the client for the application's node.
func (a *Application) Node() *Node { return a.node }

// Name returns the name of the application's node.
func (a *Application) Name() string { return a.node.Name() }

// Time returns the current network time. See [EventLoop.Time].
func (a *Application) Time() time.Duration { return a.loop.Time() }

// Random returns a generator that is seeded from the network's seed, the node's name and the number of times that the
// application has started on the node. On a standalone node, the seed is random.
func (a *Application) Random() *rand.Rand { return a.random }

// OnMessage adds a handler for every entry of the node's log, from the beginning of the log. The entries include the
// node's own messages and gaps ([MessageGap]). Call OnMessage in the start function, so that no entry is missed.
//
// Timers do not wait for the log. After a restart, a timer can fire before the node has caught up from its peers, and
// even before its stored log is delivered. Make the work of timers idempotent.
func (a *Application) OnMessage(handler func(ctx context.Context, message *pb.NodeMessage) error) {
	a.onMessage = append(a.onMessage, handler)
}

// OnMemberChange adds a handler for the members of the node's cluster. The first update has a snapshot (GetSnapshot),
// and later updates have a change (GetChange) or a new snapshot. Call OnMemberChange in the start function, so that the
// first snapshot is not missed. It fails with reason INVALID_STATE if the node runs without membership.
func (a *Application) OnMemberChange(handler func(ctx context.Context, update *pb.WatchMembersResponse) error) error {
	if !a.hasMembership {
		message := fmt.Sprintf("node %s runs without membership: create the network with WithJoin, or start the node with --join or --membership", a.Name())
		return &Error{Code: codes.FailedPrecondition, Reason: ReasonInvalidState, Message: message}
	}
	a.onMemberChange = append(a.onMemberChange, handler)
	return nil
}

// CallLater is like [EventLoop.CallLater], but the timer waits while the node is paused and ends when the node stops.
func (a *Application) CallLater(delay time.Duration, handler func(ctx context.Context) error) *Timer {
	return a.loop.schedule(&Timer{app: a, handler: handler}, delay)
}

// CallEvery is like [EventLoop.CallEvery], but the timer waits while the node is paused and ends when the node stops.
func (a *Application) CallEvery(interval time.Duration, handler func(ctx context.Context) error) *Timer {
	return a.loop.schedule(newPeriodicTimer(a, interval, handler), interval)
}

// slot is the state of a node that has an application, across restarts.
type slot struct {
	start      func(context.Context, *Application) (any, error)
	startCount int
	app        *Application // nil until the first start
}

// newRandom returns the generator for the current start of the application.
func (s *slot) newRandom(seed uint64, name string) *rand.Rand {
	return rand.New(rand.NewChaCha8(sha256.Sum256(fmt.Appendf(nil, "%d/%s/%d", seed, name, s.startCount))))
}

// StartApplication runs an application on the named nodes, or on all current nodes if no name is given. Names can be
// ranges and patterns, as described for [Network].
//
// The loop calls start at every start of a node. The function registers handlers and timers on app, and returns the
// instance, which is the application's state on that node. The applications of all nodes that are up have started when
// StartApplication returns. Their handlers and timers run only while the loop runs.
//
// StartApplication fails with reason UNKNOWN_NODE if a name matches no node, with INVALID_STATE if a node already has an
// application or a handler is running, with HANDLER_FAILED if start fails, and with codes.Unavailable if a standalone
// node is unreachable.
func StartApplication[T any](ctx context.Context, loop *EventLoop, start func(ctx context.Context, app *Application) (T, error), names ...string) (*Instances[T], error) {
	if err := loop.enter("StartApplication"); err != nil {
		return nil, err
	}
	defer loop.leave()
	selected, err := loop.source.selectNodes(ctx, names)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(selected, func(name string) bool { return loop.slots[name] != nil }); i >= 0 {
		message := fmt.Sprintf("node %s already has an application: name the other nodes, or combine the applications in one start function", selected[i])
		return nil, &Error{Code: codes.FailedPrecondition, Reason: ReasonInvalidState, Message: message}
	}
	for _, name := range selected {
		loop.slots[name] = &slot{start: func(ctx context.Context, app *Application) (any, error) { return start(ctx, app) }}
	}
	loop.names = append(loop.names, selected...)
	if err := loop.drainLifecycle(ctx); err != nil {
		return nil, err
	}
	return &Instances[T]{loop: loop, names: selected}, nil
}

// Instances is a live view of the instances that [StartApplication] has created. It contains only the instances that
// are running or paused. The loop removes an instance when it handles the stop of the node, and adds a new instance when
// it handles the restart.
type Instances[T any] struct {
	loop  *EventLoop
	names []string
}

// Get returns the instance on the named node, and reports whether the node has a running instance.
func (i *Instances[T]) Get(name string) (instance T, isRunning bool) {
	if !slices.Contains(i.names, name) {
		return instance, false
	}
	return i.get(name)
}

func (i *Instances[T]) get(name string) (instance T, isRunning bool) {
	app := i.loop.slots[name].app
	if app == nil || !app.isStarted || app.isStopped {
		return instance, false
	}
	instance, _ = app.instance.(T) // The assertion fails only for a nil interface value.
	return instance, true
}

// All returns an iterator over the node names and instances, in the order in which the nodes were added to the network.
func (i *Instances[T]) All() iter.Seq2[string, T] {
	return func(yield func(string, T) bool) {
		for _, name := range i.names {
			if instance, isRunning := i.get(name); isRunning && !yield(name, instance) {
				return
			}
		}
	}
}

// Len returns the number of running instances.
func (i *Instances[T]) Len() (count int) {
	for range i.All() {
		count++
	}
	return count
}
