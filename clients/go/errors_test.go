package peerster_test

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/peerster/peerster/clients/go"
)

func TestAnErrorIsAStatusForWhateverKnowsGRPC(t *testing.T) {
	t.Parallel()
	_, err := createNode(t).Send(soon(t), strings.Repeat("x", 9_000))
	s, ok := status.FromError(err)
	if !ok || s.Code() != codes.InvalidArgument || status.Code(errors.Unwrap(err)) != codes.InvalidArgument {
		t.Fatalf("got %v, %v", s, ok)
	}
	if info, ok := s.Details()[0].(*errdetails.ErrorInfo); !ok || info.Reason != "TEXT_TOO_LONG" {
		t.Fatalf("it has %v", s.Details())
	}
	if code := status.Code(&peerster.Error{Code: codes.NotFound}); code != codes.NotFound {
		t.Fatalf("one without a cause is %v", code)
	}
}

func TestAnErrorSaysWhetherItsContextEndedTheCall(t *testing.T) {
	t.Parallel()
	node := createNode(t)
	late, cancel := context.WithTimeout(context.Background(), time.Nanosecond)
	defer cancel()
	if _, err := node.Info(late); !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		t.Fatalf("got %v", err)
	}
	canceled, cancel := context.WithCancel(context.Background())
	cancel()
	if _, err := node.Info(canceled); !errors.Is(err, context.Canceled) {
		t.Fatalf("got %v", err)
	}
	if err := node.AwaitRumors(soon(t), peerster.Vector{"nobody": 2}, time.Millisecond); errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("%v is an answer", err)
	}
}

func TestACallThatRunsOutOfTimeSaysWhetherItMayStillBeCarriedOut(t *testing.T) {
	t.Parallel()
	silent := must(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer silent.Close()
	network := must(peerster.ConnectNetwork(silent.Addr().String(), "net1"))(t)
	defer network.Close()
	calls := map[string]func(context.Context) error{
		"GetReport had no answer within 50ms": func(ctx context.Context) error { _, err := network.Report(ctx); return err },
		"CrashNodes had no answer within 50ms; it may still be carried out: repeating it is safe": func(ctx context.Context) error {
			return network.Crash(ctx, "n1")
		},
		"AddFaults had no answer within 50ms; it may still be carried out: see first whether it was, for a repeat does it again": func(ctx context.Context) error {
			_, err := network.Partition(ctx, "n1")
			return err
		},
		"SendMessage had no answer within 50ms; it may still be carried out: a repeat publishes the text again, unless both have the same request id": func(ctx context.Context) error {
			_, err := network.Node("n1").Send(ctx, "hello")
			return err
		},
	}
	spent := regexp.MustCompile(`within \d+ms`) // of the 50, a busy machine has used some before the call begins
	for said, call := range calls {
		ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
		err := call(ctx)
		if !errors.Is(err, context.DeadlineExceeded) || spent.ReplaceAllString(err.Error(), "within 50ms") != "DeadlineExceeded: "+said {
			t.Errorf("got %v", err)
		}
		cancel()
	}
}

func TestACallAfterCloseIsAnErrorOfThisPackage(t *testing.T) {
	t.Parallel()
	node := must(peerster.Connect(createNode(t).Address()))(t)
	check(t, node.Close())
	_, info := node.Info(soon(t))
	_, watch := node.Watch(soon(t))
	_, share := node.Share(soon(t), "name", strings.NewReader("text"))
	for call, err := range map[string]error{"Info": info, "Watch": watch, "Share": share} {
		if e := (*peerster.Error)(nil); !errors.As(err, &e) {
			t.Errorf("%s returns %#v", call, err)
		}
	}
	check(t, node.Close())
}

func TestAProgramThatIsNotThereIsAnErrorWithItsReasonAndCause(t *testing.T) {
	t.Setenv("PEERSTER_PROGRAM", "/nowhere/peerster")
	if _, err := peerster.StartNode(context.Background(), "alice"); peerster.ReasonOf(err) != "NOT_STARTED" || !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("got %v", err)
	}
}
