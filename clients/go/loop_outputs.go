// This file queues the outputs of handlers, which are best-effort sends, log lines and errors. They need no response, so
// they travel with the loop's next request.
//
// Invariant: the server has all outputs and consumed events before a run ends, and before a handler or a condition makes
// a call outside the loop's stream.

package peerster

import (
	"context"
	"fmt"
	"log/slog"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	pb "github.com/peerster/peerster/clients/go/peersterv1"
	npb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

const (
	maxPayloadBytes      = 8192
	maxLogLineBytes      = 2000
	maxOutputsPerRequest = 256 // keeps a request with the largest outputs below gRPC's limit of 4 MiB
)

// addOutput queues an output. The caller must hold l.mutex.
func (l *EventLoop) addOutput(output *npb.HandlerOutput) {
	output.ConsumedEventCount = l.consumedCount
	if l.outputs = append(l.outputs, output); len(l.outputs) == maxOutputsPerRequest {
		l.fullRequests = append(l.fullRequests, &loopRequest{ConsumedEventCount: l.consumedCount, Outputs: l.outputs})
		l.consumedCount, l.outputs = 0, nil
	}
}

// traceError queues the first line of the error that has ended a handler.
func (l *EventLoop) traceError(h *invocation) {
	if l.network == nil {
		return
	}
	text, _, _ := strings.Cut(fmt.Sprint(h.err), "\n") // Unlike Error, Sprint accepts a nil pointer.
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.addOutput(&npb.HandlerOutput{TaskId: h.taskID, Output: &npb.HandlerOutput_Error{Error: toTraceText(text)}})
}

func toTraceText(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), maxLogLineBytes)], "?")
}

func (l *EventLoop) hasOutputs() bool {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return len(l.outputs) > 0 || len(l.fullRequests) > 0
}

// flush sends the outputs, unless a request is in progress, which has already taken them. Consumed events count too, so
// that the trace is the same with and without log lines.
func (l *EventLoop) flush(ctx context.Context) (err error) {
	if l.network == nil || l.isClosed.Load() || !l.streamMutex.TryLock() {
		return nil
	}
	defer l.streamMutex.Unlock()
	l.mutex.Lock()
	hasConsumed := l.consumedCount > 0
	l.mutex.Unlock()
	if hasConsumed || l.hasOutputs() {
		_, err = l.sendChanges(ctx, &loopRequest{})
	}
	return err
}

// flushLoops keeps a call outside the stream of a loop from overtaking the outputs of that loop.
func flushLoops(ctx context.Context, connection *grpc.ClientConn) error {
	for key := range openLoops.Range {
		if loop := key.(*EventLoop); loop.network != nil && loop.network.connection == connection {
			if err := loop.flush(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// sendKind is the part of a best-effort send that only the node can validate.
type sendKind struct {
	destination string
	isBinary    bool
}

// sendMessage turns a handler's best-effort send into an output if the node has accepted the same kind of send before.
// Any other send is an ordinary call, so that the caller receives its error.
func (n *Node) sendMessage(ctx context.Context, request *pb.SendMessageRequest) (*pb.SendMessageResponse, error) {
	var h *invocation
	if isPlainBestEffort(request) {
		h = findInvocation(ctx)
	}
	if h == nil || h.app == nil || h.app.node != n || h.loop.startTime.IsZero() {
		return n.RPC.SendMessage(ctx, request)
	}
	l, kind := h.loop, sendKind{request.Destination, request.GetData() != nil}
	send := &npb.BestEffortSend{Destination: request.Destination, Payload: &npb.BestEffortSend_Text{Text: request.GetText()}}
	if kind.isBinary {
		send.Payload = &npb.BestEffortSend_Data{Data: request.GetData()}
	}
	h.callMutex.Lock() // Waits for the calls of the handler's other goroutines, which may have suspended the task.
	l.mutex.Lock()
	accepted := h.app.acceptedSends[kind]
	isQueued := accepted != nil && len(l.fullRequests) == 0 && ctx.Err() == nil && !isDone(h.killed) && !isDone(h.done)
	if isQueued {
		l.addOutput(&npb.HandlerOutput{TaskId: h.taskID, Output: &npb.HandlerOutput_Send{Send: send}})
	}
	l.mutex.Unlock()
	h.callMutex.Unlock()
	if isQueued {
		return proto.CloneOf(accepted), nil
	}
	response, err := n.RPC.SendMessage(ctx, request)
	if err != nil {
		return nil, err
	}
	response.ResumeToken = "" // The log position would be outdated for later sends.
	l.mutex.Lock()
	defer l.mutex.Unlock()
	h.app.acceptedSends[kind] = proto.CloneOf(response)
	return response, nil
}

// isPlainBestEffort reports whether a best-effort send has a valid payload and no option that an output cannot express.
func isPlainBestEffort(request *pb.SendMessageRequest) bool {
	size := len(request.GetText()) + len(request.GetData())
	hasOptions := request.Topic != "" || request.RequestId != "" || request.MinReplicas > 0 || request.Timeout.AsDuration() < 0
	return request.BestEffort && !hasOptions && size > 0 && size <= maxPayloadBytes
}

// traceHandler formats a record as its message, followed by its attributes in the format of [slog.TextHandler].
type traceHandler struct {
	app    *Application
	derive func(slog.Handler) slog.Handler // applies the calls of WithAttrs and WithGroup; nil if there were none
}

func (h traceHandler) Enabled(context.Context, slog.Level) bool { return !h.app.isStopped.Load() }

func (h traceHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return traceHandler{h.app, func(base slog.Handler) slog.Handler { return h.apply(base).WithAttrs(attrs) }}
}

func (h traceHandler) WithGroup(name string) slog.Handler {
	return traceHandler{h.app, func(base slog.Handler) slog.Handler { return h.apply(base).WithGroup(name) }}
}

func (h traceHandler) apply(base slog.Handler) slog.Handler {
	if h.derive == nil {
		return base
	}
	return h.derive(base)
}

func (h traceHandler) Handle(ctx context.Context, record slog.Record) error {
	level, text := record.Level.String(), record.Message
	if h.derive != nil || record.NumAttrs() > 0 {
		var line strings.Builder
		record.Message = ""
		_ = h.apply(slog.NewTextHandler(&line, nil)).Handle(ctx, record) // A strings.Builder cannot fail.
		_, attributes, _ := strings.Cut(line.String(), ` msg=""`)
		text += strings.TrimSuffix(attributes, "\n")
	}
	text = toTraceText(text)
	l := h.app.loop
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if !l.isClosed.Load() {
		l.addOutput(&npb.HandlerOutput{TaskId: h.app.taskID, Output: &npb.HandlerOutput_Log{Log: &npb.LogLine{Level: level, Text: text}}})
	}
	return nil
}
