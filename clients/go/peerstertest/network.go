// This file starts networks for tests and logs diagnostics when a test fails.

package peerstertest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/internal/config"
	pb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

// reportTimeout prevents a hung server from blocking the end of a failed test.
const reportTimeout = 10 * time.Second

// Topology is shorthand for [peerster.WithTopology], so that a simple test needs only this package.
func Topology(name string, nodes int) peerster.NetworkOption {
	return peerster.WithTopology(name, nodes)
}

// StartNetwork starts a network with the options of [peerster.StartNetwork], and deletes it when the test and its
// subtests have ended. Call Close to delete it sooner. StartNetwork calls t.Fatal if the network does not start. The
// server limits the time of each build and each start.
//
// The networks of a test process share one server, unless they have an external program, TLS, a custom strategy, a name,
// a directory or server flags. The server is replaced if it fails or if a test changes its environment variables.
//
// The server's notes go to t.Log. If the test fails, StartNetwork logs a timeline of faults, member changes and
// messages, and a command that reproduces the run. It also writes the network's trace to a new directory in
// [os.TempDir], as a text file and as a Lamport diagram, and logs both paths. Go's own timeout prevents this report, so
// with "go test -v", StartNetwork also logs the seed as soon as the network has started.
//
//	network := peerstertest.StartNetwork(t, peerster.WithTopology("line", 3), peerster.WithLoss(0.1))
func StartNetwork(t TB, options ...peerster.NetworkOption) *peerster.Network {
	t.Helper()
	run := currentRun(t)
	var configured *config.Network
	var finish func()
	var listLastFailures func() []nodeFailure
	var hasEnded atomic.Bool
	var lastRun atomic.Pointer[error]
	testDefaults := config.Option(func(c *config.Network) error {
		configured = c
		c.MayShareServer = true
		c.BeforeClose = func() { finish() } // A deferred Close runs before the cleanup.
		c.BeforeDelete = func() { listLastFailures() }
		c.AfterRun = func(err error) { lastRun.Store(&err) }
		c.Warn = func(note string) { t.Logf("peerster: %s", note) }
		return run.complete(c.Request)
	})
	network, err := peerster.StartNetwork(context.Background(), append(slices.Clone(options), testDefaults)...)
	if err != nil {
		t.Fatal(err)
	}
	position := run.addNetwork(t, network, configured.Request)
	takeDigest := run.reserveDigest(network)
	listLastFailures = sync.OnceValue(func() []nodeFailure {
		defer hasEnded.Store(true)
		return listNetworkFailures(network)
	})
	check := newFailureCheck(t, network.Node(allNodes), func() []nodeFailure {
		if hasEnded.Load() {
			return listLastFailures()
		}
		return listNetworkFailures(network)
	})
	finish = sync.OnceFunc(func() {
		takeDigest()
		listLastFailures()
		if len(check.unexcused()) > 0 || isFailing(t) {
			t.Logf("%s", lazyText(func() string { return run.report(network, position, describeRun(lastRun.Load())) }))
		}
	})
	t.Cleanup(func() {
		t.Helper()
		finish()
		if output := configured.ServerOutput(); output != "" && isFailing(t) {
			t.Logf("last output of the server:\n%s", output)
		}
		if err := network.Close(); err != nil {
			t.Logf("cannot close %v: %v", network, err)
		}
		failIfAny(t, check.unexcused())
	})
	return network
}

// StopServer stops the server that the tests share, and waits for it to exit. The server also exits with the test
// process, so you need StopServer only before a check for leaked goroutines, for example with go.uber.org/goleak:
//
//	func TestMain(m *testing.M) {
//		m.Run()
//		peerstertest.StopServer()
//		if err := goleak.Find(); err != nil {
//			log.Fatal(err)
//		}
//	}
//
// If networks are still open, StopServer returns immediately, and the server stops when the last network closes.
// StopServer has no effect if no server is running. A later call of [StartNetwork] starts a new server.
func StopServer() { config.StopSharedServer() }

