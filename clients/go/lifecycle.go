// This file implements killing and restarting a single node. A network node delegates to its
// server. A node from StartNode controls its own process. A node from Connect supports neither operation.

package peerster

import (
	"context"
	"fmt"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	"github.com/peerster/peerster/clients/go/internal/program"
	pb "github.com/peerster/peerster/clients/go/peersterv1"
	npb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

// RestartOption configures [Node.Restart].
type RestartOption func(*restartOptions)

type restartOptions struct{ keepMemory bool }

// KeepMemory makes a restarted node keep its in-memory state, including its messages. Only nodes that run inside the
// network server ([EngineEmulated] and [EngineLocal]) support this option.
func KeepMemory() RestartOption {
	return func(o *restartOptions) { o.keepMemory = true }
}

func memoryFor(options []RestartOption) npb.NodeMemory {
	var o restartOptions
	for _, option := range options {
		option(&o)
	}
	if o.keepMemory {
		return npb.NodeMemory_NODE_MEMORY_KEPT
	}
	return npb.NodeMemory_NODE_MEMORY_LOST
}

// Kill stops the node abruptly, as a crash does. A process from [StartNode] receives SIGKILL. Killing a node that is
// already down is an INVALID_STATE error.
//
// Kill fails with reason UNSUPPORTED for a node from [Connect]. Use [Node.Shutdown] to stop such a node.
func (n *Node) Kill(ctx context.Context) error {
	switch {
	case n.network != nil:
		return n.network.Kill(ctx, n.Name())
	case n.process != nil:
		if !n.process.current().Kill() {
			message := fmt.Sprintf("cannot kill %v: its process has already exited; call Restart first", n)
			return &Error{Code: codes.FailedPrecondition, Reason: ReasonInvalidState, Message: message}
		}
		return nil
	}
	return unsupported("cannot kill %v: only nodes in a network or started by StartNode can be killed; use Shutdown instead", n)
}

// Restart starts the node again, after killing it if it is still running. Like a real process, the node loses its
// in-memory state unless [KeepMemory] is given. Persistent storage survives. A node from [StartNode] keeps its flags
// and addresses. A network node may get a new gossip address. The Node and its watches remain usable.
//
// Restart fails with reason UNSUPPORTED for a node from [Connect] or if the node does not support [KeepMemory], and
// then leaves a running node running. It fails with NOT_STARTED if a process from [StartNode] fails to start, and with
// codes.DeadlineExceeded if that process does not respond within 30 seconds of starting.
func (n *Node) Restart(ctx context.Context, options ...RestartOption) error {
	memory := memoryFor(options)
	switch {
	case n.network != nil:
		return n.network.restart(ctx, memory, []string{n.Name()})
	case n.process == nil:
		return unsupported("cannot restart %v: only nodes in a network or started by StartNode can be restarted", n)
	case memory == npb.NodeMemory_NODE_MEMORY_KEPT:
		return unsupported("cannot restart %v with KeepMemory: a process loses its in-memory state when it is killed; start the node with --data=DIR instead", n)
	}
	if err := checkRealTime(); err != nil {
		return err
	}
	if err := n.process.restart(ctx); err != nil {
		return err
	}
	// gRPC fails calls immediately while it backs off from the killed process, so wait until it has reconnected.
	n.connection.ResetConnectBackoff()
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	_, err := n.RPC.GetNode(ctx, &pb.GetNodeRequest{}, grpc.WaitForReady(true))
	return wrap(err)
}

// Output returns the last 200 lines that a node from [StartNode] has written to standard output and standard error
// since it last started. It returns "" for other nodes. For a network node, use [Network.Output].
func (n *Node) Output() string {
	if n.process == nil {
		return ""
	}
	return n.process.current().Output()
}

// nodeProcess is the process of a node from StartNode, across restarts.
type nodeProcess struct {
	args    []string // command line that starts the node again on the same addresses
	private privateDirectory

	mutex     sync.Mutex // guards the fields below and serializes restarts
	process   *program.Process
	isStopped bool
}

func (p *nodeProcess) current() *program.Process {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	return p.process
}

func (p *nodeProcess) restart(ctx context.Context) error {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if p.isStopped {
		return &Error{Code: codes.FailedPrecondition, Reason: ReasonInvalidState, Message: "cannot restart a closed node"}
	}
	p.process.Kill()
	p.process.Stop() // Releases the pipe to the old process.
	process, _, err := program.Start(ctx, Version, p.args...)
	if err != nil {
		return notStarted(err)
	}
	p.process = process
	return nil
}

// stop terminates the process and prevents further restarts.
func (p *nodeProcess) stop() {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.isStopped = true
	p.process.Stop()
	p.private.remove()
}
