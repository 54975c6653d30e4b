// Runs the watch scenarios that all clients share. See "Watches in real time" in clients/README.md.

package peerster_test

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/peerstertest"
)

func TestWatchScenarios(t *testing.T) {
	t.Parallel()
	var scenarios []struct {
		Name, Watch string
		Steps       []string
	}
	check(t, json.Unmarshal(must(os.ReadFile("../../test/fixtures/watch-scenarios.json"))(t), &scenarios))
	for _, scenario := range scenarios {
		t.Run(scenario.Watch+" "+scenario.Name, func(t *testing.T) {
			t.Parallel()
			runWatchScenario(t, scenario.Watch, scenario.Steps)
		})
	}
}

func runWatchScenario(t *testing.T, kind string, steps []string) {
	ctx, node := testContext(t), peerstertest.StartNode(t, "alice", "--cluster=test")
	proxy := startProxy(t, node.Address())
	client := must(peerster.Connect(proxy.address()))(t)
	defer client.Close()
	read, readControl := openReader(t, client, kind, peerster.WithTimeout(time.Second)), openReader(t, client, kind)
	for _, step := range steps {
		switch action, value, _ := strings.Cut(step, " "); action {
		case "publish":
			if kind == "members" {
				must(node.UpdateTags(ctx, map[string]string{"value": value}))(t)
			} else {
				must(node.Send(ctx, value))(t)
			}
			must(readControl())(t)
		case "read":
			if got, err := read(); got != value {
				t.Fatalf("got %q, %v, want %q", got, err, value)
			}
		case "time-out":
			if got, err := read(); peerster.ReasonOf(err) != peerster.ReasonTimedOut {
				t.Fatalf("got %q, %v, want TIMED_OUT", got, err)
			}
		case "stall-requests":
			proxy.dropsRequests.Store(true)
		case "kill":
			must(client.Info(ctx))(t) // The response follows everything that the node has streamed.
			check(t, node.Kill(ctx))
		default:
			t.Fatalf("unknown step %q", step)
		}
	}
}

// openReader opens a watch and returns a function that reads the next text or tag value.
func openReader(t *testing.T, client *peerster.Node, kind string, options ...peerster.WatchOption) func() (string, error) {
	if kind == "members" {
		watch := must(client.WatchMembers(testContext(t), options...))(t)
		must(watch.Next())(t)
		return func() (string, error) {
			update, err := watch.Next()
			return update.GetChange().GetMember().GetTags()["value"], err
		}
	}
	watch := must(client.Watch(testContext(t), options...))(t)
	return func() (string, error) {
		message, err := watch.Next()
		return message.GetText(), err
	}
}
