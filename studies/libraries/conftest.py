"""Records the seed, the digest and the error of each test in the file that STUDY_RESULTS names, for main.py."""

import json
import os
import traceback

import pytest

from peerster.v1alpha import network_pb2 as pb

networks = []


@pytest.fixture
def peerster_network(peerster_network):
    def start(*args, **options):
        networks.append(peerster_network(*args, **options))
        return networks[-1]

    return start


def describe(error):
    message = str(error).partition("\n")[0] or f"in {traceback.extract_tb(error.__traceback__)[-1].name}"
    return f"{type(error).__name__}: {message}"


def pytest_runtest_makereport(call):
    if call.when == "call" and (path := os.environ.get("STUDY_RESULTS")):
        network, error = networks.pop(), call.excinfo and (call.excinfo.value.__cause__ or call.excinfo.value)
        request = pb.GetFailureReportRequest(network=network.name, format=pb.FAILURE_REPORT_FORMAT_DIGEST_ONLY)
        digest = network._call(network.rpc.GetFailureReport, request).digest
        failure = "" if error is None else describe(error)
        with open(path, "a") as results:
            print(json.dumps({"seed": network.seed, "digest": digest, "failure": failure}), file=results)
