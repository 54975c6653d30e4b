"""Checks that real time cannot change the result of any call that waits or streams on an emulated network.

Each script runs three times with the same seed: normally, with a slow client, and with a server that pauses before each
slice of virtual time. After each step, the result, the clock and the digest of all packets must agree. A slow client
alone rarely finds a leak, because the server has usually finished before even a fast client's next call arrives.
"""

# A step lists its calls in a tuple, including those without a result.
# mypy: disable-error-code="func-returns-value"

import random
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import dataclass
from datetime import timedelta
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from peerster import EventLoop, Network, PeersterError
from peerster._creation import build_create_request
from peerster._requests import duration
from peerster.v1 import node_pb2
from peerster.v1alpha import network_pb2

from .proxy import Proxy

Read = Callable[..., Any]
"""The built-in ``next``, which sleeps first in a slow client."""
Steps = Iterator[Callable[[], object]]
"""The steps of a script. Calls within a step follow each other without the calls that observe the network."""
StepsFunction = Callable[[Network, Read], Steps]


@dataclass(frozen=True)
class Script:
    steps: StepsFunction
    methods: list[str]
    options: dict[str, Any]


SCRIPTS: dict[str, Script] = {}

RING = {"topology": "ring", "nodes": 6}
CLUSTER = {"topology": None, "nodes": 6, "join": "n1"}
BUSY = {
    **RING,
    "nodes": 40,
    "membership": True,
    "delay": 0.1,
    "settings": {"keepaliveInterval": timedelta(milliseconds=10)},
}
"""A network with so many events that a short wait takes several slices."""
OUTAGE = """{ nodes: 10, topology: ring, links: { delay: 1 ms }, warmUp: 3 s,
  timeline: [{ at: 271 ms, crash: n9 }, { at: 640 ms, crash: n3 }, { at: 30 s, restart: n3 }] }"""

NEVER_WAIT = """
    AddPeer RemovePeer ListPeers GetNode UpdateTags ForceLeave ListRoutes AnnounceRoute ListFiles CancelDownload
    DeleteFile GetVersionVector CreateNetwork ListNetworks GetNetwork DeleteNetwork ListNodes ListLinks AddLinks
    RemoveLinks ListFaults SetSpeed Explain ListRumors GetRumor ListOutputLines GetReport GetReplay GetFailureReport
    ListNodeFailures MoveNode GiveUpMessages
"""
"""The unary methods that need no script, because they never wait for network time."""


def script(methods: str, options: dict[str, Any], **more_options: Any) -> Callable[[StepsFunction], None]:
    """Registers a script that covers the given methods and runs on a network with the given options."""

    def register(steps: StepsFunction) -> None:
        SCRIPTS[steps.__name__] = Script(steps, methods.split(), options | more_options)

    return register


def share(net: Network, size: int, node: str = "n4") -> str:
    return net[node].share(random.Random(0).randbytes(size), "f").metahash


def read_all(read: Read, items: Iterator[Any]) -> Iterator[Any]:
    return iter(lambda: read(items, None), None)


@script("AwaitRumors RunUntil Advance AwaitConverged", RING)
def waits(net: Network, read: Read) -> Steps:
    yield lambda: net["n4"].await_message(net["n1"].send("a"))
    yield lambda: net["n4"].await_rumors({"n9": 1}, timeout=1)
    yield lambda: (net["n2"].send("b"), net.run_until(nodes="n5", origin="n2", timeout=2))
    yield lambda: (net.advance(1), net.await_converged())


@script("SendMessage BatchSendMessages RestartNodes", RING, storage=True)
def sends(net: Network, read: Read) -> Steps:
    yield lambda: [net["n1"].send(text, min_replicas=3, timeout=2).id for text in "ab"]
    yield lambda: (net["n1"].send("p", destination="n4").id, net["n2"].send_batch(["x" * 99] * 99, min_replicas=2))
    yield lambda: (net["n1"].restart(), net["n1"].send("c").id, len(net["n1"].messages()))


@script("SendMessage PauseNodes ResumeNodes", RING, course=True)
def private_sends(net: Network, read: Read) -> Steps:
    yield lambda: (net["n1"].send("p", destination="n4").id, net["n2"].send("a").id)
    yield lambda: (net.pause("n5"), net["n1"].send("p", destination="n5", timeout=2).id)
    yield lambda: (net.resume("n5"), net["n5"].send("b").id, net.advance(1))


@script("Join AddNodes CrashNodes", RING, membership=True)
def joins(net: Network, read: Read) -> Steps:
    yield lambda: net.add_node("x").join(net["n1"])
    yield lambda: (net.kill("n3"), net.add_node("y").join(net["n3"], timeout=1))


