package peerster_test

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// three is what whoever reaches a server needs of the directory of its -tls.
var three = []string{"ca.pem", "client.pem", "client-key.pem"}

// copied copies files of a directory, as a person does with cp.
func copied(t *testing.T, directory string, names ...string) string {
	to := t.TempDir()
	for _, name := range names {
		check(t, os.WriteFile(filepath.Join(to, name), must(os.ReadFile(filepath.Join(directory, name)))(t), 0o600))
	}
	return to
}

// certificatesFor are the three files of somebody else.
func certificatesFor(t *testing.T, directory string, options ...string) string {
	to := filepath.Join(t.TempDir(), "ann")
	runTLS(t, append([]string{"client", directory, "--name", "ann", "--output-dir", to}, options...)...)
	return to
}

func runTLS(t *testing.T, argv ...string) {
	program := cmp.Or(os.Getenv("PEERSTER_PROGRAM"), "../../dist/peerster.cjs")
	if output, err := exec.Command("node", append([]string{program, "tls"}, argv...)...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
}
