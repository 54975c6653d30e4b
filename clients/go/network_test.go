package peerster_test

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/peerstertest"
	pb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

// server is where the networks of these tests are, unless they need one of their own: to start it takes the processor half a second, to make a
// network there some milliseconds. It ends with this process.
var server = sync.OnceValues(func() (*peerster.Network, error) {
	return peerster.StartNetwork(context.Background(), peerster.Topology("line", 1))
})

func createNetwork(t *testing.T, request *pb.CreateNetworkRequest) *peerster.Network {
	t.Helper()
	network := must(peerster.CreateNetwork(soon(t), must(server())(t).Node("").Address(), request))(t)
	t.Cleanup(func() { _ = network.Close() })
	return network
}

// createNode makes a network of one node.
func createNode(t *testing.T) *peerster.Node {
	t.Helper()
	return createNetwork(t, peerster.Topology("line", 1)).Node("n1")
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestNodesAndLinksComeAndGo(t *testing.T) {
	t.Parallel()
	ctx, network := soon(t), createNetwork(t, peerster.Topology("line", 2))
	late := must(network.AddNode(ctx, "late", "n2"))(t)
	must(network.Node("n1").Send(ctx, "hello"))(t)
	check(t, late.AwaitRumors(ctx, peerster.Vector{"n1": 1}, time.Minute))
	check(t, network.Unlink(ctx, "n2", "late"))
	check(t, network.Link(ctx, "n1", "late"))
	check(t, network.Remove(ctx, "n2"))
	var names []string
	for node, err := range network.States(ctx) {
		check(t, err)
		names = append(names, node.Name)
	}
	if strings.Join(names, " ") != "n1 late" {
		t.Fatalf("there are %v", names)
	}
}

func TestNodesSpreadAlongTreesUnlessToldOtherwise(t *testing.T) {
	t.Parallel()
	for asked, strategy := range map[string]string{"": "tree", "mongering": "mongering"} {
		request := peerster.Topology("ring", 3)
		request.Strategy = asked
		if described := must(createNetwork(t, request).Describe(soon(t)))(t); described.Network.Strategy != strategy {
			t.Fatalf("asked for %q, got %q", asked, described.Network.Strategy)
		}
	}
}

func TestFaultsOfEveryKindAreTaken(t *testing.T) {
	t.Parallel()
	ctx, network := soon(t), createNetwork(t, peerster.Topology("ring", 4))
	faults := []*pb.Fault{peerster.Loss(0.1), peerster.Delay(time.Millisecond), peerster.Duplication(0.1), peerster.Slow(time.Millisecond, "n2")}
	if ids := must(network.AddFaults(ctx, faults...))(t); len(ids) != len(faults) {
		t.Fatalf("got ids %v", ids)
	}
	check(t, network.Heal(ctx))
}

func TestANetworkFileMayNameOthers(t *testing.T) {
	t.Parallel()
	directory := t.TempDir()
	check(t, os.WriteFile(filepath.Join(directory, "edges.txt"), []byte("ann bob\n"), 0o600))
	check(t, os.WriteFile(filepath.Join(directory, "net.yaml"), []byte("topology: {file: edges.txt}\n"), 0o600))
	network := createNetwork(t, peerstertest.File(t, filepath.Join(directory, "net.yaml"), "edges.txt"))
	if described := must(network.Describe(soon(t)))(t); described.Nodes[0].Name != "ann" {
		t.Fatalf("there are %v", described.Nodes)
	}
}

func TestARefusedNetworkLeavesNoServer(t *testing.T) {
	t.Parallel()
	address := freeAddress(t)
	_, port, _ := net.SplitHostPort(address)
	if _, err := peerster.StartNetwork(soon(t), peerster.Topology("nothing", 2), "--port", port); peerster.ReasonOf(err) != "INVALID_SETTING" {
		t.Fatalf("got %v", err)
	}
	if _, err := net.Dial("tcp", address); err == nil {
		t.Fatal("its server is still there")
	}
}
