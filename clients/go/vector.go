// This file converts version vectors to and from the API's entries.
//
// In a test network, a key omits its epoch if the name is unambiguous, but a wait for the vector needs that epoch. A VersionVector is a plain
// map, so the epoch is recorded under the address of the key's bytes. Copies of the map share those bytes.

package peerster

import (
	"maps"
	"regexp"
	"runtime"
	"slices"
	"sync"
	"unsafe"
	"weak"

	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

var keyWithEpoch = regexp.MustCompile(`^(.+)@([0-9a-f]{16})$`)

// toVector converts the API's entries. In a test network, a key omits the epoch if the name is unambiguous.
func toVector(entries []*pb.VersionVectorEntry, isInNetwork bool) VersionVector {
	counts := make(map[string]int, len(entries))
	for _, entry := range entries {
		counts[entry.Origin]++
	}
	vector := make(VersionVector, len(entries))
	for _, entry := range entries {
		key := entry.Origin
		if entry.GetEpoch() != "" {
			if !isInNetwork || counts[key] > 1 || keyWithEpoch.MatchString(key) {
				key += "@" + entry.GetEpoch()
			} else {
				key = newKey(key, entry.GetEpoch())
			}
		}
		if entry.LastId > 0 {
			vector[key] = entry.LastId
		}
	}
	return vector
}

func fromVector(vector VersionVector) []*pb.VersionVectorEntry {
	entries := make([]*pb.VersionVectorEntry, 0, len(vector))
	for _, key := range slices.Sorted(maps.Keys(vector)) { // An error lists the missing rumors in this order.
		entry := &pb.VersionVectorEntry{Origin: key, LastId: vector[key]}
		if match := keyWithEpoch.FindStringSubmatch(withEpoch(key)); match != nil {
			entry.Origin, entry.Epoch = match[1], &match[2]
		}
		entries = append(entries, entry)
	}
	return entries
}

// keyEpochs maps the address of each live key from newKey to a *keyEpoch.
var keyEpochs sync.Map

type keyEpoch struct {
	bytes       weak.Pointer[byte] // distinguishes the key from a later string at the same address
	name, epoch string
}

// newKey returns a copy of name for which withEpoch adds the epoch.
func newKey(name, epoch string) string {
	// The suffix keeps the string out of the allocator's shared blocks for tiny objects, whose cleanups may never run.
	key := (name + "@" + epoch)[:len(name)]
	bytes := unsafe.StringData(key)
	address, record := uintptr(unsafe.Pointer(bytes)), &keyEpoch{weak.Make(bytes), name, epoch}
	keyEpochs.Store(address, record)
	runtime.AddCleanup(bytes, func(record *keyEpoch) { keyEpochs.CompareAndDelete(address, record) }, record)
	return key
}

// withEpoch returns "name@epoch" for a key from newKey, and any other key unchanged.
func withEpoch(key string) string {
	bytes := unsafe.StringData(key)
	stored, _ := keyEpochs.Load(uintptr(unsafe.Pointer(bytes)))
	if record, ok := stored.(*keyEpoch); ok && record.bytes.Value() == bytes && record.name == key {
		return key + "@" + record.epoch
	}
	return key
}
