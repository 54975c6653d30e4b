"""Checks the units of every setting that the server reports."""

import re
from datetime import timedelta

import pytest

from peerster import Network
from peerster.testing import StartNetwork


def durations_of(network: Network) -> dict[str, timedelta]:
    durations = {name: value for name, value in network.info().settings.items() if isinstance(value, timedelta)}
    assert durations["antiEntropy"] == timedelta(seconds=1)
    return durations


def test_every_duration_setting_refuses_a_bare_number(peerster_network: StartNetwork) -> None:
    network = peerster_network(nodes=1)
    advice = re.escape("write timedelta(milliseconds=100) or timedelta(seconds=100)")
    for name in durations_of(network):
        with pytest.raises(TypeError, match=f"invalid {name} 100: .*{advice}"):
            peerster_network(nodes=1, settings={name: 100})
        with pytest.raises(TypeError, match=f"invalid {name} 100: .*{advice}"):
            network.add_node(settings={name: 100})


@pytest.mark.filterwarnings("ignore:setting .* applies only to")
def test_reported_settings_can_be_passed_back(peerster_network: StartNetwork) -> None:
    network = peerster_network(nodes=1)
    changed = {name: value + timedelta(milliseconds=1) for name, value in durations_of(network).items()}
    settings = {**network.info().settings, **changed}
    assert peerster_network(nodes=1, strategy="tree", settings=settings).info().settings == settings
    node = network.add_node(settings={"antiEntropy": changed["antiEntropy"]})
    assert node.info().settings["antiEntropy"] == changed["antiEntropy"]


@pytest.mark.parametrize(
    ("value", "milliseconds"),
    [(0, 0), (timedelta(0), 0), (timedelta(microseconds=1), 1), (timedelta(seconds=2 / 3), 667)],
)
def test_duration_setting_is_rounded_to_milliseconds(
    peerster_network: StartNetwork, value: float | timedelta, milliseconds: int
) -> None:
    network = peerster_network(nodes=1, settings={"antiEntropy": value})
    assert network.info().settings["antiEntropy"] == timedelta(milliseconds=milliseconds)
