"""Constructors for the faults that ``Network.add_faults`` injects.

Durations are seconds or timedeltas, and probabilities range from 0 to 1. Nodes can be given as ``Node`` objects, names,
ranges such as ``"n3..n7"``, or lists of these. A fault accepts either ``at`` or ``between``.

Example:
    network.add_faults(faults.loss(0.2), faults.with_duration(2, faults.partition("n1..n5")))
    network.add_faults(faults.delay(0.2, between=("n1", "n2")))
"""

from peerster import _requests as to
from peerster._requests import Nodes, Seconds
from peerster.v1alpha import network_pb2 as pb


def with_duration(duration: Seconds, fault: pb.Fault) -> pb.Fault:
    """Returns a copy of a fault that heals automatically.

    Args:
        duration: Seconds of network time after which the fault heals.
        fault: The fault to copy.
    """
    copy = pb.Fault()
    copy.CopyFrom(fault)
    copy.duration.CopyFrom(to.duration(duration))
    return copy


def loss(probability: float, *, at: Nodes | None = None, between: tuple[Nodes, Nodes] | None = None) -> pb.Fault:
    """Returns a fault that drops packets independently of each other.

    Args:
        probability: Probability that a packet is dropped.
        at: Restricts the fault to the links of these nodes. Defaults to all links.
        between: Restricts the fault to the links between two nodes or groups, in both directions.
    """
    return to.build(pb.Fault, loss=probability, selection=to.links_at(at, between))


def burst_loss(
    good_to_bad: float,
    bad_to_good: float,
    *,
    loss_when_good: float = 0.0,
    loss_when_bad: float | None = None,
    at: Nodes | None = None,
    between: tuple[Nodes, Nodes] | None = None,
) -> pb.Fault:
    """Returns a fault that drops packets in bursts, using the Gilbert-Elliott model.

    Args:
        good_to_bad: Probability per packet that a link enters the bad state.
        bad_to_good: Probability per packet that a link returns to the good state.
        loss_when_good: Loss probability in the good state.
        loss_when_bad: Loss probability in the bad state. Defaults to 1.
        at: Restricts the fault to the links of these nodes. Defaults to all links.
        between: Restricts the fault to the links between two nodes or groups, in both directions.
    """
    kind = to.build(
        pb.BurstLossFault,
        good_to_bad=good_to_bad,
        bad_to_good=bad_to_good,
        loss_when_good=loss_when_good,
        loss_when_bad=loss_when_bad,
    )
    return pb.Fault(burst_loss=kind, selection=to.links_at(at, between))


def delay(
    min_delay: Seconds,
    max_delay: Seconds | None = None,
    *,
    jitter: Seconds | None = None,
    at: Nodes | None = None,
    between: tuple[Nodes, Nodes] | None = None,
) -> pb.Fault:
    """Returns a fault that delays packets.

    Args:
        min_delay: Delay in seconds. It is the lower bound if ``max_delay`` is set, and the mean if ``jitter`` is set.
        max_delay: Upper bound of a uniformly distributed delay, in seconds.
        jitter: Standard deviation of a normally distributed delay, in seconds. Negative samples count as 0, so
            ``delay(0, jitter=0.1)`` leaves half of the packets on time.
        at: Restricts the fault to the links of these nodes. Defaults to all links.
        between: Restricts the fault to the links between two nodes or groups, in both directions.

    Raises:
        ValueError: Both ``max_delay`` and ``jitter`` are set.
    """
    if jitter is not None:
        if max_delay is not None:
            raise ValueError("max_delay and jitter cannot be combined: pass only one")
        normal = pb.NormalDelay(mean=to.duration(min_delay, "delay"), jitter=to.duration(jitter, "jitter"))
        kind = pb.DelayFault(normal=normal)
    elif max_delay is None:
        kind = pb.DelayFault(constant=to.duration(min_delay, "delay"))
    else:
        kind = pb.DelayFault(
            uniform=pb.UniformDelay(min=to.duration(min_delay, "delay"), max=to.duration(max_delay, "delay"))
        )
    return pb.Fault(delay=kind, selection=to.links_at(at, between))


def duplication(probability: float, *, at: Nodes | None = None, between: tuple[Nodes, Nodes] | None = None) -> pb.Fault:
    """Returns a fault that duplicates packets.

    Args:
        probability: Probability that a packet is delivered twice.
        at: Restricts the fault to the links of these nodes. Defaults to all links.
        between: Restricts the fault to the links between two nodes or groups, in both directions.
    """
    return to.build(pb.Fault, duplication=probability, selection=to.links_at(at, between))


def corruption(probability: float, *, at: Nodes | None = None, between: tuple[Nodes, Nodes] | None = None) -> pb.Fault:
    """Returns a fault that corrupts packets.

    Args:
        probability: Probability that one bit of a packet is flipped.
        at: Restricts the fault to the links of these nodes. Defaults to all links.
        between: Restricts the fault to the links between two nodes or groups, in both directions.
    """
    return to.build(pb.Fault, corruption=probability, selection=to.links_at(at, between))


def bandwidth(
    bytes_per_second: int,
    *,
    queue_bytes: int | None = None,
    at: Nodes | None = None,
    between: tuple[Nodes, Nodes] | None = None,
) -> pb.Fault:
    """Returns a fault that limits bandwidth. Excess packets are queued, and dropped if the queue is full.

    Args:
        bytes_per_second: Bandwidth of each link in each direction.
        queue_bytes: Capacity of the queue. Defaults to 64 KiB.
        at: Restricts the fault to the links of these nodes. Defaults to all links.
        between: Restricts the fault to the links between two nodes or groups, in both directions.
    """
    kind = to.build(pb.BandwidthFault, bytes_per_second=bytes_per_second, queue_bytes=queue_bytes)
    return pb.Fault(bandwidth=kind, selection=to.links_at(at, between))


def mtu(size: int, *, at: Nodes | None = None, between: tuple[Nodes, Nodes] | None = None) -> pb.Fault:
    """Returns a fault that drops large packets, like a path that drops IP fragments.

    Args:
        size: Size of the largest packet that passes, in bytes, including 28 bytes of IP and UDP headers.
        at: Restricts the fault to the links of these nodes. Defaults to all links.
        between: Restricts the fault to the links between two nodes or groups, in both directions.
    """
    return to.build(pb.Fault, mtu=size, selection=to.links_at(at, between))


def partition(*groups: Nodes, one_way: bool = False) -> pb.Fault:
    """Returns a fault that drops all packets between different groups of nodes.

    Args:
        *groups: The groups. Nodes that no group names form one additional, final group.
        one_way: If true, only packets from an earlier group to a later group are dropped.

    Raises:
        ValueError: No group is given.
    """
    return pb.Fault(link_failure=pb.LinkFailureFault(), selection=to.links_across(groups, one_way))


def slow(nodes: Nodes, delay: Seconds) -> pb.Fault:
    """Returns a fault that slows down packet processing at some nodes.

    Args:
        nodes: The affected nodes.
        delay: Additional delay for each packet that the nodes send or receive, in seconds.
    """
    return pb.Fault(slow=pb.SlowFault(delay=to.duration(delay, "delay")), selection=to.links_at(nodes))
