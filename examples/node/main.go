// Command node is an example gossip node with rumor mongering, anti-entropy and private messages. See
// docs/guides/node-libraries.md for how to run it.
package main

import (
	"fmt"
	"slices"
	"time"

	"github.com/peerster/peerster/clients/go/gossipnode"
)

type gossiper struct {
	*gossipnode.Host
	origins  []string                              // in discovery order; map order is not deterministic
	rumors   map[string][]*gossipnode.RumorMessage // by origin; index 0 has ID 1
	inFlight []*pendingRumor
	nextHops map[string]string // for each origin, the peer that delivered its latest rumor
}

// pendingRumor is a rumor that was sent to a peer and has not been acknowledged yet.
type pendingRumor struct {
	peer  string
	rumor *gossipnode.RumorMessage
	timer *gossipnode.Timer
}

func main() {
	gossipnode.Run(func(host *gossipnode.Host) gossipnode.Node {
		g := &gossiper{Host: host, rumors: map[string][]*gossipnode.RumorMessage{}, nextHops: map[string]string{}}
		g.Every(g.AntiEntropy, func() { g.sendStatus(g.RandomPeer("")) })
		g.Every(g.RouteRumors, func() { g.publish("") })
		return g
	})
}

func (g *gossiper) OnSend(text, destination string) error {
	switch {
	case g.IsSimple:
		g.SendToAll(&gossipnode.SimpleMessage{OriginalName: g.Name, RelayPeerAddr: g.Address, Contents: text}, "")
	case destination == "":
		g.publish(text)
	case g.nextHops[destination] == "":
		return fmt.Errorf("no route to %s: no rumor from that node has been received yet", destination)
	default:
		g.forward(&gossipnode.PrivateMessage{Origin: g.Name, Text: text, Destination: destination, HopLimit: 10})
	}
	return nil
}

func (g *gossiper) OnMessage(message gossipnode.Message, sender string) {
	switch message := message.(type) {
	case *gossipnode.SimpleMessage:
		if message.OriginalName != g.Name {
			message.RelayPeerAddr = g.Address
			g.SendToAll(message, sender)
		}
	case *gossipnode.RumorMessage:
		g.onRumor(message, sender)
	case *gossipnode.StatusPacket:
		g.onStatus(message, sender)
	case *gossipnode.PrivateMessage:
		g.forward(message)
	}
}

// forward sends a private message to the next hop toward its destination. A message for this node stops here, because
// the node has no route to itself.
func (g *gossiper) forward(message *gossipnode.PrivateMessage) {
	if message.HopLimit > 0 {
		message.HopLimit--
		g.Send(g.nextHops[message.Destination], message)
	}
}

func (g *gossiper) publish(text string) {
	g.accept(&gossipnode.RumorMessage{Origin: g.Name, ID: g.nextID(g.Name), Text: text}, "")
}

func (g *gossiper) onRumor(rumor *gossipnode.RumorMessage, sender string) {
	if rumor.ID == g.nextID(rumor.Origin) {
		if rumor.Origin != g.Name {
			g.nextHops[rumor.Origin] = sender
		}
		if rumor.Origin != g.Name && rumor.Text != "" {
			g.Println("DSDV", rumor.Origin, sender)
		}
		g.accept(rumor, sender)
	}
	g.sendStatus(sender)
}

// accept stores a new rumor and sends it to a random peer other than the sender.
func (g *gossiper) accept(rumor *gossipnode.RumorMessage, sender string) {
	if rumor.ID == 1 {
		g.origins = append(g.origins, rumor.Origin)
	}
	g.rumors[rumor.Origin] = append(g.rumors[rumor.Origin], rumor)
	g.sendRumor("MONGERING with", g.RandomPeer(sender), rumor)
}

func (g *gossiper) sendRumor(reason, peer string, rumor *gossipnode.RumorMessage) {
	isInFlight := slices.ContainsFunc(g.inFlight, func(f *pendingRumor) bool { return f.peer == peer && f.rumor == rumor })
	if peer == "" || isInFlight {
		return
	}
	g.Println(reason, peer)
	g.Send(peer, rumor)
	f := &pendingRumor{peer: peer, rumor: rumor}
	f.timer = g.After(time.Second, func() { g.flipCoin(f) })
	g.inFlight = append(g.inFlight, f)
}

// flipCoin is called once for each pending rumor, on acknowledgment or timeout. On heads, it sends the rumor to another
// peer.
func (g *gossiper) flipCoin(f *pendingRumor) {
	f.timer.Stop()
	g.inFlight = slices.DeleteFunc(g.inFlight, func(each *pendingRumor) bool { return each == f })
	if g.Random.Intn(2) == 0 {
		g.sendRumor("FLIPPED COIN sending rumor to", g.RandomPeer(f.peer), f.rumor)
	}
}

// onStatus compares version vectors. If the peer is missing a rumor, this node sends the first such rumor. Otherwise,
// if this node is missing a rumor, it responds with its own Status. A Status also acknowledges pending rumors.
func (g *gossiper) onStatus(status *gossipnode.StatusPacket, sender string) {
	theirs := map[string]uint32{}
	for _, entry := range status.Want {
		theirs[entry.Identifier] = entry.NextID
	}
	if missing := g.firstMissing(theirs); missing != nil {
		g.sendRumor("MONGERING with", sender, missing)
	} else if slices.ContainsFunc(status.Want, func(entry gossipnode.PeerStatus) bool { return entry.NextID > g.nextID(entry.Identifier) }) {
		g.sendStatus(sender)
	} else {
		g.Println("IN SYNC WITH", sender)
	}
	for _, f := range slices.Clone(g.inFlight) {
		if f.peer == sender && f.rumor.ID < theirs[f.rumor.Origin] {
			g.flipCoin(f)
		}
	}
}

func (g *gossiper) firstMissing(theirs map[string]uint32) *gossipnode.RumorMessage {
	for _, origin := range g.origins {
		if id := max(theirs[origin], 1); id < g.nextID(origin) {
			return g.rumors[origin][id-1]
		}
	}
	return nil
}

// sendStatus sends this node's version vector, which has the next expected ID for each origin.
func (g *gossiper) sendStatus(peer string) {
	status := &gossipnode.StatusPacket{}
	for _, origin := range g.origins {
		status.Want = append(status.Want, gossipnode.PeerStatus{Identifier: origin, NextID: g.nextID(origin)})
	}
	g.Send(peer, status)
}

func (g *gossiper) nextID(origin string) uint32 { return uint32(len(g.rumors[origin])) + 1 }
