"""Tests that a test fails if and only if one of its nodes exits unasked or violates the protocol."""

import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.slow

PROGRAM = Path(__file__).parents[3] / "test/fixtures/stdio-node/node.mjs"

HEADER = f"""
import asyncio, contextlib, os, signal, threading, time
import pytest
from peerster import ExternalProgram, PeersterError

def with_fault(fault):
    return dict(nodes=2, external=ExternalProgram(node=f"node {PROGRAM} --fault {{fault}}", interface="stdio"))

def crash(node):
    with contextlib.suppress(PeersterError):
        node.send("fatal")

def await_exit(node):
    while node.process.is_running:
        time.sleep(0.01)
"""


def run_suite(pytester: pytest.Pytester, source: str) -> str:
    """Checks that the name of each test states its outcome, and returns the output."""
    pytester.makepyfile(HEADER + source)
    # In CI, pytest's short summary would repeat each failure in full.
    result = pytester.runpytest_inprocess("-v", "-rN")
    result.assert_outcomes(failed=source.count("def test_fails"), passed=source.count("def test_passes"))
    result.stdout.no_re_match_line(r".*::(test_fails.* PASSED|test_passes.* FAILED)")
    return result.stdout.str()


def test_exit_of_a_program_fails_the_test_whatever_the_test_does_afterward(pytester: pytest.Pytester) -> None:
    source = """
@pytest.fixture
def crashed(peerster_network):
    network = peerster_network(**with_fault("crash-on-publish"))
    crash(network["n2"])
    return network

def test_fails_after_a_restart(crashed): crashed.restart("*")
def test_fails_after_a_close(crashed): crashed.close()
def test_fails_after_a_deletion(crashed): crashed.delete()
def test_fails_if_another_node_may_exit(crashed): crashed["n1"].expect_exit()
def test_fails_only_once(crashed): assert False
def test_passes_if_all_nodes_may_exit(crashed): crashed["*"].expect_exit()
def test_passes_if_the_node_may_exit(crashed):
    crashed.close()
    crashed["n2"].expect_exit()
"""
    output = run_suite(pytester, source)
    assert "at 0.000 s, n2 crashed: Error: the planted bug" in output
    assert output.count("\nIf the test expects an exit, call expect_exit() on that node.") == 5


def test_exit_of_a_standalone_node_fails_the_test_unless_it_was_requested(pytester: pytest.Pytester) -> None:
    source = """
def test_fails_after_a_restart(peerster_node):
    os.kill((node := peerster_node("alice")).process.pid, signal.SIGKILL)
    await_exit(node)
    node.restart()

def test_fails_after_a_shutdown(peerster_node):
    os.kill((node := peerster_node()).process.pid, signal.SIGSTOP)
    threading.Timer(0.1, os.kill, (node.process.pid, signal.SIGKILL)).start()
    with contextlib.suppress(PeersterError):
        node.shutdown()

def test_passes_if_the_node_may_exit(peerster_node):
    os.kill((node := peerster_node()).process.pid, signal.SIGKILL)
    node.expect_exit()

def test_passes_after_requested_stops(peerster_node):
    (node := peerster_node(peers="127.0.0.1:9", flags=["--set=drainTimeout=100ms"])).kill()
    node.restart()
    node.send("lost")
    with pytest.raises(PeersterError, match="HANDOVER_FAILED"):
        node.shutdown()
    assert not node.process.is_running
    node.restart()
    os.kill(node.process.pid, signal.SIGTERM)
    await_exit(node)
"""
    assert 'node "alice" has exited with signal SIGKILL' in run_suite(pytester, source)


