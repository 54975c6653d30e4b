// This file implements EventLoop, which dispatches the events of an eventSource to applications.
//
// The loop polls the source before every handler and every timer, so it learns that a node has stopped before it calls
// that node's application again. Within one instant, lifecycle events come first, then messages and member changes, and
// then timers.

package peerster

import (
	"container/heap"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"runtime/debug"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	pb "github.com/peerster/peerster/clients/go/peersterv1"
	npb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

const (
	// never is a network time that no run reaches.
	never = time.Duration(math.MaxInt64)
	// past is a deadline that has always expired, so a poll returns immediately and only with lifecycle events.
	past = -time.Second
	// conditionInterval is the maximum network time between two checks of the condition of RunUntil.
	conditionInterval = 100 * time.Millisecond
	// maxPollDuration limits the network time of one poll, so that a run without a limit sends deadlines that the server
	// can represent.
	maxPollDuration = time.Hour
)

// EventLoop runs your application on the nodes of a network or on a standalone node. Create a loop with [NewEventLoop],
// add the application with [StartApplication], and call [EventLoop.RunFor], [EventLoop.RunUntil] or [EventLoop.Run].
//
// Handlers run one at a time, on the goroutine that runs the loop. They need no locks and may call t.Fatal. An EventLoop
// and its applications, instances and timers are not safe for concurrent use. To end a run from another goroutine,
// cancel the context of the run.
//
// On the emulated engine, the clock is paused while a handler runs, and the same seed gives the same sequence of
// calls. The loop cannot make these things deterministic: your own goroutines, the wall clock, random numbers that do not
// come from [Application.Random], the iteration order of maps, and real sockets. A call that waits, such as
// [Network.Advance] or a send with [WithMinReplicas] or under backpressure, moves the clock and delays all other handlers.
//
// If a handler returns an error or panics, the run fails with reason HANDLER_FAILED. The error wraps the handler's error
// and names the node, the network time and the seed. However, if the handler returns an [*Error] and its node has
// stopped, the application has crashed with its node, and the run continues. If its node was paused, the loop logs a
// warning with package slog and continues.
type EventLoop struct {
	source    eventSource
	network   *Network // nil for a standalone node
	seed      uint64
	isVirtual bool

	slots      map[string]*slot
	names      []string // keys of slots, in the order in which they were added
	timers     timerQueue
	timerCount uint64
	now        time.Duration // network time of the last poll

	isRunning, isClosed bool
	clockErr            error // failure of Time, which the next run reports
}

// NewEventLoop returns an event loop for a network or for a standalone node. The context applies only to this call. The
// caller must call [EventLoop.Close] before closing the target.
//
// NewEventLoop fails with reason INVALID_REQUEST if the target is a node of a network.
func NewEventLoop[T *Network | *Node](ctx context.Context, target T) (*EventLoop, error) {
	loop := &EventLoop{slots: map[string]*slot{}}
	switch target := any(target).(type) {
	case *Network:
		info, err := target.Info(ctx)
		if err != nil {
			return nil, err
		}
		loop.source, loop.network = &networkSource{network: target}, target
		loop.seed, loop.isVirtual = info.Network.Seed, info.Network.Engine == EngineEmulated
	case *Node:
		if target.network != nil {
			message := fmt.Sprintf("%v is part of a network: pass the network to NewEventLoop and the node's name to StartApplication", target)
			return nil, &Error{Code: codes.InvalidArgument, Reason: ReasonInvalidRequest, Message: message}
		}
		loop.source, loop.seed = &nodeSource{client: target, created: time.Now()}, rand.Uint64()
	}
	return loop, nil
}

// Close stops all applications and frees the loop's goroutines and its state on the server. The nodes keep running. If
// a handler calls Close, the run fails with reason CLIENT_CLOSED. It is safe to call Close more than once.
func (l *EventLoop) Close() {
	if !l.isClosed {
		l.isClosed = true
		l.source.close()
	}
}

// Time returns the network time, or the real time since [NewEventLoop] for a standalone node. In a handler, Time returns
// the time at which the loop called the handler. Between runs, Time asks the server. If that RPC fails, Time returns the
// last known time, and the next run returns the error.
func (l *EventLoop) Time() time.Duration {
	if !l.isRunning && !l.isClosed {
		ctx, cancel := context.WithTimeout(context.Background(), responseTimeout)
		defer cancel()
		now, err := l.source.time(ctx)
		if l.now = max(l.now, now); err != nil {
			l.clockErr = err
		}
	}
	return l.now
}

// Run runs the applications until ctx is done or a handler fails. It always returns an error. Use Run in a service.
func (l *EventLoop) Run(ctx context.Context) error { return l.RunFor(ctx, never) }

// RunFor runs the applications for the given duration of network time. It fails with reason HANDLER_FAILED as described
// for [EventLoop], and with INVALID_STATE if a handler calls it.
func (l *EventLoop) RunFor(ctx context.Context, duration time.Duration) error {
	_, err := l.run(ctx, duration, nil)
	return err
}

// RunUntil runs the applications until condition returns true. It checks the condition at the start, after every handler
// and at least every 100 ms of network time, so it also works as a general wait without any application.
//
// RunUntil fails with reason TIMED_OUT if the condition is still false after the timeout, in network time. It also fails
// like [EventLoop.RunFor], and treats an error from the condition like an error from a handler.
func (l *EventLoop) RunUntil(ctx context.Context, timeout time.Duration, condition func(ctx context.Context) (bool, error)) error {
	if isMet, err := l.run(ctx, timeout, condition); isMet || err != nil {
		return err
	}
	message := fmt.Sprintf("the condition did not hold within %v", timeout)
	if l.isVirtual {
		message += " of virtual time"
	}
	message += l.describeSeed()
	if l.network != nil {
		if explanation, err := l.network.Explain(ctx); err == nil && !explanation.Converged {
			message += ": " + explanation.Description
		}
	}
	return &Error{Code: codes.DeadlineExceeded, Reason: ReasonTimedOut, Message: message}
}

// run dispatches events until the duration has passed or the condition, which may be nil, is met.
func (l *EventLoop) run(ctx context.Context, duration time.Duration, condition func(context.Context) (bool, error)) (isMet bool, err error) {
	if err := l.enter("a Run method"); err != nil {
		return false, err
	}
	defer l.leave()
	if err := l.drainLifecycle(ctx); err != nil {
		return false, err
	}
	end := addDelay(l.now, duration)
	for isOver := false; ; {
		limit := min(end, addDelay(l.now, maxPollDuration))
		if condition != nil {
			if isMet, err = l.check(ctx, condition); isMet || err != nil {
				return isMet, err
			}
			limit = min(end, addDelay(l.now, conditionInterval))
		}
		if isOver {
			return false, nil
		}
		due := l.nextTimerDue()
		deadline := min(due, limit)
		event, err := l.poll(ctx, deadline)
		switch {
		case err != nil:
		case event != nil:
			err = l.dispatch(ctx, event)
		case due == deadline:
			err = l.fireTimer(ctx)
		default:
			isOver = deadline == end
		}
		if err != nil {
			return false, err
		}
	}
}

// check evaluates the condition after applying any stops and restarts that the last handler has caused.
func (l *EventLoop) check(ctx context.Context, condition func(context.Context) (bool, error)) (isMet bool, err error) {
	if err := l.drainLifecycle(ctx); err != nil {
		return false, err
	}
	err = l.call(ctx, nil, "the condition", func(ctx context.Context) (err error) {
		isMet, err = condition(ctx)
		return err
	})
	if err == nil && !isMet && !l.isVirtual {
		// Read the clock again. After a slow condition, the next deadline would otherwise be too early for any message.
		err = l.drainLifecycle(ctx)
	}
	return isMet, err
}

// enter marks the loop as running, or returns the reason why the named operation cannot use the loop.
func (l *EventLoop) enter(operation string) (err error) {
	if l.isRunning {
		message := fmt.Sprintf("cannot call %s while the event loop is running: return from the handler first, or continue in a timer", operation)
		return &Error{Code: codes.FailedPrecondition, Reason: ReasonInvalidState, Message: message}
	}
	err, l.clockErr = l.clockErr, nil
	l.isRunning = err == nil
	return err
}

func (l *EventLoop) leave() { l.isRunning = false }

// poll returns the next event, or nil if the deadline was reached.
func (l *EventLoop) poll(ctx context.Context, deadline time.Duration) (*npb.ApplicationEvent, error) {
	if l.isClosed {
		return nil, &Error{Code: codes.Canceled, Reason: ReasonClientClosed, Message: "the event loop is closed"}
	}
	event, now, err := l.source.poll(ctx, l.names, deadline)
	if err != nil {
		return nil, err
	}
	if l.now = max(l.now, now); event == nil {
		l.now = max(l.now, deadline) // The server's time can be rounded down.
	}
	return event, nil
}

// drainLifecycle dispatches all pending lifecycle events and updates the loop's time.
func (l *EventLoop) drainLifecycle(ctx context.Context) error {
	for {
		event, err := l.poll(ctx, past)
		if event == nil {
			return err
		}
		if err := l.dispatch(ctx, event); err != nil {
			return err
		}
	}
}

func (l *EventLoop) dispatch(ctx context.Context, event *npb.ApplicationEvent) error {
	if event.GetLifecycle() == npb.ApplicationLifecycle_APPLICATION_LIFECYCLE_STARTED {
		return l.startInstance(ctx, event)
	}
	app := l.slots[event.Node].app
	if app == nil || app.isStopped {
		return nil // The start function has failed.
	}
	switch payload := event.Payload.(type) {
	case *npb.ApplicationEvent_Message:
		return callEach(ctx, app, "the message handler", app.onMessage, payload.Message)
	case *npb.ApplicationEvent_MemberSnapshot:
		update := &pb.WatchMembersResponse{Event: &pb.WatchMembersResponse_Snapshot{Snapshot: payload.MemberSnapshot}}
		return callEach(ctx, app, "the member handler", app.onMemberChange, update)
	case *npb.ApplicationEvent_MemberChange:
		update := &pb.WatchMembersResponse{Event: &pb.WatchMembersResponse_Change{Change: payload.MemberChange}}
		return callEach(ctx, app, "the member handler", app.onMemberChange, update)
	}
	switch event.GetLifecycle() {
	case npb.ApplicationLifecycle_APPLICATION_LIFECYCLE_STOPPED:
		app.isStopped = true
	case npb.ApplicationLifecycle_APPLICATION_LIFECYCLE_PAUSED:
		app.isPaused = true
	case npb.ApplicationLifecycle_APPLICATION_LIFECYCLE_RESUMED:
		for _, timer := range app.heldTimers {
			heap.Push(&l.timers, timer)
		}
		app.isPaused, app.heldTimers = false, nil
	}
	return nil
}

func (l *EventLoop) startInstance(ctx context.Context, event *npb.ApplicationEvent) error {
	slot := l.slots[event.Node]
	slot.startCount++
	app := &Application{loop: l, node: l.source.node(event.Node), random: slot.newRandom(l.seed, event.Node), hasMembership: event.HasMembership}
	slot.app = app
	defer func() { app.isStopped = app.isStopped || !app.isStarted }()
	return l.call(ctx, app, "the start function", func(ctx context.Context) (err error) {
		app.instance, err = slot.start(ctx, app)
		app.isStarted = err == nil
		return err
	})
}

// callEach passes the value to each handler, unless an earlier handler has stopped the node.
func callEach[T any](ctx context.Context, app *Application, kind string, handlers []func(context.Context, T) error, value T) error {
	for i, handler := range handlers {
		if i > 0 {
			if err := app.loop.drainLifecycle(ctx); err != nil || app.isStopped {
				return err
			}
		}
		if err := app.loop.call(ctx, app, kind, func(ctx context.Context) error { return handler(ctx, value) }); err != nil {
			return err
		}
	}
	return nil
}

// call runs a handler of app, or of the loop itself if app is nil, and converts a failure to a HANDLER_FAILED error.
func (l *EventLoop) call(ctx context.Context, app *Application, kind string, handler func(context.Context) error) error {
	now, cause := l.now, catchPanic(ctx, handler)
	if cause == nil {
		return nil
	}
	if ctx.Err() != nil && errors.Is(cause, ctx.Err()) {
		return contextError(ctx)
	}
	if app != nil {
		kind += " on " + app.Name()
		if e := (*Error)(nil); errors.As(cause, &e) {
			if source, isStandalone := l.source.(*nodeSource); isStandalone && e.IsTransient() {
				source.awaitDisconnection(ctx)
			}
			if err := l.drainLifecycle(ctx); app.isStopped {
				return err
			} else if app.isPaused && app.isStarted {
				slog.Warn("peerster: skipped the rest of "+kind+", because the node was paused", "time", now, "error", cause)
				return err
			}
		}
	}
	message := fmt.Sprintf("%s failed at %v%s: %v", kind, now, l.describeSeed(), cause)
	return &Error{Code: codes.Aborted, Reason: ReasonHandlerFailed, Message: message, cause: cause}
}

// catchPanic converts a panic to an error with the stack trace. An uncaught panic would end a test before it is marked as
// failed, so the test would not report its seed.
func catchPanic(ctx context.Context, handler func(context.Context) error) (err error) {
	defer func() {
		switch value := recover().(type) {
		case nil:
		case error:
			err = fmt.Errorf("panic: %w\n\n%s", value, debug.Stack())
		default:
			err = fmt.Errorf("panic: %v\n\n%s", value, debug.Stack())
		}
	}()
	return handler(ctx)
}

func (l *EventLoop) describeSeed() string {
	if l.network == nil {
		return ""
	}
	return fmt.Sprintf(" (seed %d)", l.seed)
}

func contextError(ctx context.Context) error { return wrap(status.FromContextError(ctx.Err()).Err()) }
