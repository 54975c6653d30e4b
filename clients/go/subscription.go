// This file implements what the watches of messages and of members have in common. It follows one rule: a receiver owns
// the stream, and a read only waits.
//
// The receiver is one goroutine per watch. It subscribes, moves the responses into a bounded buffer, and subscribes
// again after a transient error. A read takes the next buffered item or waits for one, so its timeout cannot affect the
// stream.
//
// In virtual time, the read drives both the clock and the receiver, so that real time does not decide what the watch
// sees. Whenever the buffer is empty, the read acts on the receiver's status and then waits for the receiver's next
// update. All clients share these steps. See the overview of clients/typescript/src/subscription.ts.

package peerster

import (
	"cmp"
	"context"
	"crypto/rand"
	"io"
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

	// pollRetryInterval is the time after which a failed poll is repeated. The failure usually ends the stream sooner.
	pollRetryInterval = 250 * time.Millisecond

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

// streamStatus is the state of the latest stream, or the way in which that stream or the attempt to open it has failed.
type streamStatus int

const (
	subscribed   streamStatus = iota
	refused                   // The server has reported that the node is unavailable.
	disconnected              // The stream has failed in any other way.
	unreachable               // Its replacement has also failed in such a way, before it was healthy.
)

// watchState is what the receiver shares with reads. A copy is a consistent snapshot.
type watchState[T any] struct {
	streamPosition
	buffer        []T
	bufferBytes   int
	hasSubscribed bool
	isVirtual     bool
	progress      *pb.WatchProgress
	status        streamStatus
	failure       *Error        // why there is no stream, or nil while the watch is subscribed
	changed       chan struct{} // closed at the receiver's next update

	// A read signals one of these channels to ask for the next stream. Each failure has its own channels, so a request
	// from an outdated snapshot has no effect.
	retryNow, retryAfterBackoff chan struct{}
}

// refusal returns the server's message, such as "n2 is down", if the status is refused. Otherwise, it returns "".
func (state *watchState[T]) refusal() string {
	if state.status != refused {
		return ""
	}
	return state.failure.Message
}

// subscription is the receiver of a watch together with its reads.
type subscription[T proto.Message] struct {
	watchOptions
	source watchSource[T]
	item   string // what the watch delivers, for error messages
	set    *watchSet
	exits  *exitMonitor
	ctx    context.Context
	cancel context.CancelCauseFunc

	// itemTaken wakes a receiver that waits for space in the buffer.
	itemTaken chan struct{}
	// restarted ends the current backoff, or else the next one.
	restarted chan struct{}

	mutex sync.Mutex // guards state
	state watchState[T]
}

// subscribe starts a receiver and waits for the result of its first attempt.
func subscribe[T proto.Message](ctx context.Context, node *Node, item string, source watchSource[T], options watchOptions) (*subscription[T], error) {
	s := &subscription[T]{watchOptions: options, source: source, item: item, set: node.watches(), exits: node.monitor()}
	s.itemTaken, s.restarted = make(chan struct{}, 1), make(chan struct{}, 1)
	s.ctx, s.cancel = s.set.add(ctx, s.restarted)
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
	lossCount := 0
	for limit, backoff := responseTimeout, minBackoff; ; limit, backoff = resubscribeTimeout, min(2*backoff, maxBackoff) {
		wasHealthy, err := s.followStream(limit)
		if wasHealthy {
			backoff, lossCount = minBackoff, 0
		}
		ending := disconnected
		if lossCount++; err.Code == codes.Unavailable && err.Reason != "" {
			ending, lossCount = refused, 0
		} else if lossCount > 1 {
			ending = unreachable
		}
		s.update(func(state *watchState[T]) {
			state.status, state.failure = ending, err
			state.streamID, state.bestEffortCount, state.progress = rand.Text(), 0, nil
			state.retryNow, state.retryAfterBackoff = make(chan struct{}, 1), make(chan struct{}, 1)
		})
		if !err.IsTransient() || !s.snapshot().hasSubscribed || !s.awaitRetry(backoff) {
			return
		}
	}
}

// followStream subscribes within the limit, and buffers the responses until the stream fails. The stream was healthy if
// it lasted for maxBackoff or delivered an item after its first response.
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
	if err == io.EOF {
		err = &Error{Code: codes.Unavailable, Reason: ReasonClosed, Message: "the node has stopped"}
	}
	return wasHealthy, toError(err)
}

