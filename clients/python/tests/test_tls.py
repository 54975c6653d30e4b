"""Tests for TLS, bearer tokens and authentication errors."""

import asyncio
import shutil
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import grpc
import pytest

from peerster import Network, Node, PeersterError, aio
from peerster._channel_options import TLS_OPTIONS
from peerster.testing import StartNetwork, StartNode

from .certificates import CLIENT_FILES, copy, make_client, renew
from .proxy import Proxy

pytestmark = pytest.mark.xdist_group("tls")  # Use one worker so that the servers start only once.


@dataclass(frozen=True)
class Servers:
    """Nodes shared by all tests in this module, because starting a node is slow."""

    alice: Node
    """Uses TLS and accepts tokens."""
    other: Node
    """Uses TLS with a different certificate authority."""
    plain: Node
    """Requires a token and does not use TLS."""
    directory: Path
    """alice's certificate directory."""
    tokens: Path


@pytest.fixture(scope="module")
def servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Servers]:
    root = tmp_path_factory.mktemp("servers")
    directory, tokens = root / "alice", root / "tokens"
    flags = [f"--token-file={tokens}"]
    with (
        Node.start("alice", tls=directory, flags=flags) as alice,
        Node.start("other", tls=root / "other") as other,
    ):
        with Node.start("plain", flags=flags) as plain:
            yield Servers(alice, other, plain, directory, tokens)


def send_error(address: str, **options: str | Path) -> PeersterError:
    """Returns the error that a client with these options gets when it sends a message."""
    with pytest.raises(PeersterError) as refused:
        with Node(address, **options) as node:  # type: ignore[arg-type]
            node.send("hello")
    return refused.value


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="Linux is required.")
def test_client_files_work_at_an_address_that_is_not_in_the_certificate(servers: Servers, tmp_path: Path) -> None:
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


