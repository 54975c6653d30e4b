// This file implements the deduplication of the rumors that a watch reads after a log reset.
//
// A log has the rumors of each origin and epoch in ID order, without duplicates. A watch has therefore delivered every
// matching rumor between the first and the last ID that it has read from a log, except for gaps. A rumor in a later log
// is dropped only if such a range contains its ID. The highest ID alone would not be enough, because a later log can
// have rumors that an earlier log had skipped or evicted.

package peerster

import (
	"slices"

	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

// dedup filters out rumors that a watch has already delivered. Only an origin, an epoch and an ID together identify a
// rumor, so all other messages pass. In the course mode, there are no epochs, and a restarted node can reuse an ID.
type dedup struct {
	// nodes has the sequences of each node. The node name is empty except in a watch of a network.
	nodes map[string]map[sequenceKey]*sequence
	// startsMidLog is true while the IDs below the first ID of a new sequence precede the start of the watch, and so
	// count as seen.
	startsMidLog bool
}

type sequenceKey struct{ origin, epoch string }

// idRange is an inclusive range of rumor IDs.
type idRange struct{ first, last uint32 }

// sequence records the IDs that a watch has read from one origin and epoch at one node.
type sequence struct {
	earlier, current []idRange
	// isOpen is true if the next rumor extends the last range of current. It is false after a gap.
	isOpen bool
	// lastID is the highest ID that was delivered or reported in a gap.
	lastID, earlierLastID uint32
}

func newDedup(fromBeginning bool) *dedup {
	return &dedup{nodes: map[string]map[sequenceKey]*sequence{}, startsMidLog: !fromBeginning}
}

// markSeen marks all rumors that a version vector covers as delivered.
func (d *dedup) markSeen(entries []*pb.VersionVectorEntry) {
	for _, entry := range entries {
		d.sequenceOf("", sequenceKey{entry.Origin, entry.GetEpoch()}).record(1, entry.LastId)
	}
}

// add records an entry and reports whether the watch must deliver it.
func (d *dedup) add(message *pb.NodeMessage) bool {
	if message.Kind == MessageReset {
		d.startsMidLog = false
		for _, s := range d.nodes[message.Node] {
			s.startNewLog()
		}
	}
	if message.GetEpoch() == "" || (message.Kind != MessageRumor && message.Kind != MessageGap) {
		return true
	}
	s := d.sequenceOf(message.Node, sequenceKey{message.Origin, message.GetEpoch()})
	if message.Gap != nil {
		return s.addGap(message.Gap)
	}
	s.record(message.Id, message.Id)
	return !covers(s.earlier, idRange{message.Id, message.Id})
}

func (d *dedup) sequenceOf(node string, key sequenceKey) *sequence {
	if s := d.nodes[node][key]; s != nil {
		return s
	}
	if d.nodes[node] == nil {
		d.nodes[node] = map[sequenceKey]*sequence{}
	}
	s := &sequence{}
	if d.startsMidLog {
		s.record(1, 0)
	}
	d.nodes[node][key] = s
	return s
}

func (s *sequence) startNewLog() {
	uncovered := slices.DeleteFunc(s.earlier, func(ids idRange) bool { return covers(s.current, ids) })
	s.earlier, s.current = append(s.current, uncovered...), nil
	s.isOpen, s.earlierLastID = false, s.lastID
}

// record adds a range of IDs. If a range is open, it extends that range instead.
func (s *sequence) record(first, last uint32) {
	if !s.isOpen {
		s.current, s.isOpen = append(s.current, idRange{first, last}), true
	}
	open := &s.current[len(s.current)-1]
	open.last, s.lastID = max(open.last, last), max(s.lastID, last)
}

// addGap removes the IDs that earlier logs have covered from a gap, and reports whether any ID remains.
func (s *sequence) addGap(gap *pb.Gap) bool {
	gap.FirstId = max(gap.FirstId, s.earlierLastID+1)
	s.isOpen, s.lastID = false, max(s.lastID, gap.LastId)
	return gap.FirstId <= gap.LastId
}

// covers reports whether one of the ranges contains all of ids.
func covers(ranges []idRange, ids idRange) bool {
	return slices.ContainsFunc(ranges, func(r idRange) bool { return r.first <= ids.first && ids.last <= r.last })
}
