// This file implements streaming events, waiting for events, and explaining undelivered messages.

package peerster

import (
	"context"
	"iter"

	"google.golang.org/protobuf/types/known/durationpb"

	pb "github.com/peerster/peerster/clients/go/peersterv1"
	npb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

// EventOption selects events for [Network.Events] and [Network.RunUntil]. An event must match every option. Without
// options, all events except trace events match.
type EventOption func(*npb.NetworkEventFilter) error

// WithKinds selects events of the given kinds, for example [EventAccepted].
func WithKinds(kinds ...NetworkEventKind) EventOption {
	return func(filter *npb.NetworkEventFilter) error { return appendSelection(&filter.Kinds, "WithKinds", kinds) }
}

// WithTraceKinds includes the nodes' protocol events of the given kinds.
func WithTraceKinds(kinds ...pb.EventKind) EventOption {
	return func(filter *npb.NetworkEventFilter) error {
		return appendSelection(&filter.TraceKinds, "WithTraceKinds", kinds)
	}
}

// Involving selects events that involve one of the named nodes. Ranges and patterns are not supported.
func Involving(names ...string) EventOption {
	return func(filter *npb.NetworkEventFilter) error { return appendSelection(&filter.Nodes, "Involving", names) }
}

// WithOrigin selects events about messages that the named node published.
func WithOrigin(name string) EventOption {
	return func(filter *npb.NetworkEventFilter) error {
		filter.Origin = name
		return nil
	}
}

// appendSelection rejects an empty list of values, which the server would treat as no filter at all.
func appendSelection[T any](selection *[]T, option string, values []T) error {
	if len(values) == 0 {
		return invalidRequest("%s selects nothing: pass at least one value, or omit the option", option)
	}
	*selection = append(*selection, values...)
	return nil
}

// Events subscribes to the network's events and returns a single-use iterator. Each response has a batch of events, or
// the number of events that a slow reader has missed. The stream does not advance virtual time and does not reconnect.
// Cancel ctx to end it.
func (n *Network) Events(ctx context.Context, options ...EventOption) (iter.Seq2[*npb.WatchNetworkResponse, error], error) {
	filter := &npb.NetworkEventFilter{}
	for _, option := range options {
		if err := option(filter); err != nil {
			return nil, err
		}
	}
	stream, err := n.RPC.WatchNetwork(ctx, &npb.WatchNetworkRequest{Network: n.name, Filter: filter})
	if _, err := receiveFirst(stream, err); err != nil {
		return nil, err
	}
	return responses(stream), nil
}

// Events subscribes to the node's protocol events of the given kinds, or of all kinds if none is given. The iterator
// behaves as described for [Network.Events].
func (n *Node) Events(ctx context.Context, kinds ...pb.EventKind) (iter.Seq2[*pb.WatchEventsResponse, error], error) {
	stream, err := n.RPC.WatchEvents(ctx, &pb.WatchEventsRequest{Kinds: kinds})
	if _, err := receiveFirst(stream, err); err != nil {
		return nil, err
	}
	return responses(stream), nil
}

// RunOption configures [Network.RunUntil]. It is an [EventOption], [WithCount] or [WithTimeout].
type RunOption interface {
	applyToRun(*npb.RunUntilRequest) error
}

func (option EventOption) applyToRun(request *npb.RunUntilRequest) error {
	return option(request.GetEvent().Filter)
}

// WithCount sets the number of events to wait for. The default is 1.
func WithCount(count int) RunOption { return countOption(count) }

type countOption int

func (count countOption) applyToRun(request *npb.RunUntilRequest) error {
	request.GetEvent().Count = uint32(count)
	return checkCount("event count", int(count))
}

// RunUntil runs the network until matching events have occurred. It fails with reason TIMED_OUT after 60 seconds of
// network time, or as set by [WithTimeout]. The reason is INVALID_STATE if the call would skip the applications of an
// event loop, as described for [Network.Advance].
//
//	err := network.RunUntil(ctx, peerster.WithKinds(peerster.EventAccepted), peerster.WithCount(3))
func (n *Network) RunUntil(ctx context.Context, options ...RunOption) error {
	condition := &npb.EventCondition{Filter: &npb.NetworkEventFilter{}, Count: 1}
	request := &npb.RunUntilRequest{Network: n.name, Condition: &npb.RunUntilRequest_Event{Event: condition}, Timeout: durationpb.New(networkWaitTimeout)}
	for _, option := range options {
		if err := option.applyToRun(request); err != nil {
			return err
		}
	}
	if err := n.checkWait(ctx, "RunUntil"); err != nil {
		return err
	}
	response, err := n.RPC.RunUntil(ctx, request)
	if err != nil || response.ConditionMet {
		return wrap(err)
	}
	return timedOut("the number of matching events did not reach %d within %v of network time", condition.Count, request.Timeout.AsDuration())
}

// ExplainQuery selects the subject of [Network.Explain].
type ExplainQuery func(*npb.ExplainRequest)

// ForRumor asks why the rumor with the given origin and ID has not reached the named node.
func ForRumor(origin string, id uint32, node string) ExplainQuery {
	return func(r *npb.ExplainRequest) { r.Rumor = &npb.RumorAtNode{Origin: origin, Id: id, Node: node} }
}

// ForPrivateMessages asks for the path and outcome of the recent private messages from origin to destination. An empty
// name matches every node.
func ForPrivateMessages(origin, destination string) ExplainQuery {
	return func(r *npb.ExplainRequest) {
		r.PrivateMessage = &npb.PrivateMessageQuery{Origin: origin, Destination: destination}
	}
}

// ForDownloads asks why the named node's download of a file has stalled or failed, with one entry per source. An empty
// metahash matches all of the node's downloads.
func ForDownloads(node, metahash string) ExplainQuery {
	return func(r *npb.ExplainRequest) { r.Download = &npb.DownloadQuery{Node: node, Metahash: metahash} }
}

// Explain reports what has not arrived, and why. It accepts at most one query. Without a query, it covers all missing
// rumors, private messages and downloads.
//
//	explanation, err := network.Explain(ctx, peerster.ForRumor("n1", 3, "n5"))
func (n *Network) Explain(ctx context.Context, query ...ExplainQuery) (*npb.ExplainResponse, error) {
	if len(query) > 1 {
		return nil, invalidRequest("got %d queries: call Explain once for each query", len(query))
	}
	request := &npb.ExplainRequest{Network: n.name}
	if len(query) == 1 {
		query[0](request)
	}
	if rumor := request.Rumor; rumor != nil && (rumor.Origin == "" || rumor.Node == "") {
		return nil, invalidRequest("ForRumor requires an origin and a node: name both, or omit the query to explain all missing rumors")
	}
	explanation, err := n.RPC.Explain(ctx, request)
	return explanation, wrap(err)
}
