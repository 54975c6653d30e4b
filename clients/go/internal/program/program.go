// Package program finds, starts and stops the peerster program, and captures its output.
package program

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"
)

const (
	maxLines = 200
	// maxLineBytes is the length at which an output line is split.
	maxLineBytes = 64 << 10
	readyTimeout = 20 * time.Second
	// StopTimeout limits the wait for a program that has been asked to stop.
	StopTimeout = 5 * time.Second
	// outputTimeout limits how long a child process can keep the output pipe open after the program exits.
	outputTimeout = 2 * time.Second
)

// stopStatuses are the exit statuses that only a request causes: a graceful stop, a failed handover, and a second SIGINT
// or SIGTERM.
var stopStatuses = []int{0, 69, 130, 143}

// Process is a running peerster program. The program exits when its standard input closes, so it never outlives the
// parent process.
type Process struct {
	command   *exec.Cmd
	stdin     io.Closer
	ready     chan map[string]any
	exited    chan struct{}
	mutex     sync.Mutex
	lines     []string
	lineCount int // includes the lines that are no longer retained

	isKillRequested  atomic.Bool
	hasExitedUnasked bool // valid once exited is closed
}

// Fingerprint returns the command and the environment variables that would determine the behavior of a program that
// started now.
func Fingerprint(ctx context.Context, version string) ([]string, error) {
	command, err := find(ctx, version)
	variables := slices.DeleteFunc(os.Environ(), func(entry string) bool {
		return !programVariables.MatchString(entry) || strings.HasPrefix(entry, "PEERSTER_TEST_")
	})
	slices.Sort(variables)
	return append(command, variables...), err
}

var programVariables = regexp.MustCompile(`^(PEERSTER_|NODE_|TMPDIR=)`)

// Launcher starts a program. It does not depend on later changes to the working directory or the environment of this
// process.
type Launcher struct {
	command     []string // begins with an absolute path
	directory   string
	environment []string
}

// NewLauncher finds the given version of the program. The program runs in directory, or in the current working directory
// if directory is empty.
func NewLauncher(ctx context.Context, version, directory string) (*Launcher, error) {
	command, err := find(ctx, version)
	if err != nil && ctx.Err() != nil {
		return nil, interrupted(ctx)
	} else if err != nil {
		return nil, err
	}
	if command[0], err = exec.LookPath(command[0]); err != nil {
		return nil, err
	}
	if directory == "" {
		directory, _ = os.Getwd() // The program can also inherit a directory that has no path.
	}
	// Without a terminal, a node prints nothing by default. Failure reports quote its output. The last value wins.
	environment := slices.Concat([]string{"PEERSTER_OUTPUT=text"}, os.Environ(), []string{"PEERSTER_EXIT_ON_STDIN_CLOSE=1"})
	return &Launcher{command: command, directory: directory, environment: environment}, nil
}

// Start starts the program, waits for its JSON ready line, and returns the process and the parsed line. If Start fails,
// no process remains.
func (l *Launcher) Start(ctx context.Context, args ...string) (*Process, map[string]any, error) {
	if err := l.check(ctx, args); err != nil {
		return nil, nil, err
	}
	command := exec.Command(l.command[0], slices.Concat(l.command[1:], args)...)
	command.Dir, command.Env = l.directory, l.environment
	p := &Process{command: command, ready: make(chan map[string]any, 1), exited: make(chan struct{})}
	if err := p.run(); err != nil {
		return nil, nil, fmt.Errorf("cannot start %s: %w", command.Path, err)
	}
	select {
	case ready := <-p.ready:
		return p, ready, nil
	case <-ctx.Done():
		p.Kill()
		return nil, nil, errors.Join(interrupted(ctx), outputError(p.Output()))
	case <-p.exited:
	case <-time.After(readyTimeout):
	}
	p.Stop()
	return nil, nil, fmt.Errorf("peerster did not become ready; its output was:\n%s", p.Output())
}

// Restart is like Start, but first creates the working directory again, because a test may have deleted it.
func (l *Launcher) Restart(ctx context.Context, args ...string) (*Process, map[string]any, error) {
	_ = os.MkdirAll(l.directory, 0o777) // Start reports a directory that it cannot use.
	return l.Start(ctx, args...)
}

// check reports the problems that package exec would attribute to the program, or that would alter an argument.
func (l *Launcher) check(ctx context.Context, args []string) error {
	for _, arg := range args {
		if !utf8.ValidString(arg) || strings.ContainsRune(arg, 0) {
			return fmt.Errorf("invalid argument %q: must be valid UTF-8 without null characters", arg)
		}
	}
	// The final dot makes the call fail for a file, and for a directory that this user cannot enter.
	if _, err := os.Stat(l.directory + "/."); err != nil {
		return fmt.Errorf("cannot use the working directory %s: %w", l.directory, errors.Unwrap(err))
	}
	if ctx.Err() != nil {
		return interrupted(ctx)
	}
	return nil
}

