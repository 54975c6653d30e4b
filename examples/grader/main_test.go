package main

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestBuiltInNodePasses(t *testing.T) {
	t.Parallel()
	if status, output := runGrader(t, ""); output != "PASS\n" {
		t.Fatalf("status %d: %s", status, output)
	}
}

func TestBuildErrorFailsSubmission(t *testing.T) {
	t.Parallel()
	directory := t.TempDir()
	if err := os.WriteFile(directory+"/main.go", []byte("package main\n\nfunc main() { return \"gossipAddr\" }\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if status, output := runGrader(t, "", "-submission", directory); status != 1 || !strings.HasPrefix(output, "FAIL\n") || !strings.Contains(output, "go build") {
		t.Fatalf("status %d: %s", status, output)
	}
}

// runGrader runs the grader in a subprocess. A nonempty mutant enables that deliberate bug in the submission.
func runGrader(t *testing.T, mutant string, args ...string) (status int, output string) {
	command := exec.Command(grader, args...)
	command.Env = append(os.Environ(), "GO_NODE_MUTANT="+mutant, "GRADE=yes")
	out, err := command.CombinedOutput()
	if exit := (*exec.ExitError)(nil); err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return command.ProcessState.ExitCode(), string(out)
}

// grader is the path of this test binary, which acts as the grader if GRADE is set.
var grader, _ = os.Executable()

func TestMain(m *testing.M) {
	if os.Getenv("GRADE") != "" {
		main()
	}
	os.Exit(m.Run())
}
