"""Runs a node in virtual time, using the JSON Lines protocol in docs/reference/stdio-protocol.md.

Each line on standard input is an event. The node handles the event in one step and writes its actions to standard
output.
"""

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

from ._config import NodeConfig
from ._host import Host
from .command import Command
from .node import Node, RefusedError

CAN_FORK = hasattr(os, "fork")


class StdioHost(Host):
    """Buffers a node's actions during a step. Virtual time does not advance within a step."""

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
        """Adds an action to the current step."""
        self._actions.append(json.dumps(action) + "\n")

    def begin_step(self, milliseconds: int) -> None:
        """Starts a step at the given virtual time."""
        self._milliseconds = milliseconds

    def end_step(self) -> None:
        """Writes the buffered actions, followed by `done`."""
        self.act(done=True)
        self._output.write("".join(self._actions))
        self._output.flush()
        self._actions.clear()


class PrintedLines(io.TextIOBase):
    """A replacement for standard output that turns each printed line into a `print` action."""

    def __init__(self, host: StdioHost) -> None:
        self._host = host
        self._line = ""

    def write(self, text: str) -> int:
        *lines, self._line = (self._line + text).split("\n")
        for line in lines:
            self._host.act(print=line)
        return len(text)


class EventLines:
    """Reads lines from standard input. `unread` contains the bytes buffered after the last returned line."""

    def __init__(self) -> None:
        self.unread = b""

    def read(self) -> bytes:
        """Returns the next line, or empty bytes at the end of the input."""
        while b"\n" not in self.unread:
            more = os.read(sys.stdin.fileno(), 65536)
            if not more:
                break
            self.unread += more
        line, _, self.unread = self.unread.partition(b"\n")
        return line


def run_in_virtual_time(node_type: type[Node]) -> None:
    """Runs successive incarnations of a node until the input ends.

    Each incarnation runs in a forked process, so the program is loaded only once and incarnations share no global
    state.
    """
    events = EventLines()
    while start := events.read():
        incarnation = partial(run_incarnation, node_type, start, events)
        events.unread = call_in_child(incarnation) if CAN_FORK else incarnation()
        if not events.unread:
            return  # The input has ended, or the node has exited with status 0.


def call_in_child(function: Callable[[], bytes]) -> bytes:
    """Calls a function in a forked process and returns the result. Exits with the child's status if the child fails."""
    reader, writer = os.pipe()
    child = os.fork()
    if child == 0:
        os.close(reader)
        with open(writer, "wb") as pipe:
            pipe.write(function())
        flush_files()
        os._exit(0)
    os.close(writer)
    with open(reader, "rb") as pipe:
        returned = pipe.read()
    status = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    if status < 0:
        os.kill(os.getpid(), -status)  # The child was killed by this signal.
    if status != 0:
        sys.exit(status)
    return returned


def flush_files() -> None:
    """Flushes the program's open files.

    `os._exit` skips this step. The child uses `os._exit` anyway because it is about five times faster than a normal
    exit, which frees every object.
    """
    for each in gc.get_objects():
        if isinstance(each, (io.TextIOWrapper, io.BufferedWriter)) and not each.closed:
            each.flush()


def run_incarnation(node_type: type[Node], start: bytes, events: EventLines) -> bytes:
    """Runs one incarnation from its `start` event. Returns the buffered input that belongs to the next incarnation."""
    host = StdioHost(sys.stdout)
    with redirect_stdout(PrintedLines(host)):
        event = json.loads(start)
        host.begin_step(event["now"])
        if CAN_FORK:
            host.act(reusable=True)
        node = node_type(read_config(event), host)
        node.on_start()
        host.end_step()
        while line := events.read():
            event = json.loads(line)
            if event["event"] == "start":
                return line + b"\n" + events.unread
            host.begin_step(event["now"])
            dispatch_event(node, event, host)
            host.end_step()
    return b""


def read_config(event: Any) -> NodeConfig:
    """Builds the node configuration from a `start` event, and seeds the `random` module."""
    random.seed(event["seed"])
    settings = event.get("settings", {})
    return NodeConfig(
        name=event["name"],
        address=event["address"],
        peers=event["peers"],
        anti_entropy=settings.get("antiEntropy", 1000) / 1000,
        route_rumors=settings.get("routeRumorInterval", 0) / 1000,
        is_simple=event.get("simple", False),
    )


def dispatch_event(node: Node, event: Any, host: StdioHost) -> None:
    """Passes an event other than `start` to the node. Ignores unknown events."""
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
        handle_command(node, Command(text=event["text"], destination=event.get("dest", "")), host)


def handle_command(node: Node, command: Command, host: StdioHost) -> None:
    """Passes a client command to the node and reports a rejection as an `error` action."""
    try:
        node.handle_command(command)
    except RefusedError as reason:
        host.act(error=str(reason))
