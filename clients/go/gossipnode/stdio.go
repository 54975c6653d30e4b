package gossipnode

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"math/rand"
	"strconv"
	"time"
)

// event is a line of JSON that a node in virtual time reads (docs/stdio-nodes.md). Times are milliseconds.
type event struct {
	Event, Name, Address, From, Timer, Text, Dest, Add, Remove string
	Now, Seed                                                  int64
	Peers                                                      []string
	Simple                                                     bool
	Data                                                       []byte
	Settings                                                   struct{ AntiEntropy, RouteRumorInterval int64 }
}

// action is a line of JSON that it writes.
type action map[string]any

// stdioRunner writes what a node does. Time stands still until its turn has ended.
type stdioRunner struct {
	output *bufio.Writer
	time   time.Duration
	timers map[string]*Timer
	names  map[*Timer]string
	count  int
}

func (r *stdioRunner) now() time.Duration { return r.time }

func (r *stdioRunner) send(datagram []byte, to string) { r.act(action{"send": datagram, "to": to}) }

func (r *stdioRunner) printLine(line string) { r.act(action{"print": line}) }

func (r *stdioRunner) schedule(timer *Timer, delay time.Duration) {
	r.count++
	name := strconv.Itoa(r.count)
	r.timers[name], r.names[timer] = timer, name
	r.act(action{"timer": name, "after": max(0, delay.Round(time.Millisecond).Milliseconds())})
}

func (r *stdioRunner) cancel(timer *Timer) {
	r.act(action{"timer": r.names[timer], "after": nil})
	r.forget(timer)
}

func (r *stdioRunner) forget(timer *Timer) {
	delete(r.timers, r.names[timer])
	delete(r.names, timer)
}

func (r *stdioRunner) act(what action) {
	line, err := json.Marshal(what)
	if err != nil {
		panic(err) // texts, numbers and bytes can always be written
	}
	r.output.Write(append(line, '\n'))
}

// runInVirtualTime plays a node until its events end.
func runInVirtualTime(start func(*Host) Node, input io.Reader, output io.Writer) error {
	runner := &stdioRunner{output: bufio.NewWriter(output), timers: map[string]*Timer{}, names: map[*Timer]string{}}
	var host *Host
	var node Node
	for events := json.NewDecoder(input); ; {
		next := event{}
		next.Settings.AntiEntropy = 1000
		if err := events.Decode(&next); err == io.EOF {
			return nil
		} else if err != nil {
			return fmt.Errorf("standard input has no line of JSON: %w", err)
		}
		runner.time = milliseconds(next.Now)
		if next.Event == "start" {
			host = hostOf(next, runner)
			node = start(host)
		} else {
			runner.react(next, host, node)
		}
		runner.act(action{"done": true})
		if err := runner.output.Flush(); err != nil {
			return err
		}
	}
}

// hostOf returns what the event `start` says. All chance comes from its seed.
func hostOf(start event, runner runner) *Host {
	host := newHost(start.Name, start.Address, start.Peers, runner)
	host.Random = rand.New(rand.NewSource(start.Seed))
	return host.withPeriods(milliseconds(start.Settings.AntiEntropy), milliseconds(start.Settings.RouteRumorInterval), start.Simple)
}

// react hands any other event to the node. Unknown ones are ignored.
func (r *stdioRunner) react(next event, host *Host, node Node) {
	switch next.Event {
	case "datagram":
		receive(next.Data, next.From, host, node)
	case "timer":
		if timer := r.timers[next.Timer]; timer != nil {
			r.forget(timer)
			timer.fire()
		}
	case "peer":
		if next.Add != "" {
			host.addPeer(next.Add)
		}
		host.removePeer(next.Remove)
	case "send":
		if err := obey(Command{Text: next.Text, Destination: next.Dest}, host, node); err != nil {
			r.act(action{"error": err.Error()})
		}
	}
}

func milliseconds(count int64) time.Duration { return time.Duration(count) * time.Millisecond }
