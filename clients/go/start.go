package peerster

import (
	"context"
	"fmt"
	"path/filepath"

	"google.golang.org/grpc/codes"

	"github.com/peerster/peerster/clients/go/internal/program"
	pb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

// StartNode starts `peerster node` on ports that the system chooses, with more flags as they are, such as -antiEntropy=10, or -data=alice-data
// for a node whose log outlives it. It
// spreads rumors along trees, by which messages arrive soonest, unless -strategy says otherwise. Close ends it,
// and so does the end of this process. Paths in flags are from the working directory, and so are _SharedFiles and _Downloads. The error
// NOT_STARTED shows what the program said.
func StartNode(ctx context.Context, name string, flags ...string) (*Node, error) {
	argv := append([]string{"node", "-name=" + name, "-UIPort=0", "-gossipAddr=127.0.0.1:0", "-ready"}, flags...)
	process, ready, err := program.Start(ctx, []string{"PEERSTER_STRATEGY=tree"}, argv...)
	if err != nil {
		return nil, notStarted(err)
	}
	node, err := Connect(ready["uiAddress"].(string), credentialsFor(ready)...)
	if err != nil {
		process.Stop()
		return nil, err
	}
	node.process = process
	return node, nil
}

// StartNetwork starts a server with one network. Close ends both, and so does the end of this process. A Program of the request, an external
// node, is built and runs on this machine. Downloads of nodes on real sockets go with the network; ReadFile reads them. The server gets more flags
// as they are, such as --tls=/home/ann/certificates; paths in them begin at the root, because it works in a directory of its own.
func StartNetwork(ctx context.Context, request *pb.CreateNetworkRequest, flags ...string) (*Network, error) {
	argv := append([]string{"network", "serve", "--port", "0", "--ready"}, flags...)
	if request.Program != nil {
		argv = append(argv, "--allow-programs")
	}
	process, ready, err := program.StartApart(ctx, argv...)
	if err != nil {
		return nil, notStarted(err)
	}
	network, err := CreateNetwork(ctx, ready["address"].(string), request, credentialsFor(ready)...)
	if err != nil {
		process.Stop()
		return nil, err
	}
	network.process = process
	return network, nil
}

func notStarted(err error) error {
	return &Error{Code: codes.Unavailable, Reason: "NOT_STARTED", Message: err.Error(), cause: err}
}

// Topology asks for a named graph, such as line, ring or regular:4; `peerster network up --help` lists them.
func Topology(name string, nodes uint32) *pb.CreateNetworkRequest {
	topology := &pb.Topology{Name: name, Nodes: nodes}
	return &pb.CreateNetworkRequest{Shape: &pb.CreateNetworkRequest_Topology{Topology: topology}}
}

// Submission is an external program of which only the directory is known: its files say how it is built and started. Without a directory it is
// nil, and nodes are ours.
func Submission(directory string) *pb.ExternalProgram {
	if directory == "" {
		return nil
	}
	if absolute, err := filepath.Abs(directory); err == nil {
		directory = absolute // where nobody knows where this is, the server says that it needs a path from the root
	}
	return &pb.ExternalProgram{Directory: directory}
}

var engines = map[string]pb.NetworkEngine{
	"emulated":  pb.NetworkEngine_NETWORK_ENGINE_EMULATED,
	"local":     pb.NetworkEngine_NETWORK_ENGINE_LOCAL,
	"processes": pb.NetworkEngine_NETWORK_ENGINE_PROCESSES,
	"attached":  pb.NetworkEngine_NETWORK_ENGINE_ATTACHED,
}

// Engine is where the nodes of a network live: emulated, local, processes or attached (docs/attached.md). Empty: processes for an external program, else emulated,
// unless a file says so.
func Engine(name string) (pb.NetworkEngine, error) {
	engine, known := engines[name]
	if !known && name != "" {
		return engine, fmt.Errorf("the engine is %q; it must be emulated, local, processes or attached", name)
	}
	return engine, nil
}

// Kill ends at once a node that StartNode has started, as a crash does.
func (n *Node) Kill() {
	if n.process != nil {
		n.process.Kill()
	}
}

// Said are the last lines of a node that StartNode has started.
func (n *Node) Said() string { return saidBy(n.process) }

// Said are the last lines of the server that StartNetwork has started.
func (n *Network) Said() string { return saidBy(n.process) }

func saidBy(process *program.Process) string {
	if process == nil {
		return ""
	}
	return process.Said()
}
