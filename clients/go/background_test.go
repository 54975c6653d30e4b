package peerster_test

import (
	"strings"
	"testing"
	"time"

	"github.com/peerster/peerster/clients/go"
)

const shortStall = 400 * time.Millisecond

// readInLoop returns the first message or error of a loop over the watch.
func readInLoop(watch *peerster.Watch) (string, error) {
	for message, err := range watch.All() {
		return message.GetText(), err
	}
	return "", nil
}

func expectTimeout(t *testing.T, err error, text string) {
	t.Helper()
	if peerster.ReasonOf(err) != "TIMED_OUT" || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want TIMED_OUT with %q", err, text)
	}
}

func TestIdleLoopNeitherFailsNorAdvancesClock(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), createNetwork(t, peerster.WithTopology("line", 2))
	watch := must(network.Node("n2").Watch(ctx, peerster.WithStallTimeout(shortStall)))(t)
	defer watch.Close()
	var text string
	done := make(chan error, 1)
	go func() {
		var err error
		text, err = readInLoop(watch)
		done <- err
	}()
	select {
	case err := <-done:
		t.Fatalf("the idle loop ended: %v", err)
	case <-time.After(2 * shortStall):
	}
	expectEqual(t, must(network.Advance(ctx, 0))(t), time.Duration(0))
	must(network.Node("n1").Send(ctx, "hello"))(t)
	must(network.Advance(ctx, time.Minute))(t)
	check(t, <-done)
	expectEqual(t, text, "hello")
}

func TestLoopFailsIfItsMessageNeedsClock(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), createNetwork(t, peerster.WithTopology("line", 3))
	watch := must(network.Node("n3").Watch(ctx, peerster.WithStallTimeout(shortStall)))(t)
	defer watch.Close()
	must(network.Node("n1").Send(ctx, "hello"))(t)
	_, err := readInLoop(watch)
	expectTimeout(t, err, "call Next")
	expectEqual(t, must(watch.Next())(t).GetText(), "hello")
}

func TestTimeoutIsRealTimeInLoopAndVirtualTimeInNext(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), createNetwork(t, peerster.WithTopology("line", 2))
	watch := must(network.Node("n2").Watch(ctx, peerster.WithTimeout(200*time.Millisecond)))(t)
	defer watch.Close()
	_, err := readInLoop(watch)
	expectTimeout(t, err, "does not advance virtual time")
	_, err = watch.Next()
	expectTimeout(t, err, "200ms of virtual time")
	expectEqual(t, must(network.Advance(ctx, 0))(t), 200*time.Millisecond)
}

func TestWatchesFirstYieldWhatAKilledNodeHadStreamed(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), createCluster(t)
	node := network.Node("n2")
	readers := []func() (string, error){openReader(t, node, "messages"), openReader(t, node, "members")}
	values := []string{"a", "b"}
	for _, value := range values {
		must(node.Send(ctx, value))(t)
		must(node.UpdateTags(ctx, map[string]string{"value": value}))(t)
	}
	check(t, network.Kill(ctx, "n2"))
	for _, read := range readers {
		for _, value := range values {
			if got, err := read(); got != value {
				t.Fatalf("got %q, %v, want %q", got, err, value)
			}
		}
		_, err := read()
		expectTimeout(t, err, "of virtual time")
	}
}

// openReader opens a watch and returns a function that reads the next text or tag value.
func openReader(t *testing.T, client *peerster.Node, kind string, options ...peerster.WatchOption) func() (string, error) {
	if kind == "members" {
		watch := must(client.WatchMembers(testContext(t), options...))(t)
		must(watch.Next())(t)
		return func() (string, error) {
			update, err := watch.Next()
			return update.GetChange().GetMember().GetTags()["value"], err
		}
	}
	watch := must(client.Watch(testContext(t), options...))(t)
	return func() (string, error) {
		message, err := watch.Next()
		return message.GetText(), err
	}
}
