"""Tests the token of a server that allows external programs."""

from pathlib import Path

import pytest

from peerster import ExternalProgram, Network, PeersterError


def test_server_that_allows_programs_requires_its_token(tmp_path: Path) -> None:
    (tmp_path / "node.sh").write_text("""while read event; do echo '{"done":true}'; done\n""")
    program = ExternalProgram(directory=tmp_path, node="sh node.sh", interface="stdio")
    with Network.start(topology="line", nodes=2, external=program) as network:
        with pytest.raises(PeersterError, match="bearer token"):
            Network.open(network.address)
        with Network.open(network.address, token=network.token) as other:
            assert other.name == network.name
