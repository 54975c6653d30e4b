// Runs the scheduling scenarios that all clients share. docs/design/event-loop.md describes their format.

package peerster_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/peerster/peerster/clients/go"
	pb "github.com/peerster/peerster/clients/go/peersterv1"
	npb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

func TestEventLoopScenarios(t *testing.T) {
	t.Parallel()
	t.Run("socket", func(t *testing.T) { runScenarios(t, false) })
	t.Run("stream", func(t *testing.T) { runScenarios(t, true) })
}

func runScenarios(t *testing.T, isRemote bool) {
	var scenarios []struct {
		Name, Error string
		Network     struct {
			Nodes            int
			Cluster, Storage bool
			RadioRange       float64
		}
		Steps []any
		Trace []string
	}
	check(t, json.Unmarshal(must(os.ReadFile("../../test/fixtures/event-loop-scenarios.json"))(t), &scenarios))
	for _, scenario := range scenarios {
		t.Run(scenario.Name, func(t *testing.T) {
			options := []peerster.NetworkOption{peerster.WithNodes(scenario.Network.Nodes), peerster.WithSeed(1), peerster.WithDelay(0)}
			if scenario.Network.Cluster {
				options = append(options, peerster.WithJoin("n1"))
			}
			if scenario.Network.Storage {
				options = append(options, peerster.WithStorage())
			}
			if scenario.Network.RadioRange > 0 {
				options = append(options, peerster.WithRadioRange(scenario.Network.RadioRange))
			}
			ctx, network := testContext(t), createNetwork(t, options...)
			if scenario.Network.Cluster {
				check(t, network.AwaitConverged(ctx))
			}
			if isRemote {
				network.RPC = remoteServer{network.RPC}
			}
			loop := newLoop(t, network)
			in := &interpreter{network: network, loop: loop, start: loop.Time(), timers: map[string]*peerster.Timer{}}
			if err := in.run(ctx, scenario.Steps, nil, ""); scenario.Error == "" {
				check(t, err)
			} else if !regexp.MustCompile(scenario.Error).MatchString(fmt.Sprint(err)) {
				t.Errorf("got error %v, want %s", err, scenario.Error)
			}
			expectEqual(t, in.trace, scenario.Trace)
		})
	}
}

type interpreter struct {
	network   *peerster.Network
	loop      *peerster.EventLoop
	start     time.Time
	timers    map[string]*peerster.Timer
	instances *peerster.Instances[any]
	trace     []string

	readWatch  func() error
	closeWatch func()
}

// useWatch makes a new watch the target of the commands readWatch and closeWatch.
func useWatch[T any](in *interpreter, next func() (T, error), closeWatch func()) {
	in.closeWatch = closeWatch
	in.readWatch = func() error {
		_, err := next()
		return err
	}
}

// clock is an EventLoop or an Application.
type clock interface {
	Time() time.Time
	CallLater(time.Duration, func(context.Context) error) *peerster.Timer
	CallEvery(time.Duration, func(context.Context) error) *peerster.Timer
}

func (in *interpreter) run(ctx context.Context, steps []any, app *peerster.Application, text string) error {
	for _, step := range steps {
		var body []any
		if list, isList := step.([]any); isList {
			step, body = list[0], list[1:]
		} else if step == "again" {
			step, body = "later 0", steps
		}
		var words [5]string
		copy(words[:], strings.Fields(strings.ReplaceAll(step.(string), "$text", text)))
		if err := in.schedule(ctx, words, body, app); err != nil {
			return err
		}
	}
	return nil
}

func (in *interpreter) owner(app *peerster.Application) (string, clock) {
	if app == nil {
		return "loop", in.loop
	}
	return app.Name(), app
}

func number(word string) float64 {
	value, _ := strconv.ParseFloat(word, 64)
	return value
}

func milliseconds(word string) time.Duration {
	duration, _ := time.ParseDuration(word + "ms")
	return duration
}

