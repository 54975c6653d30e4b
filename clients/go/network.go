// This file defines Network, the client for a test network on a network server.

package peerster

import (
	"context"
	"fmt"
	"iter"
	"net/url"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/peerster/peerster/clients/go/internal/config"
	pb "github.com/peerster/peerster/clients/go/peersterv1"
	npb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

// Network is a client for a network of gossip nodes. Get a Network from [StartNetwork] or [OpenNetwork].
//
// Durations are in network time, which is virtual on the emulated engine. Methods that take several node names also
// accept ranges and patterns. The range "n3..n7" selects n3, n7 and all nodes that were added between them. In a pattern,
// "*" matches any characters and "?" matches one character. These methods fail with reason UNKNOWN_NODE if a name does
// not exist, and with INVALID_REQUEST if no name is given.
//
// The server's notes about input that has no effect are logged as warnings with package slog.
//
// A Network is safe for concurrent use. Its methods return errors of type [*Error].
type Network struct {
	// RPC is the generated gRPC client, for RPCs that have no method here. Set Network in each request to Name().
	RPC          npb.NetworkServiceClient
	address      string
	credentials  *loadedCredentials
	name         string
	seed         uint64
	isEmulated   bool
	connection   *grpc.ClientConn
	clients      sync.Map // node name to *Node
	watches      watchSet
	exits        *exitMonitor // nil for a network from OpenNetwork
	warn         func(note string)
	beforeClose  func()      // may be nil
	beforeDelete func()      // may be nil
	afterRun     func(error) // may be nil
	release      func()      // frees what StartNetwork acquired; nil for a network from OpenNetwork
}

// OpenNetwork returns a client for the named network on the running server at address (host:port). The caller must call
// [Network.Close]. The network keeps running until [Network.Delete] is called or the server stops.
//
// If no option describes the network, it must exist, or the call fails with reason UNKNOWN_NETWORK. The name may then be
// empty if the server has exactly one network.
//
// With options such as [WithTopology], OpenNetwork creates the network if it does not exist, and generates a name if name
// is empty. It fails like [StartNetwork], and with reason NAME_IN_USE if the network exists with different options.
//
//	network, err := peerster.OpenNetwork(ctx, "127.0.0.1:10100", "board", peerster.WithTopology("ring", 20))
func OpenNetwork(ctx context.Context, address, name string, options ...NetworkOption) (*Network, error) {
	c, err := configureNetwork(options)
	if err != nil {
		return nil, err
	}
	if c.Name != "" || c.Directory != "" || len(c.ServerFlags) > 0 {
		return nil, invalidRequest("WithName, WithDirectory and WithServerFlags apply only to StartNetwork")
	}
	c.Request.Name, c.Request.OpenExisting = name, name != "" || !c.HasCreationOptions
	return connectNetwork(ctx, address, c)
}

func connectNetwork(ctx context.Context, address string, c *config.Network) (*Network, error) {
	connection, credentials, err := dial(address, c.Connection)
	if err != nil {
		return nil, err
	}
	n := &Network{RPC: npb.NewNetworkServiceClient(connection), address: address, name: c.Request.Name, connection: connection, credentials: credentials, warn: c.Warn}
	summary, err := n.findOrCreate(ctx, c)
	if err != nil {
		_ = connection.Close()
		return nil, err
	}
	n.name, n.seed, n.isEmulated = summary.Name, summary.Seed, summary.Engine == EngineEmulated
	n.beforeClose, n.beforeDelete, n.afterRun = c.BeforeClose, c.BeforeDelete, c.AfterRun
	return n, nil
}

func (n *Network) findOrCreate(ctx context.Context, c *config.Network) (*npb.Network, error) {
	exists := false
	if c.Request.OpenExisting && c.Request.Shape == nil {
		info, err := n.Info(ctx)
		if !c.HasCreationOptions {
			return info.GetNetwork(), err
		}
		exists = err == nil
	}
	if !exists { // An existing network need not have the default topology.
		completeTopology(c.Request)
	}
	trackDirectory(c.Request.Program.GetDirectory())
	trackStrategy(c.Request.Strategy)
	created, err := n.RPC.CreateNetwork(ctx, c.Request)
	n.logNotes(created.GetNotes())
	return created.GetNetwork(), wrap(err)
}

func (n *Network) logNotes(notes []string) {
	for _, note := range notes {
		n.warn(note)
	}
}

// Name returns the network's name on its server.
func (n *Network) Name() string { return n.name }

// Address returns the host:port of the network server's gRPC API.
func (n *Network) Address() string { return n.address }

// Token returns the bearer token for the server, for example for grpcurl. It is empty if the client uses none.
// [StartNetwork] creates a token if the server has TLS, a directory, external programs, custom strategies or attached
// nodes with credentials.
func (n *Network) Token() string { return n.credentials.token }

// WebURL returns the URL of this network in the server's live web UI. It works for as long as the network exists.
//
// The URL contains [Network.Token], if there is one, so treat it as a secret. With TLS and no token, the browser needs a
// client certificate (docs/guides/secure-api.md).
func (n *Network) WebURL() string {
	scheme, login := "http", ""
	if n.credentials.directory != "" {
		scheme = "https"
	}
	if n.Token() != "" {
		login = "?token=" + url.QueryEscape(n.Token())
	}
	return fmt.Sprintf("%s://%s/%s#/%s", scheme, n.address, login, url.PathEscape(n.name))
}

// String returns a description such as "Network(net1 at 127.0.0.1:10100)". It makes no RPC.
func (n *Network) String() string {
	return fmt.Sprintf("Network(%s at %s)", n.name, n.address)
}

// Seed returns the network's random seed.
func (n *Network) Seed() uint64 { return n.seed }

// Close closes the connection and its watches. Unless the network comes from [OpenNetwork], Close also stops the nodes and
// frees their resources. It is safe to call Close more than once.
func (n *Network) Close() error {
	if n.beforeClose != nil {
		n.beforeClose()
	}
	err := closeConnection(n.connection, n.credentials, &n.watches)
	if n.release != nil {
		n.release()
	}
	return err
}

// Delete stops all nodes and deletes the network from its server.
func (n *Network) Delete(ctx context.Context) error {
	if n.beforeDelete != nil {
		n.beforeDelete()
	}
	_, err := n.RPC.DeleteNetwork(ctx, &npb.DeleteNetworkRequest{Network: n.name})
	return wrap(err)
}

// Node returns the client for the named node. It makes no RPC, so an unknown name is reported as UNKNOWN_NODE by the
// first call on the result. The same name always returns the same *Node.
func (n *Network) Node(name string) *Node {
	rpc := pb.NewNodeServiceClient(nodeConnection{network: n, node: name})
	node, _ := n.clients.LoadOrStore(name, &Node{RPC: rpc, address: n.address, credentials: n.credentials, name: name, network: n})
	return node.(*Node)
}

// Nodes returns all nodes in the order in which they were added, including nodes that are down or paused.
func (n *Network) Nodes(ctx context.Context) ([]*Node, error) {
	return n.nodesWhere(ctx, func(*npb.NetworkNode) bool { return true })
}

func (n *Network) nodesWhere(ctx context.Context, matches func(*npb.NetworkNode) bool) ([]*Node, error) {
	var nodes []*Node
	for node, err := range n.NodeStatuses(ctx) {
		if err != nil {
			return nil, err
		}
		if matches(node) {
			nodes = append(nodes, n.Node(node.Name))
		}
	}
	return nodes, nil
}

// findNode returns the server's entry for the named node, or an UNKNOWN_NODE error.
func (n *Network) findNode(ctx context.Context, name string) (*npb.NetworkNode, error) {
	for node, err := range n.NodeStatuses(ctx) {
		if err != nil || node.Name == name {
			return node, err
		}
	}
	message := fmt.Sprintf("node %q not found in the network", name)
	return nil, &Error{Code: codes.NotFound, Reason: ReasonUnknownNode, Message: message}
}

// Watch is like [Node.Watch], but merges the messages of all nodes into one stream. A message appears once for each
// node that accepts it, and its Node field names that node. A message's resume token continues the whole stream,
// including after a restart of the client.
func (n *Network) Watch(ctx context.Context, options ...WatchOption) (*Watch, error) {
	return n.Node("*").Watch(ctx, options...)
}

// SetSpeed sets the number of virtual seconds that pass per real second. At speed 0, the default, time advances as fast
// as possible, but only while a call waits. SetSpeed fails with reason UNSUPPORTED unless the network is emulated.
func (n *Network) SetSpeed(ctx context.Context, speed float64) error {
	_, err := n.RPC.SetSpeed(ctx, &npb.SetSpeedRequest{Network: n.name, Speed: speed})
	return wrap(err)
}

// NodeStatuses returns an iterator over the name, state and addresses of each node, in the order in which the nodes
// were added. Removed nodes are omitted. The iterator stops after yielding an error.
func (n *Network) NodeStatuses(ctx context.Context) iter.Seq2[*npb.NetworkNode, error] {
	return paginate(func(token string) ([]*npb.NetworkNode, string, error) {
		page, err := n.RPC.ListNodes(ctx, &npb.ListNodesRequest{Network: n.name, PageSize: pageSize, PageToken: token})
		return page.GetNodes(), page.GetNextPageToken(), err
	})
}

// Info returns the network's summary, settings and active faults, with its first 1,000 nodes and 10,000 links.
func (n *Network) Info(ctx context.Context) (*npb.GetNetworkResponse, error) {
	response, err := n.RPC.GetNetwork(ctx, &npb.GetNetworkRequest{Network: n.name})
	return response, wrap(err)
}

// AddNode starts a new node and links it to the named neighbors. If name is empty, the server chooses a name. AddNode
// fails with reason NAME_IN_USE if a current or removed node has the name.
func (n *Network) AddNode(ctx context.Context, name string, neighbors ...string) (*Node, error) {
	node := &npb.NewNode{Name: name, Neighbors: neighbors}
	added, err := n.RPC.AddNodes(ctx, &npb.AddNodesRequest{Network: n.name, Nodes: []*npb.NewNode{node}})
	if err != nil {
		return nil, wrap(err)
	}
	return n.Node(added.Nodes[0].Name), nil
}

// Remove stops the named nodes permanently. Their names cannot be reused.
//
// Remove fails with reason HANDOVER_FAILED if a member of a cluster could not hand over its messages, as in [Node.Shutdown],
// or with TIMED_OUT if its process hung. The nodes are removed nevertheless.
func (n *Network) Remove(ctx context.Context, names ...string) error {
	_, err := n.RPC.RemoveNodes(ctx, &npb.RemoveNodesRequest{Network: n.name, Nodes: selectNodes(names...)})
	return wrap(err)
}

// Kill stops the named nodes abruptly, as a crash does. It fails with reason INVALID_STATE if a named node is
// already down, or if no selected node would change.
func (n *Network) Kill(ctx context.Context, names ...string) error {
	_, err := n.RPC.CrashNodes(ctx, &npb.CrashNodesRequest{Network: n.name, Nodes: selectNodes(names...)})
	return wrap(err)
}

// Restart starts the named nodes again, after killing those that are not down. Like real processes, the nodes lose their
// in-memory state, but persistent storage survives. To keep the in-memory state, use [Node.Restart] with [KeepMemory].
func (n *Network) Restart(ctx context.Context, names ...string) error {
	return n.restart(ctx, memoryFor(nil), names)
}

func (n *Network) restart(ctx context.Context, memory npb.NodeMemory, names []string) error {
	_, err := n.RPC.RestartNodes(ctx, &npb.RestartNodesRequest{Network: n.name, Nodes: selectNodes(names...), Memory: memory})
	n.watches.reportRestart()
	return wrap(err)
}

// Pause suspends the named nodes until [Network.Resume] is called. Packets for a paused node are queued or dropped, as
// in a socket buffer. Pause fails with reason INVALID_STATE if a named node is not up, or if no selected node is up.
// Pausing a node that runs in its own process requires POSIX signals, which a server on Windows does not have.
func (n *Network) Pause(ctx context.Context, names ...string) error {
	_, err := n.RPC.PauseNodes(ctx, &npb.PauseNodesRequest{Network: n.name, Nodes: selectNodes(names...)})
	return wrap(err)
}

// Resume continues the named paused nodes. It fails with reason INVALID_STATE if a named node is not paused. Resuming
// "*" succeeds even if no node is paused.
func (n *Network) Resume(ctx context.Context, names ...string) error {
	_, err := n.RPC.ResumeNodes(ctx, &npb.ResumeNodesRequest{Network: n.name, Nodes: selectNodes(names...)})
	return wrap(err)
}

// Link makes the nodes named a and b peers of each other.
func (n *Network) Link(ctx context.Context, a, b string) error {
	_, err := n.RPC.AddLinks(ctx, &npb.AddLinksRequest{Network: n.name, Links: []*npb.NetworkLink{{A: a, B: b}}})
	return wrap(err)
}

// Unlink removes the link between the nodes named a and b, and removes each node from the other's peers. It fails
// with reason INVALID_STATE if the nodes are not linked.
func (n *Network) Unlink(ctx context.Context, a, b string) error {
	_, err := n.RPC.RemoveLinks(ctx, &npb.RemoveLinksRequest{Network: n.name, Links: []*npb.NetworkLink{{A: a, B: b}}})
	return wrap(err)
}

// MoveOption configures [Network.Move].
type MoveOption func(*npb.MoveNodeRequest)

// WithSpeed makes a node travel in a straight line, at the given distance per second of network time. By default, and
// with a speed of 0, the node is placed at once.
func WithSpeed(speed float64) MoveOption {
	return func(request *npb.MoveNodeRequest) { request.Speed = speed }
}

// Move places the named node, or starts to move it, and returns the travel time without waiting for the arrival. Placed
// nodes are linked while they are within the distance of [WithRadioRange]. The node can be down or paused, and the call
// replaces its earlier journey. Move fails with reason INVALID_STATE if the network has no radio range, or if a node
// without a position has a speed.
//
//	travelTime, err := network.Move(ctx, "n1", 300, 400, peerster.WithSpeed(50))
func (n *Network) Move(ctx context.Context, name string, x, y float64, options ...MoveOption) (time.Duration, error) {
	request := &npb.MoveNodeRequest{Network: n.name, Node: name, X: x, Y: y}
	for _, option := range options {
		option(request)
	}
	response, err := n.RPC.MoveNode(ctx, request)
	return response.GetDuration().AsDuration(), wrap(err)
}

// AddFaults injects the faults and returns their IDs for [Network.Heal]. If any fault is invalid, none is injected. A
// fault that cannot affect any packet is logged as a warning.
//
//	ids, err := network.AddFaults(ctx, peerster.Loss(0.2), peerster.Delay(time.Second, peerster.At("n1")))
func (n *Network) AddFaults(ctx context.Context, faults ...Fault) ([]string, error) {
	if len(faults) == 0 {
		return nil, invalidRequest("no faults given: pass at least one fault, for example Loss(0.2)")
	}
	request := &npb.AddFaultsRequest{Network: n.name}
	for _, fault := range faults {
		if fault.err != nil {
			return nil, fault.err
		}
		request.Faults = append(request.Faults, fault.message)
	}
	added, err := n.RPC.AddFaults(ctx, request)
	n.logNotes(added.GetNotes())
	return added.GetIds(), wrap(err)
}

// Partition drops all packets between the given groups of nodes, and returns the fault's ID for [Network.Heal]. Nodes
// that are in no group form one more group. Use [Names] to build a group from nodes. Partition fails with reason
// INVALID_REQUEST if no group is given or a name appears twice.
//
//	// Three groups: n1 and n2; n3; all other nodes.
//	id, err := network.Partition(ctx, []string{"n1", "n2"}, []string{"n3"})
func (n *Network) Partition(ctx context.Context, groups ...[]string) (string, error) {
	ids, err := n.AddFaults(ctx, Partition(groups...))
	if err != nil {
		return "", err
	}
	return ids[0], nil
}

// InjectRandomFaults schedules random faults for the given duration of network time, and returns immediately.
//
// The seed determines the faults. Each call uses a random subset of the kinds. The faults can overlap, and each
// lasts from a millisecond to 8 seconds or half of the duration, whichever is longer.
// At the end, these faults are healed and their nodes run again. The caller's own faults
// remain, and nodes that the caller kills or pauses stay that way. InjectRandomFaults fails with reason INVALID_REQUEST
// if a kind is unknown or the duration is not positive.
//
// In virtual time with an open event loop, a third of the seeds aim at races instead, if delays and crashes are
// allowed. These seeds delay every packet, and often restart a node just after its application has sent a reply.
//
// Without storage, these faults can interleave the messages that a node publishes before and after a crash. If their order
// matters, create the network with [WithStorage], or put a version in the payload.
//
//	err := network.InjectRandomFaults(ctx, 10*time.Second, peerster.WithFaultNodes("n1..n3"))
func (n *Network) InjectRandomFaults(ctx context.Context, duration time.Duration, options ...RandomFaultOption) error {
	faults := &npb.RandomFaults{Duration: durationpb.New(duration)}
	for _, option := range options {
		if err := option(faults); err != nil {
			return err
		}
	}
	_, err := n.RPC.RunTimeline(ctx, &npb.RunTimelineRequest{Network: n.name, RandomFaults: faults})
	return wrap(err)
}

// Heal removes the faults with the given IDs, or all faults if no ID is given. It fails with reason UNKNOWN_FAULT if an
// ID never existed.
func (n *Network) Heal(ctx context.Context, ids ...string) error {
	_, err := n.RPC.HealFaults(ctx, &npb.HealFaultsRequest{Network: n.name, Ids: ids})
	return wrap(err)
}

// Advance runs the network for the given duration and returns the time since the network was created. An emulated
// network runs as fast as possible. On other engines, the call waits in real time.
//
// Advance fails with reason INVALID_STATE if an [EventLoop] has applications in virtual time, which the call would skip.
// Use [EventLoop.RunFor] instead. The loop's handlers can still call Advance.
func (n *Network) Advance(ctx context.Context, duration time.Duration) (time.Duration, error) {
	if err := n.checkWait(ctx, "Advance"); err != nil {
		return 0, err
	}
	now, err := n.RPC.Advance(ctx, &npb.AdvanceRequest{Network: n.name, Duration: durationpb.New(duration)})
	return now.GetTime().AsDuration(), wrap(err)
}

// AwaitConverged waits until the network has settled. Every running or paused node then has every rumor that any of
// those nodes has, watches can deliver those rumors, and no private message is in flight. With membership, member states
// and tags are up to date, and the nodes have found their neighbors. To wait for a condition of your application, use an
// event loop.
//
// AwaitConverged fails with reason TIMED_OUT after 60 seconds of network time, or as set by [WithTimeout]. The error
// describes what has not settled. The reason is INVALID_STATE if nodes in the course mode have different messages under
// one ID, or if the call would skip the applications of an event loop, as described for [Network.Advance].
// The reason is PROGRAM_FAILED while a node is down because its program exited by itself.
func (n *Network) AwaitConverged(ctx context.Context, options ...TimeoutOption) error {
	if err := n.checkWait(ctx, "AwaitConverged"); err != nil {
		return err
	}
	_, err := n.RPC.AwaitConverged(ctx, &npb.AwaitConvergedRequest{Network: n.name, Timeout: waitTimeout(networkWaitTimeout, options)})
	return wrap(err)
}

// Output returns the last limit lines that the named node printed, or would print if it were a process. A limit of
// 0 returns all retained lines. Unless the nodes are processes, Output fails with reason INVALID_STATE if the
// network was created without [WithMaxOutputLines].
func (n *Network) Output(ctx context.Context, node string, limit uint32) ([]string, error) {
	list, err := n.RPC.ListOutputLines(ctx, &npb.ListOutputLinesRequest{Network: n.name, Node: node, Limit: limit})
	return list.GetLines(), wrap(err)
}

// Report returns the network's statistics since its creation, and its result.
func (n *Network) Report(ctx context.Context) (*npb.GetReportResponse, error) {
	report, err := n.RPC.GetReport(ctx, &npb.GetReportRequest{Network: n.name})
	return report, wrap(err)
}

// Result returns the outcome of the run so far, with the requirements that the nodes violated. Each failure describes a
// problem that the caller found and counts as a failed assertion. See docs/concepts/outcomes.md.
func (n *Network) Result(ctx context.Context, failures ...string) (*RunResult, error) {
	report, err := n.RPC.GetReport(ctx, &npb.GetReportRequest{Network: n.name, Failures: failures})
	if err != nil {
		return nil, wrap(err)
	}
	return newRunResult(report.GetResult()), nil
}

// Names returns the names of the nodes, for methods that select nodes by name.
//
//	id, err := network.Partition(ctx, peerster.Names(alice, bob), peerster.Names(carol))
func Names(nodes ...*Node) []string {
	names := make([]string, len(nodes))
	for i, node := range nodes {
		names[i] = node.Name()
	}
	return names
}

func selectNodes(names ...string) *npb.NodeSelection {
	if len(names) == 1 && names[0] == "*" {
		return &npb.NodeSelection{All: true}
	}
	return &npb.NodeSelection{Names: names}
}
