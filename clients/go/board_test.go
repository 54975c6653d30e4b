// Tests that a network-wide watch delivers each message once across server interruptions.

package peerster_test

import (
	"context"
	"net"
	"slices"
	"testing"

	"github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/internal/program"
	pb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

func TestNetworkWatchDeliversOnceAcrossServerRestart(t *testing.T) {
	t.Parallel()
	ctx, directory, address := testContext(t), t.TempDir(), freeAddress(t)
	server := serve(ctx, t, address, directory)
	request := peerster.Topology("ring", 4)
	request.Engine, request.Storage = pb.NetworkEngine_NETWORK_ENGINE_LOCAL, true
	board := must(peerster.OpenNetwork(ctx, address, "board", request))(t)
	defer board.Close()
	inbox := must(board.Watch(ctx, peerster.FromBeginning()))(t)
	must(board.Node("n1").Send(ctx, "a"))(t)
	got := read(t, inbox, 4)
	server.Kill()
	defer serve(ctx, t, address, directory).Stop()
	again := must(peerster.OpenNetwork(ctx, address, "board", request))(t)
	defer again.Close()
	if board.Existed() || !again.Existed() {
		t.Fatal("want the first OpenNetwork to create the network and the second to find it")
	}
	must(again.Node("n2").Send(ctx, "b"))(t)
	got = append(got, read(t, inbox, 4)...)
	slices.Sort(got)
	if want := []string{"a at n1", "a at n2", "a at n3", "a at n4", "b at n1", "b at n2", "b at n3", "b at n4"}; !slices.Equal(got, want) {
		t.Fatalf("got %q", got)
	}
}

// read returns the next count messages, each formatted as "TEXT at NODE".
func read(t *testing.T, watch *peerster.Watch, count int) []string {
	t.Helper()
	var texts []string
	for message, err := range watch.All() {
		if err != nil {
			t.Fatal(err)
		}
		if texts = append(texts, message.Text+" at "+message.Node); len(texts) == count {
			break
		}
	}
	return texts
}

func serve(ctx context.Context, t *testing.T, address, directory string) *program.Process {
	t.Helper()
	_, port, err := net.SplitHostPort(address)
	if err != nil {
		t.Fatal(err)
	}
	server, _, err := program.StartInTempDir(ctx, "network", "serve", "--ready", "--port", port, "--data", directory)
	if err != nil {
		t.Fatal(err)
	}
	return server
}

func freeAddress(t *testing.T) string {
	t.Helper()
	free := must(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer free.Close()
	return free.Addr().String()
}
