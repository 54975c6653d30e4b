// This file runs a node in virtual time over JSON Lines. For each event on standard input, the node writes its actions
// to standard output, followed by {"done":true}. See docs/reference/stdio-protocol.md.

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

// event is one input line. Times are in milliseconds.
type event struct {
	Event, Name, Address, From, Timer, Text, Dest, Add, Remove string
	Now, Seed                                                  int64
	Peers                                                      []string
	Simple                                                     bool
	Data                                                       []byte
	Settings                                                   struct{ AntiEntropy, RouteRumorInterval float64 }
}

// action is one output line.
type action map[string]any

// stdioRunner writes a node's actions. Its clock does not advance during a step.
type stdioRunner struct {
	output *bufio.Writer
	time   time.Duration
	timers map[string]*Timer
	names  map[*Timer]string
	count  int
}

func (r *stdioRunner) now() time.Duration { return r.time }

func (r *stdioRunner) send(datagram []byte, to string) {
	r.writeAction(action{"send": datagram, "to": to})
}

func (r *stdioRunner) printLine(line string) { r.writeAction(action{"print": line}) }

func (r *stdioRunner) schedule(timer *Timer, delay time.Duration) {
	r.count++
	name := strconv.Itoa(r.count)
	r.timers[name], r.names[timer] = timer, name
	r.writeAction(action{"timer": name, "after": max(0, delay.Round(time.Millisecond).Milliseconds())})
}

func (r *stdioRunner) cancel(timer *Timer) {
	r.writeAction(action{"timer": r.names[timer], "after": nil})
	r.forget(timer)
}

func (r *stdioRunner) forget(timer *Timer) {
	delete(r.timers, r.names[timer])
	delete(r.names, timer)
}

func (r *stdioRunner) writeAction(what action) {
	line, err := json.Marshal(what)
	if err != nil {
		panic(err) // Unreachable: actions contain only JSON-compatible values.
	}
	r.output.Write(append(line, '\n'))
}

// runInVirtualTime runs a node until input ends.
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
			return fmt.Errorf("invalid JSON on standard input: %w", err)
		}
		runner.time = milliseconds(float64(next.Now))
		if next.Event == "start" {
			host = hostFromStartEvent(next, runner)
			node = start(host)
		} else {
			runner.handleEvent(next, host, node)
		}
		runner.writeAction(action{"done": true})
		if err := runner.output.Flush(); err != nil {
			return err
		}
	}
}

// hostFromStartEvent creates a Host with the identity, settings and seed of a "start" event.
func hostFromStartEvent(start event, runner runner) *Host {
	host := newHost(start.Name, start.Address, start.Peers, runner)
	host.Random = rand.New(rand.NewSource(start.Seed))
	return host.withIntervals(milliseconds(start.Settings.AntiEntropy), milliseconds(start.Settings.RouteRumorInterval), start.Simple)
}

// handleEvent dispatches any event other than "start". Unknown events are ignored.
func (r *stdioRunner) handleEvent(next event, host *Host, node Node) {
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
		if err := handleCommand(Command{Text: next.Text, Destination: next.Dest}, host, node); err != nil {
			r.writeAction(action{"error": err.Error()})
		}
	}
}

func milliseconds(count float64) time.Duration {
	return time.Duration(count * float64(time.Millisecond))
}