def test_exit_fails_one_test_of_a_shared_network_an_asyncio_test_and_an_example(pytester: pytest.Pytester) -> None:
    source = """
from hypothesis import assume, given, settings, strategies

@pytest.fixture(scope="module")
def shared(peerster_network):
    return peerster_network(**with_fault("crash-on-publish"))

def test_passes_before_the_exit(shared): pass
def test_fails_during_the_exit(shared): crash(shared["n2"])
def test_passes_after_the_exit(shared): pass
def test_fails_during_an_identical_exit(shared):
    shared.restart("n2")
    crash(shared["n2"])

def crash_again(network):
    network.restart("n2")
    crash(network["n2"])

def test_passes_if_it_expects_an_exit(shared):
    shared["n2"].expect_exit()
    crash_again(shared)

def test_fails_although_an_earlier_test_expected_an_exit(shared): crash_again(shared)

@pytest.fixture(scope="class")
def tolerant(shared):
    shared["n2"].expect_exit()
    return shared

class TestTolerant:
    def test_passes_first(self, tolerant): crash_again(tolerant)
    def test_passes_again(self, tolerant): crash_again(tolerant)

def test_fails_after_the_fixture_that_expected_an_exit(shared): crash_again(shared)

async def crash_with_asyncio(start):
    async with await start(**with_fault("crash-on-publish")) as network:
        with contextlib.suppress(PeersterError):
            await network["n2"].send("fatal")
        return network["n2"]

def test_fails_with_asyncio(peerster_aio_network): asyncio.run(crash_with_asyncio(peerster_aio_network))
def test_passes_with_asyncio(peerster_aio_network): asyncio.run(crash_with_asyncio(peerster_aio_network)).expect_exit()

@settings(deadline=None, database=None)
@given(is_fatal=strategies.booleans())
def test_fails_in_an_example(peerster_network, is_fatal):
    network = peerster_network(**with_fault("crash-on-publish"))
    if is_fatal:
        crash(network["n2"])

@settings(deadline=None, database=None)
@given(is_fatal=strategies.booleans())
def test_fails_in_a_discarded_example(peerster_network, is_fatal):
    network = peerster_network(**with_fault("crash-on-publish"))
    if is_fatal:
        crash(network["n2"])
    assume(not is_fatal)
"""
    assert "is_fatal=True" in run_suite(pytester, source)


def test_protocol_violation_and_exit_of_the_server_fail_the_test(pytester: pytest.Pytester) -> None:
    source = """
def test_fails_after_a_violation(peerster_network):
    network = peerster_network(**with_fault("ids-start-at-0"))
    crash(network["n1"])
    network.advance(2)

def test_fails_without_its_server(peerster_network):
    os.kill(peerster_network().process.pid, signal.SIGKILL)
"""
    output = run_suite(pytester, source)
    assert "protocol violation " in output
    assert "the network server has exited with signal SIGKILL" in output


def test_exit_during_the_teardown_is_an_error(pytester: pytest.Pytester) -> None:
    source = """
@pytest.fixture
def network(peerster_network):
    yield (network := peerster_network(**with_fault("crash-on-publish")))
    crash(network["n2"])

def test_nothing(network): pass
"""
    pytester.makepyfile(HEADER + source)
    pytester.runpytest_inprocess().assert_outcomes(passed=1, errors=1)


def test_shutdown_of_a_process_excuses_a_failed_handover_but_not_a_crash(pytester: pytest.Pytester) -> None:
    source = """
import re
from datetime import timedelta
from peerster.v1.node_pb2 import ShutdownRequest

def await_down(network):
    while network.node_statuses()[1].state.name == "UP":
        time.sleep(0.01)

def abandon_shutdown(peerster_network, seconds):
    network = peerster_network(nodes=2, engine="processes", settings={"drainTimeout": timedelta(seconds=seconds)})
    network.partition("n2")
    (node := network["n2"]).send("lost")
    with contextlib.suppress(PeersterError):
        node._call(node.rpc.Shutdown, ShutdownRequest(), 0.5)
    return network

def test_passes(peerster_network):
    network = peerster_network(nodes=2, engine="processes", settings={"drainTimeout": timedelta(milliseconds=100)})
    network.kill("n1")
    network["n2"].send("lost")
    with pytest.raises(PeersterError, match="HANDOVER_FAILED"):
        network["n2"].shutdown()
    await_down(network)

def test_passes_after_a_deadline(peerster_network):
    await_down(abandon_shutdown(peerster_network, seconds=2))

def test_fails_after_a_crash_during_the_handover(peerster_network):
    network = abandon_shutdown(peerster_network, seconds=60)
    os.kill(int(re.search(r'"pid":([0-9]+)', str(network.output("n2")))[1]), signal.SIGKILL)
"""
    run_suite(pytester, source)


