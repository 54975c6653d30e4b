// This file starts networks for tests and logs diagnostics when a test fails.

package peerstertest

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/internal/config"
	pb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

// reportTimeout prevents a hung server from blocking the end of a failed test.
const reportTimeout = 10 * time.Second

// creationTimeout is long enough to start 20 processes on a busy machine.
const creationTimeout = 2 * time.Minute

// Topology is shorthand for [peerster.WithTopology], so that a simple test needs only this package.
func Topology(name string, nodes int) peerster.NetworkOption {
	return peerster.WithTopology(name, nodes)
}

// StartNetwork starts a network with the options of [peerster.StartNetwork], and deletes it when the test and its
// subtests have ended. Call Close to delete it sooner. StartNetwork calls t.Fatal if the network does not start within
// two minutes.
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
func StartNetwork(t testing.TB, options ...peerster.NetworkOption) *peerster.Network {
	t.Helper()
	run := currentRun(t)
	var configured *config.Network
	var takeDigest, reportOnce func()
	var lastRun atomic.Pointer[error]
	testDefaults := config.Option(func(c *config.Network) error {
		configured = c
		c.MayShareServer = true
		c.BeforeClose = func() {
			takeDigest()
			if isFailing(t) { // A deferred Close runs before the cleanup.
				reportOnce()
			}
		}
		c.AfterRun = func(err error) { lastRun.Store(&err) }
		c.Warn = func(note string) { t.Logf("peerster: %s", note) }
		return run.complete(c.Request)
	})
	ctx, cancel := context.WithTimeout(context.Background(), creationTimeout)
	defer cancel()
	network, err := peerster.StartNetwork(ctx, append(slices.Clone(options), testDefaults)...)
	if err != nil {
		t.Fatal(err)
	}
	run.addNetwork(t, network, configured.Request)
	takeDigest = sync.OnceFunc(run.reserveDigest(network))
	reportOnce = sync.OnceFunc(func() { report(t, network, configured.ServerOutput, describeRun(lastRun.Load())) })
	t.Cleanup(func() {
		if isFailing(t) {
			reportOnce()
		}
		if err := network.Close(); err != nil {
			t.Logf("cannot close %v: %v", network, err)
		}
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

// report logs diagnostics for a failed test.
func report(t testing.TB, network *peerster.Network, serverOutput func() string, testError string) {
	ctx, cancel := context.WithTimeout(context.Background(), reportTimeout)
	defer cancel()
	if response, err := network.RPC.GetFailureReport(ctx, &pb.GetFailureReportRequest{Network: network.Name()}); err == nil {
		t.Logf("%s\n%s", response.Text, writeTrace(ctx, t.Name(), testError, network))
	}
	if output := serverOutput(); output != "" {
		t.Logf("last output of the server:\n%s", output)
	}
}

var unsafeInFileName = regexp.MustCompile(`\W`)

// writeTrace returns a line for each file, with its path or the reason why it is missing. The directory from t.TempDir
// would not outlive the test.
func writeTrace(ctx context.Context, testName, testError string, network *peerster.Network) string {
	directory, err := os.MkdirTemp("", "peerster-trace-")
	if err != nil {
		return fmt.Sprint("cannot write the trace: ", err)
	}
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
func Eventually(t testing.TB, timeout time.Duration, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(timeout); !condition(); time.Sleep(pollInterval) {
		if time.Now().After(deadline) {
			t.Fatalf("condition not met within %v", timeout)
		}
	}
}

const pollInterval = 10 * time.Millisecond
