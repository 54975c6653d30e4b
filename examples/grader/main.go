// Command grader is an example grader. Ten nodes must deliver every message despite 20% packet loss and a temporary
// partition.
//
//	go -C examples/grader run . -engine processes
//	go -C examples/grader run . -submission path/to/a/students/node
//
// It prints the outcome with its reasons and exits with status 0 (PASS), 1 (FAIL) or 3 (INVALID: the run was
// inconclusive).
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/peerster/peerster/clients/go"
)

var (
	submission = flag.String("submission", "", "directory of the external node to grade (default: the built-in node)")
	seed       = flag.Uint64("seed", 1, "random seed")
	timeout    = flag.Duration("within", 2*time.Minute, "time limit for delivering all messages")
)

// run injects faults, publishes a message at every node, and returns the delivery failures.
func run(ctx context.Context, network *peerster.Network) ([]string, error) {
	partition := peerster.WithDuration(2*time.Second, peerster.Partition([]string{"n1..n5"}))
	if _, err := network.AddFaults(ctx, peerster.Loss(0.2), partition); err != nil {
		return nil, err
	}
	texts, err := peerster.SendFromAll(ctx, network)
	if err != nil {
		return nil, err
	}
	if err := network.AwaitConverged(ctx, peerster.WithTimeout(*timeout)); err != nil {
		return nil, err
	}
	return peerster.CheckDelivery(ctx, network, texts)
}

func main() {
	var engine peerster.Engine
	flag.Func("engine", "engine that runs the nodes: emulated, local or processes", func(name string) (err error) {
		engine, err = peerster.ParseEngine(name)
		return err
	})
	flag.Parse()
	options := []peerster.NetworkOption{peerster.WithTopology("ring", 10), peerster.WithEngine(engine), peerster.WithSeed(*seed)}
	if *submission != "" {
		options = append(options, peerster.WithExternal(peerster.ExternalProgram{Directory: *submission}))
	}
	result, err := peerster.Grade(context.Background(), run, options...)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(result)
	os.Exit(result.ExitCode)
}