def test_crash_during_a_graceful_stop_fails_the_test(pytester: pytest.Pytester) -> None:
    # The strategy throws while its node waits for an unreachable peer to take the message.
    fail_later = "node.after(1000, () => { throw new Error('the planted bug'); });"
    pytester.makefile(".mjs", faulty=f"export default (node) => ({{ onRumor() {{ {fail_later} }} }});")
    source = """
from pathlib import Path

def start_node(peerster_node):
    (node := peerster_node(peers="127.0.0.1:9", strategy=Path("faulty.mjs").resolve())).send("hello")
    return node

def start_network(peerster_network):
    network = peerster_network(nodes=2, join="n1", engine="processes", strategy=Path("faulty.mjs").resolve())
    network.await_converged()
    network.pause("n1")
    network["n2"].send("hello")
    return network

def test_fails_during_a_shutdown(peerster_node):
    with contextlib.suppress(PeersterError):
        start_node(peerster_node).shutdown()

def test_fails_after_sigterm(peerster_node):
    os.kill((node := start_node(peerster_node)).process.pid, signal.SIGTERM)
    await_exit(node)

def test_fails_during_a_shutdown_in_a_network(peerster_network):
    with contextlib.suppress(PeersterError):
        start_network(peerster_network)["n2"].shutdown()

def test_fails_during_a_removal(peerster_network): start_network(peerster_network).remove("n2")
"""
    assert run_suite(pytester, source).count("\nIf the test expects an exit") == 4


def test_second_signal_is_a_requested_stop_but_hides_no_crash(pytester: pytest.Pytester) -> None:
    pytester.makefile(".mjs", faulty="export default () => ({ onRumor() { throw new Error('the planted bug'); } });")
    source = """
import re
from pathlib import Path

def insist(pid, number, is_running):
    # The node waits two seconds for a paused member to confirm its departure.
    while is_running():
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)
        time.sleep(0.05)

def start_member(peerster_node, **options):
    flags = ["--cluster=test", "--set=linkTimeout=60s"]
    seed = peerster_node("seed", flags=[*flags, "--membership"])
    member = peerster_node("member", flags=[*flags, f"--join={seed.gossip_address}"], **options)
    while len(member.members()) < 2:
        time.sleep(0.01)
    os.kill(seed.process.pid, signal.SIGSTOP)
    return seed, member

def test_passes_for_a_standalone_node(peerster_node):
    seed, member = start_member(peerster_node)
    insist(member.process.pid, signal.SIGINT, lambda: member.process.is_running)
    seed.kill()
    assert member.process._child.returncode == 130

def test_passes_in_a_network(peerster_network):
    network = peerster_network(nodes=2, join="n1", engine="processes")
    network.await_converged()
    network.pause("n1")
    pid = int(re.search(r'"pid":([0-9]+)', str(network.output("n2")))[1])
    insist(pid, signal.SIGTERM, lambda: network.node_statuses()[1].state.name == "UP")

def test_fails_after_a_crash(peerster_node):
    seed, member = start_member(peerster_node, strategy=Path("faulty.mjs").resolve())
    crash(member)
    insist(member.process.pid, signal.SIGTERM, lambda: member.process.is_running)
    seed.kill()
"""
    assert "has exited with status 1; last output" in run_suite(pytester, source)


