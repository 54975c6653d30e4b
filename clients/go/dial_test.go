// Tests how the client dials a server: custom dial options and proxy environment variables.

package peerster_test

import (
	"context"
	"net"
	"os"
	"os/exec"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/peerstertest"
	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

func TestOpenNetworkAppliesDialOptions(t *testing.T) {
	t.Parallel()
	var called []string
	note := grpc.WithUnaryInterceptor(func(
		ctx context.Context, method string, request, response any, connection *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption,
	) error {
		called = append(called, method)
		return invoke(ctx, method, request, response, connection, options...)
	})
	created := createNetwork(t, peerster.WithTopology("line", 1))
	network := must(peerster.OpenNetwork(testContext(t), created.Address(), created.Name(), peerster.WithDialOptions(note)))(t)
	called = nil
	defer network.Close()
	must(network.Node("n1").Info(testContext(t)))(t)
	if len(called) != 1 || called[0] != pb.NodeService_GetNode_FullMethodName {
		t.Fatalf("called %v", called)
	}
}

// The handshake takes longer than the maximum backoff, which gRPC uses as the timeout unless a longer one is set.
func TestClientCompletesSlowHandshake(t *testing.T) {
	t.Parallel()
	directory := t.TempDir()
	slow := startProxy(t, peerstertest.StartNode(t, "alice", "--tls="+directory).Address())
	slow.setDelay(1500 * time.Millisecond)
	must(connect(t, slow.address(), peerster.WithTLS(directory)).Info(testContext(t)))(t)
}

// deadProxy is a proxy URL on which nothing listens.
const deadProxy = "http://127.0.0.1:9"

// Go reads HTTPS_PROXY once per process, so the test reruns itself in a subprocess.
func TestClientIgnoresHTTPSProxy(t *testing.T) {
	t.Parallel()
	if os.Getenv("HTTPS_PROXY") != deadProxy {
		again := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
		again.Env = append(os.Environ(), "HTTPS_PROXY="+deadProxy, "NO_PROXY=", "no_proxy=")
		if output, err := again.CombinedOutput(); err != nil {
			t.Fatalf("%s", output)
		}
		return
	}
	address := nonLoopbackAddress(t) // Proxies never apply to loopback addresses.
	node := peerstertest.StartNode(t, "alice", "--ui-addr="+address, "--insecure")
	must(node.Info(testContext(t)))(t)
}

// nonLoopbackAddress returns an IPv4 address of this machine, or skips the test if there is none.
func nonLoopbackAddress(t *testing.T) string {
	for _, each := range must(net.InterfaceAddrs())(t) {
		if network, ok := each.(*net.IPNet); ok && network.IP.IsGlobalUnicast() && network.IP.To4() != nil {
			return network.IP.String()
		}
	}
	t.Skip("this machine has only loopback addresses")
	return ""
}
