// Tests that the cache of "go test" depends on the files that only the peerster program needs.

package peerstertest_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/peerster/peerster/clients/go"
)

func TestGoRecordsExternalNodesAndStrategiesAsTestInputs(t *testing.T) {
	if *isChild { // The files are not valid programs, so nothing starts.
		_, _ = peerster.StartNode(t.Context(), "alice", "--strategy", "./standalone.ts")
		startFailure(t, peerster.WithStrategy("./strategy/main.ts?fanOut=2"),
			peerster.WithExternal(peerster.ExternalProgram{Directory: "node"}))
		return
	}
	skipIfShort(t)
	t.Parallel()
	files := fstest.MapFS{
		"standalone.ts":                {},
		"strategy/main.ts":             {Data: []byte(`import { pick } from '../shared/pick.js';`)},
		"strategy/unused.ts":           {},
		"shared/pick.ts":               {Data: []byte(`import "./random"; import '../strategy/main.ts';`)},
		"shared/random/index.js":       {},
		"node/data/settings.txt":       {},
		"node/node_modules/unused.txt": {},
	}
	directory := t.TempDir()
	check(t, os.CopyFS(directory, files))
	executable, err := os.Executable()
	check(t, err)
	child := exec.Command(executable, "-test.run="+t.Name(), "-test.testlogfile=inputs.log", "-child")
	child.Dir = directory
	if output, err := child.CombinedOutput(); err != nil {
		t.Fatalf("%v:\n%s", err, output)
	}
	inputs, err := os.ReadFile(filepath.Join(directory, "inputs.log"))
	check(t, err)
	for path := range files {
		isRecorded := strings.Contains(filepath.ToSlash(string(inputs)), path+"\n")
		if want := !strings.Contains(path, "unused"); isRecorded != want {
			t.Errorf("%s is recorded: got %t, want %t", path, isRecorded, want)
		}
	}
}
