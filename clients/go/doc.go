// Package peerster is the Go client for Peerster gossip nodes and networks.
//
// [StartNetwork] and [StartNode] start the peerster program and connect to it. [ConnectNetwork] and [Connect] connect
// to a server that is already running. In tests, use package peerstertest, which also stops the nodes when the test
// ends.
//
//	network, err := peerster.StartNetwork(ctx, peerster.Topology("ring", 5))
//	if err != nil {
//		return err
//	}
//	defer network.Close()
//	if _, err := network.Node("n1").Send(ctx, "hello"); err != nil {
//		return err
//	}
//	return network.AwaitConverged(ctx, time.Minute)
//
// # Finding the program
//
// The client uses $PEERSTER_PROGRAM if it is set. Otherwise it looks for dist/peerster.cjs in the clone from which it
// was compiled, and then for peerster on the PATH. To build the program and add the client to your module, run
// "/path/to/peerster/scripts/install.sh go" in the module's directory.
//
// # Time
//
// A context deadline is always real time. A timeout parameter is network time, which is virtual on the emulated engine.
// By default, virtual time advances only while a call waits, for example [Network.AwaitConverged].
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
