// This file implements what the watches of messages and of members have in common. It follows one rule: a receiver owns
// the stream, and a read only waits.
//
// The receiver is one goroutine per watch. It subscribes, moves the responses into a bounded buffer, and subscribes
// again after a transient error. A read takes the next buffered item or waits for one, so its timeout cannot affect the
// stream.
//
// Virtual time adds two rules, which keep runs deterministic. See "Watches and virtual time" in clients/README.md.
//
//   - A foreground read that finds the buffer empty polls the node. The poll advances the clock exactly until the stream
//     has another response. If that response is already on its way, the poll has no effect on the run.
//   - The receiver subscribes again only when a read asks for it. Real time would otherwise decide which best-effort
//     messages and log resets the watch sees.

package peerster

import (
	"context"
	"crypto/rand"
	"iter"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

const (
	// maxBufferedBytes is the size of the unread items at which the receiver pauses and flow control takes over.
	maxBufferedBytes = 4 << 20

	// These keys tie a poll to a stream. See the overview in network.proto.
	watchMetadataKey     = "peerster-watch"
	watchReadyTrailerKey = "peerster-watch-ready"

	foregroundHint = "A loop over a watch does not advance virtual time. To advance it, call Next or use WithAdvancingTime"
	backgroundHint = "To read in the background without advancing virtual time, range over All or use WithoutAdvancingTime"
)

// watchSource makes the calls of one kind of watch.
type watchSource[T any] interface {
	// open starts a stream after token, and returns the function that receives the next response.
	open(ctx context.Context, token string) (func() (watchResponse[T], error), error)
	// poll advances virtual time until the stream has a response after the position, or until the timeout expires.
	poll(ctx context.Context, after streamPosition, timeout time.Duration) (isReady bool, explanation string, err error)
}

// watchResponse is a response of either kind of stream.
type watchResponse[T any] struct {
	items           []T
	token           string // resume token or revision
	bestEffortCount int
	isVirtual       bool
	progress        *pb.WatchProgress // nil unless the response is a heartbeat
}

// streamPosition is what the receiver has received from the current stream. Between streams, it has the next ID.
type streamPosition struct {
	streamID, token string
	bestEffortCount int
}

// watchState is what the receiver shares with reads. A copy is a consistent snapshot.
type watchState[T any] struct {
	streamPosition
	buffer        []T
	bufferBytes   int
	hasSubscribed bool
	isVirtual     bool
	progress      *pb.WatchProgress
	failure       *Error        // why there is no stream, or nil while the watch is subscribed
	changed       chan struct{} // closed at the receiver's next update
}

// canPoll reports whether the watch has to wait for virtual time, and its server responds. An unavailable node differs
// from an unreachable server in that the error has a reason.
func (state *watchState[T]) canPoll() bool {
	isReachable := state.failure == nil || state.failure.Code == codes.Unavailable && state.failure.Reason != ""
	return state.isVirtual && len(state.buffer) == 0 && isReachable
}

// subscription is the receiver of a watch together with its reads.
type subscription[T proto.Message] struct {
	watchOptions
	source watchSource[T]
	item   string // what the watch delivers, for error messages
	set    *watchSet
	ctx    context.Context
	cancel context.CancelCauseFunc

	// In virtual time, a read sends on one of these channels to ask the receiver to subscribe again.
	retryAfterBackoff, retryNow chan struct{}
	// itemTaken wakes a receiver that waits for space in the buffer.
	itemTaken chan struct{}

	mutex sync.Mutex // guards state
	state watchState[T]
}

// subscribe starts a receiver and waits for the result of its first attempt.
func subscribe[T proto.Message](ctx context.Context, node *Node, item string, source watchSource[T], options watchOptions) (*subscription[T], error) {
	s := &subscription[T]{watchOptions: options, source: source, item: item, set: node.watches()}
	s.ctx, s.cancel = s.set.add(ctx)
	s.retryAfterBackoff, s.retryNow, s.itemTaken = make(chan struct{}), make(chan struct{}), make(chan struct{}, 1)
	s.state.streamID, s.state.changed = rand.Text(), make(chan struct{})
	attempted := s.state.changed
	go s.runReceiver()
	<-attempted
	if state := s.snapshot(); !state.hasSubscribed {
		s.cancel(nil)
		return nil, state.failure
	}
	return s, nil
}

// runReceiver follows one stream after another.
func (s *subscription[T]) runReceiver() {
	for limit, backoff := responseTimeout, minBackoff; ; limit, backoff = resubscribeTimeout, min(2*backoff, maxBackoff) {
		wasHealthy, err := s.followStream(limit)
		s.update(func(state *watchState[T]) {
			state.streamID, state.bestEffortCount, state.progress, state.failure = rand.Text(), 0, nil, err
		})
		if wasHealthy {
			backoff = minBackoff
		}
		if !err.IsTransient() || !s.snapshot().hasSubscribed || !s.awaitRetry(backoff) {
			return
		}
	}
}

// followStream subscribes within the limit, and buffers the responses until the stream fails. The stream was healthy if
// it did more than fail soon after its first response.
func (s *subscription[T]) followStream(limit time.Duration) (wasHealthy bool, failure *Error) {
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	timer := time.AfterFunc(limit, cancel)
	position := s.snapshot().streamPosition
	receive, err := s.source.open(metadata.AppendToOutgoingContext(ctx, watchMetadataKey, position.streamID), position.token)
	var response watchResponse[T]
	if err == nil {
		response, err = receive()
	}
	if !timer.Stop() {
		err = status.Errorf(codes.Unavailable, "no response received within %v", limit)
	}
	for subscribedAt := time.Now(); err == nil; {
		s.store(response)
		response, err = receive()
		wasHealthy = wasHealthy || len(response.items) > 0 || time.Since(subscribedAt) > maxBackoff
	}
	return wasHealthy, toError(err)
}

// store adds a response to the buffer, and then waits while the buffer is full.
func (s *subscription[T]) store(response watchResponse[T]) {
	s.update(func(state *watchState[T]) {
		state.hasSubscribed, state.isVirtual, state.failure = true, response.isVirtual, nil
		state.token, state.progress = response.token, response.progress
		state.bestEffortCount += response.bestEffortCount
		state.buffer = append(state.buffer, response.items...)
		for _, item := range response.items {
			state.bufferBytes += proto.Size(item)
		}
	})
	for s.snapshot().bufferBytes >= maxBufferedBytes && s.ctx.Err() == nil {
		select {
		case <-s.itemTaken:
		case <-s.ctx.Done():
		}
	}
}

// awaitRetry waits until the next attempt to subscribe is due. It returns false if the watch is closed first.
func (s *subscription[T]) awaitRetry(backoff time.Duration) bool {
	var asked chan struct{}
	for elapsed := time.After(backoff); ; asked = s.retryAfterBackoff {
		select {
		case <-s.ctx.Done():
			return false
		case <-elapsed:
			if s.snapshot().isVirtual {
				continue
			}
		case <-asked:
		case <-s.retryNow:
		}
		return true
	}
}

func (s *subscription[T]) update(change func(*watchState[T])) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	change(&s.state)
	close(s.state.changed)
	s.state.changed = make(chan struct{})
}

