// Tests creating networks and changing their nodes, links and faults.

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

// server is shared by most tests, because starting a server takes half a second and creating a network takes a few
// milliseconds. The server exits with the test process.
var server = sync.OnceValues(func() (*peerster.Network, error) {
	return peerster.StartNetwork(context.Background(), peerster.Topology("line", 1))
})

func createNetwork(t *testing.T, request *pb.CreateNetworkRequest) *peerster.Network {
	t.Helper()
	network := must(peerster.CreateNetwork(testContext(t), must(server())(t).Address(), request))(t)
	t.Cleanup(func() { _ = network.Close() })
	return network
}

// createNode returns the only node of a new emulated network.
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

func TestAddAndRemoveNodesAndLinks(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), createNetwork(t, peerster.Topology("line", 2))
	late := must(network.AddNode(ctx, "late", "n2"))(t)
	must(network.Node("n1").Send(ctx, "hello"))(t)
	check(t, late.AwaitRumors(ctx, peerster.VersionVector{"n1": 1}, time.Minute))
	check(t, network.Unlink(ctx, "n2", "late"))
	check(t, network.Link(ctx, "n1", "late"))
	check(t, network.Remove(ctx, "n2"))
	var names []string
	for node, err := range network.NodeStatuses(ctx) {
		check(t, err)
		names = append(names, node.Name)
	}
	if strings.Join(names, " ") != "n1 late" {
		t.Fatalf("got nodes %v", names)
	}
}

func TestNetworkDefaultsToTreeStrategy(t *testing.T) {
	t.Parallel()
	for requested, strategy := range map[string]string{"": "tree", "mongering": "mongering"} {
		request := peerster.Topology("ring", 3)
		request.Strategy = requested
		if described := must(createNetwork(t, request).Info(testContext(t)))(t); described.Network.Strategy != strategy {
			t.Fatalf("asked for %q, got %q", requested, described.Network.Strategy)
		}
	}
}

func TestAddFaultsAcceptsEveryKind(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), createNetwork(t, peerster.Topology("ring", 4))
	faults := []*pb.Fault{peerster.Loss(0.1), peerster.Delay(time.Millisecond), peerster.Duplication(0.1), peerster.Slow(time.Millisecond, "n2")}
	if ids := must(network.AddFaults(ctx, faults...))(t); len(ids) != len(faults) {
		t.Fatalf("got ids %v", ids)
	}
	check(t, network.Heal(ctx))
}

func TestNetworkFileIncludesReferencedFiles(t *testing.T) {
	t.Parallel()
	directory := t.TempDir()
	check(t, os.WriteFile(filepath.Join(directory, "edges.txt"), []byte("ann bob\n"), 0o600))
	check(t, os.WriteFile(filepath.Join(directory, "net.yaml"), []byte("topology: {file: edges.txt}\n"), 0o600))
	network := createNetwork(t, peerstertest.NetworkFile(t, filepath.Join(directory, "net.yaml"), "edges.txt"))
	if described := must(network.Info(testContext(t)))(t); described.Nodes[0].Name != "ann" {
		t.Fatalf("got nodes %v", described.Nodes)
	}
}

func TestStartNetworkStopsServerOnInvalidRequest(t *testing.T) {
	t.Parallel()
	address := freeAddress(t)
	_, port, _ := net.SplitHostPort(address)
	if _, err := peerster.StartNetwork(testContext(t), peerster.Topology("nothing", 2), "--port", port); peerster.ReasonOf(err) != "INVALID_SETTING" {
		t.Fatalf("got %v", err)
	}
	if _, err := net.Dial("tcp", address); err == nil {
		t.Fatal("the server is still listening")
	}
}

func TestSelfOrganizingClusterJoinsThroughFirstNode(t *testing.T) {
	network := createNetwork(t, peerstertest.SelfOrganizing(4))
	check(t, network.AwaitConverged(testContext(t), time.Minute))
	if members := must(network.Node("n4").Members(testContext(t), nil))(t); len(members) != 4 {
		t.Errorf("n4 lists %d members, want 4", len(members))
	}
}

func freeAddress(t *testing.T) string {
	t.Helper()
	free := must(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer free.Close()
	return free.Addr().String()
}
