// This file starts nodes and network servers as child processes.

package peerster

import (
	"context"
	"net"
	"path/filepath"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"

	"github.com/peerster/peerster/clients/go/internal/program"
	pb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

// nodeEnvironment contains the default environment variables for nodes that StartNode starts.
var nodeEnvironment = []string{"PEERSTER_STRATEGY=tree"}

// StartNode starts a standalone node in a new process, on free ports of 127.0.0.1, and waits until the node is ready.
// [Node.Close] stops the node. The node also exits when the calling process exits.
//
// The flags are passed to "peerster node", for example "--data=alice-data" for persistent storage, or "--join=ADDRESS",
// "--cluster-key=FILE" and "--tag=KEY=VALUE" for a member of a cluster. StartNode does not wait until the node has reached
// a seed. The default dissemination strategy is tree. Relative paths, including the default _SharedFiles and _Downloads
// directories, are resolved against the working directory.
//
// StartNode fails with reason NOT_STARTED if the program is missing, does not have version [Version], exits, or is not
// ready within 20 seconds. The error includes the program's output.
//
//	alice, err := peerster.StartNode(ctx, "alice", "--data=alice-data")
func StartNode(ctx context.Context, name string, flags ...string) (*Node, error) {
	args := append([]string{"node", "--name=" + name, "--ui-port=0", "--gossip-addr=127.0.0.1:0", "--ready"}, flags...)
	process, ready, err := program.Start(ctx, Version, nodeEnvironment, args...)
	if err != nil {
		return nil, notStarted(err)
	}
	node, err := Connect(ready["uiAddress"].(string), credentialsFor(ready)...)
	if err != nil {
		process.Stop()
		return nil, err
	}
	node.name, node.gossipAddress = ready["name"].(string), ready["gossipAddress"].(string)
	node.process = &nodeProcess{process: process, args: pinPorts(args, node.address, node.gossipAddress)}
	return node, nil
}

// pinPorts returns args with additional flags that select the ports that the node chose at startup. If a flag is
// repeated, the node uses the last value.
func pinPorts(args []string, apiAddress, gossipAddress string) []string {
	_, apiPort, _ := net.SplitHostPort(apiAddress)
	pinned := append(slices.Clone(args), "--ui-port="+apiPort)
	// The reported gossip address can differ from the address that the node binds, so use only its port.
	if host, port, _ := net.SplitHostPort(lastFlagValue(args, "gossip-addr", "gossipAddr")); port == "0" {
		_, port, _ = net.SplitHostPort(gossipAddress)
		pinned = append(pinned, "--gossip-addr="+net.JoinHostPort(host, port))
	}
	return pinned
}

// lastFlagValue returns the last value of a flag that has any of the given names, with one or two dashes.
// The value follows an equals sign or is the next argument.
func lastFlagValue(args []string, names ...string) (last string) {
	for i, arg := range args {
		flag, value, hasValue := strings.Cut(arg, "=")
		if !strings.HasPrefix(flag, "-") || !slices.Contains(names, strings.TrimLeft(flag, "-")) {
			continue
		}
		if !hasValue && i+1 < len(args) {
			value = args[i+1]
		}
		last = value
	}
	return last
}

// StartNetwork starts a network server in a new process and creates a network on it. Use [Topology] to build the
// request. [Network.Close] stops the server and its nodes. The server also exits when the calling process exits.
//
// The flags are passed to "peerster network serve", for example "--tls=/home/ann/certificates". Paths must be absolute
// because the server runs in a temporary directory. Downloaded files are deleted with that directory; read them with
// [Node.ReadFile]. If request.Program is set, that program is built and run on this machine.
//
// StartNetwork fails with reason NOT_STARTED if the server does not start, or with any error from [CreateNetwork].
func StartNetwork(ctx context.Context, request *pb.CreateNetworkRequest, flags ...string) (*Network, error) {
	args := append([]string{"network", "serve", "--port", "0", "--ready"}, flags...)
	if request.Program != nil {
		args = append(args, "--allow-programs")
	}
	process, ready, err := program.StartInTempDir(ctx, Version, args...)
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
	return &Error{Code: codes.Unavailable, Reason: ReasonNotStarted, Message: err.Error(), cause: err}
}

// Topology returns a request for a network with the named topology, for example "line", "ring" or "regular:4". The
// nodes are named n1, n2 and so on. "peerster network up --help" lists the topologies.
//
// The network is emulated and has a random seed by default. Set fields of the request to change that:
//
//	request := peerster.Topology("ring", 5)
//	request.Engine = peerster.EngineLocal
//	request.Cluster = "test"
func Topology(name string, nodes uint32) *pb.CreateNetworkRequest {
	topology := &pb.Topology{Name: name, Nodes: nodes}
	return &pb.CreateNetworkRequest{Shape: &pb.CreateNetworkRequest_Topology{Topology: topology}}
}

// SelfOrganizing returns a request for a cluster whose nodes join through the given seeds and choose their own
// neighbors. The nodes are named n1, n2 and so on, and the default seed is n1. [Network.AwaitConverged] waits until
// every node lists all members.
//
//	request := peerster.SelfOrganizing(12, "n1")
//	request.Encrypted = true
func SelfOrganizing(nodes uint32, seeds ...string) *pb.CreateNetworkRequest {
	request := Topology("", nodes)
	request.Join = seeds
	if len(seeds) == 0 {
		request.Join = []string{"n1"}
	}
	return request
}

// Submission returns the external program in directory, for the Program field of a request. The server detects how to
// build and start the program from its files. If directory is empty, Submission returns nil, which selects the built-in
// node.
func Submission(directory string) *pb.ExternalProgram {
	if directory == "" {
		return nil
	}
	if absolute, err := filepath.Abs(directory); err == nil {
		directory = absolute // If Abs fails, the server rejects the relative path.
	}
	return &pb.ExternalProgram{Directory: directory}
}

// ServerOutput returns the last 200 lines that the server has written to standard output and standard error. It returns
// "" unless [StartNetwork] started the server.
func (n *Network) ServerOutput() string {
	if n.process == nil {
		return ""
	}
	return n.process.Output()
}
