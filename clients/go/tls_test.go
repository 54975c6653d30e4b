package peerster_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/peerstertest"
)

// servers are those of all tests here: nodes take a moment to start.
type servers struct {
	// alice speaks TLS and takes tokens, other speaks TLS with another authority, plain takes tokens only.
	alice, other, plain *peerster.Node
	// The directory is that of alice.
	directory, tokens string
}

// Not parallel: some of these change the environment. `make verify CHECK=extended` has those, too, whose statements other tests show: without TLS, or of the node.
func TestTLS(t *testing.T) {
	s := servers{directory: t.TempDir(), tokens: filepath.Join(t.TempDir(), "tokens")}
	s.alice = peerstertest.StartNode(t, "alice", "-tls="+s.directory, "-token-file="+s.tokens)
	s.other = peerstertest.StartNode(t, "other", "-tls="+t.TempDir())
	s.plain = peerstertest.StartNode(t, "plain", "-token-file="+s.tokens)
	tests := map[string]func(*testing.T, servers){
		"the three copied files reach a node, also at an address that its certificate lacks": reachByFiles,
		"the environment names the directory or a file of tokens unless options do":          reachByEnvironment,
		"servers that the directory does not vouch for are not trusted":                      distrustServers,
		"clients that a server does not know are told why":                                   refuseStrangers,
		"a directory that lacks a file or has another one is refused before any call":        refuseDirectories,
	}
	if os.Getenv("PEERSTER_THOROUGH") != "" {
		tests["a network and its nodes are reached"] = reachNetwork
		tests["a missing scope is named"] = refuseByScope
		tests["a watch goes on after cuts and ends with a server that it does not trust"] = watchOverCuts
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) { test(t, s) })
	}
}

func connect(t *testing.T, address string, options ...grpc.DialOption) *peerster.Node {
	node := must(peerster.Connect(address, options...))(t)
	t.Cleanup(func() { _ = node.Close() })
	return node
}

// expectRefusal sends with these options, and wants to be told why that may not be.
func expectRefusal(t *testing.T, address, reason, said string, options ...grpc.DialOption) *peerster.Error {
	t.Helper()
	_, err := connect(t, address, options...).Send(soon(t), "hello")
	var refused *peerster.Error
	if !errors.As(err, &refused) || refused.Reason != reason || !strings.Contains(refused.Message, said) {
		t.Fatalf("got %v, not %s with %q", err, reason, said)
	}
	return refused
}

func reachByFiles(t *testing.T, s servers) {
	files := copied(t, s.directory, three...)
	for _, address := range []string{s.alice.Address(), startProxyAt(t, "127.0.0.2", s.alice.Address()).address()} {
		if info := must(connect(t, address, peerster.WithTLS(files)).Info(soon(t)))(t); info.Name != "alice" {
			t.Fatalf("%s leads to %s", address, info.Name)
		}
	}
}

func reachByEnvironment(t *testing.T, s servers) {
	t.Setenv("PEERSTER_TLS", copied(t, s.directory, three...))
	must(connect(t, s.alice.Address()).Info(soon(t)))(t)
	t.Setenv("PEERSTER_TLS", copied(t, s.directory, "ca.pem"))
	t.Setenv("PEERSTER_TOKEN_FILE", s.tokens)
	must(connect(t, s.alice.Address()).Info(soon(t)))(t)
	must(connect(t, s.plain.Address(), peerster.WithTLS("")).Info(soon(t)))(t)
	must(peerstertest.StartNode(t, "bob").Info(soon(t)))(t) // which is reached as it says
}

func reachNetwork(t *testing.T, s servers) {
	directory := t.TempDir()
	started := peerstertest.StartNetwork(t, peerstertest.Topology("line", 2), "--tls="+directory)
	network := must(peerster.ConnectNetwork(started.Node("n1").Address(), started.Name(), peerster.WithTLS(copied(t, directory, three...))))(t)
	defer network.Close()
	must(network.Node("n1").Send(soon(t), "hello"))(t)
	check(t, network.AwaitConverged(soon(t), time.Minute))
}

