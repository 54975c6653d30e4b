package peerster

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

const (
	firstPause   = 50 * time.Millisecond
	longestPause = time.Second
	// answerTimeout is the time in which a stream has to begin: a call may stay without an answer whose server ends just then.
	answerTimeout = 10 * time.Second
)

// Watch follows a node's messages across cuts and restarts of the node, each exactly once and in the order of its log.
type Watch struct {
	node    *Node
	ctx     context.Context
	cancel  context.CancelFunc
	request *pb.WatchRumorsRequest
	stream  pb.NodeService_WatchRumorsClient
	calls   context.Context // of the stream, and of what is asked beside it
	end     context.CancelFunc
	seen    *seen
	unread  []*pb.NodeMessage // of the last response: whoever leaves the loop may go on in another one
	pause   time.Duration
	// timeout is that of each message; 0: none.
	timeout time.Duration
	// looksOn: an emulated network does not run for this watch.
	looksOn bool
	virtual bool
}

// WatchOption says where a watch begins and what it is about.
type WatchOption func(*Watch)

// patience is how much of its time an emulated network runs for a message.
const patience = time.Minute

// FromBeginning begins with the oldest message that the node keeps. Without it a watch begins with what comes after it.
func FromBeginning() WatchOption {
	return func(w *Watch) { w.request.ResumeToken, w.request.FromBeginning = "", true }
}

// After begins after a message, by the Next of a SendMessageResponse or of any other response.
func After(resumeToken string) WatchOption {
	return func(w *Watch) { w.request.ResumeToken, w.request.FromBeginning = resumeToken, false }
}

// Filtered leaves out what the filter does not let pass.
func Filtered(filter *pb.MessageFilter) WatchOption {
	return func(w *Watch) { w.request.Filter = filter }
}

// Within is how long to wait for each message, of the network's time; then All yields the reason TIMED_OUT, and may be asked again. Without it an
// emulated network runs for a minute, and any other node is waited for as long as it takes.
func Within(timeout time.Duration) WatchOption {
	return func(w *Watch) { w.timeout = timeout }
}

// LookingOn lets an emulated network run only during other calls. Without it the network runs while somebody waits for the next message, and no
// further. Within has no effect there.
func LookingOn() WatchOption {
	return func(w *Watch) { w.looksOn = true }
}

// Watch subscribes. The subscription stands when this returns: whatever is accepted from then on will come. It ends with its context.
func (n *Node) Watch(ctx context.Context, options ...WatchOption) (*Watch, error) {
	ctx, cancel := context.WithCancel(ctx)
	watch := &Watch{node: n, ctx: ctx, cancel: cancel, request: &pb.WatchRumorsRequest{}, seen: newSeen(), pause: firstPause}
	for _, option := range options {
		option(watch)
	}
	if err := watch.subscribe(!watch.request.FromBeginning && watch.request.ResumeToken == ""); err != nil {
		cancel()
		return nil, err
	}
	return watch, nil
}

// Close ends the watch.
func (w *Watch) Close() { w.cancel() }

// All yields messages until the watch is closed or its context is canceled, which is no error. An error ends it, and so does the deadline of
// its context, which is one: a loop that waits for a message must not end as if it had come.
func (w *Watch) All() iter.Seq2[*pb.NodeMessage, error] {
	return func(yield func(*pb.NodeMessage, error) bool) {
		for w.ctx.Err() == nil {
			if len(w.unread) > 0 {
				message := w.unread[0]
				w.unread = w.unread[1:]
				if !yield(message, nil) {
					return
				}
				continue
			}
			response, err := w.recvInTime()
			if err != nil {
				if err := w.resume(err); err != nil {
					yield(nil, err)
					return
				}
				continue
			}
			w.unread = w.read(response)
		}
		if errors.Is(w.ctx.Err(), context.DeadlineExceeded) {
			yield(nil, wrap(status.FromContextError(w.ctx.Err()).Err()))
		}
	}
}

// recvInTime is recv, but a server that hangs keeps nobody waiting who has said how long. An emulated network computes for as long as it takes.
func (w *Watch) recvInTime() (*pb.WatchRumorsResponse, error) {
	if w.virtual || w.timeout == 0 {
		return w.recv()
	}
	limit := max(w.timeout, w.timeout+answerTimeout) // the sum may be too large to be one
	return w.within(limit, timedOut(w.timeout), w.recv)
}

// within returns the response that receive gets. Where that takes longer than the limit, it ends the stream and returns the error late.
func (w *Watch) within(limit time.Duration, late error, receive func() (*pb.WatchRumorsResponse, error)) (*pb.WatchRumorsResponse, error) {
	timer := time.AfterFunc(limit, w.end)
	response, err := receive()
	if !timer.Stop() && w.ctx.Err() == nil {
		return nil, late
	}
	return response, err
}

// recv returns the next response. Where time is virtual, or limited, it first lets the network run until there is a message.
func (w *Watch) recv() (*pb.WatchRumorsResponse, error) {
	if !(w.virtual && w.looksOn) && (w.virtual || w.timeout > 0) {
		if err := w.awaitMessage(); err != nil {
			return nil, err
		}
	}
	return w.stream.Recv()
}

func (w *Watch) awaitMessage() error {
	limit := w.timeout
	if limit == 0 {
		limit = patience
	}
	request := &pb.ListMessagesRequest{PageToken: w.request.ResumeToken, PageSize: 1, Filter: w.request.Filter, WaitTimeout: durationpb.New(limit)}
	page, err := w.node.RPC.ListMessages(w.calls, request)
	if ReasonOf(wrap(err)) == "RESUME_TOKEN_EXPIRED" {
		return nil // a restarted node has another log: the stream shows it
	}
	if err != nil || len(page.Messages) > 0 || page.NextPageToken != "" {
		return err
	}
	return timedOut(limit)
}

