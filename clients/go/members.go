// This file implements cluster membership: listing and watching members, joining, and tags.
//
// A member watch needs no resume token, because every stream starts with a snapshot. Before each receive, it calls
// ListMembers with a wait timeout if it has to advance virtual time or to enforce a timeout.

package peerster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

// memberPageSize is the largest page size that ListMembers accepts. A single page is a consistent view of the cluster.
const memberPageSize = 10_000

// Members returns the members of the node's cluster that match filter, including the node itself, ordered by name. A
// nil filter matches all members.
//
// Members fails with reason INVALID_STATE if the node runs without membership.
//
//	workers, err := node.Members(ctx, &pb.MemberFilter{Tags: map[string]string{"role": "worker"}})
func (n *Node) Members(ctx context.Context, filter *pb.MemberFilter) ([]*pb.Member, error) {
	return collectPages(func(token string) ([]*pb.Member, string, error) {
		request := &pb.ListMembersRequest{PageSize: memberPageSize, PageToken: token, Filter: filter}
		page, err := n.RPC.ListMembers(ctx, request)
		return page.GetMembers(), page.GetNextPageToken(), err
	})
}

// Join joins the node to a cluster through the members with the given gossip addresses (host:port). It waits until one
// of them has responded, and returns the addresses that have responded. Use [Node.GossipAddress] to join another Node.
//
// Join fails with reason INVALID_STATE if either side runs without membership, with INVALID_ADDRESS, or with NAME_IN_USE
// if a live member has this node's name. It fails with reason TIMED_OUT if no member responds
// within 10 seconds of network time (longer if failure detection is slow) or before the context's deadline. The node
// then keeps trying in the background.
func (n *Node) Join(ctx context.Context, addresses ...string) ([]string, error) {
	response, err := n.RPC.Join(ctx, &pb.JoinRequest{Addresses: addresses})
	return response.GetReachedAddresses(), wrap(err)
}

// UpdateTags adds or overwrites tags and removes the tags with the given keys, in one step. Other tags keep their
// values. It returns all tags of the node after the update.
//
// UpdateTags fails with reason INVALID_STATE if the node runs without membership, and with INVALID_REQUEST if a tag is
// malformed or the tags would exceed 512 bytes.
func (n *Node) UpdateTags(ctx context.Context, tags map[string]string, removeKeys ...string) (map[string]string, error) {
	response, err := n.RPC.UpdateTags(ctx, &pb.UpdateTagsRequest{Tags: tags, RemoveKeys: removeKeys})
	return response.GetTags(), wrap(err)
}

// ForceLeave retires a failed member: all members report it as left and stop dialing its address. A member that is in
// fact running becomes alive again when it reconnects. ForceLeave requires the admin scope.
//
// ForceLeave fails with reason INVALID_STATE if the member is alive or the node runs without membership, with
// UNKNOWN_NODE if the node has no member with that name, and with INVALID_REQUEST if the name is malformed.
func (n *Node) ForceLeave(ctx context.Context, name string) error {
	_, err := n.RPC.ForceLeave(ctx, &pb.ForceLeaveRequest{Name: name})
	return wrap(err)
}

// MemberWatch is a subscription to the members of a cluster, created by [Node.WatchMembers].
//
// Each update has either a snapshot or a change. The first update is a snapshot. The watch reconnects automatically.
// After a reconnection, or if the reader falls too far behind, it delivers a new snapshot that replaces all earlier
// updates.
//
// Only one goroutine may read from a MemberWatch at a time. Close may be called from any goroutine.
type MemberWatch struct {
	subscription
	stream   *receiver[pb.WatchMembersResponse]
	unread   *pb.WatchMembersResponse // received but not yet yielded, or nil
	revision string                   // revision of the last response
}

