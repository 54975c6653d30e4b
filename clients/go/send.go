// This file implements sending messages.

package peerster

import (
	"context"
	"fmt"
	"slices"
	"unicode/utf8"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/durationpb"

	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

// SendOption configures [Node.Send] and [Node.SendBatch]. [WithTimeout] is also a SendOption.
type SendOption interface{ applyToSend(*sendOptions) }

type sendOptions struct {
	topic, requestID string
	destination      *string
	minReplicas      uint32
	timeout          *durationpb.Duration
	isBinary         bool
	isBestEffort     bool
}

type sendOption func(*sendOptions)

func (option sendOption) applyToSend(o *sendOptions) { option(o) }

// AsBinary sends the payload as arbitrary bytes instead of text, which the course mode does not support. Readers get
// the bytes from [pb.NodeMessage.GetData].
//
//	sent, err := node.Send(ctx, string(image), peerster.AsBinary())
func AsBinary() SendOption {
	return sendOption(func(o *sendOptions) { o.isBinary = true })
}

// TopicOption is the result of [WithTopic]. It is a [SendOption], a [WatchOption] and an option of [Application.OnMessage].
type TopicOption struct{ topic string }

func (o TopicOption) applyToSend(send *sendOptions) { send.topic = o.topic }

func (o TopicOption) applyToWatch(watch *watchOptions) { watch.topics = append(watch.topics, o.topic) }

// WithTopic sets the topic by which readers can filter the message: up to 255 ASCII letters, digits and "._-/:". A topic
// is not supported in the course mode.
//
// For a watch of messages, WithTopic sets the topic of the filter (see [WithFilter]). The watch then delivers only the
// rumors with this topic, and gaps, which may hide such rumors. An empty topic does not restrict a watch.
func WithTopic(topic string) TopicOption { return TopicOption{topic} }

// WithDestination makes [Node.Send] send a private message, without a topic, to the named node. The node sends the
// message until the destination acknowledges it. Send fails with reason NO_ROUTE if the node finds no route to the destination within the timeout.
func WithDestination(name string) SendOption {
	return sendOption(func(o *sendOptions) { o.destination = &name })
}

// WithBestEffort sends a private message like a datagram, which can be lost, repeated or reordered. [Node.Send] then
// never waits, and succeeds even if the node has to drop the message. No node stores the message, so only the watches
// and applications that are running at the destination receive it. The option requires [WithDestination], and cannot be
// combined with [WithRequestID].
//
//	_, err := node.Send(ctx, "heartbeat", peerster.WithDestination("bob"), peerster.WithBestEffort())
func WithBestEffort() SendOption {
	return sendOption(func(o *sendOptions) { o.isBestEffort = true })
}

// WithMinReplicas makes the call wait until count nodes, including the sender, have stored the rumor. With
// [WithDestination], a count of 2 waits until the destination has acknowledged the private message.
//
// The call fails with reason TOO_FEW_PEERS if the node has too few peers, and with TIMED_OUT if replication takes too
// long. Metadata["replicaCount"] of a TIMED_OUT error is the number of nodes that have the message. In a cluster, the
// call waits for missing peers, and fails with REPLICAS_UNAVAILABLE, which is safe to retry, if they do not appear in time.
// MESSAGE_DISCARDED is final: the message was published, but too few nodes confirmed it.
func WithMinReplicas(count uint32) SendOption {
	return sendOption(func(o *sendOptions) { o.minReplicas = count })
}

// WithRequestID sets an idempotency key of up to 128 characters, so that a retry does not publish a duplicate.
func WithRequestID(id string) SendOption {
	return sendOption(func(o *sendOptions) { o.requestID = id })
}

func configureSend(options []SendOption) (o sendOptions) {
	o.timeout = durationpb.New(nodeWaitTimeout)
	for _, option := range options {
		option.applyToSend(&o)
	}
	return o
}

func (o sendOptions) isInvalidText(payload string) bool {
	return !o.isBinary && !utf8.ValidString(payload)
}

func invalidText(name string, metadata map[string]string) error {
	message := name + " is not valid UTF-8: pass AsBinary to send arbitrary bytes"
	return &Error{Code: codes.InvalidArgument, Reason: ReasonInvalidText, Message: message, Metadata: metadata}
}

// GiveUp gives up all pending private messages to a node that will not return, or whose path cannot carry one of them,
// and returns their number. A given-up message may still arrive, out of order. [Node.Messages] lists the SendStatus of
// each message. GiveUp fails with reason INVALID_REQUEST if the name is malformed.
func (n *Node) GiveUp(ctx context.Context, destination string) (int, error) {
	response, err := n.RPC.GiveUpMessages(ctx, &pb.GiveUpMessagesRequest{Destination: destination})
	return int(response.GetMessageCount()), err
}

// Send publishes payload (1 to 8,192 bytes) as a rumor. It returns when this node has accepted the message. Pass the
// response to [Node.AwaitMessage] to wait for delivery at another node. Send fails with reason INVALID_TEXT or
// TEXT_TOO_LONG if the payload is invalid.
//
// The call waits while the node's peers or its disk cannot keep up (backpressure). If [WithTimeout] (default: 10
// seconds) or the deadline of ctx expires first, it publishes nothing and fails with reason BACKLOG_FULL.
// Retry after Metadata["retryAfterSeconds"].
//
//	sent, err := node.Send(ctx, "hello", peerster.WithTopic("greetings"), peerster.WithMinReplicas(2))
func (n *Node) Send(ctx context.Context, payload string, options ...SendOption) (*pb.SendMessageResponse, error) {
	o := configureSend(options)
	if o.isInvalidText(payload) {
		return nil, invalidText("the payload", nil)
	}
	request := &pb.SendMessageRequest{Topic: o.topic, RequestId: o.requestID, MinReplicas: o.minReplicas, Timeout: o.timeout, BestEffort: o.isBestEffort}
	if o.destination != nil {
		if request.Destination = *o.destination; request.Destination == "" {
			return nil, invalidRequest("the destination is empty: name a node, or omit WithDestination to publish to all nodes")
		}
	}
	if o.isBinary {
		request.Payload = &pb.SendMessageRequest_Data{Data: []byte(payload)}
	} else {
		request.Payload = &pb.SendMessageRequest_Text{Text: payload}
	}
	sent, err := n.sendMessage(ctx, request)
	return sent, wrap(err)
}

// SendBatch publishes 1 to 1,000 rumors in one call, in order and with consecutive IDs. The node accepts either all of
// them or none. The payloads must fit in 4 MiB in total, and the options apply to the batch as a whole. To wait for the
// batch at another node, pass its last message to [Node.AwaitMessage]:
//
//	last := &peersterv1.SendMessageResponse{Origin: batch.Origin, Epoch: batch.Epoch, Id: batch.LastId}
//	err = other.AwaitMessage(ctx, last)
//
// SendBatch fails like [Node.Send], and with reason INVALID_REQUEST if the batch is empty, is too long or has a
// destination. If a payload is invalid, Metadata["index"] is the index of that payload.
func (n *Node) SendBatch(ctx context.Context, payloads []string, options ...SendOption) (*pb.BatchSendMessagesResponse, error) {
	o := configureSend(options)
	if i := slices.IndexFunc(payloads, o.isInvalidText); i >= 0 {
		return nil, invalidText(fmt.Sprintf("payloads[%d]", i), map[string]string{"index": fmt.Sprint(i)})
	}
	if o.destination != nil || o.isBestEffort {
		return nil, invalidRequest("a batch cannot have a destination or be best-effort: call Send for each private message")
	}
	request := &pb.BatchSendMessagesRequest{Topic: o.topic, RequestId: o.requestID, MinReplicas: o.minReplicas, Timeout: o.timeout}
	if o.isBinary {
		for _, payload := range payloads {
			request.Data = append(request.Data, []byte(payload))
		}
	} else {
		request.Texts = payloads
	}
	sent, err := n.RPC.BatchSendMessages(ctx, request)
	return sent, wrap(err)
}
