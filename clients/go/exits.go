// This file explains a lost connection with the exit of the process that the client has started. See "Processes that
// exit" in clients/README.md.

package peerster

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	"github.com/peerster/peerster/clients/go/internal/program"
)

// exitTimeout is the maximum wait for the exit of a process whose connection has failed. The connection closes first.
const exitTimeout = 1 * time.Second

// exitMonitor observes the process behind a connection. The methods describe and findCrash also accept a nil monitor,
// which stands for a process that the client has not started.
type exitMonitor struct {
	nodeName string // empty for a network server
	// process changes when a restart has reconnected, so that a call during the restart does not wait for an exit.
	process atomic.Pointer[program.Process]
	// stopped is the latest process that the client has killed or restarted. Reads wait for its successor.
	stopped atomic.Pointer[program.Process]
	// asked is the latest process on which the client has called Shutdown. The call may never arrive, so it explains no crash.
	asked atomic.Pointer[program.Process]
}

func newExitMonitor(process *program.Process, nodeName string) *exitMonitor {
	m := &exitMonitor{nodeName: nodeName}
	m.process.Store(process)
	return m
}

// interceptors returns the dial options that apply explain to every call.
func (m *exitMonitor) interceptors() []grpc.DialOption {
	unary := func(ctx context.Context, method string, request, response any, connection *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
		process := m.process.Load()
		return m.explain(ctx, process, invoke(ctx, method, request, response, connection, options...))
	}
	stream := func(ctx context.Context, description *grpc.StreamDesc, connection *grpc.ClientConn, method string, open grpc.Streamer, options ...grpc.CallOption) (grpc.ClientStream, error) {
		process := m.process.Load()
		explain := func(err error) error { return m.explain(ctx, process, err) }
		stream, err := open(ctx, description, connection, method, options...)
		return monitoredStream{stream, explain}, explain(err)
	}
	return []grpc.DialOption{grpc.WithChainUnaryInterceptor(unary), grpc.WithChainStreamInterceptor(stream)}
}

type monitoredStream struct {
	grpc.ClientStream
	explain func(error) error
}

func (s monitoredStream) RecvMsg(response any) error {
	return s.explain(s.ClientStream.RecvMsg(response))
}

// explain replaces the message of a call's error if the exit of the process has caused the error.
func (m *exitMonitor) explain(ctx context.Context, process *program.Process, err error) error {
	if err == nil || err == io.EOF {
		return err
	}
	e := toError(err)
	isClosing := e.Reason == ReasonClosed && m.nodeName != "" // A network server also reports CLOSED for its nodes.
	if !isClosing && (e.Code != codes.Unavailable || e.Reason != "") {
		return err
	}
	select {
	case <-process.Exited():
	case <-ctx.Done():
	case <-time.After(exitTimeout):
	}
	if message := m.describeProcess(process); message != "" {
		return &Error{Code: e.Code, Reason: e.Reason, Message: message, Metadata: e.Metadata, cause: err}
	}
	return err
}

// describe returns the exit status and the last line of output, or "" if the process is running.
func (m *exitMonitor) describe() string {
	if m == nil {
		return ""
	}
	return m.describeProcess(m.process.Load())
}

func (m *exitMonitor) describeProcess(process *program.Process) string {
	switch {
	case !isDone(process.Exited()):
		return ""
	case m.nodeName == "":
		return "the network server has exited with " + process.DescribeExit()
	}
	return fmt.Sprintf("the process of node %q has exited with %s", m.nodeName, process.DescribeExit())
}

// findCrash returns the error for a read from a watch if the process has exited and no restart is expected.
func (m *exitMonitor) findCrash() error {
	if m == nil {
		return nil
	}
	process := m.process.Load()
	message := m.describeProcess(process)
	if message == "" || process == m.stopped.Load() || process == m.asked.Load() && process.HasStopStatus() {
		return nil
	}
	return &Error{Code: codes.Unavailable, Message: message}
}

// expectRestart makes reads wait although the current process exits.
func (m *exitMonitor) expectRestart() { m.stopped.Store(m.process.Load()) }

// expectRestartIfRunning is like expectRestart, but reads keep failing if the process has already crashed.
func (m *exitMonitor) expectRestartIfRunning() {
	if m.describe() == "" {
		m.expectRestart()
	}
}

// monitor returns the monitor of the process that serves the node's API, or nil.
func (n *Node) monitor() *exitMonitor {
	if n.network != nil {
		return n.network.exits
	}
	return n.exits
}
