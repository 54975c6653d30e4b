"""The functions that the fixtures return.

Owners hold only synchronous clients, because failure reports and teardown run after a test's event loop has closed.
"""

import asyncio
import os
from pathlib import Path
from typing import Any

import pytest

from peerster import Network, Node, PeersterError, aio
from peerster._creation import Topology, build_create_request, server_command, server_flags
from peerster._credentials import Directory
from peerster.sync._start import start_dedicated_server
from pytest_peerster._digests import MAX_DIGESTS, Digest
from pytest_peerster._failures import FailureCheck
from pytest_peerster._options import Options
from pytest_peerster._owners import Owner, Owners
from pytest_peerster._runs import run_seeds
from pytest_peerster._servers import SharedServers

_DEFAULT_TIMEOUT_SECONDS = 60.0
"""Default timeout of foreground waits, so that a test that waits for a missing message fails instead of hanging."""


class Factory:
    """Starts nodes and networks with the plugin's defaults, and assigns them to their owners."""

    def __init__(
        self, options: Options, owners: Owners, directories: pytest.TempPathFactory, start_directory: Path
    ) -> None:
        self.servers = SharedServers(start_directory)
        self._options = options
        self._owners = owners
        owners.directories = directories

    def start_node(self, name: str | None = None, **options: Any) -> Node:
        owner = self._owners.current()
        node = Node.start(name, **self._node_options(**options))
        node._default_timeout = _DEFAULT_TIMEOUT_SECONDS
        self._own(owner, node)
        return node

    async def start_aio_node(self, name: str | None = None, **options: Any) -> aio.Node:
        owner = self._owners.current()
        node = await aio.Node.start(name, **self._node_options(**options))
        node._default_timeout = _DEFAULT_TIMEOUT_SECONDS
        owned = Node(node.address, process=node.process)
        self._own(owner, owned)
        node._before_close, node._expected_exits = owned._before_close, owned._expected_exits
        return node

    def start_network(self, topology: Topology | None = None, **options: Any) -> Network:
        return self._start_network(self._owners.current(), topology, **options)

    async def start_aio_network(self, topology: Topology | None = None, **options: Any) -> aio.Network:
        owned = await asyncio.to_thread(self._start_network, self._owners.current(), topology, **options)
        assert owned.process is not None
        network = aio.Network._for_process(owned.process, owned.close)
        network._default_timeout = _DEFAULT_TIMEOUT_SECONDS
        network._before_close, owned._before_close = owned._before_close, None
        network._before_delete = owned._before_delete
        network._node_template._expected_exits = owned._node_template._expected_exits
        await network._bind(owned.name, owned.seed)
        return network

    def warm_up(self) -> None:
        """Starts the shared server and runs a network on it, because a server's first network is its slowest."""
        with self._start_network(Owner(is_reported=False), None, engine="emulated") as network:
            network["n1"].send("hello")
            network.await_converged()

    def _own(self, owner: Owner, resource: Node | Network) -> None:
        """Assigns a resource to its owner, and collects what a report needs if the test closes the resource itself."""
        check = FailureCheck(resource)

        def before_close(error: BaseException | None) -> None:
            check.before_close()
            for digest in owner.digests:
                if digest.network is resource:
                    digest.update(self._owners.digests(self._owners.item), self._options.digests)
            if error is not None:
                self._owners.save_report(owner, resource, error)

        resource._before_close = before_close
        if isinstance(resource, Network):
            resource._before_delete = check.before_close
        owner.checks.append(check)
        owner.add(resource)

    def _node_options(self, **overrides: Any) -> dict[str, Any]:
        return {"program_path": self._options.program, **overrides}

    def _start_network(
        self,
        owner: Owner,
        topology: Topology | None,
        *,
        attach: str | os.PathLike[str] | None = None,
        tls: Directory | None = None,
        directory: str | Path | None = None,
        program_path: str | None = None,
        **options: Any,
    ) -> Network:
        if options.get("engine") is None and options.get("external") is None:
            options["engine"] = self._options.engine
        request = build_create_request(topology, **options)
        request.name, request.private_directory = self.servers.next_name(), directory is None
        has_own_seed = request.HasField("seed")
        seeds = run_seeds(self._owners.item)
        request.default_seed = seeds.shared if owner.is_shared else seeds.own
        if not has_own_seed and seeds.is_fixed:
            request.seed = request.default_seed

        command, flags = server_command(program_path or self._options.program), server_flags(request, tls, attach)
        try:
            if flags or directory is not None or _has_server_flags_in_environment():
                process = start_dedicated_server([*command, *flags], directory)
                network = Network._for_process(process, process.stop)._create(request)
            else:
                network = self.servers.create_network(command, request)
        except PeersterError:
            owner.seeds.add(request.default_seed)
            raise
        network._default_timeout = _DEFAULT_TIMEOUT_SECONDS
        if len(owner.digests) < MAX_DIGESTS:
            owner.digests.append(Digest(network))
        self._own(owner, network)
        owner.network_seeds.append(network.seed)
        if not has_own_seed:
            owner.seeds.add(network.seed)
        return network


def _has_server_flags_in_environment() -> bool:
    return any(name.startswith("PEERSTER_NETWORK_SERVE_") and os.environ[name] for name in os.environ)
