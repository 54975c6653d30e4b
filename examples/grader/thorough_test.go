//go:build thorough

package main

import (
	"strings"
	"testing"
)

func TestOurNodePassesOnRealSocketsToo(t *testing.T) {
	for _, engine := range []string{"local", "processes"} {
		t.Run(engine, func(t *testing.T) {
			t.Parallel()
			if status, said := graded(t, "", "-engine", engine); said != "PASS\n" {
				t.Fatalf("status %d: %s", status, said)
			}
		})
	}
}

const directory = "../../test/fixtures/go-node"

func TestASubmissionPassesUnlessTheMachineIsNotFitToSaySo(t *testing.T) {
	t.Parallel()
	if status, said := graded(t, "", "-submission", directory); said != "PASS\n" && status != 3 {
		t.Fatalf("status %d: %s", status, said)
	}
}

func TestASubmissionThatTellsIdsFrom0NeverPassesAndIsToldTheSentenceThatItBreaks(t *testing.T) {
	t.Parallel()
	status, said := graded(t, "ids-start-at-0", "-submission", directory, "-within", "2s")
	// On a machine that is too busy its client may not even reach the node, which then sends nothing.
	isTold := strings.Contains(said, "\nG1: ") || strings.Contains(said, "client")
	if status != 3 && (status != 1 || !isTold) {
		t.Fatalf("status %d: %s", status, said)
	}
}
