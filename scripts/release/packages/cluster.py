"""Release check: the installed wheel runs a cluster of two nodes that keep their messages in data directories."""

import subprocess
import sysconfig
from pathlib import Path

from peerster import Node

command = Path(sysconfig.get_path("scripts"), "peerster")
subprocess.run([command, "cluster-key", "create", "cluster.key"], check=True)


def start(name: str, *seed_nodes: Node) -> Node:
    return Node.start(name=name, data=name, cluster_key="cluster.key", join=seed_nodes)


with start("alice") as alice, start("bob", alice) as bob:
    bob.await_message(alice.send("hello"))
    # A message can arrive before its origin is in the member list.
    with bob.watch_members(timeout=10) as changes:
        while sorted(member.name for member in bob.members()) != ["alice", "bob"]:
            next(changes)

# Alice is down, so the message can come only from Bob's data directory.
with start("bob") as bob:
    assert [message.text for message in bob.messages()] == ["hello"]
