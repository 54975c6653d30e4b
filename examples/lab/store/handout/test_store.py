"""Tests for store.py. Every test requires progress, because a store that never responds is linearizable."""

import itertools
import json
import os
import random
from collections import Counter
from contextlib import ExitStack
from pathlib import Path

import peerster
import pytest
from peerster import faults

SUBMISSION = Path(os.environ.get("LAB_SUBMISSION", Path(__file__).parent))
DISK_SECONDS = 0.02
PROGRESS_SECONDS = 60
ODD_TEXT = 'a b|c:d/"é"'


@pytest.mark.points(5)
def test_one_client(start_cluster):
    cluster = start_cluster(3)
    cluster.call("n2", "get", "x")
    cluster.call("n3", "get", ODD_TEXT)
    cluster.call("n1", "put", ODD_TEXT, 8)
    for value in 7, "", 0, "7", 7, ODD_TEXT, -1, 2, 3, 4, 5:
        writer, reader = cluster.random.sample(cluster.servers, 2)
        cluster.call(writer, "put", "x", value)
        cluster.call(reader, "get", "x")
    # A key can have the name of a record that the store keeps on its disk.
    for key in "", *map(str, list(cluster.contents["n1"])[:2]):
        cluster.call("n1", "get", key)
        cluster.call("n2", "put", key, cluster.new_value())
    cluster.read_keys()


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
    # Packet loss spares the messages of a server to itself, so a hold that never ends drops some of them.
    cluster.loop.hold(lambda receiver, message: receiver == message.origin and cluster.random.random() < 0.1)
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


@pytest.mark.points(5)
def test_long_outage(start_cluster):
    # n1 misses a write, and is then the only server that runs. Its operations must neither end nor be abandoned.
    cluster = start_cluster(3)
    cluster.network.kill("n1")
    cluster.call("n2", "put", "x", cluster.new_value())
    cluster.network.kill("n2", "n3")
    cluster.network.restart("n1")
    cluster.begin("n1", "get", "x")
    cluster.begin("n1", "put", "y", cluster.new_value())
    # Outlasting 1,000 retries takes seconds of CPU time, so only one of the grader's ten seeds does it.
    cluster.outlast_timeouts(max_steps=15_000 if cluster.network.seed % 10 == 0 else 1000)
    with cluster.separate("n1"):
        cluster.network.restart("n2", "n3")
        cluster.call("n2", "get", "y")
    cluster.finish()


@pytest.mark.points(10)
def test_slow_write(start_cluster):
    # Only a minority gets the new value. After n1 has returned that value, the majority must not return the old value.
    for size, minority, other in (5, ["n1", "n2"], "n3"), (3, ["n1"], "n2"):
        cluster = start_cluster(size)
        allowance = Counter(cluster.servers)  # Enough for a query, but not for the write after it.
        with cluster.ration(minority, allowance):
            cluster.begin("n1", "put", "x", cluster.new_value())
            cluster.run(0.13)
            allowance[other] = 1
            cluster.begin("n1", "get", "x")
            cluster.run(0.3)
            with cluster.separate(*minority):
                cluster.call(other, "get", "x")
        cluster.finish()

    # n1 receives no acknowledgments. If it retries, its value must not come back after another write has replaced it.
    cluster.run(0.1)
    cluster.writers.clear()
    is_deaf = True

    def is_acknowledgment(receiver, message):
        return is_deaf and receiver == "n1" != message.origin and cluster.writers - {"n1"}

    with cluster.loop.hold(is_acknowledgment):
        cluster.begin("n1", "put", "x", cluster.new_value())
        cluster.run(0.15)
        cluster.begin("n2", "get", "x")
        cluster.run(0.15)
        cluster.begin("n2", "put", "x", cluster.new_value())
        cluster.run(3)
        is_deaf = False  # The replies to a retry overtake the held replies.
        cluster.run(2)
    cluster.finish()
    cluster.read_everywhere()


@pytest.mark.points(5)
def test_writer_crashes(start_cluster):
    # Only n1 saves the first write of n2. After a restart, n2 writes again without having seen the first write.
    cluster = start_cluster(3)
    cluster.network.restart("n2")
    cluster.call("n2", "get", "y")
    cluster.crash_during_write("n2", "x", survivor="n1")
    with cluster.separate("n1"):
        cluster.call("n2", "put", "x", cluster.new_value())
    cluster.read_everywhere()


