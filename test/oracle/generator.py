"""Generates small network files that combine a strategy, a workload and a few faults."""

import random
from dataclasses import dataclass
from pathlib import Path
from typing import Any

FEATURES = (
    "churn-kept churn-lost churn-disk disk-retention retention join remove crash pause partition loss duplication "
    "bandwidth link-delays mobility burst route-rumors membership course custom-metric"
).split()

# Each feature excludes the listed features.
EXCLUSIONS = {
    "disk-retention": {"churn-disk", "churn-lost", "churn-kept", "retention"},
    "churn-disk": {"churn-lost", "churn-kept", "retention"},
    "churn-lost": {"churn-kept"},
    "mobility": {"membership", "link-delays", "join", "remove"},
    "membership": {"course", "route-rumors", "custom-metric"},
    "course": {"custom-metric"},
}

FLOOD = "./flood.mjs"
ANY_ORDER = "./any-order.mjs"
METERED = "./metered.mjs"
PLUMTREE = "./plumtree.ts"
METRIC = "lastId"

_RELAY = "for (const peer of node.peers) if (peer !== from) node.send(rumor, peer);"
_RECORD = f"if (rumor.text) node.record('{METRIC}', rumor.id);"

# The sources of the custom strategies, by path. METERED records the ID of the last message that the node accepted.
STRATEGIES = {
    FLOOD: f"export default (node) => ({{ onRumor(rumor, from) {{ {_RELAY} }} }});",
    ANY_ORDER: f"export const order = 'any'; export default (node) => ({{ onRumor(rumor, from) {{ {_RELAY} }} }});",
    METERED: f"export default (node) => ({{ onRumor(rumor, from) {{ {_RECORD} {_RELAY} }} }});",
    PLUMTREE: (Path(__file__).parents[2] / "examples/strategies/plumtree.ts").read_text(encoding="utf-8"),
}

# Each of these faults is injected into a different node.
_ROLES = ("pause", "crash", "remove")

# No generated publication, fault or recovery happens after this time.
LAST_ACTION_MS = 9000


@dataclass(frozen=True)
class Network:
    """A network file without its timing, and the lengths of its two phases in milliseconds."""

    keys: dict[str, Any]
    duration_ms: int
    warm_up_ms: int = 1000

    @property
    def end_ms(self) -> int:
        """Time of the end of the run on the network's clock, which includes the warm-up."""
        return self.warm_up_ms + self.duration_ms

    @property
    def file(self) -> dict[str, Any]:
        return {"name": "net", **self.keys, "warmUp": f"{self.warm_up_ms} ms", "end": f"{self.duration_ms} ms"}


def generate(seed: int) -> Network:
    """Returns the network of a seed. Any `len(FEATURES)` consecutive seeds cover all features."""
    rng = random.Random(seed)
    features = _choose_features(rng, FEATURES[seed % len(FEATURES)])
    names = [f"n{number}" for number in range(1, rng.randint(6, 10) + 1)]
    # Each node has at most one role, so that no action is impossible. The steady nodes never fail.
    shuffled = rng.sample(names, len(names))
    steady, victims, churning = shuffled[:2], shuffled[2:5], shuffled[5:]
    churning += [node for role, node in zip(_ROLES, victims, strict=True) if role not in features]
    duration_ms = rng.choice([6000, 6000, 10_000])
    keys: dict[str, Any] = {
        "seed": seed,
        "nodes": names,
        "strategy": _choose_strategy(rng, features),
        **_shape(rng, features, names, duration_ms),
        "links": _links(rng, features),
        "workload": _workload(rng, features, steady[0]),
        "timeline": _timeline(rng, features, names, steady, victims, duration_ms),
        **_churn(rng, features, churning, duration_ms),
        # The command would turn anti-entropy off for a custom strategy, but the server would not.
        "settings": {"antiEntropy": "1 s"},
    }
    if "retention" in features:
        keys["settings"]["maxLogEntries"] = rng.randint(2, 5)
    if "route-rumors" in features:
        keys["settings"]["routeRumorInterval"] = "8 s"
    keys.update({name: True for name in ("course", "membership") if name in features})
    keys = {name: value for name, value in keys.items() if value not in ([], {})}
    return Network(keys, duration_ms, 4000 if "membership" in features else 1000)


def _choose_features(rng: random.Random, required: str) -> set[str]:
    features = {required}
    for feature in rng.sample(FEATURES, rng.choice([0, 1, 2, 2, 3, 4, 6])):
        if not any(feature in EXCLUSIONS.get(other, ()) or other in EXCLUSIONS.get(feature, ()) for other in features):
            features.add(feature)
    # A cluster without a failure would leave most membership figures at zero.
    if "membership" in features and rng.random() < 0.7:
        features.add("crash")
    return features


def _choose_strategy(rng: random.Random, features: set[str]) -> str:
    if "custom-metric" in features:
        return METERED
    built_in = ["tree", "mongering"]
    if features & {"course", "membership"}:
        return rng.choice(built_in)
    # A log does not show which messages arrived out of order, so `RunTrace` could not tell which ones a disk has kept.
    has_disk = features & {"churn-disk", "disk-retention"}
    return rng.choice([*built_in, *built_in, FLOOD, PLUMTREE, *([] if has_disk else [ANY_ORDER])])


