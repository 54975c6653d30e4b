// Package gossipnode is a framework for writing your own gossip node. It handles packet encoding, sockets, timers and
// command-line flags. The same program runs on a UDP socket or, with --stdio, deterministically in virtual time.
//
// Implement [Node] and pass a constructor to [Run]:
//
//	type gossiper struct{ *gossipnode.Host }
//
//	func (g gossiper) OnMessage(message gossipnode.Message, sender string) { ... }
//	func (g gossiper) OnSend(text, destination string) error              { ... }
//
//	func main() {
//		gossipnode.Run(func(host *gossipnode.Host) gossipnode.Node { return gossiper{host} })
//	}
//
// The package depends only on the standard library, so you can copy this directory into a submission. See
// docs/guides/node-libraries.md.
package gossipnode
