// Package peerster drives Peerster gossip nodes and whole networks of them. Package peerstertest starts them in tests.
//
// [StartNetwork] and [StartNode] start Peerster's program, which is found as $PEERSTER_PROGRAM, in the repository around the working directory, or
// on the PATH; [ConnectNetwork] and [Connect] drive what runs. Calls end with their context and fail with an [Error].
package peerster
