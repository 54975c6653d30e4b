// Tests that Kill, Restart and Close of a started node take turns, and that a restart starts the same node.

package peerster_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/peerstertest"
	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

func TestStartedNodeIgnoresOptionsInEnvironment(t *testing.T) {
	t.Setenv("PEERSTER_PEERS", "127.0.0.1:9")
	ctx, node := testContext(t), peerstertest.StartNode(t, "alice")
	expectEqual(t, len(must(node.Peers(ctx))(t)), 0)
}

func TestRestartIgnoresChangesInHarness(t *testing.T) {
	t.Chdir(t.TempDir())
	flags := []string{"--data=data", "--gossip-addr", "127.0.0.1:00", "--gui-port=0", "--metrics=127.0.0.1:0", "--log-level=info"}
	ctx, node := testContext(t), peerstertest.StartNode(t, "alice", flags...)
	sent, gossipAddress := must(node.Send(ctx, "kept"))(t), node.GossipAddress()
	urls := regexp.MustCompile(`http://\S+`).FindAllString(node.Output(), -1)
	expectEqual(t, len(urls), 2)

	t.Chdir(t.TempDir())
	flags[0] = "--data=other"
	for _, variable := range []string{"PEERSTER_PROGRAM", "PATH", "NODE_OPTIONS"} {
		t.Setenv(variable, "--invalid")
	}
	check(t, node.Restart(ctx))
	check(t, node.AwaitMessage(ctx, sent, peerster.WithTimeout(0)))
	expectEqual(t, must(node.Info(ctx))(t).GossipAddress, gossipAddress)
	for _, url := range urls {
		check(t, must(http.Head(url))(t).Body.Close())
	}
}

func TestRestartAfterWorkingDirectoryIsDeleted(t *testing.T) {
	directory := t.TempDir()
	t.Chdir(directory)
	node := peerstertest.StartNode(t, "alice")
	t.Chdir(t.TempDir())
	check(t, os.Remove(directory))
	check(t, node.Restart(testContext(t)))
}

func TestRestartKeepsBoundPortOfAdvertisingNode(t *testing.T) {
	t.Parallel()
	advertised := must(net.ListenPacket("udp", "127.0.0.1:0"))(t) // A node that binds this port fails to start.
	defer advertised.Close()
	node := peerstertest.StartNode(t, "alice", fmt.Sprint("--advertise=", advertised.LocalAddr()))
	check(t, node.Restart(testContext(t)))
}

// heldClient holds up the call with which a restart waits for the new process.
type heldClient struct {
	pb.NodeServiceClient
	entered, release chan struct{}
}

func (c heldClient) GetNode(ctx context.Context, request *pb.GetNodeRequest, options ...grpc.CallOption) (*pb.GetNodeResponse, error) {
	close(c.entered)
	<-c.release
	return c.NodeServiceClient.GetNode(ctx, request, options...)
}

func TestContextEndsWaitForRestartInProgress(t *testing.T) {
	t.Parallel()
	ctx, node := testContext(t), peerstertest.StartNode(t, "alice")
	held := heldClient{node.RPC, make(chan struct{}), make(chan struct{})}
	node.RPC = held
	restarted := make(chan error)
	go func() { restarted <- node.Restart(ctx) }()
	<-held.entered
	short, cancel := context.WithTimeout(ctx, 20*time.Millisecond)
	defer cancel()
	if err := node.Kill(short); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Kill returned %v, want the context's error", err)
	}
	close(held.release)
	check(t, <-restarted)
}

func TestConcurrentLifecycleCallsLeaveNoProcess(t *testing.T) {
	t.Parallel()
	ctx, node := testContext(t), peerstertest.StartNode(t, "alice")
	restart := func() error { return node.Restart(ctx) }
	kill := func() error { return node.Kill(ctx) }
	closeNode := func() error {
		_ = node.Close()
		if connection, err := net.Dial("tcp", node.Address()); err == nil {
			return errors.Join(errors.New("a process remains after Close"), connection.Close())
		}
		return nil
	}
	runTogether := func(allowedReasons []string, calls ...func() error) {
		results := make(chan error)
		for _, call := range calls {
			go func() { results <- call() }()
		}
		for range calls {
			if err := <-results; err != nil && !slices.Contains(allowedReasons, peerster.ReasonOf(err)) {
				t.Error(err)
			}
		}
	}
	runTogether(nil, restart, kill, restart)
	runTogether([]string{"CLIENT_CLOSED"}, closeNode, closeNode, restart)
	check(t, closeNode())
	expectFailure(t, kill(), "CLIENT_CLOSED")
	expectFailure(t, restart(), "CLIENT_CLOSED")
}

func TestNodeCanRestartAfterFailedRestart(t *testing.T) {
	t.Parallel()
	data := filepath.Join(t.TempDir(), "data")
	ctx, node := testContext(t), peerstertest.StartNode(t, "alice", "--data="+data)
	check(t, node.Kill(ctx))
	check(t, os.RemoveAll(data))
	check(t, os.WriteFile(data, nil, 0o600))
	expectFailure(t, node.Restart(ctx), "NOT_STARTED", data)
	expectFailure(t, node.Kill(ctx), "INVALID_STATE")
	check(t, os.Remove(data))
	interrupted, cancel := context.WithTimeout(ctx, 10*time.Millisecond)
	defer cancel()
	if err := node.Restart(interrupted); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Restart returned %v, want the context's error", err)
	}
	check(t, node.Restart(ctx))
}

func TestNodeIsDownWhenShutdownReturns(t *testing.T) {
	t.Parallel()
	ctx, node := testContext(t), peerstertest.StartNode(t, "alice")
	check(t, node.Shutdown(ctx))
	expectFailure(t, node.Kill(ctx), "INVALID_STATE")
	check(t, node.Restart(ctx))
}
