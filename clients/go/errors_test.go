// Tests the errors that the client returns and their relation to gRPC and context errors.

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
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/peerstertest"
)

func TestErrorConvertsToGRPCStatus(t *testing.T) {
	t.Parallel()
	_, err := createNode(t).Send(testContext(t), strings.Repeat("x", 9_000))
	s, ok := status.FromError(err)
	if !ok || s.Code() != codes.InvalidArgument || status.Code(errors.Unwrap(err)) != codes.InvalidArgument {
		t.Fatalf("got %v, %v", s, ok)
	}
	if info, ok := s.Details()[0].(*errdetails.ErrorInfo); !ok || info.Reason != "TEXT_TOO_LONG" {
		t.Fatalf("got details %v", s.Details())
	}
	if code := status.Code(&peerster.Error{Code: codes.NotFound}); code != codes.NotFound {
		t.Fatalf("error without a cause has code %v, want NotFound", code)
	}
}

func TestErrorMatchesContextErrors(t *testing.T) {
	t.Parallel()
	node := createNode(t)
	expired, cancel := context.WithTimeout(context.Background(), time.Nanosecond)
	defer cancel()
	if _, err := node.Info(expired); !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		t.Fatalf("got %v", err)
	}
	canceled, cancel := context.WithCancel(context.Background())
	cancel()
	if _, err := node.Info(canceled); !errors.Is(err, context.Canceled) {
		t.Fatalf("got %v", err)
	}
	if err := node.AwaitRumors(testContext(t), peerster.VersionVector{"absent": 2}, peerster.WithTimeout(time.Millisecond)); errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("server error %v matches context.DeadlineExceeded", err)
	}
}

func TestDeadlineErrorIncludesRetryAdvice(t *testing.T) {
	t.Parallel()
	isSilent := false
	silence := grpc.WithChainUnaryInterceptor(func(
		ctx context.Context, method string, request, response any, connection *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption,
	) error {
		if isSilent {
			<-ctx.Done()
		}
		return invoke(ctx, method, request, response, connection, options...)
	})
	network := createNetwork(t, peerster.WithDialOptions(silence))
	isSilent = true
	defer func() { isSilent = false }() // The cleanup checks the nodes through this client.
	calls := map[string]func(context.Context) error{
		"GetReport received no response within 50ms": func(ctx context.Context) error { _, err := network.Report(ctx); return err },
		"CrashNodes received no response within 50ms; the call may still take effect: check whether it did before retrying, because a retry then fails": func(ctx context.Context) error {
			return network.Kill(ctx, "n1")
		},
		"AddFaults received no response within 50ms; the call may still take effect: check whether it did before retrying, because a retry repeats the operation": func(ctx context.Context) error {
			_, err := network.Partition(ctx, []string{"n1"})
			return err
		},
		"SendMessage received no response within 50ms; the call may still take effect: a retry publishes a duplicate unless both calls have the same request ID": func(ctx context.Context) error {
			_, err := network.Node("n1").Send(ctx, "hello")
			return err
		},
	}
	timeLimit := regexp.MustCompile(`within \d+ms`) // Part of the 50 ms can elapse before the call starts.
	for want, call := range calls {
		ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
		err := call(ctx)
		if !errors.Is(err, context.DeadlineExceeded) || timeLimit.ReplaceAllString(err.Error(), "within 50ms") != "DeadlineExceeded: "+want {
			t.Errorf("got %v", err)
		}
		cancel()
	}
}

func TestCallAfterCloseReturnsError(t *testing.T) {
	t.Parallel()
	node := must(peerster.Connect(createNode(t).Address()))(t)
	check(t, node.Close())
	_, info := node.Info(testContext(t))
	_, watch := node.Watch(testContext(t))
	_, share := node.Share(testContext(t), "name", strings.NewReader("text"))
	for call, err := range map[string]error{"Info": info, "Watch": watch, "Share": share} {
		if e := (*peerster.Error)(nil); !errors.As(err, &e) || e.Reason != peerster.ReasonClientClosed || e.IsTransient() {
			t.Errorf("%s returns %#v", call, err)
		}
	}
	check(t, node.Close())
}

func TestStartNodeReportsMissingProgram(t *testing.T) {
	t.Setenv("PEERSTER_PROGRAM", "/nowhere/peerster")
	if _, err := peerster.StartNode(context.Background(), "alice"); peerster.ReasonOf(err) != "NOT_STARTED" || !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("got %v", err)
	}
}

func TestRefusedLoopbackConnectionOmitsUIAddr(t *testing.T) {
	t.Parallel()
	node, err := peerster.Connect("127.0.0.1:1")
	check(t, err)
	defer node.Close()
	if _, err := node.Info(testContext(t)); status.Code(err) != codes.Unavailable || !strings.HasSuffix(err.Error(), "check that the server is running") {
		t.Fatalf("got %v", err)
	}
}

func TestRefusedRemoteConnectionNamesUIAddr(t *testing.T) {
	t.Parallel()
	refuse := grpc.WithContextDialer(func(_ context.Context, address string) (net.Conn, error) {
		return nil, errors.New("dial tcp " + address + ": connect: connection refused")
	})
	node, err := peerster.Connect("203.0.113.1:1", peerster.WithDialOptions(refuse))
	check(t, err)
	defer node.Close()
	if _, err := node.Info(testContext(t)); status.Code(err) != codes.Unavailable || !strings.Contains(err.Error(), "--ui-addr") {
		t.Fatalf("got %v", err)
	}
}

func TestAddPeerRejectsLoopbackAddressOfAnotherHost(t *testing.T) {
	t.Parallel()
	alice := peerstertest.StartNode(t, "alice")
	sameHost := strings.Replace(alice.Address(), "127.0.0.1", "localhost", 1)
	for address, want := range map[string]string{
		"203.0.113.1:10000": "other machines cannot reach: start it with --gossip-addr",
		sameHost:            "this node's own address",
	} {
		node, err := peerster.Connect(address)
		check(t, err)
		defer node.Close()
		_, err = node.AddPeer(testContext(t), alice)
		if peerster.ReasonOf(err) != peerster.ReasonInvalidAddress || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", address, err, want)
		}
	}
}
