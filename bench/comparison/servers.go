// Starts the server processes and reads their resource usage from /proc.

package main

import (
	"bytes"
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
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
	retryTimeout = 45 * time.Second
	// clockTick is the unit of CPU time in /proc (USER_HZ).
	clockTick = 10 * time.Millisecond
)

var (
	servers []*exec.Cmd
	// stopping is set when broken connections are no longer errors.
	stopping atomic.Bool
)

func startServer(name string, args ...string) {
	servers = append(servers, startProcess(name, args))
}

// restartServer starts a killed server again with the same arguments.
func restartServer(server int) {
	killed := servers[server]
	_ = killed.Wait() // The error only reports the signal.
	servers[server] = startProcess(killed.Path, killed.Args[1:])
}

// startProcess starts a process that the kernel kills if this program exits first.
func startProcess(name string, args []string) *exec.Cmd {
	server := exec.Command(name, args...)
	server.Stderr = os.Stderr
	server.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	check(server.Start())
	return server
}

// stopServers kills the servers and waits for them, so that they no longer write to the directory.
func stopServers() {
	stopping.Store(true)
	for _, server := range servers {
		_ = server.Process.Kill() // Kill fails only if the server has already exited.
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

// freeAddresses returns distinct loopback addresses whose TCP and UDP ports are unused.
func freeAddresses(count int) (addresses []string) {
	for len(addresses) < count {
		// The ports lie below the ephemeral range, so that no connection takes the port of a server that is down.
		listener, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", 11_000+rand.IntN(20_000)))
		if errors.Is(err, syscall.EADDRINUSE) {
			continue
		}
		check(err)
		defer listener.Close()
		socket, err := net.ListenPacket("udp", listener.Addr().String())
		if errors.Is(err, syscall.EADDRINUSE) {
			continue
		}
		check(err)
		defer socket.Close()
		addresses = append(addresses, listener.Addr().String())
	}
	return addresses
}

// interfaceAddress returns an IPv4 address of this machine that is not a loopback address.
func interfaceAddress() string {
	addresses, err := net.InterfaceAddrs()
	check(err)
	for _, address := range addresses {
		if network, ok := address.(*net.IPNet); ok && network.IP.To4() != nil && !network.IP.IsLoopback() {
			return network.IP.String()
		}
	}
	log.Fatal("-no-loopback needs a network interface with an IPv4 address")
	return ""
}

// retryInterval returns the pause between attempts. It is shorter with -cold, because it adds to the measured time.
func retryInterval() time.Duration {
	if *cold {
		return 10 * time.Millisecond
	}
	return 50 * time.Millisecond
}

// retry repeats a step until it succeeds, and exits with its last error after retryTimeout.
func retry(activity string, step func() error) {
	deadline := time.Now().Add(retryTimeout)
	for err := step(); err != nil; err = step() {
		if time.Now().After(deadline) {
			check(fmt.Errorf("%s did not finish in %v: %w", activity, retryTimeout, err))
		}
		time.Sleep(retryInterval())
	}
}
