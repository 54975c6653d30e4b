"""A node in virtual time: events are lines of JSON on standard input, and what the node does are lines on standard output (docs/stdio-nodes.md)."""

from __future__ import annotations

import gc
import io
import json
import os
import random
import sys
from base64 import b64decode, b64encode
from contextlib import redirect_stdout
from functools import partial
from typing import Any, Callable, TextIO

from ._host import Host
from ._start import Start
from .command import Command
from .node import Node, RefusedError

CAN_FORK = hasattr(os, "fork")


class StdioHost(Host):
    """Collects what a node does in a turn. Time stands still until the turn has ended."""

    def __init__(self, output: TextIO) -> None:
        super().__init__()
        self._output = output
        self._actions: list[str] = []
        self._milliseconds = 0

    @property
    def now(self) -> float:
        return self._milliseconds / 1000

    def send(self, datagram: bytes, to: str) -> None:
        self.act(send=b64encode(datagram).decode(), to=to)

    def schedule(self, timer: str, seconds: float | None) -> None:
        self.act(timer=timer, after=None if seconds is None else max(0, round(seconds * 1000)))

    def act(self, **action: Any) -> None:
        """Adds an action to this turn."""
        self._actions.append(json.dumps(action) + "\n")

    def begin_turn(self, milliseconds: int) -> None:
        """Sets the time."""
        self._milliseconds = milliseconds

    def end_turn(self) -> None:
        """Writes the actions, and that these were all."""
        self.act(done=True)
        self._output.write("".join(self._actions))
        self._output.flush()
        self._actions.clear()


class PrintedLines(io.TextIOBase):
    """Standard output of a node: each line that it prints is an action."""

    def __init__(self, host: StdioHost) -> None:
        self._host = host
        self._line = ""

    def write(self, text: str) -> int:
        *lines, self._line = (self._line + text).split("\n")
        for line in lines:
            self._host.act(print=line)
        return len(text)


class EventLines:
    """The lines of standard input, one by one. `unread` is what has been read of those after the last one."""

    def __init__(self) -> None:
        self.unread = b""

    def read(self) -> bytes:
        """The next line; nothing at the end."""
        while b"\n" not in self.unread:
            more = os.read(sys.stdin.fileno(), 65536)
            if not more:
                break
            self.unread += more
        line, _, self.unread = self.unread.partition(b"\n")
        return line


def run_in_virtual_time(node_type: type[Node]) -> None:
    """Plays one incarnation of a node after the other, until the events end.

    Each has a process of its own, made from this one before anything has happened in it. So the program is read once, and still no
    incarnation finds variables as another one has left them.
    """
    events = EventLines()
    while start := events.read():
        incarnation = partial(play, node_type, start, events)
        events.unread = in_new_process(incarnation) if CAN_FORK else incarnation()


def in_new_process(function: Callable[[], bytes]) -> bytes:
    """Calls a function in a copy of this process. Returns what it returns, or ends as the copy has."""
    reader, writer = os.pipe()
    child = os.fork()
    if child == 0:
        os.close(reader)
        with open(writer, "wb") as answer:
            answer.write(function())
        flush_files()
        os._exit(0)
    os.close(writer)
    with open(reader, "rb") as answer:
        returned = answer.read()
    status = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    if status != 0:
        sys.exit(status)
    return returned


def flush_files() -> None:
    """Writes what the program has not written of its own files yet.

    A process that ends by `os._exit` does not, but it takes a fifth of the time: it does not free each object before.
    """
    for each in gc.get_objects():
        if isinstance(each, (io.TextIOWrapper, io.BufferedWriter)) and not each.closed:
            each.flush()


def play(node_type: type[Node], start: bytes, events: EventLines) -> bytes:
    """Plays the incarnation that begins with this line. Returns what has been read of the next one."""
    host = StdioHost(sys.stdout)
    with redirect_stdout(PrintedLines(host)):
        event = json.loads(start)
        host.begin_turn(event["now"])
        if CAN_FORK:
            host.act(reusable=True)
        node = node_type(read_start(event), host)
        node.on_start()
        host.end_turn()
        while line := events.read():
            event = json.loads(line)
            if event["event"] == "start":
                return line + b"\n" + events.unread
            host.begin_turn(event["now"])
            react(node, event, host)
            host.end_turn()
    return b""


def read_start(event: Any) -> Start:
    """What the event `start` says. All chance comes from its seed."""
    random.seed(event["seed"])
    settings = event.get("settings", {})
    return Start(
        name=event["name"],
        address=event["address"],
        peers=event["peers"],
        anti_entropy=settings.get("antiEntropy", 1000) / 1000,
        route_rumors=settings.get("routeRumorInterval", 0) / 1000,
        is_simple=event.get("simple", False),
    )


def react(node: Node, event: Any, host: StdioHost) -> None:
    """Hands any other event to the node. Unknown ones are ignored."""
    kind = event["event"]
    if kind == "datagram":
        node.receive(b64decode(event["data"]), event["from"])
    elif kind == "timer":
        host.fire(event["timer"])
    elif kind == "peer" and "add" in event:
        node.add_peer(event["add"])
    elif kind == "peer" and "remove" in event:
        node.remove_peer(event["remove"])
    elif kind == "send":
        obey(node, Command(text=event["text"], destination=event.get("dest", "")), host)


def obey(node: Node, command: Command, host: StdioHost) -> None:
    """Does what a user asks for, or says why not."""
    try:
        node.obey(command)
    except RefusedError as reason:
        host.act(error=str(reason))