@pytest.mark.points(5)
def test_deposed_leader(start_cluster):
    # The leader, if the store has one, collects writes that it cannot finish. Later, it must not impose its old state.
    cluster = start_cluster(3)
    cluster.senders.clear()
    cluster.call("n2", "put", "x", cluster.new_value())
    cluster.run(0.5)
    leader = cluster.find_busiest()
    second, third = (name for name in cluster.servers if name != leader)
    with cluster.separate(leader):
        for _ in range(5):
            cluster.begin(leader, "put", "y", cluster.new_value())
        cluster.call(second, "put", "x", cluster.new_value())
        cluster.begin(leader, "get", "x")
        cluster.run(0.1)
        cluster.network.restart(cluster.servers)
    with cluster.separate(third):
        cluster.call(leader, "get", "x")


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

    # The same happens across a restart, after which a counter of requests would repeat.
    late = []

    def keep(receiver, message):
        if is_late := receiver == "n1" != message.origin:
            late.append(message)
        return is_late

    for lifetime in 0.15, DISK_SECONDS * 0.9:  # The shorter life ends before the disk has saved anything.
        late.clear()
        cluster.run(0.1)
        cluster.network.restart("n1")
        with cluster.loop.hold(keep):
            cluster.begin("n1", "get", "x")
            cluster.run(lifetime)
            cluster.network.kill("n1")  # Discards the held messages, so the test sends them again.
        cluster.call("n2", "put", "x", cluster.new_value())
        cluster.network.restart("n1")
        with cluster.ration(["n1"], Counter()):
            cluster.begin("n1", "get", "x")
            cluster.run(0.15)
            for message in late:
                cluster.network[message.origin].send(message.data or message.text, destination="n1", best_effort=True)
            cluster.run(0.15)
        cluster.finish()


@pytest.mark.points(10)
def test_late_packets(start_cluster):
    cluster = start_cluster(3)
    cluster.network.add_faults(faults.delay(0, jitter=0.15), faults.duplication(0.2))
    cluster.run_clients(1.5)
    cluster.finish()


@pytest.mark.points(10)
def test_power_failure(start_cluster):
    # All servers crash as soon as a client has seen that a write has taken effect.
    cluster = start_cluster(3)
    for key in "y", "z":
        cluster.begin("n2", "put", key, cluster.new_value())
    cluster.finish()
    for reader_count, has_duplicates in (0, False), (6, False), (0, True), (6, False):
        cluster.network.heal()
        if has_duplicates:  # A server must not acknowledge a duplicate while it is still saving the original.
            cluster.network.add_faults(faults.duplication(1))
        value = cluster.new_value()
        cluster.begin(cluster.random.choice(cluster.servers), "put", "x", value)
        for _ in range(reader_count):
            cluster.run(0.004, until=lambda value=value: value in cluster.confirmed)
            cluster.begin(cluster.random.choice(cluster.servers), "get", "x")
        cluster.run(PROGRESS_SECONDS, until=lambda value=value: value in cluster.confirmed)
        cluster.network.restart(cluster.servers)
        cluster.call(cluster.random.choice(cluster.servers), "get", "x")
    # Nor may a server acknowledge a write because of a newer write that it is still saving.
    values = {name: cluster.new_value() for name in cluster.servers}
    for name, value in values.items():
        cluster.begin(name, "put", "x", value)
    cluster.run(PROGRESS_SECONDS, until=lambda: cluster.confirmed.intersection(values.values()))
    cluster.network.restart(cluster.servers)
    cluster.read_keys()


