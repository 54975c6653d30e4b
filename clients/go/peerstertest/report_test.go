// Tests the diagnostics that are logged when a test fails.

package peerstertest_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/peerstertest"
)

// failedTest is a testing.TB that reports failure. It records logs and runs cleanups when end is called.
type failedTest struct {
	testing.TB
	logged   strings.Builder
	cleanups []func()
	files    []string // contents of the trace files
}

func (f *failedTest) Failed() bool                    { return true }
func (f *failedTest) Cleanup(cleanup func())          { f.cleanups = append(f.cleanups, cleanup) }
func (f *failedTest) Logf(format string, args ...any) { fmt.Fprintf(&f.logged, format+"\n", args...) }

func (f *failedTest) end() string {
	for _, cleanup := range slices.Backward(f.cleanups) {
		cleanup()
	}
	f.files = removeTraces(f.logged.String())
	return f.logged.String()
}

// removeTraces deletes the trace directories that a log names, and returns the contents of their files.
func removeTraces(logged string) (contents []string) {
	for _, match := range regexp.MustCompile(`(?m)^\s*(?:trace|diagram): (.*)$`).FindAllStringSubmatch(logged, -1) {
		content, _ := os.ReadFile(match[1])
		contents = append(contents, string(content))
		_ = os.Remove(match[1])
		_ = os.Remove(filepath.Dir(match[1])) // Succeeds after the last file.
	}
	return contents
}

func TestFailedTestLogsTimelineMissingRumorsAndSeed(t *testing.T) {
	t.Parallel()
	failed, ctx := &failedTest{TB: t}, context.Background()
	network := peerstertest.StartNetwork(failed, peerster.WithTopology("line", 3), peerster.WithEngine(peerster.EngineEmulated), peerster.WithSeed(7))
	if _, err := network.Partition(ctx, []string{"n3"}); err != nil {
		t.Fatal(err)
	}
	if _, err := network.Node("n1").Send(ctx, "hello"); err != nil {
		t.Fatal(err)
	}
	if _, err := network.Advance(ctx, time.Minute); err != nil {
		t.Fatal(err)
	}
	logged := failed.end()
	if len(failed.files) != 2 || !strings.Contains(failed.files[0], "hello") || !strings.Contains(failed.files[1], "<svg") {
		t.Errorf("got files %q, want a trace and a diagram", failed.files)
	}
	for _, part := range []string{" s  n1 sends hello  (missing at n3)\n", "not converged:\n  n3 is missing rumor 1 from n1", "seed 7; reproduce with: go test"} {
		if !strings.Contains(logged, part) {
			t.Errorf("log does not contain %q:\n%s", part, logged)
		}
	}
}

func TestDiagramEndsWithErrorOfEventLoop(t *testing.T) {
	t.Parallel()
	failed, ctx := &failedTest{TB: t}, context.Background()
	loop, err := peerster.NewEventLoop(ctx, peerstertest.StartNetwork(failed, peerster.WithTopology("line", 2)))
	if err != nil {
		t.Fatal(err)
	}
	_ = loop.RunUntil(ctx, time.Second, func(context.Context) (bool, error) { return false, errors.New("two leaders") })
	loop.Close()
	failed.end()
	if len(failed.files) != 2 || !strings.Contains(failed.files[1], `two leaders</title><rect class="failure"`) {
		t.Errorf("got files %q, want a diagram with the error", failed.files)
	}
}

func TestFailedTestLogsNodeOutput(t *testing.T) {
	t.Parallel()
	failed := &failedTest{TB: t}
	if _, err := peerstertest.StartNode(failed, "alice").Send(context.Background(), "hello"); err != nil {
		t.Fatal(err)
	}
	// The PEERS line is omitted.
	want := regexp.MustCompile(`^last output of alice:\n.* node started .*\n.* node is ready; .*\nCLIENT MESSAGE hello\n.* node stopped\n$`)
	if logged := failed.end(); !want.MatchString(logged) {
		t.Fatalf("got %q", logged)
	}
}

const file = "engine: local\nseed: 5\nnodes: 2\ntopology: line\n"

