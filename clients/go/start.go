// This file starts standalone nodes as child processes.

package peerster

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"

	"github.com/peerster/peerster/clients/go/internal/program"
)

// StartNode starts a standalone node in a new process, on free ports of 127.0.0.1, and waits until the node is ready.
// [Node.Close] stops the node. The node also exits when the calling process exits.
//
// Each process takes about 0.2 seconds to start and uses up to about 100 MB of memory. For several nodes, [StartNetwork]
// with [EngineLocal] is cheaper. It runs nodes with real sockets in one process, and simulates crashes.
//
// The flags are passed to "peerster node", for example "--data=alice-data" for persistent storage, or "--join=ADDRESS",
// "--cluster-key=FILE" and "--tag=KEY=VALUE" for a member of a cluster. StartNode does not wait until the node has reached
// a seed. The flag "--course" selects the course mode. Relative paths are resolved against the working directory.
//
// By default, shared and downloaded files are in a temporary directory that [Node.Close] removes. With "--shared" or
// "--downloads", the node requires a token, which the returned client sends.
//
// StartNode fails with reason NOT_STARTED if the program is missing, does not have version [Version], exits, or is not
// ready within 20 seconds. The error includes the program's output.
//
//	alice, err := peerster.StartNode(ctx, "alice", "--data=alice-data")
func StartNode(ctx context.Context, name string, flags ...string) (*Node, error) {
	if err := checkRealTime(); err != nil {
		return nil, err
	}
	private, err := makePrivateDirectory()
	if err != nil {
		return nil, notStarted(err)
	}
	args := []string{
		"node", "--name=" + name, "--ui-port=0", "--gossip-addr=127.0.0.1:0", "--ready",
		private.flag("shared", "_SharedFiles"), private.flag("downloads", "_Downloads"),
	}
	if lastFlagValue(flags, "shared", "downloads") != "" {
		args = append(args, private.flag("token-file", "token"))
	}
	args = append(args, flags...)
	trackStrategy(lastFlagValue(flags, "strategy"))
	process, ready, err := program.Start(ctx, Version, args...)
	if err != nil {
		private.remove()
		return nil, notStarted(err)
	}
	node, err := Connect(ready["uiAddress"].(string), credentialsFor(ready))
	if err != nil {
		process.Stop()
		private.remove()
		return nil, err
	}
	node.name, node.gossipAddress = ready["name"].(string), ready["gossipAddress"].(string)
	node.process = &nodeProcess{process: process, private: private, args: pinPorts(args, node.address, node.gossipAddress)}
	return node, nil
}

// privateDirectory is a temporary directory that only this user can access.
type privateDirectory string

func makePrivateDirectory() (privateDirectory, error) {
	path, err := os.MkdirTemp("", "peerster-")
	return privateDirectory(path), err
}

// flag returns a command-line flag whose value is the path of an entry in the directory.
func (d privateDirectory) flag(name, entry string) string {
	return "--" + name + "=" + filepath.Join(string(d), entry)
}

// remove deletes the directory and its contents. It has no effect on the zero value.
func (d privateDirectory) remove() {
	_ = os.RemoveAll(string(d))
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

func notStarted(err error) error {
	return &Error{Code: codes.Unavailable, Reason: ReasonNotStarted, Message: err.Error(), cause: err}
}
