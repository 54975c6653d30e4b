// This file contains Grade, which runs a grading function and classifies its result.

package peerster

import (
	"context"
	"errors"
	"strings"

	pb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

// RunResult is the outcome of a run (docs/concepts/outcomes.md), as returned by [Grade] and [Network.Result].
type RunResult struct {
	// Outcome is OutcomePass, OutcomeFail or OutcomeInvalid.
	Outcome pb.Outcome
	// Reasons explains an outcome other than OutcomePass, with one line per reason.
	Reasons []string
	// ExitCode is the value for os.Exit: 0 for PASS, 1 for FAIL and 3 for INVALID.
	ExitCode int
	// Result is the server's full result, including violations and their evidence.
	Result *pb.RunResult
}

var exitCodes = map[pb.Outcome]int{OutcomePass: 0, OutcomeFail: 1, OutcomeInvalid: 3}

func newRunResult(result *pb.RunResult) *RunResult {
	return &RunResult{Outcome: result.Outcome, Reasons: result.Reasons, ExitCode: exitCodes[result.Outcome], Result: result}
}

// String returns "PASS", "FAIL" or "INVALID", followed by one line per reason.
func (r *RunResult) String() string {
	outcome := strings.TrimPrefix(r.Outcome.String(), "OUTCOME_")
	return strings.Join(append([]string{outcome}, r.Reasons...), "\n")
}

// GradeFunc exercises a network for [Grade] and returns one line for each failure that it finds.
type GradeFunc func(ctx context.Context, network *Network) ([]string, error)

// Grade starts a network, calls run, and stops the network. The outcome combines the failures that run returns with the
// protocol violations that the server observed.
//
// A program that fails to build or start counts as a failure, and so does an error from run for which
// [Error.IsNodeFailure] is true. Grade returns any other error. If the server cannot identify the node in the
// submission, or if an overloaded machine can explain a build or start timeout, the outcome is [OutcomeInvalid].
func Grade(ctx context.Context, request *pb.CreateNetworkRequest, run GradeFunc) (*RunResult, error) {
	network, err := StartNetwork(ctx, request)
	if e := (*Error)(nil); errors.As(err, &e) && e.Reason == ReasonProgramFailed {
		outcome := OutcomeFail
		if e.Metadata["unclear"] != "" {
			outcome = OutcomeInvalid
		}
		return newRunResult(&pb.RunResult{Outcome: outcome, Reasons: []string{err.Error()}}), nil
	}
	if err != nil {
		return nil, err
	}
	defer network.Close()
	failures, err := run(ctx, network)
	if e := (*Error)(nil); errors.As(err, &e) && e.IsNodeFailure() {
		failures, err = append(failures, e.Message), nil
	}
	if err != nil {
		return nil, err
	}
	return network.Result(ctx, failures...)
}
