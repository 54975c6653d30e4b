// Tests that errors name a started process that has exited. See "Processes that exit" in clients/README.md.

package peerster_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/peerster/peerster/clients/go"
	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

func expectExit(t *testing.T, err error, code codes.Code, message string) {
	t.Helper()
	if e := (*peerster.Error)(nil); !errors.As(err, &e) || e.Code != code || !strings.Contains(e.Message, message) {
		t.Errorf("got %v, want code %v and a message with %q", err, code, message)
	}
}

func TestErrorsReportNodeThatDies(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	node := must(peerster.StartNode(ctx, "alice"))(t)
	defer node.Close()
	watch := must(node.Watch(ctx))(t)
	must(node.Send(ctx, "last words"))(t)
	must(watch.Next())(t)
	search := must(node.RPC.SearchFiles(ctx, &pb.SearchFilesRequest{Keywords: []string{"missing"}}))(t)
	must(search.Recv())(t)
	go peerster.KillProcess(node)
	_, readErr := watch.Next()
	_, searchErr := search.Recv()
	_, sendErr := node.Send(ctx, "hello")
	output := node.Output()
	message := `the process of node "alice" has exited with signal: killed; last output: ` + output[strings.LastIndex(output, "\n")+1:]
	for _, err := range []error{readErr, searchErr, sendErr} {
		expectExit(t, err, codes.Unavailable, message)
	}
	check(t, node.Restart(ctx))
	must(node.Send(ctx, "back"))(t)
	must(watch.Next())(t)
}

func TestReadWaitsForRestartAfterShutdown(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	node := must(peerster.StartNode(ctx, "alice"))(t)
	defer node.Close()
	watch := must(node.Watch(ctx, peerster.WithTimeout(200*time.Millisecond)))(t)
	check(t, node.Shutdown(ctx))
	_, err := node.Info(ctx)
	expectExit(t, err, codes.Unavailable, "has exited with status 0")
	_, err = watch.Next()
	expectExit(t, err, codes.DeadlineExceeded, "has exited with status 0")
}

func TestErrorsReportExitOfNetworkServer(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	network := must(peerster.StartNetwork(ctx))(t)
	defer network.Close()
	watch := must(network.Watch(ctx))(t)
	peerster.KillProcess(network.Node("n1"))
	_, readErr := watch.Next()
	_, infoErr := network.Info(ctx)
	for _, err := range []error{readErr, infoErr} {
		expectExit(t, err, codes.Unavailable, "the network server has exited with signal: killed")
	}
}

func TestReadTimeoutNamesKilledNodeOfNetwork(t *testing.T) {
	t.Parallel()
	for _, engine := range []peerster.Engine{peerster.EngineEmulated, peerster.EngineLocal} {
		ctx, network := testContext(t), createNetwork(t, peerster.WithEngine(engine), peerster.WithNodes(2), peerster.WithMembership())
		node, timeout := network.Node("n2"), peerster.WithTimeout(300*time.Millisecond)
		messages, members := must(node.Watch(ctx, timeout))(t), must(node.WatchMembers(ctx, timeout))(t)
		check(t, node.Kill(ctx))
		expectTimeout(t, errorOf(messages.Next()), ": n2 ")
		var err error
		for err == nil {
			_, err = members.Next()
		}
		expectTimeout(t, err, ": n2 ")
	}
}

func TestUnsentShutdownDoesNotHideCrash(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	node := must(peerster.StartNode(ctx, "alice"))(t)
	defer node.Close()
	watch := must(node.Watch(ctx, peerster.WithTimeout(20*time.Second)))(t)
	canceled, cancel := context.WithCancel(ctx)
	cancel()
	_ = node.Shutdown(canceled)
	peerster.KillProcess(node)
	_, err := watch.Next()
	expectExit(t, err, codes.Unavailable, "has exited with signal: killed")
}
