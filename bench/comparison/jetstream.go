// Runs NATS servers with one JetStream stream. With -replicas=3, the stream has a replica on every server, and a majority
// acknowledges each message. With -replicas=1, the stream has one replica, which is JetStream's default.
//
// The setup avoids work that JetStream does not need for this workload. In a healthy cluster, a single publisher
// connects to the leader of the stream. Each consumer keeps its state in memory, needs no acknowledgments, and runs on
// the server that its watcher is connected to if that server has a replica.

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

const (
	streamName = "bench"
	majority   = serverCount/2 + 1
	// A request gets no response if it arrives before the servers have elected a leader or created their replicas.
	setupRequestTimeout = 500 * time.Millisecond
	// With -cold, the wait for a lost request adds to the measured time.
	coldRequestTimeout = 100 * time.Millisecond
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
	if *replicas != 1 && *replicas != majority {
		check(fmt.Errorf("invalid -replicas value %d: must be 1 or %d", *replicas, majority))
	}
	c := &jetStreamCluster{}
	c.addresses, c.monitorAddresses = startNATSServers(true)
	leaderName := createStream(c.connect(0))
	leader := 0
	for serverName(leader) != leaderName {
		leader++
	}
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
// would retry its first messages out of order. The stream rejects the test message, so it stores nothing.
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
	if *replicas == 1 {
		config.Replicas = 1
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
	timeout := setupRequestTimeout
	if *cold {
		timeout = coldRequestTimeout
	}
	client, err := jetstream.New(connectNATS(c.addresses[server]), jetstream.WithDefaultTimeout(timeout))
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
	// If the first pull request found no route to a consumer on another server, the client would repeat it after 30 s.
	retry("reaching the consumer", func() error {
		batch, err := consumer.FetchNoWait(1)
		if err != nil {
			return err
		}
		for range batch.Messages() { // The stream is still empty, so this loop only waits for the response.
		}
		return batch.Error()
	})
	_, err := consumer.Consume(
		func(message jetstream.Msg) { receive(message.Data()) }, jetstream.PullMaxMessages(prefetchMessages))
	check(err)
}

// createLocalConsumer creates consumers until JetStream, which places them at random, picks the client's own server.
// If the stream has one replica, every consumer runs on that replica's server.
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
		if *replicas == 1 || info.Cluster.Leader == client.Conn().ConnectedServerName() {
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
