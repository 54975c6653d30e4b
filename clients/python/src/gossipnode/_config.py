"""Startup configuration of a node."""

from dataclasses import dataclass, field


@dataclass(frozen=True)
class NodeConfig:
    """A node's identity, initial peers and mode. Intervals are in seconds, and 0 disables the periodic task."""

    name: str
    address: str
    peers: list[str] = field(default_factory=list)
    anti_entropy: float = 1
    route_rumors: float = 0
    is_simple: bool = False
