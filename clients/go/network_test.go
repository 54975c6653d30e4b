// Tests creating networks and changing their nodes, links and faults.

package peerster_test

import (
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/peerstertest"
	pb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

// createNetwork starts a network that is emulated by default, regardless of --peerster.engine.
func createNetwork(t *testing.T, options ...peerster.NetworkOption) *peerster.Network {
	t.Helper()
	return peerstertest.StartNetwork(t, slices.Insert(options, 0, peerster.WithEngine(peerster.EngineEmulated))...)
}

// createNode returns the only node of a new emulated network.
func createNode(t *testing.T) *peerster.Node {
	t.Helper()
	return createNetwork(t, peerster.WithTopology("line", 1)).Node("n1")
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestReturnedVersionVectorIdentifiesEachRunInAWait(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"ann@home", "ann@0123456789abcdef"} {
		ctx, network := testContext(t), createNetwork(t, peerster.WithTopology("line", 1))
		ann, n1 := must(network.AddNode(ctx, name, "n1"))(t), network.Node("n1")
		before := name + "@" + must(ann.Send(ctx, "old"))(t).GetEpoch()
		check(t, n1.AwaitRumors(ctx, must(ann.VersionVector(ctx))(t)))
		check(t, network.Unlink(ctx, name, "n1"))
		check(t, ann.Restart(ctx))
		after := name + "@" + must(ann.Send(ctx, "new"))(t).GetEpoch()
		stale := must(n1.VersionVector(ctx))(t)
		expectEqual(t, stale, peerster.VersionVector{before: 1})
		check(t, network.Link(ctx, name, "n1"))
		check(t, ann.AwaitRumors(ctx, stale))
		expectEqual(t, must(ann.VersionVector(ctx))(t), peerster.VersionVector{before: 1, after: 1})
	}
}

func TestAddAndRemoveNodesAndLinks(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), createNetwork(t, peerster.WithTopology("line", 2))
	late := must(network.AddNode(ctx, "late", "n2"))(t)
	must(network.Node("n1").Send(ctx, "hello"))(t)
	check(t, late.AwaitRumors(ctx, peerster.VersionVector{"n1": 1}))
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
		if described := must(createNetwork(t, peerster.WithStrategy(requested)).Info(testContext(t)))(t); described.Network.Strategy != strategy {
			t.Fatalf("asked for %q, got %q", requested, described.Network.Strategy)
		}
	}
}

func TestServerThatAllowsProgramsRequiresItsToken(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	network := must(peerster.StartNetwork(ctx, peerster.WithServerFlags("--allow-programs")))(t)
	defer network.Close()
	if _, err := peerster.OpenNetwork(ctx, network.Address(), ""); peerster.ReasonOf(err) != peerster.ReasonUnauthenticated {
		t.Fatalf("got %v without the token", err)
	}
	must(peerster.OpenNetwork(ctx, network.Address(), "", peerster.WithToken(network.Token())))(t).Close()
}

func TestWebURLNamesTheNetworkAndContainsTheToken(t *testing.T) {
	t.Parallel()
	ctx, directory, shared := testContext(t), t.TempDir(), createNetwork(t)
	if got, want := shared.WebURL(), "http://"+shared.Address()+"/#/"+shared.Name(); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	started := must(peerster.StartNetwork(ctx, peerster.WithTLS(directory), peerster.WithName("a/b c")))(t)
	defer started.Close()
	opened := must(peerster.OpenNetwork(ctx, started.Address(), "", peerster.WithTLS(directory), peerster.WithToken(started.Token())))(t)
	defer opened.Close()
	want := "https://" + started.Address() + "/?token=" + url.QueryEscape(started.Token()) + "#/a%2Fb%20c"
	if started.WebURL() != want || opened.WebURL() != want {
		t.Errorf("got %s and %s, want %s", started.WebURL(), opened.WebURL(), want)
	}
}

func TestFaultsReachServerWithTheirOptions(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), createNetwork(t)
	inject := func(fault peerster.Fault) *pb.Fault {
		check(t, network.Heal(ctx))
		must(network.AddFaults(ctx, fault))(t)
		return must(network.Info(ctx))(t).Faults[0]
	}
	expectEqual(t, inject(peerster.Loss(0.1, peerster.At("n2"))).Selection.Senders.Names, "[n2]")
	expectEqual(t, inject(peerster.BurstLoss(0.1, 0.2, peerster.WithStateLoss(0.3, 0.4))).GetBurstLoss().GetLossWhenBad(), 0.4)
	expectEqual(t, inject(peerster.Delay(0, peerster.WithMaxDelay(time.Second))).GetDelay().GetUniform().Max.AsDuration(), time.Second)
	expectEqual(t, inject(peerster.Delay(0, peerster.WithJitter(time.Second))).GetDelay().GetNormal().Jitter.AsDuration(), time.Second)
	expectEqual(t, inject(peerster.Duplication(0.1)).GetDuplication(), 0.1)
	expectEqual(t, inject(peerster.Corruption(0.1)).GetCorruption(), 0.1)
	expectEqual(t, inject(peerster.Bandwidth(1000, peerster.WithQueueBytes(2000))).GetBandwidth().GetQueueBytes(), 2000)
	expectEqual(t, inject(peerster.MTU(576)).GetMtu(), 576)
	expectEqual(t, inject(peerster.Slow(time.Second, "n2")).GetSlow().Delay.AsDuration(), time.Second)
	partition := peerster.Partition([]string{"n1"})
	expectEqual(t, inject(peerster.OneWay(partition)).Selection.OneWay, true)
	expectEqual(t, inject(partition).Selection.OneWay, false)
}

