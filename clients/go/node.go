// This file defines Node, the client for the API of a single node.

package peerster

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/peerster/peerster/clients/go/internal/program"
	pb "github.com/peerster/peerster/clients/go/peersterv1"
	npb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

// Node is a client for one gossip node, either standalone or part of a [Network]. Get a Node from [StartNode],
// [Connect] or [Network.Node].
//
// A Node is safe for concurrent use. Its methods return errors of type [*Error]. Calls to a network node fail with
// reason CLOSED while the node is down, and with UNKNOWN_NODE if the network has no such node.
type Node struct {
	// RPC is the generated gRPC client, for RPCs that have no method here. Call it with [Node.OutgoingContext].
	RPC pb.NodeServiceClient

	address    string
	connection *grpc.ClientConn
	network    *Network     // nil for a standalone node
	process    *nodeProcess // nil unless StartNode started the node

	mutex         sync.Mutex // guards name and gossipAddress
	name          string     // empty until first looked up if Connect created the node
	gossipAddress string     // last known value
}

// Connect returns a client for the running node whose gRPC API listens on address (host:port). The connection is
// established on the first call. The caller must call [Node.Close].
//
// The options are [WithTLS], [WithToken] and any option of [grpc.NewClient]. Connect fails with reason
// INVALID_CREDENTIALS if it cannot load the certificates or the token.
//
//	node, err := peerster.Connect("127.0.0.1:10000")
func Connect(address string, options ...grpc.DialOption) (*Node, error) {
	connection, err := dial(address, options)
	if err != nil {
		return nil, err
	}
	return &Node{RPC: pb.NewNodeServiceClient(connection), address: address, connection: connection}, nil
}

// Address returns the host:port of the gRPC API through which this client reaches the node. For a network node, this is
// the address of the network server. See also [Node.GossipAddress].
func (n *Node) Address() string { return n.address }

// Name returns the node's name, which is the origin of the messages that the node publishes.
//
// For a node from [Connect], the first call fetches the name and returns "" if the node does not respond within 30
// seconds. Use [Node.Info] to get the error.
func (n *Node) Name() string {
	if name, _ := n.identity(); name != "" || n.network != nil {
		return name
	}
	ctx, cancel := context.WithTimeout(context.Background(), responseTimeout)
	defer cancel()
	info, _ := n.Info(ctx)
	return info.GetName()
}

// GossipAddress returns the address at which peers reach the node: ip:port, or "virtual:N" on the emulated engine.
//
// Unless the node comes from [StartNode], GossipAddress makes an RPC that takes at most 30 seconds, because a restart
// can change the address. If the RPC fails, GossipAddress returns the last known address, or "" if there is none. If an
// emulated node is down and its address is unknown, the node's name is returned instead.
func (n *Node) GossipAddress() string {
	ctx, cancel := context.WithTimeout(context.Background(), responseTimeout)
	defer cancel()
	address, _ := n.resolveGossipAddress(ctx)
	return address
}

// resolveGossipAddress returns the node's current gossip address, or the last known address if the lookup fails.
func (n *Node) resolveGossipAddress(ctx context.Context) (string, error) {
	var err error
	switch {
	case n.process != nil: // The address was reported at startup and survives restarts.
	case n.network != nil && !n.network.isEmulated:
		// Ask the server instead of the node, because the server also responds while the node is down or paused.
		var state *npb.NetworkNode
		if state, err = n.network.findNode(ctx, n.Name()); err != nil {
			break
		}
		if state.GossipAddress == "" { // Only the node itself reports a virtual address.
			_, err = n.Info(ctx)
			break
		}
		n.mutex.Lock()
		n.gossipAddress = state.GossipAddress
		n.mutex.Unlock()
	default:
		_, err = n.Info(ctx)
	}
	name, address := n.identity()
	if address != "" {
		return address, nil
	}
	if n.network != nil && ReasonOf(err) == ReasonClosed {
		return name, nil // An emulated network accepts a node's name as its address.
	}
	return "", err
}

// identity returns the cached name and gossip address.
func (n *Node) identity() (name, gossipAddress string) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	return n.name, n.gossipAddress
}

// String returns a description such as "Node(alice at 127.0.0.1:10000)". It makes no RPC.
func (n *Node) String() string {
	name, _ := n.identity()
	switch {
	case n.network != nil:
		return fmt.Sprintf("Node(%s in %v)", name, n.network)
	case name == "":
		return fmt.Sprintf("Node(%s)", n.address)
	}
	return fmt.Sprintf("Node(%s at %s)", name, n.address)
}

