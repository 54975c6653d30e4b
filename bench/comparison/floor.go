// Runs the floor (bench/workers/floor.ts), which implements only the two RPCs that the healthy workload calls.

package main

import (
	"context"
	"errors"
	"net"

	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

func startFloor() cluster {
	if *onDisk || *publishers > 1 || *replicas > 1 || *sequential || *fault != "" {
		check(errors.New("-disk, -publishers, -replicas, -sequential and -fault are not supported"))
	}
	addresses := freeAddresses(2 * serverCount)
	c := &peersterCluster{apiAddresses: addresses[:serverCount]}
	var udpPorts []string
	for _, address := range addresses[serverCount:] {
		_, port, err := net.SplitHostPort(address)
		check(err)
		udpPorts = append(udpPorts, port)
	}
	for i, address := range c.apiAddresses {
		args := []string{*program, address, udpPorts[i]}
		if i == 0 {
			args = append(args, udpPorts[1:]...)
		}
		startServer(*node, args...)
	}
	for i := range serverCount {
		client := c.connect(i)
		retry("starting the server", func() error {
			_, err := client.BatchSendMessages(context.Background(), &pb.BatchSendMessagesRequest{})
			return err
		})
		c.publishers = append(c.publishers, client)
	}
	return c
}
