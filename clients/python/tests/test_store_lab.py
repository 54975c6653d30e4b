"""Runs the tests of examples/lab/store on correct and faulty stores."""

import re
import runpy
import shutil
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest

from peerster import EventLoop
from peerster.testing import StartNetwork

from .labs import LAB, grade, shell_environment

pytestmark = [pytest.mark.slow, pytest.mark.skipif(sys.platform == "win32", reason="the grader needs process groups")]

SOLUTION = (LAB / "store/solution/store.py").read_text(encoding="utf-8")
CORRECT_STORES = {
    "quorums": SOLUTION,
    "Raft": Path(__file__).with_name("lab_raft_store.py").read_text(encoding="utf-8"),
}

WRITE_BACK = "self.ask(key, entry, lambda _: done(entry[1]))"
QUORUM = "len(replies) > len(self.servers) // 2"
DISK_WRITE = "self.disk.write(key, self.newest[key], reply)"
DISK_READ = "self.disk.read(key, [[0, 0], None])"
RETRY = "self.app.call_later(RETRY_SECONDS, send)"
START = {"phase = self.draw_id()": "phase, start = self.draw_id(), self.app.time()"}
# For each mistake, a test that detects it, and the replacements that introduce it into the solution.
WRONG_STORES = {
    "no write-back, in encoded messages": (
        "test_slow_write",
        {WRITE_BACK: "done(entry[1])", "json.dumps(body)": "json.dumps(body).encode().hex()",
         "(message.text)": "(bytes.fromhex(message.text))"},
    ),
    "no write-back if two agree": (
        "test_slow_write",
        {WRITE_BACK: f"done(entry[1]) if self.last.count(entry) >= 2 else {WRITE_BACK}",
         "then(max(": "self.last = list(replies.values())\n                then(max("},
    ),
    "sends reliable messages": ("test_one_client", {"best_effort=True": "best_effort=server == self.app.name"}),
    "gives up": ("test_long_outage", {RETRY: f"self.app.time() < start + 20 and {RETRY}", **START}),
    "retries quickly, and gives up late": (
        "test_long_outage",
        {RETRY: "self.app.time() < start + 100 and self.app.call_later(0.05, send)", **START},
    ),
    "gives up after 1,000 retries": (
        "test_long_outage",
        {"send() -> None": "send(count=0) -> None", "if server not in replies": "if True",
         RETRY: "count < 1000 and self.app.call_later(0.1, lambda: send(count + 1))"},
    ),
    "backs off without a limit": (
        "test_long_outage",
        {"send() -> None": "send(delay=0.1) -> None", RETRY: "self.app.call_later(delay, lambda: send(delay * 1.2))"},
    ),
    "a key collides with a record on the disk": (
        "test_one_client",
        {"app.on_message(": "disk.write('boots', [[0, 0], 1], int)\n        app.on_message("},
    ),
    "a timeout means success": (
        "test_long_outage",
        {RETRY: f"{RETRY} if self.app.time() < start + 20 else self.phases.pop(phase)[1](self.read(key))", **START},
    ),
    "counts requests from 1 after a restart": (
        "test_late_replies",
        {"phase = self.draw_id()": "phase = self.count = getattr(self, 'count', 0) + 1"},
    ),
    "does not wait until its restart counter is saved": (
        "test_late_replies",
        {"app.on_message(": "self.count = disk.read('life', 0) + 10**6\n"
         "        disk.write('life', self.count, int)\n        app.on_message(",
         "phase = self.draw_id()": "phase = self.count = self.count + 1"},
    ),
    "acknowledges an outdated write early": (
        "test_power_failure",
        {DISK_WRITE: f"{DISK_WRITE} if entry[0] >= self.newest[key][0] else reply()"},
    ),
    "repeats a timestamp after a restart": (
        "test_writer_crashes",
        {"+ 1, self.draw_id()]": "+ 1, int(self.app.name[1])]"},
    ),
    "acknowledges a duplicate early": ("test_power_failure", {"<= self.read(key)[0]": "<= self.newest.get(key, self.read(key))[0]"}),
    "saves only the last key": (
        "test_power_failure",
        {DISK_WRITE: 'self.disk.write("all", {key: self.newest[key]}, reply)',
         DISK_READ: 'self.disk.read("all", {}).get(key, [[0, 0], None])'},
    ),
    "Raft: the longest log wins": ("test_deposed_leader", {"last >= [self.log[-1][0], len(self.log)]": "last[1] >= len(self.log)"}),
    "does not await the write-back": ("test_slow_write", {WRITE_BACK: "(self.ask(key, entry, id), done(entry[1]))"}),
    "quorum of n // 2": ("test_partition", {QUORUM: QUORUM.replace(">", ">=")}),
    "quorum of half": ("test_partition", {QUORUM: "len(replies) >= len(self.servers) / 2"}),
    "waits for all": ("test_minority_down", {QUORUM: "len(replies) == len(self.servers)"}),
    "never retries": ("test_minority_down", {RETRY: "pass"}),
    "counts a reply twice": ("test_partition", {"replies[message.origin]": "replies[len(replies)]"}),
    "accepts a stale reply": (
        "test_late_replies",
        {'if "key" in body:': 'if "key" not in body and body["id"] not in self.phases:\n'
         '            body["id"] = next(reversed(self.phases), 0)\n        if "key" in body:'},
    ),
    "timestamps tie": ("test_simultaneous_writes", {"+ 1, self.draw_id()]": "+ 1, 0]"}),
    "timestamps tie on one server": ("test_simultaneous_writes", {"+ 1, self.draw_id()]": "+ 1, int(self.app.name[1])]"}),
    "timestamps from the clock": ("test_one_client", {"[newest[0][0] + 1,": "[self.app.time(),"}),
    "forgets in a crash": (
        "test_power_failure",
        {DISK_WRITE: "reply()", DISK_READ: "self.newest.get(key, [[0, 0], None])"},
    ),
    "acknowledges before saving": (
        "test_power_failure",
        {DISK_WRITE: "self.disk.write(key, self.newest[key], int); reply()", DISK_READ: f"self.newest.get(key) or {DISK_READ}"},
    ),
    "serves unsaved values": ("test_power_failure", {DISK_READ: f"self.newest.get(key) or {DISK_READ}"}),
    "a retry takes a new timestamp": (
        "test_slow_write",
        {"self.ask(key, [stamp, value], lambda _: done())": "self.ask(key, [stamp, value], lambda _: done())\n"
         "            phase = next(reversed(self.phases))\n"
         "            self.app.call_later(0.2, lambda: self.phases.pop(phase, None) and self.put(key, value, done))"},
    ),
}  # fmt: skip