func errorOf[T any](_ T, err error) error { return err }

func TestEmptyOrIgnoredInputIsRejected(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), createNetwork(t)
	node, file := network.Node("n1"), filepath.Join(t.TempDir(), "net.yaml")
	check(t, os.WriteFile(file, []byte("nodes: 2\ntopology: line\n"), 0o600))
	open := func(options ...peerster.NetworkOption) error {
		return errorOf(peerster.OpenNetwork(ctx, network.Address(), "", options...))
	}
	for name, err := range map[string]error{
		"kill of no nodes":           network.Kill(ctx),
		"restart of no nodes":        network.Restart(ctx),
		"removal of no nodes":        network.Remove(ctx),
		"no faults":                  errorOf(network.AddFaults(ctx)),
		"zero fault":                 errorOf(network.AddFaults(ctx, peerster.Fault{})),
		"fault at no nodes":          errorOf(network.AddFaults(ctx, peerster.Loss(1, peerster.At()))),
		"option of another fault":    errorOf(network.AddFaults(ctx, peerster.Loss(1, peerster.WithQueueBytes(1)))),
		"no groups":                  errorOf(network.Partition(ctx)),
		"empty group":                errorOf(network.Partition(ctx, nil)),
		"empty version vector":       node.AwaitRumors(ctx, nil),
		"events at no nodes":         network.RunUntil(ctx, peerster.Involving()),
		"zero events":                network.RunUntil(ctx, peerster.WithCount(0)),
		"rumor without a node":       errorOf(network.Explain(ctx, peerster.ForRumor("n1", 1, ""))),
		"empty destination":          errorOf(node.Send(ctx, "a", peerster.WithDestination(""))),
		"private batch":              errorOf(node.SendBatch(ctx, []string{"a"}, peerster.WithDestination("n2"))),
		"file with nodes":            open(peerster.WithFile(file), peerster.WithNodes(3)),
		"file with delay":            open(peerster.WithFile(file), peerster.WithDelay(time.Second)),
		"flags for a running server": open(peerster.WithServerFlags("--allow-programs")),
	} {
		if peerster.ReasonOf(err) != peerster.ReasonInvalidRequest {
			t.Errorf("%s: got %v, want INVALID_REQUEST", name, err)
		}
	}
	expectFailure(t, errorOf(node.Send(ctx, "\xff")), "INVALID_TEXT", "AsBinary")
}

func TestOpenNetworkCreatesOnlyWithCreationOptions(t *testing.T) {
	t.Parallel()
	ctx, address := testContext(t), createNetwork(t).Address()
	expectFailure(t, errorOf(peerster.OpenNetwork(ctx, address, "board")), "UNKNOWN_NETWORK")
	created := must(peerster.OpenNetwork(ctx, address, "board", peerster.WithNodes(3), peerster.WithSeed(7)))(t)
	defer created.Close()
	for _, options := range [][]peerster.NetworkOption{nil, {peerster.WithSeed(7)}} {
		opened := must(peerster.OpenNetwork(ctx, address, "board", options...))(t)
		expectEqual(t, opened.Seed(), 7)
		expectEqual(t, len(must(opened.Nodes(ctx))(t)), 3)
		check(t, opened.Close())
	}
	check(t, created.Delete(ctx))
}

func TestDefaultsAreRingOfFiveAndLimitedWaits(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), createNetwork(t)
	info := must(network.Info(ctx))(t)
	expectEqual(t, []int{len(info.Nodes), len(info.Links)}, []int{5, 5})
	expectFailure(t, network.Node("n2").AwaitRumors(ctx, peerster.VersionVector{"n1": 1}), "TIMED_OUT")
	expectEqual(t, must(network.Advance(ctx, 0))(t), 10*time.Second)
	expectFailure(t, network.RunUntil(ctx, peerster.WithKinds(peerster.EventFault)), "TIMED_OUT")
	expectEqual(t, must(network.Advance(ctx, 0))(t), 70*time.Second)
	unordered := peerster.VersionVector{"c": 1, "b": 1, "a": 1} // The message must not depend on the order of the map.
	expectFailure(t, network.Node("n2").AwaitRumors(ctx, unordered), "TIMED_OUT", "from a, ID 1 from b, ID 1 from c")
}

