// Command comparison-bench measures a cluster of five servers from the publishing clients to the watching clients, and
// prints the metrics as JSON. bench/measurements/comparison-driver.ts runs it. It requires Linux.
//
// The servers are Peerster, NATS JetStream, core NATS or the floor, which is a minimal Node.js program that serves
// as a baseline (see floor.go).
//
// The servers keep running while the program reads one command per line from its standard input, so that the caller can
// let several clusters take turns. The program prints one line when the cluster is ready, and one for each command:
//
//	burst COUNT      publishes COUNT messages as fast as possible
//	latency COUNT    publishes COUNT messages one at a time, with a pause before each
//	singles COUNT    does the same without the pauses, which is a faster warm-up
//	calls COUNT      makes COUNT calls with one message each, and waits only for the response before the next call
//
// With -cold, the cluster is ready when a first message has reached all watchers, and the first line reports that time.
// The program fails unless every watcher receives every message once, unchanged and in the order of its sender.
// With -fault, the program runs the workload in faults.go instead.
package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"errors"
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
	latencyPause = 2 * time.Millisecond
	// The pause keeps a system's deferred work, such as garbage collection, out of the next system's turn.
	burstPause = 100 * time.Millisecond
	runTimeout = 10 * time.Minute
)

var (
	system     = flag.String("system", "", "system to measure: peerster, jetstream, nats or floor")
	program    = flag.String("program", "", "path of peerster.cjs, nats-server or floor.cjs")
	node       = flag.String("node", "node", "path of Node.js")
	directory  = flag.String("directory", "", "empty directory for keys and data")
	onDisk     = flag.Bool("disk", false, "store the messages on disk")
	size       = flag.Int("bytes", 100, "payload size, at least 8")
	publishers = flag.Int("publishers", 1, "number of servers that have a publisher")
	watchers   = flag.Int("watchers", 1, "number of watchers on each server")
	replicas   = flag.Uint("replicas", 1, "number of servers that store a message before it is acknowledged")
	encrypt    = flag.Bool("encrypt", false, "encrypt the traffic between the servers")
	cold       = flag.Bool("cold", false, "start the servers as a test harness does, and time the first delivery")
	noLoopback = flag.Bool("no-loopback", false, "let Peerster nodes gossip through an address of this machine other than loopback")
	sequential = flag.Bool("sequential", false, "publish one message per call, with one call in flight, instead of batches")
	fault      = flag.String("fault", "", "fault to inject: leader, other, relay or freeze")
)

// A cluster is a set of running servers. The methods without an error result exit the program if they fail.
type cluster interface {
	// watch opens a connection to a server and calls receive sequentially with the payload of each new message.
	watch(server int, receive func(payload []byte))
	// send publishes one message at a server, and returns the sequence number in the acknowledgment, or 0 if it has none.
	send(ctx context.Context, server int, payload []byte) (uint64, error)
}

// A logCluster is a cluster that stores its messages. Batches and faults require it.
type logCluster interface {
	cluster
	// publish sends the payloads in order to a server and waits until the server has acknowledged all of them.
	publish(server int, payloads [][]byte)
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
	startedAt := time.Now()
	var c cluster
	switch *system {
	case "peerster":
		c = startPeerster()
	case "jetstream":
		c = startJetStream()
	case "nats":
		c = startCoreNATS()
	case "floor":
		c = startFloor()
	default:
		log.Fatalf("invalid -system value %q: must be peerster, jetstream, nats or floor", *system)
	}
	output := json.NewEncoder(os.Stdout)
	if *fault == "" {
		newWorkload(c).serve(output, startedAt)
	} else {
		check(output.Encode(measureFault(requireLog(c))))
	}
	stopServers()
}

// requireSingleCalls exits if the flags ask for more than unencrypted single calls of one publisher.
func requireSingleCalls() {
	if !*sequential || *onDisk || *encrypt || *publishers > 1 || *replicas > 1 {
		check(errors.New("-sequential is required, and -disk, -encrypt, -publishers and -replicas are not supported"))
	}
}