// interrupted returns an error that matches both the error and the cause of a context that is done.
func interrupted(ctx context.Context) error {
	err := fmt.Errorf("the context ended before peerster was ready: %w", ctx.Err())
	if cause := context.Cause(ctx); cause != ctx.Err() {
		return fmt.Errorf("%w: %w", err, cause)
	}
	return err
}

func (p *Process) run() error {
	stdin, err := p.command.StdinPipe()
	if err != nil {
		return err
	}
	output, writer := io.Pipe()
	p.stdin = stdin
	p.command.Stdout, p.command.Stderr = writer, writer
	p.command.WaitDelay = outputTimeout
	// Use a separate process group so that Ctrl-C reaches only the parent, which can then stop the program cleanly.
	p.command.SysProcAttr = newProcessGroup()
	if err := p.command.Start(); err != nil {
		return err
	}
	read := make(chan struct{})
	go func() {
		p.read(output)
		close(read)
	}()
	go func() {
		_ = p.command.Wait()
		p.hasExitedUnasked = !p.isRequested(p.command.ProcessState)
		_ = writer.Close()
		<-read // Ensures that Output includes the final lines of a failed program.
		close(p.exited)
	}()
	return nil
}

// read consumes all output, because the program blocks if its output pipe fills up. Long lines are split.
func (p *Process) read(output io.Reader) {
	reader := bufio.NewReaderSize(output, maxLineBytes)
	for {
		line, _, err := reader.ReadLine()
		if err != nil {
			return
		}
		p.handleLine(string(line))
	}
}

func (p *Process) handleLine(line string) {
	var ready map[string]any
	if strings.HasPrefix(line, `{"ready":true`) && json.Unmarshal([]byte(line), &ready) == nil {
		select {
		case p.ready <- ready:
			return
		default: // The program prints only one ready line, so this line is ordinary output.
		}
	}
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.lineCount++
	p.lines = append(p.lines, line)
	p.lines = p.lines[max(0, len(p.lines)-maxLines):]
}

// Output returns the last 200 lines of standard output and standard error.
func (p *Process) Output() string {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	return strings.Join(p.lines, "\n")
}

// Exited returns a channel that is closed when the program has exited and Output is complete.
func (p *Process) Exited() <-chan struct{} { return p.exited }

// DescribeExit returns the exit status or the signal, and the last line of output that is not blank. The program must
// have exited.
func (p *Process) DescribeExit() string {
	cause := strings.TrimPrefix(p.command.ProcessState.String(), "exit ") // "status 1" or "signal: killed"
	output := strings.TrimSpace(p.Output())
	if output == "" {
		return cause
	}
	return cause + "; last output: " + strings.TrimSpace(output[strings.LastIndex(output, "\n")+1:])
}

// FutureOutput returns a function that is like Output, but omits the lines that the program has printed so far.
func (p *Process) FutureOutput() func() string {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	start := p.lineCount
	return func() string {
		p.mutex.Lock()
		defer p.mutex.Unlock()
		return strings.Join(p.lines[max(0, len(p.lines)-(p.lineCount-start)):], "\n")
	}
}

// isRequested reports whether a request explains the way in which the program has exited.
func (p *Process) isRequested(exit *os.ProcessState) bool {
	return slices.Contains(stopStatuses, exit.ExitCode()) || p.isKillRequested.Load() && wasKilled(exit)
}

// HasStopStatus reports whether a request to stop explains the exit status. The program must have exited.
func (p *Process) HasStopStatus() bool {
	return slices.Contains(stopStatuses, p.command.ProcessState.ExitCode())
}

// HasExitedUnasked reports whether the program has failed in a way that no request to stop explains.
func (p *Process) HasExitedUnasked() bool {
	select {
	case <-p.exited:
		return p.hasExitedUnasked
	default:
		return false
	}
}

// Stop closes standard input, which stops the program. Unlike SIGTERM, this does not make a node hand over its
// messages. Stop kills the program after 5 seconds, and waits for the program to exit.
func (p *Process) Stop() {
	_ = p.stdin.Close()
	select {
	case <-p.exited:
	case <-time.After(StopTimeout):
		p.Kill()
	}
}

// Kill terminates the program and its child processes immediately, and waits for the program to exit. It reports
// whether the program was still running.
func (p *Process) Kill() bool {
	select {
	case <-p.exited: // The process ID may have been reused.
		return false
	default:
		p.isKillRequested.Store(true)
		killProcessGroup(p.command.Process)
		<-p.exited
		return true
	}
}