// OutgoingContext returns ctx with the gRPC metadata that routes a call on [Node.RPC] to this node. For a standalone
// node, it returns ctx unchanged.
func (n *Node) OutgoingContext(ctx context.Context) context.Context {
	if n.network == nil {
		return ctx
	}
	return withTarget(ctx, n.Name(), n.network.name)
}

// Close closes the connection and, if [StartNode] started the node, stops the process. Close has no effect on a network
// node, which shares the network's connection. It is safe to call Close more than once.
//
// The process stops without handing over its messages. For a graceful stop, call [Node.Shutdown] first.
func (n *Node) Close() error {
	if n.network != nil {
		return nil
	}
	err := closeAndStop(n.connection, nil)
	if n.process != nil {
		n.process.stop()
	}
	return err
}

// closeAndStop closes the connection and stops the process, which may be nil.
func closeAndStop(connection *grpc.ClientConn, process *program.Process) error {
	err := connection.Close()
	if process != nil {
		process.Stop()
	}
	if errors.Is(err, grpc.ErrClientConnClosing) {
		return nil // Closing twice is not an error.
	}
	return wrap(err)
}

// Info returns the node's identity, settings and counters.
func (n *Node) Info(ctx context.Context) (*pb.Node, error) {
	response, err := n.RPC.GetNode(n.OutgoingContext(ctx), &pb.GetNodeRequest{})
	if err != nil {
		return nil, wrap(err)
	}
	info := response.GetNode()
	n.mutex.Lock()
	defer n.mutex.Unlock()
	n.gossipAddress = info.GetGossipAddress()
	if n.network == nil {
		n.name = info.GetName()
	}
	return info, nil
}

// Send publishes text (1 to 8,192 bytes of UTF-8) as a rumor. It returns when this node has accepted the message. Pass
// the response to [Node.AwaitMessage] to wait for delivery at another node.
//
// Send fails with reason INVALID_TEXT or TEXT_TOO_LONG if the text is invalid. Like every method that publishes, it is
// subject to backpressure and can fail with reason BACKLOG_FULL; see [Node.SendMessage].
func (n *Node) Send(ctx context.Context, text string) (*pb.SendMessageResponse, error) {
	return n.SendMessage(ctx, &pb.SendMessageRequest{Payload: &pb.SendMessageRequest_Text{Text: text}})
}

// Publish publishes data (1 to 8,192 arbitrary bytes) as a binary rumor under topic, which may be empty. Readers get
// the payload from [pb.NodeMessage.GetData], and select a topic with the Topic field of [pb.MessageFilter]. To
// publish text under a topic, use [Node.SendMessage].
//
// Publish fails with reason INVALID_STATE if the node is not in a cluster, and with INVALID_REQUEST unless the topic
// consists of at most 255 ASCII letters, digits and "._-/:". It fails like [Node.Send] if data is empty or too long.
func (n *Node) Publish(ctx context.Context, topic string, data []byte) (*pb.SendMessageResponse, error) {
	return n.SendMessage(ctx, &pb.SendMessageRequest{Topic: topic, Payload: &pb.SendMessageRequest_Data{Data: data}})
}

// SendPrivate sends text to the node named destination. It does not wait for delivery, and the message can be lost.
//
// SendPrivate fails with reason NO_ROUTE if this node cannot find a route to the destination.
func (n *Node) SendPrivate(ctx context.Context, destination, text string) (*pb.SendMessageResponse, error) {
	payload := &pb.SendMessageRequest_Text{Text: text}
	return n.SendMessage(ctx, &pb.SendMessageRequest{Payload: payload, Destination: destination})
}

// SendMessage is the general form of [Node.Send], [Node.Publish] and [Node.SendPrivate]. Set Payload to a
// [pb.SendMessageRequest_Text] or a [pb.SendMessageRequest_Data]. Set RequestId to make retries idempotent.
//
// If MinReplicas is set, the call returns after that many nodes, including this node, have stored the message. It fails
// with reason TOO_FEW_PEERS if the node has too few peers, and with TIMED_OUT if replication takes too long.
// Metadata["replicaCount"] of a TIMED_OUT error is the number of nodes that have the message. In a cluster, the call
// waits for missing peers, and fails with REPLICAS_UNAVAILABLE, which is safe to retry, if they do not appear in time.
//
// The call waits while the node's peers or its disk cannot keep up (backpressure). If Timeout or the deadline of ctx
// comes first, it publishes nothing and fails with code ResourceExhausted and reason BACKLOG_FULL. Retry after
// Metadata["retryAfterSeconds"].
func (n *Node) SendMessage(ctx context.Context, request *pb.SendMessageRequest) (*pb.SendMessageResponse, error) {
	sent, err := n.RPC.SendMessage(n.OutgoingContext(ctx), request)
	return sent, wrap(err)
}