def test_options_override_credentials_from_the_environment(
    servers: Servers, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    node, directory = servers.alice, servers.directory
    monkeypatch.setenv("PEERSTER_TLS", str(copy(directory, tmp_path / "files")))
    assert Node(node.address).info().name == "alice"
    monkeypatch.setenv("PEERSTER_TLS", str(copy(directory, tmp_path / "authority", "ca.pem")))
    monkeypatch.setenv("PEERSTER_TOKEN_FILE", str(servers.tokens))
    assert Node(node.address).info().name == "alice"
    assert Node(servers.plain.address, tls="").info().name == "plain"


def test_networks_can_be_created_and_used_over_tls(peerster_network: StartNetwork, tmp_path: Path) -> None:
    started = peerster_network("line", nodes=2, tls=tmp_path / "server")
    started["n1"].send("hello")
    files = copy(tmp_path / "server", tmp_path / "files")
    with (
        Network.open(started.address, started.name, tls=files) as there,
        Network.open(started.address, topology="line", nodes=2, tls=files) as made,
    ):
        made["n1"].send("hello")
        for network in (there, made):
            network.await_converged()
            assert [message.text for message in network["n2"].messages()] == ["hello"]


def test_server_with_a_different_authority_is_untrusted(servers: Servers) -> None:
    refused = send_error(servers.other.address, tls=servers.directory)
    assert (refused.code, refused.reason) == (grpc.StatusCode.UNAUTHENTICATED, "UNTRUSTED_SERVER")
    assert "not signed by the authority in ca.pem: copy ca.pem, client.pem and client-key.pem" in refused.message


def test_server_with_an_expired_certificate_is_untrusted(
    servers: Servers, tmp_path: Path, peerster_node: StartNode
) -> None:
    directory = tmp_path / "expired"
    shutil.copytree(servers.directory, directory)
    renew(directory, "--days", "0")
    (directory / "ca-key.pem").unlink()  # Otherwise the node would renew the certificate.
    refused = send_error(peerster_node(tls=directory).address, tls=servers.directory)
    assert (refused.reason, "has expired: renew it" in refused.message) == ("UNTRUSTED_SERVER", True)


def test_server_with_a_client_certificate_is_untrusted(
    servers: Servers, tmp_path: Path, peerster_node: StartNode
) -> None:
    directory = copy(servers.directory, tmp_path / "swapped")
    shutil.copy(directory / "client.pem", directory / "server.pem")
    shutil.copy(directory / "client-key.pem", directory / "server-key.pem")
    refused = send_error(peerster_node(tls=directory).address, tls=servers.directory)
    assert (refused.reason, "the TLS handshake failed" in refused.message) == ("UNTRUSTED_SERVER", True)


def test_permission_error_names_the_missing_scope(servers: Servers, tmp_path: Path) -> None:
    files = make_client(servers.directory, tmp_path / "ann", "--scope", "read")
    assert Node(servers.alice.address, tls=files).info().name == "alice"
    refused = send_error(servers.alice.address, tls=files)
    assert (refused.code, refused.reason) == (grpc.StatusCode.PERMISSION_DENIED, "MISSING_SCOPE")
    assert refused.metadata == {"requiredScope": "write", "scope": "read"}


def test_token_replaces_a_client_certificate(servers: Servers, tmp_path: Path) -> None:
    node, directory = servers.alice, servers.directory
    authority = copy(directory, tmp_path / "authority", "ca.pem")
    assert Node(node.address, tls=authority, token=servers.tokens.read_text().split()[-1]).send("hello").id > 0


def test_missing_token_is_rejected(servers: Servers) -> None:
    assert servers.plain.info().name == "plain"  # A started node's client loads the token automatically.
    refused = send_error(servers.plain.address)
    assert (refused.reason, "token" in refused.message) == ("UNAUTHENTICATED", True)


def test_server_without_tls_is_untrusted(servers: Servers) -> None:
    refused = send_error(servers.plain.address, tls=servers.directory)
    assert (refused.reason, "does not use TLS" in refused.message) == ("UNTRUSTED_SERVER", True)


@pytest.mark.parametrize("missing", CLIENT_FILES)
def test_missing_certificate_file_fails_before_connecting(servers: Servers, tmp_path: Path, missing: str) -> None:
    files = copy(servers.directory, tmp_path / "files")
    (files / missing).unlink()
    with pytest.raises(
        PeersterError, match=f"{missing} does not exist: copy ca.pem, client.pem and client-key.pem"
    ) as refused:
        Node("127.0.0.1:1", tls=files)
    assert refused.value.reason == "INVALID_CREDENTIALS"


@pytest.mark.parametrize("wrong", CLIENT_FILES)
def test_invalid_certificate_file_fails_before_connecting(servers: Servers, tmp_path: Path, wrong: str) -> None:
    files = copy(servers.directory, tmp_path / "files")
    (files / wrong).write_text("hello")
    with pytest.raises(PeersterError, match="cannot be used") as refused:
        Node("127.0.0.1:1", tls=files)
    assert refused.value.reason == "INVALID_CREDENTIALS"


def test_invalid_authority_fails_without_a_client_certificate(tmp_path: Path) -> None:
    (tmp_path / "ca.pem").write_text("hello")
    with pytest.raises(PeersterError, match="INVALID_CREDENTIALS"):
        Node("127.0.0.1:1", tls=tmp_path, token="secret")


@pytest.mark.slow
def test_tls_watch_resumes_after_disconnects_and_fails_on_an_untrusted_server(servers: Servers) -> None:
    node, directory = servers.alice, servers.directory
    proxy = Proxy(node.address)
    with Node(proxy.address, tls=directory) as client, client.watch(timeout=60) as watch:
        for number in range(10):
            node.send(str(number))
            assert next(watch).text == str(number)
            proxy.disconnect()
        proxy.set_target(servers.other.address)
        proxy.disconnect()
        with pytest.raises(PeersterError, match="UNTRUSTED_SERVER"):
            next(watch)
    proxy.close()


@pytest.mark.slow
def test_watch_resumes_after_a_silent_connection_loss(servers: Servers, monkeypatch: pytest.MonkeyPatch) -> None:
    short = {"grpc.keepalive_time_ms": 1_000, "grpc.keepalive_timeout_ms": 3_000, "grpc.http2.ping_timeout_ms": 3_000}
    assert short.keys() <= dict(TLS_OPTIONS).keys()
    quick = [(key, short.get(key, value)) for key, value in TLS_OPTIONS]
    monkeypatch.setattr("peerster.sync._grpc.TLS_OPTIONS", quick)
    node, directory = servers.alice, servers.directory
    proxy = Proxy(node.address)
    with Node(proxy.address, tls=directory) as client, client.watch(timeout=60) as watch:
        proxy.blackhole()
        node.send("after the silence")
        assert next(watch).text == "after the silence"
    proxy.close()


@pytest.mark.slow
def test_client_completes_a_handshake_that_takes_longer_than_the_maximum_backoff(servers: Servers) -> None:
    slow = Proxy(servers.alice.address, delay=1.5)
    with Node(slow.address, tls=servers.directory) as client:
        assert client.info().name == "alice"
    slow.close()
