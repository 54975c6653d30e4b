package peerster

import (
	"context"
	"iter"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/peerster/peerster/clients/go/internal/program"
	pb "github.com/peerster/peerster/clients/go/peersterv1"
	npb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

// Network is a network of nodes: in virtual time, on real sockets, or as processes. Its methods fail with *Error. Safe for concurrent use.
// Times are of the network's own time.
type Network struct {
	// RPC is the generated client, for whatever has no method here.
	RPC        npb.NetworkServiceClient
	nodes      pb.NodeServiceClient
	address    string
	name       string
	seed       uint64
	existed    bool
	notes      []string
	connection *grpc.ClientConn
	process    *program.Process
}

// ConnectNetwork drives a network of the server at an address. The name may be empty while the server has exactly one. Options are those of
// gRPC, such as interceptors.
func ConnectNetwork(address, name string, options ...grpc.DialOption) (*Network, error) {
	connection, err := dial(address, options)
	if err != nil {
		return nil, err
	}
	nodes := pb.NewNodeServiceClient(connection)
	return &Network{RPC: npb.NewNetworkServiceClient(connection), nodes: nodes, address: address, name: name, connection: connection}, nil
}

// CreateNetwork makes a network on the server at an address. Options are those of gRPC.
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
	return network, nil
}

// OpenNetwork returns the network of this name on the server at an address: made, or found again as it stands; Existed says which. What the request
// has must be as it was when the network was made; what it leaves out may be anything. Networks of `peerster network serve --data DIR` with real
// sockets come back with their server.
func OpenNetwork(ctx context.Context, address, name string, request *npb.CreateNetworkRequest, options ...grpc.DialOption) (*Network, error) {
	opening := &npb.CreateNetworkRequest{}
	proto.Merge(opening, request)
	opening.Name, opening.OpenExisting = name, true
	return CreateNetwork(ctx, address, opening, options...)
}

// Existed says whether OpenNetwork has found the network. An emulated one ends with its server, and is a new one then.
func (n *Network) Existed() bool { return n.existed }

// Notes says what the server left out or took for granted when the network was made here: a line each.
func (n *Network) Notes() []string { return n.notes }

// Name is the network's on its server.
func (n *Network) Name() string { return n.name }

// Seed is that of everything left to chance, for a network that was created here; 0 for others.
func (n *Network) Seed() uint64 { return n.seed }

// Close ends the connection, and the network and its server if StartNetwork has started them.
func (n *Network) Close() error { return closeBoth(n.connection, n.process) }

// Delete ends the network and everything in it.
func (n *Network) Delete(ctx context.Context) error {
	_, err := n.RPC.DeleteNetwork(ctx, &npb.DeleteNetworkRequest{Network: n.name})
	return wrap(err)
}

// Node is a node by its name. It is not looked for until it is called.
func (n *Network) Node(name string) *Node {
	return &Node{RPC: n.nodes, address: n.address, name: name, network: n.name, connection: n.connection}
}

// Watch has what every node accepts, in one stream, as Node.Watch: each message has its Node, and comes once from each. After(message.ResumeToken) goes on after
// a message, at every node: so a program survives its own restart, and that of the server.
func (n *Network) Watch(ctx context.Context, options ...WatchOption) (*Watch, error) {
	return n.Node("*").Watch(ctx, options...)
}

// Events is what happens at every node and on every link, until the context ends.
func (n *Network) Events(ctx context.Context, filter *npb.NetworkEventFilter) (npb.NetworkService_WatchNetworkClient, error) {
	events, err := n.RPC.WatchNetwork(ctx, &npb.WatchNetworkRequest{Network: n.name, Filter: filter})
	return events, wrap(err)
}

// SetSpeed sets how much of its time passes in an emulated network in a real second; 0: as fast as it can, and only while a call waits.
func (n *Network) SetSpeed(ctx context.Context, speed float64) error {
	_, err := n.RPC.SetSpeed(ctx, &npb.SetSpeedRequest{Network: n.name, Speed: speed})
	return wrap(err)
}

