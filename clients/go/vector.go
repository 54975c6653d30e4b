// This file converts version vectors to and from the API's entries.

package peerster

import (
	"maps"
	"regexp"
	"slices"

	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

var keyWithEpoch = regexp.MustCompile(`^(.+)@([0-9a-f]{16})$`)

// toVector converts the API's entries. A key includes the epoch if the name alone would be ambiguous.
//
// A network server knows all epochs of a name, but a standalone node may know only one of them. Its vector therefore
// also has the key "name@epoch" for each plain name. That key has the ID 0, so that it covers no rumors of its own.
func toVector(entries []*pb.VersionVectorEntry, isStandalone bool) VersionVector {
	counts := make(map[string]int, len(entries))
	for _, entry := range entries {
		counts[entry.Origin]++
	}
	vector := make(VersionVector, len(entries))
	for _, entry := range entries {
		name, epoch := entry.Origin, entry.GetEpoch()
		switch {
		case entry.LastId == 0:
		case epoch != "" && (counts[name] > 1 || keyWithEpoch.MatchString(name)):
			vector[name+"@"+epoch] = entry.LastId
		case epoch != "" && isStandalone:
			vector[name], vector[name+"@"+epoch] = entry.LastId, 0
		default:
			vector[name] = entry.LastId
		}
	}
	return vector
}

// fromVector returns the entries of a wait.
func fromVector(vector VersionVector) (entries []*pb.VersionVectorEntry) {
	hasEpoch := map[string]bool{}
	for _, key := range slices.Sorted(maps.Keys(vector)) { // An error lists the missing rumors in this order.
		entry := &pb.VersionVectorEntry{Origin: key, LastId: vector[key]}
		if match := keyWithEpoch.FindStringSubmatch(key); match != nil {
			entry.Origin, entry.Epoch = match[1], &match[2]
		}
		if entry.Epoch != nil && entry.LastId == 0 {
			if entry.LastId = vector[entry.Origin]; entry.LastId == 0 {
				continue // The caller has deleted the name.
			}
			hasEpoch[entry.Origin] = true
		}
		entries = append(entries, entry)
	}
	return slices.DeleteFunc(entries, func(entry *pb.VersionVectorEntry) bool { return entry.Epoch == nil && hasEpoch[entry.Origin] })
}
