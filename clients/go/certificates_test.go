package peerster_test

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// clientFiles are the files that a client needs from the server's --tls directory.
var clientFiles = []string{"ca.pem", "client.pem", "client-key.pem"}

// copyFiles copies the named files to a new temporary directory and returns that directory.
func copyFiles(t *testing.T, directory string, names ...string) string {
	to := t.TempDir()
	for _, name := range names {
		check(t, os.WriteFile(filepath.Join(to, name), must(os.ReadFile(filepath.Join(directory, name)))(t), 0o600))
	}
	return to
}

// issueCertificate issues a certificate for another client and returns the directory with that client's files.
func issueCertificate(t *testing.T, directory string, options ...string) string {
	to := filepath.Join(t.TempDir(), "ann")
	runTLS(t, append([]string{"client", directory, "--name", "ann", "--output-dir", to}, options...)...)
	return to
}

func runTLS(t *testing.T, args ...string) {
	program := cmp.Or(os.Getenv("PEERSTER_PROGRAM"), "../../dist/peerster.cjs")
	if output, err := exec.Command("node", append([]string{program, "tls"}, args...)...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
}
