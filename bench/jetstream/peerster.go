// Runs Peerster nodes with a cluster key and the default settings.

package main

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"

	pb "github.com/peerster/peerster/clients/go/peersterv1"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

type peersterCluster struct {
	apiAddresses []string
	publishers   []pb.NodeServiceClient
	minReplicas  uint32
}

func startPeerster() cluster {
	key := filepath.Join(*directory, "cluster.key")
	if output, err := exec.Command("node", *program, "cluster-key", "create", key).CombinedOutput(); err != nil {
		check(fmt.Errorf("cannot create a cluster key: %w: %s", err, output))
	}
	addresses := freeAddresses(2 * serverCount)
	c, gossipAddresses := &peersterCluster{apiAddresses: addresses[:serverCount]}, addresses[serverCount:]
	for i, address := range c.apiAddresses {
		_, port, err := net.SplitHostPort(address)
		check(err)
		args := []string{
			*program, "node", "--name=" + serverName(i), "--ui-port=" + port, "--gossip-addr=" + gossipAddresses[i],
			"--join=" + gossipAddresses[0], "--cluster-key=" + key, "--output=none", "--log-level=error",
		}
		if *onDisk {
			// JetStream also acknowledges a message when a majority has written it, without waiting for a sync.
			args = append(args, "--data="+filepath.Join(*directory, serverName(i)), "--sync=interval")
			c.minReplicas = serverCount/2 + 1
		}
		startServer("node", args...)
	}
	for i := range serverCount {
		client := c.connect(i)
		retry(func() error { return checkMembers(client) })
		c.publishers = append(c.publishers, client)
	}
	return c
}

// checkMembers returns an error unless the node lists all members, each with enough neighbors for a majority.
func checkMembers(client pb.NodeServiceClient) error {
	response, err := client.ListMembers(context.Background(), &pb.ListMembersRequest{})
	if err != nil {
		return err
	}
	ready := 0
	for _, member := range response.Members {
		if member.State == pb.MemberState_MEMBER_STATE_ALIVE && len(member.Neighbors) >= serverCount/2 {
			ready++
		}
	}
	if ready < serverCount {
		return fmt.Errorf("only %d of %d members are ready", ready, serverCount)
	}
	return nil
}

func (c *peersterCluster) connect(server int) pb.NodeServiceClient {
	// Wait for the port first, because gRPC backs off for a second after a refused connection.
	retry(func() error {
		probe, err := net.Dial("tcp", c.apiAddresses[server])
		if err != nil {
			return err
		}
		return probe.Close()
	})
	connection, err := grpc.NewClient(c.apiAddresses[server], grpc.WithTransportCredentials(insecure.NewCredentials()))
	check(err)
	return pb.NewNodeServiceClient(connection)
}

func (c *peersterCluster) watch(server int, receive func([]byte)) {
	stream, err := c.connect(server).WatchRumors(context.Background(), &pb.WatchRumorsRequest{})
	check(err)
	_, err = stream.Recv() // The first response confirms the subscription.
	check(err)
	go func() {
		for {
			response, err := stream.Recv()
			if stopping.Load() {
				return
			}
			check(err)
			for _, message := range response.GetBatch().GetMessages() {
				receive(message.GetData())
			}
		}
	}()
}

func (c *peersterCluster) publish(server int, payloads [][]byte) {
	request := &pb.BatchSendMessagesRequest{Data: payloads, MinReplicas: c.minReplicas}
	_, err := c.publishers[server].BatchSendMessages(context.Background(), request)
	check(err)
}
