// Runs Serf agents with the default profile, and publishes the messages as user events.

package main

import (
	"context"

	serf "github.com/hashicorp/serf/client"
)

// serfEventBuffer is the capacity of a watcher's channel. Serf's client drops events if the channel is full.
const serfEventBuffer = 1024

type serfCluster struct {
	rpcAddresses []string
	// publisher is connected to server 0.
	publisher *serf.RPCClient
}

func startSerf() cluster {
	requireSingleCalls()
	addresses := freeAddresses(2 * serverCount)
	c := &serfCluster{rpcAddresses: addresses[:serverCount]}
	gossipAddresses := addresses[serverCount:]
	for i, address := range c.rpcAddresses {
		startServer(*program, "agent", "-node="+serverName(i), "-bind="+gossipAddresses[i], "-rpc-addr="+address)
	}
	// The join happens through the RPC API when all agents listen, because -retry-join would wait for at least a second.
	for i := 1; i < serverCount; i++ {
		check(c.connect(i).Close())
	}
	c.publisher = c.connect(0)
	_, err := c.publisher.Join(gossipAddresses[1:], false)
	check(err)
	return c
}

func (c *serfCluster) connect(server int) (client *serf.RPCClient) {
	retry("connecting", func() (err error) {
		client, err = serf.NewRPCClient(c.rpcAddresses[server])
		return err
	})
	return client
}

func (c *serfCluster) watch(server int, receive func([]byte)) {
	events := make(chan map[string]any, serfEventBuffer)
	_, err := c.connect(server).Stream("user", events)
	check(err)
	go func() {
		for event := range events {
			receive(event["Payload"].([]byte))
		}
	}()
}

func (c *serfCluster) send(_ context.Context, _ int, payload []byte) (uint64, error) {
	return 0, c.publisher.UserEvent(subject, payload, false)
}