// This test is not parallel because it changes global flags.
func TestFlagsOverrideEngineAndSeedOfNetworkFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "net.yaml")
	if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct{ engine, seed, want, rerun string }{
		{"", "", "NETWORK_ENGINE_LOCAL 5", "seed 5; reproduce with: PEERSTER_DEFAULT_SEED="},
		{"emulated", "7", "NETWORK_ENGINE_EMULATED 7", " --peerster.engine=emulated --peerster.seed=7"},
	} {
		setFlag(t, "peerster.engine", test.engine)
		setFlag(t, "peerster.seed", test.seed)
		failed := &failedTest{TB: t}
		network := peerstertest.StartNetwork(failed, peerster.WithFile(path))
		described, err := network.Info(context.Background())
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(described.Network.Engine, " ", described.Network.Seed); got != test.want {
			t.Errorf("got engine and seed %s, want %s", got, test.want)
		}
		if logged := failed.end(); !strings.Contains(logged, test.rerun) {
			t.Errorf("log does not contain %q:\n%s", test.rerun, logged)
		}
	}
}

func setFlag(t *testing.T, name, value string) {
	before := flag.Lookup(name).Value.String()
	t.Cleanup(func() { _ = flag.Set(name, before) })
	if err := flag.Set(name, value); err != nil {
		t.Fatal(err)
	}
}

func TestStartNodeFailsTestWithProgramOutput(t *testing.T) {
	t.Parallel()
	failed := &fatalTest{TB: t}
	func() {
		defer func() { _ = recover() }()
		peerstertest.StartNode(failed, "alice", "--set=nonsense")
	}()
	failed.end()
	if !strings.Contains(failed.message, "invalid --set value") {
		t.Fatalf("got %q", failed.message)
	}
}

// fatalTest is a testing.TB that records the message of Fatal and then panics.
type fatalTest struct {
	failedTest
	message string
}

func (s *fatalTest) Fatal(args ...any) { s.Fatalf("%v", args...) }

func (s *fatalTest) Fatalf(format string, args ...any) {
	s.message = fmt.Sprintf(format, args...)
	panic(s.message)
}

func TestEventuallyFailsTestOnTimeout(t *testing.T) {
	t.Parallel()
	failed, calls := &fatalTest{TB: t}, 0
	peerstertest.Eventually(failed, time.Minute, func() bool { calls++; return calls == 3 })
	func() {
		defer func() { _ = recover() }()
		peerstertest.Eventually(failed, time.Millisecond, func() bool { return false })
	}()
	if calls != 3 || failed.message != "condition not met within 1ms" {
		t.Fatalf("got %d calls and failure %q", calls, failed.message)
	}
}

func TestNotesGoToTestLog(t *testing.T) {
	t.Parallel()
	failed := &failedTest{TB: t}
	network := peerstertest.StartNetwork(failed, peerster.WithTopology("line", 1))
	failed.logged.Reset() // With -v, the log starts with the seed.
	_, err := network.AddFaults(context.Background(), peerster.Loss(0.5, peerster.At("n1")))
	check(t, err)
	if logged := failed.end(); !strings.HasPrefix(logged, "peerster: ") {
		t.Errorf("got %q, want a note about the fault", logged)
	}
}

func TestLastShutdownWarnsAboutParkedMessages(t *testing.T) {
	t.Parallel()
	ctx, failed := t.Context(), &failedTest{TB: t}
	network := peerstertest.StartNetwork(failed, peerster.WithTopology("line", 2))
	failed.logged.Reset() // With -v, the log starts with the seed.
	sender := network.Node("n1")
	_, err := sender.Send(ctx, "delivered", peerster.WithDestination("n2"), peerster.WithMinReplicas(2))
	check(t, err)
	check(t, network.Node("n2").Shutdown(ctx))
	_, err = sender.Send(ctx, "parked", peerster.WithDestination("n2"))
	check(t, err)
	_, err = network.Advance(ctx, 30*time.Second)
	check(t, err)
	check(t, sender.Shutdown(ctx))
	if logged := failed.end(); !strings.HasPrefix(logged, `peerster: node "n1" stopped with 1 message`) {
		t.Errorf("got %q, want a note about the parked message", logged)
	}
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func skipIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("skipping additional processes in short mode")
	}
}