func distrustServers(t *testing.T, s servers) {
	trusted := peerster.WithTLS(copied(t, s.directory, three...))
	refused := expectRefusal(t, s.other.Address(), "UNTRUSTED_SERVER", "another authority than ca.pem: copy ca.pem", trusted)
	if refused.Code != codes.Unauthenticated || status.Code(refused) != codes.Unauthenticated {
		t.Fatalf("its code is %v, %v", refused.Code, status.Code(refused))
	}
	expectRefusal(t, s.plain.Address(), "UNTRUSTED_SERVER", "speaks no TLS", trusted)
	directory := copied(t, s.directory, append([]string{"ca-key.pem", "server.pem", "server-key.pem"}, three...)...)
	runTLS(t, "renew", directory, "--days", "0")
	check(t, os.Remove(filepath.Join(directory, "ca-key.pem"))) // else the node would make a new one
	expectRefusal(t, peerstertest.StartNode(t, "late", "-tls="+directory).Address(), "UNTRUSTED_SERVER", "has expired", trusted)
}

func refuseStrangers(t *testing.T, s servers) {
	expectRefusal(t, s.plain.Address(), "UNAUTHENTICATED", "token")
	authority := peerster.WithTLS(copied(t, s.directory, "ca.pem"))
	words := strings.Fields(string(must(os.ReadFile(s.tokens))(t)))
	must(connect(t, s.alice.Address(), authority, peerster.WithToken(words[len(words)-1])).Send(soon(t), "hello"))(t)
}

func refuseByScope(t *testing.T, s servers) {
	files := peerster.WithTLS(certificatesFor(t, s.directory, "--scope", "read"))
	must(connect(t, s.alice.Address(), files).Info(soon(t)))(t)
	refused := expectRefusal(t, s.alice.Address(), "MISSING_SCOPE", "", files)
	if refused.Code != codes.PermissionDenied || refused.Metadata["requiredScope"] != "write" || refused.Metadata["scope"] != "read" {
		t.Fatalf("got %#v", refused)
	}
}

func refuseDirectories(t *testing.T, s servers) {
	for _, name := range three {
		files := copied(t, s.directory, three...)
		path := filepath.Join(files, name)
		check(t, os.WriteFile(path, []byte("hello"), 0o600))
		expectInvalid(t, files, "copy ca.pem, client.pem and client-key.pem")
		check(t, os.Remove(path))
		expectInvalid(t, files, fmt.Sprintf("there is no %s: copy ca.pem, client.pem and client-key.pem", path))
	}
}

func expectInvalid(t *testing.T, directory, said string) {
	t.Helper()
	_, err := peerster.Connect("127.0.0.1:1", peerster.WithTLS(directory))
	if peerster.ReasonOf(err) != "INVALID_CREDENTIALS" || !strings.Contains(err.Error(), said) {
		t.Errorf("got %v, not %q", err, said)
	}
}

func watchOverCuts(t *testing.T, s servers) {
	proxy := startProxy(t, s.alice.Address())
	watch := must(connect(t, proxy.address(), peerster.WithTLS(s.directory)).Watch(soon(t)))(t)
	defer watch.Close()
	must(s.alice.Send(soon(t), "1"))(t)
	got, last := 0, error(nil)
	for message, err := range watch.All() {
		if last = err; err != nil {
			break
		}
		if got++; message.Text != fmt.Sprint(got) {
			t.Fatalf("got %q after %d", message.Text, got-1)
		}
		if got == 10 {
			proxy.leadTo(s.other.Address())
		}
		must(s.alice.Send(soon(t), fmt.Sprint(got+1)))(t)
		proxy.cut()
	}
	if got < 10 || peerster.ReasonOf(last) != "UNTRUSTED_SERVER" {
		t.Fatalf("it ended after %d with %v", got, last)
	}
}
