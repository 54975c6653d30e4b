// Tests the conversion of version vectors.

package peerster

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

func TestWaitForVectorOfStandaloneNodeKeepsEpochs(t *testing.T) {
	old, current := "000000000000000a", "000000000000000b"
	vector := toVector([]*pb.VersionVectorEntry{
		{Origin: "ann", Epoch: &old, LastId: 3},
		{Origin: "bob", Epoch: &old, LastId: 2},
		{Origin: "bob", Epoch: &current, LastId: 1},
		{Origin: "course", LastId: 4},
		{Origin: "silent", Epoch: &old},
	}, true)
	if want := (VersionVector{"ann": 3, "ann@" + old: 0, "bob@" + old: 2, "bob@" + current: 1, "course": 4}); !maps.Equal(vector, want) {
		t.Fatalf("got %v, want %v", vector, want)
	}
	expectWait := func(want string) {
		t.Helper()
		var got []string
		for _, entry := range fromVector(vector) {
			got = append(got, fmt.Sprint(entry.Origin, "/", strings.TrimLeft(entry.GetEpoch(), "0"), "/", entry.LastId))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("got a wait for %v, want %s", got, want)
		}
	}
	expectWait("ann/a/3 bob/a/2 bob/b/1 course//4")
	vector["ann"]++
	expectWait("ann/a/4 bob/a/2 bob/b/1 course//4")
	delete(vector, "ann")
	expectWait("bob/a/2 bob/b/1 course//4")
}
