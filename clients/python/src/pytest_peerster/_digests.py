"""Digests of a test's networks, which reveal whether a replay has repeated the original run.

A digest is taken when the test closes its network, or else when the test function ends, whether it passes or fails.
The digests of several networks are separated by commas, in the order of creation. Networks on real sockets and the
networks of Hypothesis examples are not checked.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from peerster import Network

MAX_DIGESTS = 16
"""Keeps the replay command short if a test starts networks in a loop. Later networks are not checked."""
_TIMEOUT_SECONDS = 5.0

REAL_TIME_CAVEAT = (
    "this replay may pass, because real time decides when a background reader or a process with node.env acts; "
    "wait for it with peerster.testing.eventually"
)
_PASSED_NOTICE = (
    "this replay passed although its digest matches the failed run: "
    "either the code has changed, or the test depends on real time, for example on a thread or a process"
)


class Digest:
    """The digest of one network.

    Attributes:
        value: The digest, or an empty string if the network is not emulated or did not respond.
        notice: The reason why the replay is not known to match, or an empty string.
        shrink_prefix: The start of the command that shrinks the test, or an empty string without random faults.
    """

    def __init__(self, network: Network) -> None:
        self.network = network
        self.value = self.notice = self.shrink_prefix = ""

    @property
    def uses_real_time(self) -> bool:
        """Whether the network is emulated, but has had a background reader or has been passed to another process."""
        return bool(self.value) and self.network._node_template._uses_real_time.is_set()

    def update(self, digests: Sequence[Digest], expected: Sequence[str]) -> None:
        """Asks the server, unless the network is closed. ``digests`` are those of all networks of the test."""
        from peerster import PeersterError
        from peerster.v1alpha import network_pb2 as pb

        if self.network._closed:
            return
        request = pb.GetFailureReportRequest(
            network=self.network.name,
            format=pb.FAILURE_REPORT_FORMAT_DIGEST_ONLY,
            expected_digest=dict(zip(digests, expected, strict=False)).get(self, ""),
        )
        try:
            response = self.network._call(self.network.rpc.GetFailureReport, request, _TIMEOUT_SECONDS)
            self.value, self.notice = response.digest, response.replay_notice
            self.shrink_prefix = response.shrink_command
        except PeersterError as error:
            self.value, self.notice = "", f"cannot check the replay: {error}" if request.expected_digest else ""


def check_replay(digests: Sequence[Digest], expected: Sequence[str], has_passed: bool) -> str:
    """Updates the digests at the end of a test. Returns a notice if the run or its outcome differs from the failed run."""
    for digest in digests:
        digest.update(digests, expected)
    notice = next((digest.notice for digest in digests if digest.notice), "")
    if not notice and digests and expected and len(digests) != len(expected):
        return f"this run differs from the original run: the number of networks is {len(digests)}, not {len(expected)}"
    if has_passed and any(expected) and [digest.value for digest in digests] == list(expected):
        return _PASSED_NOTICE
    return notice
