// This file records the digests of a test's networks, which reveal whether a replay has repeated the original run. A
// digest is taken when its network is closed, whether the test passes or fails.
//
// The digests of several networks are separated by commas, in the order of creation. Networks on real sockets are not
// checked.

package peerstertest

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/internal/config"
	pb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

var digestFlag = flag.String("peerster.digest", "", "print a notice if the run differs from the run with these digests (default: $PEERSTER_TEST_DIGEST)")

const (
	maxDigests    = 16 // keeps the replay command short if a test starts networks in a loop
	digestTimeout = 5 * time.Second

	realTimeCaveat = "this replay may pass, because real time decides when a background reader or a process with Node.Env acts; wait for it with peerstertest.Eventually"
	passedNotice   = "this replay passed although its digest matches the failed run: either the code has changed, or the test depends on real time, for example on a goroutine or a process"
)

// expectedDigests returns the digests of the run that the named test replays, if any. "go test -run" also runs the
// parents and the subtests of the selected test, to which the digests do not apply.
func expectedDigests(testName string) ([]string, error) {
	source, text := "--peerster.digest", *digestFlag
	if text == "" {
		source, text = "PEERSTER_TEST_DIGEST", os.Getenv("PEERSTER_TEST_DIGEST")
	}
	if strings.Trim(text, "0123456789abcdef,") != "" {
		return nil, fmt.Errorf("invalid %s value %q: must be copied from the command of a failed test", source, text)
	}
	pattern := flag.Lookup("test.run")
	if text == "" || pattern != nil && strings.Count(pattern.Value.String(), "/") != strings.Count(testName, "/") {
		return nil, nil
	}
	return strings.Split(text, ","), nil
}

// reserveDigest gives a new network its position among the digests, and returns the function that takes its digest.
func (r *run) reserveDigest(network *peerster.Network) func() {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	position := len(r.digests)
	if position == maxDigests {
		return func() {}
	}
	r.digests = append(r.digests, "")
	request := &pb.GetFailureReportRequest{Network: network.Name(), Format: pb.FailureReportFormat_FAILURE_REPORT_FORMAT_DIGEST_ONLY}
	if position < len(r.expected) {
		request.ExpectedDigest = r.expected[position]
	}
	return func() {
		ctx, cancel := context.WithTimeout(context.Background(), digestTimeout)
		defer cancel()
		response, err := network.RPC.GetFailureReport(ctx, request)
		r.mutex.Lock()
		defer r.mutex.Unlock()
		r.digests[position], r.notice = response.GetDigest(), cmp.Or(r.notice, response.GetReplayNotice())
		r.shrinkPrefix = cmp.Or(r.shrinkPrefix, response.GetShrinkCommand())
		r.usesRealTime = r.usesRealTime || response.GetDigest() != "" && config.UsesRealTime(network)
		if err != nil && request.ExpectedDigest != "" {
			r.notice = cmp.Or(r.notice, fmt.Sprint("cannot check the replay: ", err))
		}
	}
}

// printReplayNotice writes to the standard error, because "go test" hides the log of a test that passes.
func (r *run) printReplayNotice(hasPassed bool) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.notice == "" && len(r.expected) > 0 && len(r.digests) != len(r.expected) {
		r.notice = fmt.Sprintf("this run differs from the original run: the number of networks is %d, not %d", len(r.digests), len(r.expected))
	}
	if hasPassed && strings.Join(r.expected, "") != "" && slices.Equal(r.digests, r.expected) {
		r.notice = passedNotice
	}
	if r.notice != "" {
		fmt.Fprintf(os.Stderr, "peerster: %s: %s\n", r.testName, r.notice)
	}
}
