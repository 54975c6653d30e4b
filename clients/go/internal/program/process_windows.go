// This file contains the process control for Windows.

package program

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
)

func newProcessGroup() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
}

// killProcessGroup terminates the whole process tree, because the peerster.exe that pip installs is a launcher that runs
// Node.js as a descendant.
func killProcessGroup(leader *os.Process) {
	taskkill := filepath.Join(os.Getenv("SystemRoot"), "System32", "taskkill.exe")
	if exec.Command(taskkill, "/F", "/T", "/PID", strconv.Itoa(leader.Pid)).Run() != nil {
		_ = leader.Kill() // Descendants exit when their standard input closes.
	}
}

// wasKilled reports whether killProcessGroup can have caused the exit. Both taskkill and Process.Kill set the status to 1.
func wasKilled(exit *os.ProcessState) bool { return exit.ExitCode() == 1 }
