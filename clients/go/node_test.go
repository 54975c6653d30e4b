package peerster_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/peerstertest"
	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

func testContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func TestStartNodeDefaultsToTreeStrategy(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	_, err := peerster.StartNode(ctx, "alice", "--set=coin=0.3")
	if err == nil || !strings.Contains(err.Error(), "setting coin applies only to the mongering strategy, but nodes use tree by default") {
		t.Fatalf("got %v", err)
	}
	peerstertest.StartNode(t, "alice", "--strategy=mongering", "--set=coin=0.3")
}

func TestSendPublishesBytesUnderTopic(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	node := peerstertest.StartNode(t, "alice", "--cluster=red")
	must(node.Send(ctx, "other"))(t)
	must(node.Send(ctx, "\xff\x00", peerster.AsBinary(), peerster.WithTopic("raw")))(t)
	var payloads []string
	for message, err := range node.Messages(ctx, &pb.MessageFilter{Topic: "raw"}) {
		payloads = append(payloads, string(must(message, err)(t).GetData()))
	}
	if len(payloads) != 1 || payloads[0] != "\xff\x00" {
		t.Fatalf("got %q, want only the binary payload", payloads)
	}
}

func TestSendBatchPublishesBytesUnderTopic(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), createNetwork(t, peerster.WithNodes(2), peerster.WithJoin("n1"))
	n1, n2 := network.Node("n1"), network.Node("n2")
	if _, err := n1.SendBatch(ctx, []string{"\x01", ""}, peerster.AsBinary(), peerster.WithTopic("raw")); peerster.ReasonOf(err) != peerster.ReasonInvalidText {
		t.Fatalf("got %v for an empty payload, want INVALID_TEXT", err)
	}
	must(n1.Send(ctx, "other"))(t)
	sent := must(n1.SendBatch(ctx, []string{"\xff\x00", "\x01"}, peerster.AsBinary(), peerster.WithTopic("raw")))(t)
	last := &pb.SendMessageResponse{Origin: sent.Origin, Epoch: sent.Epoch, Id: sent.LastId}
	if err := n2.AwaitMessage(ctx, last); err != nil {
		t.Fatal(err)
	}
	var payloads []string
	for message, err := range n2.Messages(ctx, &pb.MessageFilter{Topic: "raw"}) {
		payloads = append(payloads, string(must(message, err)(t).GetData()))
	}
	if want := []string{"\xff\x00", "\x01"}; !slices.Equal(payloads, want) {
		t.Fatalf("got %q, want %q", payloads, want)
	}
}

func TestSendBatchPublishesAllMessagesOrNone(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	node := peerstertest.StartNode(t, "alice")
	if _, err := node.SendBatch(ctx, []string{"valid", ""}); err == nil || !strings.Contains(err.Error(), "texts[1]") {
		t.Fatalf("got %v, want an error that names texts[1]", err)
	}
	sent := must(node.SendBatch(ctx, []string{"one", "two", "three"}))(t)
	if sent.GetFirstId() != 1 || sent.GetLastId() != 3 {
		t.Fatalf("got %v, want the IDs 1 to 3", sent)
	}
}

func TestSendAppliesRequestIDReplicasAndTimeout(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), createNetwork(t, peerster.WithDelay(0))
	node := network.Node("n1")
	for range 2 {
		expectEqual(t, must(node.Send(ctx, "once", peerster.WithRequestID("a")))(t).Id, 1)
	}
	must(network.Partition(ctx, []string{"n1"}))(t)
	options := []peerster.SendOption{peerster.WithMinReplicas(2), peerster.WithTimeout(time.Second)}
	expectFailure(t, errorOf(node.Send(ctx, "a", options...)), "TIMED_OUT")
	expectFailure(t, errorOf(node.SendBatch(ctx, []string{"b"}, options...)), "TIMED_OUT")
	expectEqual(t, must(network.Advance(ctx, 0))(t), 2*time.Second)
}

func TestMessagesReadsAllPages(t *testing.T) {
	t.Parallel()
	ctx, node := testContext(t), createNode(t)
	const count = 150 // Exceeds the page limit of about 1 MiB.
	text := func(number int) string { return strings.Repeat(fmt.Sprintf("%04d", number), 2_000) }
	for number := range count {
		must(node.Send(ctx, text(number)))(t)
	}
	got := 0
	for message, err := range node.Messages(ctx, nil) {
		if err != nil || message.GetText() != text(got) {
			t.Fatalf("message %d has the wrong text (error: %v)", got, err)
		}
		got++
	}
	if got != count {
		t.Fatalf("got %d of %d", got, count)
	}
}

// must returns a function that returns value, or fails the test if err is not nil.
func must[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

func TestShutdownFailsIfNoPeerTakesMessage(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	node := peerstertest.StartNode(t, "alice", "--peers=127.0.0.1:9", "--set=drainTimeout=100ms")
	must(node.Send(ctx, "hello"))(t)
	if err := node.Shutdown(ctx); peerster.ReasonOf(err) != peerster.ReasonHandoverFailed {
		t.Fatalf("got %v", err)
	}
}
