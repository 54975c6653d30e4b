// This file contains Grade, which runs a grading function and classifies its result, and helpers for such functions.

package peerster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	pb "github.com/peerster/peerster/clients/go/peersterv1"
	npb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

// RunResult is the outcome of a run (docs/concepts/outcomes.md), as returned by [Grade] and [Network.Result].
type RunResult struct {
	// Outcome is OutcomePass, OutcomeFail or OutcomeInvalid.
	Outcome npb.Outcome
	// Reasons explains an outcome other than OutcomePass, with one line per reason.
	Reasons []string
	// ExitCode is the value for os.Exit: 0 for PASS, 1 for FAIL and 3 for INVALID.
	ExitCode int
	// Result is the server's full result, including violations and their evidence.
	Result *npb.RunResult
}

var exitCodes = map[npb.Outcome]int{OutcomePass: 0, OutcomeFail: 1, OutcomeInvalid: 3}

func newRunResult(result *npb.RunResult) *RunResult {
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
// protocol violations that the server observed. The network has the same defaults as in a test, so a test with the same
// options and seed replays the run.
//
// A program that fails to build or start counts as a failure. As in a test, so does an error, a panic or a call of
// [runtime.Goexit] in run or in a handler. Grade returns an error from run only if it is an [*Error] for which
// [Error.IsNodeFailure] is false, or the error of ctx. If the server cannot identify the node in the submission, or if an
// overloaded machine can explain a build or start timeout, the outcome is [OutcomeInvalid].
//
// Applications run in the grader's process, so os.Exit or a panic in a goroutine that they start also ends the grader.
func Grade(ctx context.Context, run GradeFunc, options ...NetworkOption) (*RunResult, error) {
	network, err := StartNetwork(ctx, options...)
	if e := (*Error)(nil); errors.As(err, &e) && e.Reason == ReasonProgramFailed {
		outcome := OutcomeFail
		if e.Metadata["unclear"] != "" {
			outcome = OutcomeInvalid
		}
		return newRunResult(&npb.RunResult{Outcome: outcome, Reasons: []string{err.Error()}}), nil
	}
	if err != nil {
		return nil, err
	}
	defer network.Close()
	failures, err := collectFailures(ctx, run, network)
	if err != nil {
		return nil, err
	}
	// A handler that blocks until the deadline of ctx is a failure, which needs a result too.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), responseTimeout)
	defer cancel()
	for i, failure := range failures {
		failure = fmt.Sprintf("%.*s", min(maxFailureLength, maxTotalLength/len(failures)), failure)
		failures[i] = strings.ToValidUTF8(failure, "?") // Protobuf rejects other strings.
	}
	return network.Result(ctx, failures...)
}

// Maximum characters of one failure and of all failures. A submission could otherwise exceed the request size.
const maxFailureLength, maxTotalLength = 10_000, 500_000

// collectFailures calls run on its own goroutine, because runtime.Goexit in a handler also ends the caller of the loop.
func collectFailures(ctx context.Context, run GradeFunc, network *Network) ([]string, error) {
	var failures []string
	err, done := errors.New("runtime.Goexit was called"), make(chan struct{})
	go func() {
		defer close(done)
		err = catchPanic(func() (err error) { failures, err = run(ctx, network); return err })
	}()
	<-done
	var message string
	switch e := (*Error)(nil); {
	case errors.As(err, &e) && e.IsNodeFailure() && !errors.Is(ctx.Err(), context.Canceled):
		message = e.Message
	case err == nil || e != nil || errors.Is(err, ctx.Err()):
		return slices.Clone(failures), err
	default:
		message = "the grading function failed: " + err.Error()
	}
	return append(slices.Clone(failures), message), nil
}

// SendFromAll publishes the message "from NAME" at every running node, and returns the texts for [CheckDelivery].
func SendFromAll(ctx context.Context, network *Network) ([]string, error) {
	nodes, err := network.nodesWhere(ctx, isUp)
	texts := make([]string, 0, len(nodes))
	for _, node := range nodes {
		text := "from " + node.Name()
		if _, err := node.Send(ctx, text); err != nil {
			return nil, err
		}
		texts = append(texts, text)
	}
	return texts, err
}

// CheckDelivery checks that every running node has exactly the rumors with the given texts, in any order. It returns
// one line for each node with missing rumors and one for each node with unexpected or duplicate rumors. A node
// that is down because its program exited by itself also fails the check.
func CheckDelivery(ctx context.Context, network *Network, texts []string) (failures []string, err error) {
	nodes, err := network.nodesWhere(ctx, func(node *npb.NetworkNode) bool {
		if node.Failure != "" {
			failures = append(failures, node.Failure)
		}
		return isUp(node)
	})
	for _, node := range nodes {
		var delivered []string
		for message, err := range node.Messages(ctx, &pb.MessageFilter{Kind: MessageRumor}) {
			if err != nil {
				return nil, err
			}
			if message.Kind == MessageRumor {
				delivered = append(delivered, message.GetText())
			}
		}
		if missing := subtract(texts, delivered); len(missing) > 0 {
			failures = append(failures, node.Name()+" is missing "+strings.Join(missing, ", "))
		}
		if unexpected := subtract(delivered, texts); len(unexpected) > 0 {
			failures = append(failures, node.Name()+" has unexpected messages: "+strings.Join(unexpected, ", "))
		}
	}
	return failures, err
}

// subtract returns the multiset difference of texts and others, sorted.
func subtract(texts, others []string) []string {
	counts := map[string]int{}
	for _, text := range others {
		counts[text]++
	}
	remaining := slices.Sorted(slices.Values(texts))
	return slices.DeleteFunc(remaining, func(text string) bool {
		counts[text]--
		return counts[text] >= 0
	})
}

func isUp(node *npb.NetworkNode) bool { return node.State == NodeUp }
