// This file defines Host, the interface between a node's protocol logic and its environment.

package gossipnode

import (
	"fmt"
	"math/rand"
	"slices"
	"strings"
	"time"
)

// Host provides a node with its identity, peers, clock, timers, randomness and network access. Use a Host only from the
// node's callbacks; it is not safe for concurrent use.
//
// A run in virtual time is reproducible if the node gets time and randomness only from its Host and does not depend on
// map iteration order.
type Host struct {
	// Name is the node's name, which is the origin of its messages.
	Name string
	// Address is the node's gossip address, as ip:port.
	Address string
	// AntiEntropy is the configured interval between anti-entropy Status packets, or 0 if disabled.
	AntiEntropy time.Duration
	// RouteRumors is the configured interval between route rumors, or 0 if disabled.
	RouteRumors time.Duration
	// IsSimple reports whether the node is in simple mode. A node receives only SimpleMessages in simple mode, and only
	// other messages otherwise.
	IsSimple bool
	// Random is the node's seeded random number generator.
	Random *rand.Rand
	peers  []string
	runner runner
}

// runner provides the I/O and the clock for a Host, either on sockets or in virtual time.
type runner interface {
	now() time.Duration
	send(datagram []byte, to string)
	schedule(timer *Timer, delay time.Duration)
	cancel(timer *Timer)
	printLine(line string)
}

func newHost(name, address string, peers []string, runner runner) *Host {
	host := &Host{Name: name, Address: address, runner: runner}
	for _, peer := range peers {
		host.addPeer(peer)
	}
	return host
}

// withIntervals sets the mode and the intervals. Both intervals stay 0 in simple mode.
func (h *Host) withIntervals(antiEntropy, routeRumors time.Duration, isSimple bool) *Host {
	h.IsSimple = isSimple
	if !isSimple {
		h.AntiEntropy, h.RouteRumors = antiEntropy, routeRumors
	}
	return h
}

// Peers returns a copy of the peer addresses: first the configured peers, then the discovered peers.
func (h *Host) Peers() []string { return slices.Clone(h.peers) }

// Now returns the current time relative to an arbitrary starting point.
func (h *Host) Now() time.Duration { return h.runner.now() }

// Send sends message to the peer address (ip:port). Delivery is not guaranteed. Send does nothing if peer is empty, so
// it accepts any result of [Host.RandomPeer].
func (h *Host) Send(peer string, message Message) {
	if peer != "" {
		h.runner.send(encodePacket(message), peer)
	}
}

// SendToAll sends message to every peer except excluded, which may be empty.
func (h *Host) SendToAll(message Message, excluded string) {
	for _, peer := range h.peers {
		if peer != excluded {
			h.Send(peer, message)
		}
	}
}

// After calls callback once after the delay. Use the returned Timer to cancel the call.
func (h *Host) After(delay time.Duration, callback func()) *Timer {
	timer := &Timer{callback: callback, runner: h.runner}
	h.runner.schedule(timer, delay)
	return timer
}

// Every calls callback immediately and then repeatedly. Each interval has a random jitter of up to 10%, so that nodes
// that start together do not stay synchronized. If interval is 0, callback is never called.
func (h *Host) Every(interval time.Duration, callback func()) {
	if interval > 0 {
		h.After(time.Duration(float64(interval)*(0.9+0.2*h.Random.Float64())), func() { h.Every(interval, callback) })
		callback()
	}
}

// RandomPeer returns the address of a random peer other than excluded, or "" if there is none.
func (h *Host) RandomPeer(excluded string) string {
	others := slices.DeleteFunc(h.Peers(), func(peer string) bool { return peer == excluded })
	if len(others) == 0 {
		return ""
	}
	return others[h.Random.Intn(len(others))]
}

// Println prints a line of node output, formatted like fmt.Println. Use it instead of fmt.Println, whose output goes to
// standard error in virtual time.
func (h *Host) Println(values ...any) {
	h.runner.printLine(strings.TrimSuffix(fmt.Sprintln(values...), "\n"))
}

func (h *Host) addPeer(peer string) {
	if peer != h.Address && !slices.Contains(h.peers, peer) {
		h.peers = append(h.peers, peer)
	}
}

func (h *Host) removePeer(peer string) {
	h.peers = slices.DeleteFunc(h.peers, func(each string) bool { return each == peer })
}

// Timer is a pending call that was scheduled with [Host.After].
type Timer struct {
	callback func()
	runner   runner
}

// Stop cancels the call. It does nothing if the timer has already fired or been stopped.
func (t *Timer) Stop() {
	if t.callback != nil {
		t.callback = nil
		t.runner.cancel(t)
	}
}

func (t *Timer) fire() {
	if callback := t.callback; callback != nil {
		t.callback = nil
		callback()
	}
}
