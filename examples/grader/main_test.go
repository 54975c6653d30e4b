package main

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestOurNodePasses(t *testing.T) {
	t.Parallel()
	if status, said := graded(t, ""); said != "PASS\n" {
		t.Fatalf("status %d: %s", status, said)
	}
}

func TestASubmissionThatDoesNotBuildFailsWithWhatTheBuildSaid(t *testing.T) {
	t.Parallel()
	directory := t.TempDir()
	if err := os.WriteFile(directory+"/main.go", []byte("package main\n\nfunc main() { return \"gossipAddr\" }\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if status, said := graded(t, "", "-submission", directory); status != 1 || !strings.HasPrefix(said, "FAIL\n") || !strings.Contains(said, "go build") {
		t.Fatalf("status %d: %s", status, said)
	}
}

// graded runs the program, with a fault planted into the submission.
func graded(t *testing.T, mutant string, argv ...string) (status int, said string) {
	command := exec.Command(grader, argv...)
	command.Env = append(os.Environ(), "GO_NODE_MUTANT="+mutant, "GRADE=yes")
	out, err := command.CombinedOutput()
	if exit := (*exec.ExitError)(nil); err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return command.ProcessState.ExitCode(), string(out)
}

// grader is this very program of tests, which is the grader where it is told so.
var grader, _ = os.Executable()

func TestMain(m *testing.M) {
	if os.Getenv("GRADE") != "" {
		main()
	}
	os.Exit(m.Run())
}
