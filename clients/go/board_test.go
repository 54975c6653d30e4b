// Tests the guarantee behind examples/board: a watch on a cluster node with a data directory can always be resumed.

package peerster_test

import (
	"testing"

	"github.com/peerster/peerster/clients/go"
)

func TestWatchDeliversOnceAcrossNodeAndReaderRestarts(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	n1 := must(peerster.StartNode(ctx, "n1", "--cluster=board", "--data="+t.TempDir()))(t)
	defer n1.Close()
	n2 := must(peerster.StartNode(ctx, "n2", "--cluster=board", "--data="+t.TempDir(), "--join="+n1.GossipAddress()))(t)
	defer n2.Close()
	inbox := must(n2.Watch(ctx, peerster.FromBeginning()))(t)
	defer inbox.Close()
	must(n1.Send(ctx, "a"))(t)
	first := must(inbox.Next())(t)
	check(t, n2.Kill(ctx))
	must(n1.Send(ctx, "b"))(t)
	check(t, n1.Restart(ctx)) // Only the data directory of n1 has "b" now.
	check(t, n2.Restart(ctx))
	must(n1.Send(ctx, "c"))(t)
	rest := must(n2.Watch(ctx, peerster.WithResumeToken(first.ResumeToken)))(t)
	defer rest.Close()
	for name, watch := range map[string]*peerster.Watch{"original": inbox, "resumed": rest} {
		if got := first.GetText() + must(watch.Next())(t).GetText() + must(watch.Next())(t).GetText(); got != "abc" {
			t.Errorf("the %s watch delivered %q, want \"abc\"", name, got)
		}
	}
}
