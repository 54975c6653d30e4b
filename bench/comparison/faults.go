// Measures what a publisher and a watcher observe while other servers fail.
//
// The publisher starts one call per publishInterval, whether or not earlier calls have returned, and does not repeat a
// failed call. The fault begins after a warm-up and is repaired after faultDuration. The program fails unless the
// watcher receives every acknowledged message exactly once and the repaired servers catch up.

package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"log"
	"maps"
	"slices"
	"sync"
	"syscall"
	"time"
)

const (
	// The clients' own servers never fail. Server 0 is JetStream's leader and Peerster's seed node.
	publisherServer = 3
	watcherServer   = 4

	publishInterval = 20 * time.Millisecond
	callTimeout     = time.Second
	warmUpDuration  = 3 * time.Second
	// faultDuration exceeds JetStream's longest election timeout, so that the repair does not end its pause.
	faultDuration = 10 * time.Second
	// minRecoveryDuration is the minimum time for which the publisher continues after the repair.
	minRecoveryDuration = 3 * time.Second
	sampleInterval      = 100 * time.Millisecond
	// A pause is attributed to the fault if it begins within onsetDuration. Messages in flight can still arrive in this time.
	onsetDuration = 250 * time.Millisecond
)

// An acknowledgment records a successful call. The server assigns the sequence number.
type acknowledgment struct {
	message, sequence uint64
	startedAt         time.Time
}

// A faultRun records the calls and deliveries of one run. Messages are numbered from 0.
type faultRun struct {
	cluster logCluster

	mutex           sync.Mutex
	acknowledgments []acknowledgment
	failedCalls     int
	deliveredAt     map[uint64]time.Time
}

// measureFault returns the pause in deliveries at the fault, the longest pause and the time to catch up in milliseconds,
// and the number of failed calls. Each metric "delivered@T" is the number of deliveries until T seconds after the fault.
func measureFault(c logCluster) map[string]float64 {
	r := &faultRun{cluster: c, deliveredAt: map[uint64]time.Time{}}
	c.watch(watcherServer, r.receive)
	ctx, stopPublishing := context.WithCancel(context.Background())
	var publisher sync.WaitGroup
	publisher.Go(func() { r.publish(ctx) })

	time.Sleep(warmUpDuration)
	affected, repair := injectFault(c)
	failedAt := time.Now()
	time.Sleep(faultDuration)
	repairedAt := time.Now()
	for _, server := range affected {
		repair(server)
	}
	retry("catching up", func() error { return r.checkCaughtUp(affected, repairedAt) })
	catchUp := time.Since(repairedAt)
	time.Sleep(minRecoveryDuration - catchUp)

	stoppedAt := time.Now()
	stopPublishing()
	publisher.Wait()
	retry("delivering the acknowledged messages", r.checkDelivered)

	times := r.deliveryTimes()
	metrics := map[string]float64{
		"pause":         longestPause(times, failedAt, failedAt.Add(onsetDuration), stoppedAt).Seconds() * 1000,
		"longest-pause": longestPause(times, failedAt, stoppedAt, stoppedAt).Seconds() * 1000,
		"failed":        float64(r.failedCalls),
		"catch-up":      catchUp.Seconds() * 1000,
	}
	for offset := -warmUpDuration; offset <= stoppedAt.Sub(failedAt); offset += sampleInterval {
		count, _ := slices.BinarySearchFunc(times, failedAt.Add(offset), time.Time.Compare)
		metrics[fmt.Sprintf("delivered@%.1f", offset.Seconds())] = float64(count)
	}
	return metrics
}

// injectFault starts the fault that -fault names. It returns the affected servers and the function that repairs one.
func injectFault(c logCluster) (affected []int, repair func(server int)) {
	signal, repair := syscall.SIGKILL, restartServer
	switch *fault {
	case "leader":
		affected = []int{0}
	case "other":
		affected = []int{1}
	case "relay":
		affected = []int{c.relay()}
	case "freeze":
		affected, signal = []int{0, 1, 2}, syscall.SIGSTOP
		repair = func(server int) { check(servers[server].Process.Signal(syscall.SIGCONT)) }
	default:
		log.Fatalf("invalid -fault value %q: must be leader, other, relay or freeze", *fault)
	}
	for _, server := range affected {
		check(servers[server].Process.Signal(signal))
	}
	return affected, repair
}

// publish starts calls until ctx is canceled, and then waits for the calls in progress.
func (r *faultRun) publish(ctx context.Context) {
	var calls sync.WaitGroup
	start := time.Now()
	for message := uint64(0); ctx.Err() == nil; message++ {
		time.Sleep(time.Until(start.Add(time.Duration(message) * publishInterval)))
		calls.Go(func() { r.send(message) })
	}
	calls.Wait()
}

func (r *faultRun) send(message uint64) {
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	payload := make([]byte, *size)
	binary.BigEndian.PutUint64(payload, message)
	startedAt := time.Now()
	sequence, err := r.cluster.send(ctx, publisherServer, payload)

	r.mutex.Lock()
	defer r.mutex.Unlock()
	if err != nil {
		r.failedCalls++
		return
	}
	r.acknowledgments = append(r.acknowledgments, acknowledgment{message, sequence, startedAt})
}

func (r *faultRun) receive(payload []byte) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	message := binary.BigEndian.Uint64(payload)
	if _, isDuplicate := r.deliveredAt[message]; isDuplicate {
		check(fmt.Errorf("the watcher received message %d twice", message))
	}
	r.deliveredAt[message] = time.Now()
}

// checkCaughtUp returns an error unless the servers have stored a message that was published after the repair. Both
// systems store the messages of one publisher in order, so the servers then also have all earlier messages.
func (r *faultRun) checkCaughtUp(affected []int, repairedAt time.Time) error {
	r.mutex.Lock()
	acknowledgments := r.acknowledgments
	r.mutex.Unlock()
	first := slices.IndexFunc(acknowledgments, func(a acknowledgment) bool { return a.startedAt.After(repairedAt) })
	if first < 0 {
		return fmt.Errorf("no call has succeeded since the repair")
	}
	for _, server := range affected {
		stored, err := r.cluster.lastStored(server)
		if err != nil {
			return err
		}
		if wanted := acknowledgments[first].sequence; stored < wanted {
			return fmt.Errorf("server %d has stored %d of %d messages", server, stored, wanted)
		}
	}
	return nil
}

func (r *faultRun) checkDelivered() error {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	for _, a := range r.acknowledgments {
		if _, isDelivered := r.deliveredAt[a.message]; !isDelivered {
			return fmt.Errorf("message %d was acknowledged, but the watcher has not received it", a.message)
		}
	}
	return nil
}

func (r *faultRun) deliveryTimes() []time.Time {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return slices.SortedFunc(maps.Values(r.deliveredAt), time.Time.Compare)
}

// longestPause returns the longest time without a delivery that begins between from and latestStart. The times are
// sorted. If the deliveries end before until, the remaining time also counts as a pause.
func longestPause(times []time.Time, from, latestStart, until time.Time) (longest time.Duration) {
	previous := from
	for _, next := range times {
		if next.After(from) {
			longest, previous = max(longest, next.Sub(previous)), next
		}
		if previous.After(latestStart) {
			return longest
		}
	}
	return max(longest, until.Sub(previous))
}
