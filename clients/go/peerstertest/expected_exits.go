// This file decides which exits a test has expected, if several tests share a node or a network.
//
// Node.ExpectExit has no *testing.T, so no cleanup can end its effect. However, each test and subtest has a goroutine of
// its own, and package peerster reports each use of a connection. When another test takes over the connection, the check
// lists the failures so far. These lists delimit the span of each test, from its first use until the use that follows its
// last one. A use by a subtest also counts for its parents, and any other goroutine acts for the latest test.
//
// A subtest may call ExpectExit after the exit, so its first use must be recorded before it has any expectation. Only a
// printed stack trace identifies a goroutine, and printing is slow. Before each call, the check therefore first reads the
// caller's return addresses, which is much cheaper. It prints no trace if they show that the caller is not a test, or that
// the test that has started the node is still using it.

package peerstertest

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"

	"google.golang.org/grpc"

	"github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/internal/config"
)

// span is a part of a run, given by the number of failures with each description at its two ends.
type span struct {
	before, after map[string]int // after is nil while the span lasts
	parent        *span          // the span of the enclosing test, if any
}

// contains reports whether the nth failure with a description has happened in the span.
func (s *span) contains(description string, nth int) bool {
	return nth > s.before[description] && (s.after == nil || nth <= s.after[description])
}

// setEnd sets the end of a test's span and of the spans of its parents.
func (s *span) setEnd(after map[string]int) {
	for ; s != nil; s = s.parent {
		s.after = after
	}
}

// expectation excuses the exits of a node during a span.
type expectation struct {
	node *peerster.Node
	*span
}

// failureCheck finds the failures of one standalone node or network.
type failureCheck struct {
	list          func() []nodeFailure
	ownerFunction uintptr // the result of findTestFunction for the owner

	mutex        sync.Mutex       // guards the following fields and all spans
	owner        *span            // the test that has started the node or the network; its span never ends
	tests        map[string]*span // by goroutine ID
	latestTest   *span
	expectations []expectation
}

// failureChecks maps the connection of each standalone node and network of a running test to its *failureCheck.
var failureChecks sync.Map

// newFailureCheck must be called before the cleanup that reports the failures is registered.
func newFailureCheck(t TB, node *peerster.Node, list func() []nodeFailure) *failureCheck {
	whole := &span{}
	tests := map[string]*span{config.GoroutineID(): whole}
	function, _ := findTestFunction()
	check := &failureCheck{list: list, ownerFunction: function, owner: whole, tests: tests, latestTest: whole}
	failureChecks.Store(config.ConnectionOf(node), check)
	t.Cleanup(func() { failureChecks.Delete(config.ConnectionOf(node)) })
	return check
}

func findCheck(connection *grpc.ClientConn) (*failureCheck, bool) {
	stored, _ := failureChecks.Load(connection)
	check, ok := stored.(*failureCheck)
	return check, ok
}

func init() {
	config.OnUse = func(connection *grpc.ClientConn) func() {
		c, ok := findCheck(connection)
		if !ok {
			return func() {}
		}
		c.mutex.Lock()
		defer c.mutex.Unlock()
		function, mayBeTest := findTestFunction()
		isOwnerAgain := function != 0 && function == c.ownerFunction && c.latestTest == c.owner
		if mayBeTest && !isOwnerAgain {
			c.recordUse()
		}
		user := c.latestTest
		return func() {
			c.mutex.Lock()
			defer c.mutex.Unlock()
			// Suppose that test A's call crashes a node, and that the parallel test B makes a call just before the crash.
			// B's call has ended A's span, so A's expectation would not cover the crash. Recording A again extends its span.
			if c.latestTest != user {
				c.recordUse()
			}
		}
	}
	config.OnExitExpected = func(node any) {
		if c, ok := findCheck(config.ConnectionOf(node)); ok {
			c.mutex.Lock()
			defer c.mutex.Unlock()
			c.recordUse()
			c.expectations = append(c.expectations, expectation{node.(*peerster.Node), c.latestTest})
		}
	}
}

// findTestFunction returns the address of the calling test's function, and false if the goroutine does not run a test.
// If the stack is too deep to inspect, the address is 0 and mayBeTest is true.
func findTestFunction() (function uintptr, mayBeTest bool) {
	var callers [64]uintptr
	count := runtime.Callers(0, callers[:])
	if count == len(callers) {
		return 0, true
	}
	// A test's stack ends with the test function, testing.tRunner and runtime.goexit, in that order.
	return runtime.FuncForPC(callers[count-3] - 1).Entry(), runtime.FuncForPC(callers[count-2]-1).Name() == "testing.tRunner"
}

// recordUse makes the calling test the latest test. It has no effect on a goroutine that is not a test's own.
func (c *failureCheck) recordUse() {
	test := config.GoroutineID()
	if c.tests[test] == c.latestTest {
		return
	}
	_, creator, isTest := strings.Cut(string(debug.Stack()), "\ncreated by testing.(*T).Run in goroutine ")
	if !isTest {
		return
	}
	parent, now := strings.Fields(creator)[0], c.countFailures()
	for _, id := range []string{test, parent} {
		if c.tests[id] == nil {
			c.tests[id] = &span{before: now}
		}
	}
	c.latestTest.setEnd(now)
	c.latestTest = c.tests[test]
	c.latestTest.parent = c.tests[parent]
	c.latestTest.setEnd(nil)
	c.owner.setEnd(nil)
}

func (c *failureCheck) countFailures() map[string]int {
	counts := map[string]int{}
	for _, failure := range c.list() {
		counts[failure.description]++
	}
	return counts
}

// unexcused returns the failures that no test has expected.
func (c *failureCheck) unexcused() (failures []nodeFailure) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	counts := map[string]int{} // Two exits can have the same description.
	for _, failure := range c.list() {
		counts[failure.description]++
		if !slices.ContainsFunc(c.expectations, func(e expectation) bool {
			return slices.Contains(failure.exemptedBy, e.node) && e.contains(failure.description, counts[failure.description])
		}) {
			failures = append(failures, failure)
		}
	}
	return failures
}

// ExpectExit is like [peerster.Node.ExpectExit], but excuses exactly the exits that happen between this call and the end of
// t. Use it for a shared node if the tests have no *testing.T of their own, as with Ginkgo or rapid.
func ExpectExit(t TB, node *peerster.Node) {
	t.Helper()
	check, ok := findCheck(config.ConnectionOf(node))
	if !ok {
		t.Fatal(fmt.Sprintf("cannot expect an exit of %v: package peerstertest has not started it, or its test has ended", node))
		return
	}
	during := &span{before: check.countFailures()}
	check.mutex.Lock()
	defer check.mutex.Unlock()
	check.expectations = append(check.expectations, expectation{node, during})
	t.Cleanup(func() {
		check.mutex.Lock()
		defer check.mutex.Unlock()
		during.after = check.countFailures()
	})
}
