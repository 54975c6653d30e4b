// Tests the time limit of one attempt to resume a watch.

package peerster

import (
	"context"
	"strings"
	"testing"
	"time"
)

func TestResubscriptionGetsOneSecondDespiteShorterTimeout(t *testing.T) {
	t.Parallel()
	s := subscription{ctx: context.Background(), cancelStream: func() {}, timeout: time.Millisecond}
	err := s.replaceStream(func() error {
		<-s.streamCtx.Done()
		return s.streamCtx.Err()
	})
	if err == nil || !strings.Contains(err.Error(), "no response received within 1s") {
		t.Fatalf("got %v, want a timeout after 1s", err)
	}
}
