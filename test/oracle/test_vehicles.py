"""Computes the delivery ratio and the mean delay of epidemic routing from generated floating car data alone."""

import random
from pathlib import Path

import pytest

from .generator import Network
from .program import read_csv, run_to_json

EPIDEMIC = Path(__file__).parents[2] / "examples/strategies/epidemic.ts"
FIRST_STEP_S, STEPS, END_S, RANGE = 25_200, 90, 70, 100


def test_absent_vehicles_neither_publish_nor_count(tmp_path: Path) -> None:
    steps = generate_steps(random.Random(1))
    lines = ["<fcd-export>"]
    for second, positions in enumerate(steps):
        vehicles = [f'<vehicle id="{name}" x="{x}" y="0"/>' for name, x in positions.items()]
        lines += [f'<timestep time="{FIRST_STEP_S + second}">', *vehicles, "</timestep>"]
    (tmp_path / "fcd.xml").write_text("\n".join([*lines, "</fcd-export>"]), encoding="utf-8")
    keys = {
        "mobility": {"range": RANGE, "step": "1 s", "move": {"positions": "fcd.xml"}},
        "workload": {"every": "4 s", "start": "10 s", "messages": 12},
        "strategy": str(EPIDEMIC),
        "settings": {"antiEntropy": 0},
    }
    network = Network(keys, duration_ms=1000 * END_S + 500)
    [run] = run_to_json(tmp_path, network, "--deliveries=deliveries.csv")["runs"]

    own_rows = [row for row in read_csv(tmp_path / "deliveries.csv") if row["node"] == row["origin"]]
    assert len(own_rows) == 12
    delays: list[int] = []
    receivers = 0
    for row in own_rows:
        origin, second = str(row["origin"]), round((float(row["published_ms"] or 0) - network.warm_up_ms) / 1000)
        assert origin in steps[second]
        later = steps[second : END_S + 1]
        receivers += len({name for positions in later for name in positions} - {origin})
        delays += [delay for name, delay in earliest_arrivals(origin, later).items() if name != origin]
    assert 0 < len(delays) < receivers
    report = run["report"]
    assert report["deliveryRatio"] == pytest.approx(len(delays) / receivers)
    assert report["residue"] == pytest.approx((receivers - len(delays)) / (receivers + len(own_rows)))
    # The exchange of offers takes a few milliseconds.
    assert report["meanDelay"] == pytest.approx(1000 * sum(delays) / len(delays), abs=10)


def generate_steps(rng: random.Random) -> list[dict[str, int]]:
    """Returns the positions on a straight road in each second. Each vehicle is unlisted for 3 s of its trip."""
    steps: list[dict[str, int]] = [{} for _ in range(STEPS)]
    for number in range(30):
        first, start, speed = 3 * number, rng.randrange(1500), rng.choice([-20, -10, 10, 20])
        gap = rng.randrange(5, 15)
        for age in range(min(25, STEPS - first)):
            if not gap <= age < gap + 3:
                steps[first + age][f"car{number}"] = start + speed * age
    return steps


def earliest_arrivals(origin: str, steps: list[dict[str, int]]) -> dict[str, int]:
    """Returns the index of the step in which a message can first reach each vehicle."""
    arrivals = {origin: 0}
    for index, positions in enumerate(steps):
        carriers = [name for name in arrivals if name in positions]
        for carrier in carriers:
            for name, x in positions.items():
                if name not in arrivals and abs(x - positions[carrier]) <= RANGE:
                    arrivals[name] = index
                    carriers.append(name)
    return arrivals
