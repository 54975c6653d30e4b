// End-to-end tests of typical client usage, including partitions and restarts.

package peerster_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/peerstertest"
	pb "github.com/peerster/peerster/clients/go/peersterv1"
	npb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

// TestWalkthrough uses the API as a new user would in a first test.
func TestWalkthrough(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), peerstertest.StartNetwork(t, peerstertest.Topology("ring", 5))
	nodes := must(network.Nodes(ctx))(t)
	expectEqual(t, peerster.Names(nodes...), "[n1 n2 n3 n4 n5]")
	n1, n2, n3, n4, n5 := nodes[0], nodes[1], nodes[2], nodes[3], nodes[4]
	expectEqual(t, n1 == network.Node("n1"), true)
	expectEqual(t, n1, "Node(n1 in Network("+network.Name()+" at "+network.Address()+"))")

	must(n1.AddPeer(ctx, n3))(t)
	expectEqual(t, hasPeer(t, n1, n3), true)
	check(t, n1.RemovePeer(ctx, n3))
	expectEqual(t, hasPeer(t, n1, n3), false)

	watch := must(n4.Watch(ctx))(t)
	must(n1.Send(ctx, "hello"))(t)
	message := must(watch.Next())(t)
	expectEqual(t, []any{message.Kind, message.Origin, message.GetText()}, []any{peerster.MessageRumor, "n1", "hello"})

	check(t, n4.Kill(ctx))
	expectEqual(t, stateOf(t, network, "n4"), peerster.NodeDown)
	must(n1.Send(ctx, "while down"))(t)
	check(t, n4.Restart(ctx))
	expectEqual(t, must(watch.Next())(t).Kind, peerster.MessageReset)
	expectEqual(t, must(watch.Next())(t).GetText(), "while down") // The watch does not repeat "hello".
	watch.Close()
	if _, err := watch.Next(); !errors.Is(err, context.Canceled) {
		t.Fatalf("Next after Close returned %v, want context.Canceled", err)
	}

	check(t, network.Pause(ctx, "n2"))
	expectEqual(t, stateOf(t, network, "n2"), peerster.NodePaused)
	check(t, network.Resume(ctx, "n2"))

	must(network.Partition(ctx, peerster.Names(n1, n2), []string{"n3"}))(t)
	for _, node := range []*peerster.Node{n1, n3, n4} {
		must(node.Send(ctx, "partitioned"))(t)
	}
	must(network.Advance(ctx, 2*time.Second))(t)
	expectEqual(t, must(n2.VersionVector(ctx))(t)["n3"], 0)
	expectEqual(t, must(n3.VersionVector(ctx))(t)["n4"], 0)
	expectEqual(t, must(n2.VersionVector(ctx))(t)["n4"], 0)
	check(t, n5.AwaitRumors(ctx, peerster.VersionVector{"n4": 1}))
	check(t, network.Heal(ctx))
	check(t, network.AwaitConverged(ctx))
	expectEqual(t, must(n5.VersionVector(ctx))(t), peerster.VersionVector{"n1": 3, "n3": 1, "n4": 1})
}

func TestPartitionAcceptsGroupsThatCoverAllNodes(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), createNetwork(t, peerster.WithTopology("ring", 3))
	must(network.Partition(ctx, []string{"n1"}, []string{"n2"}, []string{"n3"}))(t)
	must(network.Partition(ctx, []string{"n1"}, []string{"*"}))(t)
}

func TestRestartLosesMemoryByDefaultOnEveryEngine(t *testing.T) {
	t.Parallel()
	for _, engine := range []peerster.Engine{peerster.EngineEmulated, peerster.EngineLocal, peerster.EngineProcesses} {
		t.Run(engine.String(), func(t *testing.T) {
			ctx, network := testContext(t), createNetwork(t, peerster.WithTopology("line", 3), peerster.WithEngine(engine))
			n1, n2, n3 := network.Node("n1"), network.Node("n2"), network.Node("n3")
			must(network.Partition(ctx, []string{"n1"}))(t) // Keeps n2 from restoring the messages of n1.
			must(n1.Send(ctx, "lost"))(t)
			check(t, n1.Kill(ctx))
			must(n3.AddPeer(ctx, n1))(t) // The address of a node that is down is still available.
			expectEqual(t, len(must(n3.Peers(ctx))(t)), 2)
			check(t, n3.RemovePeer(ctx, n1))
			expectEqual(t, len(must(n3.Peers(ctx))(t)), 1)
			check(t, n1.Restart(ctx))
			expectEqual(t, must(n1.VersionVector(ctx))(t)["n1"], 0)
			address := n1.GossipAddress()
			expectEqual(t, address, must(n1.Info(ctx))(t).GossipAddress)

			must(n2.Send(ctx, "kept"))(t)
			err := n2.Restart(ctx, peerster.KeepMemory())
			if engine == peerster.EngineProcesses {
				expectEqual(t, peerster.ReasonOf(err), "UNSUPPORTED")
				expectEqual(t, stateOf(t, network, "n2"), peerster.NodeUp)
				return
			}
			check(t, err)
			expectEqual(t, must(n2.VersionVector(ctx))(t)["n2"], 1)
		})
	}
}

func TestStartedNodeRestartsOnSameAddressesWithItsData(t *testing.T) {
	t.Parallel()
	ctx, node := testContext(t), peerstertest.StartNode(t, "alice", "--data="+t.TempDir())
	must(node.Send(ctx, "persisted"))(t)
	check(t, node.Kill(ctx))
	expectFailure(t, node.Kill(ctx), "INVALID_STATE")
	var failure *peerster.Error
	if _, err := node.Info(ctx); !errors.As(err, &failure) || !failure.IsTransient() {
		t.Fatalf("Info after Kill returned %v, want a transient error", err)
	}
	address := node.GossipAddress()
	check(t, node.Restart(ctx))
	expectEqual(t, must(node.Info(ctx))(t).GossipAddress, address)
	vector := must(node.VersionVector(ctx))(t)
	expectEqual(t, len(vector), 1)
	for key, lastID := range vector {
		expectEqual(t, strings.HasPrefix(key, "alice@"), true)
		expectEqual(t, lastID, 1)
	}
	expectEqual(t, peerster.ReasonOf(node.Restart(ctx, peerster.KeepMemory())), "UNSUPPORTED")

	remote := connect(t, node.Address())
	expectEqual(t, []string{remote.Name(), remote.GossipAddress()}, []string{"alice", address})
	for _, err := range []error{remote.Kill(ctx), remote.Restart(ctx)} {
		expectEqual(t, peerster.ReasonOf(err), "UNSUPPORTED")
	}
	check(t, node.Close())
	expectEqual(t, peerster.ReasonOf(node.Restart(ctx)), "CLIENT_CLOSED")
}

func stateOf(t *testing.T, network *peerster.Network, name string) npb.NodeState {
	t.Helper()
	nodes := must(network.Info(testContext(t)))(t).Nodes
	return nodes[slices.IndexFunc(nodes, func(node *npb.NetworkNode) bool { return node.Name == name })].State
}

func hasPeer(t *testing.T, node, peer *peerster.Node) bool {
	t.Helper()
	address := peer.GossipAddress()
	peers := must(node.Peers(testContext(t)))(t)
	return slices.ContainsFunc(peers, func(p *pb.Peer) bool { return p.Address == address })
}

// expectEqual compares the printed forms of two values, so numbers of different types can be equal.
func expectEqual(t *testing.T, got, want any) {
	t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Fatalf("got %v, want %v", got, want)
	}
}
