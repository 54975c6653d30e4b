// This file implements the sources of an EventLoop's events: a network server and a standalone node.

package peerster

import (
	"cmp"
	"context"
	crypto "crypto/rand"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	pb "github.com/peerster/peerster/clients/go/peersterv1"
	npb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

type loopRequest = npb.RunEventLoopRequest
type loopResponse = npb.RunEventLoopResponse

type eventSource interface {
	// exchange responds to a request of the RunEventLoop RPC. If ctx is done, a wait ends early without an error.
	exchange(ctx context.Context, request *loopRequest) (*loopResponse, error)
	node(name string) *Node
	close()
}

// networkSource is the stream to a network server, which orders all events, and the local socket that the server may offer.
type networkSource struct {
	network   *Network
	stream    npb.NetworkService_RunEventLoopClient
	cancel    context.CancelFunc
	sendMutex sync.Mutex
	socket    *loopSocket  // nil if all messages travel over the stream
	awaitEnd  func() error // with a socket, returns the error with which the stream ends
}

func (s *networkSource) node(name string) *Node { return s.network.Node(name) }

func (s *networkSource) exchange(ctx context.Context, request *loopRequest) (*loopResponse, error) {
	if s.stream == nil {
		return s.open(ctx, request)
	}
	if s.socket == nil {
		s.send(request)
	}
	if request.GetNext().GetWait() {
		defer context.AfterFunc(ctx, func() { s.send(&loopRequest{Action: &npb.RunEventLoopRequest_Interrupt{Interrupt: true}}) })()
	}
	if s.socket == nil {
		return s.receive()
	}
	response, err := s.socket.exchange(request)
	if err == nil {
		return response, nil
	}
	_ = s.socket.Close() // The server then ends the stream, if it has not done so already.
	if end := s.awaitEnd(); end != io.EOF {
		err = end
	}
	return nil, err
}

// open starts the stream, and switches to the server's socket if possible.
func (s *networkSource) open(ctx context.Context, request *loopRequest) (_ *loopResponse, err error) {
	var streamCtx context.Context
	streamCtx, s.cancel = context.WithCancel(context.WithoutCancel(ctx))
	defer context.AfterFunc(ctx, s.cancel)()
	if s.stream, err = s.network.RPC.RunEventLoop(streamCtx); err != nil {
		return nil, err
	}
	key := make([]byte, socketKeyBytes)
	crypto.Read(key)
	request.GetOpen().SocketKey = key
	s.send(request)
	response, err := s.receive()
	if address := response.GetOpened().GetSocketAddress(); address != "" {
		s.socket = dialLoopSocket(ctx, address, key)
	}
	if s.socket != nil {
		s.awaitEnd = sync.OnceValue(func() error {
			defer s.socket.Close() // Only the stream has keepalives that detect a hung server.
			_, err := s.receive()
			return err
		})
		go s.awaitEnd()
	}
	return response, err
}

// receive returns the next reply. It skips heartbeats and unknown kinds of response, which have no state. The outcome
// does not identify a reply, because some replies have none.
func (s *networkSource) receive() (*loopResponse, error) {
	for {
		if response, err := s.stream.Recv(); err != nil || response.GetState() != nil {
			return response, err
		}
	}
}

func (s *networkSource) send(request *loopRequest) {
	s.sendMutex.Lock()
	defer s.sendMutex.Unlock()
	_ = s.stream.Send(request) // Recv reports the error.
}

func (s *networkSource) close() {
	s.sendMutex.Lock()
	defer s.sendMutex.Unlock()
	_ = s.stream.CloseSend()
	// The server has canceled the handlers' calls when it ends the stream.
	if s.socket != nil {
		_ = s.awaitEnd()
	} else {
		_, _ = s.receive()
	}
	s.cancel()
}

const (
	maxQueuedEvents   = 16                     // limits the time for which a backlog of messages delays timers
	nodePollInterval  = 100 * time.Millisecond // maximum time between checks of the connection and of the run's condition
	minConnectTimeout = 500 * time.Millisecond // time for a connection check, even if the run has less time left
)

// nodeSource combines the watches of a standalone node with timers. Each connection starts the application again.
type nodeSource struct {
	client    *Node
	created   time.Time
	timers    []*npb.LoopTimer // DueTime is nil after a timer's last event
	batch     []*npb.LoopEvent
	batchTime time.Duration // time at which the batch was filled

	taskID  uint32
	info    *pb.Node
	events  chan *npb.LoopEvent // nil while disconnected
	watches context.Context     // canceled with the error of the first watch that fails
	cancel  context.CancelCauseFunc
}

func (s *nodeSource) node(string) *Node { return s.client }

func (s *nodeSource) exchange(ctx context.Context, request *loopRequest) (response *loopResponse, err error) {
	s.batch = s.batch[request.ConsumedEventCount:]
	s.timers = slices.DeleteFunc(append(s.timers, request.NewTimers...), func(timer *npb.LoopTimer) bool {
		return timer.DueTime == nil || slices.Contains(request.CanceledTimerIds, timer.Id)
	})
	response = &loopResponse{}
	switch end := cmp.Or(request.GetNext().GetDeadline().AsDuration(), never); {
	case request.GetStart() != nil && s.taskID > 0:
		err = invalidState("%s already has an application: use another EventLoop", s.info.Name)
	case request.GetStart() != nil:
		err = s.connect(ctx, request.GetStart().Nodes.Names, resubscribeTimeout)
	case !request.GetNext().GetWait():
		s.checkConnection(ctx)
	case s.batchTime > end:
		response.Outcome = &npb.RunEventLoopResponse_DeadlineReached{DeadlineReached: true}
	default:
		err = s.fillBatch(ctx, end)
	}
	if s.events != nil && s.watches.Err() != nil {
		s.events = nil
		s.batch = append([]*npb.LoopEvent{{TaskId: s.taskID, Payload: &npb.LoopEvent_Stopped{Stopped: true}}}, s.batch...)
		s.batch = slices.DeleteFunc(s.batch, func(event *npb.LoopEvent) bool { return event.GetStarted() != nil })
		err = cmp.Or(err, unlessRetryable(context.Cause(s.watches)))
	}
	response.Batch, response.State = &npb.LoopEventBatch{Events: s.batch}, &npb.NetworkState{Time: durationpb.New(time.Since(s.created))}
	return response, err
}

// checkConnection detects a lost connection immediately. The watches report it only after their buffered messages. A
// slow node keeps its application.
func (s *nodeSource) checkConnection(ctx context.Context) {
	if s.events == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, minConnectTimeout)
	defer cancel()
	info, err := s.client.Info(ctx)
	isInconclusive := ctx.Err() != nil || status.Code(err) == codes.DeadlineExceeded
	if !isInconclusive && !proto.Equal(info.GetStartTime(), s.info.StartTime) {
		s.cancel(cmp.Or(err, status.Error(codes.Unavailable, "the node has restarted")))
	}
}