// describeRun returns the text with which the diagram ends, which shows at most 4,000 characters. The error of the event
// loop stands in for the test's error, because the testing package does not reveal the arguments of t.Error.
func describeRun(result *error) string {
	if result == nil || *result == nil {
		return ""
	}
	return strings.ToValidUTF8(fmt.Sprintf("the event loop returned: %.4000v", *result), "?")
}

// lazyText is computed only if it is printed. rapid discards the logs of the examples that fail while it shrinks.
type lazyText func() string

func (text lazyText) String() string { return text() }

// report writes the trace of a failed test's network, and returns the timeline and the paths of the files.
func (r *run) report(network *peerster.Network, position int, testError string) string {
	ctx, cancel := context.WithTimeout(context.Background(), reportTimeout)
	defer cancel()
	response, err := network.RPC.GetFailureReport(ctx, &pb.GetFailureReportRequest{Network: network.Name()})
	if err != nil {
		return fmt.Sprint("peerster: cannot get the timeline: ", err)
	}
	directory, err := r.makeTraceDirectory(position)
	if err != nil {
		return fmt.Sprint(response.Text, "\ncannot write the trace: ", err)
	}
	return response.Text + "\n" + writeTrace(ctx, directory, r.testName, testError, network)
}

// exampleDirectories maps a test's name and a network's position to the directory with the trace of an example.
var exampleDirectories sync.Map

// makeTraceDirectory returns an empty directory that outlives the test. rapid logs its minimal example twice, once for
// its fail file, so the trace of an example replaces the trace of the previous example.
func (r *run) makeTraceDirectory(position int) (string, error) {
	key := fmt.Sprint(r.testName, " ", position)
	if previous, ok := exampleDirectories.Load(key); ok && r.isExample {
		directory := previous.(string)
		return directory, errors.Join(os.RemoveAll(directory), os.Mkdir(directory, 0o700))
	}
	directory, err := os.MkdirTemp("", "peerster-trace-")
	if err == nil && r.isExample {
		exampleDirectories.Store(key, directory)
	}
	return directory, err
}

var unsafeInFileName = regexp.MustCompile(`\W`)

// writeTrace returns a line for each file, with its path or the reason why it is missing.
func writeTrace(ctx context.Context, directory, testName, testError string, network *peerster.Network) string {
	name := fmt.Sprintf("%.60s-seed-%d", unsafeInFileName.ReplaceAllString(testName, "_"), network.Seed())
	write := func(label, extension string, format pb.FailureReportFormat) string {
		path := filepath.Join(directory, name+extension)
		response, err := network.RPC.GetFailureReport(ctx, &pb.GetFailureReportRequest{Network: network.Name(), Format: format, TestError: testError})
		if err == nil {
			err = os.WriteFile(path, []byte(response.Text), 0o600)
		}
		if err != nil {
			return fmt.Sprintf("cannot write the %s: %v", label, err)
		}
		return label + ": " + path
	}
	return write("trace", ".txt", pb.FailureReportFormat_FAILURE_REPORT_FORMAT_TRACE) + "\n" +
		write("diagram", ".svg", pb.FailureReportFormat_FAILURE_REPORT_FORMAT_DIAGRAM)
}

// Eventually polls condition every 10 ms until it returns true, and calls t.Fatal if the timeout expires first. The
// timeout is real time, and polling does not advance an emulated network. To wait for messages, use
// [peerster.Node.AwaitMessage] or [peerster.Network.AwaitConverged] instead.
func Eventually(t TB, timeout time.Duration, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(timeout); !condition(); time.Sleep(pollInterval) {
		if time.Now().After(deadline) {
			t.Fatal(fmt.Sprint("condition not met within ", timeout))
		}
	}
}

const pollInterval = 10 * time.Millisecond
