// This file finds an installed peerster program and checks its version.

package program

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
)

// programVariable is the environment variable with the path of the peerster executable or dist/peerster.cjs.
const programVariable = "PEERSTER_PROGRAM"

// find returns the command that starts the given version of peerster. If $PEERSTER_PROGRAM is set, find considers only
// that program. Otherwise it returns the first installed program that has the version.
func find(ctx context.Context, version string) ([]string, error) {
	instructions := installInstructions(runtime.GOOS, version)
	if configured := os.Getenv(programVariable); configured != "" {
		path, err := filepath.Abs(configured)
		if err != nil {
			return nil, err
		}
		advice := "Correct " + programVariable + ", or unset it and install the program.\n" + instructions
		if !isFile(path) {
			return nil, notFound(path + " does not exist or is not a file. " + advice)
		}
		if err := checkVersion(ctx, path, version); err != nil {
			return nil, fmt.Errorf("%w\n%s", err, advice)
		}
		return commandFor(path), nil
	}
	var rejections []error
	for _, path := range installedPrograms(runtime.GOOS) {
		err := checkVersion(ctx, path, version)
		if err == nil {
			return commandFor(path), nil
		}
		rejections = append(rejections, err)
	}
	if len(rejections) > 0 {
		return nil, fmt.Errorf("%w\n%s", errors.Join(rejections...), instructions)
	}
	return nil, notFound("cannot find the peerster program.\n" + instructions)
}

// clone is the root of the Peerster clone from which this package was compiled. It is empty if the package was compiled
// from the module cache, from a vendor directory or with -trimpath.
var clone = func() string {
	_, source, _, _ := runtime.Caller(0)
	root := filepath.Join(filepath.Dir(source), "../../../..")
	if filepath.IsAbs(source) && isFile(filepath.Join(root, "scripts/build/program.mjs")) {
		return root
	}
	return ""
}()

// installedPrograms returns the absolute paths of the peerster programs in order of preference: the build in the clone
// from which this package was compiled, the active virtual environment, .venv, venv and node_modules in the project
// directories, and the PATH.
func installedPrograms(goos string) []string {
	var paths []string
	add := func(path string) {
		if path, err := filepath.Abs(path); err == nil && isFile(path) && !slices.Contains(paths, path) {
			paths = append(paths, path)
		}
	}
	if clone != "" {
		add(filepath.Join(clone, "dist/peerster.cjs"))
	}
	script, npmScript := "bin/peerster", "node_modules/.bin/peerster"
	if goos == "windows" {
		script, npmScript = "Scripts/peerster.exe", npmScript+".cmd"
	}
	if active := os.Getenv("VIRTUAL_ENV"); active != "" {
		add(filepath.Join(active, script))
	}
	for _, directory := range projectDirectories() {
		add(filepath.Join(directory, ".venv", script))
		add(filepath.Join(directory, "venv", script))
		add(filepath.Join(directory, npmScript))
	}
	for _, directory := range filepath.SplitList(os.Getenv("PATH")) {
		if !filepath.IsAbs(directory) {
			continue // Package exec also refuses programs in relative PATH entries.
		}
		// On Windows, LookPath tries the extensions in %PATHEXT%, which include .exe and .cmd.
		if path, err := exec.LookPath(filepath.Join(directory, "peerster")); err == nil {
			add(path)
		}
	}
	return paths
}

// projectDirectories returns the working directory and its parents, up to the root of the Go module. The parents matter
// because "go test" runs in the package's directory. Directories outside the module are excluded because other users
// may be able to write to them, for example /tmp.
func projectDirectories() []string {
	directory, err := os.Getwd()
	if err != nil {
		return nil
	}
	directories := []string{directory}
	for !isFile(filepath.Join(directory, "go.mod")) {
		parent := filepath.Dir(directory)
		if parent == directory {
			return directories[:1]
		}
		directory, directories = parent, append(directories, parent)
	}
	return directories
}

// verified contains the programs that passed checkVersion, so that each program is checked once per process.
var verified sync.Map

// checkTurn lets one check run at a time, so that concurrent starts share the result of the first check.
var checkTurn = make(chan struct{}, 1)

// checkVersion returns an error unless "peerster --version" succeeds and reports the given version.
func checkVersion(ctx context.Context, path, version string) error {
	key := [2]string{path, version}
	if _, ok := verified.Load(key); ok {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	select {
	case checkTurn <- struct{}{}:
		defer func() { <-checkTurn }()
	case <-ctx.Done(): // The command below then fails with the context's error.
	}
	if _, ok := verified.Load(key); ok {
		return nil
	}
	program := commandFor(path)
	command := exec.CommandContext(ctx, program[0], append(program[1:], "--version")...)
	var stderr bytes.Buffer
	command.Stderr, command.WaitDelay = &stderr, outputTimeout
	output, err := command.Output()
	switch {
	case errors.Is(err, exec.ErrNotFound):
		return fmt.Errorf("%s requires Node.js 26.15 or later, but node is not on the PATH", path)
	case err != nil:
		return fmt.Errorf("%s --version failed: %w", path, errors.Join(err, ctx.Err(), outputError(stderr.String())))
	}
	if found, _, _ := strings.Cut(strings.TrimSpace(string(output)), " "); found != version {
		return fmt.Errorf("%s has version %q, but this client requires version %q", path, found, version)
	}
	verified.Store(key, true)
	return nil
}

// outputError returns a program's output as an error, or nil if the output is blank.
func outputError(output string) error {
	if output = strings.TrimSpace(output); output == "" {
		return nil
	}
	return errors.New(output)
}

// installInstructions returns the commands that install the program. The release check runs the indented lines.
func installInstructions(goos, version string) string {
	if clone != "" && goos == "windows" { // The Makefile requires a POSIX shell.
		return fmt.Sprintf("To build Peerster %s, run this command in %s:\n    npm run build", version, clone)
	}
	if clone != "" {
		return fmt.Sprintf("To build Peerster %s in your clone, run:\n    make -C %q build", version, clone)
	}
	python, pip := "python3", ".venv/bin/pip"
	if goos == "windows" {
		python, pip = "py", `.venv\Scripts\pip`
	}
	return fmt.Sprintf(`To install Peerster %[1]s, run this command in your module's directory. Replace URL with Peerster's Git URL:
    npm install --prefix . git+URL
If you do not have Node.js 26.15 or later, install the release's wheel instead, which can supply Node.js:
    %[2]s -m venv .venv
    %[3]s install "/path/to/peerster-%[1]s-py3-none-any.whl[node]"
If you have a clone of Peerster, run "npm run build" in it and set %[4]s to the path of its dist/peerster.cjs.`,
		version, python, pip, programVariable)
}

// notFound is the error for a missing program. It matches fs.ErrNotExist.
type notFound string

func (message notFound) Error() string { return string(message) }

func (notFound) Is(target error) bool { return target == fs.ErrNotExist }

// commandFor returns the command that runs the program at path. It bypasses the peerster.cmd shim that npm installs on
// Windows, because cmd.exe would interpret characters such as & and % in the arguments.
func commandFor(path string) []string {
	switch strings.ToLower(filepath.Ext(path)) {
	case ".cjs":
		return []string{"node", path}
	case ".cmd":
		// A global shim is next to node_modules, and a local shim is in node_modules/.bin.
		for _, modules := range []string{"node_modules", ".."} {
			if script := filepath.Join(filepath.Dir(path), modules, "peerster/dist/peerster.cjs"); isFile(script) {
				return []string{"node", script}
			}
		}
	}
	return []string{path}
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.IsDir()
}
