// Command jetstream-bench measures a cluster of Peerster or NATS JetStream servers from the publishing clients to the
// watching clients, and prints the metrics as JSON. bench/measurements/jetstream-driver.ts runs it. It requires Linux.
//
// A third system, the floor, is a minimal Node.js program that serves as a baseline (see floor.go).
//
// All systems get the same workload: a warm-up burst, a measured burst, and then single messages for the latency.
// The program fails unless every watcher receives every message once, unchanged and in the order of its sender.
// With -fault, the program runs the workload in faults.go instead.
package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	serverCount = 5
	// Each publisher keeps 1,000 messages in flight: four concurrent senders with one batch each.
	sendersPerPublisher = 4
	batchSize           = 250
	// A payload starts with the index of its sender and a sequence number, as two 32-bit integers.
	headerBytes = 8
	// The pause lets the servers finish the acknowledgments of one message before the next one is timed.
	latencyPause   = 2 * time.Millisecond
	latencySamples = 200
	runTimeout     = 3 * time.Minute
)

var (
	system     = flag.String("system", "", "system to measure: peerster, jetstream or floor")
	program    = flag.String("program", "", "path of peerster.cjs, nats-server or floor.js")
	directory  = flag.String("directory", "", "empty directory for keys and data")
	onDisk     = flag.Bool("disk", false, "store the messages on disk")
	size       = flag.Int("bytes", 100, "payload size, at least 8")
	publishers = flag.Int("publishers", 1, "number of servers that have a publisher")
	watchers   = flag.Int("watchers", 1, "number of watchers on each server")
	messages   = flag.Int("messages", 20_000, "number of messages in the measured burst")
	replicas   = flag.Uint("replicas", 1, "number of Peerster nodes that store a message before it is acknowledged")
	fault      = flag.String("fault", "", "fault to inject: leader, other, relay or freeze")
)

// A cluster is a set of running servers. The methods without an error result exit the program if they fail.
type cluster interface {
	// watch opens a connection to a server and calls receive sequentially with the payload of each new message.
	watch(server int, receive func(payload []byte))
	// publish sends the payloads in order to a server and waits until the server has acknowledged all of them.
	publish(server int, payloads [][]byte)
	// send publishes one message at a server, and returns the sequence number in the acknowledgment.
	send(ctx context.Context, server int, payload []byte) (uint64, error)
	// lastStored returns the sequence number of the last message from publisherServer that a server has stored.
	lastStored(server int) (uint64, error)
	// relay returns the server through which the messages of publisherServer reach watcherServer.
	relay() int
}

// A workload publishes numbered messages and verifies their delivery.
type workload struct {
	cluster cluster
	// template is random, so that compression cannot help either system.
	template []byte
	// sent is the number of published messages, by sender.
	sent []uint32
	// pending is the number of outstanding deliveries. The watcher that reduces it to zero sends the time to delivered.
	pending   atomic.Int64
	delivered chan time.Time
}

func main() {
	log.SetFlags(0)
	flag.Parse()
	time.AfterFunc(runTimeout, func() { log.Fatalf("%s did not finish in %v", *system, runTimeout) })
	var c cluster
	switch *system {
	case "peerster":
		c = startPeerster()
	case "jetstream":
		c = startJetStream()
	case "floor":
		c = startFloor()
	default:
		log.Fatalf("invalid -system value %q: must be peerster, jetstream or floor", *system)
	}
	output := json.NewEncoder(os.Stdout)
	if *fault == "" {
		check(output.Encode(newWorkload(c).measure()))
	} else {
		check(output.Encode(measureFault(c)))
	}
	stopServers()
}

// newWorkload connects the watchers of a workload.
func newWorkload(c cluster) *workload {
	w := &workload{
		cluster:   c,
		template:  make([]byte, *size),
		sent:      make([]uint32, *publishers*sendersPerPublisher),
		delivered: make(chan time.Time, 1),
	}
	rand.Read(w.template)
	for i := range serverCount * *watchers {
		c.watch(i%serverCount, w.newVerifier(i))
	}
	return w
}

// measure returns messages per second, CPU time per delivery in microseconds, the growth of a server's resident memory
// per message in bytes, the IP fragments per message, and the median latency in milliseconds.
func (w *workload) measure() map[string]float64 {
	w.deliver(*messages / 4)
	cpuBefore, memoryBefore := serverUsage()
	fragmentsBefore := ipFragments()
	elapsed := w.deliver(*messages)
	fragments := ipFragments() - fragmentsBefore
	cpuAfter, memoryAfter := serverUsage()

	// The first third of the single messages is a warm-up.
	var latencies []time.Duration
	for range latencySamples * 3 / 2 {
		time.Sleep(latencyPause)
		latencies = append(latencies, w.deliver(1))
	}
	latencies = latencies[len(latencies)-latencySamples:]
	slices.Sort(latencies)

	count := float64(*messages)
	return map[string]float64{
		"rate":      count / elapsed.Seconds(),
		"cpu":       float64((cpuAfter - cpuBefore).Microseconds()) / count / float64(serverCount**watchers),
		"memory":    float64(memoryAfter-memoryBefore) / count / serverCount,
		"fragments": float64(fragments) / count,
		"latency":   latencies[len(latencies)/2].Seconds() * 1000,
	}
}

// deliver publishes count messages, divided among the senders, and returns the time until all watchers have them.
func (w *workload) deliver(count int) time.Duration {
	w.pending.Add(int64(count * serverCount * *watchers))
	start := time.Now()
	var senders sync.WaitGroup
	for sender := range min(len(w.sent), count) {
		share := (count + len(w.sent) - 1 - sender) / len(w.sent)
		senders.Go(func() {
			for left := share; left > 0; left -= batchSize {
				w.cluster.publish(sender/sendersPerPublisher, w.nextPayloads(sender, min(left, batchSize)))
			}
		})
	}
	senders.Wait()
	return (<-w.delivered).Sub(start)
}

func (w *workload) nextPayloads(sender, count int) [][]byte {
	payloads := make([][]byte, count)
	for i := range payloads {
		payloads[i] = bytes.Clone(w.template)
		binary.BigEndian.PutUint32(payloads[i], uint32(sender))
		binary.BigEndian.PutUint32(payloads[i][4:], w.sent[sender])
		w.sent[sender]++
	}
	return payloads
}

// newVerifier returns a watcher's callback, which exits on a corrupt, missing, repeated or reordered message.
func (w *workload) newVerifier(watcher int) func([]byte) {
	next := make([]uint32, len(w.sent))
	return func(payload []byte) {
		if len(payload) != len(w.template) || !bytes.Equal(payload[headerBytes:], w.template[headerBytes:]) {
			log.Fatalf("watcher %d received a payload of %d bytes that was not published", watcher, len(payload))
		}
		sender, sequence := binary.BigEndian.Uint32(payload), binary.BigEndian.Uint32(payload[4:])
		if sequence != next[sender] {
			log.Fatalf("watcher %d received message %d of sender %d instead of %d", watcher, sequence, sender, next[sender])
		}
		next[sender]++
		if w.pending.Add(-1) == 0 {
			w.delivered <- time.Now()
		}
	}
}

func serverName(server int) string {
	return fmt.Sprint("n", server)
}

func check(err error) {
	if err != nil {
		log.Fatalf("%s: %v", *system, err)
	}
}
