// Examples for the package documentation.

package peerster_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"strings"
	"time"

	"github.com/peerster/peerster/clients/go"
	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

// This example publishes a message in an emulated ring of ten nodes and reads it at another node.
func ExampleStartNetwork() {
	ctx := context.Background()
	network, err := peerster.StartNetwork(ctx, peerster.WithTopology("ring", 10))
	if err != nil {
		log.Fatal(err)
	}
	defer network.Close()
	if _, err := network.Node("n1").Send(ctx, "hello"); err != nil {
		log.Fatal(err)
	}
	if err := network.AwaitConverged(ctx); err != nil {
		log.Fatal(err)
	}
	for message, err := range network.Node("n6").Messages(ctx, nil) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(message.Origin, message.Id, message.GetText())
	}
	// Output: n1 1 hello
}

// This example isolates one node, which prevents convergence until the partition is healed.
func ExampleNetwork_Partition() {
	ctx := context.Background()
	network, err := peerster.StartNetwork(ctx, peerster.WithTopology("line", 3))
	if err != nil {
		log.Fatal(err)
	}
	defer network.Close()
	cut, err := network.Partition(ctx, []string{"n3"})
	if err != nil {
		log.Fatal(err)
	}
	if _, err := network.Node("n1").Send(ctx, "hello"); err != nil {
		log.Fatal(err)
	}
	err = network.AwaitConverged(ctx, peerster.WithTimeout(5*time.Second))
	fmt.Println(peerster.ReasonOf(err))
	if err := network.Heal(ctx, cut); err != nil {
		log.Fatal(err)
	}
	fmt.Println(network.AwaitConverged(ctx))
	// Output:
	// TIMED_OUT
	// <nil>
}

// This example reads one message from a watch. The context limits the lifetime of the watch.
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
		fmt.Println(message.GetText())
		break
	}
	// Output: hello
}

// This example inspects the gRPC code, the reason and the metadata of an error.
func ExampleError() {
	ctx := context.Background()
	node, err := peerster.StartNode(ctx, "alice")
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
	_, err = node.Send(ctx, strings.Repeat("x", 9_000))
	if failure, ok := errors.AsType[*peerster.Error](err); ok {
		fmt.Println(failure.Code, failure.Reason, failure.Metadata["limit"])
	}
	// Output: InvalidArgument TEXT_TOO_LONG 8192
}

// This example grades nodes by checking that every message is delivered.
func ExampleGrade() {
	// Add the option WithExternal to grade an external program.
	result, err := peerster.Grade(context.Background(), func(ctx context.Context, network *peerster.Network) ([]string, error) {
		texts, err := peerster.SendFromAll(ctx, network)
		if err != nil {
			return nil, err
		}
		if err := network.AwaitConverged(ctx); err != nil {
			return nil, err
		}
		return peerster.CheckDelivery(ctx, network, texts)
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(result, result.ExitCode)
	// Output: PASS 0
}

// This example runs an application on three nodes. Each instance greets the others after one second of virtual time.
func ExampleEventLoop() {
	ctx := context.Background()
	network, err := peerster.StartNetwork(ctx, peerster.WithTopology("line", 3))
	if err != nil {
		log.Fatal(err)
	}
	defer network.Close()
	loop, err := peerster.NewEventLoop(ctx, network)
	if err != nil {
		log.Fatal(err)
	}
	defer loop.Close()

	type greeter struct{ greetings int }
	greeters, err := peerster.StartApplication(ctx, loop, func(_ context.Context, app *peerster.Application) (*greeter, error) {
		instance := &greeter{}
		app.OnMessage(func(context.Context, *pb.NodeMessage) error {
			instance.greetings++
			return nil
		})
		app.CallLater(time.Second, func(ctx context.Context) error {
			_, err := app.Node().Send(ctx, "hello from "+app.Name())
			return err
		})
		return instance, nil
	})
	if err != nil {
		log.Fatal(err)
	}
	if err := loop.RunFor(ctx, time.Minute); err != nil {
		log.Fatal(err)
	}
	for name, instance := range greeters.All() {
		fmt.Println(name, instance.greetings)
	}
	// Output:
	// n1 3
	// n2 3
	// n3 3
}