@script("Shutdown", RING)
def shutdown_plain(net: Network, read: Read) -> Steps:
    yield lambda: (net["n2"].send("a").id, net["n2"].shutdown(), net["n1"].send("b").id, net["n2"].restart())


@script("Shutdown", BUSY)
def shutdown_member(net: Network, read: Read) -> Steps:
    net.advance(0.5)
    yield lambda: (net["n2"].shutdown(), net["n1"].send("b").id, net["n2"].restart())


@script("Shutdown AddFaults HealFaults", CLUSTER)
def shutdown_cut_off(net: Network, read: Read) -> Steps:
    yield lambda: (net.partition("n2"), net["n2"].shutdown(), net.heal(), net["n1"].send("b").id, net.advance(5))


@script("RemoveNodes", BUSY)
def remove_member(net: Network, read: Read) -> Steps:
    net.advance(0.5)
    yield lambda: (net["n2"].send("a").id, net.remove("n2"), net["n1"].send("b").id, net.advance(0.2))


@script("RunTimeline", RING, storage=True)
def timeline(net: Network, read: Read) -> Steps:
    """The scheduled message still waits for the restarted node's earlier messages when ``advance`` returns."""
    request = network_pb2.RunTimelineRequest(network=net.name)
    request.entries.add(at=duration(1)).crash.names.append("n2")
    request.entries.add(at=duration(2)).restart.nodes.names.append("n2")
    request.entries.add(at=duration(2), publish={"node": "n2", "text": "a"})
    yield lambda: (net.rpc.RunTimeline(request).end_time.seconds, net.advance(2), net["n1"].send("b").id)
    yield lambda: net.advance(1)


@script("WatchRumors ListMessages", RING, storage=True)
def watches(net: Network, read: Read) -> Steps:
    one, every = net["n4"].watch(timeout=2), net.watch(timeout=2)
    yield lambda: (net["n1"].send_batch(["a", "b"]).last_id, read(one).text, net["n2"].send("c").id, read(one).text)
    yield lambda: (net["n4"].restart(), net["n1"].send("d").id, [read(one).text for _ in range(2)])
    yield lambda: [(message.node, message.text) for message in (read(every) for _ in range(24))]


@script("WatchMembers ListMembers", CLUSTER)
def member_watch(net: Network, read: Read) -> Steps:
    watch = net["n1"].watch_members(timeout=9)
    yield lambda: (len(read(watch).members), net.kill("n3"), read(watch).member.name)
    yield lambda: (net.restart("n3"), read(watch).member.name, net["n1"].restart(), len(read(watch).members))


@script("WatchNetwork WatchEvents", RING)
def traces(net: Network, read: Read) -> Steps:
    streams = net.events(timeout=5), net["n2"].events(timeout=5)
    yield lambda: (net["n1"].send("a").id, net.advance(3), [(read(each).kind, read(each).time) for each in streams])


@script("RunEventLoop", RING)
def event_loop(net: Network, read: Read) -> Steps:
    seen: list[object] = []

    def application(app: Any) -> None:
        app.on_message(lambda message: seen.append((app.name, message.text, read(iter([app.time()])))))
        app.call_later(0.1, lambda: app.name < "n3" and app.node.send(app.name, min_replicas=2))

    with closing(EventLoop(net)) as loop:
        yield lambda: (len(loop.start(application)), loop.run_for(2), seen)


@script("ShareFile DownloadFile ReadFile", RING)
def download_to_end(net: Network, read: Read) -> Steps:
    metahash = share(net, 300_000)
    download = net["n1"].download(metahash, "f", sources="n4")
    yield lambda: [each.stored_chunk_count for each in read_all(read, download)]
    yield lambda: [len(piece) for piece in read_all(read, net["n1"].read_file(metahash))]


@script("DownloadFile", {"topology": None, "file": OUTAGE})
def download_stalled(net: Network, read: Read) -> Steps:
    yield lambda: net.advance(3.128)
    yield lambda: net["n1"].download(share(net, 20_000, "n6"), "f", sources="n6").result().name


@script("DownloadFile", RING)
def download_then_kill(net: Network, read: Read) -> Steps:
    def interrupt(metahash: str) -> str:
        download = net["n1"].download(metahash, "f", sources="n4")
        net.kill("n4")
        return download.result().name

    yield partial(interrupt, share(net, 1_000_000))


@script("DownloadFile", RING)
def download_fails(net: Network, read: Read) -> Steps:
    yield lambda: (net["n1"].download("ab" * 32, "f", sources="n4").file, net["n1"].send("a").id)


