// Tests Grade and the network helpers that graders use.

package peerster_test

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/peerster/peerster/clients/go"
)

func grade(t *testing.T, run peerster.GradeFunc, options ...peerster.NetworkOption) *peerster.RunResult {
	t.Helper()
	result, err := peerster.Grade(context.Background(), run, append(options, peerster.WithTopology("line", 3))...)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

func TestGradeCountsReportedFailuresAndTimeouts(t *testing.T) {
	t.Parallel()
	result := grade(t, func(ctx context.Context, network *peerster.Network) ([]string, error) {
		if _, err := network.Partition(ctx, []string{"n3"}); err != nil {
			return nil, err
		}
		if _, err := peerster.SendFromAll(ctx, network); err != nil {
			return nil, err
		}
		return []string{"custom failure"}, network.AwaitConverged(ctx, peerster.WithTimeout(2*time.Second))
	})
	output, hasFailure := strings.CutPrefix(result.String(), "FAIL\ncustom failure\n")
	if result.ExitCode != 1 || !hasFailure || !strings.Contains(output, "n3") {
		t.Fatalf("status %d: %s", result.ExitCode, result)
	}
}

func TestGradeUsesTheDelaysOfATest(t *testing.T) {
	t.Parallel()
	run := func(ctx context.Context, network *peerster.Network) ([]string, error) {
		_, sendErr := network.Node("n1").Send(ctx, "hello")
		waitErr := network.AwaitConverged(ctx)
		info, err := network.Info(ctx)
		return []string{info.GetNetwork().GetTime().AsDuration().String()}, errors.Join(sendErr, waitErr, err)
	}
	want, err := run(context.Background(), createNetwork(t, peerster.WithTopology("line", 3), peerster.WithSeed(1)))
	if got := grade(t, run, peerster.WithSeed(1)).Reasons; err != nil || !slices.Equal(got, want) {
		t.Fatal(got, want, err)
	}
}

// runInHandler returns a grading function that calls handler from a timer of an event loop.
func runInHandler(handler func(context.Context) error) peerster.GradeFunc {
	return func(ctx context.Context, network *peerster.Network) ([]string, error) {
		loop, err := peerster.NewEventLoop(ctx, network)
		if err != nil {
			return nil, err
		}
		defer loop.Close()
		loop.CallLater(0, handler)
		return nil, loop.RunFor(ctx, time.Second)
	}
}

func TestGradeCountsBugsOfASubmissionAsFailures(t *testing.T) {
	t.Parallel()
	for reason, run := range map[string]peerster.GradeFunc{
		"long ?xx":            runInHandler(func(context.Context) error { return errors.New("long \xff" + strings.Repeat("x", 5<<20)) }),
		"panic: in a handler": runInHandler(func(context.Context) error { panic("in a handler") }),
		"Goexit":              runInHandler(func(context.Context) error { runtime.Goexit(); return nil }),
		"panic: in a method":  func(context.Context, *peerster.Network) ([]string, error) { panic("in a method") },
		"many long failures": func(context.Context, *peerster.Network) ([]string, error) {
			return slices.Repeat([]string{strings.Repeat("many long failures ", 500)}, 600), nil
		},
		"from a method": func(context.Context, *peerster.Network) ([]string, error) { return nil, errors.New("from a method") },
	} {
		if result := grade(t, run); result.ExitCode != 1 || !strings.Contains(result.String(), reason) {
			t.Errorf("want a failure with %q, got %.200s", reason, result)
		}
	}
}

func TestGradeReturnsTheErrorOfACanceledContext(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	result, err := peerster.Grade(ctx, runInHandler(func(context.Context) error { cancel(); return ctx.Err() }))
	if !errors.Is(err, context.Canceled) {
		t.Fatal(result, err)
	}
}

func TestGradeReturnsGraderErrors(t *testing.T) {
	t.Parallel()
	run := func(ctx context.Context, network *peerster.Network) ([]string, error) {
		_, err := network.Node("n9").Send(ctx, "hello")
		return nil, err
	}
	result, err := peerster.Grade(context.Background(), run)
	if result != nil || peerster.ReasonOf(err) != "UNKNOWN_NODE" {
		t.Fatal(result, err)
	}
}

func TestCheckDeliveryReportsNodeThatExited(t *testing.T) {
	t.Parallel()
	program := peerster.ExternalProgram{Directory: "../../test/fixtures/stdio-node", Node: "node node.mjs", Interface: peerster.InterfaceStdio}
	grade(t, func(ctx context.Context, network *peerster.Network) ([]string, error) {
		_, _ = network.Node("n2").Send(ctx, "end") // The program exits on this message.
		failures, err := peerster.CheckDelivery(ctx, network, nil)
		if len(failures) != 1 || !strings.Contains(failures[0], "n2 exited") {
			t.Error(failures)
		}
		return failures, err
	}, peerster.WithExternal(program))
}

func TestGradeRunsStdioNodeInVirtualTime(t *testing.T) {
	t.Parallel()
	program := peerster.ExternalProgram{Directory: "../../test/fixtures/stdio-node", Node: "node node.mjs", Interface: peerster.InterfaceStdio}
	result := grade(t, func(ctx context.Context, network *peerster.Network) ([]string, error) {
		described, err := network.Info(ctx)
		if err != nil || described.Network.Engine != peerster.EngineEmulated {
			t.Error(described, err)
		}
		texts, err := peerster.SendFromAll(ctx, network)
		if err != nil {
			return nil, err
		}
		if err := network.AwaitConverged(ctx); err != nil {
			return nil, err
		}
		return peerster.CheckDelivery(ctx, network, texts)
	}, peerster.WithExternal(program))
	if result.String() != "PASS" {
		t.Fatal(result)
	}
}

func TestCheckDeliveryReportsMissingAndUnexpectedMessages(t *testing.T) {
	t.Parallel()
	ctx, network := context.Background(), createNetwork(t, peerster.WithTopology("line", 2))
	texts, err := peerster.SendFromAll(ctx, network)
	if err != nil {
		t.Fatal(err)
	}
	if err := network.AwaitConverged(ctx); err != nil {
		t.Fatal(err)
	}
	if failures, err := peerster.CheckDelivery(ctx, network, texts); err != nil || len(failures) > 0 {
		t.Fatal(failures, err)
	}
	failures, err := peerster.CheckDelivery(ctx, network, []string{"from n1", "more"})
	want := []string{"n1 is missing more", "n1 has unexpected messages: from n2", "n2 is missing more", "n2 has unexpected messages: from n2"}
	if err != nil || !slices.Equal(failures, want) {
		t.Fatal(failures, err)
	}
}

func TestWithDurationRemovesFault(t *testing.T) {
	t.Parallel()
	ctx, network := context.Background(), createNetwork(t, peerster.WithTopology("line", 2))
	fault := peerster.WithDuration(time.Second, peerster.Partition([]string{"n1"}))
	if _, err := network.AddFaults(ctx, fault); err != nil {
		t.Fatal(err)
	}
	if _, err := network.Advance(ctx, 2*time.Second); err != nil {
		t.Fatal(err)
	}
	if info, err := network.Info(ctx); err != nil || len(info.Faults) > 0 {
		t.Fatal(info, err)
	}
}