func TestEventOptionsSelectEvents(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), createNetwork(t, peerster.WithTopology("line", 4), peerster.WithDelay(10*time.Millisecond))
	accepted := peerster.WithKinds(peerster.EventAccepted)
	events := must(network.Events(ctx, accepted, peerster.Involving("n3")))(t)
	trace := must(network.Node("n1").Events(ctx))(t)
	must(network.Node("n1").Send(ctx, "hello"))(t)
	check(t, network.RunUntil(ctx, accepted, peerster.WithOrigin("n1"), peerster.WithCount(2)))
	expectEqual(t, must(network.Node("n4").VersionVector(ctx))(t)["n1"], 0)
	for response, err := range events {
		event := must(response, err)(t).GetBatch().Events[0]
		expectEqual(t, []string{event.Node, event.GetAccepted().GetOrigin()}, "[n3 n1]")
		break
	}
	for response, err := range trace {
		expectEqual(t, must(response, err)(t).GetEvent() != nil, true)
		break
	}
}

func TestNetworkFileIncludesReferencedFiles(t *testing.T) {
	t.Parallel()
	directory := t.TempDir()
	check(t, os.WriteFile(filepath.Join(directory, "edges.txt"), []byte("ann bob\n"), 0o600))
	check(t, os.WriteFile(filepath.Join(directory, "net.yaml"), []byte("topology: {file: edges.txt}\n"), 0o600))
	network := createNetwork(t, peerster.WithFile(filepath.Join(directory, "net.yaml"), "edges.txt", filepath.Join(directory, "edges.txt")))
	if described := must(network.Info(testContext(t)))(t); described.Nodes[0].Name != "ann" {
		t.Fatalf("got nodes %v", described.Nodes)
	}
}

func TestStartNetworkStopsServerOnInvalidRequest(t *testing.T) {
	t.Parallel()
	address := freeAddress(t)
	_, port, _ := net.SplitHostPort(address)
	if _, err := peerster.StartNetwork(testContext(t), peerster.WithTopology("nothing", 2), peerster.WithServerFlags("--port", port)); peerster.ReasonOf(err) != "INVALID_SETTING" {
		t.Fatalf("got %v", err)
	}
	if _, err := net.Dial("tcp", address); err == nil {
		t.Fatal("the server is still listening")
	}
}

func TestSelfOrganizingClusterJoinsThroughFirstNode(t *testing.T) {
	network := createNetwork(t, peerster.WithNodes(4), peerster.WithJoin("n1"))
	check(t, network.AwaitConverged(testContext(t)))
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

func TestWithDelayReplacesTheDefaultJitter(t *testing.T) {
	t.Parallel()
	for expected, option := range map[string]peerster.NetworkOption{
		"[delay of 1-5 ms on all links]": peerster.WithLoss(0),
		"[]":                             peerster.WithDelay(0),
		"[delay of 0-9 ms on all links]": peerster.WithDelay(0, peerster.WithMaxDelay(9*time.Millisecond)),
	} {
		var descriptions []string
		for _, fault := range must(createNetwork(t, option).Info(testContext(t)))(t).Baseline {
			descriptions = append(descriptions, fault.Description)
		}
		expectEqual(t, descriptions, expected)
	}
	_, err := peerster.StartNetwork(testContext(t), peerster.WithDelay(0, peerster.At("n1")))
	expectFailure(t, err, "WithDelay accepts only")
}

func TestRandomFaultsRestartOnlyTheSelectedApplications(t *testing.T) {
	t.Parallel()
	ctx, network, loop := createLoop(t)
	var starts []string
	startWith(t, loop, func(app *peerster.Application) { starts = append(starts, app.Name()) })
	crashes := peerster.WithFaultKinds(peerster.FaultCrash)
	check(t, network.InjectRandomFaults(ctx, 10*time.Second, crashes, peerster.WithFaultNodes("n2")))
	check(t, loop.RunFor(ctx, 10*time.Second))
	expectEqual(t, slices.Compact(starts[3:]), "[n2]")
	expectEqual(t, must(network.Info(ctx))(t).Network.UpNodeCount, 3)
	expectFailure(t, network.InjectRandomFaults(ctx, 0), "at least 1 ms")
	expectFailure(t, network.InjectRandomFaults(ctx, time.Second, peerster.WithFaultKinds()), "no fault kinds")
	expectFailure(t, network.InjectRandomFaults(ctx, time.Second, peerster.WithFaultNodes()), "no nodes")
}
