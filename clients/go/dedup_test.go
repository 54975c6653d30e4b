// Tests that deduplication after a log reset drops only the rumors that a watch has delivered.

package peerster

import (
	"fmt"
	"strings"
	"testing"

	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

func TestDedupDropsOnlyDeliveredRumors(t *testing.T) {
	t.Parallel()
	epoch := "e"
	for _, test := range []struct {
		fromBeginning bool
		log, want     string
	}{
		{true, "1 2 3 reset 1 2 reset 1 2 3 4", "1 2 3 reset reset 4"},
		{true, "1 2-3 4 reset 1 2 3 4 5 reset 1 2-3 4 5", "1 2-3 4 reset 2 3 5 reset"},
		{true, "1 2 reset 1-4 5", "1 2 reset 3-4 5"},
		{true, "3 4 reset 7 8 reset 1 2 3 4 5 6 7 8", "3 4 reset 7 8 reset 1 2 5 6"},
		{false, "3 4 reset 1 2 3 4 5", "3 4 reset 5"},
	} {
		seen := newDedup(test.fromBeginning)
		var delivered []string
		for word := range strings.FieldsSeq(test.log) {
			var first, last uint32
			count, _ := fmt.Sscanf(word, "%d-%d", &first, &last)
			kind := []pb.MessageKind{MessageReset, MessageRumor, MessageGap}[count]
			entry := &pb.NodeMessage{Kind: kind, Origin: "a", Epoch: &epoch, Id: first}
			if kind == MessageGap {
				entry.Gap = &pb.Gap{FirstId: first, LastId: last}
			}
			if !seen.add(entry) {
				continue
			}
			if kind == MessageGap {
				word = fmt.Sprintf("%d-%d", entry.Gap.FirstId, entry.Gap.LastId)
			}
			delivered = append(delivered, word)
		}
		if got := strings.Join(delivered, " "); got != test.want {
			t.Errorf("log %q: got %q, want %q", test.log, got, test.want)
		}
	}
}