@pytest.mark.points(10)
def test_random_faults(start_cluster, peerster_seed):
    # Combines the faults of the other tests at random, on top of Peerster's own random faults.
    cluster = start_cluster(3 + peerster_seed % 3)
    draw, servers = cluster.random, cluster.servers
    cluster.network.inject_random_faults(1)
    for _ in range(6):
        with ExitStack() as holds:
            first, *others = draw.sample(servers, len(servers))
            minority = [first, *others[: len(servers) // 2 - 1]]
            match draw.randrange(5):
                case 0:
                    holds.enter_context(cluster.separate(*minority))
                case 1:
                    holds.enter_context(cluster.separate(first := cluster.find_busiest()))
                case 2:
                    allowance = Counter(servers)
                    holds.enter_context(cluster.ration(minority, allowance))
                    cluster.begin(first, "put", "x", cluster.new_value())
                    cluster.run(0.05)
                    allowance[others[-1]] = draw.randint(1, 2)
                case 3:
                    cluster.crash_during_write(first, "x", survivor=others[0])
                    holds.enter_context(cluster.separate(others[0]))
            for _ in range(3):
                cluster.begin_any(draw.choice([first, draw.choice(servers)]), draw.choice(["x", "x", "x", "y"]))
                cluster.run(draw.choice([0.002, 0.01, 0.05, 0.05, 0.3]))
            if draw.random() < 0.3:
                cluster.network.restart(draw.choice([minority, servers]))
            holds.enter_context(cluster.separate(*minority))
            cluster.begin(others[-1], "get", "x")
            cluster.run(0.05)
    cluster.run(1)  # Peerster's faults have ended by now.
    if draw.random() < 0.2:
        survivor, *others = draw.sample(servers, len(servers))
        cluster.network.kill(others)
        cluster.begin_any(survivor, "x")
        cluster.outlast_timeouts(max_steps=1000)
        cluster.network.restart(others)
    cluster.finish()
    cluster.read_everywhere()
    cluster.read_keys()


@pytest.fixture
def start_cluster(peerster_network, request):
    def start(size):
        network = peerster_network("complete", nodes=size)
        loop = peerster.EventLoop(network, clock_skew=10)
        request.addfinalizer(loop.close)
        return Cluster(network, loop)

    return start


class Cluster:
    """Runs a store on every node, and checks the history after every handler."""

    def __init__(self, network, loop):
        self.network, self.loop, self.history = network, loop, loop.history()
        self.servers = [node.name for node in network]
        self.random, self.numbers = random.Random(network.seed), itertools.count(1)
        self.keys = {}  # The keys in use, in a reproducible order.
        self.confirmed = set()  # The values of finished operations.
        self.senders = Counter()  # The number of delivered messages, by origin.
        self.writers = set()  # The servers that have started a write to their disk.
        self.has_clients = False
        self.contents = {name: {} for name in self.servers}  # The disks, which outlive the instances.
        self.start_store = peerster.load_application(SUBMISSION / "store.py", "Store")
        self.instances = loop.start(lambda app: Instance(self, app))
        self.call("n1", "put", "x", self.new_value())  # The store may have to elect a leader first.

    def new_value(self):
        return f"{self.random.choice('abcdefgh')}-{next(self.numbers):03}"  # The order of values must not matter.

    def separate(self, *side):
        """Returns a hold on the messages between some servers and the others."""
        return self.loop.hold(lambda receiver, message: (receiver in side) != (message.origin in side))

    def ration(self, side, allowance):
        """Returns a hold on the messages from some servers to each other server, except for `allowance[receiver]`."""

        def is_held(receiver, message):
            if message.origin not in side or receiver in side:
                return False
            allowance[receiver] -= 1
            return allowance[receiver] < 0

        return self.loop.hold(is_held)

    def find_busiest(self):
        return max(self.servers, key=lambda name: self.senders[name])

    def crash_during_write(self, name, key, survivor):
        """Starts a write, and restarts all servers but one while their disks are saving it."""
        self.run(0.1)
        self.writers.clear()
        self.begin(name, "put", key, self.new_value())
        self.run(0.5, until=lambda: survivor in self.writers)
        self.run(DISK_SECONDS / 2)
        self.network.restart([each for each in self.servers if each != survivor])

    def outlast_timeouts(self, max_steps):
        """Stalls the servers for an hour, and then lets them retry for another hour, or for some steps of the loop."""
        self.run(0.5)
        stalled = self.network.pause(list(self.instances))
        self.run(3600)
        self.network.resume(stalled)
        steps = itertools.count()
        self.run(3600, until=lambda: next(steps) > max_steps)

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

    def begin_any(self, name, key):
        self.begin(name, *self.random.choice([("get", key), ("put", key, self.new_value())]))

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
        for name in self.servers:
            self.call(name, "get", "x")

    def read_keys(self):
        for key in list(self.keys):
            self.call(self.random.choice(self.servers), "get", key)

    def run_clients(self, seconds):
        """Runs three clients on each server. Each client waits for its previous operation."""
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
        app.on_message(self.observe)
        disk = Disk(app, cluster.contents[app.name], cluster.writers)
        self.store = cluster.start_store(app, list(cluster.servers), disk)

    def observe(self, message):
        if not message.best_effort:
            advice = "use send(payload, destination=name, best_effort=True)"
            pytest.fail(f"{message.origin} sent a reliable message: {advice}", pytrace=False)
        self.cluster.senders[message.origin] += 1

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

    def __init__(self, app, contents, writers):
        self._app, self._contents, self._writers = app, contents, writers

    def names(self):
        return list(self._contents)

    def read(self, name, default=None):
        return json.loads(self._contents[name]) if name in self._contents else default

    def write(self, name, value, done):
        text = json.dumps(value)
        self._writers.add(self._app.name)

        def complete():
            self._contents[name] = text
            done()

        self._app.call_later(DISK_SECONDS, complete)
