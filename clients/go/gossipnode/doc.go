// Package gossipnode is the easiest way to write a gossip node: messages come in, messages go out, and the same program runs on a UDP socket
// or in virtual time.
//
//	type gossiper struct{ *gossipnode.Host }
//
//	func (g gossiper) OnMessage(message gossipnode.Message, sender string) { … }
//	func (g gossiper) OnSend(text, destination string) error              { … }
//
//	func main() {
//		gossipnode.Run(func(host *gossipnode.Host) gossipnode.Node { return gossiper{host} })
//	}
//
// It needs nothing but Go: copy this directory into your module to hand both in.
package gossipnode
