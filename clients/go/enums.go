// This file defines short names for the enum values of the generated API.

package peerster

import (
	"fmt"

	"google.golang.org/grpc/codes"

	pb "github.com/peerster/peerster/clients/go/peersterv1"
	npb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

// Engine identifies how the nodes of a network run.
type Engine = npb.NetworkEngine

// Engines, for [WithEngine].
const (
	// EngineEmulated runs the nodes deterministically in virtual time.
	EngineEmulated = npb.NetworkEngine_NETWORK_ENGINE_EMULATED
	// EngineLocal runs the nodes on UDP sockets in the server's process.
	EngineLocal = npb.NetworkEngine_NETWORK_ENGINE_LOCAL
	// EngineProcesses runs each node in its own process.
	EngineProcesses = npb.NetworkEngine_NETWORK_ENGINE_PROCESSES
	// EngineAttached uses nodes that are already running. See docs/guides/attached-nodes.md.
	EngineAttached = npb.NetworkEngine_NETWORK_ENGINE_ATTACHED
)

// ProgramInterface identifies how an external program communicates with the network.
type ProgramInterface = npb.ProgramInterface

// Interfaces, for [ExternalProgram].
const (
	// InterfaceSockets uses UDP sockets, in real time.
	InterfaceSockets = npb.ProgramInterface_PROGRAM_INTERFACE_SOCKETS
	// InterfaceStdio uses standard input and output, in virtual time.
	InterfaceStdio = npb.ProgramInterface_PROGRAM_INTERFACE_STDIO
	// InterfaceMaelstrom uses the Maelstrom protocol.
	InterfaceMaelstrom = npb.ProgramInterface_PROGRAM_INTERFACE_MAELSTROM
)

// NetworkEventKind is the type of an event in a network.
type NetworkEventKind = npb.NetworkEventKind

// Event kinds, for [WithKinds].
const (
	// EventPacket means that a node sent a datagram.
	EventPacket = npb.NetworkEventKind_NETWORK_EVENT_KIND_PACKET
	// EventAccepted means that a node accepted a new rumor.
	EventAccepted = npb.NetworkEventKind_NETWORK_EVENT_KIND_ACCEPTED
	// EventNode means that a node was added, killed, restarted, paused, resumed or removed.
	EventNode = npb.NetworkEventKind_NETWORK_EVENT_KIND_NODE
	// EventLink means that a link was added or removed.
	EventLink = npb.NetworkEventKind_NETWORK_EVENT_KIND_LINK
	// EventFault means that a fault was injected or healed.
	EventFault = npb.NetworkEventKind_NETWORK_EVENT_KIND_FAULT
	// EventTrace means that a node emitted a protocol event.
	EventTrace = npb.NetworkEventKind_NETWORK_EVENT_KIND_TRACE
	// EventMember means that a member changed in a node's member list.
	EventMember = npb.NetworkEventKind_NETWORK_EVENT_KIND_MEMBER
	// EventMove means that a node was placed or started to travel. A watch gets these events only on request.
	EventMove = npb.NetworkEventKind_NETWORK_EVENT_KIND_MOVE
)

// Node states, as returned by [Network.NodeStatuses].
const (
	// NodeUp is the state of a running node.
	NodeUp = npb.NodeState_NODE_STATE_UP
	// NodePaused is the state of a node that processes nothing until it is resumed.
	NodePaused = npb.NodeState_NODE_STATE_PAUSED
	// NodeDown is the state of a node that was killed or has crashed.
	NodeDown = npb.NodeState_NODE_STATE_DOWN
)

// Message kinds, for the Kind field of a NodeMessage or a MessageFilter.
const (
	// MessageRumor is a message that is delivered to every node.
	MessageRumor = pb.MessageKind_MESSAGE_KIND_RUMOR
	// MessageSimple is a message that is flooded in simple mode.
	MessageSimple = pb.MessageKind_MESSAGE_KIND_SIMPLE
	// MessagePrivate is a message that is routed to one destination.
	MessagePrivate = pb.MessageKind_MESSAGE_KIND_PRIVATE
	// MessageGap reports rumors that the node has skipped and will never deliver. The Gap field contains their IDs.
	// A filter for MessageRumor also matches gaps.
	MessageGap = pb.MessageKind_MESSAGE_KIND_GAP
	// MessageReset reports that a watch continues in a different log, so messages may be repeated or missing. The entry
	// passes every filter. It has only a ResumeToken and, in a watch of a network, a Node.
	MessageReset = pb.MessageKind_MESSAGE_KIND_RESET
	// MessageTruncated reports to a reader of the whole log that retention has deleted older messages. The entry has no
	// origin and no text.
	MessageTruncated = pb.MessageKind_MESSAGE_KIND_TRUNCATED
)

// Statuses of a sent private message, for the SendStatus field of a listed NodeMessage.
const (
	// SendPending means that the node keeps sending the message, which may already have arrived.
	SendPending = pb.SendStatus_SEND_STATUS_PENDING
	// SendAcknowledged means that the destination has stored the message.
	SendAcknowledged = pb.SendStatus_SEND_STATUS_ACKNOWLEDGED
	// SendGivenUp means that the node no longer sends the message, which may have arrived or may still arrive.
	SendGivenUp = pb.SendStatus_SEND_STATUS_GIVEN_UP
)

// Reasons for skipping rumors, for the Reason field of a Gap.
const (
	// GapUnavailable means that no reachable neighbor had the rumors any more.
	GapUnavailable = pb.GapReason_GAP_REASON_UNAVAILABLE
	// GapDamaged means that the node's record of one message is damaged, and that no member has supplied a copy.
	GapDamaged = pb.GapReason_GAP_REASON_DAMAGED
)

// Member states, for the State field of a Member and the States field of a MemberFilter.
const (
	// MemberAlive is the state of a member to which a path of working member links leads.
	MemberAlive = pb.MemberState_MEMBER_STATE_ALIVE
	// MemberFailed is the state of a member that has crashed or is on the other side of a partition.
	MemberFailed = pb.MemberState_MEMBER_STATE_FAILED
	// MemberLeft is the state of a member that announced that it is leaving.
	MemberLeft = pb.MemberState_MEMBER_STATE_LEFT
)

// Reasons for a change to a member, for the Reason field of a Member or a MemberChange.
const (
	// ReasonJoined means that the node learned of a new member.
	ReasonJoined = pb.MemberChangeReason_MEMBER_CHANGE_REASON_JOINED
	// ReasonRecovered means that a failed member became reachable again without a restart.
	ReasonRecovered = pb.MemberChangeReason_MEMBER_CHANGE_REASON_RECOVERED
	// ReasonRestarted means that the member is running with a new epoch.
	ReasonRestarted = pb.MemberChangeReason_MEMBER_CHANGE_REASON_RESTARTED
	// ReasonUpdated means that the member's tags or address changed.
	ReasonUpdated = pb.MemberChangeReason_MEMBER_CHANGE_REASON_UPDATED
	// ReasonUnreachable means that the member failed because no path of working member links leads to it.
	ReasonUnreachable = pb.MemberChangeReason_MEMBER_CHANGE_REASON_UNREACHABLE
	// ReasonLeft means that the member shut down gracefully.
	ReasonLeft = pb.MemberChangeReason_MEMBER_CHANGE_REASON_LEFT
	// ReasonNameConflict means that the member left because an older member has the same name.
	ReasonNameConflict = pb.MemberChangeReason_MEMBER_CHANGE_REASON_NAME_CONFLICT
	// ReasonForgotten means that the node removed a failed or departed member from its list.
	ReasonForgotten = pb.MemberChangeReason_MEMBER_CHANGE_REASON_FORGOTTEN
)

// Built-in dissemination strategies, for [WithStrategy]. See docs/guides/custom-strategies.md.
const (
	// StrategyTree sends rumors along broadcast trees. It is the default.
	StrategyTree = "tree"
	// StrategyMongering is rumor mongering, as specified by the EPFL course.
	StrategyMongering = "mongering"
	// StrategySimple floods messages, which have no IDs, without acknowledgments.
	StrategySimple = "simple"
)

// Outcomes of a run. See docs/concepts/outcomes.md.
const (
	// OutcomePass means that no check failed.
	OutcomePass = npb.Outcome_OUTCOME_PASS
	// OutcomeFail means that at least one check failed.
	OutcomeFail = npb.Outcome_OUTCOME_FAIL
	// OutcomeInvalid means that the result is unreliable, for example because the machine was overloaded.
	OutcomeInvalid = npb.Outcome_OUTCOME_INVALID
)

var engines = map[string]Engine{
	"emulated":  EngineEmulated,
	"local":     EngineLocal,
	"processes": EngineProcesses,
	"attached":  EngineAttached,
}

// ParseEngine returns the engine with the given name: "emulated", "local", "processes" or "attached". An empty name
// returns the zero value, which lets the server choose. Any other name is an INVALID_REQUEST error.
func ParseEngine(name string) (Engine, error) {
	engine, known := engines[name]
	if !known && name != "" {
		message := fmt.Sprintf("invalid engine %q: must be emulated, local, processes or attached", name)
		return engine, &Error{Code: codes.InvalidArgument, Reason: ReasonInvalidRequest, Message: message}
	}
	return engine, nil
}
