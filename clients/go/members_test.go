// Tests listing and watching the members of an emulated cluster, joining, and tags.

package peerster_test

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/peerster/peerster/clients/go"
	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

// createCluster returns a cluster of three nodes whose member lists are complete.
func createCluster(t *testing.T) *peerster.Network {
	t.Helper()
	network := createNetwork(t, peerster.WithNodes(3), peerster.WithJoin("n1"), peerster.WithSeed(7))
	must(network.Advance(testContext(t), 10*time.Second))(t)
	return network
}

func TestMembersAreFilteredByTags(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), createCluster(t)
	node, want := network.Node("n2"), map[string]string{"role": "db"}
	must(node.UpdateTags(ctx, map[string]string{"draining": ""}))(t)
	if tags := must(node.UpdateTags(ctx, want, "draining"))(t); !maps.Equal(tags, want) {
		t.Errorf("UpdateTags returned %v, want %v", tags, want)
	}
	if reached := must(node.Join(ctx, "n3"))(t); !slices.Equal(reached, []string{"n3"}) {
		t.Errorf("Join returned %v, want [n3]", reached)
	}
	must(network.Advance(ctx, time.Second))(t)
	members := must(network.Node("n1").Members(ctx, &pb.MemberFilter{Tags: want}))(t)
	if len(members) != 1 || members[0].Name != "n2" || members[0].State != peerster.MemberAlive {
		t.Errorf("Members returned %v, want only n2, alive", members)
	}
}

func TestForceLeaveRetiresOnlyFailedMembers(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), createCluster(t)
	node := network.Node("n1")
	if err := node.ForceLeave(ctx, "n3"); peerster.ReasonOf(err) != "INVALID_STATE" {
		t.Errorf("ForceLeave of a live member returned %v, want INVALID_STATE", err)
	}
	check(t, network.Kill(ctx, "n3"))
	must(network.Advance(ctx, 20*time.Second))(t)
	check(t, node.ForceLeave(ctx, "n3"))
	if members := must(node.Members(ctx, nil))(t); len(members) != 3 || members[2].State != peerster.MemberLeft {
		t.Errorf("Members returned %v, want n3 to have left", members)
	}
}

func TestMemberWatchSurvivesTimeoutAndRestart(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), createCluster(t)
	node := network.Node("n1")
	if _, err := node.WatchMembers(ctx, peerster.FromBeginning()); peerster.ReasonOf(err) != "INVALID_REQUEST" {
		t.Errorf("WatchMembers with FromBeginning returned %v, want INVALID_REQUEST", err)
	}
	watch := must(node.WatchMembers(ctx, peerster.WithTimeout(30*time.Second)))(t)
	defer watch.Close()
	if update := must(watch.Next())(t); len(update.GetSnapshot().GetMembers()) != 3 {
		t.Errorf("first update is %v, want a snapshot of 3 members", update)
	}
	if _, err := watch.Next(); peerster.ReasonOf(err) != "TIMED_OUT" {
		t.Errorf("Next in a stable cluster returned %v, want TIMED_OUT", err)
	}
	check(t, network.Kill(ctx, "n3"))
	change := must(watch.Next())(t).GetChange()
	if change.GetMember().GetName() != "n3" || change.GetReason() != peerster.ReasonUnreachable {
		t.Errorf("change is %v, want n3 unreachable", change)
	}
	check(t, node.Restart(ctx))
	if update := must(watch.Next())(t); update.GetSnapshot() == nil {
		t.Errorf("update after a restart is %v, want a snapshot", update)
	}
}

func TestReconnectingMemberWatchAdvancesVirtualTime(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), createCluster(t)
	watch := must(network.Node("n1").WatchMembers(ctx, peerster.WithTimeout(100*time.Millisecond)))(t)
	defer watch.Close()
	for _, err := range watch.All() {
		if err != nil {
			expectTimeout(t, err, "does not advance virtual time")
		}
	}
	check(t, network.Kill(ctx, "n1"))
	start := must(network.Advance(ctx, 0))(t)
	_, err := watch.Next()
	expectTimeout(t, err, "100ms of virtual time")
	expectEqual(t, must(network.Advance(ctx, 0))(t)-start, 100*time.Millisecond)
	check(t, network.Restart(ctx, "n1"))
	if update := must(watch.Next())(t); update.GetSnapshot() == nil {
		t.Errorf("update after a restart is %v, want a snapshot", update)
	}
}
