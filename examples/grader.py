"""Grades a node implementation. Ten nodes must deliver every rumor despite 20% packet loss and a partition.

    python examples/grader.py --engine processes
    python examples/grader.py --submission path/to/node
    python examples/grader.py --submission path/to/node --interface stdio  # Virtual time (docs/reference/stdio-protocol.md).

Exit status: 0 for PASS, 1 for FAIL, and 3 for INVALID (the run was inconclusive).
"""

import argparse
import sys

import peerster
from peerster import faults


def scenario(network: peerster.Network, timeout: float) -> list[str]:
    """Runs the test and returns a description of each failure."""
    network.add_faults(faults.loss(0.2), faults.with_duration(2, faults.partition("n1..n5")))
    texts = peerster.send_from_all(network)
    network.await_converged(timeout)
    return peerster.check_delivery(network, texts)


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    parser.add_argument(
        "--engine", choices=["emulated", "local", "processes", "attached"], help="engine that runs the nodes"
    )
    parser.add_argument("--submission", metavar="DIR", help="program to grade (default: Peerster's own node)")
    parser.add_argument(
        "--interface", choices=["sockets", "stdio", "maelstrom"], help="how the submission's nodes communicate"
    )
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--timeout", type=float, default=120.0, help="seconds to wait for convergence")
    options = parser.parse_args()
    if options.interface and not options.submission:
        parser.error("--interface requires --submission")
    program = peerster.ExternalProgram(directory=options.submission, interface=options.interface)
    result = peerster.grade(
        lambda network: scenario(network, options.timeout),
        topology="ring",
        nodes=10,
        engine=options.engine,
        seed=options.seed,
        external=program if options.submission else None,
    )
    print(result)
    sys.exit(result.exit_code)