@script("SearchFiles", RING)
def search_to_end(net: Network, read: Read) -> Steps:
    yield lambda: [each.share(each.name.encode(), "f").name for each in net]
    yield lambda: [each.node for each in read_all(read, net["n1"].search("f", budget=64))]


@script("SearchFiles", BUSY)
def search_first_match(net: Network, read: Read) -> Steps:
    share(net, 99)
    yield lambda: (read(net["n1"].search("f", budget=64)).node, net["n1"].send("found").id)


@script("SearchFiles CancelSearch", BUSY)
def search_cancel(net: Network, read: Read) -> Steps:
    yield lambda: (search := net["n1"].search("none", budget=64), search.cancel(), list(search), search.ended)[2:]


def test_every_method_that_may_wait_or_stream_has_a_script() -> None:
    services = [service for each in (node_pb2, network_pb2) for service in each.DESCRIPTOR.services_by_name.values()]
    methods = [method for service in services for method in service.methods]
    covered = {name for each in SCRIPTS.values() for name in each.methods}
    assert {method.name for method in methods} - covered == set(NEVER_WAIT.split())
    assert {method.name for method in methods if method.client_streaming or method.server_streaming} <= covered


SLOW_CLOCK = """
const soon = setImmediate;
globalThis.setImmediate = (act, ...rest) => {
  if (act.name !== 'runSlice') return soon(act, ...rest);
  require('node:fs').writeFileSync(`${__filename}.used`, '');
  return setTimeout(act, 9 * Math.random());
};
"""
"""A Node.js module that delays the slices of ``VirtualTime``, and leaves a file as evidence that it recognizes them."""


@pytest.fixture(scope="module")
def slow_server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    module = tmp_path_factory.mktemp("slow-server") / "slow-clock.cjs"
    module.write_text(SLOW_CLOCK, encoding="utf-8")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("NODE_OPTIONS", f'--require "{module.as_posix()}"', prepend=" ")
        host = Network.start(nodes=1)
    with host:
        host.advance(1)
        assert Path(f"{module}.used").exists(), "the server's clock is not slow; has runSlice been renamed?"
        yield host.address


def run(name: str, seed: int, directory: Path, server: str, proxy: Proxy | None = None) -> list[object]:
    """Runs a script, through ``proxy`` if the client is slow. Returns the clock, digest and result after each step."""
    options = dict(SCRIPTS[name].options)
    if "file" in options:
        options["file"] = directory / "network.yaml"
    elif seed % 2 == 0:
        options["loss"] = 0.2
    request = build_create_request(**options, seed=seed)
    request.digest = True
    with Network.open(server, topology="line", nodes=1) as host:
        network_name = host.rpc.CreateNetwork(request).network.name
        host.delete()  # The client has no option for a digest, so this network only provides the stub.
    is_in_step = False

    def lag(*delays: float) -> None:
        if proxy is not None and is_in_step:
            time.sleep(random.choice(delays))

    def read(*arguments: Any) -> Any:
        lag(0, 0.005, 0.02)
        return next(*arguments)

    if proxy is not None:
        proxy.before_forwarding = partial(lag, 0, 0, 0.002, 0.01, 0.1)
    log: list[object] = []
    with Network.open(server if proxy is None else proxy.address, network_name) as net:
        if "join" in options:
            net.await_converged()
        if seed % 3 == 0:
            net.inject_random_faults(3, kinds=["partition", "delay", "duplication"])
        for step in SCRIPTS[name].steps(net, read):
            is_in_step = True
            try:
                result = step()
            except PeersterError as error:
                result = error.reason
            except StopIteration:  # A fault can leave a search without a match.
                result = None
            is_in_step = False
            log.append((net.info().time, net.report().digest, repr(result)))
        net.delete()
    return log


@pytest.mark.slow
@pytest.mark.parametrize("seed", [1, 6, *(pytest.param(seed, marks=pytest.mark.extended) for seed in range(2, 6))])
@pytest.mark.parametrize("name", SCRIPTS)
def test_real_time_does_not_change_a_run(name: str, seed: int, server: str, slow_server: str, tmp_path: Path) -> None:
    """Even seeds add packet loss, and multiples of three add random faults."""
    (tmp_path / "network.yaml").write_text(SCRIPTS[name].options.get("file", ""), encoding="utf-8")
    run_script = partial(run, name, seed, tmp_path)
    expected = run_script(server)
    with closing(Proxy(server)) as proxy, ThreadPoolExecutor() as threads:
        with_slow_client = threads.submit(run_script, server, proxy)
        assert run_script(slow_server) == expected, "a slow server has changed the run"
        assert with_slow_client.result() == expected, "a slow client has changed the run"
