// Starts the server processes and reads their resource usage from /proc.

package main

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	startTimeout  = 45 * time.Second
	retryInterval = 50 * time.Millisecond
	// clockTick is the unit of CPU time in /proc (USER_HZ).
	clockTick = 10 * time.Millisecond
)

var (
	servers []*exec.Cmd
	// stopping is set when broken connections are no longer errors.
	stopping atomic.Bool
)

// startServer starts a process that the kernel kills if this program exits first.
func startServer(name string, args ...string) {
	server := exec.Command(name, args...)
	server.Stderr = os.Stderr
	server.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	check(server.Start())
	servers = append(servers, server)
}

// stopServers kills the servers and waits for them, so that they no longer write to the directory.
func stopServers() {
	stopping.Store(true)
	for _, server := range servers {
		check(server.Process.Kill())
	}
	for _, server := range servers {
		_ = server.Wait() // The error only reports the signal.
	}
}

// serverUsage returns the total CPU time and resident memory of all servers.
func serverUsage() (cpu time.Duration, residentBytes int) {
	for _, server := range servers {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", server.Process.Pid))
		check(err)
		// The fields are numbered as in proc_pid_stat(5). Field 2, the name in parentheses, may contain spaces.
		fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
		field := func(number int) int {
			value, err := strconv.Atoi(fields[number-3])
			check(err)
			return value
		}
		cpu += time.Duration(field(14)+field(15)) * clockTick
		residentBytes += field(24) * os.Getpagesize()
	}
	return cpu, residentBytes
}

// freeAddresses returns distinct loopback addresses whose TCP ports are unused.
func freeAddresses(count int) []string {
	addresses := make([]string, count)
	for i := range addresses {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		check(err)
		defer listener.Close()
		addresses[i] = listener.Addr().String()
	}
	return addresses
}

// retry repeats a step of the startup until it succeeds, and exits with its last error after startTimeout.
func retry(step func() error) {
	deadline := time.Now().Add(startTimeout)
	for err := step(); err != nil; err = step() {
		if time.Now().After(deadline) {
			check(fmt.Errorf("the cluster did not start in %v: %w", startTimeout, err))
		}
		time.Sleep(retryInterval)
	}
}