func timedOut(limit time.Duration) error {
	return &Error{Code: codes.DeadlineExceeded, Reason: "TIMED_OUT", Message: fmt.Sprintf("nothing came within %v", limit)}
}

// subscribe begins after what was read. The stream before it has ended.
func (w *Watch) subscribe(late bool) error {
	if w.end != nil {
		w.end()
	}
	w.calls, w.end = context.WithCancel(w.node.Context(w.ctx))
	limit := answerTimeout
	if w.stream != nil && !w.virtual && w.timeout > 0 {
		limit = min(w.timeout, limit)
	}
	unanswered := status.Errorf(codes.Unavailable, "no answer came within %v", limit)
	first, err := w.within(limit, unanswered, func() (*pb.WatchRumorsResponse, error) { return w.begin(late) })
	if err != nil {
		return wrap(err)
	}
	w.virtual = first.GetSubscribed().GetVirtualTime()
	w.read(first)
	return nil
}

// begin returns the first response of a new stream. Whoever begins now has "seen" what the node held before: a restarted node will tell it all again.
func (w *Watch) begin(late bool) (*pb.WatchRumorsResponse, error) {
	stream, err := w.node.RPC.WatchRumors(w.calls, w.request)
	if err != nil {
		return nil, err
	}
	first, err := stream.Recv()
	if err != nil {
		return nil, err
	}
	if first.GetSubscribed().GetLogReset() {
		w.seen.restart()
	}
	if late {
		held, err := w.node.RPC.GetVersionVector(w.calls, &pb.GetVersionVectorRequest{})
		if err != nil {
			return nil, err
		}
		w.seen.before(held.VersionVector)
	}
	w.stream = stream
	return first, nil
}

// read returns the messages of a response that are new, after having noted where to resume.
func (w *Watch) read(response *pb.WatchRumorsResponse) []*pb.NodeMessage {
	var fresh []*pb.NodeMessage
	for _, message := range response.GetBatch().GetMessages() {
		if w.seen.add(message) {
			fresh = append(fresh, message)
		}
	}
	w.request.ResumeToken = response.ResumeToken
	if len(fresh) > 0 {
		w.pause = firstPause
	}
	return fresh
}

// resume subscribes again after a cut, as often as it takes; nil once it has, or once the context has ended. A node that stays away for the time
// of a message, here real time, is an error.
func (w *Watch) resume(cause error) error {
	since := time.Now()
	for failure := wrap(cause); failure != nil; failure = w.subscribe(false) {
		var e *Error
		if w.ctx.Err() != nil {
			return nil
		}
		if errors.As(failure, &e) && !e.isCut() {
			return failure
		}
		if w.timeout > 0 && time.Since(since) > w.timeout {
			return timedOut(w.timeout)
		}
		select {
		case <-w.ctx.Done():
			return nil
		case <-time.After(w.pause):
			w.pause = min(2*w.pause, longestPause)
		}
	}
	return nil
}

// seen is a vector of the rumors that a watch has delivered. Within one log nothing comes twice, so it is only asked after a restart of
// the node, whose new log tells the network's rumors again. Messages without ids (simple mode) cannot be recognized and pass.
type seen struct {
	highest, earlier map[vectorKey]uint32
	first            map[vectorKey]*pb.NodeMessage
	epochs           map[string]uint32 // of each origin when the watch began: those before it are old
}

// vectorKey is a node, and an epoch of an origin: in the stream of all nodes each of them has a vector of its own, and so has each epoch.
type vectorKey struct {
	node, origin string
	epoch        uint32
}

func newSeen() *seen {
	return &seen{highest: map[vectorKey]uint32{}, first: map[vectorKey]*pb.NodeMessage{}, epochs: map[string]uint32{}}
}

// restart says that another log begins.
func (s *seen) restart() {
	s.earlier = make(map[vectorKey]uint32, len(s.highest))
	for key, id := range s.highest {
		s.earlier[key] = id
	}
}

// before counts as seen whatever a vector holds.
func (s *seen) before(origins []*pb.VersionVectorEntry) {
	for _, each := range origins {
		s.epochs[each.Origin] = each.GetEpoch()
		s.note(vectorKey{origin: each.Origin, epoch: each.GetEpoch()}, each.LastId)
	}
}

// add notes a message and reports whether it is new.
func (s *seen) add(message *pb.NodeMessage) bool {
	if message.Kind != pb.MessageKind_MESSAGE_KIND_RUMOR {
		return true
	}
	key := vectorKey{message.Node, message.Origin, message.GetEpoch()}
	// What was published on the node itself after its restart is new, even where it could not know that the id was taken.
	isOwn := message.ReceivedFrom == ""
	if !isOwn {
		s.noteFirst(key, message)
	}
	isOld := message.GetEpoch() < s.epochs[message.Origin]
	isNew := isOwn || !isOld && message.Id > s.earlier[key]
	s.note(key, message.Id)
	return isNew
}

// noteFirst notices where an origin counts from 1 again, since all nodes that held its rumors have lost their memory: the id of the first one comes with
// another text.
func (s *seen) noteFirst(key vectorKey, message *pb.NodeMessage) {
	first, known := s.first[key]
	if known && (first.Id != message.Id || first.Text == message.Text) {
		return
	}
	s.first[key] = message
	if known {
		delete(s.highest, key)
		delete(s.earlier, key)
	}
}

func (s *seen) note(key vectorKey, id uint32) {
	if id > s.highest[key] {
		s.highest[key] = id
	}
}