func (s *subscription[T]) snapshot() watchState[T] {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.state
}

// take removes the first item from the buffer.
func (s *subscription[T]) take() (item T) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	item, s.state.buffer[0] = s.state.buffer[0], item // The array must not keep the item alive.
	s.state.buffer = s.state.buffer[1:]
	s.state.bufferBytes -= proto.Size(item)
	signal(s.itemTaken)
	return item
}

// all reads until the watch is closed or a read fails.
func (s *subscription[T]) all() iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for {
			item, err := s.read(s.isActive)
			isClosed := err != nil && s.ctx.Err() == context.Canceled && ReasonOf(err) == ""
			if isClosed || !yield(item, err) || err != nil {
				return
			}
		}
	}
}

// read returns the next item. A foreground read in virtual time leaves the timeout to its poll, because simulating the
// timeout can take arbitrarily long.
func (s *subscription[T]) read(isForeground bool) (none T, _ error) {
	if isForeground {
		s.set.foregroundReadCount.Add(1)
	}
	for start := time.Now(); ; {
		state := s.snapshot()
		switch {
		case s.ctx.Err() != nil:
			return none, contextError(s.ctx)
		case len(state.buffer) > 0:
			return s.take(), nil
		case state.failure != nil && !state.failure.IsTransient():
			return none, state.failure
		case isForeground && state.canPoll():
			err := s.advance(&state)
			if err == nil {
				continue
			} else if !err.IsTransient() {
				return none, err
			}
		// A heartbeat from before this read may describe a stall that has ended.
		case !s.isPassive && min(state.progress.GetStallDuration().AsDuration(), time.Since(start)) >= s.stallTimeout:
			return none, timedOut("virtual time has not advanced for %v although %s. %s. To keep waiting for other calls to advance it, use WithoutAdvancingTime",
				s.stallTimeout, state.progress.PendingMessage, foregroundHint)
		}
		// The limit of maxBackoff repeats a poll that has failed while the stream is intact.
		s.awaitChange(&state, s.retryAfterBackoff, min(s.timeout-time.Since(start), maxBackoff))
		if !isDone(state.changed) && s.ctx.Err() == nil && time.Since(start) >= s.timeout {
			return none, s.explainTimeout(&state)
		}
	}
}

