"""The network server that the tests of one process share.

At most one server accepts new networks. That server is retired if it fails a call, or if a test needs another program
or environment. A retired server stops when its last network closes, because a fixture of a wider scope can still be
using it.
"""

import itertools
import os
import threading
from pathlib import Path
from typing import Any

from peerster import Network, PeersterError
from peerster._fork import is_inherited, track
from peerster.sync._channel import build_metadata, call
from peerster.sync._grpc import network_stub, open_channel
from peerster.sync._start import start_program
from peerster.v1alpha import network_pb2 as pb

_RESPONSE_TIMEOUT_SECONDS = 5.0


def _server_environment() -> dict[str, str]:
    """Returns the environment variables that affect a server."""
    return {
        name: os.environ[name]
        for name in os.environ
        if name == "TMPDIR" or (name.startswith(("PEERSTER_", "NODE_")) and not name.startswith("PEERSTER_TEST_"))
    }


class _Server:
    def __init__(self, command: list[str], directory: Path) -> None:
        self._environment = _server_environment()
        # Every network has a private directory, so the server writes nothing to its working directory.
        self.process = start_program(command, directory)
        self.networks: set[str] = set()
        self.is_retired = False
        self._is_responsive = True
        self._channel = open_channel(self.process.ready_message["address"], self.process.credentials)
        self._rpc = network_stub(self._channel)
        track(self)

    def check(self, command: list[str]) -> None:
        """Retires the server if it is outdated or does not respond."""
        if (command, _server_environment()) != (self.process.command, self._environment):
            self.is_retired = True
        if not self.is_retired:
            self._call(self._rpc.ListNetworks, pb.ListNetworksRequest(page_size=1))

    def delete(self, name: str) -> None:
        if name in self.networks:
            self._call(self._rpc.DeleteNetwork, pb.DeleteNetworkRequest(network=name))

    def stop(self) -> None:
        if is_inherited(self):
            return
        self.networks.clear()
        self._channel.close()
        if self._is_responsive:
            self.process.stop()
        else:
            self.process.kill()

    def _call(self, method: Any, request: object) -> None:
        if not self._is_responsive:
            return
        try:
            call(method, request, build_metadata(self.process.credentials.token), _RESPONSE_TIMEOUT_SECONDS)
        except PeersterError as error:
            if error.reason != "UNKNOWN_NETWORK":  # The test deleted the network, or its creation failed.
                self.is_retired, self._is_responsive = True, False
        except BaseException:
            self.is_retired = True
            raise


class SharedServers:
    """Creates networks on the shared server, and starts or replaces that server when necessary. Thread-safe."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self._servers: list[_Server] = []
        self._numbers = itertools.count(1)
        self._lock = threading.Lock()

    def next_name(self) -> str:
        """Returns a new network name. Names are never reused, so a leftover thread cannot reach a later network."""
        return f"test-{next(self._numbers)}"

    def create_network(self, command: list[str], request: pb.CreateNetworkRequest) -> Network:
        """Creates a named network that is deleted when it is closed. ``command`` starts a server."""
        with self._lock:
            server = self._choose_server(command)
            server.networks.add(request.name)
        network = Network._for_process(server.process, lambda: self._delete(server, request.name))
        try:
            self._stop_unused()
            return network._create(request)
        except BaseException as error:
            # Unless the server has rejected the request, the creation can still complete after the deletion.
            if not (isinstance(error, PeersterError) and error.reason):
                with self._lock:
                    server.is_retired = True
                self._stop_unused()
            raise

    def clear_output(self) -> None:
        for server in list(self._servers):
            server.process.clear_output()

    def close(self) -> None:
        with self._lock:
            servers, self._servers = self._servers, []
        for server in servers:
            server.stop()

    def _choose_server(self, command: list[str]) -> _Server:
        if self._servers:
            self._servers[-1].check(command)
        if not self._servers or self._servers[-1].is_retired:
            self._servers.append(_Server(command, self._directory))
        return self._servers[-1]

    def _delete(self, server: _Server, name: str) -> None:
        try:
            server.delete(name)
        finally:
            with self._lock:
                server.networks.discard(name)
        self._stop_unused()

    def _stop_unused(self) -> None:
        with self._lock:
            unused = [each for each in self._servers if each.is_retired and not each.networks]
            self._servers = [each for each in self._servers if each not in unused]
        for server in unused:  # Stopping a hung server takes seconds, which must not block other threads.
            server.stop()