// SendBatch publishes 1 to 1,000 rumors in one call, in order and with consecutive IDs. The node accepts either all of
// them or none. The texts must fit in 4 MiB in total. To wait for the whole batch at another node, pass the
// response's Origin, Epoch and LastId to [Node.AwaitMessage] in a [pb.SendMessageResponse].
//
// SendBatch fails with reason INVALID_REQUEST if the batch is empty or too long. It fails with reason INVALID_TEXT or
// TEXT_TOO_LONG if a text is invalid, and Metadata["index"] is then the index of that text.
func (n *Node) SendBatch(ctx context.Context, texts []string) (*pb.BatchSendMessagesResponse, error) {
	return n.BatchSendMessages(ctx, &pb.BatchSendMessagesRequest{Texts: texts})
}

// PublishBatch publishes binary rumors under topic, which may be empty, in one call. It has the guarantees and limits of
// [Node.SendBatch], and fails like that method or like [Node.Publish].
func (n *Node) PublishBatch(ctx context.Context, topic string, payloads [][]byte) (*pb.BatchSendMessagesResponse, error) {
	return n.BatchSendMessages(ctx, &pb.BatchSendMessagesRequest{Topic: topic, Data: payloads})
}

// BatchSendMessages is the general form of [Node.SendBatch] and [Node.PublishBatch]. RequestId and MinReplicas work as
// in [Node.SendMessage] and apply to the batch as a whole. To publish texts under a topic, set Texts and Topic.
func (n *Node) BatchSendMessages(ctx context.Context, request *pb.BatchSendMessagesRequest) (*pb.BatchSendMessagesResponse, error) {
	sent, err := n.RPC.BatchSendMessages(n.OutgoingContext(ctx), request)
	return sent, wrap(err)
}

// pageSize is the largest page size that ListMessages accepts.
const pageSize = 1_000

// Messages returns an iterator over the messages in the node's log that match filter, oldest first. A nil filter
// matches all messages. The iterator fetches pages as needed and stops after yielding an error.
func (n *Node) Messages(ctx context.Context, filter *pb.MessageFilter) iter.Seq2[*pb.NodeMessage, error] {
	return paginate(func(token string) ([]*pb.NodeMessage, string, error) {
		page, err := n.RPC.ListMessages(n.OutgoingContext(ctx), &pb.ListMessagesRequest{PageSize: pageSize, PageToken: token, Filter: filter})
		return page.GetMessages(), page.GetNextPageToken(), err
	})
}

// AddPeer adds peer to this node's configured peers and returns the new entry. It fails like [Node.AddPeerAddress], or
// if the peer's gossip address cannot be determined.
//
// In a network, AddPeer also links the two nodes, and faults apply to the new link.
func (n *Node) AddPeer(ctx context.Context, peer *Node) (*pb.Peer, error) {
	address, err := peer.resolveGossipAddress(ctx)
	if err != nil {
		return nil, err
	}
	return n.AddPeerAddress(ctx, address)
}

// AddPeerAddress adds the node with the given gossip address (host:port) to this node's configured peers and returns
// the new entry. A discovered peer with that address becomes a configured peer.
//
// AddPeerAddress fails with reason INVALID_ADDRESS if the address is malformed or is this node's own address, and with
// TOO_MANY_PEERS if the peer limit is reached.
func (n *Node) AddPeerAddress(ctx context.Context, address string) (*pb.Peer, error) {
	added, err := n.RPC.AddPeer(n.OutgoingContext(ctx), &pb.AddPeerRequest{Address: address})
	return added.GetPeer(), wrap(err)
}

// RemovePeer removes peer from this node's peers, like [Node.RemovePeerAddress].
//
// In a network, the link between the two nodes is removed when neither has the other as a peer. Use [Network.Unlink] to
// disconnect them in one step.
func (n *Node) RemovePeer(ctx context.Context, peer *Node) error {
	address, err := peer.resolveGossipAddress(ctx)
	if err != nil {
		return err
	}
	return n.RemovePeerAddress(ctx, address)
}

