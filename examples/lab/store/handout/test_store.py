"""Tests for store.py. Every test requires progress, because a store that never responds is linearizable."""

import itertools
import json
import os
import random
from pathlib import Path

import peerster
import pytest
from peerster import faults

SUBMISSION = Path(os.environ.get("LAB_SUBMISSION", Path(__file__).parent))
DISK_SECONDS = 0.02
PROGRESS_SECONDS = 60


@pytest.mark.points(10)
def test_one_client(start_cluster):
    cluster = start_cluster(3)
    cluster.call("n2", "get", "x")
    for value in 7, "", 0, "seven", 7, 1, 2, 3, 4, 5, 6:
        writer, reader = cluster.random.sample(cluster.servers, 2)
        cluster.call(writer, "put", "x", value)
        cluster.call(reader, "get", "x")
    cluster.call("n1", "put", "y", 8)
    cluster.read_everywhere()


@pytest.mark.points(10)
def test_simultaneous_writes(start_cluster):
    cluster = start_cluster(3)
    cluster.network.add_faults(faults.delay(0, 0.01))
    for writers in [["n1", "n2", "n3"], ["n1", "n1", "n1"]] * 2:
        for name in writers:
            cluster.begin(name, "put", "x", cluster.new_value())
        cluster.finish()
        cluster.read_everywhere()


@pytest.mark.points(10)
def test_minority_down(start_cluster):
    cluster = start_cluster(3)
    cluster.network.add_faults(faults.loss(0.1))
    for name in cluster.servers:
        cluster.network.kill(name)
        writer, reader = (each for each in cluster.servers if each != name)
        cluster.call(writer, "put", "x", cluster.new_value())
        cluster.call(reader, "get", "x")
        cluster.network.restart(name)
        cluster.call(name, "get", "x")


@pytest.mark.points(10)
def test_partition(start_cluster):
    for size in 4, 5:  # n1 and n2 are no majority, however often their replies arrive.
        cluster = start_cluster(size)
        cluster.network.add_faults(faults.duplication(1))
        with cluster.separate("n1", "n2"):
            cluster.begin("n1", "put", "x", cluster.new_value())
            cluster.begin("n3", "put", "y", cluster.new_value())
            cluster.run(1)
            if size == 5:
                cluster.call("n4", "put", "y", cluster.new_value())
            cluster.begin("n3", "get", "x")
            cluster.begin("n2", "get", "y")
            cluster.run(1)
        cluster.finish()


@pytest.mark.points(10)
def test_slow_write(start_cluster):
    cluster = start_cluster(3)
    # Only n1 has the new value. After n1 has returned that value, the other servers must not return the old value.
    value = cluster.new_value()
    with cluster.loop.hold(lambda receiver, message: message.origin == "n1" != receiver and mentions(message, value)):
        cluster.begin("n1", "put", "x", value)
        cluster.run(0.15)
        cluster.begin("n1", "get", "x")
        cluster.run(0.5)
        with cluster.separate("n1"):
            cluster.call("n2", "get", "x")
    cluster.finish()

    # n1 receives no acknowledgments. If it retries, its value must not come back after another write has replaced it.
    value, writes, is_deaf = cluster.new_value(), [], True

    def is_acknowledgment(receiver, message):
        if mentions(message, value):
            writes.append(message)
        return is_deaf and writes and receiver == "n1" != message.origin

    with cluster.loop.hold(is_acknowledgment):
        cluster.begin("n1", "put", "x", value)
        cluster.run(0.15)
        cluster.begin("n2", "get", "x")
        cluster.run(0.15)
        cluster.begin("n2", "put", "x", cluster.new_value())
        cluster.run(3)
        is_deaf = False  # The replies to a retry overtake the held replies.
        cluster.run(2)
    cluster.finish()
    cluster.read_everywhere()


@pytest.mark.points(10)
def test_late_replies(start_cluster):
    # n1 misses a write, and then receives the replies to an earlier read.
    cluster = start_cluster(3)
    with cluster.loop.hold(lambda receiver, message: (message.origin, receiver) == ("n3", "n1")) as old_replies:
        cluster.begin("n1", "get", "x")
        cluster.run(0.5)
        with cluster.separate("n1"):
            cluster.call("n2", "put", "x", cluster.new_value())
            cluster.begin("n1", "get", "x")
            cluster.run(0.05)
            old_replies.release()
            cluster.run(0.5)
    cluster.finish()


@pytest.mark.points(15)
def test_late_packets(start_cluster):
    cluster = start_cluster(3)
    cluster.network.add_faults(faults.delay(0, jitter=0.15), faults.duplication(0.2))
    cluster.run_clients(1.5)
    cluster.finish()


@pytest.mark.points(15)
def test_power_failure(start_cluster):
    # All servers crash as soon as a client has seen that a write has taken effect.
    cluster = start_cluster(3)
    for reader_count in 0, 0, 6, 6:
        value = cluster.new_value()
        cluster.begin(cluster.random.choice(cluster.servers), "put", "x", value)
        for _ in range(reader_count):
            cluster.run(0.004, until=lambda value=value: value in cluster.confirmed)
            cluster.begin(cluster.random.choice(cluster.servers), "get", "x")
        cluster.run(PROGRESS_SECONDS, until=lambda value=value: value in cluster.confirmed)
        cluster.network.restart(cluster.servers)
        cluster.read_everywhere()