// fillBatch waits for the next event of the watches, and adds the timers that are due.
func (s *nodeSource) fillBatch(ctx context.Context, end time.Duration) error {
	if s.events == nil && s.taskID > 0 { // Attempts are cheap, because gRPC rejects them locally while it backs off.
		timeout := min(max(end-time.Since(s.created), minConnectTimeout), resubscribeTimeout)
		if err := s.connect(ctx, nil, timeout); err == nil || (ctx.Err() == nil && unlessRetryable(err) != nil) {
			return err
		}
	}
	slices.SortFunc(s.timers, func(a, b *npb.LoopTimer) int {
		return cmp.Or(cmp.Compare(a.DueTime.AsDuration(), b.DueTime.AsDuration()), cmp.Compare(a.Id, b.Id))
	})
	wakeTime := end
	if len(s.timers) > 0 {
		wakeTime = min(end, s.timers[0].DueTime.AsDuration())
	}
	select {
	case event := <-s.events:
		s.batch = append(s.batch, event)
	case <-time.After(min(wakeTime-time.Since(s.created), nodePollInterval)):
	case <-ctx.Done():
	}
	for range len(s.events) {
		s.batch = append(s.batch, <-s.events)
	}
	s.batchTime = time.Since(s.created)
	for _, timer := range s.timers {
		if due, interval := timer.DueTime.AsDuration(), timer.Interval.AsDuration(); due <= min(s.batchTime, end) {
			s.batch = append(s.batch, &npb.LoopEvent{TaskId: timer.TaskId, Payload: &npb.LoopEvent_TimerId{TimerId: timer.Id}})
			timer.DueTime = nil
			if interval > 0 {
				timer.DueTime = durationpb.New(s.batchTime + interval - (s.batchTime-due)%interval)
			}
		}
	}
	return nil
}