// store adds a response to the buffer, and then waits while the buffer is full.
func (s *subscription[T]) store(response watchResponse[T]) {
	s.update(func(state *watchState[T]) {
		state.hasSubscribed, state.isVirtual = true, response.isVirtual
		state.status, state.failure = subscribed, nil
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
	state := s.snapshot()
	select {
	case <-time.After(backoff):
	case <-s.restarted:
	case <-state.retryNow:
		return s.ctx.Err() == nil
	case <-s.ctx.Done():
	}
	if state.isVirtual {
		select {
		case <-state.retryAfterBackoff:
		case <-state.retryNow:
		case <-s.ctx.Done():
		}
	}
	return s.ctx.Err() == nil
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

// read returns the next item.
func (s *subscription[T]) read(isForeground bool) (none T, _ error) {
	if isForeground {
		s.set.foregroundReadCount.Add(1)
	} else {
		s.set.usesRealTime.Store(true)
	}
	start, hasRetried := time.Now(), false
	timeout, advancesTime := s.timeout, isForeground && s.snapshot().isVirtual
	if advancesTime {
		timeout = s.virtualTimeout
	}
	for {
		crash, state, limit := s.exits.findCrash(), s.snapshot(), never
		switch {
		case s.ctx.Err() != nil:
			return none, contextError(s.ctx)
		case len(state.buffer) > 0:
			return s.take(), nil
		case state.failure != nil && !state.failure.IsTransient():
			return none, state.failure
		case state.failure != nil && crash != nil:
			return none, crash
		case !advancesTime || state.status == unreachable:
			if err := s.checkStall(state.progress, start); err != nil {
				return none, err
			}
			signal(state.retryAfterBackoff)
			limit = timeout - time.Since(start)
		// A refusal from before this read may be outdated. Running the network without a stream would then lose messages.
		case state.status == disconnected || state.status == refused && !hasRetried:
			signal(state.retryNow)
			hasRetried = true
		default:
			if err := s.advance(&state); err == nil {
				signal(state.retryNow) // If the node was unavailable, it is back.
			} else if err.IsTransient() {
				limit = pollRetryInterval
			} else {
				return none, err
			}
		}
		if !s.awaitChange(state.changed, limit) && time.Since(start) >= timeout {
			return none, s.explainTimeout(&state, timeout)
		}
	}
}

// advance runs the network until the stream has a response after the state's position, or until an unavailable node is
// back. It has no limit in real time, because simulating the timeout can take arbitrarily long.
func (s *subscription[T]) advance(state *watchState[T]) *Error {
	isReady, explanation, err := s.source.poll(s.ctx, state.streamPosition, s.virtualTimeout)
	if err != nil {
		return toError(err)
	} else if !isReady {
		explanation = cmp.Or(explanation, state.refusal())
		return timedOut("no %s received within %v of virtual time%s\n%s", s.item, s.virtualTimeout, afterColon(explanation), backgroundHint)
	}
	return nil
}

// awaitChange waits until changed or the watch is closed. It returns false if the limit passes first, in real time.
func (s *subscription[T]) awaitChange(changed <-chan struct{}, limit time.Duration) bool {
	select {
	case <-changed:
	case <-s.ctx.Done():
	case <-time.After(limit):
	}
	return isDone(changed) || s.ctx.Err() != nil
}

// checkStall fails if a read that began at start waits for a clock that no call advances.
func (s *subscription[T]) checkStall(progress *pb.WatchProgress, start time.Time) error {
	// A heartbeat from before the read may describe a stall that has ended.
	if s.isPassive || min(progress.GetStallDuration().AsDuration(), time.Since(start)) < s.stallTimeout {
		return nil
	}
	return timedOut("virtual time has not advanced for %v although %s. %s. To keep waiting for other calls to advance it, use WithoutAdvancingTime",
		s.stallTimeout, progress.PendingMessage, foregroundHint)
}

// explainTimeout returns the error of a read that has timed out in real time.
func (s *subscription[T]) explainTimeout(state *watchState[T], timeout time.Duration) error {
	var detail string
	switch {
	case state.failure != nil:
		detail = afterColon(cmp.Or(s.exits.describe(), state.refusal()))
		err := timedOut("no %s received within %v, and the watch is disconnected%s", s.item, timeout, detail)
		err.cause = state.failure
		return err
	case state.isVirtual:
		detail = ". " + foregroundHint
	case s.canExplain && timeout > 0:
		ctx, cancel := context.WithTimeout(s.ctx, explainTimeout)
		defer cancel()
		_, explanation, _ := s.source.poll(ctx, streamPosition{token: state.token}, 0)
		detail = afterColon(explanation)
	}
	return timedOut("no %s received within %v%s", s.item, timeout, detail)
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

// watchSet lets a client reach its open watches, whose receivers may be waiting for a read or a backoff.
type watchSet struct {
	watches             sync.Map      // restarted channel to context.CancelCauseFunc
	foregroundReadCount atomic.Uint64 // see EventLoop.run
	usesRealTime        atomic.Bool   // set by a background read and by Node.Env
}

// add returns the context of a new watch.
func (set *watchSet) add(parent context.Context, restarted chan struct{}) (context.Context, context.CancelCauseFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	set.watches.Store(restarted, cancel)
	context.AfterFunc(ctx, func() { set.watches.Delete(restarted) })
	return ctx, cancel
}

// reportRestart lets the watches subscribe again without a backoff, because the client has restarted a node.
func (set *watchSet) reportRestart() {
	for restarted := range set.watches.Range {
		signal(restarted.(chan struct{}))
	}
}

func (set *watchSet) closeAll() {
	for _, cancel := range set.watches.Range {
		cancel.(context.CancelCauseFunc)(errWatchClientClosed)
	}
}