@pytest.mark.points(10)
def test_random_faults(start_cluster):
    cluster = start_cluster(3)
    cluster.network.inject_random_faults(1)
    cluster.run_clients(1)
    cluster.finish()
    cluster.read_everywhere()


@pytest.fixture
def start_cluster(peerster_network, request):
    def start(size):
        network = peerster_network("complete", nodes=size)
        loop = peerster.EventLoop(network, clock_skew=10)
        request.addfinalizer(loop.close)
        return Cluster(network, loop)

    return start


def mentions(message, value):
    return value.encode() in (message.data or message.text.encode())


class Cluster:
    """Runs a store on every node, and checks the history after every handler."""

    def __init__(self, network, loop):
        self.network, self.loop, self.history = network, loop, loop.history()
        self.servers = [node.name for node in network]
        self.random, self.numbers = random.Random(network.seed), itertools.count(1)
        self.keys = {}  # The keys in use, in a reproducible order.
        self.confirmed = set()  # The values of finished operations.
        self.has_clients = False
        self.contents = {name: {} for name in self.servers}  # The disks, which outlive the instances.
        self.start_store = peerster.load_application(SUBMISSION / "store.py", "Store")
        self.instances = loop.start(lambda app: Instance(self, app))
        self.call("n1", "put", "x", self.new_value())  # The store may have to elect a leader first.

    def new_value(self):
        return f"value-{next(self.numbers):03}"

    def separate(self, *side):
        """Returns a hold on the messages between some servers and the others."""
        return self.loop.hold(lambda receiver, message: (receiver in side) != (message.origin in side))

    def run(self, seconds, until=lambda: False):
        """Runs for some seconds of virtual time, or until a condition holds."""
        expired = []
        timer = self.loop.call_later(seconds, lambda: expired.append(True))
        self.loop.run_until(lambda: self.history.check() or expired or until(), timeout=None)
        timer.cancel()

    def begin(self, name, *operation):
        """Starts an operation on a server. Returns the server's instance and the operation's number."""
        self.run(PROGRESS_SECONDS, until=lambda: name in self.instances)
        return self.instances[name], self.instances[name].begin(*operation)

    def call(self, name, *operation):
        """Starts an operation on a server, and waits for its end."""
        instance, number = self.begin(name, *operation)
        self.await_progress(lambda: [instance.pending[number]] if number in instance.pending else [])

    def finish(self):
        """Waits for all operations, except those that a crash has interrupted."""
        self.await_progress(lambda: [each for one in self.instances.values() for each in one.pending.values()])

    def await_progress(self, list_pending):
        self.run(PROGRESS_SECONDS, until=lambda: not list_pending())
        if pending := list_pending():
            pytest.fail(f"no progress\n{pending[0]} has not finished after {PROGRESS_SECONDS} s", pytrace=False)

    def read_everywhere(self):
        for key, name in itertools.product(list(self.keys), self.servers):
            self.call(name, "get", key)

    def run_clients(self, seconds):
        """Runs three clients on each server, also after its restarts. Each client waits for its previous operation."""
        self.has_clients = True
        for instance in self.instances.values():
            instance.start_clients()
        self.run(seconds)
        self.has_clients = False


class Instance:
    """Calls one instance of the store, from the start of its node until the node stops."""

    def __init__(self, cluster, app):
        self.cluster, self.app = cluster, app
        self.pending = {}  # The descriptions of the unfinished operations, by their numbers.
        self.store = cluster.start_store(app, list(cluster.servers), Disk(app, cluster.contents[app.name]))
        if cluster.has_clients:
            self.start_clients()

    def begin(self, method, key, *arguments, then=lambda: None):
        cluster, number = self.cluster, next(self.cluster.numbers)
        cluster.keys[key] = None
        self.pending[number] = f"{method}({', '.join(map(repr, [key, *arguments]))}) on {self.app.name}"

        def call():
            end = cluster.history.begin(self.app.name, method, *arguments, key=key)

            def done(result=None):
                end(result if method == "get" else None)
                cluster.confirmed.update(arguments or [result])
                del self.pending[number]
                then()

            getattr(self.store, method)(key, *arguments, done)

        self.app.call_later(0, call)
        return number

    def start_clients(self):
        def pause():
            self.app.call_later(self.cluster.random.uniform(0, 0.1), operate)

        def operate():
            if self.cluster.has_clients:
                is_write = self.cluster.random.random() < 1 / 3
                self.begin(*(("put", "x", self.cluster.new_value()) if is_write else ("get", "x")), then=pause)

        for _ in range(3):
            pause()


class Disk:
    """Completes each write in a timer, because a crash cancels the timers of its node."""

    def __init__(self, app, contents):
        self._app, self._contents = app, contents

    def names(self):
        return list(self._contents)

    def read(self, name, default=None):
        return json.loads(self._contents[name]) if name in self._contents else default

    def write(self, name, value, done):
        text = json.dumps(value)

        def complete():
            self._contents[name] = text
            done()

        self._app.call_later(DISK_SECONDS, complete)
