// This file implements resumable watches on top of the WatchRumors RPC.
//
// A watch stores the resume token of each response and resubscribes with that token after a transient error. If the
// token belongs to a different log, the node replays its log from the beginning. The watch then delivers a reset entry
// and filters duplicates by origin, epoch and ID.
//
// In real time, a watch reads only its stream, and a local timer enforces the timeout.
//
// On an emulated network, a foreground wait (Next) calls ListMessages with a wait timeout before each receive. That
// call advances virtual time exactly until the next message, which keeps runs deterministic. A background reader (All)
// only receives. See "Watches and virtual time" in clients/README.md.

package peerster

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"iter"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

// Watch is a subscription to messages, created by [Node.Watch] or [Network.Watch]. It delivers each message once, in
// log order, and resumes automatically after lost connections and node restarts. If it continues in a different log,
// it first delivers an entry of kind [MessageReset], after which messages may be repeated or missing.
//
// Only one goroutine may read from a Watch at a time. Close may be called from any goroutine.
type Watch struct {
	subscription
	request *pb.WatchRumorsRequest
	stream  *receiver[pb.WatchRumorsResponse]
	dedup   *dedup
	unread  []*pb.NodeMessage // received but not yet yielded; kept between calls to All

	// bestEffortCount is the number of best-effort messages that have been read from the current stream.
	bestEffortCount uint64
	stallTimeout    time.Duration
}

// subscription is the connection state that [Watch] and [MemberWatch] have in common.
type subscription struct {
	node         *Node
	ctx          context.Context
	cancel       context.CancelFunc
	streamCtx    context.Context // context of the current stream and its auxiliary calls
	cancelStream context.CancelFunc
	backoff      time.Duration
	// streamID identifies the current stream in the calls that advance virtual time.
	streamID string
	// item describes what the watch delivers, for error messages.
	item string
	// timeout is the maximum wait for each item, or 0 for the default.
	timeout time.Duration
	// isPassive is true if reading must not advance an emulated network.
	isPassive bool
	// isActive is true if loops must also advance an emulated network.
	isActive  bool
	isVirtual bool
	// isForeground is true if the current read advances an emulated network.
	isForeground  bool
	readStartedAt time.Time
}

const (
	heartbeatsPerStallTimeout = 4

	// These keys tie a ListMessages or ListMembers call to a stream. See the overview in network.proto.
	watchMetadataKey     = "peerster-watch"
	watchReadyTrailerKey = "peerster-watch-ready"

	foregroundHint = "A loop over a watch does not advance virtual time. To advance it, call Next or use WithAdvancingTime"
	backgroundHint = "To read in the background without advancing virtual time, range over All or use WithoutAdvancingTime"
)

// errStreamCanceled makes a watch resubscribe after a timeout has canceled its stream.
var errStreamCanceled = status.Error(codes.Unavailable, "the stream was canceled after a timeout")

// beginRead records the start of a wait for one item.
func (s *subscription) beginRead(isLoop bool) {
	s.isForeground, s.readStartedAt = s.isActive || !(isLoop || s.isPassive), time.Now()
}

// receiveInBackground calls receive without advancing an emulated network. The watch's timeout is real time.
func (s *subscription) receiveInBackground(receive func() error) error {
	if s.timeout == 0 {
		return receive()
	}
	timeout := s.timedOut(s.timeout)
	timeout.Message += ". " + foregroundHint
	return s.within(s.timeout-time.Since(s.readStartedAt), timeout, receive)
}

// receiver reads the responses of one stream. A timeout leaves the stream open, because a new stream would miss
// best-effort messages and member changes.
type receiver[T any] struct {
	recv func() (*T, error)
	// done is closed when the pending call to recv has set response and err. It is nil if no call is pending.
	done     chan struct{}
	response *T
	err      error
}

// next returns the next response. In real time, it returns TIMED_OUT when the current read of s exceeds its timeout.
func (r *receiver[T]) next(s *subscription) (*T, error) {
	if s.isVirtual || s.timeout <= 0 {
		return r.recv()
	}
	if r.done == nil {
		r.done = make(chan struct{})
		go func() {
			r.response, r.err = r.recv()
			close(r.done)
		}()
	}
	select {
	case <-r.done:
		r.done = nil
		return r.response, r.err
	case <-time.After(s.timeout - time.Since(s.readStartedAt)):
		return nil, s.timedOut(s.timeout)
	}
}

// newWatch returns a watch that has the options applied and is not subscribed yet.
func (n *Node) newWatch(ctx context.Context, item string, options []WatchOption) *Watch {
	ctx, cancel := context.WithCancel(ctx)
	base := subscription{node: n, ctx: ctx, cancel: cancel, backoff: minBackoff, item: item}
	watch := &Watch{subscription: base, request: &pb.WatchRumorsRequest{}, stallTimeout: stallTimeout}
	for _, option := range options {
		option.applyToWatch(watch)
	}
	watch.dedup = newDedup(watch.request.FromBeginning)
	return watch
}

