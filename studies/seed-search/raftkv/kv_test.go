package raftkv

import (
	"context"
	"flag"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/peerstertest"
	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

const faultTime, quietTime = 10 * time.Second, 5 * time.Second

var (
	bug            = flag.String("bug", "none", "bug to plant: none, no-dedup, early-reply, hardstate, stale-read or vote")
	onlyPartitions = flag.Bool("only-partitions", false, "inject no faults other than partitions")
	oneDown        = flag.Bool("one-down", false, "instead of random faults, kill n3 for good, and later restart n2")
)

// A world runs three servers, n1 to n3, and two clients.
type world interface {
	Start(start func(Env) Receiver)
	RunFor(time.Duration) error
}

// checkStore checks that the store is linearizable, and that it makes progress after the faults.
func checkStore(t *testing.T, w world) {
	observer := &Observer{facts: map[string]string{}}
	disks := map[string]*Disk{"n1": {}, "n2": {}, "n3": {}}
	w.Start(func(env Env) Receiver {
		if disk := disks[env.Name()]; disk != nil {
			return startServer(&server{Env: env, bug: *bug, disk: disk, observer: observer})
		}
		return startClient(env, observer)
	})
	for _, duration := range []time.Duration{faultTime, quietTime} {
		observer.Completed = 0
		if err := w.RunFor(duration); err != nil {
			t.Fatal(err)
		}
	}
	if err := observer.CheckLinearizable(); err != nil {
		t.Fatal(err)
	}
	if observer.Completed == 0 {
		t.Fatal("no progress after the last fault")
	}
}

func TestKV(t *testing.T) {
	ctx := t.Context()
	network := peerstertest.StartNetwork(t, peerster.WithNodes(5), peerster.WithJoin("n1"))
	check(network.AwaitConverged(ctx))
	loop := must(peerster.NewEventLoop(ctx, network))
	defer loop.Close()
	servers := peerster.WithFaultNodes("n1..n3")
	switch {
	case *oneDown:
		loop.CallLater(time.Second, network.Node("n3").Kill)
		loop.CallLater(6*time.Second, func(ctx context.Context) error { return network.Restart(ctx, "n2") })
	case *onlyPartitions:
		check(network.InjectRandomFaults(ctx, faultTime, servers, peerster.WithFaultKinds(peerster.FaultPartition)))
	default:
		check(network.InjectRandomFaults(ctx, faultTime, servers))
	}
	checkStore(t, loopWorld{loop})
}

// loopWorld runs the application on Peerster's event loop, with best-effort messages as its transport.
type loopWorld struct{ loop *peerster.EventLoop }

func (w loopWorld) RunFor(d time.Duration) error { return w.loop.RunFor(context.Background(), d) }

func (w loopWorld) Start(start func(Env) Receiver) {
	must(peerster.StartApplication(context.Background(), w.loop, func(ctx context.Context, app *peerster.Application) (any, error) {
		env := &loopEnv{app, ctx}
		receive := start(env)
		app.OnMessage(func(ctx context.Context, message *pb.NodeMessage) error {
			env.ctx = ctx
			receive(message.Origin, message.GetText())
			return nil
		})
		return nil, nil
	}))
}

type loopEnv struct {
	*peerster.Application
	ctx context.Context // The context of the running handler.
}

func (e *loopEnv) Rand() *rand.Rand { return e.Random() }

func (e *loopEnv) After(delay time.Duration, run func()) {
	e.CallLater(delay, func(ctx context.Context) error {
		e.ctx = ctx
		run()
		return nil
	})
}

func (e *loopEnv) Send(to, text string) {
	must(e.Node().Send(e.ctx, text, peerster.WithDestination(to), peerster.WithBestEffort()))
}
