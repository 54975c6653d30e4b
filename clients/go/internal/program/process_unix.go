//go:build unix

// This file contains the process control for Linux, macOS and other POSIX systems.

package program

import (
	"os"
	"syscall"
)

func newProcessGroup() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true}
}

func killProcessGroup(leader *os.Process) {
	_ = syscall.Kill(-leader.Pid, syscall.SIGKILL)
}

// wasKilled reports whether killProcessGroup can have caused the exit.
func wasKilled(exit *os.ProcessState) bool {
	status, ok := exit.Sys().(syscall.WaitStatus)
	return ok && status.Signal() == syscall.SIGKILL
}
