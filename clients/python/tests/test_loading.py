"""Tests load_application, which gives each instance its own copy of an application's modules."""

import asyncio
import importlib
import os
import sys
import traceback
from pathlib import Path
from textwrap import dedent
from typing import Any

import pytest

from peerster import EventLoop, PeersterError, aio, asyncio_application, load_application
from peerster.testing import StartAioNetwork, StartNetwork

REPLICA = """
    from __future__ import annotations
    import dataclasses, pickle
    import helper
    from library import nested

    STARTS = []

    @dataclasses.dataclass
    class Greeting:
        sender: str

    class Replica:
        starts = []

        def __init__(self, app):
            self.lists, self.senders = [STARTS, self.starts, helper.STARTS, nested.STARTS], set()
            for each in self.lists:
                each.append(app.name)
            app.on_message(self.receive)
            app.call_later(1, lambda: app.node.send(pickle.dumps(Greeting(app.name))))

        def receive(self, message):
            import late
            greeting = pickle.loads(message.data)
            assert type(greeting) is Greeting and greeting.sender not in late.SENDERS
            late.SENDERS.add(greeting.sender)
            self.senders = late.SENDERS
"""


def write(directory: Path, files: dict[str, str]) -> None:
    for name, text in files.items():
        (directory / name).parent.mkdir(exist_ok=True)
        (directory / name).write_text(dedent(text), encoding="utf-8")


@pytest.fixture
def replica(tmp_path: Path) -> Path:
    siblings = {"helper.py": "STARTS = []", "library/nested.py": "STARTS = []", "late.py": "SENDERS = set()"}
    # These names must not hide the standard library or an installed package.
    write(tmp_path, {"replica.py": REPLICA, **siblings, "pickle.py": "1 / 0", "grpc/notes.txt": ""})
    return tmp_path / "replica.py"


def test_nodes_and_restarts_share_no_module_state(peerster_network: StartNetwork, replica: Path) -> None:
    network = peerster_network("line", nodes=2)
    with EventLoop(network) as loop:
        replicas = loop.start(load_application(replica, "Replica"))
        network.restart("n2")
        loop.run_for(3)
        for name in "n1", "n2":
            assert (replicas[name].lists, replicas[name].senders) == ([[name]] * 4, {"n1", "n2"})
    assert not {"replica", "helper", "late", "library", "library.nested"} & sys.modules.keys()


def test_the_factory_passes_further_arguments_on(peerster_network: StartNetwork, tmp_path: Path) -> None:
    write(tmp_path, {"store.py": "def start(_, disk, *, app): return disk, app"})
    start, disk = load_application(tmp_path / "store.py", "start"), object()
    with EventLoop(peerster_network(nodes=1)) as loop:
        assert loop.start(lambda app: start(app, disk, app=7))["n1"] == (disk, 7)


def test_a_file_that_replaces_another_with_the_same_size_and_time_is_loaded(
    peerster_network: StartNetwork, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sys, "dont_write_bytecode", False)
    network = peerster_network("line", nodes=2)
    for version in 1, 2:
        main = f"from library import nested\ndef start(app): return {version}, nested.VERSION"
        files = {"submission.py": main, "library/nested.py": f"VERSION = {version}"}
        write(tmp_path, files)
        for name in files:
            os.utime(tmp_path / name, (1e9, 1e9))
        with EventLoop(network) as loop:
            assert loop.start(load_application(tmp_path / "submission.py", "start"))["n1"] == (version, version)


def test_concurrent_asyncio_loops_share_no_module_state(peerster_aio_network: StartAioNetwork, replica: Path) -> None:
    async def run() -> None:
        async with await peerster_aio_network("line", nodes=2) as network, aio.EventLoop(network) as loop:
            replicas: Any = await loop.start(load_application(str(replica), "Replica"))
            await loop.run_for(3)
            for name in "n1", "n2":
                assert (replicas[name].lists, replicas[name].senders) == ([[name]] * 4, {"n1", "n2"})

    async def main() -> None:
        await asyncio.gather(run(), run())

    asyncio.run(main())
    assert "replica" not in sys.modules


def test_a_package_that_the_test_has_imported_is_copied(
    peerster_network: StartNetwork, pytester: pytest.Pytester
) -> None:
    main = "from .state import NAMES\ndef start(app):\n    NAMES.append(app.name)\n    return NAMES"
    write(pytester.path, {"service/__init__.py": "", "service/state.py": "NAMES = []", "service/main.py": main})
    pytester.syspathinsert()
    original = importlib.import_module("service.main")
    with EventLoop(peerster_network("line", nodes=2)) as loop:
        assert loop.start(load_application("service.main", "start")) == {"n1": ["n1"], "n2": ["n2"]}
    assert sys.modules["service.main"] is original and original.NAMES == []


@pytest.mark.parametrize("is_wrapped_in_file", [False, True])
def test_each_copy_of_an_asyncio_program_reads_network_time(
    peerster_network: StartNetwork, tmp_path: Path, is_wrapped_in_file: bool
) -> None:
    program = """
        import asyncio, peerster
        from time import monotonic

        NAMES = []

        async def main(app):
            NAMES.append(app.name)
            start = monotonic()
            await asyncio.sleep(100)
            return NAMES, round(monotonic() - start)

        application = peerster.asyncio_application(main)
    """
    write(tmp_path, {"program.py": program})
    factory = load_application(tmp_path / "program.py", "application" if is_wrapped_in_file else "main")
    with EventLoop(peerster_network("line", nodes=2)) as loop:
        tasks = loop.start(factory if is_wrapped_in_file else asyncio_application(factory))
        loop.run_for(101)
        assert [task.result() for task in tasks.values()] == [(["n1"], 100), (["n2"], 100)]


@pytest.mark.parametrize(
    ("text", "error"),
    [("def (", "SyntaxError"), ("import missing", "No module named 'missing'"), ("raise SystemExit", "broken exited")],
)
def test_an_import_error_fails_the_start_and_names_the_file(
    peerster_network: StartNetwork, tmp_path: Path, text: str, error: str
) -> None:
    write(tmp_path, {"broken.py": text})
    with EventLoop(peerster_network("line", nodes=1)) as loop:
        with pytest.raises(PeersterError, match=f"HANDLER_FAILED: the start function Chat of n1 .*{error}") as failure:
            loop.start(load_application(tmp_path / "broken.py", "Chat"))
    assert f'File "{tmp_path / "broken.py"}", line 1' in "".join(traceback.format_exception(failure.value))
    assert "broken" not in sys.modules


def test_an_invalid_source_is_rejected_at_once(tmp_path: Path) -> None:
    write(tmp_path, {"queue.py": ""})
    with pytest.raises(FileNotFoundError, match="missing.py does not exist"):
        load_application("missing.py", "Chat")
    with pytest.raises(ModuleNotFoundError, match="no module named 'missing'"):
        load_application("missing.chat", "Chat")
    with pytest.raises(ValueError, match="must be a .py file"):
        load_application(tmp_path, "Chat")
    with pytest.raises(ValueError, match="'queue', which is reserved"):
        load_application(tmp_path / "queue.py", "Chat")
