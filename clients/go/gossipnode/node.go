// This file defines the interfaces that a node implements and dispatches packets and client commands to them.

package gossipnode

import (
	"errors"
	"fmt"
	"strings"
)

// Node is the protocol logic that you implement. Its methods and timer callbacks run one at a time, so a Node needs no
// locks. They must not block; use [Host.After] to wait.
type Node interface {
	// OnMessage is called for each valid incoming message. The sender is the peer's address (ip:port), which has
	// already been added to the host's peers.
	OnMessage(message Message, sender string)
	// OnSend is called when the user sends a message. The destination is a node name for a private message, and empty
	// for a broadcast. A returned error is reported to the user.
	OnSend(text, destination string) error
}

// CommandHandler is an optional interface for a [Node] that shares, downloads or searches for files.
type CommandHandler interface {
	// OnCommand is called for each file or search command. A returned error is reported to the user.
	OnCommand(command Command) error
}

// Command is a request from a client, in the format of the EPFL course (CS-438). It is one of:
//   - a message (Text and optionally Destination)
//   - a file to share (File)
//   - a download (File, Request and optionally Destination)
//   - a search (Keywords and optionally Budget)
type Command struct {
	// Text is the message to send.
	Text string
	// Destination is the name of the recipient of a private message, or of the node to download from.
	Destination string
	// File is the name of the file to share, or the name under which to save a download.
	File string
	// Request is the metahash of the file to download.
	Request []byte
	// Keywords is a comma-separated list of search terms.
	Keywords string
	// Budget is the maximum number of nodes to search, or 0 if the user gave none.
	Budget uint64
}

func (c Command) isText() bool { return c.File == "" && len(c.Request) == 0 && c.Keywords == "" }

// receive decodes a datagram, prints the lines that the course requires, and passes the message to the node.
func receive(datagram []byte, sender string, host *Host, node Node) {
	message := decodePacket(datagram)
	if message == nil || sender == host.Address {
		return
	}
	if _, isSimple := message.(*SimpleMessage); isSimple != host.IsSimple {
		return
	}
	host.addPeer(sender)
	printMessage(message, sender, host)
	node.OnMessage(message, sender)
}

func handleCommand(command Command, host *Host, node Node) error {
	if handler, isHandler := node.(CommandHandler); !command.isText() && isHandler {
		return handler.OnCommand(command)
	}
	if !command.isText() {
		return errors.New("this node supports only text messages")
	}
	if command.Destination != "" {
		host.Println("CLIENT MESSAGE", command.Text, "dest", command.Destination)
	} else {
		host.Println("CLIENT MESSAGE", command.Text)
		printPeers(host)
	}
	return node.OnSend(command.Text, command.Destination)
}

// printMessage prints the lines for an incoming message. See section O of docs/reference/protocol.md.
func printMessage(message Message, sender string, host *Host) {
	switch m := message.(type) {
	case *SimpleMessage:
		printText(host, fmt.Sprintf("SIMPLE MESSAGE origin %s from %s contents", m.OriginalName, m.RelayPeerAddr), m.Contents)
	case *RumorMessage:
		printText(host, fmt.Sprintf("RUMOR origin %s from %s ID %d contents", m.Origin, sender, m.ID), m.Text)
	case *StatusPacket:
		line := "STATUS from " + sender
		for _, entry := range m.Want {
			line += fmt.Sprintf(" peer %s nextID %d", entry.Identifier, entry.NextID)
		}
		host.Println(line)
	case *PrivateMessage:
		if m.Destination == host.Name {
			printText(host, fmt.Sprintf("PRIVATE origin %s hop-limit %d contents", m.Origin, m.HopLimit), m.Text)
		}
		return
	default:
		return
	}
	printPeers(host)
}

func printPeers(host *Host) { printText(host, "PEERS", strings.Join(host.peers, ",")) }

// printText prints the prefix start followed by text, without a trailing space if text is empty.
func printText(host *Host, start, text string) {
	if text == "" {
		host.Println(start)
	} else {
		host.Println(start, text)
	}
}
