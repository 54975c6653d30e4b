//go:build unix

// Tests that networks on the shared server are isolated. These tests are not parallel because they replace the server.

package peerstertest_test

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/peerstertest"
	pb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

func TestCloseDeletesNetworkAndEndsItsCallsButKeepsServer(t *testing.T) {
	ctx, first := context.Background(), peerstertest.StartNetwork(t, peerster.WithEngine(peerster.EngineEmulated))
	hung := make(chan error)
	go func() {
		_, err := first.Advance(ctx, 1_000_000*time.Hour)
		hung <- err
	}()
	peerstertest.Eventually(t, time.Minute, func() bool {
		info, err := first.Info(ctx)
		return err == nil && info.Network.Time.AsDuration() > 0
	})
	check(t, first.Close())
	check(t, first.Close())
	if err := <-hung; err == nil {
		t.Error("the pending call succeeded")
	}
	if second := peerstertest.StartNetwork(t); second.Address() != first.Address() || second.Name() == first.Name() {
		t.Errorf("got %v after %v, want a new name on the same server", second, first)
	}
	if _, err := peerster.OpenNetwork(ctx, first.Address(), first.Name()); peerster.ReasonOf(err) != peerster.ReasonUnknownNetwork {
		t.Errorf("got %v for the closed network, want UNKNOWN_NETWORK", err)
	}
}

func isListening(address string) bool {
	connection, err := net.Dial("tcp", address)
	if err == nil {
		_ = connection.Close()
	}
	return err == nil
}

func TestStopServerKeepsOpenNetworksAndLeavesNoGoroutines(t *testing.T) {
	skipIfShort(t)
	peerstertest.StopServer()
	peerstertest.StopServer()
	goroutines := runtime.NumGoroutine()

	open := peerstertest.StartNetwork(t)
	peerstertest.StopServer()
	check(t, open.AwaitConverged(t.Context()))
	check(t, open.Close())
	if isListening(open.Address()) {
		t.Error("the server outlived its last network")
	}

	closed := peerstertest.StartNetwork(t)
	check(t, closed.Close())
	peerstertest.StopServer()
	if isListening(closed.Address()) {
		t.Error("the idle server is still running")
	}
	peerstertest.Eventually(t, 20*time.Second, func() bool { return runtime.NumGoroutine() <= goroutines })
}

// recordPID returns a function that returns the process ID of the program that the test has started last.
func recordPID(t *testing.T) func() int {
	script := filepath.Join(t.TempDir(), "record.cjs")
	check(t, os.WriteFile(script, []byte("require('fs').writeFileSync(__filename + '.pid', String(process.pid))"), 0o600))
	t.Setenv("NODE_OPTIONS", "--require="+script)
	return func() int {
		text, err := os.ReadFile(script + ".pid")
		check(t, err)
		pid, err := strconv.Atoi(string(text))
		check(t, err)
		return pid
	}
}

func TestExitOfServerFailsTest(t *testing.T) {
	readPID, test := recordPID(t), &passingTest{TB: t}
	peerstertest.StartNetwork(test, peerster.WithEngine(peerster.EngineEmulated))
	check(t, syscall.Kill(readPID(), syscall.SIGKILL))
	if test.end(); !strings.Contains(test.message, "cannot get the node failures") {
		t.Errorf("got the failure %q, want a report of the lost server", test.message)
	}
}

func TestShutdownDoesNotExcuseSignal(t *testing.T) {
	readPID, test := recordPID(t), &passingTest{TB: t}
	node, pid := peerstertest.StartNode(test, "alice"), readPID()
	check(t, syscall.Kill(pid, syscall.SIGSTOP))
	time.AfterFunc(100*time.Millisecond, func() { _ = syscall.Kill(pid, syscall.SIGKILL) })
	_ = node.Shutdown(context.Background())
	if test.end(); !strings.Contains(test.message, "has exited with signal: killed") {
		t.Errorf("got the failure %q, want a report of the signal", test.message)
	}
}

func TestSecondSignalIsRequestedStop(t *testing.T) {
	skipIfShort(t)
	readPID, test := recordPID(t), &passingTest{TB: t}
	seed, seedPID := peerstertest.StartNode(test, "seed", "--cluster=test", "--membership"), readPID()
	member := peerstertest.StartNode(test, "member", "--cluster=test", "--join="+seed.GossipAddress())
	pid := readPID()
	_, err := member.Send(context.Background(), "hello", peerster.WithMinReplicas(2))
	check(t, err)
	// The member waits two seconds for the suspended seed node to confirm its departure.
	check(t, syscall.Kill(seedPID, syscall.SIGSTOP))
	for syscall.Kill(pid, syscall.SIGTERM) == nil {
		time.Sleep(50 * time.Millisecond)
	}
	check(t, seed.Kill(context.Background()))
	if test.end(); test.message != "" {
		t.Errorf("got the failure %q, want none", test.message)
	}
}