// WatchOption configures [Node.Watch], [Network.Watch] and [Node.WatchMembers]. [WithTimeout] is also a WatchOption.
type WatchOption interface{ applyToWatch(*Watch) }

type watchOption func(*Watch)

func (option watchOption) applyToWatch(w *Watch) { option(w) }

// defaultVirtualTimeout is the default limit of a foreground wait on an emulated network, in virtual time.
const defaultVirtualTimeout = time.Minute

// FromBeginning starts the watch at the oldest message in the node's log. By default, a watch delivers only new
// messages. If retention has deleted older messages, the first entry has the kind [MessageTruncated].
func FromBeginning() WatchOption {
	return watchOption(func(w *Watch) { w.request.ResumeToken, w.request.FromBeginning = "", true })
}

// WithResumeToken starts the watch after the message with the given ResumeToken. Messages and SendMessage responses
// have such a token. The watch fails with reason RESUME_TOKEN_EXPIRED if the log no longer has the messages that
// follow.
func WithResumeToken(resumeToken string) WatchOption {
	return watchOption(func(w *Watch) { w.request.ResumeToken, w.request.FromBeginning = resumeToken, false })
}

// WithFilter restricts the watch to messages that match filter.
func WithFilter(filter *pb.MessageFilter) WatchOption {
	return watchOption(func(w *Watch) { w.request.Filter = filter })
}

// WithoutAdvancingTime makes Next a background read, like a loop over All. On an emulated network, messages then arrive
// only while other calls advance time, and reads keep waiting even if no call does.
func WithoutAdvancingTime() WatchOption {
	return watchOption(func(w *Watch) { w.isPassive, w.isActive = true, false })
}

// WithAdvancingTime makes a loop over All advance an emulated network until each message arrives, as Next does.
func WithAdvancingTime() WatchOption {
	return watchOption(func(w *Watch) { w.isPassive, w.isActive = false, true })
}

// Watch subscribes to the node's messages. Every message that the node accepts after Watch returns is delivered. The
// watch ends when ctx is done or [Watch.Close] is called.
//
// Watch fails with codes.Unavailable if the node is unreachable or does not respond within 30 seconds.
func (n *Node) Watch(ctx context.Context, options ...WatchOption) (*Watch, error) {
	watch := n.newWatch(ctx, "message", options)
	watch.request.ProgressInterval = durationpb.New(watch.stallTimeout / heartbeatsPerStallTimeout)
	if err := watch.subscribe(); err != nil {
		watch.Close()
		return nil, err
	}
	return watch, nil
}

// Close ends the watch and unblocks a pending read. It is safe to call Close more than once.
func (w *Watch) Close() { w.cancel() }

// String returns a description such as "Watch(Node(alice at 127.0.0.1:10000))".
func (w *Watch) String() string { return fmt.Sprintf("Watch(%v)", w.node) }

// Next waits for the next message in the foreground, so an emulated network runs until the message arrives. It returns
// the errors that [Watch.All] yields. If the watch is closed or its context is canceled,
// Next returns an error that matches context.Canceled.
func (w *Watch) Next() (*pb.NodeMessage, error) {
	for message, err := range w.items(false) {
		return message, err
	}
	return nil, wrap(status.FromContextError(w.ctx.Err()).Err())
}

// All returns an iterator over the messages. After a break, another call to All continues with the next message.
//
// The loop is a background reader, which never advances an emulated network and has no default timeout. It fails with
// TIMED_OUT after about 20 seconds in which a message is on its way but no call advances virtual time.
//
// The iteration ends without an error if the watch is closed or its context is canceled. Otherwise it ends after
// yielding an error, for example TIMED_OUT (see [WithTimeout]). An expired context deadline is yielded as an error, so
// that a loop cannot mistake it for success.
func (w *Watch) All() iter.Seq2[*pb.NodeMessage, error] { return w.items(true) }

func (w *Watch) items(isLoop bool) iter.Seq2[*pb.NodeMessage, error] {
	return func(yield func(*pb.NodeMessage, error) bool) {
		w.beginRead(isLoop)
		for w.ctx.Err() == nil {
			if len(w.unread) > 0 {
				message := w.unread[0]
				w.unread = w.unread[1:]
				if !yield(message, nil) {
					return
				}
				w.beginRead(isLoop)
				continue
			}
			response, err := w.recvWithTimeout()
			if err != nil {
				if err := w.resume(err, w.subscribe, w.awaitMessage); err != nil {
					yield(nil, err)
					return
				}
				continue
			}
			w.unread = w.read(response)
			if err := w.checkStall(response.GetProgress()); err != nil {
				yield(nil, err)
				return
			}
		}
		if errors.Is(w.ctx.Err(), context.DeadlineExceeded) {
			yield(nil, wrap(status.FromContextError(w.ctx.Err()).Err()))
		}
	}
}