// RemovePeerAddress removes the peer with the given gossip address. Removing an unknown peer is not an error. The node
// discovers the peer again if the peer sends another packet; use [Network.Unlink] or [Network.Partition] to prevent
// that.
func (n *Node) RemovePeerAddress(ctx context.Context, address string) error {
	_, err := n.RPC.RemovePeer(n.OutgoingContext(ctx), &pb.RemovePeerRequest{Address: address})
	return wrap(err)
}

// Peers returns the node's peers: first the configured peers, then the discovered peers.
func (n *Node) Peers(ctx context.Context) ([]*pb.Peer, error) {
	return collectPages(func(token string) ([]*pb.Peer, string, error) {
		page, err := n.RPC.ListPeers(n.OutgoingContext(ctx), &pb.ListPeersRequest{PageToken: token})
		return page.GetPeers(), page.GetNextPageToken(), err
	})
}

// Routes returns the node's routing table, which has the next hop for each known destination.
func (n *Node) Routes(ctx context.Context) ([]*pb.Route, error) {
	return collectPages(func(token string) ([]*pb.Route, string, error) {
		page, err := n.RPC.ListRoutes(n.OutgoingContext(ctx), &pb.ListRoutesRequest{PageToken: token})
		return page.GetRoutes(), page.GetNextPageToken(), err
	})
}

// VersionVector maps each origin to the highest ID up to which a node has every rumor from that origin. In a cluster,
// the IDs refer to the latest epoch that the node has seen. Use [Node.AwaitMessage] across restarts of an origin.
type VersionVector map[string]uint32

// VersionVector returns the node's current version vector.
func (n *Node) VersionVector(ctx context.Context) (VersionVector, error) {
	response, err := n.RPC.GetVersionVector(n.OutgoingContext(ctx), &pb.GetVersionVectorRequest{})
	return toVector(response.GetVersionVector()), wrap(err)
}

// AwaitRumors waits until the node has every rumor that vector covers. The timeout is in network time, and an emulated
// network advances during the call.
//
// If the timeout expires, AwaitRumors fails with reason TIMED_OUT, and the error lists the missing origins and IDs.
func (n *Node) AwaitRumors(ctx context.Context, vector VersionVector, timeout time.Duration) error {
	request := &pb.AwaitRumorsRequest{VersionVector: fromVector(vector), Timeout: durationpb.New(timeout)}
	_, err := n.RPC.AwaitRumors(n.OutgoingContext(ctx), request)
	return wrap(err)
}

// AwaitMessage waits until the node has the rumor identified by sent, the result of [Node.Send] on any node. See
// [Node.AwaitRumors] for the timeout and errors.
//
// Private and simple messages have no ID, so AwaitMessage fails for them with reason INVALID_REQUEST. Use [Node.Watch]
// on the receiving node instead.
func (n *Node) AwaitMessage(ctx context.Context, sent *pb.SendMessageResponse, timeout time.Duration) error {
	entry := &pb.VersionVectorEntry{Origin: sent.Origin, Epoch: sent.Epoch, LastId: sent.Id}
	request := &pb.AwaitRumorsRequest{VersionVector: []*pb.VersionVectorEntry{entry}, Timeout: durationpb.New(timeout)}
	_, err := n.RPC.AwaitRumors(n.OutgoingContext(ctx), request)
	return wrap(err)
}

// Shutdown stops the node gracefully, as SIGTERM does. It returns when the node has handed over its messages, and fails
// with reason HANDOVER_FAILED if messages may be lost. [Node.Close] does not wait for a handover. To simulate a crash,
// use [Node.Kill].
func (n *Node) Shutdown(ctx context.Context) error {
	_, err := n.RPC.Shutdown(n.OutgoingContext(ctx), &pb.ShutdownRequest{})
	return wrap(err)
}

func toVector(entries []*pb.VersionVectorEntry) VersionVector {
	vector := make(VersionVector, len(entries))
	for _, entry := range entries {
		vector[entry.Origin] = entry.LastId
	}
	return vector
}

func fromVector(vector VersionVector) []*pb.VersionVectorEntry {
	entries := make([]*pb.VersionVectorEntry, 0, len(vector))
	for origin, lastID := range vector {
		entries = append(entries, &pb.VersionVectorEntry{Origin: origin, LastId: lastID})
	}
	return entries
}
