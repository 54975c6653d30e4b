// This file starts standalone nodes as child processes.

package peerster

import (
	"context"
	"fmt"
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
// a seed node. The flag "--course" selects the course mode. Relative paths are resolved against the working directory.
// The node ignores environment variables that stand for flags, such as PEERSTER_PEERS, except PEERSTER_OUTPUT and
// PEERSTER_LOG_LEVEL.
//
// By default, shared and downloaded files are in a temporary directory that [Node.Close] removes. With "--shared" or
// "--downloads", the node requires a token, which the returned client sends.
//
// StartNode fails with reason NOT_STARTED if the program is missing, does not have version [Version], exits, or is not
// ready within 20 seconds. The error includes the program's output. If ctx ends first, the error also matches the error
// of ctx.
//
//	alice, err := peerster.StartNode(ctx, "alice", "--data=alice-data")
func StartNode(ctx context.Context, name string, flags ...string) (*Node, error) {
	if err := checkRealTime(); err != nil {
		return nil, err
	}
	launcher, err := program.NewLauncher(ctx, Version, "")
	if err != nil {
		return nil, notStarted(err)
	}
	private, err := makePrivateDirectory()
	if err != nil {
		return nil, notStarted(err)
	}
	args := []string{
		"node", "--name=" + name, "--ui-port=0", "--gossip-addr=127.0.0.1:0", "--ready", "--ignore-env",
		private.flag("shared", "_SharedFiles"), private.flag("downloads", "_Downloads"),
	}
	if lastFlagValue(flags, "shared", "downloads") != "" {
		args = append(args, private.flag("token-file", "token"))
	}
	args = append(args, flags...)
	trackStrategy(lastFlagValue(flags, "strategy"))
	process, ready, err := launcher.Start(ctx, args...)
	if err != nil {
		private.remove()
		return nil, notStarted(err)
	}
	exits := newExitMonitor(process, ready["name"].(string))
	node, err := Connect(ready["uiAddress"].(string), credentialsFor(ready), WithDialOptions(exits.interceptors()...))
	if err != nil {
		process.Stop()
		private.remove()
		return nil, err
	}
	node.name, node.gossipAddress = ready["name"].(string), ready["gossipAddress"].(string)
	node.process = &nodeProcess{launcher: launcher, args: restartArgs(args, ready), private: private, credentials: credentialsFor(ready), links: newNodeLinks(), turn: make(chan struct{}, 1)}
	node.process.current.Store(process)
	node.exits = exits
	return node, nil
}

// privateDirectory is a temporary directory that only this user can access.
type privateDirectory string

func makePrivateDirectory() (privateDirectory, error) {
	parent, err := filepath.Abs(os.TempDir()) // The working directory can change before the directory is removed.
	if err != nil {
		return "", err
	}
	path, err := os.MkdirTemp(parent, "peerster-")
	if err != nil {
		return "", fmt.Errorf("cannot use the temporary directory %s: %w", parent, err)
	}
	return privateDirectory(path), nil
}

// flag returns a command-line flag whose value is the path of an entry in the directory.
func (d privateDirectory) flag(name, entry string) string {
	return "--" + name + "=" + filepath.Join(string(d), entry)
}

// remove deletes the directory and its contents. It has no effect on the zero value.
func (d privateDirectory) remove() {
	_ = os.RemoveAll(string(d))
}

// restartArgs returns the arguments that start a node again with the name and the ports that it chose at startup.
func restartArgs(args []string, ready map[string]any) []string {
	flags, _ := ready["restartFlags"].([]any)
	for _, flag := range flags {
		args = append(args, flag.(string))
	}
	return args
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
