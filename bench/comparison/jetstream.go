// Runs NATS servers with one JetStream stream that has a replica on every server.
//
// The setup avoids work that JetStream does not need for this workload. The routes are not encrypted. In a healthy
// cluster, a single publisher connects to the leader of the stream. Each consumer runs on the server that its watcher
// is connected to, keeps its state in memory, and needs no acknowledgments.

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	streamName = "bench"
	subject    = "m"
	// A request gets no response if it arrives before the servers have elected a leader or created their replicas.
	setupRequestTimeout = 500 * time.Millisecond
	// prefetchMessages is four times the default, so that a consumer does not wait for its next pull request.
	prefetchMessages = 2000
)

type jetStreamCluster struct {
	// The slices start with the stream's leader.
	addresses        []string
	monitorAddresses []string
	publishers       []jetstream.JetStream
}

func startJetStream() cluster {
	addresses := freeAddresses(3 * serverCount)
	c := &jetStreamCluster{addresses: addresses[:serverCount], monitorAddresses: addresses[serverCount : 2*serverCount]}
	routeAddresses := addresses[2*serverCount:]
	var names []string
	for i, address := range c.addresses {
		host, port, err := net.SplitHostPort(address)
		check(err)
		_, monitorPort, err := net.SplitHostPort(c.monitorAddresses[i])
		check(err)
		names = append(names, serverName(i))
		store := filepath.Join(*directory, serverName(i))
		startServer(*program, "--name", serverName(i), "--addr", host, "--port", port, "--log", store+".log",
			"--jetstream", "--store_dir", store, "--cluster_name", "bench", "--cluster", "nats://"+routeAddresses[i],
			"--routes", "nats://"+strings.Join(routeAddresses, ",nats://"), "--http_port", monitorPort)
	}
	leader := slices.Index(names, createStream(c.connect(0)))
	c.addresses[0], c.addresses[leader] = c.addresses[leader], c.addresses[0]
	c.monitorAddresses[0], c.monitorAddresses[leader] = c.monitorAddresses[leader], c.monitorAddresses[0]
	servers[0], servers[leader] = servers[leader], servers[0]
	for i := range serverCount {
		c.publishers = append(c.publishers, c.connect(i))
		retry("reaching the stream", func() error { return checkStreamReachable(c.publishers[i]) })
	}
	return c
}

// checkStreamReachable returns an error unless the client's server has a route to the stream. Without one, the client
// would retry its first messages out of order. The stream rejects the probe, so it stores nothing.
func checkStreamReachable(client jetstream.JetStream) error {
	_, err := client.Publish(context.Background(), subject, nil, jetstream.WithExpectStream("another"))
	if _, isRejected := errors.AsType[*jetstream.APIError](err); isRejected {
		return nil
	}
	return err
}

// createStream creates the stream and returns the name of its leader.
func createStream(client jetstream.JetStream) (leader string) {
	config := jetstream.StreamConfig{
		Name: streamName, Subjects: []string{subject}, Replicas: serverCount, Storage: jetstream.MemoryStorage,
	}
	if *onDisk {
		config.Storage = jetstream.FileStorage
	}
	retry("creating the stream", func() error {
		stream, err := client.CreateStream(context.Background(), config)
		if err != nil {
			return err
		}
		if leader = stream.CachedInfo().Cluster.Leader; leader == "" {
			return fmt.Errorf("stream %q has no leader", streamName)
		}
		return nil
	})
	return leader
}

func (c *jetStreamCluster) connect(server int) jetstream.JetStream {
	var connection *nats.Conn
	retry("connecting", func() (err error) {
		connection, err = nats.Connect(c.addresses[server], nats.NoReconnect())
		return err
	})
	client, err := jetstream.New(connection, jetstream.WithDefaultTimeout(setupRequestTimeout))
	check(err)
	return client
}

func (c *jetStreamCluster) watch(server int, receive func([]byte)) {
	client := c.connect(server)
	var consumer jetstream.Consumer
	retry("creating a consumer", func() (err error) {
		consumer, err = createLocalConsumer(client)
		return err
	})
	_, err := consumer.Consume(
		func(message jetstream.Msg) { receive(message.Data()) }, jetstream.PullMaxMessages(prefetchMessages))
	check(err)
}

// createLocalConsumer creates consumers until JetStream, which places them at random, picks the client's own server.
func createLocalConsumer(client jetstream.JetStream) (jetstream.Consumer, error) {
	ctx := context.Background()
	config := jetstream.ConsumerConfig{
		AckPolicy: jetstream.AckNonePolicy, Replicas: 1, MemoryStorage: true, InactiveThreshold: runTimeout,
	}
	for {
		consumer, err := client.CreateConsumer(ctx, streamName, config)
		if err != nil {
			return nil, fmt.Errorf("cannot create a consumer: %w", err)
		}
		info := consumer.CachedInfo()
		if info.Cluster.Leader == client.Conn().ConnectedServerName() {
			return consumer, nil
		}
		if err := client.DeleteConsumer(ctx, streamName, info.Name); err != nil {
			return nil, fmt.Errorf("cannot delete a consumer: %w", err)
		}
	}
}

func (c *jetStreamCluster) publish(server int, payloads [][]byte) {
	acknowledgments := make([]jetstream.PubAckFuture, len(payloads))
	for i, payload := range payloads {
		var err error
		acknowledgments[i], err = c.publishers[server].PublishAsync(subject, payload)
		check(err)
	}
	for _, acknowledgment := range acknowledgments {
		select {
		case <-acknowledgment.Ok():
		case err := <-acknowledgment.Err():
			check(err)
		}
	}
}

func (c *jetStreamCluster) send(ctx context.Context, server int, payload []byte) (uint64, error) {
	response, err := c.publishers[server].Publish(ctx, subject, payload)
	if err != nil {
		return 0, err
	}
	return response.Sequence, nil
}

// lastStored uses the monitoring port, because the client API reports the state of the leader.
func (c *jetStreamCluster) lastStored(server int) (uint64, error) {
	response, err := http.Get("http://" + c.monitorAddresses[server] + "/jsz")
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	var state struct{ Messages uint64 }
	err = json.NewDecoder(response.Body).Decode(&state)
	return state.Messages, err
}

// relay returns the leader, which replicates every message to the other servers.
func (c *jetStreamCluster) relay() int { return 0 }