// States yields every node that is not gone, with what it does and where it is reached.
func (n *Network) States(ctx context.Context) iter.Seq2[*npb.NetworkNode, error] {
	return listed(func(token string) ([]*npb.NetworkNode, string, error) {
		page, err := n.RPC.ListNodes(ctx, &npb.ListNodesRequest{Network: n.name, PageSize: pageSize, PageToken: token})
		return page.GetNodes(), page.GetNextPageToken(), err
	})
}

// Describe tells of the network as a whole: of a large one the first 1,000 nodes and 10,000 links.
func (n *Network) Describe(ctx context.Context) (*npb.GetNetworkResponse, error) {
	described, err := n.RPC.GetNetwork(ctx, &npb.GetNetworkRequest{Network: n.name})
	return described, wrap(err)
}

// AddNode adds a node, linked with its neighbors. An empty name is chosen by the server.
func (n *Network) AddNode(ctx context.Context, name string, neighbors ...string) (*Node, error) {
	node := &npb.NewNode{Name: name, Neighbors: neighbors}
	added, err := n.RPC.AddNodes(ctx, &npb.AddNodesRequest{Network: n.name, Nodes: []*npb.NewNode{node}})
	if err != nil {
		return nil, wrap(err)
	}
	return n.Node(added.Nodes[0].Name), nil
}

// Remove ends nodes for good.
func (n *Network) Remove(ctx context.Context, names ...string) error {
	_, err := n.RPC.RemoveNodes(ctx, &npb.RemoveNodesRequest{Network: n.name, Nodes: Named(names...)})
	return wrap(err)
}

// Crash stops nodes in the middle of whatever they do.
func (n *Network) Crash(ctx context.Context, names ...string) error {
	_, err := n.RPC.CrashNodes(ctx, &npb.CrashNodesRequest{Network: n.name, Nodes: Named(names...)})
	return wrap(err)
}

// Restart brings crashed nodes back, with all that they held or (NODE_MEMORY_LOST) as new nodes under their old names.
func (n *Network) Restart(ctx context.Context, memory npb.NodeMemory, names ...string) error {
	_, err := n.RPC.RestartNodes(ctx, &npb.RestartNodesRequest{Network: n.name, Nodes: Named(names...), Memory: memory})
	return wrap(err)
}

// Pause makes nodes do nothing until they are resumed.
func (n *Network) Pause(ctx context.Context, names ...string) error {
	_, err := n.RPC.PauseNodes(ctx, &npb.PauseNodesRequest{Network: n.name, Nodes: Named(names...)})
	return wrap(err)
}

// Resume lets paused nodes go on.
func (n *Network) Resume(ctx context.Context, names ...string) error {
	_, err := n.RPC.ResumeNodes(ctx, &npb.ResumeNodesRequest{Network: n.name, Nodes: Named(names...)})
	return wrap(err)
}

// Link makes two nodes neighbors of one another.
func (n *Network) Link(ctx context.Context, a, b string) error {
	_, err := n.RPC.AddLinks(ctx, &npb.AddLinksRequest{Network: n.name, Links: []*npb.NetworkLink{{A: a, B: b}}})
	return wrap(err)
}

// Unlink cuts a link.
func (n *Network) Unlink(ctx context.Context, a, b string) error {
	_, err := n.RPC.RemoveLinks(ctx, &npb.RemoveLinksRequest{Network: n.name, Links: []*npb.NetworkLink{{A: a, B: b}}})
	return wrap(err)
}

// AddFaults puts faults in force and returns their ids.
func (n *Network) AddFaults(ctx context.Context, faults ...*npb.Fault) ([]string, error) {
	added, err := n.RPC.AddFaults(ctx, &npb.AddFaultsRequest{Network: n.name, Faults: faults})
	return added.GetIds(), wrap(err)
}

// Partition cuts some nodes off from all others, and returns the fault's id.
func (n *Network) Partition(ctx context.Context, side ...string) (string, error) {
	ids, err := n.AddFaults(ctx, Partition(side...))
	if err != nil {
		return "", err
	}
	return ids[0], nil
}

