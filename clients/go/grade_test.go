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

func grade(t *testing.T, request *pb.CreateNetworkRequest, play peerster.Play) *peerster.GradeResult {
	t.Helper()
	result, err := peerster.Grade(context.Background(), request, play)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

func TestWhatWasFoundWrongFailsTheNodesAndSoDoesWhatTheyDoNotDoForTheGrader(t *testing.T) {
	t.Parallel()
	result := grade(t, peerster.Topology("line", 3), func(ctx context.Context, network *peerster.Network) ([]string, error) {
		if _, err := network.Partition(ctx, "n3"); err != nil {
			return nil, err
		}
		if _, err := network.SendFromAll(ctx); err != nil {
			return nil, err
		}
		return []string{"n1 is rude"}, network.AwaitConverged(ctx, 2*time.Second)
	})
	said, isRude := strings.CutPrefix(result.String(), "FAIL\nn1 is rude\n")
	if result.Status != 1 || !isRude || !strings.Contains(said, "n3") {
		t.Fatalf("status %d: %s", result.Status, result)
	}
}

func TestAMistakeOfTheGraderFailsNobody(t *testing.T) {
	t.Parallel()
	play := func(ctx context.Context, network *peerster.Network) ([]string, error) {
		_, err := network.Node("n9").Send(ctx, "hello")
		return nil, err
	}
	result, err := peerster.Grade(context.Background(), peerster.Topology("line", 2), play)
	if result != nil || peerster.ReasonOf(err) != "UNKNOWN_NODE" {
		t.Fatal(result, err)
	}
}

func TestAStdioNodeIsGradedInVirtualTime(t *testing.T) {
	t.Parallel()
	request := peerster.Topology("line", 3)
	request.Program = peerster.Submission("../../test/fixtures/stdio-node")
	request.Program.Node, request.Program.ProgramInterface = "node node.mjs", pb.ProgramInterface_PROGRAM_INTERFACE_STDIO
	result := grade(t, request, func(ctx context.Context, network *peerster.Network) ([]string, error) {
		described, err := network.Describe(ctx)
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
		return network.Undelivered(ctx, texts)
	})
	if result.String() != "PASS" {
		t.Fatal(result)
	}
}

func TestAllSendAndWhoLacksOrHasTooMuchIsTold(t *testing.T) {
	t.Parallel()
	ctx, network := context.Background(), createNetwork(t, peerster.Topology("line", 2))
	texts, err := network.SendFromAll(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if err := network.AwaitConverged(ctx, time.Minute); err != nil {
		t.Fatal(err)
	}
	if wrong, err := network.Undelivered(ctx, texts); err != nil || len(wrong) > 0 {
		t.Fatal(wrong, err)
	}
	wrong, err := network.Undelivered(ctx, []string{"from n1", "more"})
	want := []string{"n1 lacks more", "n1 has too much: from n2", "n2 lacks more", "n2 has too much: from n2"}
	if err != nil || !slices.Equal(wrong, want) {
		t.Fatal(wrong, err)
	}
}

func TestAFaultCanEndByItself(t *testing.T) {
	t.Parallel()
	ctx, network := context.Background(), createNetwork(t, peerster.Topology("line", 2))
	if _, err := network.AddFaults(ctx, peerster.Lasting(time.Second, peerster.Partition("n1"))); err != nil {
		t.Fatal(err)
	}
	if _, err := network.Advance(ctx, 2*time.Second); err != nil {
		t.Fatal(err)
	}
	if faults, err := network.Faults(ctx); err != nil || len(faults) > 0 {
		t.Fatal(faults, err)
	}
}
