package main

import (
	"strings"
	"testing"
)

func TestBuiltInNodePassesOnRealSockets(t *testing.T) {
	skipIfShort(t)
	for _, engine := range []string{"local", "processes"} {
		t.Run(engine, func(t *testing.T) {
			t.Parallel()
			if status, output := runGrader(t, "", "-engine", engine); output != "PASS\n" {
				t.Fatalf("status %d: %s", status, output)
			}
		})
	}
}

const directory = "../../test/fixtures/go-node"

func TestCorrectSubmissionPassesUnlessMachineIsOverloaded(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	if status, output := runGrader(t, "", "-submission", directory); output != "PASS\n" && status != 3 {
		t.Fatalf("status %d: %s", status, output)
	}
}

func TestSubmissionWithZeroBasedIDsFailsRequirementG1(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	status, output := runGrader(t, "ids-start-at-0", "-submission", directory, "-within", "2s")
	// On an overloaded machine, the submission's client may fail to reach the node, which then sends nothing.
	isReported := strings.Contains(output, "\nG1: ") || strings.Contains(output, "client")
	if status != 3 && (status != 1 || !isReported) {
		t.Fatalf("status %d: %s", status, output)
	}
}

// skipIfShort skips a test under -short. CI accepts a skip only if its message ends with "in short mode".
func skipIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("skipping real sockets in short mode")
	}
}
