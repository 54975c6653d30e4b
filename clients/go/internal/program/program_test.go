//go:build unix

// Tests starting and stopping a child process and capturing its output.

package program_test

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/peerster/peerster/clients/go/internal/program"
)

// start runs a shell script in place of the peerster program.
func start(t *testing.T, script string) (*program.Process, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "peerster")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n[ \"$1\" = --version ] && exec echo 1.2.3\n"+script), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PEERSTER_PROGRAM", path)
	launcher, err := program.NewLauncher(context.Background(), "1.2.3", "")
	if err != nil {
		t.Fatal(err)
	}
	process, _, err := launcher.Start(context.Background())
	return process, err
}

const ready = `echo '{"ready":true}'` + "\n"

func TestLongOutputLinesDoNotBlockProgram(t *testing.T) {
	const long = "head -c 1000000 /dev/zero | tr '\\0' x; echo; "
	process, err := start(t, long+ready+"read -r line; "+long+"echo after")
	if err != nil {
		t.Fatal(err)
	}
	process.Stop()
	if output := process.Output(); !strings.Contains(output, "xxx") || !strings.HasSuffix(output, "\nafter") {
		t.Fatalf("kept %d bytes, at the end %q", len(output), output[max(0, len(output)-20):])
	}
}

func TestKillDoesNotWaitForOrphanedChild(t *testing.T) {
	const spawnOrphan = "export there=$0.there; setsid sh -c 'echo $$; touch $there; exec sleep 60' & until [ -e $there ]; do :; done; "
	process, err := start(t, spawnOrphan+ready+"read -r line")
	if err != nil {
		t.Fatal(err)
	}
	process.Kill()
	orphan, err := strconv.Atoi(process.Output())
	if err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(orphan, syscall.SIGKILL); err != nil {
		t.Fatalf("Kill waited for the orphaned child to exit: %v", err)
	}
}

func TestStartReportsMissingProgram(t *testing.T) {
	t.Setenv("PEERSTER_PROGRAM", "/nowhere/dist/peerster.cjs")
	_, err := program.NewLauncher(context.Background(), "1.2.3", "")
	if err == nil || !strings.HasPrefix(err.Error(), "/nowhere/dist/peerster.cjs does not exist") ||
		!strings.Contains(err.Error(), "Peerster 1.2.3") {
		t.Fatalf("got %v", err)
	}
}

func TestStartErrorIncludesAllOutput(t *testing.T) {
	if _, err := start(t, "echo first; echo 'the last word'; exit 1"); err == nil || !strings.HasSuffix(err.Error(), "first\nthe last word") {
		t.Fatalf("got %v", err)
	}
}

func TestStopIsIdempotent(t *testing.T) {
	process, err := start(t, ready+"read -r line")
	if err != nil {
		t.Fatal(err)
	}
	process.Stop()
	process.Stop()
}

func TestFutureOutputOmitsEarlierLines(t *testing.T) {
	process, err := start(t, "seq 300; "+ready+"read -r line; echo after")
	if err != nil {
		t.Fatal(err)
	}
	output := process.FutureOutput()
	process.Stop()
	if output() != "after" {
		t.Fatalf("got %q", output())
	}
}