// Faults lists the faults in force.
func (n *Network) Faults(ctx context.Context) ([]*npb.Fault, error) {
	return readPages(func(token string) ([]*npb.Fault, string, error) {
		page, err := n.RPC.ListFaults(ctx, &npb.ListFaultsRequest{Network: n.name, PageToken: token})
		return page.GetFaults(), page.GetNextPageToken(), err
	})
}

// Heal ends these faults, or all.
func (n *Network) Heal(ctx context.Context, ids ...string) error {
	_, err := n.RPC.HealFaults(ctx, &npb.HealFaultsRequest{Network: n.name, Ids: ids})
	return wrap(err)
}

// Advance lets so much time pass, at once on an emulated network, and returns the network's time.
func (n *Network) Advance(ctx context.Context, duration time.Duration) (time.Duration, error) {
	now, err := n.RPC.Advance(ctx, &npb.AdvanceRequest{Network: n.name, Duration: durationpb.New(duration)})
	return now.GetTime().AsDuration(), wrap(err)
}

// RunUntilHeld lets time pass until these nodes hold at least a vector, and reports whether they did within the limit.
func (n *Network) RunUntilHeld(ctx context.Context, vector Vector, timeout time.Duration, names ...string) (bool, error) {
	condition := &npb.DeliveredCondition{Nodes: Named(names...), VersionVector: fromVector(vector)}
	request := &npb.RunUntilRequest{Network: n.name, Condition: &npb.RunUntilRequest_Delivered{Delivered: condition}, Timeout: durationpb.New(timeout)}
	ran, err := n.RPC.RunUntil(ctx, request)
	return ran.GetConditionMet(), wrap(err)
}

// AwaitConverged returns once every node that is up holds every rumor that any of them holds. The error TIMED_OUT says who lacks what.
func (n *Network) AwaitConverged(ctx context.Context, timeout time.Duration) error {
	_, err := n.RPC.AwaitConverged(ctx, &npb.AwaitConvergedRequest{Network: n.name, Timeout: durationpb.New(timeout)})
	return wrap(err)
}

// Explain tells why the network has not converged: in words, and as data.
func (n *Network) Explain(ctx context.Context) (*npb.ExplainResponse, error) {
	explanation, err := n.RPC.Explain(ctx, &npb.ExplainRequest{Network: n.name})
	return explanation, wrap(err)
}

// ExplainRumor tells why a rumor has not reached a node.
func (n *Network) ExplainRumor(ctx context.Context, rumor *npb.RumorAtNode) (*npb.ExplainResponse, error) {
	explanation, err := n.RPC.Explain(ctx, &npb.ExplainRequest{Network: n.name, Rumor: rumor})
	return explanation, wrap(err)
}

// Lines are the last lines that a node has printed, or would print as a process; so many of them, or with limit 0 all that are kept. The
// error INVALID_STATE says that the network was created without MaxOutputLines.
func (n *Network) Lines(ctx context.Context, node string, limit uint32) ([]string, error) {
	list, err := n.RPC.ListOutputLines(ctx, &npb.ListOutputLinesRequest{Network: n.name, Node: node, Limit: limit})
	return list.GetLines(), wrap(err)
}

// Report tells what the network has done since its creation.
func (n *Network) Report(ctx context.Context) (*npb.GetReportResponse, error) {
	report, err := n.RPC.GetReport(ctx, &npb.GetReportRequest{Network: n.name})
	return report, wrap(err)
}

// Result returns PASS, FAIL or INVALID with the requirements that the nodes broke; docs/outcomes.md has the rules. The failures are those that
// the caller has found, a line each. GradeResult adds an exit status.
func (n *Network) Result(ctx context.Context, failures ...string) (*npb.RunResult, error) {
	report, err := n.RPC.GetReport(ctx, &npb.GetReportRequest{Network: n.name, Failures: failures})
	return report.GetResult(), wrap(err)
}

