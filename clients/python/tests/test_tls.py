"""The three copied files reach a server, and whoever is refused is told why."""

from __future__ import annotations

import asyncio
import shutil
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import grpc
import pytest

from peerster import Network, Node, PeersterError, aio
from peerster.channel_options import TLS_OPTIONS
from peerster.testing import StartNetwork, StartNode
from peerster.v1alpha import network_pb2 as pb

from .certificates import THREE, copy, make_client, renew
from .proxy import Proxy

pytestmark = pytest.mark.xdist_group("tls")  # one worker, and so one set of servers


@dataclass(frozen=True)
class Servers:
    """Those of all tests here: nodes take a moment to start."""

    alice: Node
    """Speaks TLS, and takes tokens."""
    other: Node
    """Speaks TLS, with another authority."""
    plain: Node
    """Takes tokens."""
    directory: Path
    """That of alice."""
    tokens: Path


@pytest.fixture(scope="module")
def servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Servers]:
    root = tmp_path_factory.mktemp("servers")
    directory, tokens = root / "alice", root / "tokens"
    downloads = f"-downloads={root}"
    flags = [f"-token-file={tokens}", downloads]
    with Node.start("alice", tls=directory, flags=flags) as alice, Node.start("other", tls=root / "other", flags=[downloads]) as other:
        with Node.start("plain", flags=flags) as plain:
            yield Servers(alice, other, plain, directory, tokens)


def refusal_of(address: str, **options: str | Path) -> PeersterError:
    """Why a client with these options may not send."""
    with pytest.raises(PeersterError) as refused:
        with Node(address, **options) as node:  # type: ignore[arg-type]
            node.send("hello")
    return refused.value


def test_the_three_copied_files_reach_a_node_also_at_an_address_that_its_certificate_lacks(servers: Servers, tmp_path: Path) -> None:
    node, directory = servers.alice, servers.directory
    files = copy(directory, tmp_path / "files")
    tunnel = Proxy(node.address, "127.0.0.2")
    for address in (node.address, tunnel.address):
        with Node(address, tls=files) as client:
            assert client.info().name == "alice"
    assert asyncio.run(name_of(node.address, files)) == "alice"
    tunnel.close()


async def name_of(address: str, files: Path) -> str:
    async with aio.Node(address, tls=files) as node:
        return (await node.info()).name


