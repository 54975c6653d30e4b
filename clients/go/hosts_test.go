// Tests how the client finds and checks the address of a peer.

package peerster

import (
	"context"
	"net"
	"testing"
)

func TestAreDifferentMachines(t *testing.T) {
	t.Parallel()
	cases := map[[2]string]bool{
		{"203.0.113.1:1", "203.0.113.2:1"}:       true,
		{"203.0.113.1:1", "localhost.:1"}:        true,
		{"203.0.113.1:1", ":1"}:                  true,
		{"[2001:db8::1]:1", "[2001:db8:0::1]:2"}: false,
		{"203.0.113.1:1", "unix:/run/peerster"}:  false,
		{"203.0.113.1:1", "invalid..name:1"}:     false,
	}
	own, _ := net.InterfaceAddrs()
	for _, address := range own {
		cases[[2]string{"localhost:1", net.JoinHostPort(address.(*net.IPNet).IP.String(), "1")}] = false
	}
	for pair, want := range cases {
		if got := areDifferentMachines(t.Context(), pair[0], pair[1]); got != want {
			t.Errorf("%v: got %v, want %v", pair, got, want)
		}
	}
}

func TestStartedNodeIsAskedForItsCurrentAddress(t *testing.T) {
	t.Parallel()
	node, err := StartNode(t.Context(), "alice")
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	info, err := node.Info(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	node.gossipAddress = "127.0.0.1:9"
	if got := node.GossipAddress(); got != info.GossipAddress {
		t.Fatalf("got %q, want %q", got, info.GossipAddress)
	}
}

func TestUnresponsiveNodeKeepsItsLastKnownAddress(t *testing.T) {
	t.Parallel()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	node, err := Connect(silent.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	node.gossipAddress = "127.0.0.1:9"
	ctx, cancel := context.WithTimeout(t.Context(), connectTimeout/2)
	defer cancel()
	if got, err := node.resolveGossipAddress(ctx); got != "127.0.0.1:9" || ctx.Err() != nil {
		t.Fatalf("got %q and %v; the caller's context reports %v", got, err, ctx.Err())
	}
}
