// This file defines the message types of the gossip protocol.

package gossipnode

import "math"

// Message is a protocol message: a pointer to one of the packet types in this package, such as [*RumorMessage]. Each
// datagram carries one message. docs/reference/protocol.md specifies how nodes handle each type.
type Message interface {
	// fieldNumber returns the message's field number in a GossipPacket.
	fieldNumber() int
}

// SimpleMessage is a message that is flooded to all nodes in simple mode. OriginalName is the name of the publishing
// node, RelayPeerAddr is the address of the last relay, and Contents is the text.
type SimpleMessage struct{ OriginalName, RelayPeerAddr, Contents string }

// RumorMessage is a message that is gossiped to all nodes. Each origin numbers its rumors from ID 1. A rumor with an
// empty Text is a route rumor.
type RumorMessage struct {
	Origin string
	ID     uint32
	Text   string
}

// PeerStatus is one entry of a version vector. NextID is the lowest rumor ID that the sender is missing from the origin
// named Identifier.
type PeerStatus struct {
	Identifier string
	NextID     uint32
}

// StatusPacket carries the sender's version vector. It also acknowledges rumors.
type StatusPacket struct{ Want []PeerStatus }

// PrivateMessage is a message that is routed to the node named Destination. Each hop decrements HopLimit.
type PrivateMessage struct {
	Origin      string
	ID          uint32
	Text        string
	Destination string
	HopLimit    uint32
}

// DataRequest asks the node named Destination for the chunk or metafile whose SHA-256 hash is HashValue.
type DataRequest struct {
	Origin, Destination string
	HopLimit            uint32
	HashValue           []byte
}

// DataReply is the response to a [DataRequest]. Data is the requested chunk or metafile.
type DataReply struct {
	Origin, Destination string
	HopLimit            uint32
	HashValue, Data     []byte
}

// SearchRequest searches for files whose names contain one of the Keywords. Budget limits the number of nodes that the
// request reaches.
type SearchRequest struct {
	Origin   string
	Budget   uint64
	Keywords []string
}

// SearchReply lists the files at the node named Origin that match a [SearchRequest].
type SearchReply struct {
	Origin, Destination string
	HopLimit            uint32
	Results             []SearchResult
}

// SearchResult describes one matching file. ChunkMap lists the chunks that the node has, numbered from 1, and
// ChunkCount is the total number of chunks.
type SearchResult struct {
	FileName     string
	MetafileHash []byte
	ChunkMap     []uint64
	ChunkCount   uint64
}

func (*SimpleMessage) fieldNumber() int  { return 1 }
func (*RumorMessage) fieldNumber() int   { return 2 }
func (*StatusPacket) fieldNumber() int   { return 3 }
func (*PrivateMessage) fieldNumber() int { return 4 }
func (*DataRequest) fieldNumber() int    { return 5 }
func (*DataReply) fieldNumber() int      { return 6 }
func (*SearchRequest) fieldNumber() int  { return 7 }
func (*SearchReply) fieldNumber() int    { return 8 }

// newMessage returns an empty message for a GossipPacket field number, or nil if the number is unknown.
func newMessage(fieldNumber uint64) Message {
	messages := []Message{
		&SimpleMessage{}, &RumorMessage{}, &StatusPacket{}, &PrivateMessage{}, &DataRequest{}, &DataReply{}, &SearchRequest{}, &SearchReply{},
	}
	if fieldNumber > uint64(len(messages)) {
		return nil
	}
	return messages[fieldNumber-1]
}

func encodePacket(message Message) []byte {
	return appendBlock(nil, message.fieldNumber(), encode(message))
}

// decodePacket returns the message in a datagram, or nil if the datagram is malformed or the message is invalid.
func decodePacket(datagram []byte) Message {
	fields, err := readFields(datagram)
	var message Message
	for _, each := range fields {
		known := newMessage(each.number)
		if known == nil {
			continue
		}
		if message != nil || each.wireType != wireBytes || decode(each.content, known) != nil {
			return nil
		}
		message = known
	}
	if err != nil || message == nil || !isValid(message) {
		return nil
	}
	return message
}

// isValid reports whether the message's names and ID are in range. See I2 and M7 in docs/reference/protocol.md.
func isValid(message Message) bool {
	switch m := message.(type) {
	case *RumorMessage:
		return areValidNames(m.Origin) && m.ID > 0 && m.ID < math.MaxUint32
	case *PrivateMessage:
		return areValidNames(m.Origin, m.Destination)
	case *DataRequest:
		return areValidNames(m.Origin, m.Destination)
	case *DataReply:
		return areValidNames(m.Origin, m.Destination)
	case *SearchRequest:
		return areValidNames(m.Origin)
	case *SearchReply:
		return areValidNames(m.Origin, m.Destination)
	}
	return true
}

func areValidNames(texts ...string) bool {
	for _, text := range texts {
		if text == "" || len(text) > 255 {
			return false
		}
	}
	return true
}
