// This file implements the sources of an EventLoop's events: a network server and a standalone node.

package peerster

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/durationpb"

	pb "github.com/peerster/peerster/clients/go/peersterv1"
	npb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

type eventSource interface {
	// selectNodes returns the names of the nodes that the patterns select, or of all nodes if there is no pattern.
	selectNodes(ctx context.Context, patterns []string) ([]string, error)
	node(name string) *Node
	time(ctx context.Context) (time.Duration, error)
	// poll behaves like the PollEventLoop RPC. The event is nil if the deadline was reached.
	poll(ctx context.Context, names []string, deadline time.Duration) (event *npb.ApplicationEvent, now time.Duration, err error)
	close()
}

// networkSource receives events from the PollEventLoop RPC.
type networkSource struct {
	network    *Network
	loopID     string
	eventCount uint64
}

func (s *networkSource) selectNodes(ctx context.Context, patterns []string) ([]string, error) {
	nodes, err := s.network.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	return matchNames(Names(nodes...), patterns)
}

func (s *networkSource) node(name string) *Node { return s.network.Node(name) }

func (s *networkSource) time(ctx context.Context) (time.Duration, error) {
	// A poll without a loop only reads the clock.
	_, now, err := (&networkSource{network: s.network}).poll(ctx, nil, past)
	return now, err
}

func (s *networkSource) poll(ctx context.Context, names []string, deadline time.Duration) (*npb.ApplicationEvent, time.Duration, error) {
	request := &npb.PollEventLoopRequest{Network: s.network.name, LoopId: s.loopID, Nodes: names, Deadline: durationpb.New(deadline), EventCount: s.eventCount}
	response, err := s.network.RPC.PollEventLoop(ctx, request)
	if err != nil {
		return nil, 0, wrap(err)
	}
	if s.loopID = response.LoopId; response.Event != nil {
		s.eventCount++
	}
	return response.Event, response.Time.AsDuration(), nil
}

func (s *networkSource) close() {
	if s.loopID != "" {
		ctx, cancel := context.WithTimeout(context.Background(), resubscribeTimeout)
		defer cancel()
		_, _, _ = s.poll(ctx, nil, past) // If this call fails, the server eventually evicts the loop.
	}
}

// matchNames returns the names that the patterns select, in the order of names. See Network for the syntax.
func matchNames(names, patterns []string) ([]string, error) {
	isSelected := map[string]bool{}
	for _, pattern := range patterns {
		matches := matchPattern(names, pattern)
		if len(matches) == 0 {
			return nil, &Error{Code: codes.NotFound, Reason: ReasonUnknownNode, Message: fmt.Sprintf("%q matches no node", pattern)}
		}
		for _, name := range matches {
			isSelected[name] = true
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return len(patterns) > 0 && !isSelected[name] }), nil
}

func matchPattern(names []string, pattern string) []string {
	if slices.Contains(names, pattern) {
		return []string{pattern}
	}
	if from, to, isRange := strings.Cut(pattern, ".."); isRange {
		if first, last := slices.Index(names, from), slices.Index(names, to); 0 <= first && first <= last {
			return names[first : last+1]
		}
	}
	glob, err := regexp.Compile("^" + strings.NewReplacer(`\*`, ".*", `\?`, ".").Replace(regexp.QuoteMeta(pattern)) + "$")
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return err != nil || !glob.MatchString(name) })
}

// maxQueuedEvents limits the events that are read ahead from a standalone node. If the queue is full, gRPC's flow control
// slows down the streams.
const maxQueuedEvents = 256

// nodeSource receives events from the watch streams of a standalone node. The application is stopped when a stream fails,
// and started again when new streams are open.
type nodeSource struct {
	client  *Node
	created time.Time
	session *nodeSession // nil while the application is stopped
	// servedDeadline is the deadline of the poll that returned the latest message or member change.
	servedDeadline time.Duration
}

// nodeSession is one set of streams. Its context is canceled with the error of the first stream that fails.
type nodeSession struct {
	ctx     context.Context
	cancel  context.CancelCauseFunc
	events  chan *npb.ApplicationEvent
	readers sync.WaitGroup
}

func (s *nodeSource) selectNodes(ctx context.Context, patterns []string) ([]string, error) {
	info, err := s.client.Info(ctx)
	if err != nil {
		return nil, err
	}
	return matchNames([]string{info.Name}, patterns)
}

func (s *nodeSource) node(string) *Node { return s.client }

func (s *nodeSource) time(context.Context) (time.Duration, error) { return time.Since(s.created), nil }

func (s *nodeSource) poll(ctx context.Context, names []string, deadline time.Duration) (*npb.ApplicationEvent, time.Duration, error) {
	event, err := s.nextEvent(ctx, len(names) > 0, deadline)
	if event != nil {
		event.Node = names[0]
	}
	return event, time.Since(s.created), err
}

