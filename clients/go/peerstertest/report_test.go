package peerstertest_test

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/peerster/peerster/clients/go/peerstertest"
	pb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

// failing is a test that has failed: what it logs is kept, and what it leaves to be cleaned up is done at its end.
type failing struct {
	testing.TB
	logged   strings.Builder
	cleanups []func()
}

func (f *failing) Failed() bool                { return true }
func (f *failing) Cleanup(cleanup func())      { f.cleanups = append(f.cleanups, cleanup) }
func (f *failing) Logf(form string, of ...any) { fmt.Fprintf(&f.logged, form+"\n", of...) }

func (f *failing) end() string {
	for _, cleanup := range slices.Backward(f.cleanups) {
		cleanup()
	}
	return f.logged.String()
}

func TestAFailingTestTellsTheLastLinesWhatIsMissingAndTheSeed(t *testing.T) {
	t.Parallel()
	failed, seed, ctx := &failing{TB: t}, uint64(7), context.Background()
	request := peerstertest.Topology("line", 3)
	request.Engine, request.Seed = pb.NetworkEngine_NETWORK_ENGINE_EMULATED, &seed
	network := peerstertest.StartNetwork(failed, request)
	if _, err := network.Partition(ctx, "n3"); err != nil {
		t.Fatal(err)
	}
	if _, err := network.Node("n1").Send(ctx, "hello"); err != nil {
		t.Fatal(err)
	}
	if _, err := network.Advance(ctx, time.Minute); err != nil { // only Statuses come after the text
		t.Fatal(err)
	}
	logged := failed.end()
	for _, part := range []string{"n1 printed last:\nCLIENT MESSAGE hello\n", "what is missing:\nn3 is missing rumor 1 from n1", "-peerster.seed=7"} {
		if !strings.Contains(logged, part) {
			t.Errorf("it does not say %q but\n%s", part, logged)
		}
	}
}

func TestAFailingTestTellsWhatHappenedAtItsNodes(t *testing.T) {
	t.Parallel()
	failed := &failing{TB: t}
	if _, err := peerstertest.StartNode(failed, "alice").Send(context.Background(), "hello"); err != nil {
		t.Fatal(err)
	}
	if logged := failed.end(); logged != "alice printed last:\nCLIENT MESSAGE hello\n" { // without PEERS, which follows
		t.Fatalf("it says %q", logged)
	}
}

const file = "engine: local\nseed: 5\nnodes: 2\ntopology: line\n"

// Not parallel: the flags are everybody's.
func TestANetworkFileKeepsItsEngineAndSeedUnlessFlagsNameOthers(t *testing.T) {
	path := filepath.Join(t.TempDir(), "net.yaml")
	if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, each := range []struct{ engine, seed, runs, again string }{
		{"", "0", "NETWORK_ENGINE_LOCAL 5", "$' -peerster.seed=5"},
		{"emulated", "7", "NETWORK_ENGINE_EMULATED 7", "$' -peerster.engine=emulated -peerster.seed=7"},
	} {
		setFlag(t, "peerster.engine", each.engine)
		setFlag(t, "peerster.seed", each.seed)
		failed := &failing{TB: t}
		network := peerstertest.StartNetwork(failed, peerstertest.File(t, path))
		described, err := network.Describe(context.Background())
		if err != nil {
			t.Fatal(err)
		}
		if runs := fmt.Sprint(described.Network.Engine, " ", described.Network.Seed); runs != each.runs {
			t.Errorf("it runs on %s, not %s", runs, each.runs)
		}
		if logged := failed.end(); !strings.Contains(logged, each.again) {
			t.Errorf("it does not say %q but\n%s", each.again, logged)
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

func TestANodeThatDoesNotStartSaysWhy(t *testing.T) {
	t.Parallel()
	failed := &stopped{failing: failing{TB: t}}
	func() {
		defer func() { _ = recover() }()
		peerstertest.StartNode(failed, "alice", "-set=nonsense")
	}()
	failed.end()
	if !strings.Contains(failed.why, "invalid -set value") {
		t.Fatalf("it says %q", failed.why)
	}
}

// stopped is a test that ends with its first failure, and says why.
type stopped struct {
	failing
	why string
}

func (s *stopped) Fatal(of ...any) { s.Fatalf("%v", of...) }

func (s *stopped) Fatalf(form string, of ...any) {
	s.why = fmt.Sprintf(form, of...)
	panic(s.why)
}

func TestAFactThatDoesNotComeFailsTheTest(t *testing.T) {
	t.Parallel()
	failed, asked := &stopped{failing: failing{TB: t}}, 0
	peerstertest.Eventually(failed, time.Minute, func() bool { asked++; return asked == 3 })
	func() {
		defer func() { _ = recover() }()
		peerstertest.Eventually(failed, time.Millisecond, func() bool { return false })
	}()
	if asked != 3 || failed.why != "it does not hold after 1ms" {
		t.Fatalf("asked %d times; it says %q", asked, failed.why)
	}
}
