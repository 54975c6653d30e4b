"""Checks that the measured rates of faults and workloads match the network file.

Each statistical test has a significance level of 0.1%. The seed is fixed, so the tests are not flaky.
"""

import math
from collections import defaultdict
from collections.abc import Callable
from itertools import pairwise
from pathlib import Path
from statistics import NormalDist
from typing import Any

import pytest

from .capture import HEADER_BYTES, Packet, read_capture
from .generator import ANY_ORDER, Network
from .program import Server, run_command

pytestmark = pytest.mark.extended

SIGNIFICANCE = 0.001

# A cumulative distribution function.
Cdf = Callable[[float], float]


def exponential(scale: float, minimum: float = 0) -> Cdf:
    return lambda value: 1 - math.exp((minimum - value) / scale)


def assert_probability(outcomes: list[bool], probability: float) -> None:
    deviation = math.sqrt(probability * (1 - probability) / len(outcomes))
    margin = NormalDist().inv_cdf(1 - SIGNIFICANCE / 2) * deviation
    assert sum(outcomes) / len(outcomes) == pytest.approx(probability, abs=margin)


def assert_distribution(values: list[float], cdf: Cdf) -> None:
    """Applies the Kolmogorov-Smirnov test."""
    count = len(values)
    distance = max(abs(cdf(value) - (rank + 0.5) / count) + 0.5 / count for rank, value in enumerate(sorted(values)))
    assert count > 500
    assert distance < math.sqrt(math.log(2 / SIGNIFICANCE) / (2 * count))


def transmit(directory: Path, duration_ms: int = 20_000, **keys: Any) -> list[tuple[Packet, list[Packet]]]:
    """Floods messages over one link. Returns the packet in which each message was sent, and those that arrived."""
    workload = {"from": "n1", "messages": 3000, "text": "m{n}", **keys.pop("workload", {"every": "1 ms"})}
    keys |= {"seed": 1, "nodes": 2, "topology": "line", "strategy": ANY_ORDER, "settings": {"antiEntropy": 0}}
    run_command(directory, "run", Network({**keys, "workload": workload}, duration_ms), "--pcap=.")
    arrivals = defaultdict(list)
    for packet in read_capture(directory / "net-1.received.pcap"):
        for message in packet.messages:
            arrivals[message].append(packet)
    return [(packet, arrivals[m]) for packet in read_capture(directory / "net-1.sent.pcap") for m in packet.messages]


@pytest.mark.parametrize(
    ("links", "copies", "probability"),
    [({"loss": 0.1}, 0, 0.1), ([{"loss": 0.1}, {"loss": 0.1}], 0, 0.19), ({"duplication": 0.3}, 2, 0.3)],
)
def test_links_drop_and_duplicate_at_their_rates(tmp_path: Path, links: Any, copies: int, probability: float) -> None:
    assert_probability([len(arrivals) == copies for _, arrivals in transmit(tmp_path, links=links)], probability)


def test_burst_loss_changes_its_state_at_its_rates(tmp_path: Path) -> None:
    links = {"burstLoss": {"goodToBad": 0.05, "badToGood": 0.25}}
    is_lost = [not arrivals for _, arrivals in transmit(tmp_path, links=links)]
    assert_probability([after for before, after in pairwise(is_lost) if not before], 0.05)
    assert_probability([not after for before, after in pairwise(is_lost) if before], 0.25)


@pytest.mark.parametrize(
    ("delay", "cdf"),
    [
        ("20.5-50.5 ms", lambda ms: (ms - 20.5) / 30),
        ({"normal": {"mean": "50.5 ms", "jitter": "9 ms"}}, NormalDist(50.5, 9).cdf),
        ({"exponential": {"min": "20.5 ms", "scale": "10 ms"}}, exponential(10, 20.5)),
    ],
)
def test_delays_follow_their_distribution(tmp_path: Path, delay: Any, cdf: Cdf) -> None:
    assert_distribution([arrival.at - sent.at for sent, [arrival] in transmit(tmp_path, links={"delay": delay})], cdf)


def test_a_saturated_link_carries_its_bandwidth(tmp_path: Path) -> None:
    links = {"bandwidth": {"bytesPerSecond": 20_000, "queueBytes": 4000}}
    first, *rest = [packet for _, arrivals in transmit(tmp_path, links=links) for packet in arrivals]
    size = sum(packet.size + HEADER_BYTES for packet in rest)
    assert 1000 * size / (rest[-1].at - first.at) == pytest.approx(20_000, rel=0.001)


@pytest.mark.parametrize(("action", "copies"), [("unlink", 0), ("partition", 1)])
def test_only_the_removal_of_a_link_drops_the_packets_in_flight(tmp_path: Path, action: str, copies: int) -> None:
    workload, timeline = {"every": "1 ms", "messages": 10}, [{"at": "100 ms", action: ["n1", "n2"]}]
    messages = transmit(tmp_path, links={"delay": "500 ms"}, workload=workload, timeline=timeline)
    assert [len(arrivals) for _, arrivals in messages] == [copies] * 10


def test_a_poisson_workload_has_exponential_intervals(tmp_path: Path) -> None:
    messages = transmit(tmp_path, duration_ms=600_000, workload={"poisson": "500 ms"})
    assert_distribution([b.at - a.at for (a, _), (b, _) in pairwise(messages)], exponential(500))


def test_churn_follows_its_distributions(server: Server) -> None:
    duration_ms = 1_200_000
    sessions = {"uptime": {"exponential": "4 s"}, "downtime": {"pareto": {"min": "1 s", "shape": 2.5}}}
    keys = {"seed": 1, "nodes": 5, "topology": "line", "settings": {"antiEntropy": 0}}
    network = Network({**keys, "churn": {"sessions": sessions, "until": f"{duration_ms} ms"}}, duration_ms)
    changed_at: defaultdict[str, float] = defaultdict(float)
    uptimes: list[float] = []
    downtimes: list[float] = []
    # The restarts at the end of the churn cut the last downtimes short.
    for action in (action for action in server.run(network)["actions"] if action["at"] < duration_ms):
        node, verb, *_ = action["description"].split()
        (uptimes if verb == "crashed" else downtimes).append(action["at"] - changed_at[node])
        changed_at[node] = action["at"]
    assert_distribution(uptimes, exponential(4000))
    assert_distribution(downtimes, lambda ms: 1 - (1000 / ms) ** 2.5)