func (s *nodeSource) nextEvent(ctx context.Context, hasApplication bool, deadline time.Duration) (*npb.ApplicationEvent, error) {
	for ctx.Err() == nil {
		if s.session != nil && s.session.ctx.Err() != nil {
			cause := toError(context.Cause(s.session.ctx))
			if !cause.IsTransient() {
				return nil, cause
			}
			s.close()
			return lifecycleEvent(npb.ApplicationLifecycle_APPLICATION_LIFECYCLE_STOPPED), nil
		}
		if s.session == nil && hasApplication {
			if started, err := s.connect(ctx); err == nil || !toError(err).IsTransient() {
				return started, wrap(err)
			}
		}
		// Return one event per deadline even if it has passed. Otherwise, overdue timers could block all messages.
		if s.session != nil && len(s.session.events) > 0 && deadline >= 0 && deadline != s.servedDeadline {
			s.servedDeadline = deadline
			return <-s.session.events, nil
		}
		wait := max(deadline, 0) - time.Since(s.created)
		if wait <= 0 {
			return nil, nil
		}
		var events <-chan *npb.ApplicationEvent
		var disconnected <-chan struct{}
		if s.session != nil {
			events, disconnected = s.session.events, s.session.ctx.Done()
		} else {
			wait = min(wait, minBackoff) // Attempts are cheap, because gRPC rejects them locally while it backs off.
		}
		select {
		case event := <-events:
			s.servedDeadline = deadline
			return event, nil
		case <-disconnected:
		case <-time.After(wait):
		case <-ctx.Done():
		}
	}
	return nil, contextError(ctx)
}

// connect opens a session and returns the event that starts the application.
func (s *nodeSource) connect(ctx context.Context) (started *npb.ApplicationEvent, err error) {
	session := &nodeSession{events: make(chan *npb.ApplicationEvent, maxQueuedEvents)}
	session.ctx, session.cancel = context.WithCancelCause(context.Background())
	s.session = session
	defer func() {
		if err != nil {
			s.close()
		}
	}()
	// The streams outlive ctx, which limits only the wait for their first responses.
	ctx, cancel := context.WithTimeout(ctx, resubscribeTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, func() { session.cancel(nil) })()

	members, err := s.client.RPC.WatchMembers(session.ctx, &pb.WatchMembersRequest{})
	if err != nil {
		return nil, err
	}
	first, err := members.Recv()
	started = lifecycleEvent(npb.ApplicationLifecycle_APPLICATION_LIFECYCLE_STARTED)
	if started.HasMembership = err == nil; started.HasMembership {
		session.events <- memberEvents(first)[0]
		readStream(session, members.Recv, memberEvents)
	} else if ReasonOf(wrap(err)) != ReasonInvalidState {
		return nil, err
	}
	messages, err := s.client.RPC.WatchRumors(session.ctx, &pb.WatchRumorsRequest{FromBeginning: true})
	if err != nil {
		return nil, err
	}
	if _, err := messages.Recv(); err != nil { // The first response confirms the subscription.
		return nil, err
	}
	readStream(session, messages.Recv, messageEvents)
	return started, nil
}

// awaitDisconnection waits briefly for the session to end. If the node dies, a call can fail before the streams do.
func (s *nodeSource) awaitDisconnection(ctx context.Context) {
	if s.session != nil {
		select {
		case <-s.session.ctx.Done():
		case <-time.After(maxBackoff):
		case <-ctx.Done():
		}
	}
}

func (s *nodeSource) close() {
	if s.session != nil {
		s.session.cancel(nil)
		s.session.readers.Wait()
		s.session = nil
	}
}

// readStream starts a goroutine that queues the events of a stream until the session ends.
func readStream[T any](session *nodeSession, receive func() (T, error), toEvents func(T) []*npb.ApplicationEvent) {
	session.readers.Add(1)
	go func() {
		defer session.readers.Done()
		for {
			response, err := receive()
			if err != nil {
				session.cancel(err)
				return
			}
			for _, event := range toEvents(response) {
				select {
				case session.events <- event:
				case <-session.ctx.Done():
					return
				}
			}
		}
	}()
}

func lifecycleEvent(lifecycle npb.ApplicationLifecycle) *npb.ApplicationEvent {
	return &npb.ApplicationEvent{Payload: &npb.ApplicationEvent_Lifecycle{Lifecycle: lifecycle}}
}

func messageEvents(response *pb.WatchRumorsResponse) (events []*npb.ApplicationEvent) {
	for _, message := range response.GetBatch().GetMessages() {
		events = append(events, &npb.ApplicationEvent{Payload: &npb.ApplicationEvent_Message{Message: message}})
	}
	return events
}

func memberEvents(response *pb.WatchMembersResponse) []*npb.ApplicationEvent {
	if snapshot := response.GetSnapshot(); snapshot != nil {
		return []*npb.ApplicationEvent{{Payload: &npb.ApplicationEvent_MemberSnapshot{MemberSnapshot: snapshot}}}
	}
	return []*npb.ApplicationEvent{{Payload: &npb.ApplicationEvent_MemberChange{MemberChange: response.GetChange()}}}
}