def _duration(rng: random.Random, min_ms: int, max_ms: int) -> str:
    return f"{rng.randint(min_ms, max_ms)} ms"


def _shape(rng: random.Random, features: set[str], names: list[str], duration_ms: int) -> dict[str, Any]:
    if "mobility" in features:
        side = 60 * len(names) ** 0.5
        move = {"randomWaypoint": {"width": side, "height": side, "speed": "10-40"}}
        return {
            "mobility": {"range": 80, "until": f"{min(duration_ms, LAST_ACTION_MS)} ms", "step": "200 ms", "move": move}
        }
    if "link-delays" in features:
        pairs = sorted({(index, rng.randrange(index)) for index in range(1, len(names)) for _ in range(2)})
        return {"topology": [{"link": [names[a], names[b]], "delay": _duration(rng, 10, 90)} for a, b in pairs]}
    return {"topology": rng.choice(["ring", "line", "star", "grid", "regular:4", "regular:4", "tree:2"])}


def _links(rng: random.Random, features: set[str]) -> dict[str, Any]:
    links: dict[str, Any] = {"delay": rng.choice(["20 ms", "100 ms", "20-50 ms", "5-200 ms", "10.2-30.5 ms"])}
    if "loss" in features:
        links["loss"] = rng.choice([0.05, 0.2, 0.5])
    if "duplication" in features:
        links["duplication"] = rng.choice([0.1, 0.3])
    if "bandwidth" in features:
        links["bandwidth"] = {"bytesPerSecond": rng.choice([3000, 20000]), "queueBytes": rng.choice([1500, 65536])}
    return links


def _workload(rng: random.Random, features: set[str], steady: str) -> dict[str, Any]:
    # The evidence identifies a message by its text. Long texts make retention by size delete messages.
    padding = "." * (300 if "disk-retention" in features else rng.choice([0, 30, 300]))
    # The workload starts after the instant at which the warm-up ends, so that each packet belongs to one phase.
    workload: dict[str, Any] = {
        "start": "7 ms",
        "until": "5 s",
        "messages": rng.randint(4, 14),
        "text": "m{n}" + padding,
    }
    if "burst" in features:
        workload["burst"] = {"messages": 4, "every": _duration(rng, 300, 900)}
    else:
        workload[rng.choice(["every", "poisson"])] = _duration(rng, 30, 400)
    # In the course mode, a publisher that loses its memory reuses its IDs.
    if "course" in features or rng.random() < 0.5:
        workload["from"] = steady
    return workload


def _timeline(
    rng: random.Random, features: set[str], names: list[str], steady: list[str], victims: list[str], duration_ms: int
) -> list[dict[str, Any]]:
    entries: list[tuple[int, dict[str, Any]]] = []
    if "pause" in features:
        at = rng.randint(10, 4000)
        entries += [(at, {"pause": victims[0]}), (at + rng.randint(50, 5000), {"resume": victims[0]})]
    if "crash" in features:
        entries.append((rng.randint(10, 4000), {"crash": victims[1]}))
    if "remove" in features:
        entries.append((rng.randint(10, 4000), {"remove": victims[2]}))
    if "join" in features:
        for number in range(rng.randint(1, 3)):
            node = {"name": f"late{number}", "neighbors": steady[: rng.randint(1, 2)]}
            entries.append((rng.randint(10, 5000), {"add": node}))
    if "partition" in features:
        partition = {"partition": [rng.sample(names, len(names) // 2), "*"], "for": _duration(rng, 200, 6000)}
        entries.append((rng.randint(10, 3000), partition))
    entries.sort(key=lambda entry: entry[0])
    return [{"at": f"{at} ms", **action} for at, action in entries if at < duration_ms]


def _churn(rng: random.Random, features: set[str], nodes: list[str], duration_ms: int) -> dict[str, Any]:
    if not features & {"churn-kept", "churn-lost", "churn-disk", "disk-retention"}:
        return {}
    downtime = {"exponential": _duration(rng, 200, 2000)}
    sessions = {"uptime": {"exponential": _duration(rng, 500, 4000)}, "downtime": downtime}
    crashes = {"every": _duration(rng, 200, 900), "downtime": downtime}
    model: dict[str, Any] = rng.choice([{"sessions": sessions}, {"crashes": crashes}])
    keys: dict[str, Any] = {}
    if "churn-disk" in features:
        keys["storage"] = True
    if "disk-retention" in features:
        keys["storage"] = {"retentionSize": 2000}
    # Nodes with disks must be running at the end, because their logs show what the disks have kept.
    until = _duration(rng, 3000, min(8000, duration_ms - 100) if keys else 8000)
    memory = "kept" if "churn-kept" in features else "lost"
    return {**keys, "churn": {**model, "nodes": nodes, "from": "10 ms", "until": until, "memory": memory}}
