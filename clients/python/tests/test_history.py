"""Tests the linearizability checker. `make verify CHECK=linearizability` also compares it with Porcupine."""

from collections import Counter, deque
from dataclasses import dataclass, replace
from math import inf
from typing import Any

import pytest

from peerster import EventLoop, History, UndecidedError
from peerster.history import _Operation, register
from peerster.testing import StartNetwork

from .histories import generate_history, is_linearizable


def has_order(operations: list[_Operation], state: Any = None) -> bool:
    """Tries every order of the finished operations and of any subset of the others."""
    first_end = min((each.end for each in operations), default=inf)
    for operation in operations:
        if operation.start < first_end < inf:
            next_state, result = register(state, operation.name, *operation.arguments)
            others = [each for each in operations if each is not operation]
            if (operation.end == inf or result == operation.result) and has_order(others, next_state):
                return True
    return first_end == inf


def test_verdicts_and_explanations_agree_with_brute_force() -> None:
    verdicts: Counter[bool] = Counter()
    for seed in range(500):
        history = generate_history(seed, max_events=20)
        operations = history._operations[None]
        assert (verdict := is_linearizable(history)) == has_order(operations), seed
        verdicts[verdict] += 1
        if culprit := history._find_culprit(operations, 10**6):
            shown = history._explain(operations, culprit)
            assert not has_order([each if each in shown else replace(each, end=inf) for each in operations]), seed
    assert min(verdicts[True], verdicts[False]) > 50


def test_a_violation_shows_only_the_conflicting_operations_at_network_times(create_network: StartNetwork) -> None:
    with EventLoop(create_network(nodes=1)) as loop:
        history = loop.history()
        for value in range(20):
            history.begin("n1", "put", value, key="x")()
        history.begin("n1", "put", "other", key="y")()
        loop.run_for(1)
        history.begin("n1", "put", "new", key="x")
        for client, result in ("n2", "new"), ("n3", 19):
            history.check()
            end = history.begin(client, "get", key="x")
            loop.run_for(0.25)
            end(result)
    with pytest.raises(AssertionError) as failure:
        history.check()
    assert str(failure.value).splitlines() == [
        "not linearizable",
        "no order explains these operations on the key 'x':",
        "0.000 to 0.000 s  n1  put(19) returned None",
        "1.000 s, unfinished  n1  put('new')",
        "1.000 to 1.250 s  n2  get() returned 'new'",
        "1.250 to 1.500 s  n3  get() returned 19",
    ]


def queue(items: list[int], name: str, *arguments: int) -> tuple[list[int], int | None]:
    """A model that modifies its state."""
    if name == "pop":
        return items, items.pop(0) if items else None
    items.extend(arguments)
    return items, None


@pytest.mark.parametrize(
    ("popped", "verdict"), [([2, 1, None], True), ([1, 2], True), ([2, 2], False), ([None], False)]
)
def test_a_model_can_modify_a_list(popped: list[int | None], verdict: bool) -> None:
    history = History(lambda: 0, queue, [])
    for end in [history.begin("a", "push", 1), history.begin("b", "push", 2)]:
        end()
    for result in popped:
        history.begin("c", "pop")(result)
    assert is_linearizable(history) == verdict


class Tally:
    def __init__(self) -> None:
        self.count = 0


class HashableTally(Tally):
    def __eq__(self, other: object) -> bool:
        return isinstance(other, Tally) and self.count == other.count

    def __hash__(self) -> int:
        return self.count


@pytest.mark.parametrize("initial", [Tally(), HashableTally(), (Tally(), "in a tuple"), None])
@pytest.mark.parametrize("result", [3, 4, 5])
def test_a_model_can_modify_any_object(initial: Any, result: int) -> None:
    def model(state: Any, name: str) -> tuple[Any, int | None]:
        state = state or Tally()
        tally = state[0] if isinstance(state, tuple) else state
        tally.count += name == "add"
        return state, tally.count if name == "read" else None

    history = History(lambda: 0, model, initial)
    for end in [history.begin("a", "add") for _ in range(4)]:
        end()
        history.check()
    history.begin("a", "read")(result)
    assert is_linearizable(history) == (result == 4)


