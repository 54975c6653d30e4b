// Grades a node: ten of them must deliver everything, with 20 % of the datagrams lost and across a partition that heals.
//
//	go -C examples/grader run . -engine processes
//	go -C examples/grader run . -submission path/to/a/students/node
//
// PASS (exit status 0), FAIL (1) with what was broken by whom, or INVALID (3): something was, but the machine was not fit to decide.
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
	submission = flag.String("submission", "", "the directory of an external node, in place of Peerster's")
	seed       = flag.Uint64("seed", 1, "of all random choices")
	within     = flag.Duration("within", 2*time.Minute, "until everything has arrived")
)

// play returns what is wrong with the nodes.
func play(ctx context.Context, network *peerster.Network) ([]string, error) {
	cut := peerster.Lasting(2*time.Second, peerster.Partition("n1..n5"))
	if _, err := network.AddFaults(ctx, peerster.Loss(0.2), cut); err != nil {
		return nil, err
	}
	texts, err := network.SendFromAll(ctx)
	if err != nil {
		return nil, err
	}
	if err := network.AwaitConverged(ctx, *within); err != nil {
		return nil, err
	}
	return network.Undelivered(ctx, texts)
}

func main() {
	request := peerster.Topology("ring", 10)
	flag.Func("engine", "what runs the nodes: emulated, local or processes", func(name string) (err error) {
		request.Engine, err = peerster.Engine(name)
		return err
	})
	flag.Parse()
	request.Seed, request.Program = seed, peerster.Submission(*submission)
	result, err := peerster.Grade(context.Background(), request, play)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(result)
	os.Exit(result.Status)
}
