//go:build unix

// Tests the search for an installed program and the version check.

package program

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// install writes a shell script to root/name and returns its path.
func install(t *testing.T, root, name, script string) string {
	t.Helper()
	path := filepath.Join(root, name)
	must(t, os.MkdirAll(filepath.Dir(path), 0o700))
	must(t, os.WriteFile(path, []byte("#!/bin/sh\n"+script), 0o700))
	return path
}

// isolate creates a directory tree without any program, changes to its directory module/package, and returns its root.
func isolate(t *testing.T) string {
	t.Helper()
	root, err := filepath.EvalSymlinks(t.TempDir())
	must(t, err)
	previousDirectory, err := os.Getwd()
	must(t, err)
	previousClone := clone
	t.Cleanup(func() {
		clone = previousClone
		must(t, os.Chdir(previousDirectory))
	})
	clone = ""
	must(t, os.MkdirAll(filepath.Join(root, "module/package"), 0o700))
	must(t, os.WriteFile(filepath.Join(root, "module/go.mod"), nil, 0o600))
	must(t, os.Chdir(filepath.Join(root, "module/package")))
	t.Setenv(programVariable, "")
	t.Setenv("VIRTUAL_ENV", filepath.Join(root, "active"))
	t.Setenv("PATH", filepath.Join(root, "first")+":"+filepath.Join(root, "second"))
	return root
}

func expectError(t *testing.T, fragments ...string) error {
	t.Helper()
	_, err := find(context.Background(), "1.2.3")
	for _, fragment := range append(fragments, "npm install --prefix . git+URL", `pip install "/path/to/peerster-1.2.3-py3-none-any.whl[node]"`) {
		if err == nil || !strings.Contains(err.Error(), fragment) {
			t.Fatalf("got %v, want an error that contains %q", err, fragment)
		}
	}
	return err
}

func TestFindPrefersMostSpecificInstallation(t *testing.T) {
	root := isolate(t)
	for _, name := range []string{"second", "first", "module/node_modules/.bin", "module/venv/bin", "module/.venv/bin", "module/package/.venv/bin", "active/bin"} {
		path := install(t, root, name+"/peerster", "echo '1.2.3 (commit abc)'")
		if command, err := find(context.Background(), "1.2.3"); !slices.Equal(command, []string{path}) {
			t.Fatalf("got %v, %v, want %s", command, err, path)
		}
	}
}

func TestFindUsesCloneOrExplainsHowToBuildIt(t *testing.T) {
	root := isolate(t)
	clone = filepath.Join(root, "my clone")
	expectBuildCommand := func() {
		t.Helper()
		if _, err := find(context.Background(), "1.2.3"); err == nil || !strings.HasSuffix(err.Error(), `make -C "`+clone+`" build`) {
			t.Fatalf("got %v, want the command that builds the clone", err)
		}
	}
	expectBuildCommand()
	install(t, root, "first/node", `exec /bin/sh "$@"`)
	install(t, clone, "dist/peerster.cjs", "echo 1.0.0")
	expectBuildCommand()

	install(t, root, "active/bin/peerster", "echo 1.2.3")
	build := install(t, clone, "dist/peerster.cjs", "echo 1.2.3")
	if command, err := find(context.Background(), "1.2.3"); !slices.Equal(command, []string{"node", build}) {
		t.Fatalf("got %v, %v, want %s", command, err, build)
	}
}

func TestFindIgnoresEnvironmentsOutsideModule(t *testing.T) {
	install(t, isolate(t), ".venv/bin/peerster", "echo 1.2.3")
	if err := expectError(t, "cannot find the peerster program"); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("%v does not match fs.ErrNotExist", err)
	}
}

func TestFindSkipsAndReportsUnusablePrograms(t *testing.T) {
	root := isolate(t)
	other := install(t, root, "first/peerster", "echo '1.2.30 (commit abc)'")
	broken := install(t, root, "active/bin/peerster", "echo 'Node.js is too old' >&2; exit 1")
	_ = expectError(t, other+` has version "1.2.30", but this client requires version "1.2.3"`, broken, "Node.js is too old")
	path := install(t, root, "second/peerster", "echo 1.2.3")
	if command, err := find(context.Background(), "1.2.3"); !slices.Equal(command, []string{path}) {
		t.Fatalf("got %v, %v", command, err)
	}
}

func TestFindDoesNotFallBackFromConfiguredProgram(t *testing.T) {
	root := isolate(t)
	install(t, root, "first/peerster", "echo 1.2.3")
	t.Setenv(programVariable, install(t, root, "old", "echo 1.0.0"))
	_ = expectError(t, `has version "1.0.0"`, "Correct PEERSTER_PROGRAM")
	t.Setenv(programVariable, install(t, root, "peerster.cjs", ""))
	_ = expectError(t, "requires Node.js 26.15 or later")
}

func TestFindSupportsWindowsLayouts(t *testing.T) {
	root := isolate(t)
	launcher := install(t, root, "module/.venv/Scripts/peerster.exe", "")
	want := []string{launcher, install(t, root, "module/node_modules/.bin/peerster.cmd", "")}
	if paths := installedPrograms("windows"); !slices.Equal(paths, want) {
		t.Errorf("got %v, want %v", paths, want)
	}
	script := install(t, root, "npm/node_modules/peerster/dist/peerster.cjs", "")
	for _, shim := range []string{"npm/peerster.CMD", "npm/node_modules/.bin/peerster.cmd"} {
		if command := commandFor(filepath.Join(root, shim)); !slices.Equal(command, []string{"node", script}) {
			t.Errorf("%s runs %v", shim, command)
		}
	}
}
