// This file is the control of the study. It runs the application without Peerster, so it needs its own faults.

package raftkv

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"slices"
	"sort"
	"strconv"
	"testing"
	"time"
)

var (
	names = []string{"n1", "n2", "n3", "n4", "n5"}
	kinds = []string{"crash", "crash", "crash", "partition", "partition", "loss", "delay", "duplication"}
	// queueRuns counts the repetitions of TestQueue.
	queueRuns uint64
)

func TestQueue(t *testing.T) {
	firstSeed, _ := strconv.ParseUint(os.Getenv("PEERSTER_DEFAULT_SEED"), 10, 64) // The default is 0.
	seed := firstSeed + queueRuns
	queueRuns++
	checkStore(t, &queueWorld{random: rand.New(rand.NewPCG(seed, 2)), faults: randomFaults(seed)})
}

// Fault is a crash, a partition, loss, delay or duplication.
type Fault struct {
	At, For time.Duration
	Kind    string
	Nodes   []string
}

func randomFaults(seed uint64) (faults []Fault) {
	random := rand.New(rand.NewPCG(seed, 1))
	between := func(low, high int) time.Duration { return time.Duration(low+random.IntN(high-low)) * ms }
	busyUntil := map[string]time.Duration{} // Killing a node that is down is an error.
	for at := between(300, 1500); at < faultTime; at += between(50, 1200) {
		fault := Fault{at, min(between(500, 3000), faultTime-at), kinds[random.IntN(len(kinds))], []string{names[random.IntN(3)]}}
		key := fault.Kind
		if fault.Kind == "crash" {
			fault.For, key = between(1, []int{30, 1000}[random.IntN(2)]), fault.Nodes[0]
		} else if fault.Kind == "partition" && random.IntN(3) > 0 {
			fault.Nodes = append(fault.Nodes, names[3+random.IntN(2)])
		}
		if busyUntil[key] < at {
			busyUntil[key] = at + fault.For
			faults = append(faults, fault)
		}
	}
	return faults
}

// queueWorld is a queue of events in the test's own process, without Peerster.
type queueWorld struct {
	now    time.Duration
	random *rand.Rand
	queue  []event
	nodes  map[string]*queueNode
	faults []Fault
}

type event struct {
	at  time.Duration
	run func()
}

type queueNode struct {
	*queueWorld
	name    string
	receive Receiver
}

func (w *queueWorld) Rand() *rand.Rand     { return w.random }
func (w *queueWorld) Logger() *slog.Logger { return slog.New(slog.DiscardHandler) }
func (n *queueNode) Name() string          { return n.name }

func (w *queueWorld) schedule(delay time.Duration, run func()) {
	index := sort.Search(len(w.queue), func(i int) bool { return w.queue[i].at > w.now+delay })
	w.queue = slices.Insert(w.queue, index, event{w.now + delay, run})
}

func (n *queueNode) After(delay time.Duration, run func()) {
	n.schedule(delay, func() {
		if n.nodes[n.name] == n {
			run()
		}
	})
}

func (n *queueNode) Send(to, text string) {
	copies, jitter := 1, 1
	for _, f := range n.faults {
		switch {
		case n.now < f.At || n.now >= f.At+f.For:
		case f.Kind == "partition" && slices.Contains(f.Nodes, n.name) != slices.Contains(f.Nodes, to), f.Kind == "loss" && n.random.Float64() < 0.2:
			return
		case f.Kind == "duplication" && n.random.Float64() < 0.3:
			copies++
		case f.Kind == "delay":
			jitter = 200
		}
	}
	for range copies {
		n.schedule(time.Duration(5+n.random.IntN(jitter))*ms, func() {
			if node := n.nodes[to]; node != nil {
				node.receive(n.name, text)
			}
		})
	}
}

func (w *queueWorld) Start(start func(Env) Receiver) {
	w.nodes = map[string]*queueNode{}
	boot := func(name string) {
		w.nodes[name] = &queueNode{queueWorld: w, name: name}
		w.nodes[name].receive = start(w.nodes[name])
	}
	for _, name := range names {
		boot(name)
	}
	for _, f := range w.faults {
		if f.Kind == "crash" {
			w.schedule(f.At, func() { delete(w.nodes, f.Nodes[0]) })
			w.schedule(f.At+f.For, func() { boot(f.Nodes[0]) })
		}
	}
}

func (w *queueWorld) RunFor(duration time.Duration) (err error) {
	defer func() {
		if failure := recover(); failure != nil {
			err = fmt.Errorf("at %v: %v", w.now, failure)
		}
	}()
	for end := w.now + duration; w.queue[0].at <= end; {
		next := w.queue[0]
		w.queue, w.now = w.queue[1:], next.at
		next.run()
	}
	return nil
}