// WatchMembers subscribes to the members of the node's cluster. Every change after WatchMembers returns is delivered.
// The watch ends when ctx is done or [MemberWatch.Close] is called. The options are [WithTimeout],
// [WithAdvancingTime] and [WithoutAdvancingTime].
//
// WatchMembers fails with reason INVALID_STATE if the node runs without membership, and with codes.Unavailable if
// the node is unreachable or does not respond within 30 seconds.
//
//	for update, err := range watch.All() {
//		if err != nil {
//			return err
//		}
//		if change := update.GetChange(); change.GetReason() == peerster.ReasonUnreachable {
//			log.Printf("%s has failed", change.Member.Name)
//		}
//	}
func (n *Node) WatchMembers(ctx context.Context, options ...WatchOption) (*MemberWatch, error) {
	configured := n.newWatch(ctx, "member change", options)
	watch := &MemberWatch{subscription: configured.subscription}
	if proto.Size(configured.request) > 0 {
		watch.Close()
		message := "WatchMembers accepts only the options WithTimeout, WithAdvancingTime and WithoutAdvancingTime"
		return nil, &Error{Code: codes.InvalidArgument, Reason: ReasonInvalidRequest, Message: message}
	}
	if err := watch.subscribe(); err != nil {
		watch.Close()
		return nil, err
	}
	return watch, nil
}

// Close ends the watch and unblocks a pending read. It is safe to call Close more than once.
func (w *MemberWatch) Close() { w.cancel() }

// String returns a description such as "MemberWatch(Node(alice at 127.0.0.1:10000))".
func (w *MemberWatch) String() string { return fmt.Sprintf("MemberWatch(%v)", w.node) }

// Next waits for the next update in the foreground, so an emulated network runs until a member changes. It returns the
// errors that [MemberWatch.All] yields. If the watch is closed or its context is canceled,
// Next returns an error that matches context.Canceled.
func (w *MemberWatch) Next() (*pb.WatchMembersResponse, error) {
	for update, err := range w.items(false) {
		return update, err
	}
	return nil, wrap(status.FromContextError(w.ctx.Err()).Err())
}

// All returns an iterator over the updates. After a break, another call to All continues with the next update. The
// loop is a background reader, which never advances an emulated network. The iteration ends as described for
// [Watch.All].
func (w *MemberWatch) All() iter.Seq2[*pb.WatchMembersResponse, error] { return w.items(true) }

func (w *MemberWatch) items(isLoop bool) iter.Seq2[*pb.WatchMembersResponse, error] {
	return func(yield func(*pb.WatchMembersResponse, error) bool) {
		w.beginRead(isLoop)
		for w.ctx.Err() == nil {
			if update := w.unread; update != nil {
				w.unread, w.backoff = nil, minBackoff
				if !yield(update, nil) {
					return
				}
				w.beginRead(isLoop)
			} else if err := w.resume(w.receiveWithTimeout(), w.subscribe, w.awaitChange); err != nil {
				yield(nil, err)
				return
			}
		}
		if errors.Is(w.ctx.Err(), context.DeadlineExceeded) {
			yield(nil, wrap(status.FromContextError(w.ctx.Err()).Err()))
		}
	}
}

// subscribe replaces the current stream and receives the snapshot of the new stream.
func (w *MemberWatch) subscribe() error {
	return w.replaceStream(func() error {
		stream, err := w.node.RPC.WatchMembers(w.withStreamID(), &pb.WatchMembersRequest{})
		if err != nil {
			return err
		}
		recv := func() (*pb.WatchMembersResponse, error) { return receiveContent(stream) }
		w.stream = &receiver[pb.WatchMembersResponse]{recv: recv}
		return w.store(recv())
	})
}

// receiveWithTimeout receives the next update. It advances virtual time if necessary.
func (w *MemberWatch) receiveWithTimeout() error {
	switch {
	case w.streamCtx.Err() != nil:
		return errStreamCanceled
	case w.isVirtual && w.isForeground:
		if err := w.awaitChange(); err != nil {
			return err
		}
	case w.isVirtual:
		return w.receiveInBackground(w.receive)
	}
	return w.receive()
}

// awaitChange advances virtual time until the members differ from the last response.
func (w *MemberWatch) awaitChange() error {
	limit := cmp.Or(w.timeout, defaultVirtualTimeout)
	request := &pb.ListMembersRequest{PageSize: 1, Revision: w.revision, WaitTimeout: durationpb.New(limit)}
	page, err := w.node.RPC.ListMembers(w.withStreamID(), request)
	if err != nil {
		return err
	}
	if page.Revision == w.revision {
		return w.waitTimedOut(limit, "")
	}
	return nil
}

func (w *MemberWatch) receive() error { return w.store(w.stream.next(&w.subscription)) }

// store makes response the unread update, unless err is set. It returns err.
func (w *MemberWatch) store(response *pb.WatchMembersResponse, err error) error {
	if err == nil {
		w.unread, w.revision, w.isVirtual = response, response.Revision, response.VirtualTime
	}
	return err
}