def test_equal_objects_are_searched_once(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("peerster.history._STEP_LIMITS", (2000,))
    history = History(lambda: 0, lambda tally, _: (tally, None), Tally())
    for _ in range(20):
        for end in [history.begin(client, "touch") for client in "abc"]:
            end()
    history.begin("a", "touch")("wrong")
    assert not is_linearizable(history)


@dataclass(slots=True)
class Box:
    item: Any


WRAPPERS = [lambda item: item, lambda item: {"item": [item]}, lambda item: deque([item]), Box]


@pytest.mark.parametrize("wrap", WRAPPERS)
def test_markers_and_arguments_keep_their_identity(wrap: Any) -> None:
    empty, first, second = object(), Tally(), Tally()
    for popped in first, second:
        history = History(lambda: 0, lambda items, *call: queue([] if items is empty else items, *call), empty)
        history.begin("a", "push", wrap(first))()
        history.begin("a", "pop")(wrap(popped))
        assert is_linearizable(history) == (popped is first)


@pytest.mark.parametrize("wrap", WRAPPERS)
@pytest.mark.parametrize("create", [Tally, object])
@pytest.mark.parametrize("model", [register, lambda *call: register(*call)])
def test_an_object_in_the_initial_state_keeps_its_identity(wrap: Any, create: Any, model: Any) -> None:
    first, second = create(), create()
    for name, arguments, result, verdict in [
        ("get", [], wrap(first), True),
        ("get", [], wrap(second), False),
        ("cas", [wrap(first), 1], True, True),
        ("cas", [wrap(second), 1], True, False),
    ]:
        history = History(lambda: 0, model, wrap(first))
        history.begin("a", "cas", 0, 1)(False)
        history.check()
        history.begin("a", name, *arguments)(result)
        assert is_linearizable(history) == verdict


def test_a_marker_within_the_initial_state_is_not_copied() -> None:
    empty = object()
    history = History(lambda: 0, lambda cells, _: (cells, cells[0] is empty), [empty])
    history.begin("a", "is_empty")(True)
    history.check()


def tally_register(tally: Any, name: str, *arguments: Any) -> tuple[Any, int | None]:
    """A model whose argument becomes its state. The count is in the tally itself, or in its ``inner`` tally."""
    if name == "put":
        return arguments[0], None
    inner = getattr(tally, "inner", tally)
    inner.count += name == "add"
    return tally, inner.count


@pytest.mark.parametrize("is_nested", [False, True])
@pytest.mark.parametrize("modifier", ["model", "program"])
def test_a_modified_argument_needs_equality(is_nested: bool, modifier: str) -> None:
    def record(tally: Any) -> History:
        if is_nested:
            tally.inner = type(tally)()
        history = History(lambda: 0, tally_register)
        history.begin("a", "put", tally)()
        history.begin("a", "read")(0)
        if modifier == "model":
            history.begin("a", "add")(1)
        else:
            tally_register(tally, "add")
        return history

    record(HashableTally()).check()
    with pytest.raises(ValueError, match="define equality for Tally"):
        record(Tally()).check()


def test_an_argument_that_only_identifies_a_client_can_change(create_network: StartNetwork) -> None:
    node, tally = create_network(nodes=1)["n1"], Tally()
    history = History(lambda: 0, queue, [])
    for client in node, tally:
        history.begin("a", "push", client)()
        tally.count += 1
        history.begin("a", "pop")(client)
    history.check()


def test_completed_counts_the_ended_operations_of_all_keys() -> None:
    history = History(lambda: 0)
    ends = [history.begin("a", "get", key=key) for key in "xyz"]
    assert history.completed == 0
    for end in ends[:2]:
        end()
    assert history.completed == 2


def test_values_are_recorded_as_they_were() -> None:
    history, value = History(lambda: 0), [1]
    history.begin("a", "put", value)()
    value.append(2)
    history.begin("a", "get")(result := [1])
    result.append(3)
    history.check()


def test_unfinished_writes_that_are_never_read_do_not_exhaust_the_search() -> None:
    history = History(lambda: 0)
    for value in range(100):
        history.begin("a", "put", value)
    history.begin("b", "get")("never written")
    assert not is_linearizable(history)


def test_a_hard_key_is_undecided_and_hides_no_violation(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("peerster.history._STEP_LIMITS", (100, 1000))
    history = History(lambda: 0)
    for end in [history.begin("a", "put", value, key="hard") for value in range(20)]:
        end()
    history.begin("a", "get", key="hard")("never written")
    with pytest.raises(UndecidedError, match="undecided whether the operations on the key 'hard'"):
        history.check()
    history.begin("a", "get", key="easy")("never written")
    with pytest.raises(AssertionError, match="on the key 'easy'"):
        history.check()


def test_misuse_is_reported_at_once() -> None:
    history = History(lambda: 0)
    with pytest.raises(ValueError, match=r"no operation put\('x', 1\).*key="):
        history.begin("a", "put", "x", 1)
    (end := history.begin("a", "get"))()
    with pytest.raises(AssertionError, match="returned twice"):
        end()
