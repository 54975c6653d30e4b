package suites

import (
	"fmt"
	"os"
	"syscall"
	"testing"

	peerster "github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/peerstertest"
)

func TestCalls(t *testing.T) {
	network := peerstertest.StartNetwork(t, peerstertest.Topology("line", 2), peerster.WithSeed(1))
	sender, receiver := network.Node("n1"), network.Node("n2")
	watch, err := receiver.Watch(t.Context())
	check(t, err)
	start := cpuTime(t)
	for range envInt(t, "SUITE_COUNT") {
		sent, err := sender.Send(t.Context(), "hello")
		check(t, err)
		check(t, receiver.AwaitMessage(t.Context(), sent))
		_, err = watch.Next()
		check(t, err)
	}
	check(t, os.WriteFile("cpu-time", fmt.Append(nil, cpuTime(t)-start), 0o600))
}

func cpuTime(t *testing.T) int64 {
	var usage syscall.Rusage
	check(t, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return usage.Utime.Nano() + usage.Stime.Nano()
}