func (in *interpreter) schedule(ctx context.Context, words [5]string, body []any, app *peerster.Application) (err error) {
	handler := func(ctx context.Context) error { return in.run(ctx, body, app, "") }
	_, owner := in.owner(app)
	count, _ := strconv.Atoi(words[1])
	switch duration := milliseconds(words[1]); words[0] {
	case "start":
		in.instances, err = peerster.StartApplication(ctx, in.loop, func(ctx context.Context, app *peerster.Application) (any, error) {
			return nil, in.run(ctx, body, app, "")
		}, words[1])
	case "onMessage":
		var topics []peerster.TopicOption
		if words[1] != "" {
			topics = append(topics, peerster.WithTopic(words[1]))
		}
		app.OnMessage(func(ctx context.Context, m *pb.NodeMessage) error { return in.run(ctx, body, app, m.GetText()) }, topics...)
	case "onCaughtUp":
		app.OnCaughtUp(handler)
	case "later":
		in.timers[words[2]] = owner.CallLater(duration, handler)
	case "every":
		in.timers[words[2]] = owner.CallEvery(duration, handler)
	case "cancel":
		in.timers[words[1]].Cancel()
	case "repeat":
		return in.run(ctx, slices.Repeat(body, count), app, "")
	case "inBackground":
		time.AfterFunc(50*time.Millisecond, func() { _ = handler(ctx) })
	case "runFor":
		return in.loop.RunFor(ctx, duration)
	case "runUntil":
		timeout := map[string]time.Duration{"": time.Minute, "unlimited": math.MaxInt64}[words[2]]
		return in.loop.RunUntil(ctx, timeout, func(context.Context) (bool, error) { return len(in.trace) >= count, nil })
	case "runUntilTime":
		return in.loop.RunUntil(ctx, time.Minute, func(context.Context) (bool, error) { return owner.Time().Sub(in.start) >= duration, nil })
	default:
		return in.act(ctx, words, app)
	}
	return err
}

func (in *interpreter) act(ctx context.Context, words [5]string, app *peerster.Application) (err error) {
	name, owner := in.owner(app)
	log := func(text string) { in.trace = append(in.trace, name+" "+text) }
	switch argument := words[1]; words[0] {
	case "log":
		log(argument)
	case "time":
		log(fmt.Sprint(argument, " ", owner.Time().Sub(in.start).Round(time.Millisecond).Milliseconds()))
	case "instances":
		log("instances=" + strings.Join(slices.Sorted(maps.Keys(maps.Collect(in.instances.All()))), ","))
	case "send":
		_, err = app.Node().Send(ctx, argument)
	case "bestEffort":
		_, err = app.Node().Send(ctx, words[2], peerster.WithDestination(argument), peerster.WithBestEffort())
	case "sendFrom":
		_, err = in.network.Node(argument).Send(ctx, words[2], peerster.WithTopic(words[3]))
	case "readFrom":
		for _, readErr := range in.network.Node(argument).Messages(ctx, nil) {
			err = readErr
		}
	case "watch":
		open := in.network.Node(argument).Watch
		if argument == "*" {
			open = in.network.Watch
		}
		watch, err := open(ctx)
		if err != nil {
			return err
		}
		useWatch(in, watch.Next, watch.Close)
	case "watchMembers":
		watch, err := in.network.Node(argument).WatchMembers(ctx)
		if err != nil {
			return err
		}
		useWatch(in, watch.Next, watch.Close)
	case "readWatch":
		if err = in.readWatch(); errors.Is(err, context.Canceled) {
			log("closed")
			return nil
		}
		log("item")
	case "closeWatch":
		in.closeWatch()
	case "replicate":
		if _, err := app.Node().Send(ctx, argument, peerster.WithMinReplicas(2), peerster.WithTimeout(milliseconds(words[2]))); err != nil {
			log(peerster.ReasonOf(err))
		}
	case "kill":
		err = in.network.Kill(ctx, argument)
	case "restart":
		err = in.network.Restart(ctx, argument)
	case "pause":
		err = in.network.Pause(ctx, argument)
	case "resume":
		err = in.network.Resume(ctx, argument)
	case "partition":
		_, err = in.network.Partition(ctx, []string{argument})
	case "heal":
		err = in.network.Heal(ctx)
	case "addNode":
		_, err = in.network.AddNode(ctx, argument, "n1")
	case "move":
		travelTime, moveErr := in.network.Move(ctx, argument, number(words[2]), number(words[3]), peerster.WithSpeed(number(words[4])))
		if moveErr != nil {
			log(peerster.ReasonOf(moveErr))
		} else {
			log(fmt.Sprint("travel=", travelTime.Milliseconds()))
		}
	case "delayBetween":
		_, err = in.network.AddFaults(ctx, peerster.Delay(milliseconds(words[3]), peerster.Between(argument, words[2])))
	case "setSpeed":
		err = in.network.SetSpeed(ctx, number(argument))
	case "advance":
		_, err = in.network.Advance(ctx, milliseconds(argument))
	case "advanceByRpc":
		_, err = in.network.RPC.Advance(ctx, &npb.AdvanceRequest{Network: in.network.Name(), Duration: durationpb.New(milliseconds(argument))})
	case "fail":
		err = errors.New("deliberate failure")
	default:
		err = fmt.Errorf("unknown command %q", words[0])
	}
	return err
}