def make_wrong_store(name: str) -> str:
    source = CORRECT_STORES["Raft" if name.startswith("Raft") else "quorums"]
    for old, new in WRONG_STORES[name][1].items():
        assert source.count(old) == 1
        source = source.replace(old, new)
    return source


@pytest.mark.parametrize("runs", [1, pytest.param(10, marks=pytest.mark.extended)])
@pytest.mark.parametrize("name", CORRECT_STORES)
def test_a_correct_store_gets_full_points(tmp_path: Path, name: str, runs: int) -> None:
    assert grade(tmp_path, "store", CORRECT_STORES[name], runs) == (100, {})


def test_the_starter_gets_no_points(tmp_path: Path) -> None:
    score, feedback = grade(tmp_path, "store", (LAB / "store/handout/store.py").read_text(encoding="utf-8"))
    assert score == 0
    assert all("NotImplementedError: implement Store.put" in text for text in feedback.values())


@pytest.mark.parametrize("name", WRONG_STORES)
def test_a_store_with_a_typical_mistake_fails(create_network: StartNetwork, tmp_path: Path, name: str) -> None:
    """Runs one test with the grader's seeds, in this process because grading takes much longer."""
    (tmp_path / "store.py").write_text(make_wrong_store(name), encoding="utf-8")
    lab = runpy.run_path(shutil.copy(str(LAB / "store/handout/test_store.py"), str(tmp_path)))

    def run(seed: int) -> None:
        def start_cluster(size: int) -> Any:
            network = stack.enter_context(create_network("complete", nodes=size, seed=seed))
            return lab["Cluster"](network, stack.enter_context(EventLoop(network, clock_skew=10)))

        with ExitStack() as stack:
            lab[WRONG_STORES[name][0]](start_cluster)

    with pytest.raises(
        (AssertionError, pytest.fail.Exception), match="^(not linearizable|no progress)\n|reliable message"
    ):
        for seed in range(1000, 1010):
            run(seed)


LOCK = """
class Lock:
    def __init__(self, app, servers):
        self.app, self.holder = app, None
        app.on_message(self.receive)

    def acquire(self, done): self.ask("acquire", done)
    def release(self, done): self.ask("release", done)

    def ask(self, name, done):
        self.done = done
        self.app.node.send(name, destination="n1", best_effort=True)

    def receive(self, message):
        if message.text in ("True", "False"):
            return self.done(message.text == "True")
        old, new = (None, message.origin) if message.text == "acquire" else (message.origin, None)
        self.app.node.send(str(self.holder == old), destination=message.origin, best_effort=True)
        self.holder = new if self.holder == old else self.holder
"""


@pytest.mark.parametrize(("server", "score"), [('"n1"', 100), ("self.app.name", 0)])
def test_the_guide_grades_a_lock_service(tmp_path: Path, server: str, score: int) -> None:
    guide = (LAB.parents[1] / "docs/guides/build-a-lab.md").read_text(encoding="utf-8")
    (tmp_path / "test_lock.py").write_text(re.findall(r"```python\n(.*?)```", guide, re.S)[0], encoding="utf-8")
    (tmp_path / "lock.py").write_text(LOCK.replace('"n1"', server), encoding="utf-8")
    command, environment = [LAB / "run_autograder", *[tmp_path] * 3], shell_environment(PEERSTER_TEST_RUNS="2")
    assert subprocess.check_output(command, env=environment, text=True) == f"{score} of 100 points\n"