def test_exit_of_an_attached_node_fails_the_test_unless_it_was_requested(pytester: pytest.Pytester) -> None:
    pytester.makefile(".mjs", faulty="export default () => ({ onRumor() { throw new Error('the planted bug'); } });")
    source = """
from datetime import timedelta
from pathlib import Path

@pytest.fixture
def attach(peerster_node, peerster_network, tmp_path):
    def attach(strategy=None, **options):
        nodes = [peerster_node(name, strategy=strategy, flags=["--allow-attach"]) for name in ("n1", "n2")]
        entries = [f"{{ name: {each.name}, api: '{each.address}', gossip: '{each.gossip_address}' }}" for each in nodes]
        (listing := tmp_path / "nodes.yaml").write_text(f"nodes: [{', '.join(entries)}]")
        nodes[1].expect_exit()  # Only the network can now fail the test.
        return peerster_network("line", nodes=2, attach=listing, strategy=strategy, **options), nodes[1]
    return attach

def expect_stop(network, node, status):
    await_exit(node)
    assert network.result().outcome.name == "PASS"
    assert (network.node_statuses()[1].state.name, node.process._child.returncode) == ("DOWN", status)

def test_passes_after_a_failed_handover(attach):
    network, node = attach(settings={"drainTimeout": timedelta(milliseconds=100)})
    network.partition("n2")
    network["n2"].send("lost")
    with pytest.raises(PeersterError, match="HANDOVER_FAILED"):
        network["n2"].shutdown()
    expect_stop(network, node, 69)

def test_passes_after_sigterm(attach):
    network, node = attach()
    os.kill(node.process.pid, signal.SIGTERM)
    expect_stop(network, node, 0)

def test_fails_after_sigkill(attach): os.kill(attach()[1].process.pid, signal.SIGKILL)
def test_fails_after_an_error_of_the_strategy(attach): crash(attach(Path("faulty.mjs").resolve())[0]["n2"])
"""
    assert "the planted bug" in run_suite(pytester, source)


def test_error_of_a_custom_strategy_fails_the_test(pytester: pytest.Pytester) -> None:
    pytester.makefile(".mjs", faulty="export default () => ({ onRumor() { throw new Error('the planted bug'); } });")
    source = """
from pathlib import Path

def start(peerster_network, engine):
    network = peerster_network(nodes=2, engine=engine, strategy=Path("faulty.mjs").resolve())
    crash(network["n1"])
    return network

def test_fails_in_virtual_time(peerster_network): start(peerster_network, "emulated")
def test_fails_in_real_time(peerster_network): start(peerster_network, "local")
def test_passes_if_all_nodes_may_exit(peerster_network): start(peerster_network, "emulated")["*"].expect_exit()
"""
    assert "faulty.mjs:1: Error: the planted bug" in run_suite(pytester, source)


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux shows that a process has begun to exit")
def test_exit_of_a_process_in_the_last_instant_fails_the_test(pytester: pytest.Pytester) -> None:
    source = """
import re

def kill(peerster_network):
    network = peerster_network(nodes=1, engine="processes")
    os.kill(int(re.search(r'"pid":([0-9]+)', str(network.output("n1")))[1]), signal.SIGKILL)
    return network

def test_fails_at_its_end(peerster_network): kill(peerster_network)
def test_fails_after_a_restart(peerster_network): kill(peerster_network).restart("n1")
def test_fails_after_a_removal(peerster_network): kill(peerster_network).remove("n1")
def test_fails_after_a_shutdown(peerster_network):
    with contextlib.suppress(PeersterError):
        kill(peerster_network)["n1"].shutdown()

def test_fails_after_the_restart_of_a_standalone_node(peerster_node):
    os.kill((node := peerster_node()).process.pid, signal.SIGALRM)
    node.restart()
"""
    assert run_suite(pytester, source).count("\nIf the test expects an exit") == 5


def test_skip_does_not_hide_an_exit(pytester: pytest.Pytester) -> None:
    source = """
@pytest.fixture(scope="module")
def shared(peerster_network):
    crash((network := peerster_network(**with_fault("crash-on-publish")))["n2"])
    return network

def test_skips_with_a_shared_network(shared): pytest.skip()
def test_fails_after_the_skip(shared): pass

def test_skips_with_its_own_network(peerster_network):
    crash(peerster_network(**with_fault("crash-on-publish"))["n2"])
    pytest.skip()
"""
    pytester.makepyfile(HEADER + source)
    pytester.runpytest_inprocess().assert_outcomes(skipped=2, failed=1, errors=1)
