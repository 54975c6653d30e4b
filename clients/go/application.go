// This file defines the applications and timers that an EventLoop runs.

package peerster

import (
	"context"
	"crypto/sha256"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	pb "github.com/peerster/peerster/clients/go/peersterv1"
	npb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

// Application connects one instance of your application to its node and to the [EventLoop]. Register its handlers in the
// start function, so that they miss no event. Handlers and timers wait while the node is paused, and end when it stops.
type Application struct {
	loop      *EventLoop
	node      *Node
	random    *rand.Rand
	taskID    uint32
	started   *npb.ApplicationStarted
	listeners []listener
	remaining []listener // the listeners that have yet to receive the current event
	remove    func()     // removes the instance from its Instances
	isStopped atomic.Bool

	acceptedSends map[sendKind]*pb.SendMessageResponse // responses to earlier best-effort sends; guarded by loop.mutex
}

type listener struct {
	description string
	ignores     func(*npb.LoopEvent) bool
	handle      func(context.Context, *npb.LoopEvent) error
}

// Node returns the client for the application's node.
func (a *Application) Node() *Node { return a.node }

// Name returns the name of the application's node.
func (a *Application) Name() string { return a.started.Node }

// Time returns [EventLoop.Time] plus the node's offset from [WithClockSkew]. Use it instead of [time.Now].
func (a *Application) Time() time.Time {
	return a.loop.Time().Add(time.Duration(a.started.ClockOffsetMicros) * time.Microsecond)
}

// Random returns a generator that is seeded from the network's seed, the node's name and the number of times that the
// application has started on the node. On a standalone node, the seed is random.
func (a *Application) Random() *rand.Rand { return a.random }

// Logger returns the application's logger. In a network, the lines of all levels go to the trace with the node and the
// network time, and never affect the run. On a standalone node, Logger returns [slog.Default]. For a library that needs a
// [log.Logger], use [slog.NewLogLogger].
//
//	app.Logger().Info("became leader", "term", term)
func (a *Application) Logger() *slog.Logger {
	if a.loop.network == nil {
		return slog.Default()
	}
	return slog.New(traceHandler{app: a})
}

// OnMessage adds a handler for every entry of the node's log, from the beginning and including the node's own messages.
// [WithTopic] restricts the handler to the given topics. [MessageGap] and [MessageTruncated] entries are always delivered.
func (a *Application) OnMessage(handler func(ctx context.Context, message *pb.NodeMessage) error, topics ...TopicOption) {
	a.listeners = append(a.listeners, listener{
		description: describeHandler("message handler", handler, a.Name()),
		ignores: func(event *npb.LoopEvent) bool {
			message := event.GetMessage()
			isNotice := message.GetGap() != nil || message.GetKind() == MessageTruncated
			return message == nil || len(topics) > 0 && !isNotice && !slices.Contains(topics, WithTopic(message.Topic))
		},
		handle: func(ctx context.Context, event *npb.LoopEvent) error { return handler(ctx, event.GetMessage()) },
	})
}

// OnCaughtUp adds a handler that runs once, after the node's log and the messages that the node was missing from its
// reachable neighbors. Timers do not wait for the log, so create the timers that need current state in this handler.
func (a *Application) OnCaughtUp(handler func(ctx context.Context) error) {
	a.listeners = append(a.listeners, listener{
		description: describeHandler("catch-up handler", handler, a.Name()),
		ignores:     func(event *npb.LoopEvent) bool { return event.GetCaughtUp() == nil },
		handle:      func(ctx context.Context, _ *npb.LoopEvent) error { return handler(ctx) },
	})
}

// OnMemberChange adds a handler for the members of the node's cluster. The first update has a snapshot, and later updates
// have a change or a new snapshot. OnMemberChange fails with reason INVALID_STATE if the node runs without membership.
func (a *Application) OnMemberChange(handler func(ctx context.Context, update *pb.WatchMembersResponse) error) error {
	if !a.started.HasMembership {
		return invalidState("node %s runs without membership: create the network with WithJoin, or start the node with --join or --membership", a.Name())
	}
	a.listeners = append(a.listeners, listener{
		description: describeHandler("member handler", handler, a.Name()),
		ignores:     func(e *npb.LoopEvent) bool { return e.GetMemberSnapshot() == nil && e.GetMemberChange() == nil },
		handle: func(ctx context.Context, event *npb.LoopEvent) error {
			if change := event.GetMemberChange(); change != nil {
				return handler(ctx, &pb.WatchMembersResponse{Event: &pb.WatchMembersResponse_Change{Change: change}})
			}
			return handler(ctx, &pb.WatchMembersResponse{Event: &pb.WatchMembersResponse_Snapshot{Snapshot: event.GetMemberSnapshot()}})
		},
	})
	return nil
}

// CallLater is like [EventLoop.CallLater], but the timer belongs to the application.
func (a *Application) CallLater(delay time.Duration, handler func(ctx context.Context) error) *Timer {
	return a.loop.schedule(&npb.LoopTimer{TaskId: a.taskID}, delay, handler, a.Name())
}

// CallEvery is like [EventLoop.CallEvery], but the timer belongs to the application.
func (a *Application) CallEvery(interval time.Duration, handler func(ctx context.Context) error) *Timer {
	return a.loop.schedule(&npb.LoopTimer{TaskId: a.taskID, Interval: durationpb.New(interval)}, interval, handler, a.Name())
}

// CallLater calls handler once, after the delay in network time. The timer belongs to no node, so it can inject faults.
func (l *EventLoop) CallLater(delay time.Duration, handler func(ctx context.Context) error) *Timer {
	return l.schedule(&npb.LoopTimer{}, delay, handler, "the event loop")
}

// CallEvery calls handler at every multiple of the interval from now, in network time. Missed calls are combined into
// one call. Like [time.NewTicker], CallEvery panics if the interval is not positive.
func (l *EventLoop) CallEvery(interval time.Duration, handler func(ctx context.Context) error) *Timer {
	return l.schedule(&npb.LoopTimer{Interval: durationpb.New(interval)}, interval, handler, "the event loop")
}

func (l *EventLoop) schedule(request *npb.LoopTimer, delay time.Duration, handler func(context.Context) error, owner string) *Timer {
	if request.Interval != nil && delay <= 0 {
		panic(fmt.Sprintf("invalid interval %v for CallEvery: must be positive", delay))
	}
	request.DueTime, request.Handler = durationpb.New(l.timeAfter(delay)), describeHandler("timer", handler, owner)
	timer := &Timer{l, request, handler}
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.timerCount++
	request.Id = l.timerCount
	l.timers.Store(request.Id, timer)
	l.newTimers = append(l.newTimers, request)
	l.wake()
	return timer
}

// Timer is a scheduled call of a handler in an [EventLoop].
type Timer struct {
	loop    *EventLoop
	request *npb.LoopTimer
	handler func(context.Context) error
}

// Cancel prevents all further calls of the timer's handler. It is safe to call Cancel more than once.
func (t *Timer) Cancel() {
	t.loop.mutex.Lock()
	defer t.loop.mutex.Unlock()
	t.loop.timers.Delete(t.request.Id)
	t.loop.canceledTimers = append(t.loop.canceledTimers, t.request.Id)
}

// StartApplication runs an application on the named nodes, or on all nodes if no name is given. Names can be ranges and
// patterns, as described for [Network]. The default and patterns include the nodes that are added later.
//
// The loop calls start at every start of a node. The function registers handlers and timers on app, and returns the
// instance, which is the application's state on that node. StartApplication runs the loop until start has returned on the
// nodes that are up. If a handler calls StartApplication, the applications start after that handler.
//
// StartApplication fails with reason UNKNOWN_NODE if a name matches no node, with INVALID_STATE if a node already has an
// application, with HANDLER_FAILED if start fails, and with codes.Unavailable if a standalone node is unreachable.
func StartApplication[T any](ctx context.Context, loop *EventLoop, start func(ctx context.Context, app *Application) (T, error), names ...string) (*Instances[T], error) {
	if caller := findInvocation(ctx); loop.isRunning.Load() && (caller == nil || caller.loop != loop) {
		return nil, invalidState("the event loop is already running: call StartApplication from a handler, or between runs")
	}
	if len(names) == 0 {
		names = []string{"*"}
	}
	action := &npb.StartApplications{FactoryId: uint32(len(loop.factories)), Nodes: selectNodes(names...)}
	if err := checkStrings(action); err != nil { // A request that cannot be encoded would end the loop's stream.
		return nil, err
	}
	if _, err := loop.exchange(ctx, &loopRequest{Action: &npb.RunEventLoopRequest_Start{Start: action}}); err != nil {
		return nil, err
	}
	instances := &Instances[T]{loop: loop, start: start, running: map[string]T{}}
	loop.factories = append(loop.factories, instances.create)
	loop.hasApplications.Store(true)
	loop.isBatchStale.Store(true)
	if loop.isRunning.Load() {
		return instances, nil
	}
	return instances, loop.RunUntil(ctx, networkWaitTimeout, func(context.Context) (bool, error) { return len(loop.starting) == 0, nil })
}

// Instances is a live view of the instances that [StartApplication] has created. Whenever the loop runs, it removes the
// instances of stopped nodes and adds the instances of restarted nodes.
type Instances[T any] struct {
	loop    *EventLoop
	start   func(context.Context, *Application) (T, error)
	running map[string]T
}

func (i *Instances[T]) create(ctx context.Context, taskID uint32, started *npb.ApplicationStarted) error {
	l, name := i.loop, started.Node
	random := rand.New(rand.NewChaCha8(sha256.Sum256([]byte(started.RandomSeed))))
	app := &Application{loop: l, node: l.source.node(name), random: random, taskID: taskID, started: started}
	app.acceptedSends = map[sendKind]*pb.SendMessageResponse{}
	app.remove = func() { delete(i.running, name) }
	l.apps[taskID], l.starting[taskID] = app, true
	return l.invoke(ctx, taskID, describeHandler("start function", i.start, name), func(ctx context.Context) error {
		instance, err := i.start(ctx, app)
		if err == nil && !l.isClosed.Load() {
			i.running[name] = instance
			delete(l.starting, taskID)
		}
		return err
	})
}

// Get returns the instance on the named node, and reports whether the node has a running or paused instance.
func (i *Instances[T]) Get(name string) (instance T, isRunning bool) {
	instance, isRunning = i.running[name]
	return instance, isRunning
}

// All returns an iterator over the node names and instances, sorted by name. It omits nodes that are down, so a
// condition about every node must also check [Instances.Len].
func (i *Instances[T]) All() iter.Seq2[string, T] {
	return func(yield func(string, T) bool) {
		for _, name := range slices.Sorted(maps.Keys(i.running)) {
			if instance, isRunning := i.running[name]; isRunning && !yield(name, instance) {
				return
			}
		}
	}
}

// Len returns the number of instances.
func (i *Instances[T]) Len() int { return len(i.running) }
