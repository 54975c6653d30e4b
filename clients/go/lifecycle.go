// This file implements killing, restarting, pausing and resuming a single node. A network node delegates to its
// server. A node from StartNode controls its own process. A node from Connect supports none of these operations.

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

// RestartOption configures [Node.Restart] and [Network.RestartWith].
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
// already down has no effect.
//
// Kill fails with reason UNSUPPORTED for a node from [Connect]. Use [Node.Shutdown] to stop such a node.
func (n *Node) Kill(ctx context.Context) error {
	switch {
	case n.network != nil:
		return n.network.Kill(ctx, n.Name())
	case n.process != nil:
		n.process.current().Kill()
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
		request := &npb.RestartNodesRequest{Network: n.network.name, Nodes: Select(n.Name()), Memory: memory}
		_, err := n.network.RPC.RestartNodes(ctx, request)
		return wrap(err)
	case n.process == nil:
		return unsupported("cannot restart %v: only nodes in a network or started by StartNode can be restarted", n)
	case memory == npb.NodeMemory_NODE_MEMORY_KEPT:
		return unsupported("cannot restart %v with KeepMemory: a process loses its in-memory state when it is killed; start the node with --data=DIR instead", n)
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

// Pause suspends a network node until [Node.Resume] is called. It fails with reason UNSUPPORTED for a standalone
// node, and with INVALID_STATE if the node is down.
func (n *Node) Pause(ctx context.Context) error {
	if n.network == nil {
		return unsupported("cannot pause %v: it is not part of a network", n)
	}
	return n.network.Pause(ctx, n.Name())
}

// Resume continues a paused network node. It fails with reason UNSUPPORTED for a standalone node, and with
// INVALID_STATE if the node is down.
func (n *Node) Resume(ctx context.Context) error {
	if n.network == nil {
		return unsupported("cannot resume %v: it is not part of a network", n)
	}
	return n.network.Resume(ctx, n.Name())
}

// State returns the state of a network node: [NodeUp], [NodePaused] or [NodeDown]. It fails with reason UNSUPPORTED
// for a standalone node, and with UNKNOWN_NODE if the node was removed.
func (n *Node) State(ctx context.Context) (npb.NodeState, error) {
	if n.network == nil {
		return 0, unsupported("cannot get the state of %v: it is not part of a network", n)
	}
	node, err := n.network.findNode(ctx, n.Name())
	return node.GetState(), err
}

// Output returns the last 200 lines that a node from [StartNode] has written to standard output and standard error
// since it last started. It returns "" for other nodes. For a network node, use [Network.Output].
func (n *Node) Output() string {
	if n.process == nil {
		return ""
	}
	return n.process.current().Output()
}

func unsupported(format string, args ...any) error {
	return &Error{Code: codes.Unimplemented, Reason: ReasonUnsupported, Message: fmt.Sprintf(format, args...)}
}

// nodeProcess is the process of a node from StartNode, across restarts.
type nodeProcess struct {
	args []string // command line that starts the node again on the same addresses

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
	process, _, err := program.Start(ctx, Version, nodeEnvironment, p.args...)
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
}