def test_the_environment_names_the_directory_or_a_file_of_tokens_unless_options_do(
    servers: Servers, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    node, directory = servers.alice, servers.directory
    monkeypatch.setenv("PEERSTER_TLS", str(copy(directory, tmp_path / "files")))
    assert Node(node.address).info().name == "alice"
    monkeypatch.setenv("PEERSTER_TLS", str(copy(directory, tmp_path / "authority", "ca.pem")))
    monkeypatch.setenv("PEERSTER_TOKEN_FILE", str(servers.tokens))
    assert Node(node.address).info().name == "alice"
    assert Node(servers.plain.address, tls="").info().name == "plain"


def test_a_network_and_its_nodes_are_reached_and_made_over_tls(peerster_network: StartNetwork, tmp_path: Path) -> None:
    started = peerster_network("line", nodes=2, tls=tmp_path / "server")
    started["n1"].send("hello")
    files = copy(tmp_path / "server", tmp_path / "files")
    request = pb.CreateNetworkRequest(topology=pb.Topology(name="line", nodes=2))
    with Network(started.address, started.name, tls=files) as there, Network.create(started.address, request, tls=files) as made:
        made["n1"].send("hello")
        for network in (there, made):
            network.await_converged()
            assert [message.text for message in network["n2"].messages()] == ["hello"]


def test_a_server_of_another_authority_is_not_trusted(servers: Servers) -> None:
    refused = refusal_of(servers.other.address, tls=servers.directory)
    assert (refused.code, refused.reason) == (grpc.StatusCode.UNAUTHENTICATED, "UNTRUSTED_SERVER")
    assert "another authority than ca.pem: copy ca.pem, client.pem and client-key.pem" in refused.message


def test_a_server_whose_certificate_has_expired_is_not_trusted(servers: Servers, tmp_path: Path, peerster_node: StartNode) -> None:
    directory = tmp_path / "expired"
    shutil.copytree(servers.directory, directory)
    renew(directory, "--days", "0")
    (directory / "ca-key.pem").unlink()  # else the node would make a new one
    refused = refusal_of(peerster_node(tls=directory).address, tls=servers.directory)
    assert (refused.reason, "has expired: renew it" in refused.message) == ("UNTRUSTED_SERVER", True)


def test_a_missing_scope_is_named(servers: Servers, tmp_path: Path) -> None:
    files = make_client(servers.directory, tmp_path / "ann", "--scope", "read")
    assert Node(servers.alice.address, tls=files).info().name == "alice"
    refused = refusal_of(servers.alice.address, tls=files)
    assert (refused.code, refused.reason) == (grpc.StatusCode.PERMISSION_DENIED, "MISSING_SCOPE")
    assert refused.metadata == {"requiredScope": "write", "scope": "read"}


def test_a_token_stands_for_a_certificate(servers: Servers, tmp_path: Path) -> None:
    node, directory = servers.alice, servers.directory
    authority = copy(directory, tmp_path / "authority", "ca.pem")
    assert Node(node.address, tls=authority, token=servers.tokens.read_text().split()[-1]).send("hello").id > 0


def test_a_node_that_wants_a_token_says_so(servers: Servers) -> None:
    assert servers.plain.info().name == "plain"  # started here, it is reached as it says
    refused = refusal_of(servers.plain.address)
    assert (refused.reason, "token" in refused.message) == ("UNAUTHENTICATED", True)


def test_a_server_without_tls_is_not_trusted(servers: Servers) -> None:
    refused = refusal_of(servers.plain.address, tls=servers.directory)
    assert (refused.reason, "speaks no TLS" in refused.message) == ("UNTRUSTED_SERVER", True)


@pytest.mark.parametrize("missing", THREE)
def test_a_directory_that_lacks_a_file_is_refused_before_any_call(servers: Servers, tmp_path: Path, missing: str) -> None:
    files = copy(servers.directory, tmp_path / "files")
    (files / missing).unlink()
    with pytest.raises(PeersterError, match=f"there is no .*{missing}: copy ca.pem, client.pem and client-key.pem") as refused:
        Node("127.0.0.1:1", tls=files)
    assert refused.value.reason == "INVALID_CREDENTIALS"


@pytest.mark.parametrize("wrong", THREE)
def test_a_file_that_is_something_else_is_refused_before_any_call(servers: Servers, tmp_path: Path, wrong: str) -> None:
    files = copy(servers.directory, tmp_path / "files")
    (files / wrong).write_text("hello")
    with pytest.raises(PeersterError, match="cannot be used") as refused:
        Node("127.0.0.1:1", tls=files)
    assert refused.value.reason == "INVALID_CREDENTIALS"


def test_a_watch_over_tls_goes_on_after_cuts_and_ends_with_a_server_that_it_does_not_trust(servers: Servers) -> None:
    node, directory = servers.alice, servers.directory
    proxy = Proxy(node.address)
    with Node(proxy.address, tls=directory) as client, client.watch(timeout=60) as watch:
        for number in range(10):
            node.send(str(number))
            assert next(watch).text == str(number)
            proxy.cut()
        proxy.lead_to(servers.other.address)
        proxy.cut()
        with pytest.raises(PeersterError, match="UNTRUSTED_SERVER"):
            next(watch)
    proxy.close()


def test_a_watch_goes_on_when_its_connection_is_lost_without_a_word(servers: Servers, monkeypatch: pytest.MonkeyPatch) -> None:
    quick = [(key, 100 if value == 30_000 else value) for key, value in TLS_OPTIONS]
    monkeypatch.setattr("peerster.sync._grpc.TLS_OPTIONS", quick)
    node, directory = servers.alice, servers.directory
    proxy = Proxy(node.address)
    with Node(proxy.address, tls=directory) as client, client.watch(timeout=60) as watch:
        proxy.silence()
        node.send("after the silence")
        assert next(watch).text == "after the silence"
    proxy.close()
