"""Faults of links and nodes, to be given to ``Network.add_fault``. Times are seconds, shares go from 0 to 1.

``at`` restricts a fault to the ways from and to some nodes.
"""

from __future__ import annotations

from collections.abc import Sequence

from peerster import _requests as to
from peerster._requests import Seconds
from peerster.v1alpha import network_pb2 as pb

Names = str | Sequence[str]
"""One name, several, or ``"*"`` for all; ``"n3..n7"`` is a range."""


def lasting(time: Seconds, fault: pb.Fault) -> pb.Fault:
    """A fault that heals by itself after this time of the network."""
    timed = pb.Fault(duration=to.duration(time))
    timed.MergeFrom(fault)
    return timed


def loss(probability: float, *, at: Names | None = None) -> pb.Fault:
    """Each datagram is lost with this probability."""
    return pb.Fault(loss=probability, selection=to.touching(at))


def burst_loss(
    good_to_bad: float, bad_to_good: float, *, loss_when_good: float = 0.0, loss_when_bad: float | None = None, at: Names | None = None
) -> pb.Fault:
    """Losses in bursts (Gilbert and Elliott); a bad link loses all unless told otherwise."""
    kind = pb.BurstLossFault(good_to_bad=good_to_bad, bad_to_good=bad_to_good, loss_when_good=loss_when_good, loss_when_bad=loss_when_bad)
    return pb.Fault(burst_loss=kind, selection=to.touching(at))


def delay(min_delay: Seconds, max_delay: Seconds | None = None, *, at: Names | None = None) -> pb.Fault:
    """Datagrams take this long, or anything between two bounds."""
    if max_delay is None:
        kind = pb.DelayFault(constant=to.duration(min_delay))
    else:
        kind = pb.DelayFault(uniform=pb.UniformDelay(min=to.duration(min_delay), max=to.duration(max_delay)))
    return pb.Fault(delay=kind, selection=to.touching(at))


def duplication(probability: float, *, at: Names | None = None) -> pb.Fault:
    """A share of the datagrams arrives twice."""
    return pb.Fault(duplication=probability, selection=to.touching(at))


def corruption(probability: float, *, at: Names | None = None) -> pb.Fault:
    """A share of the datagrams arrives with a flipped bit."""
    return pb.Fault(corruption=probability, selection=to.touching(at))


def bandwidth(bytes_per_second: int, *, queue_bytes: int | None = None, at: Names | None = None) -> pb.Fault:
    """A way carries so much and no more; what comes faster waits in a queue (64 KiB), and is lost when that is full."""
    kind = pb.BandwidthFault(bytes_per_second=bytes_per_second, queue_bytes=queue_bytes)
    return pb.Fault(bandwidth=kind, selection=to.touching(at))


def partition(side: Names, other: Names | None = None, *, one_way: bool = False) -> pb.Fault:
    """Nothing crosses from one side to the other; the other side is the rest unless it is named."""
    return pb.Fault(link_failure=pb.LinkFailureFault(), selection=to.between(side, other, one_way))


def slow(nodes: Names, by: Seconds) -> pb.Fault:
    """Nodes take so much longer for each datagram."""
    return pb.Fault(slow=pb.SlowFault(delay=to.duration(by)), selection=to.touching(nodes))
