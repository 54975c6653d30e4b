// Checks that the seeds find the bug in BuggyCounter, and that the logged commands reproduce and shrink the failure.

package counter

import (
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strings"
	"testing"
)

var (
	failurePattern = regexp.MustCompile(`got values .*`)
	commandPattern = regexp.MustCompile(`reproduce with: go test .* -run '(.*)' (.*)`)
)

func TestBugIsFoundAndReplayed(t *testing.T) {
	t.Setenv("PEERSTER_DEFAULT_SEED", "1")
	t.Setenv("PEERSTER_TEST_SEED", "")
	t.Setenv("TMPDIR", t.TempDir()) // The failed runs write their traces there.
	found := runFailingTests(t, "^TestPartitionAndRestart$", "-buggy", "-test.failfast", "-test.count=50")
	failure, command := failurePattern.FindString(found), commandPattern.FindStringSubmatch(found)
	if failure == "" || command == nil {
		t.Fatalf("the output has no lost increment or no command:\n%s", found)
	}
	replayed := runFailingTests(t, command[1], strings.Fields(command[2])...)
	if failurePattern.FindString(replayed) != failure {
		t.Fatalf("%q did not reproduce %q:\n%s", command[0], failure, replayed)
	}
}

func TestFailureIsShrunkAndReplayed(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the test requires a POSIX shell")
	}
	t.Setenv("PEERSTER_TEST_SEED", "9")
	t.Setenv("TMPDIR", t.TempDir())
	find := func(pattern, output string) string {
		t.Helper()
		match := regexp.MustCompile(pattern).FindStringSubmatch(output)
		if match == nil {
			t.Fatalf("the output does not match %s:\n%s", pattern, output)
		}
		return match[1]
	}
	shell := func(command string) string {
		output, _ := exec.Command("sh", "-c", command).CombinedOutput() // The replay exits with an error.
		return string(output)
	}
	shrunk := shell(find(`shrink with: (.*)`, runFailingTests(t, "^TestPartitionAndRestart$", "-buggy")))
	find(`(before +\d+ faults\nafter +1 fault )`, shrunk)
	find(`\nline +(counter_test.go:\d+: \S)`, shrunk)
	failure, replayed := find(`failure +(got values .*)`, shrunk), shell(find(`\nreplay +(.*)`, shrunk))
	if failurePattern.FindString(replayed) != failure || strings.Contains(replayed, "differs from the original run") {
		t.Fatalf("the replay did not reproduce %q:\n%s", failure, replayed)
	}
	find(`(reproduce with: PEERSTER_FAULTS=)`, replayed)
}

// runFailingTests runs the matching tests of this package in a new process, and returns their output.
func runFailingTests(t *testing.T, pattern string, flags ...string) string {
	t.Helper()
	program, err := os.Executable()
	check(t, err)
	output, err := exec.Command(program, append([]string{"-test.run=" + pattern}, flags...)...).CombinedOutput()
	if err == nil {
		t.Fatalf("%s passed with %v, want a failure:\n%s", pattern, flags, output)
	}
	return string(output)
}
