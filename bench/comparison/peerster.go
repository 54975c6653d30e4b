// Runs Peerster nodes.

package main

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	peerster "github.com/peerster/peerster/clients/go"
	pb "github.com/peerster/peerster/clients/go/peersterv1"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
)

type peersterCluster struct {
	apiAddresses    []string
	publishers      []pb.NodeServiceClient
	gossipAddresses []string
	// stopWatch ends the latest watch of each server, so that killing the server is not an error.
	stopWatch [serverCount]context.CancelFunc
}

// startPeerster starts nodes that have the default settings.
func startPeerster() cluster {
	commonFlags := []string{"--log-level=error"}
	if !*cold {
		commonFlags = append(commonFlags, "--output=none")
	}
	if *encrypt {
		key := filepath.Join(*directory, "cluster.key")
		if output, err := exec.Command(*node, *program, "cluster-key", "create", key).CombinedOutput(); err != nil {
			check(fmt.Errorf("cannot create a cluster key: %w: %s", err, output))
		}
		commonFlags = append(commonFlags, "--cluster-key="+key)
	}
	addresses := freeAddresses(2 * serverCount)
	c := &peersterCluster{apiAddresses: addresses[:serverCount], gossipAddresses: addresses[serverCount:]}
	if *noLoopback {
		for i, address := range c.gossipAddresses {
			c.gossipAddresses[i] = strings.Replace(address, "127.0.0.1", interfaceAddress(), 1)
		}
	}
	for i, address := range c.apiAddresses {
		_, port, err := net.SplitHostPort(address)
		check(err)
		args := []string{
			*program, "node", "--name=" + serverName(i), "--ui-port=" + port, "--gossip-addr=" + c.gossipAddresses[i],
		}
		args = slices.Concat(args, c.topologyFlags(i), commonFlags)
		if *onDisk {
			// JetStream also acknowledges a message without waiting for a sync.
			args = append(args, "--data="+filepath.Join(*directory, serverName(i)), "--sync=interval")
		}
		startServer(*node, args...)
	}
	for i := range serverCount {
		client := c.connect(i)
		if !*cold {
			retry("joining the cluster", func() error { return checkMembers(client) })
		}
		c.publishers = append(c.publishers, client)
	}
	return c
}

// topologyFlags returns the flags that determine a node's neighbors. Five members that join through a seed node are all
// neighbors, so none has to relay. The relay fault therefore uses fixed links, without the link between the clients'
// servers. With -cold, the nodes have fixed links to each other and no membership protocol, which is the default.
func (c *peersterCluster) topologyFlags(server int) []string {
	if *fault != "relay" && !*cold {
		return []string{"--join=" + c.gossipAddresses[0]}
	}
	var flags []string
	var unlinked []int
	if *fault == "relay" {
		flags, unlinked = []string{"--membership"}, []int{publisherServer, watcherServer}
	}
	for peer, address := range c.gossipAddresses {
		if peer != server && !(slices.Contains(unlinked, peer) && slices.Contains(unlinked, server)) {
			flags = append(flags, "--peers="+address)
		}
	}
	return flags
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

// connect uses Peerster's Go client, so that the connection has the same options as a user's connection.
func (c *peersterCluster) connect(server int) pb.NodeServiceClient {
	// By default, gRPC backs off for seconds after a refused connection, which would add to the time to catch up.
	reconnect := grpc.WithConnectParams(grpc.ConnectParams{
		Backoff:           backoff.Config{BaseDelay: retryInterval(), Multiplier: 1, MaxDelay: retryInterval()},
		MinConnectTimeout: retryTimeout,
	})
	client, err := peerster.Connect(c.apiAddresses[server], peerster.WithDialOptions(reconnect))
	check(err)
	return client.RPC
}

func (c *peersterCluster) watch(server int, receive func([]byte)) {
	ctx, cancel := context.WithCancel(context.Background())
	c.stopWatch[server] = cancel
	stream, err := c.connect(server).WatchRumors(ctx, &pb.WatchRumorsRequest{}, grpc.WaitForReady(true))
	check(err)
	_, err = stream.Recv() // The first response confirms the subscription.
	check(err)
	go func() {
		for {
			response, err := stream.Recv()
			if stopping.Load() || ctx.Err() != nil {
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
	request := &pb.BatchSendMessagesRequest{Data: payloads, MinReplicas: uint32(*replicas)}
	_, err := c.publishers[server].BatchSendMessages(context.Background(), request)
	check(err)
}

func (c *peersterCluster) send(ctx context.Context, server int, payload []byte) (uint64, error) {
	request := &pb.SendMessageRequest{Payload: &pb.SendMessageRequest_Data{Data: payload}, MinReplicas: uint32(*replicas)}
	response, err := c.publishers[server].SendMessage(ctx, request)
	return uint64(response.GetId()), err
}

func (c *peersterCluster) lastStored(server int) (uint64, error) {
	message, err := c.lastMessage(server)
	return uint64(message.GetId()), err
}

func (c *peersterCluster) relay() int {
	message, err := c.lastMessage(watcherServer)
	check(err)
	relay := slices.Index(c.gossipAddresses, message.ReceivedFrom)
	if relay < 0 || relay == publisherServer {
		check(fmt.Errorf("the watcher's last message came from %q, which is not a relay", message.ReceivedFrom))
	}
	return relay
}

func (c *peersterCluster) lastMessage(server int) (*pb.NodeMessage, error) {
	request := &pb.ListMessagesRequest{NewestFirst: true, PageSize: 1}
	response, err := c.publishers[server].ListMessages(context.Background(), request)
	if err != nil {
		return nil, err
	}
	if len(response.Messages) == 0 {
		return nil, fmt.Errorf("server %d has no messages", server)
	}
	return response.Messages[0], nil
}
