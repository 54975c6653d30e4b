// Tests the choice of seeds and engines, and the command that replays a run.

package peerstertest_test

import (
	"context"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/peerstertest"
)

func TestRepetitionsUseConsecutiveSeeds(t *testing.T) {
	t.Setenv("PEERSTER_TEST_SEED", "")
	setFlag(t, "peerster.seed", "")
	path := filepath.Join(t.TempDir(), "net.yaml")
	check(t, os.WriteFile(path, []byte("# seed: 5\nnodes: 2\ntopology: line\n"), 0o600))
	var seeds []uint64
	for range 2 {
		repetition := &failedTest{TB: t}
		seeds = append(seeds, peerstertest.StartNetwork(repetition).Seed(), peerstertest.StartNetwork(repetition, peerster.WithFile(path)).Seed())
		repetition.end()
	}
	if want := []uint64{seeds[0], seeds[0], seeds[0] + 1, seeds[0] + 1}; !slices.Equal(seeds, want) {
		t.Errorf("got seeds %v, want %v", seeds, want)
	}
}

func TestOptionsOverrideFlagsAndFlagsOverrideVariables(t *testing.T) {
	expect := func(engine peerster.Engine, seed uint64, options ...peerster.NetworkOption) {
		t.Helper()
		info, err := peerstertest.StartNetwork(t, options...).Info(context.Background())
		if check(t, err); info.Network.Engine != engine || info.Network.Seed != seed {
			t.Errorf("got %v, want engine %v and seed %d", info.Network, engine, seed)
		}
	}
	t.Setenv("PEERSTER_TEST_ENGINE", "local")
	t.Setenv("PEERSTER_TEST_SEED", "0")
	expect(peerster.EngineLocal, 0)
	setFlag(t, "peerster.engine", "emulated")
	setFlag(t, "peerster.seed", "2")
	expect(peerster.EngineEmulated, 2)
	expect(peerster.EngineLocal, 3, peerster.WithEngine(peerster.EngineLocal), peerster.WithSeed(3))
}

func TestInvalidVariableFailsTest(t *testing.T) {
	for _, name := range []string{"PEERSTER_DEFAULT_SEED", "PEERSTER_TEST_SEED", "PEERSTER_TEST_ENGINE", "PEERSTER_TEST_DIGEST"} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(name, "-1")
			if message := startFailure(t); !strings.Contains(message, name) || !strings.Contains(message, "must be") {
				t.Errorf("got %q", message)
			}
		})
	}
}

// startFailure returns the message with which StartNetwork fails the test.
func startFailure(t *testing.T, options ...peerster.NetworkOption) string {
	failed := &fatalTest{TB: t}
	defer failed.end()
	func() {
		defer func() { _ = recover() }()
		peerstertest.StartNetwork(failed, options...)
	}()
	return failed.message
}

var isChild = flag.Bool("child", false, "run the part of a test that belongs in a subprocess")

func TestLoggedCommandReplaysFailedRepetition(t *testing.T) {
	if *isChild {
		t.Run("it's (odd) [a|b]//\x00é$", func(t *testing.T) {
			if seed := peerstertest.StartNetwork(t).Seed(); seed == 778 {
				t.Error("unlucky seed")
			}
		})
		return
	}
	skipIfShort(t)
	search := exec.Command(os.Args[0], "-test.run="+t.Name(), "-test.count=3", "-child")
	search.Env = append(os.Environ(), "PEERSTER_DEFAULT_SEED=777", "PEERSTER_TEST_SEED=")
	found, _ := search.CombinedOutput()
	commands := regexp.MustCompile(`reproduce with: (.*)`).FindAllStringSubmatch(string(found), -1)
	if len(commands) != 1 {
		t.Fatalf("want exactly one failure:\n%s", found)
	}
	replay := exec.Command("sh", "-c", commands[0][1])
	replay.Dir = t.TempDir()
	removeTraces(string(found))
	output, _ := replay.CombinedOutput()
	removeTraces(string(output))
	if strings.Count(string(output), "unlucky seed") != 1 || strings.Contains(string(output), "peerster: Test") {
		t.Fatalf("%s did not replay the failure:\n%s", commands[0][1], output)
	}
}

func BenchmarkFailure(b *testing.B) {
	if *isChild {
		peerstertest.StartNetwork(b)
		b.Fatal("on purpose")
	}
}

func FuzzFailure(f *testing.F) {
	f.Fuzz(func(t *testing.T, _ byte) {
		if *isChild {
			peerstertest.StartNetwork(t)
			t.Fatal("on purpose")
		}
	})
}

func TestFailureThatNoCommandSelectsLogsOnlyItsSeed(t *testing.T) {
	if *isChild {
		peerstertest.StartNetwork(t)
		t.Fatal("on purpose")
	}
	t.Parallel()
	expectAdvice := func(name, output string) {
		if strings.Contains(output, "go test -C") || !strings.Contains(output, "; to use it again, set PEERSTER_TEST_SEED=") {
			t.Errorf("%s logged:\n%s", name, output)
		}
	}
	// Like Ginkgo, this wrapper runs the cleanups on a goroutine of its own.
	spec, logged := &failedTest{TB: t}, make(chan string)
	peerstertest.StartNetwork(spec)
	go func() { logged <- spec.end() }()
	expectAdvice("another framework", <-logged)

	// The fuzzer writes to its working directory.
	withSources := t.TempDir()
	check(t, os.WriteFile(filepath.Join(withSources, "a_test.go"), nil, 0o600))
	for name, args := range map[string][]string{
		"a benchmark":         {withSources, "-test.run=^$", "-test.bench=Failure"},
		"the fuzzer":          {withSources, "-test.run=^$", "-test.fuzz=Failure", "-test.parallel=1", "-test.fuzzminimizetime=1x", "-test.fuzzcachedir=" + t.TempDir()},
		"a moved test binary": {t.TempDir(), "-test.run=" + t.Name()},
	} {
		executable, err := os.Executable()
		check(t, err)
		child := exec.Command(executable, append(args[1:], "-child")...)
		child.Dir, child.Env = args[0], append(os.Environ(), "TMPDIR="+t.TempDir())
		output, _ := child.CombinedOutput()
		expectAdvice(name, string(output))
	}
}

