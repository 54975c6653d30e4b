// Times a whole test: start five linked servers, deliver 100 messages, kill and restart one server, and stop.
// bench/measurements/whole-test.ts runs it. It is a Go test because it starts Peerster with the package peerstertest.

package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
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

var engine = flag.String("engine", "", "run Peerster's nodes in the fixture's shared process: emulated or local")

// A receiver waits for the next payload of a watch.
type receiver func(ctx context.Context) (string, error)

// A testCluster is a set of five running servers.
type testCluster interface {
	send(ctx context.Context, server int, payload []byte) (uint64, error)
	// subscribe starts watching the new messages of a server.
	subscribe(server int) receiver
	// restart kills restartedServer, starts it again, and watches it. The watch may receive old messages again.
	restart() receiver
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
		p := &publisher{cluster: startTestCluster(t)}
		for server := range serverCount {
			p.receivers[server] = p.cluster.subscribe(server)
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
		p.receivers[restartedServer] = p.cluster.restart()
		p.deliver(t, 1)
		endStep("restart")
	})
	endStep("stop")
	check(json.NewEncoder(os.Stdout).Encode(metrics))
}

func startTestCluster(t *testing.T) testCluster {
	switch *system {
	case "peerster":
		if *engine != "" {
			return startFixture(t)
		}
		return startProcesses(t)
	case "floor":
		return bufferedCluster{startFloor().(restartableCluster)}
	case "jetstream":
		return bufferedCluster{startRestartableJetStream()}
	case "nats":
		return bufferedCluster{startCoreNATS().(restartableCluster)}
	}
	t.Fatalf("invalid -system value %q: must be peerster, floor, jetstream or nats", *system)
	return nil
}

// A publisher sends numbered messages and waits for their delivery. Unlike a workload, it accepts repeated
// messages, because a restarted server delivers old messages again.
type publisher struct {
	cluster   testCluster
	receivers [serverCount]receiver
	sent      int
}

// deliver publishes count messages at the first server with one call each, and waits until all watchers have them.
// It reads the watches only after the last call, because a waiting reader advances an emulated network's clock.
func (p *publisher) deliver(t *testing.T, count int) {
	ctx, cancel := context.WithTimeout(t.Context(), deliveryTimeout)
	defer cancel()
	payloads := map[string]bool{}
	for range count {
		p.sent++
		payload := fmt.Sprintf("%0*d", *size, p.sent)
		payloads[payload] = true
		_, err := p.cluster.send(ctx, 0, []byte(payload))
		check(err)
	}
	for server, receive := range p.receivers {
		for pending := maps.Clone(payloads); len(pending) > 0; {
			payload, err := receive(ctx)
			if err != nil {
				t.Fatalf("server %d has not delivered %d of %d messages: %v", server, len(pending), count, err)
			}
			delete(pending, payload)
		}
	}
}

// testNodes is a Peerster cluster that uses only the public Go client, as a user's test does.
type testNodes struct {
	t       *testing.T
	nodes   [serverCount]*peerster.Node
	watches [serverCount]*peerster.Watch
}

func startFixture(t *testing.T) *testNodes {
	c := &testNodes{t: t}
	selected, ok := map[string]peerster.Engine{"emulated": peerster.EngineEmulated, "local": peerster.EngineLocal}[*engine]
	if !ok {
		t.Fatalf("invalid -engine value %q: must be emulated or local", *engine)
	}
	network := peerstertest.StartNetwork(t, peerstertest.Topology("complete", serverCount), peerster.WithEngine(selected))
	for i := range c.nodes {
		c.nodes[i] = network.Node(serverName(i + 1))
	}
	return c
}

// startProcesses starts and later stops the nodes concurrently, with addresses that are chosen in advance, as for the
// other systems.
func startProcesses(t *testing.T) *testNodes {
	c := &testNodes{t: t}
	addresses := freeAddresses(serverCount)
	forEachServer(func(i int) (err error) {
		peers := strings.Join(slices.Concat(addresses[:i], addresses[i+1:]), ",")
		c.nodes[i], err = peerster.StartNode(t.Context(), serverName(i), "--gossip-addr="+addresses[i], "--peers="+peers)
		return err
	})
	t.Cleanup(func() { forEachServer(func(i int) error { return c.nodes[i].Close() }) })
	return c
}

// forEachServer calls action concurrently for all servers, and waits for the calls to return.
func forEachServer(action func(server int) error) {
	var group sync.WaitGroup
	for server := range serverCount {
		group.Go(func() { check(action(server)) })
	}
	group.Wait()
}

func (c *testNodes) subscribe(server int) receiver {
	watch, err := c.nodes[server].Watch(c.t.Context())
	check(err)
	c.watches[server] = watch
	return func(context.Context) (string, error) {
		message, err := watch.Next() // The watch has its own timeout.
		return message.GetText(), err
	}
}

func (c *testNodes) send(ctx context.Context, server int, payload []byte) (uint64, error) {
	response, err := c.nodes[server].Send(ctx, string(payload))
	return uint64(response.GetId()), err
}

func (c *testNodes) restart() receiver {
	c.watches[restartedServer].Close()
	check(c.nodes[restartedServer].Restart(c.t.Context()))
	return c.subscribe(restartedServer)
}

type restartableCluster interface {
	cluster
	// restartAndWatch kills restartedServer, starts it again, and calls receive with each payload that it delivers.
	restartAndWatch(receive func(payload []byte))
}

// bufferedCluster keeps the payloads of a cluster's watches until the test reads them, as Peerster's client does.
type bufferedCluster struct{ restartableCluster }

func (c bufferedCluster) subscribe(server int) receiver {
	return buffer(func(receive func([]byte)) { c.watch(server, receive) })
}

func (c bufferedCluster) restart() receiver { return buffer(c.restartAndWatch) }

func buffer(watch func(receive func([]byte))) receiver {
	payloads := make(chan string, 2*messageCount)
	watch(func(payload []byte) { payloads <- string(payload) })
	return func(ctx context.Context) (string, error) {
		select {
		case payload := <-payloads:
			return payload, nil
		case <-ctx.Done():
			return "", ctx.Err()
		}
	}
}

func killAndRestartServer() {
	check(servers[restartedServer].Process.Kill())
	restartServer(restartedServer)
}

func (c *peersterCluster) restartAndWatch(receive func([]byte)) {
	c.stopWatch[restartedServer]()
	killAndRestartServer()
	c.watch(restartedServer, receive)
}

func (c *coreNATSCluster) restartAndWatch(receive func([]byte)) {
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

func (c *restartableJetStream) restartAndWatch(receive func([]byte)) {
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
