"""Tests that started servers and nodes protect their owner from other local users."""

import ssl
from contextlib import closing
from http.client import HTTPSConnection
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

import pytest

from peerster import ExternalProgram, Network, Node, PeersterError
from peerster.testing import StartNetwork


def test_server_that_allows_programs_requires_its_token(tmp_path: Path) -> None:
    (tmp_path / "node.sh").write_text("""while read event; do echo '{"done":true}'; done\n""")
    program = ExternalProgram(directory=tmp_path, node="sh node.sh", interface="stdio")
    with Network.start(topology="line", nodes=2, external=program) as network:
        with pytest.raises(PeersterError, match="bearer token"):
            Network.open(network.address)
        with Network.open(network.address, token=network.token) as other:
            assert other.name == network.name


def test_server_with_a_directory_requires_its_token(tmp_path: Path, peerster_network: StartNetwork) -> None:
    with Network.start(directory=tmp_path) as started:
        for network in started, peerster_network(directory=tmp_path):
            with pytest.raises(PeersterError, match="bearer token"):
                Network.open(network.address)


def test_web_url_names_the_network_on_a_shared_server(peerster_network: StartNetwork) -> None:
    for network in peerster_network(), peerster_network():
        assert network.web_url == f"http://{network.address}/#/{network.name}"


@pytest.mark.slow
def test_web_url_logs_in_to_a_tls_server_without_a_client_certificate(tmp_path: Path) -> None:
    with (
        Network.start(tls=tmp_path) as started,
        Network.open(started.address, "a/b c", nodes=1, tls=tmp_path, token=started.token) as network,
    ):
        url = urlsplit(network.web_url)
        assert (url.scheme, url.fragment) == ("https", "/a%2Fb%20c")
        context = ssl.create_default_context(cafile=tmp_path / "ca.pem")
        headers = {"authorization": f"Bearer {parse_qs(url.query)['token'][0]}", "content-type": "application/json"}
        with closing(HTTPSConnection(url.netloc, context=context)) as browser:
            browser.request("POST", "/peerster.v1alpha.NetworkService/ListNetworks", "{}", headers)
            assert b'"a/b c"' in browser.getresponse().read()


@pytest.mark.parametrize("flag", ["--shared", "-downloads"])
def test_node_with_a_directory_requires_its_token(tmp_path: Path, flag: str) -> None:
    with Node.start(flags=[flag, str(tmp_path)]) as node, Node(node.address) as anonymous:
        with pytest.raises(PeersterError, match="bearer token"):
            anonymous.info()
        node.restart()
        node.info()


def test_node_keeps_its_files_in_a_temporary_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    Path("_SharedFiles").mkdir()
    Path("_SharedFiles/secret").write_text("secret")
    with Node.start() as node, Node(node.address) as anonymous:
        with pytest.raises(PeersterError, match="no such file"):
            anonymous.share_path("secret")
        list(anonymous.download(anonymous.share(b"content", name="file").metahash, "conftest.py"))
        assert list(tmp_path.glob("peerster-*/_Downloads/conftest.py"))
    assert [path.name for path in tmp_path.iterdir()] == ["_SharedFiles"]
