// Tests on which connections the client sends gRPC's pings for estimating the bandwidth-delay product (BDP).

package peerster_test

import (
	"bytes"
	"context"
	"net"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"

	"github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/peerstertest"
)

// pingHeader starts an HTTP/2 PING frame that is not an acknowledgment (RFC 9113, section 6.7).
var pingHeader = []byte{0, 0, 8, 6, 0, 0, 0, 0, 0}

// pingCounter counts the BDP pings that are written to a connection.
type pingCounter struct {
	net.Conn
	pings *atomic.Int64
}

func (c pingCounter) Write(data []byte) (int, error) {
	keepAlive := append(bytes.Clone(pingHeader), make([]byte, 8)...)
	c.pings.Add(int64(bytes.Count(data, pingHeader) - bytes.Count(data, keepAlive)))
	return c.Conn.Write(data)
}

func TestClientSendsBandwidthPingsOnlyToRemoteServers(t *testing.T) {
	t.Parallel()
	server := peerstertest.StartNode(t, "alice").Address()
	for address, isRemote := range map[string]bool{
		"127.0.0.1:80": false, "127.8.9.10:80": false, "[::1]:80": false, "localhost:80": false, "LocalHost.:80": false,
		"0.0.0.0:80": false, "[::]:80": false, ":80": false, "unix:/run/peerster.sock": false,
		"192.0.2.1:80": true, "[2001:db8::1]:80": true, "localhost.example.com:80": true,
	} {
		t.Run(address, func(t *testing.T) {
			var pings atomic.Int64
			// Every address leads to the same node.
			dialer := grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) {
				connection, err := net.Dial("tcp", server)
				return pingCounter{connection, &pings}, err
			})
			node := connect(t, address, peerster.WithDialOptions(dialer, grpc.WithAuthority(server)))
			for range 10 {
				must(node.Send(testContext(t), "hello"))(t)
			}
			if count := pings.Load(); (count > 0) != isRemote {
				t.Fatalf("the client sent %d pings for 10 calls", count)
			}
		})
	}
}