func TestFailedServerIsReplaced(t *testing.T) {
	skipIfShort(t)
	for _, signal := range []syscall.Signal{syscall.SIGKILL, syscall.SIGSTOP} {
		t.Run(signal.String(), func(t *testing.T) {
			readPID := recordPID(t)
			check(t, peerstertest.StartNetwork(t, peerster.WithEngine(peerster.EngineEmulated)).Close())
			pid := readPID()
			check(t, syscall.Kill(pid, signal))
			check(t, peerstertest.StartNetwork(t).AwaitConverged(context.Background()))
			if syscall.Kill(pid, 0) == nil {
				t.Error("the failed server still exists")
			}
		})
	}
}

func TestEnvironmentAppliesOnlyToItsTest(t *testing.T) {
	skipIfShort(t)
	parent := peerstertest.StartNetwork(t)
	var changed *peerster.Network
	t.Run("subtest", func(t *testing.T) {
		t.Setenv("NODE_NO_WARNINGS", t.Name())
		changed = peerstertest.StartNetwork(t)
		check(t, parent.AwaitConverged(context.Background()))
	})
	if later := peerstertest.StartNetwork(t); changed.Address() == parent.Address() || changed.Address() == later.Address() {
		t.Errorf("%v shares a server with %v or %v", changed, parent, later)
	}
	check(t, parent.Close())
	if isListening(parent.Address()) || isListening(changed.Address()) {
		t.Error("a retired server is still running")
	}
}

func TestInterruptedCreationLeavesNoNetwork(t *testing.T) {
	skipIfShort(t)
	var address string
	loseResponse := grpc.WithUnaryInterceptor(func(
		ctx context.Context, method string, request, response any, connection *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption,
	) error {
		address = strings.TrimPrefix(connection.Target(), "passthrough:///")
		if _, hasDeadline := ctx.Deadline(); hasDeadline {
			t.Error("the creation has a deadline, which overrides the server's limits for a build")
		}
		check(t, invoke(ctx, method, request, response, connection, options...))
		return context.Canceled
	})
	if startFailure(t, peerster.WithDialOptions(loseResponse)) == "" || isListening(address) {
		t.Error("the network is still running")
	}
}

func TestSeedGivesSameEventsOnSharedAndDedicatedServer(t *testing.T) {
	skipIfShort(t)
	trace := func(options ...peerster.NetworkOption) (address, events string) {
		ctx := context.Background()
		network := peerstertest.StartNetwork(t, append(options, peerster.WithEngine(peerster.EngineEmulated), peerster.WithSeed(7), peerster.WithLoss(0.5))...)
		stream, err := network.Events(ctx)
		check(t, err)
		_, err = network.Node("n1").Send(ctx, "hello")
		check(t, err)
		check(t, network.RunUntil(ctx, peerster.WithCount(20)))
		var received []*pb.NetworkEvent
		for response, err := range stream {
			check(t, err)
			if received = append(received, response.GetBatch().GetEvents()...); len(received) >= 20 {
				break
			}
		}
		return network.Address(), fmt.Sprint(received[:20])
	}
	dedicated, want := trace(peerster.WithName("alone"))
	for range 2 {
		if shared, got := trace(); got != want || shared == dedicated {
			t.Errorf("got %s at %s, want %s as at %s", got, shared, want, dedicated)
		}
	}
}

// download makes a node of a new network on real sockets download a file named copy.txt.
func download(t *testing.T, options ...peerster.NetworkOption) *peerster.Network {
	ctx, network := context.Background(), peerstertest.StartNetwork(t, append(options, peerster.WithEngine(peerster.EngineLocal))...)
	file, err := network.Node("n2").Share(ctx, "a.txt", strings.NewReader(network.Name()))
	check(t, err)
	sent, err := network.Node("n2").Send(ctx, "creates a route")
	check(t, err)
	check(t, network.Node("n1").AwaitMessage(ctx, sent))
	transfer, err := network.Node("n1").Download(ctx, file.Metahash, "copy.txt", "n2")
	check(t, err)
	_, err = transfer.Wait()
	check(t, err)
	return network
}

func TestDownloadsAreSeparateAndDeletedWithTheirNetwork(t *testing.T) {
	skipIfShort(t)
	directory := t.TempDir()
	t.Setenv("TMPDIR", directory)
	expectCopies := func(want int) {
		t.Helper()
		paths, err := exec.Command("find", directory, "-name", "copy.txt").Output()
		if check(t, err); strings.Count(string(paths), "\n") != want {
			t.Fatalf("want %d copies, got:\n%s", want, paths)
		}
	}
	networks := []*peerster.Network{download(t), download(t), download(t, peerster.WithName("dedicated"))}
	for i, network := range networks {
		expectCopies(len(networks) - i)
		check(t, network.Close())
	}
	expectCopies(0)
}

func TestServerExitsIfTestProcessIsKilled(t *testing.T) {
	if *isChild {
		fmt.Print(peerstertest.StartNetwork(t).Address())
		check(t, syscall.Kill(os.Getpid(), syscall.SIGKILL))
	}
	skipIfShort(t)
	address, _ := exec.Command(os.Args[0], "-test.run="+t.Name(), "-child").Output()
	if !strings.HasPrefix(string(address), "127.0.0.1:") {
		t.Fatalf("got %q, want the server's address", address)
	}
	peerstertest.Eventually(t, 20*time.Second, func() bool { return !isListening(string(address)) })
}