func requireLog(c cluster) logCluster {
	withLog, ok := c.(logCluster)
	if !ok {
		check(errors.New("batches and faults are not supported"))
	}
	return withLog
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

// serve runs the commands on the standard input until the input ends.
func (w *workload) serve(output *json.Encoder, startedAt time.Time) {
	initial := map[string]float64{}
	if *cold {
		w.deliver(1)
		initial["first-delivery"] = time.Since(startedAt).Seconds() * 1000
	}
	check(output.Encode(initial))
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		var command string
		var count int
		_, err := fmt.Sscan(input.Text(), &command, &count)
		check(err)
		switch command {
		case "burst":
			check(output.Encode(w.measureBurst(count)))
		case "latency":
			check(output.Encode(w.measureLatency(count, latencyPause)))
		case "singles":
			check(output.Encode(w.measureLatency(count, 0)))
		case "calls":
			check(output.Encode(w.measureCalls(count)))
		default:
			log.Fatalf("invalid command %q: must be burst, latency, singles or calls", command)
		}
	}
}

// measureBurst returns messages per second, CPU time per delivery in microseconds, and the growth of a server's
// resident memory per message in bytes.
func (w *workload) measureBurst(count int) map[string]float64 {
	cpuBefore, memoryBefore := serverUsage()
	elapsed := w.deliver(count)
	time.Sleep(burstPause)
	cpuAfter, memoryAfter := serverUsage()
	return map[string]float64{
		"rate":   float64(count) / elapsed.Seconds(),
		"cpu":    float64((cpuAfter - cpuBefore).Microseconds()) / float64(count*serverCount**watchers),
		"memory": float64(memoryAfter-memoryBefore) / float64(count*serverCount),
	}
}

// measureLatency returns the median time until a single message has reached all watchers, in milliseconds.
func (w *workload) measureLatency(count int, pause time.Duration) map[string]float64 {
	latencies := make([]time.Duration, count)
	for i := range latencies {
		time.Sleep(pause)
		latencies[i] = w.deliver(1)
	}
	slices.Sort(latencies)
	return map[string]float64{"latency": latencies[count/2].Seconds() * 1000}
}

// measureCalls returns the messages per second that reach a watcher when one caller publishes them, and the mean
// resident memory of a server afterward in MB.
func (w *workload) measureCalls(count int) map[string]float64 {
	elapsed := w.deliver(count)
	_, residentBytes := serverUsage()
	return map[string]float64{
		"rate":   float64(count) / elapsed.Seconds(),
		"memory": float64(residentBytes) / serverCount / 1e6,
	}
}

// deliver publishes count messages, and returns the time until all watchers have them.
func (w *workload) deliver(count int) time.Duration {
	w.pending.Add(int64(count * serverCount * *watchers))
	start := time.Now()
	if *sequential {
		w.publishSequentially(count)
	} else {
		w.publishBatches(count)
	}
	return (<-w.delivered).Sub(start)
}

// publishSequentially publishes count messages at the first server, and waits for each acknowledgment before the next call.
func (w *workload) publishSequentially(count int) {
	// Without a deadline, the NATS client would apply setupRequestTimeout to each call.
	ctx, cancel := context.WithTimeout(context.Background(), runTimeout)
	defer cancel()
	for _, payload := range w.nextPayloads(0, count) {
		_, err := w.cluster.send(ctx, 0, payload)
		check(err)
	}
}

// publishBatches divides count messages among the concurrent senders, and waits for all acknowledgments.
func (w *workload) publishBatches(count int) {
	c := requireLog(w.cluster)
	var senders sync.WaitGroup
	for sender := range min(len(w.sent), count) {
		share := (count + len(w.sent) - 1 - sender) / len(w.sent)
		senders.Go(func() {
			for left := share; left > 0; left -= batchSize {
				c.publish(sender/sendersPerPublisher, w.nextPayloads(sender, min(left, batchSize)))
			}
		})
	}
	senders.Wait()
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
