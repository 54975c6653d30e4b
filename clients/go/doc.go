// Package peerster is the Go client for Peerster gossip nodes and networks.
//
// [StartNetwork] and [StartNode] start the peerster program and connect to it. [OpenNetwork] and [Connect] connect
// to a server that is already running. In tests, use package peerstertest, which also stops the nodes when the test
// ends.
//
//	network, err := peerster.StartNetwork(ctx, peerster.WithTopology("ring", 5))
//	if err != nil {
//		return err
//	}
//	defer network.Close()
//	if _, err := network.Node("n1").Send(ctx, "hello"); err != nil {
//		return err
//	}
//	return network.AwaitConverged(ctx)
//
// # Finding the program
//
// The client runs an installed peerster program whose version equals [Version]. If $PEERSTER_PROGRAM is set, the client
// uses only that program. Otherwise it uses the first program with the right version in these locations:
//
//  1. dist/peerster.cjs in the clone from which the client was compiled
//  2. the active Python virtual environment
//  3. .venv or venv in the working directory or its parents, up to the root of the Go module
//  4. the PATH
//
// If there is no such program, the error contains the commands that install it.
//
// # Time
//
// A context deadline is always real time. [WithTimeout] sets network time, which is virtual on the emulated engine.
// By default, virtual time advances only while a call waits, for example [Network.AwaitConverged].
// Inside a testing/synctest bubble, calls fail with reason UNSUPPORTED.
//
// # Applications
//
// An [EventLoop] runs your own application on the nodes, with handlers and timers. On the emulated engine, a seed
// reproduces the run.
//
// # Errors
//
// Failed calls return an [*Error]. Use [ReasonOf] to distinguish errors, for example [ReasonTimedOut] from
// [ReasonUnknownNode].
package peerster