// SendFromAll has every node that is up publish a text of its own, and returns these texts.
func (n *Network) SendFromAll(ctx context.Context) ([]string, error) {
	names, err := n.up(ctx)
	texts := make([]string, 0, len(names))
	for _, name := range names {
		text := "from " + name
		if _, err := n.Node(name).Send(ctx, text); err != nil {
			return nil, err
		}
		texts = append(texts, text)
	}
	return texts, err
}

// Undelivered tells what is wrong where every node that is up should have each of these rumors once and no others, a line each.
func (n *Network) Undelivered(ctx context.Context, texts []string) (wrong []string, err error) {
	names, err := n.up(ctx)
	for _, name := range names {
		var had []string
		for message, err := range n.Node(name).Messages(ctx, &pb.MessageFilter{Kind: pb.MessageKind_MESSAGE_KIND_RUMOR}) {
			if err != nil {
				return nil, err
			}
			had = append(had, message.Text)
		}
		if lacks := without(texts, had); len(lacks) > 0 {
			wrong = append(wrong, name+" lacks "+strings.Join(lacks, ", "))
		}
		if more := without(had, texts); len(more) > 0 {
			wrong = append(wrong, name+" has too much: "+strings.Join(more, ", "))
		}
	}
	return wrong, err
}

// without returns what is left of texts, in order, once each of the others has taken away one that is the same.
func without(texts, others []string) []string {
	times := map[string]int{}
	for _, text := range others {
		times[text]++
	}
	left := slices.Sorted(slices.Values(texts))
	return slices.DeleteFunc(left, func(text string) bool {
		times[text]--
		return times[text] >= 0
	})
}

// up returns the names of the nodes that are up.
func (n *Network) up(ctx context.Context) (names []string, err error) {
	for node, err := range n.States(ctx) {
		if err != nil {
			return nil, err
		}
		if node.State == npb.NodeState_NODE_STATE_UP {
			names = append(names, node.Name)
		}
	}
	return names, nil
}

// Named selects nodes by name; "n3..n7" stands for these two and all nodes added between them, "*" alone for all.
func Named(names ...string) *npb.NodeSelection {
	if len(names) == 1 && names[0] == "*" {
		return &npb.NodeSelection{All: true}
	}
	return &npb.NodeSelection{Names: names}
}

// Lasting is a fault that heals by itself after this time of the network.
func Lasting(duration time.Duration, fault *npb.Fault) *npb.Fault {
	fault.Duration = durationpb.New(duration)
	return fault
}

// Partition is the fault by which nothing crosses between some nodes and all others.
func Partition(side ...string) *npb.Fault {
	// A node is in the first group that names it, so the second one is the rest.
	groups := []*npb.NodeSelection{Named(side...), {All: true}}
	return &npb.Fault{Selection: &npb.LinkSelection{Groups: groups}, Kind: &npb.Fault_LinkFailure{LinkFailure: &npb.LinkFailureFault{}}}
}

// Loss is the fault by which each datagram on any link is lost with a probability.
func Loss(probability float64) *npb.Fault {
	return &npb.Fault{Kind: &npb.Fault_Loss{Loss: probability}}
}

// Delay is the fault by which datagrams on any link take longer.
func Delay(by time.Duration) *npb.Fault {
	return &npb.Fault{Kind: &npb.Fault_Delay{Delay: constant(by)}}
}

// Duplication is the fault by which a share of the datagrams arrives twice.
func Duplication(probability float64) *npb.Fault {
	return &npb.Fault{Kind: &npb.Fault_Duplication{Duplication: probability}}
}

// Slow is the fault by which nodes take so much longer for each datagram.
func Slow(by time.Duration, names ...string) *npb.Fault {
	slow := &npb.SlowFault{Delay: durationpb.New(by)}
	return &npb.Fault{Selection: &npb.LinkSelection{Senders: Named(names...)}, Kind: &npb.Fault_Slow{Slow: slow}}
}

func constant(delay time.Duration) *npb.DelayFault {
	return &npb.DelayFault{Distribution: &npb.DelayFault_Constant{Constant: durationpb.New(delay)}}
}
