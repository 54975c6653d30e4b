// Times a whole test: start five linked servers, deliver 100 messages, kill and restart one server, and stop.
// bench/measurements/whole-test.ts runs it. It is a Go test because it starts Peerster with the package peerstertest.

package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	peerster "github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/peerstertest"
)

const (
	messageCount    = 100
	restartedServer = serverCount - 1
	deliveryTimeout = time.Minute
)

var useFixture = flag.Bool("fixture", false, "run Peerster's nodes in one shared process, with the local engine")

type restartableCluster interface {
	cluster
	// restart kills restartedServer, starts it again, and watches it. The watcher may receive old messages again.
	restart(receive func(payload []byte))
}

// TestWhole prints one line of JSON with the duration of each step in milliseconds, and the servers' memory in MB.
func TestWhole(t *testing.T) {
	if *system == "" {
		t.Skip("run this benchmark with `make bench ARGS=--only=whole-test`")
	}
	*cold, *sequential = true, true
	metrics, stepStartedAt := map[string]float64{}, time.Now()
	endStep := func(name string) {
		metrics[name] = time.Since(stepStartedAt).Seconds() * 1000
		metrics["total"] += metrics[name]
		stepStartedAt = time.Now()
	}
	// The subtest lets the last step include the cleanup functions.
	t.Run(*system, func(t *testing.T) {
		*directory, servers = t.TempDir(), nil
		t.Cleanup(stopServers)
		c := startRestartable(t)
		p := &publisher{cluster: c, deliveries: make(chan delivery, serverCount*messageCount)}
		for server := range serverCount {
			c.watch(server, p.receiver(server))
		}
		p.deliver(t, 1)
		endStep("start")
		p.deliver(t, messageCount)
		endStep("messages")
		metrics["memory"] = float64(descendantMemory("self")) / 1e6
		if metrics["memory"] == 0 {
			t.Fatal("cannot read the memory of the servers from /proc")
		}
		stepStartedAt = time.Now()
		c.restart(p.receiver(restartedServer))
		p.deliver(t, 1)
		endStep("restart")
	})
	endStep("stop")
	check(json.NewEncoder(os.Stdout).Encode(metrics))
}

func startRestartable(t *testing.T) restartableCluster {
	switch *system {
	case "peerster":
		return startTestNodes(t)
	case "jetstream":
		return startRestartableJetStream()
	case "nats":
		return startCoreNATS().(restartableCluster)
	}
	t.Fatalf("invalid -system value %q: must be peerster, jetstream or nats", *system)
	return nil
}

type delivery struct {
	server  int
	payload string
}

// A publisher sends numbered messages and waits for their delivery. Unlike a workload, it accepts repeated
// messages, because a restarted server delivers old messages again.
type publisher struct {
	cluster    cluster
	deliveries chan delivery
	sent       int
}

func (p *publisher) receiver(server int) func([]byte) {
	return func(payload []byte) { p.deliveries <- delivery{server, string(payload)} }
}

// deliver publishes count messages at the first server with one call each, and waits until all watchers have them.
func (p *publisher) deliver(t *testing.T, count int) {
	ctx, cancel := context.WithTimeout(t.Context(), deliveryTimeout)
	defer cancel()
	pending := map[delivery]bool{}
	for range count {
		p.sent++
		payload := fmt.Sprintf("%0*d", *size, p.sent)
		for server := range serverCount {
			pending[delivery{server, payload}] = true
		}
		_, err := p.cluster.send(ctx, 0, []byte(payload))
		check(err)
	}
	for len(pending) > 0 {
		select {
		case received := <-p.deliveries:
			delete(pending, received)
		case <-ctx.Done():
			t.Fatalf("%d of %d deliveries are missing after %v", len(pending), count*serverCount, deliveryTimeout)
		}
	}
}

// testNodes is a Peerster cluster that uses only the public Go client, as a user's test does.
type testNodes struct {
	t       *testing.T
	nodes   [serverCount]*peerster.Node
	watches [serverCount]*peerster.Watch
}

func startTestNodes(t *testing.T) *testNodes {
	c := &testNodes{t: t}
	if *useFixture {
		topology := peerstertest.Topology("complete", serverCount)
		network := peerstertest.StartNetwork(t, topology, peerster.WithEngine(peerster.EngineLocal))
		for i := range c.nodes {
			c.nodes[i] = network.Node(serverName(i + 1))
		}
		return c
	}
	var peers []string
	for i := range c.nodes {
		c.nodes[i] = peerstertest.StartNode(t, serverName(i), peers...)
		peers = append(peers, "--peers="+c.nodes[i].GossipAddress())
	}
	return c
}

func (c *testNodes) watch(server int, receive func([]byte)) {
	watch, err := c.nodes[server].Watch(c.t.Context())
	check(err)
	c.watches[server] = watch
	go func() {
		for message, err := range watch.All() {
			check(err)
			receive([]byte(message.GetText()))
		}
	}()
}

func (c *testNodes) send(ctx context.Context, server int, payload []byte) (uint64, error) {
	response, err := c.nodes[server].Send(ctx, string(payload))
	return uint64(response.GetId()), err
}

func (c *testNodes) restart(receive func([]byte)) {
	c.watches[restartedServer].Close()
	check(c.nodes[restartedServer].Restart(c.t.Context()))
	c.watch(restartedServer, receive)
}

func killAndRestartServer() {
	check(servers[restartedServer].Process.Kill())
	restartServer(restartedServer)
}

func (c *coreNATSCluster) restart(receive func([]byte)) {
	killAndRestartServer()
	c.watch(restartedServer, receive)
}

// restartableJetStream creates the consumer for the restarted server in advance. Creating or looking up a consumer
// afterward could wait for an election, because the killed server may have been the leader of the cluster's metadata.
type restartableJetStream struct {
	*jetStreamCluster
	spareConsumer jetstream.Consumer
}

func startRestartableJetStream() *restartableJetStream {
	c := &restartableJetStream{jetStreamCluster: startJetStream().(*jetStreamCluster)}
	retry("creating a consumer", func() (err error) {
		c.spareConsumer, err = createLocalConsumer(c.publishers[0])
		return err
	})
	return c
}

func (c *restartableJetStream) restart(receive func([]byte)) {
	killAndRestartServer()
	connection := connectNATS(c.addresses[restartedServer])
	pull := jetstream.DefaultAPIPrefix + "CONSUMER.MSG.NEXT." + streamName + "." + c.spareConsumer.CachedInfo().Name
	retry("reaching the consumer", func() error {
		_, err := connection.Request(pull, []byte("1"), coldRequestTimeout)
		return err
	})
	inbox := connection.NewInbox()
	_, err := connection.Subscribe(inbox, func(message *nats.Msg) { receive(message.Data) })
	check(err)
	check(connection.PublishRequest(pull, inbox, fmt.Append(nil, prefetchMessages)))
}

// descendantMemory returns the total proportional set size of the descendants of a process, in bytes.
func descendantMemory(pid string) (total int) {
	paths, err := filepath.Glob("/proc/" + pid + "/task/*/children")
	check(err)
	for _, path := range paths {
		children, _ := os.ReadFile(path) // The thread may have exited.
		for child := range strings.FieldsSeq(string(children)) {
			usage, err := os.ReadFile("/proc/" + child + "/smaps_rollup") // cspell:ignore smaps rollup
			check(err)
			_, value, _ := strings.Cut(string(usage), "\nPss:")
			var kibibytes int
			_, err = fmt.Sscan(value, &kibibytes)
			check(err)
			total += kibibytes*1024 + descendantMemory(child)
		}
	}
	return total
}