// connect opens the watches and starts the application, provided that the names select the node.
func (s *nodeSource) connect(ctx context.Context, names []string, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	info, err := s.client.Info(ctx)
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(names, func(name string) bool { return name != info.Name }); i >= 0 {
		return &Error{Code: codes.NotFound, Reason: ReasonUnknownNode, Message: fmt.Sprintf("unknown node %s: the loop has only %s", names[i], info.Name)}
	}
	s.taskID, s.info, s.events = s.taskID+1, info, make(chan *npb.LoopEvent, maxQueuedEvents)
	s.watches, s.cancel = context.WithCancelCause(context.Background())
	started := &npb.ApplicationStarted{Node: info.Name, HasMembership: info.Membership != nil, RandomSeed: fmt.Sprint(rand.Uint64())}
	s.batch = append([]*npb.LoopEvent{{TaskId: s.taskID, Payload: &npb.LoopEvent_Started{Started: started}}}, s.batch...)
	// The goroutines get a copy of the source, so that they cannot affect a later connection.
	if started.HasMembership {
		go nodeSource.watchMembers(*s)
	} else {
		go nodeSource.watchLog(*s)
	}
	return nil
}

func (s *nodeSource) close() {
	if s.cancel != nil {
		s.cancel(nil)
	}
}

// watchLog queues the entries of the node's log until the watch fails.
func (s nodeSource) watchLog() {
	ignoreFullDisk := true
	request := &pb.WatchRumorsRequest{FromBeginning: true, ReportCaughtUp: true, IgnoreFullDisk: &ignoreFullDisk}
	stream, err := s.client.RPC.WatchRumors(s.watches, request)
	response, err := receiveFirst(stream, err)
	for ; err == nil; response, err = stream.Recv() {
		for _, message := range entriesOf(response) {
			s.emit(&npb.LoopEvent{Payload: &npb.LoopEvent_Message{Message: message}})
		}
		if marker := response.GetCaughtUp(); marker != nil {
			s.emit(&npb.LoopEvent{Payload: &npb.LoopEvent_CaughtUp{CaughtUp: marker}})
		}
	}
	s.cancel(err)
}

// watchMembers queues member updates until the watch fails. It starts watchLog after the first snapshot, which must
// precede all messages.
func (s nodeSource) watchMembers() {
	startLog := sync.OnceFunc(func() { go s.watchLog() })
	stream, err := s.client.RPC.WatchMembers(s.watches, &pb.WatchMembersRequest{})
	response, err := receiveFirst(stream, err)
	for ; err == nil; response, err = stream.Recv() {
		if snapshot := response.GetSnapshot(); snapshot != nil {
			s.emit(&npb.LoopEvent{Payload: &npb.LoopEvent_MemberSnapshot{MemberSnapshot: snapshot}})
			startLog()
		} else if change := response.GetChange(); change != nil {
			s.emit(&npb.LoopEvent{Payload: &npb.LoopEvent_MemberChange{MemberChange: change}})
		}
	}
	s.cancel(err)
}

func (s nodeSource) emit(event *npb.LoopEvent) {
	event.TaskId = s.taskID
	select {
	case s.events <- event:
	case <-s.watches.Done():
	}
}

// unlessRetryable returns nil if a new connection may fix the error.
func unlessRetryable(err error) error {
	if e := toError(err); e.IsTransient() || e.Code == codes.DeadlineExceeded {
		return nil
	}
	return err
}