// checkStall returns TIMED_OUT if a heartbeat shows that a background reader is waiting for a clock that no call
// advances.
func (w *Watch) checkStall(progress *pb.WatchProgress) error {
	// A heartbeat that was queued before this read began may describe a stall that has ended.
	stalled := min(progress.GetStallDuration().AsDuration(), time.Since(w.readStartedAt))
	if w.isForeground || w.isPassive || stalled < w.stallTimeout {
		return nil
	}
	message := fmt.Sprintf("virtual time has not advanced for %v although %s. %s. To keep waiting for other calls to advance it, use WithoutAdvancingTime",
		w.stallTimeout, progress.PendingMessage, foregroundHint)
	return &Error{Code: codes.DeadlineExceeded, Reason: ReasonTimedOut, Message: message}
}

// recvWithTimeout returns the next response and enforces the watch's timeout. A foreground wait on an emulated network
// has no real-time limit, because simulating the timeout can take arbitrarily long.
func (w *Watch) recvWithTimeout() (response *pb.WatchRumorsResponse, err error) {
	if w.streamCtx.Err() != nil {
		return nil, errStreamCanceled
	}
	if w.isVirtual && !w.isForeground {
		err = w.receiveInBackground(func() (err error) {
			response, err = w.stream.recv()
			return err
		})
		return response, err
	}
	if w.isVirtual {
		if err := w.awaitMessage(); err != nil {
			return nil, err
		}
	}
	response, err = w.stream.next(&w.subscription)
	if ReasonOf(err) == ReasonTimedOut && w.node.network != nil {
		return nil, w.waitTimedOut(w.timeout, w.fetchExplanation())
	}
	return response, err
}

// fetchExplanation asks the network server why matching private messages have not arrived. It returns "" if the call
// fails.
func (w *Watch) fetchExplanation() string {
	ctx, cancel := context.WithTimeout(w.ctx, explainTimeout)
	defer cancel()
	request := &pb.ListMessagesRequest{PageToken: w.request.ResumeToken, PageSize: 1, Filter: w.request.Filter, WaitTimeout: durationpb.New(0)}
	page, _ := w.node.RPC.ListMessages(ctx, request)
	return page.GetExplanation()
}

// within calls receive. If that takes longer than limit, it cancels the stream and returns timeoutErr.
func (s *subscription) within(limit time.Duration, timeoutErr error, receive func() error) error {
	timer := time.AfterFunc(limit, s.cancelStream)
	err := receive()
	if !timer.Stop() && s.ctx.Err() == nil {
		return timeoutErr
	}
	return err
}

// awaitMessage advances virtual time until the stream has another message.
func (w *Watch) awaitMessage() error {
	limit := w.timeout
	if limit == 0 {
		limit = defaultVirtualTimeout
	}
	request := &pb.ListMessagesRequest{PageToken: w.request.ResumeToken, PageSize: 1, Filter: w.request.Filter, WaitTimeout: durationpb.New(limit)}
	ctx := metadata.AppendToOutgoingContext(w.streamCtx, watchMetadataKey, fmt.Sprintf("%s:%d", w.streamID, w.bestEffortCount))
	var trailer metadata.MD
	page, err := w.node.RPC.ListMessages(ctx, request, grpc.Trailer(&trailer))
	if ReasonOf(wrap(err)) == ReasonResumeTokenExpired {
		return nil // The node restarted with a new log, which the stream reports.
	}
	if err != nil || len(page.Messages) > 0 || page.NextPageToken != "" || len(trailer[watchReadyTrailerKey]) > 0 {
		return err
	}
	return w.waitTimedOut(limit, page.Explanation)
}

// waitTimedOut returns the error for a wait that has timed out in network time.
func (s *subscription) waitTimedOut(limit time.Duration, explanation string) *Error {
	timeout := s.timedOut(limit)
	if s.isVirtual {
		timeout.Message += " of virtual time"
	}
	if explanation != "" {
		timeout.Message += ": " + explanation
	}
	if s.isVirtual {
		timeout.Message += "\n" + backgroundHint
	}
	return timeout
}

func (s *subscription) timedOut(limit time.Duration) *Error {
	return &Error{Code: codes.DeadlineExceeded, Reason: ReasonTimedOut, Message: fmt.Sprintf("no %s received within %v", s.item, limit)}
}

