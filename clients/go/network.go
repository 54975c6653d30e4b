// This file defines Network, the client for a test network on a network server.

package peerster

import (
	"context"
	"fmt"
	"iter"
	"log"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/peerster/peerster/clients/go/internal/program"
	pb "github.com/peerster/peerster/clients/go/peersterv1"
	npb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

// Network is a client for a network of gossip nodes. Get a Network from [StartNetwork], [CreateNetwork], [OpenNetwork]
// or [ConnectNetwork].
//
// Durations are in network time, which is virtual on the emulated engine. Methods that take several node names also
// accept the ranges and patterns of [Select], and fail with reason UNKNOWN_NODE if a name does not exist.
//
// A Network is safe for concurrent use. Its methods return errors of type [*Error].
type Network struct {
	// RPC is the generated gRPC client, for RPCs that have no method here. Set Network in each request to Name().
	RPC        npb.NetworkServiceClient
	nodes      pb.NodeServiceClient
	address    string
	name       string
	seed       uint64
	existed    bool
	notes      []string
	connection *grpc.ClientConn
	process    *program.Process // nil unless StartNetwork started the server
	clients    sync.Map         // node name to *Node
	isEmulated bool             // false if the engine is unknown
}

// ConnectNetwork returns a client for the named network on the server at address (host:port). The name may be empty if
// the server has exactly one network. The connection is established on the first call. The caller must call
// [Network.Close]. See [Connect] for the options and errors.
//
//	network, err := peerster.ConnectNetwork("127.0.0.1:10100", "board")
func ConnectNetwork(address, name string, options ...grpc.DialOption) (*Network, error) {
	connection, err := dial(address, options)
	if err != nil {
		return nil, err
	}
	nodes := pb.NewNodeServiceClient(connection)
	return &Network{RPC: npb.NewNetworkServiceClient(connection), nodes: nodes, address: address, name: name, connection: connection}, nil
}

// CreateNetwork creates a network on the running server at address (host:port). The network keeps running after
// [Network.Close]; use [Network.Delete] to stop it. See [Connect] for the options.
//
// CreateNetwork fails with reason INVALID_REQUEST or INVALID_SETTING if the request is invalid, with NAME_IN_USE if the
// name is taken, and with PROGRAM_FAILED if an external program fails to build or start.
//
//	network, err := peerster.CreateNetwork(ctx, "127.0.0.1:10100", peerster.Topology("ring", 5))
func CreateNetwork(ctx context.Context, address string, request *npb.CreateNetworkRequest, options ...grpc.DialOption) (*Network, error) {
	network, err := ConnectNetwork(address, "", options...)
	if err != nil {
		return nil, err
	}
	created, err := network.RPC.CreateNetwork(ctx, request)
	if err != nil {
		_ = network.Close()
		return nil, wrap(err)
	}
	network.name, network.seed, network.existed, network.notes = created.Network.Name, created.Network.Seed, created.Existed, created.Notes
	logNotes(created.Notes)
	network.isEmulated = created.Network.Engine == EngineEmulated
	return network, nil
}

// OpenNetwork is like [CreateNetwork], but returns the existing network if the server already has one with this name.
// Every field that is set in request must match the request that created that network, or the call fails with
// codes.AlreadyExists.
//
// The network exists until it is deleted or the server stops.
func OpenNetwork(ctx context.Context, address, name string, request *npb.CreateNetworkRequest, options ...grpc.DialOption) (*Network, error) {
	openRequest := &npb.CreateNetworkRequest{}
	proto.Merge(openRequest, request)
	openRequest.Name, openRequest.OpenExisting = name, true
	return CreateNetwork(ctx, address, openRequest, options...)
}

// Existed reports whether [OpenNetwork] found an existing network instead of creating one.
func (n *Network) Existed() bool { return n.existed }

// Notes returns the server's notes about any input that it ignored and any defaults that it applied when creating the
// network. They are also written to the standard logger.
func (n *Network) Notes() []string { return n.notes }

// Name returns the network's name on its server. It is empty if [ConnectNetwork] was called without a name.
func (n *Network) Name() string { return n.name }

// Address returns the host:port of the network server's gRPC API.
func (n *Network) Address() string { return n.address }

// String returns a description such as "Network(net1 at 127.0.0.1:10100)". It makes no RPC.
func (n *Network) String() string {
	if n.name == "" {
		return fmt.Sprintf("Network(%s)", n.address)
	}
	return fmt.Sprintf("Network(%s at %s)", n.name, n.address)
}

// Seed returns the network's random seed, or 0 for a network from [ConnectNetwork].
func (n *Network) Seed() uint64 { return n.seed }

// Close closes the connection and, if [StartNetwork] started the server, stops the server and its nodes. It is safe to
// call Close more than once.
func (n *Network) Close() error { return closeAndStop(n.connection, n.process) }

// Delete stops all nodes and deletes the network from its server.
func (n *Network) Delete(ctx context.Context) error {
	_, err := n.RPC.DeleteNetwork(ctx, &npb.DeleteNetworkRequest{Network: n.name})
	return wrap(err)
}

// Node returns the client for the named node. It makes no RPC, so an unknown name is reported as UNKNOWN_NODE by the
// first call on the result. The same name always returns the same *Node.
func (n *Network) Node(name string) *Node {
	node, _ := n.clients.LoadOrStore(name, &Node{RPC: n.nodes, address: n.address, name: name, network: n})
	return node.(*Node)
}

// Nodes returns all nodes in the order in which they were added, including nodes that are down or paused.
func (n *Network) Nodes(ctx context.Context) ([]*Node, error) {
	return n.nodesWhere(ctx, func(*npb.NetworkNode) bool { return true })
}

// RunningNodes returns the nodes that are neither down nor paused, in the order in which they were added.
func (n *Network) RunningNodes(ctx context.Context) ([]*Node, error) {
	return n.nodesWhere(ctx, func(node *npb.NetworkNode) bool { return node.State == NodeUp })
}

// Len returns the number of nodes, including nodes that are down or paused.
func (n *Network) Len(ctx context.Context) (int, error) {
	response, err := n.Info(ctx)
	return int(response.GetNetwork().GetNodeCount()), err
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
	message := fmt.Sprintf("node %q not found in %v", name, n)
	return nil, &Error{Code: codes.NotFound, Reason: ReasonUnknownNode, Message: message}
}

// Watch is like [Node.Watch], but merges the messages of all nodes into one stream. A message appears once for each
// node that accepts it, and its Node field names that node. A message's resume token continues the whole stream,
// including after a restart of the client.
func (n *Network) Watch(ctx context.Context, options ...WatchOption) (*Watch, error) {
	return n.Node("*").Watch(ctx, options...)
}

// Events opens a stream of the node, link, packet and fault events that match filter. A nil filter matches all events.
// The first response confirms the subscription. The stream ends when ctx is done and does not reconnect.
func (n *Network) Events(ctx context.Context, filter *npb.NetworkEventFilter) (npb.NetworkService_WatchNetworkClient, error) {
	events, err := n.RPC.WatchNetwork(ctx, &npb.WatchNetworkRequest{Network: n.name, Filter: filter})
	return events, wrap(err)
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
func (n *Network) Remove(ctx context.Context, names ...string) error {
	_, err := n.RPC.RemoveNodes(ctx, &npb.RemoveNodesRequest{Network: n.name, Nodes: Select(names...)})
	return wrap(err)
}

// Kill stops the named nodes abruptly, as a crash does. Nodes that are already down are not affected.
func (n *Network) Kill(ctx context.Context, names ...string) error {
	_, err := n.RPC.CrashNodes(ctx, &npb.CrashNodesRequest{Network: n.name, Nodes: Select(names...)})
	return wrap(err)
}

// Restart starts the named nodes again after [Network.Kill]. Like real processes, the nodes lose their in-memory state,
// but persistent storage survives. Running nodes are not affected, so "*" restarts every node that is down. Restart
// fails with reason INVALID_STATE if a named node is paused.
func (n *Network) Restart(ctx context.Context, names ...string) error {
	return n.restart(ctx, memoryFor(nil), names)
}

// RestartWith is like [Network.Restart] with an option. It fails with reason UNSUPPORTED if the engine does not
// support the option.
//
//	err := network.RestartWith(ctx, peerster.KeepMemory(), "n1", "n2")
func (n *Network) RestartWith(ctx context.Context, option RestartOption, names ...string) error {
	return n.restart(ctx, memoryFor([]RestartOption{option}), names)
}

func (n *Network) restart(ctx context.Context, memory npb.NodeMemory, names []string) error {
	_, err := n.RPC.RestartNodes(ctx, &npb.RestartNodesRequest{Network: n.name, Nodes: Select(names...), Memory: memory})
	return wrap(err)
}

// Pause suspends the named nodes until [Network.Resume] is called. Packets for a paused node are queued or dropped, as
// in a socket buffer. Pause fails with reason INVALID_STATE if a named node is down. Pausing a node that runs in
// its own process requires POSIX signals, so it is not available if the server runs on Windows.
func (n *Network) Pause(ctx context.Context, names ...string) error {
	_, err := n.RPC.PauseNodes(ctx, &npb.PauseNodesRequest{Network: n.name, Nodes: Select(names...)})
	return wrap(err)
}

// Resume continues the named paused nodes. It fails with reason INVALID_STATE if a named node is down.
func (n *Network) Resume(ctx context.Context, names ...string) error {
	_, err := n.RPC.ResumeNodes(ctx, &npb.ResumeNodesRequest{Network: n.name, Nodes: Select(names...)})
	return wrap(err)
}

// Link makes the nodes named a and b peers of each other.
func (n *Network) Link(ctx context.Context, a, b string) error {
	_, err := n.RPC.AddLinks(ctx, &npb.AddLinksRequest{Network: n.name, Links: []*npb.NetworkLink{{A: a, B: b}}})
	return wrap(err)
}

// Unlink removes the link between the nodes named a and b, and removes each node from the other's peers.
func (n *Network) Unlink(ctx context.Context, a, b string) error {
	_, err := n.RPC.RemoveLinks(ctx, &npb.RemoveLinksRequest{Network: n.name, Links: []*npb.NetworkLink{{A: a, B: b}}})
	return wrap(err)
}

// AddFaults injects the faults and returns their IDs for [Network.Heal]. Build faults with [Loss], [Delay],
// [Duplication], [MTU], [Slow], [Partition] and [WithDuration]. A fault that cannot affect any packet is reported on
// the standard logger.
func (n *Network) AddFaults(ctx context.Context, faults ...*npb.Fault) ([]string, error) {
	added, err := n.RPC.AddFaults(ctx, &npb.AddFaultsRequest{Network: n.name, Faults: faults})
	logNotes(added.GetNotes())
	return added.GetIds(), wrap(err)
}

// logNotes writes the server's notes, which report input that has no effect, to the standard logger.
func logNotes(notes []string) {
	for _, note := range notes {
		log.Print("peerster: ", note)
	}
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

// Faults returns the active faults.
func (n *Network) Faults(ctx context.Context) ([]*npb.Fault, error) {
	return collectPages(func(token string) ([]*npb.Fault, string, error) {
		page, err := n.RPC.ListFaults(ctx, &npb.ListFaultsRequest{Network: n.name, PageToken: token})
		return page.GetFaults(), page.GetNextPageToken(), err
	})
}

// Heal removes the faults with the given IDs, or all faults if no ID is given. It fails with reason UNKNOWN_FAULT if an
// ID never existed.
func (n *Network) Heal(ctx context.Context, ids ...string) error {
	_, err := n.RPC.HealFaults(ctx, &npb.HealFaultsRequest{Network: n.name, Ids: ids})
	return wrap(err)
}

// Advance runs the network for the given duration and returns the time since the network was created. An emulated
// network runs as fast as possible. On other engines, the call waits in real time.
func (n *Network) Advance(ctx context.Context, duration time.Duration) (time.Duration, error) {
	now, err := n.RPC.Advance(ctx, &npb.AdvanceRequest{Network: n.name, Duration: durationpb.New(duration)})
	return now.GetTime().AsDuration(), wrap(err)
}

// RunUntilDelivered runs the network until the named nodes have every rumor that vector covers, or until the timeout
// expires. It reports whether the rumors were delivered. A timeout is not an error.
func (n *Network) RunUntilDelivered(ctx context.Context, vector VersionVector, timeout time.Duration, names ...string) (bool, error) {
	condition := &npb.DeliveredCondition{Nodes: Select(names...), VersionVector: fromVector(vector)}
	request := &npb.RunUntilRequest{Network: n.name, Condition: &npb.RunUntilRequest_Delivered{Delivered: condition}, Timeout: durationpb.New(timeout)}
	response, err := n.RPC.RunUntil(ctx, request)
	return response.GetConditionMet(), wrap(err)
}

// AwaitConverged waits until the network has settled. Every running or paused node then has every rumor that any of
// those nodes has, watches can deliver those rumors, and no private message is in flight. With membership, member states
// and tags are up to date, and the nodes have found their neighbors. To wait for a condition of your application, use an
// event loop.
//
// If the timeout expires, AwaitConverged fails with reason TIMED_OUT, and the error describes what has not settled.
func (n *Network) AwaitConverged(ctx context.Context, timeout time.Duration) error {
	_, err := n.RPC.AwaitConverged(ctx, &npb.AwaitConvergedRequest{Network: n.name, Timeout: durationpb.New(timeout)})
	return wrap(err)
}

// Explain reports whether the network has converged and, if not, which rumors are missing and why. The response
// also lists the private messages and downloads that have not arrived.
func (n *Network) Explain(ctx context.Context) (*npb.ExplainResponse, error) {
	explanation, err := n.RPC.Explain(ctx, &npb.ExplainRequest{Network: n.name})
	return explanation, wrap(err)
}

// ExplainRumor reports why one rumor has not reached one node.
func (n *Network) ExplainRumor(ctx context.Context, rumor *npb.RumorAtNode) (*npb.ExplainResponse, error) {
	explanation, err := n.RPC.Explain(ctx, &npb.ExplainRequest{Network: n.name, Rumor: rumor})
	return explanation, wrap(err)
}

// ExplainPrivate reports the path and outcome of the recent private messages from origin to destination. An empty name
// matches every node.
func (n *Network) ExplainPrivate(ctx context.Context, origin, destination string) (*npb.ExplainResponse, error) {
	query := &npb.PrivateMessageQuery{Origin: origin, Destination: destination}
	explanation, err := n.RPC.Explain(ctx, &npb.ExplainRequest{Network: n.name, PrivateMessage: query})
	return explanation, wrap(err)
}

// ExplainDownload reports why the named node's download of a file has stalled or failed, with one entry per source. An
// empty metahash matches all of the node's downloads.
func (n *Network) ExplainDownload(ctx context.Context, node, metahash string) (*npb.ExplainResponse, error) {
	query := &npb.DownloadQuery{Node: node, Metahash: metahash}
	explanation, err := n.RPC.Explain(ctx, &npb.ExplainRequest{Network: n.name, Download: query})
	return explanation, wrap(err)
}

// Output returns the last limit lines that the named node printed, or would print if it were a process. A limit of
// 0 returns all retained lines. Unless the nodes are processes, Output fails with reason INVALID_STATE if the
// network was created without MaxOutputLines.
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

// SendFromAll publishes the message "from NAME" at every running node, and returns the texts for
// [Network.CheckDelivery].
func (n *Network) SendFromAll(ctx context.Context) ([]string, error) {
	nodes, err := n.RunningNodes(ctx)
	texts := make([]string, 0, len(nodes))
	for _, node := range nodes {
		text := "from " + node.Name()
		if _, err := node.Send(ctx, text); err != nil {
			return nil, err
		}
		texts = append(texts, text)
	}
	return texts, err
}

// CheckDelivery checks that every running node has exactly the rumors with the given texts, in any order. It returns
// one line for each node with missing rumors and one for each node with unexpected or duplicate rumors.
func (n *Network) CheckDelivery(ctx context.Context, texts []string) (failures []string, err error) {
	nodes, err := n.RunningNodes(ctx)
	for _, node := range nodes {
		var delivered []string
		for message, err := range node.Messages(ctx, &pb.MessageFilter{Kind: MessageRumor}) {
			if err != nil {
				return nil, err
			}
			if message.Gap == nil {
				delivered = append(delivered, message.GetText())
			}
		}
		if missing := subtract(texts, delivered); len(missing) > 0 {
			failures = append(failures, node.Name()+" is missing "+strings.Join(missing, ", "))
		}
		if unexpected := subtract(delivered, texts); len(unexpected) > 0 {
			failures = append(failures, node.Name()+" has unexpected messages: "+strings.Join(unexpected, ", "))
		}
	}
	return failures, err
}

// subtract returns the multiset difference of texts and others, sorted.
func subtract(texts, others []string) []string {
	counts := map[string]int{}
	for _, text := range others {
		counts[text]++
	}
	remaining := slices.Sorted(slices.Values(texts))
	return slices.DeleteFunc(remaining, func(text string) bool {
		counts[text]--
		return counts[text] >= 0
	})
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

// Select returns a selection of nodes by name, for use in requests. The range "n3..n7" selects n3, n7 and all nodes
// that were added between them. In a pattern, "*" matches any characters and "?" matches one character.
func Select(names ...string) *npb.NodeSelection {
	if len(names) == 1 && names[0] == "*" {
		return &npb.NodeSelection{All: true}
	}
	return &npb.NodeSelection{Names: names}
}

// WithDuration sets fault to heal automatically after the given network time, and returns the same fault.
func WithDuration(duration time.Duration, fault *npb.Fault) *npb.Fault {
	fault.Duration = durationpb.New(duration)
	return fault
}

// Partition returns a fault that drops all packets between the groups. See [Network.Partition].
func Partition(groups ...[]string) *npb.Fault {
	selection := &npb.LinkSelection{}
	for _, group := range groups {
		selection.Groups = append(selection.Groups, Select(group...))
	}
	// In a partition, a group of all nodes gets only the nodes that no other group selects.
	if !slices.ContainsFunc(selection.Groups, (*npb.NodeSelection).GetAll) {
		selection.Groups = append(selection.Groups, Select("*"))
	}
	return &npb.Fault{Selection: selection, Kind: &npb.Fault_LinkFailure{LinkFailure: &npb.LinkFailureFault{}}}
}

// Loss returns a fault that drops each packet on every link with the given probability (0 to 1).
func Loss(probability float64) *npb.Fault {
	return &npb.Fault{Kind: &npb.Fault_Loss{Loss: probability}}
}

// Delay returns a fault that adds a constant delay to each packet on every link.
func Delay(delay time.Duration) *npb.Fault {
	return &npb.Fault{Kind: &npb.Fault_Delay{Delay: constantDelay(delay)}}
}

// Duplication returns a fault that duplicates each packet on every link with the given probability (0 to 1).
func Duplication(probability float64) *npb.Fault {
	return &npb.Fault{Kind: &npb.Fault_Duplication{Duplication: probability}}
}

// MTU returns a fault that drops the packets that exceed the given size on every link, like a path that drops IP
// fragments. The size includes 28 bytes of IP and UDP headers.
func MTU(bytes uint64) *npb.Fault {
	return &npb.Fault{Kind: &npb.Fault_Mtu{Mtu: bytes}}
}

// Slow returns a fault that adds a delay to each packet that the named nodes send or receive.
func Slow(delay time.Duration, names ...string) *npb.Fault {
	slow := &npb.SlowFault{Delay: durationpb.New(delay)}
	return &npb.Fault{Selection: &npb.LinkSelection{Senders: Select(names...)}, Kind: &npb.Fault_Slow{Slow: slow}}
}

func constantDelay(delay time.Duration) *npb.DelayFault {
	return &npb.DelayFault{Distribution: &npb.DelayFault_Constant{Constant: durationpb.New(delay)}}
}