// advance makes one step of a foreground read in virtual time, and leaves in state the snapshot from before its poll.
func (s *subscription[T]) advance(state *watchState[T]) *Error {
	if state.failure != nil {
		s.awaitChange(state, s.retryNow, never)
		if *state = s.snapshot(); !state.canPoll() {
			return nil
		}
	}
	// If the node is still unavailable, the poll lasts until the node is back.
	isReady, explanation, err := s.source.poll(s.ctx, state.streamPosition, s.virtualTimeout)
	switch {
	case err != nil:
		return toError(err)
	case !isReady:
		return timedOut("no %s received within %v of virtual time%s\n%s", s.item, s.virtualTimeout, afterColon(explanation), backgroundHint)
	case state.failure == nil:
		s.awaitChange(state, nil, never)
	}
	return nil
}

// awaitChange waits until the snapshot is outdated, the watch is closed or the limit has passed in real time. If the
// receiver waits for a request on retry, awaitChange sends one.
func (s *subscription[T]) awaitChange(state *watchState[T], retry chan<- struct{}, limit time.Duration) {
	for expired := time.After(limit); ; retry = nil {
		select {
		case retry <- struct{}{}:
			continue
		case <-expired:
			signal(retry) // Even a read without any time left resumes the watch.
		case <-state.changed:
		case <-s.ctx.Done():
		}
		return
	}
}

// explainTimeout returns the error of a read that has timed out in real time.
func (s *subscription[T]) explainTimeout(state *watchState[T]) error {
	var detail string
	switch {
	case state.failure != nil:
		err := timedOut("no %s received within %v, and the watch is disconnected", s.item, s.timeout)
		err.cause = state.failure
		return err
	case state.isVirtual:
		detail = ". " + foregroundHint
	case s.canExplain && s.timeout > 0:
		ctx, cancel := context.WithTimeout(s.ctx, explainTimeout)
		defer cancel()
		_, explanation, _ := s.source.poll(ctx, streamPosition{token: state.token}, 0)
		detail = afterColon(explanation)
	}
	return timedOut("no %s received within %v%s", s.item, s.timeout, detail)
}

func afterColon(text string) string {
	if text == "" {
		return ""
	}
	return ": " + text
}

// signal sends on a channel unless that would block.
func signal(channel chan<- struct{}) {
	select {
	case channel <- struct{}{}:
	default:
	}
}

// watchSet lets a client end its open watches, whose receivers may be waiting for a read instead of the connection.
type watchSet struct {
	cancels             sync.Map      // context to context.CancelCauseFunc
	foregroundReadCount atomic.Uint64 // see EventLoop.run
}

// add returns the context of a new watch.
func (set *watchSet) add(parent context.Context) (context.Context, context.CancelCauseFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	set.cancels.Store(ctx, cancel)
	context.AfterFunc(ctx, func() { set.cancels.Delete(ctx) })
	return ctx, cancel
}

func (set *watchSet) closeAll() {
	for _, cancel := range set.cancels.Range {
		cancel.(context.CancelCauseFunc)(errWatchClientClosed)
	}
}