// replaceStream cancels the current stream, if any, and calls open, which must receive the first response of a new
// stream on streamCtx. It fails with codes.Unavailable if the server does not respond in time.
func (s *subscription) replaceStream(open func() error) error {
	limit := responseTimeout
	if s.cancelStream != nil {
		s.cancelStream()
		limit = resubscribeTimeout
		if !s.isVirtual && s.timeout > 0 {
			// An attempt gets at least a second, because it could never succeed within less than a round trip.
			limit = min(max(s.timeout, time.Second), limit)
		}
	}
	s.streamCtx, s.cancelStream = context.WithCancel(s.ctx)
	var id [16]byte
	if _, err := rand.Read(id[:]); err != nil {
		return wrap(err)
	}
	s.streamID = hex.EncodeToString(id[:])
	return wrap(s.within(limit, status.Errorf(codes.Unavailable, "no response received within %v", limit), open))
}

// withStreamID returns a context for the current stream, and for the calls that wait for its next response.
func (s *subscription) withStreamID() context.Context {
	return metadata.AppendToOutgoingContext(s.streamCtx, watchMetadataKey, s.streamID)
}

// resubscribe calls subscribe. If an emulated node is down, a foreground wait advances virtual time to its restart.
func (s *subscription) resubscribe(subscribe, awaitItem func() error) error {
	err := subscribe()
	if err == nil || !s.isVirtual || !s.isForeground || !toError(err).IsTransient() || s.streamCtx.Err() != nil {
		return err
	}
	if err := awaitItem(); err != nil {
		return wrap(err)
	}
	return subscribe()
}

// subscribe replaces the current stream with a new stream that starts at the stored resume token.
func (w *Watch) subscribe() error {
	var first *pb.WatchRumorsResponse
	err := w.replaceStream(func() (err error) {
		first, err = w.openStream()
		return err
	})
	if err != nil {
		return err
	}
	w.isVirtual = first.GetSubscribed().GetVirtualTime()
	w.unread = append(w.unread, w.read(first)...)
	return nil
}

// openStream opens a stream and returns its first response.
func (w *Watch) openStream() (*pb.WatchRumorsResponse, error) {
	w.bestEffortCount = 0
	stream, err := w.node.RPC.WatchRumors(w.withStreamID(), w.request)
	if err != nil {
		return nil, err
	}
	first, err := stream.Recv()
	if err != nil {
		return nil, err
	}
	w.stream = &receiver[pb.WatchRumorsResponse]{recv: stream.Recv}
	return first, nil
}

// read stores the response's resume token and returns the messages that are not duplicates, or its notices.
func (w *Watch) read(response *pb.WatchRumorsResponse) []*pb.NodeMessage {
	messages := entriesOf(response)
	// The rumors that precede the watch would otherwise look new in a later log.
	w.dedup.markSeen(response.GetSubscribed().GetVersionVector())
	var fresh []*pb.NodeMessage
	for _, message := range messages {
		if message.BestEffort {
			w.bestEffortCount++
		}
		if w.dedup.add(message) {
			fresh = append(fresh, message)
		}
	}
	w.request.ResumeToken = response.ResumeToken
	if len(fresh) > 0 {
		w.backoff = minBackoff
	}
	return fresh
}

// entriesOf returns the messages of a response, or the entries that report a reset and a truncation.
func entriesOf(response *pb.WatchRumorsResponse) []*pb.NodeMessage {
	entries := response.GetBatch().GetMessages()
	if response.GetSubscribed().GetLogReset() {
		entries = append(entries, &pb.NodeMessage{Kind: MessageReset, ResumeToken: response.ResumeToken})
	}
	if response.GetSubscribed().GetTruncated() {
		entries = append(entries, &pb.NodeMessage{Kind: MessageTruncated, ResumeToken: response.ResumeToken})
	}
	return entries
}

// resume resubscribes with exponential backoff while errors are transient. It returns nil on success or when the
// context is done. It returns TIMED_OUT if the node is unavailable for longer than the watch's timeout, in real time.
func (s *subscription) resume(cause error, subscribe, awaitItem func() error) error {
	since := time.Now()
	if !s.isVirtual {
		since = s.readStartedAt // A successful resubscription must not restart the timeout.
	}
	for failure := wrap(cause); failure != nil; failure = s.resubscribe(subscribe, awaitItem) {
		var e *Error
		if s.ctx.Err() != nil {
			return nil
		}
		if errors.As(failure, &e) && !e.IsTransient() {
			return failure
		}
		if s.timeout > 0 && time.Since(since) > s.timeout {
			return s.timedOut(s.timeout)
		}
		select {
		case <-s.ctx.Done():
			return nil
		case <-time.After(s.backoff):
			s.backoff = min(2*s.backoff, maxBackoff)
		}
	}
	return nil
}
