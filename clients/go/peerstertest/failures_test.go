// Tests that a test fails if and only if one of its nodes exits unasked or violates the protocol.

package peerstertest_test

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/peerstertest"
)

// passingTest is a test that fails only if package peerstertest calls Fatal.
type passingTest struct {
	failedTest
	message string
}

func (p *passingTest) Failed() bool      { return p.message != "" }
func (p *passingTest) Fatal(args ...any) { p.message += fmt.Sprint(args...) }

// expectOutcome runs a test's body and its cleanups, and matches the message with which the test fails.
func expectOutcome(t *testing.T, name, pattern string, body func(peerstertest.TB)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		test := &passingTest{failedTest: failedTest{TB: t}}
		body(test)
		if test.end(); !regexp.MustCompile(pattern).MatchString(test.message) {
			t.Errorf("got the failure %q, want %q", test.message, pattern)
		}
	})
}

const noFailure = "^$"

func TestFailureOfProgramFailsTest(t *testing.T) {
	ctx := context.Background()
	program, err := filepath.Abs("../../../test/fixtures/stdio-node/node.mjs")
	check(t, err)
	run := func(test peerstertest.TB, fault string) *peerster.Network {
		external := peerster.ExternalProgram{Node: "node " + program + " --fault " + fault, Interface: peerster.InterfaceStdio}
		network := peerstertest.StartNetwork(test, peerster.WithNodes(2), peerster.WithExternal(external))
		_, _ = network.Node("n2").Send(ctx, "fatal")
		return network
	}
	const crash, crashed = "crash-on-publish", `(?s)^at 0.000 s, n2 crashed: .*the planted bug.*call ExpectExit`
	expectOutcome(t, "restart", crashed, func(test peerstertest.TB) { _ = run(test, crash).Restart(ctx, "*") })
	expectOutcome(t, "close", crashed, func(test peerstertest.TB) { _ = run(test, crash).Close() })
	expectOutcome(t, "delete", crashed, func(test peerstertest.TB) { _ = run(test, crash).Delete(ctx) })
	expectOutcome(t, "other node exempt", crashed, func(test peerstertest.TB) { run(test, crash).Node("n1").ExpectExit() })
	expectOutcome(t, "node exempt", noFailure, func(test peerstertest.TB) {
		network := run(test, crash)
		_ = network.Close()
		network.Node("n2").ExpectExit()
	})
	expectOutcome(t, "violation", `^protocol violation \w+: n2 `, func(test peerstertest.TB) {
		_, _ = run(test, "ids-start-at-0").Advance(ctx, 2*time.Second)
	})
}

func TestExitOfStandaloneNodeFailsTestUnlessRequested(t *testing.T) {
	ctx := context.Background()
	// Unlike Node.Shutdown, the plain RPC does not tell the client that status 1 may follow.
	loseMessage := func(test peerstertest.TB, stop func(*peerster.Node)) *peerster.Node {
		node := peerstertest.StartNode(test, "alice", "--peers=127.0.0.1:9", "--set=drainTimeout=100ms")
		_, _ = node.Send(ctx, "lost")
		stop(node)
		return node
	}
	plainShutdown := func(node *peerster.Node) { _, _ = node.RPC.Shutdown(ctx, nil) }
	expectOutcome(t, "unasked", `^the process of node "alice" has exited with status 1`, func(test peerstertest.TB) {
		loseMessage(test, plainShutdown)
	})
	expectOutcome(t, "exempt", noFailure, func(test peerstertest.TB) { loseMessage(test, plainShutdown).ExpectExit() })
	expectOutcome(t, "asked", noFailure, func(test peerstertest.TB) {
		node := loseMessage(test, func(node *peerster.Node) { _ = node.Shutdown(ctx) })
		_ = node.Restart(ctx)
		_ = node.Kill(ctx)
	})
}
