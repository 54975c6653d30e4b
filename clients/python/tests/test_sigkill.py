"""Checks that child processes do not outlive the harness that started them."""

import os
import signal
import subprocess
import sys
import time

import pytest

HARNESS = """
import time
import peerster
network = peerster.Network.start(topology="line", nodes=2, engine="processes")
network["n1"].send("hello")
print("started", flush=True)
time.sleep(600)
"""
EXIT_TIMEOUT_SECONDS = 5.0


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="Linux is required.")
def test_killed_harness_leaves_no_processes() -> None:
    mark = str(os.getpid())
    env = {**os.environ, "TEST_MARK": mark}
    with subprocess.Popen([sys.executable, "-c", HARNESS], env=env, stdout=subprocess.PIPE, text=True) as harness:
        assert harness.stdout is not None
        first_line = harness.stdout.readline()
        running = len(marked(mark))
        harness.send_signal(signal.SIGKILL)
    assert first_line == "started\n"
    assert running >= 4
    end = time.monotonic() + EXIT_TIMEOUT_SECONDS
    while marked(mark) and time.monotonic() < end:
        time.sleep(0.02)
    assert marked(mark) == []


def marked(mark: str) -> list[str]:
    """Returns the IDs of the processes that inherited the marker variable."""
    return [pid for pid in os.listdir("/proc") if pid.isdigit() and f"TEST_MARK={mark}".encode() in environment(pid)]


def environment(pid: str) -> list[bytes]:
    try:
        with open(f"/proc/{pid}/environ", "rb") as file:
            return file.read().split(b"\0")
    except OSError:
        return []
