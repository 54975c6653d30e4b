// This file implements the timers of an EventLoop.

package peerster

import (
	"container/heap"
	"context"
	"fmt"
	"time"
)

// Timer is a scheduled call of a handler in an [EventLoop].
type Timer struct {
	app        *Application // nil for a timer of the loop itself
	handler    func(context.Context) error
	due        time.Duration
	interval   time.Duration // 0 unless the timer is periodic
	sequence   uint64        // creation order, which breaks ties between equal due times
	isCanceled bool
}

// Cancel prevents all further calls of the timer's handler. It is safe to call Cancel more than once.
func (t *Timer) Cancel() { t.isCanceled = true }

// CallLater calls handler once, after the delay in network time. The timer belongs to no node, so a test can use it to
// inject faults.
func (l *EventLoop) CallLater(delay time.Duration, handler func(ctx context.Context) error) *Timer {
	return l.schedule(&Timer{handler: handler}, delay)
}

// CallEvery calls handler at every multiple of the interval from now, in network time. If the timer falls behind by
// several intervals, it makes one call and skips the others. Like [time.NewTicker], CallEvery panics if the interval is
// not positive.
func (l *EventLoop) CallEvery(interval time.Duration, handler func(ctx context.Context) error) *Timer {
	return l.schedule(newPeriodicTimer(nil, interval, handler), interval)
}

func newPeriodicTimer(app *Application, interval time.Duration, handler func(context.Context) error) *Timer {
	if interval <= 0 {
		panic(fmt.Sprintf("invalid interval %v for CallEvery: must be positive", interval))
	}
	return &Timer{app: app, handler: handler, interval: interval}
}

func (l *EventLoop) schedule(timer *Timer, delay time.Duration) *Timer {
	l.timerCount++
	timer.due, timer.sequence = addDelay(l.Time(), delay), l.timerCount
	heap.Push(&l.timers, timer)
	return timer
}

// addDelay returns the time after the delay, limited to the range from now to never.
func addDelay(now, delay time.Duration) time.Duration { return now + min(max(delay, 0), never-now) }

// nextTimerDue returns the due time of the first timer that can run, or never. It removes the timers before that timer.
func (l *EventLoop) nextTimerDue() time.Duration {
	for ; len(l.timers) > 0; heap.Pop(&l.timers) {
		switch timer := l.timers[0]; {
		case timer.isCanceled || timer.app != nil && timer.app.isStopped:
		case timer.app != nil && timer.app.isPaused:
			timer.app.heldTimers = append(timer.app.heldTimers, timer)
		default:
			return timer.due
		}
	}
	return never
}

// fireTimer calls the handler of the first timer.
func (l *EventLoop) fireTimer(ctx context.Context) error {
	timer := heap.Pop(&l.timers).(*Timer)
	if timer.interval > 0 {
		defer func() {
			timer.due = addDelay(l.now, timer.interval-(l.now-timer.due)%timer.interval)
			heap.Push(&l.timers, timer)
		}()
	}
	if err := l.call(ctx, timer.app, "a timer", timer.handler); err != nil || timer.interval == 0 {
		return err
	}
	// Read the clock before scheduling the next call. Otherwise a handler that takes longer than its interval would
	// always be overdue, and messages would never be handled.
	return l.drainLifecycle(ctx)
}

// timerQueue is a heap of timers, ordered by due time and then by creation.
type timerQueue []*Timer

func (q timerQueue) Len() int        { return len(q) }
func (q timerQueue) Swap(i, j int)   { q[i], q[j] = q[j], q[i] }
func (q *timerQueue) Push(timer any) { *q = append(*q, timer.(*Timer)) }

func (q timerQueue) Less(i, j int) bool {
	return q[i].due < q[j].due || q[i].due == q[j].due && q[i].sequence < q[j].sequence
}

func (q *timerQueue) Pop() any {
	last := len(*q) - 1
	timer := (*q)[last]
	(*q)[last], *q = nil, (*q)[:last]
	return timer
}
