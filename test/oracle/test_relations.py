"""Checks relations between runs, which hold whatever the right figures are (metamorphic testing)."""

import random
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any

import pytest

from .comparison import assert_figures
from .generator import FLOOD, LAST_ACTION_MS, Network, generate
from .program import Server
from .summaries import metrics_of

TIMES = "timeTo10 timeTo50 timeTo90 timeTo95 timeTo99 timeTo100 meanDelay lastDelivery completion".split()

LATE_MS = LAST_ACTION_MS + 3000
LATE_FAULTS = ["crash", "pause", "remove", "partition", "loss", "restart with memory", "restart without memory"]


def latencies_of(report: Any) -> dict[str, Any]:
    names = ["deliveries", "coverage", "propagation", "curve", "meanDelay", "lastDelivery", "completion", "maxHops"]
    return {name: report.get(name) for name in names}


def late_actions(fault: str, nodes: list[str]) -> list[dict[str, Any]]:
    at, later = f"{LATE_MS + 100} ms", f"{LATE_MS + 400} ms"
    if fault.startswith("restart"):
        memory = "lost" if "without" in fault else "kept"
        return [{"at": at, "crash": nodes}, {"at": later, "restart": nodes, "memory": memory}]
    return [{"at": at, fault: {"partition": [nodes, "*"], "loss": 0.5}.get(fault, nodes)}]


@pytest.mark.one_in(3)
def test_a_fault_after_the_last_delivery_changes_no_latency(server: Server, seed: int) -> None:
    # Look for a network in which no delivery is missing, because a fault may prevent or excuse a missing delivery.
    rng = random.Random(seed)
    network = replace(generate(seed), duration_ms=LATE_MS)
    while "completion" not in (before := server.run(network)):
        network = replace(generate(rng.randrange(10**9)), duration_ms=LATE_MS)
    timeline = network.keys.get("timeline", [])
    # The timeline may not refer to a node that is subject to churn.
    taken = {entry.get(action) for entry in timeline for action in ("crash", "pause", "remove")}
    taken.update(network.keys.get("churn", {}).get("nodes", []))
    nodes = rng.sample([node for node in network.keys["nodes"] if node not in taken], 2)
    # A moving node cannot be removed.
    faults = [fault for fault in LATE_FAULTS if fault != "remove" or "mobility" not in network.keys]
    actions = late_actions(faults[seed % len(faults)], nodes)
    with_fault = replace(network, keys={**network.keys, "timeline": timeline + actions}, duration_ms=LATE_MS + 3000)
    print("Network with the fault:", with_fault.file)
    assert_figures(latencies_of(server.run(with_fault)), latencies_of(before))


def flooded_graph(seed: int, order: Sequence[int], name_of: Callable[[int], str], factor: float = 1) -> Network:
    """Returns a random graph with fixed delays, in which one message is flooded. Flooding has no timers."""
    rng = random.Random(seed)
    pairs = sorted({(node, rng.randrange(node)) for node in range(1, len(order)) for _ in range(2)})
    # With these delays, no two paths are equally long, so the order of simultaneous arrivals does not matter.
    delays = [10 + 2**power / 100 for power in rng.sample(range(len(pairs)), len(pairs))]
    links = [
        {"link": [name_of(a), name_of(b)], "delay": f"{delay * factor:.3f} ms"}
        for (a, b), delay in zip(pairs, delays, strict=True)
    ]
    keys = {"nodes": [name_of(node) for node in order], "topology": links, "strategy": FLOOD}
    keys |= {"settings": {"antiEntropy": 0}, "workload": {"from": name_of(3), "once": 0}}
    return Network(keys, duration_ms=60_000, warm_up_ms=60_000)


@pytest.mark.one_in(21)
@pytest.mark.parametrize("factor", [0.1, 3])
def test_the_latencies_of_flooding_scale_with_the_delays(server: Server, seed: int, factor: float) -> None:
    base, scaled = (metrics_of(server.run(flooded_graph(seed, range(8), "n{}".format, f))) for f in (1, factor))
    names = [*TIMES, "lowerBoundMs"]
    assert_figures({name: scaled[name] for name in names}, {name: factor * base[name] for name in names})


@pytest.mark.one_in(21)
def test_the_names_and_the_order_of_nodes_change_no_figure_of_flooding(server: Server, seed: int) -> None:
    base = metrics_of(server.run(flooded_graph(seed, range(8), "n{}".format)))
    # The new names are as long as the old ones, so the sizes of the packets are equal too.
    renamed = flooded_graph(seed, range(7, -1, -1), lambda node: f"x{5 * node % 8}")
    assert_figures(metrics_of(server.run(renamed)), base)
