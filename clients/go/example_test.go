package peerster_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"strings"
	"time"

	"github.com/peerster/peerster/clients/go"
)

// Ten nodes in virtual time: a text that one of them publishes reaches all.
func ExampleStartNetwork() {
	ctx := context.Background()
	network, err := peerster.StartNetwork(ctx, peerster.Topology("ring", 10))
	if err != nil {
		log.Fatal(err)
	}
	defer network.Close()
	if _, err := network.Node("n1").Send(ctx, "hello"); err != nil {
		log.Fatal(err)
	}
	if err := network.AwaitConverged(ctx, time.Minute); err != nil {
		log.Fatal(err)
	}
	for message, err := range network.Node("n6").Messages(ctx, nil) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(message.Origin, message.Id, message.Text)
	}
	// Output: n1 1 hello
}

// A cut network, and why a rumor has not arrived.
func ExampleNetwork_Partition() {
	ctx := context.Background()
	network, err := peerster.StartNetwork(ctx, peerster.Topology("line", 3))
	if err != nil {
		log.Fatal(err)
	}
	defer network.Close()
	cut, err := network.Partition(ctx, "n3")
	if err != nil {
		log.Fatal(err)
	}
	if _, err := network.Node("n1").Send(ctx, "hello"); err != nil {
		log.Fatal(err)
	}
	err = network.AwaitConverged(ctx, 5*time.Second)
	fmt.Println(peerster.ReasonOf(err))
	if err := network.Heal(ctx, cut); err != nil {
		log.Fatal(err)
	}
	fmt.Println(network.AwaitConverged(ctx, time.Minute))
	// Output:
	// TIMED_OUT
	// <nil>
}

// A watch yields every message once and in order, also across cuts of its connection. Its context says how long it may last.
func ExampleNode_Watch() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	node, err := peerster.StartNode(ctx, "alice")
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
	watch, err := node.Watch(ctx)
	if err != nil {
		log.Fatal(err)
	}
	defer watch.Close()
	if _, err := node.Send(ctx, "hello"); err != nil {
		log.Fatal(err)
	}
	for message, err := range watch.All() {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(message.Text)
		break
	}
	// Output: hello
}

// An error has the canonical code of gRPC, a reason to decide by, and metadata.
func ExampleError() {
	ctx := context.Background()
	node, err := peerster.StartNode(ctx, "alice")
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
	_, err = node.Send(ctx, strings.Repeat("x", 9_000))
	var refused *peerster.Error
	if errors.As(err, &refused) {
		fmt.Println(refused.Code, refused.Reason, refused.Metadata["limit"])
	}
	// Output: InvalidArgument TEXT_TOO_LONG 8192
}

// A grader: what a function finds wrong, and what the nodes were seen to do, make the outcome.
func ExampleGrade() {
	request := peerster.Topology("ring", 5) // request.Program = peerster.Submission("students/ann") for an external program
	result, err := peerster.Grade(context.Background(), request, func(ctx context.Context, network *peerster.Network) ([]string, error) {
		texts, err := network.SendFromAll(ctx)
		if err != nil {
			return nil, err
		}
		if err := network.AwaitConverged(ctx, time.Minute); err != nil {
			return nil, err
		}
		return network.Undelivered(ctx, texts)
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(result, result.Status)
	// Output: PASS 0
}
