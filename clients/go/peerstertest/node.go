// Package peerstertest starts gossip nodes and whole networks of them in tests. They end with their test, and a test that fails logs what
// they printed last.
package peerstertest

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/peerster/peerster/clients/go"
)

// StartNode starts `peerster node` on ports that the system chooses, with more flags as they are, such as -antiEntropy=10. Downloads go to a
// temporary directory of the test.
func StartNode(t testing.TB, name string, flags ...string) *peerster.Node {
	t.Helper()
	flags = append([]string{"-downloads=" + t.TempDir()}, flags...)
	node, err := peerster.StartNode(context.Background(), name, flags...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = node.Close()
		if lines := notable(node.Said()); t.Failed() && lines != "" {
			t.Logf("%s printed last:\n%s", name, lines)
		}
	})
	return node
}

// quietLine is what a node prints of every packet, also while nothing happens. Networks leave these lines out by themselves.
var quietLine = regexp.MustCompile(`^(STATUS from|PEERS|MONGERING with|FLIPPED COIN sending|IN SYNC WITH|DSDV)\b`)

// notable are the last of the lines that say what happened.
func notable(said string) string {
	lines := slices.DeleteFunc(strings.Split(said, "\n"), quietLine.MatchString)
	return strings.Join(lines[max(0, len(lines)-toldLines):], "\n")
}
