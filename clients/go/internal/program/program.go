// Package program starts Peerster's program.
package program

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	// programVariable names Peerster's program, an executable or its dist/peerster.cjs.
	programVariable = "PEERSTER_PROGRAM"
	keptLines       = 200
	// longestPiece is the most of a line that is kept as one.
	longestPiece = 64 << 10
	readyTimeout = 20 * time.Second
	stopTimeout  = 5 * time.Second
	// outputTimeout is how long something that the program started, and that outlives it, may hold its output.
	outputTimeout = 2 * time.Second
)

// Process is a running program. It ends by Stop, and when the process that started it is gone, however that one ended.
type Process struct {
	command   *exec.Cmd
	stdin     io.Closer
	directory string // goes with it; empty: none of its own
	ready     chan map[string]any
	ended     chan struct{}
	mutex     sync.Mutex
	lines     []string
}

// StartApart runs the program as Start does, in a directory of its own that goes with it.
func StartApart(ctx context.Context, argv ...string) (*Process, map[string]any, error) {
	directory, err := os.MkdirTemp("", "peerster-")
	if err != nil {
		return nil, nil, err
	}
	return start(ctx, directory, nil, argv)
}

// Start runs the program until its ready line, which it returns too. Defaults are variables that the user's environment outranks.
func Start(ctx context.Context, defaults []string, argv ...string) (*Process, map[string]any, error) {
	return start(ctx, "", defaults, argv)
}

func start(ctx context.Context, directory string, defaults, argv []string) (*Process, map[string]any, error) {
	program, err := find()
	if err != nil {
		_ = os.RemoveAll(directory)
		return nil, nil, err
	}
	command := exec.Command(program[0], append(program[1:], argv...)...)
	command.Dir = directory
	command.Env = append(append(defaults, os.Environ()...), "PEERSTER_EXIT_ON_STDIN_CLOSE=1") // of two values the last one counts
	p := &Process{command: command, directory: directory, ready: make(chan map[string]any, 1), ended: make(chan struct{})}
	if err := p.run(); err != nil {
		_ = os.RemoveAll(directory)
		return nil, nil, fmt.Errorf("%s does not start: %w", program[0], err)
	}
	select {
	case ready := <-p.ready:
		return p, ready, nil
	case <-p.ended:
	case <-ctx.Done():
	case <-time.After(readyTimeout):
	}
	p.Stop()
	return nil, nil, fmt.Errorf("the program did not get ready; it said:\n%s", p.Said())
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
	// A group of its own, so that Ctrl-C in a terminal reaches the test only, which then ends it in order.
	p.command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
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
		_ = writer.Close()
		<-read // so that Said has the last words of a program that failed
		_ = os.RemoveAll(p.directory)
		close(p.ended)
	}()
	return nil
}

// read reads to the end, whatever comes: a program whose output nobody reads stops. A line that is too long comes in pieces.
func (p *Process) read(output io.Reader) {
	reader := bufio.NewReaderSize(output, longestPiece)
	for {
		line, _, err := reader.ReadLine()
		if err != nil {
			return
		}
		p.note(string(line))
	}
}

func (p *Process) note(line string) {
	var ready map[string]any
	if strings.HasPrefix(line, `{"ready":true`) && json.Unmarshal([]byte(line), &ready) == nil {
		select {
		case p.ready <- ready:
			return
		default: // it says so once; this is a text that looks like it
		}
	}
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.lines = append(p.lines, line)
	p.lines = p.lines[max(0, len(p.lines)-keptLines):]
}

// Said are the last lines that it has written.
func (p *Process) Said() string {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	return strings.Join(p.lines, "\n")
}

// Stop ends it as Ctrl-C does, and by force if that takes too long.
func (p *Process) Stop() {
	p.signal(syscall.SIGTERM)
	select {
	case <-p.ended:
	case <-time.After(stopTimeout):
		p.Kill()
	}
	_ = p.stdin.Close()
}

// Kill ends it at once, as a crash does.
func (p *Process) Kill() {
	p.signal(syscall.SIGKILL)
	<-p.ended
}

// signal reaches the program and what it started. Once it has ended, its number may be another program's.
func (p *Process) signal(signal syscall.Signal) {
	select {
	case <-p.ended:
	default:
		_ = syscall.Kill(-p.command.Process.Pid, signal)
	}
}

// find tells how to start Peerster: as $PEERSTER_PROGRAM says, as it lies in the repository around the working directory, or as on the PATH.
func find() ([]string, error) {
	if named := os.Getenv(programVariable); named != "" {
		path, err := filepath.Abs(named)
		if err == nil && !exists(path) {
			err = notFound(path)
		}
		return runnable(path), err
	}
	directory, err := os.Getwd()
	for ; err == nil && directory != filepath.Dir(directory); directory = filepath.Dir(directory) {
		if path := filepath.Join(directory, "dist", "peerster.cjs"); exists(path) {
			return runnable(path), nil
		}
	}
	if path, err := exec.LookPath("peerster"); err == nil {
		return []string{path}, nil
	}
	return nil, notFound("peerster on the PATH")
}

// notFound is the error for a program that is not there: to errors.Is it is fs.ErrNotExist.
type notFound string

func (what notFound) Error() string { return "there is no " + string(what) + ": " + hint }

func (notFound) Is(target error) bool { return target == fs.ErrNotExist }

const hint = "set " + programVariable + " to the dist/peerster.cjs that `make build` makes in Peerster's repository"

func runnable(path string) []string {
	if strings.HasSuffix(path, ".cjs") {
		return []string{"node", path}
	}
	return []string{path}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