func TestReplayThatDiffersPrintsNoticeAndPasses(t *testing.T) {
	if *isChild {
		network := peerstertest.StartNetwork(t, peerster.WithEngine(peerster.EngineEmulated), peerster.WithSeed(1))
		_, err := network.Node("n1").Send(context.Background(), os.Getenv("TEXT"))
		check(t, err)
		check(t, network.Close())
		if os.Getenv("FAIL") != "" {
			t.Fail()
		}
		return
	}
	skipIfShort(t)
	run := func(variables ...string) string {
		child := exec.Command(os.Args[0], "-test.run="+t.Name(), "-child")
		child.Env = append(append(os.Environ(), "TMPDIR="+t.TempDir()), variables...)
		output, _ := child.CombinedOutput()
		return string(output)
	}
	_, digest, _ := strings.Cut(regexp.MustCompile(`--peerster.digest=\w+`).FindString(run("TEXT=a", "FAIL=1")), "=")
	for text, notice := range map[string]string{"a": "this replay passed", "b": "this replay differs"} {
		output := run("TEXT="+text, "PEERSTER_TEST_DIGEST="+digest)
		if !strings.Contains(output, "PASS") || !strings.Contains(output, "peerster: "+t.Name()+": "+notice) {
			t.Errorf("got %q for the text %q and the digest %q", output, text, digest)
		}
	}
}

func TestReportSaysIfRealTimeCanDecideTheReplay(t *testing.T) {
	if *isChild {
		node := peerstertest.StartNetwork(t, peerster.WithEngine(peerster.EngineEmulated)).Node("n1")
		watch, err := node.Watch(t.Context(), peerster.WithTimeout(0))
		check(t, err)
		switch os.Getenv("USE") {
		case "env":
			node.Env()
		case "loop":
			for range watch.All() {
			}
		default:
			_, _ = watch.Next()
		}
		t.FailNow()
	}
	skipIfShort(t)
	for use, wantsCaveat := range map[string]bool{"env": true, "loop": true, "next": false} {
		child := exec.Command(os.Args[0], "-test.run="+t.Name(), "-child")
		child.Env = append(os.Environ(), "TMPDIR="+t.TempDir(), "USE="+use)
		output, _ := child.CombinedOutput()
		if !strings.Contains(string(output), "reproduce with") || strings.Contains(string(output), "this replay may pass") != wantsCaveat {
			t.Errorf("got %q for %s", output, use)
		}
	}
}

func TestPanicLogsSeedTracesAndNodeOutput(t *testing.T) {
	if *isChild {
		peerstertest.StartNode(t, "alice")
		peerstertest.StartNetwork(t)
		defer peerstertest.StartNetwork(t).Close()
		panic("on purpose")
	}
	child := exec.Command(os.Args[0], "-test.run="+t.Name(), "-child", "--peerster.seed=41")
	output, _ := child.CombinedOutput()
	removeTraces(string(output))
	for part, want := range map[string]int{"seed 41; reproduce with: ": 1, "-seed-41.txt": 2, "last output of alice": 1} {
		if got := strings.Count(string(output), part); got != want {
			t.Errorf("got %q %d times, want %d:\n%s", part, got, want, output)
		}
	}
}

func TestVerboseTestLogsSeedEvenIfNoCleanupRuns(t *testing.T) {
	if *isChild {
		peerstertest.StartNetwork(t)
		go panic("on purpose") // Go's timeout also panics on another goroutine.
		select {}
	}
	skipIfShort(t)
	output, _ := exec.Command(os.Args[0], "-test.run="+t.Name(), "-test.v", "-child", "--peerster.seed=41").CombinedOutput()
	if !strings.Contains(string(output), "peerster: seed 41\n") {
		t.Errorf("output does not contain the seed:\n%s", output)
	}
}

func TestFailedCreationLogsSeed(t *testing.T) {
	setFlag(t, "peerster.seed", "41")
	failed := &fatalTest{TB: t}
	func() {
		defer func() { _ = recover() }()
		peerstertest.StartNetwork(failed, peerster.WithTopology("misspelled", 3))
	}()
	if logged := failed.end(); !strings.Contains(logged, "--peerster.seed=41") {
		t.Errorf("got %q", logged)
	}
}

func TestCustomStrategyIsLoadedFromAbsolutePath(t *testing.T) {
	skipIfShort(t)
	path, err := filepath.Abs("missing.ts")
	check(t, err)
	message := startFailure(t, peerster.WithStrategy("missing.ts"), peerster.WithDirectory(t.TempDir()))
	if !strings.Contains(message, path) || strings.Contains(message, "--allow-strategies") {
		t.Errorf("got %q", message)
	}
}
