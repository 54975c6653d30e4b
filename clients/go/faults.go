// This file defines the faults that Network.AddFaults injects, and the options of Network.InjectRandomFaults.

package peerster

import (
	"cmp"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	npb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

// Fault is a network problem for [Network.AddFaults], which also reports invalid parameters. A Fault is immutable and
// can be injected more than once. Probabilities range from 0 to 1.
type Fault struct {
	message *npb.Fault
	err     error
}

// FaultOption configures a [Fault].
type FaultOption func(*npb.Fault) error

func newFault(message *npb.Fault, options ...FaultOption) Fault {
	return Fault{message: message}.with(options...)
}

// with returns a copy of the fault that has the options applied.
func (f Fault) with(options ...FaultOption) Fault {
	message := &npb.Fault{}
	proto.Merge(message, f.message)
	for _, option := range options {
		f.err = cmp.Or(f.err, option(message))
	}
	return Fault{message: message, err: f.err}
}

// At restricts a fault to the links of the named nodes. By default, a fault affects all links.
func At(names ...string) FaultOption {
	return func(fault *npb.Fault) error {
		if len(names) == 0 {
			return invalidRequest(`the fault selects no nodes: pass at least one name, or "*" for all nodes`)
		}
		return selectLinks(fault, &npb.LinkSelection{Senders: selectNodes(names...)})
	}
}

// Between restricts a fault to the link between the nodes named a and b, in both directions. Each name can also be a
// range or a pattern.
func Between(a, b string) FaultOption {
	return func(fault *npb.Fault) error {
		return selectLinks(fault, &npb.LinkSelection{Senders: selectNodes(a), Receivers: selectNodes(b)})
	}
}

func selectLinks(fault *npb.Fault, selection *npb.LinkSelection) error {
	if fault.Selection != nil {
		return invalidRequest("At or Between was given twice: pass all names to one call of At, or use several faults")
	}
	fault.Selection = selection
	return nil
}

// WithDuration returns a copy of fault that heals automatically after the given network time.
func WithDuration(duration time.Duration, fault Fault) Fault {
	return fault.with(func(fault *npb.Fault) error {
		fault.Duration = durationpb.New(duration)
		return nil
	})
}

// Partition returns a fault that drops all packets between the groups. See [Network.Partition].
func Partition(groups ...[]string) Fault {
	if len(groups) == 0 {
		return Fault{err: invalidRequest("the partition has no groups: pass at least one group of node names")}
	}
	selection := &npb.LinkSelection{}
	for _, group := range groups {
		selection.Groups = append(selection.Groups, selectNodes(group...))
	}
	// In a partition, a group of all nodes gets only the nodes that no other group selects.
	if !slices.Contains(slices.Concat(groups...), "*") {
		selection.Groups = append(selection.Groups, selectNodes("*"))
	}
	return newFault(&npb.Fault{Selection: selection, Kind: &npb.Fault_LinkFailure{LinkFailure: &npb.LinkFailureFault{}}})
}

// OneWay returns a copy of a [Partition] that drops only the packets from an earlier group to a later group.
func OneWay(partition Fault) Fault {
	return partition.with(func(fault *npb.Fault) error {
		if fault.GetLinkFailure() == nil {
			return invalidRequest("OneWay applies only to a Partition")
		}
		fault.Selection.OneWay = true
		return nil
	})
}

// Loss returns a fault that drops each packet with the given probability.
func Loss(probability float64, options ...FaultOption) Fault {
	return newFault(&npb.Fault{Kind: &npb.Fault_Loss{Loss: probability}}, options...)
}

// BurstLoss returns a fault that drops packets in bursts, using the Gilbert-Elliott model. The parameters are the
// probabilities per packet that a link enters and leaves the bad state. See also [WithStateLoss].
func BurstLoss(goodToBad, badToGood float64, options ...FaultOption) Fault {
	burst := &npb.BurstLossFault{GoodToBad: &goodToBad, BadToGood: &badToGood}
	return newFault(&npb.Fault{Kind: &npb.Fault_BurstLoss{BurstLoss: burst}}, options...)
}

// WithStateLoss sets the loss probabilities of a [BurstLoss] in the good and the bad state. The defaults are 0 and 1.
func WithStateLoss(whenGood, whenBad float64) FaultOption {
	return func(fault *npb.Fault) error {
		burst := fault.GetBurstLoss()
		if burst == nil {
			return invalidRequest("WithStateLoss applies only to BurstLoss")
		}
		burst.LossWhenGood, burst.LossWhenBad = whenGood, &whenBad
		return nil
	}
}

// Delay returns a fault that delays each packet. The delay is constant unless [WithMaxDelay] or [WithJitter] is
// given.
func Delay(delay time.Duration, options ...FaultOption) Fault {
	constant := &npb.DelayFault{Distribution: &npb.DelayFault_Constant{Constant: durationpb.New(delay)}}
	return newFault(&npb.Fault{Kind: &npb.Fault_Delay{Delay: constant}}, options...)
}

// WithMaxDelay distributes a [Delay] or [WithDelay] uniformly between its delay and maxDelay, which can reorder packets.
func WithMaxDelay(maxDelay time.Duration) FaultOption {
	return func(fault *npb.Fault) error {
		minDelay := fault.GetDelay().GetConstant()
		if minDelay == nil {
			return invalidRequest("WithMaxDelay applies only to Delay, only once, and not with WithJitter")
		}
		fault.GetDelay().Distribution = &npb.DelayFault_Uniform{Uniform: &npb.UniformDelay{Min: minDelay, Max: durationpb.New(maxDelay)}}
		return nil
	}
}

// WithJitter distributes a [Delay] or [WithDelay] normally, with its delay as the mean and jitter as the standard
// deviation. Negative samples count as 0, so a mean of 0 leaves half of the packets on time.
func WithJitter(jitter time.Duration) FaultOption {
	return func(fault *npb.Fault) error {
		mean := fault.GetDelay().GetConstant()
		if mean == nil {
			return invalidRequest("WithJitter applies only to Delay, only once, and not with WithMaxDelay")
		}
		fault.GetDelay().Distribution = &npb.DelayFault_Normal{Normal: &npb.NormalDelay{Mean: mean, Jitter: durationpb.New(jitter)}}
		return nil
	}
}

// Duplication returns a fault that duplicates each packet with the given probability.
func Duplication(probability float64, options ...FaultOption) Fault {
	return newFault(&npb.Fault{Kind: &npb.Fault_Duplication{Duplication: probability}}, options...)
}

// Corruption returns a fault that flips one bit of each packet with the given probability.
func Corruption(probability float64, options ...FaultOption) Fault {
	return newFault(&npb.Fault{Kind: &npb.Fault_Corruption{Corruption: probability}}, options...)
}

// Bandwidth returns a fault that limits each link in each direction. Excess packets are queued, and dropped if the queue
// is full. See also [WithQueueBytes].
func Bandwidth(bytesPerSecond uint64, options ...FaultOption) Fault {
	return newFault(&npb.Fault{Kind: &npb.Fault_Bandwidth{Bandwidth: &npb.BandwidthFault{BytesPerSecond: &bytesPerSecond}}}, options...)
}

// WithQueueBytes sets the queue capacity of a [Bandwidth] fault. The default is 64 KiB.
func WithQueueBytes(bytes uint64) FaultOption {
	return func(fault *npb.Fault) error {
		if fault.GetBandwidth() == nil {
			return invalidRequest("WithQueueBytes applies only to Bandwidth")
		}
		fault.GetBandwidth().QueueBytes = &bytes
		return nil
	}
}

// MTU returns a fault that drops the packets that exceed the given size, like a path that drops IP fragments. The size
// includes 28 bytes of IP and UDP headers.
func MTU(bytes uint64, options ...FaultOption) Fault {
	return newFault(&npb.Fault{Kind: &npb.Fault_Mtu{Mtu: bytes}}, options...)
}

// Slow returns a fault that adds a delay to each packet that the named nodes send or receive.
func Slow(delay time.Duration, names ...string) Fault {
	return newFault(&npb.Fault{Kind: &npb.Fault_Slow{Slow: &npb.SlowFault{Delay: durationpb.New(delay)}}}, At(names...))
}

// FaultKind is a kind of fault that [Network.InjectRandomFaults] can draw.
type FaultKind string

// Fault kinds, for [WithFaultKinds].
const (
	// FaultPartition separates groups of nodes, in one or both directions.
	FaultPartition FaultKind = "partition"
	// FaultCrash kills nodes and restarts them as [Network.Restart] does.
	FaultCrash FaultKind = "crash"
	// FaultPause pauses and resumes nodes.
	FaultPause FaultKind = "pause"
	// FaultLoss drops some packets.
	FaultLoss FaultKind = "loss"
	// FaultDuplication duplicates some packets.
	FaultDuplication FaultKind = "duplication"
	// FaultDelay delays and reorders packets.
	FaultDelay FaultKind = "delay"
)

// RandomFaultOption configures [Network.InjectRandomFaults].
type RandomFaultOption func(*npb.RandomFaults) error

// WithFaultKinds restricts random faults to the given kinds. By default, all kinds are allowed.
func WithFaultKinds(kinds ...FaultKind) RandomFaultOption {
	return func(faults *npb.RandomFaults) error {
		if len(kinds) == 0 {
			return invalidRequest("no fault kinds given: pass at least one kind, or omit WithFaultKinds to allow all")
		}
		for _, kind := range kinds {
			faults.Kinds = append(faults.Kinds, string(kind))
		}
		return nil
	}
}

// WithFaultNodes restricts random faults to the named nodes and their links. Other nodes can be on either side of a
// partition. By default, all nodes are affected.
func WithFaultNodes(names ...string) RandomFaultOption {
	return func(faults *npb.RandomFaults) error {
		if faults.Nodes != nil {
			return invalidRequest("WithFaultNodes was given twice: pass all names to one call")
		}
		faults.Nodes = selectNodes(names...)
		return nil
	}
}
