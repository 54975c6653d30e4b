// Runs the floor (bench/workers/floor.ts), which implements only the RPCs that publish and watch messages.

package main

import (
	"errors"
	"net"
)

func startFloor() cluster {
	if *onDisk || *publishers > 1 || *fault != "" {
		check(errors.New("-disk, -publishers and -fault are not supported"))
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
		} else if i < int(*replicas) {
			args = append(args, "--replica")
		}
		if *encrypt {
			args = append(args, "--encrypt")
		}
		startServer(*node, args...)
	}
	for i := range serverCount {
		c.publishers = append(c.publishers, c.connect(i))
	}
	return c
}
