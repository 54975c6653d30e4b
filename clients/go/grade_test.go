// Tests Grade and the network helpers that graders use.

package peerster_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/peerster/peerster/clients/go"
	pb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

func grade(t *testing.T, request *pb.CreateNetworkRequest, run peerster.GradeFunc) *peerster.RunResult {
	t.Helper()
	result, err := peerster.Grade(context.Background(), request, run)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

func TestGradeCountsReportedFailuresAndTimeouts(t *testing.T) {
	t.Parallel()
	result := grade(t, peerster.Topology("line", 3), func(ctx context.Context, network *peerster.Network) ([]string, error) {
		if _, err := network.Partition(ctx, []string{"n3"}); err != nil {
			return nil, err
		}
		if _, err := network.SendFromAll(ctx); err != nil {
			return nil, err
		}
		return []string{"custom failure"}, network.AwaitConverged(ctx, 2*time.Second)
	})
	output, hasFailure := strings.CutPrefix(result.String(), "FAIL\ncustom failure\n")
	if result.ExitCode != 1 || !hasFailure || !strings.Contains(output, "n3") {
		t.Fatalf("status %d: %s", result.ExitCode, result)
	}
}

func TestGradeReturnsGraderErrors(t *testing.T) {
	t.Parallel()
	run := func(ctx context.Context, network *peerster.Network) ([]string, error) {
		_, err := network.Node("n9").Send(ctx, "hello")
		return nil, err
	}
	result, err := peerster.Grade(context.Background(), peerster.Topology("line", 2), run)
	if result != nil || peerster.ReasonOf(err) != "UNKNOWN_NODE" {
		t.Fatal(result, err)
	}
}

func TestGradeRunsStdioNodeInVirtualTime(t *testing.T) {
	t.Parallel()
	request := peerster.Topology("line", 3)
	request.Program = peerster.Submission("../../test/fixtures/stdio-node")
	request.Program.Node, request.Program.ProgramInterface = "node node.mjs", pb.ProgramInterface_PROGRAM_INTERFACE_STDIO
	result := grade(t, request, func(ctx context.Context, network *peerster.Network) ([]string, error) {
		described, err := network.Info(ctx)
		if err != nil || described.Network.Engine != pb.NetworkEngine_NETWORK_ENGINE_EMULATED {
			t.Error(described, err)
		}
		texts, err := network.SendFromAll(ctx)
		if err != nil {
			return nil, err
		}
		if err := network.AwaitConverged(ctx, time.Minute); err != nil {
			return nil, err
		}
		return network.CheckDelivery(ctx, texts)
	})
	if result.String() != "PASS" {
		t.Fatal(result)
	}
}

func TestCheckDeliveryReportsMissingAndUnexpectedMessages(t *testing.T) {
	t.Parallel()
	ctx, network := context.Background(), createNetwork(t, peerster.Topology("line", 2))
	texts, err := network.SendFromAll(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if err := network.AwaitConverged(ctx, time.Minute); err != nil {
		t.Fatal(err)
	}
	if failures, err := network.CheckDelivery(ctx, texts); err != nil || len(failures) > 0 {
		t.Fatal(failures, err)
	}
	failures, err := network.CheckDelivery(ctx, []string{"from n1", "more"})
	want := []string{"n1 is missing more", "n1 has unexpected messages: from n2", "n2 is missing more", "n2 has unexpected messages: from n2"}
	if err != nil || !slices.Equal(failures, want) {
		t.Fatal(failures, err)
	}
}

func TestWithDurationRemovesFault(t *testing.T) {
	t.Parallel()
	ctx, network := context.Background(), createNetwork(t, peerster.Topology("line", 2))
	fault := peerster.WithDuration(time.Second, peerster.Partition([]string{"n1"}))
	if _, err := network.AddFaults(ctx, fault); err != nil {
		t.Fatal(err)
	}
	if _, err := network.Advance(ctx, 2*time.Second); err != nil {
		t.Fatal(err)
	}
	if faults, err := network.Faults(ctx); err != nil || len(faults) > 0 {
		t.Fatal(faults, err)
	}
}
