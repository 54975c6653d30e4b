"""Records the operations of clients, and checks that they are linearizable.

A history is linearizable if each operation can be placed at one instant between its start and its end, so that a
sequential model returns the recorded results. The search for such an order follows Wing and Gong (1993), with the cache
of Lowe (2017).
"""

from collections.abc import Callable, Hashable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import count
from math import inf
from typing import Any

from peerster._history_values import Values

Model = Callable[..., tuple[Any, Any]]
"""A sequential specification. ``model(state, name, *arguments)`` returns the next state and the operation's result.

It must be deterministic. It receives a deep copy of the state, which it may modify. States are compared with ``==``, or by
their attributes if their class does not define equality. The search is much faster if they are hashable.

An object whose class does not define equality is not copied if it occurs in an argument or a result, so that it keeps its
identity. The model must not modify such an object, or read attributes that the program modifies.
"""

_STEP_LIMITS = (50_000, 500_000, 5_000_000)
"""The limits of one key's search in each round. Without rounds, a hard key would hide a violation on another key."""


def register(state: Any, name: str, *arguments: Any) -> tuple[Any, Any]:
    """The default model: ``get()``, ``put(value)``, which returns None, and ``cas(old, new)``, which returns a bool."""
    match name, arguments:
        case "get", ():
            return state, state
        case "put", (value,):
            return value, None
        case "cas", (old, new):
            return (new, True) if state == old else (state, False)
    advice = "use get(), put(value) or cas(old, new), name the key with key=, or pass your own model"
    raise ValueError(f"a register has no operation {_format_call(name, arguments)}: {advice}")


class UndecidedError(Exception):
    """The search has reached its limit, so the history may or may not be linearizable."""


@dataclass(eq=False)
class _Operation:
    client: str
    name: str
    arguments: tuple[Any, ...]
    start: int  # The position among all starts and ends, because many of them share one instant of virtual time.
    start_time: float
    end: float = inf  # An operation without an end can take effect at any time after its start, or never.
    end_time: float = inf
    result: Any = None

    def __str__(self) -> str:
        call = f"{self.client}  {_format_call(self.name, self.arguments)}"
        if self.end == inf:
            return f"{self.start_time:.3f} s, unfinished  {call}"
        return f"{self.start_time:.3f} to {self.end_time:.3f} s  {call} returned {self.result!r}"


class History:
    """The operations that clients have performed on independent keys. ``EventLoop.history`` creates it.

    Attributes:
        completed: The number of operations that have ended, on all keys. A history in which nothing ends is
            linearizable, so a test should also require a minimum.
    """

    def __init__(self, clock: Callable[[], float], model: Model = register, initial: Any = None) -> None:
        if not callable(model):
            raise TypeError(f"invalid model {model!r}: must be a function that returns the next state and the result")
        self.completed = 0
        self._clock, self._model, self._values = clock, model, Values(initial)
        self._positions = count()
        self._operations: dict[Hashable, list[_Operation]] = {}
        self._unchecked_keys: dict[Hashable, None] = {}  # Only the end of an operation can cause a violation.

    def begin(self, client: str, name: str, *arguments: Any, key: Hashable = None) -> Callable[..., None]:
        """Records the start of an operation.

        Args:
            client: Name of the caller in error messages.
            name: Name of the operation in the model.
            *arguments: Arguments of the operation. Violations are easier to find if all written values differ.
            key: The object that the operation uses. Each key has its own state, and is checked separately.

        Returns:
            A function that records the end of the operation, and takes its result (default: None). Do not call it after
            a timeout or a crash. The operation may then take effect at any later time, or never.

        Raises:
            ValueError: The model is a register, and has no such operation.
        """
        if self._model is register:
            register(None, name, *arguments)
        operation = _Operation(client, name, self._values.record(arguments), next(self._positions), self._clock())
        self._operations.setdefault(key, []).append(operation)

        def end(result: Any = None) -> None:
            if operation.end < inf:
                raise AssertionError(f"an operation has returned twice\n{operation}")
            operation.end, operation.end_time = next(self._positions), self._clock()
            operation.result = self._values.record(result)
            self.completed += 1
            self._unchecked_keys[key] = None

        return end

    def check(self) -> None:
        """Checks that the history so far is linearizable.

        A key is searched again only after one of its operations has ended. If the condition of ``run_until`` calls this
        method, the run and its timeline therefore end at the violation, at little cost.

        Raises:
            AssertionError: The history is not linearizable. The message lists the operations that conflict.
            UndecidedError: The search has reached its limit on some key, and has found no violation on another key.
            ValueError: An argument or a result that is compared by identity has changed. See ``Model``.
        """
        __tracebackhide__ = True
        for max_steps in _STEP_LIMITS:
            for key in list(self._unchecked_keys):
                try:
                    culprit = self._find_culprit(self._operations[key], max_steps)
                except UndecidedError:
                    continue
                if culprit:
                    if self._model is not register:  # The model may have read attributes that are too new.
                        self._values.require_unchanged_tokens()
                    lines = map(str, self._explain(self._operations[key], culprit))
                    heading = f"no order explains these operations{_format_key(key)}:"
                    raise AssertionError("\n".join(["not linearizable", heading, *lines]))
                del self._unchecked_keys[key]
        for key in self._unchecked_keys:
            raise UndecidedError(
                f"undecided whether the operations{_format_key(key)} are linearizable: the search has reached its limit "
                f"of {max_steps} steps; use fewer concurrent or unfinished operations per key"
            )

    def _find_culprit(self, operations: Sequence[_Operation], max_steps: int) -> _Operation | None:
        """Returns the first operation whose end no order gets past, or None. The operations are sorted by their start."""
        finished = [each for each in operations if each.end < inf]
        unfinished = [each for each in operations if each.end == inf]
        # Crashes leave many unfinished operations, but a register's unfinished write matters only if it has been read.
        if self._model is register and all(each.name != "cas" for each in operations):
            results = [each.result for each in finished if each.name == "get"]
            unfinished = [each for each in unfinished if each.name == "put" and each.arguments[0] in results]
        model = register if self._model is register else partial(self._values.call, self._model)
        culprit, steps = None, 0
        # An order is stored as bit sets of its finished (`placed`) and unfinished (`used`) operations, and its state.
        stack: list[tuple[int, int, Any]] = [(0, 0, self._values.copy_initial())]
        seen: dict[tuple[int, int | None], list[tuple[int, Any]]] = {}
        while stack:
            placed, used, state = stack.pop()
            first = (~placed & (placed + 1)).bit_length() - 1
            if first == len(finished):
                return None
            # The next operation must start before the earliest end among the remaining operations, that of `due`.
            due, candidates = finished[first], []
            for index in range(first, len(finished)):
                if finished[index].start > due.end:
                    break
                if not placed >> index & 1:
                    due = finished[index] if finished[index].end < due.end else due
                    candidates.append((finished[index], placed | 1 << index, used))
            culprit = due if culprit is None or due.end > culprit.end else culprit
            candidates += [(each, placed, used | 1 << i) for i, each in enumerate(unfinished) if not used >> i & 1]
            if (steps := steps + len(candidates)) > max_steps:
                raise UndecidedError
            for operation, next_placed, next_used in reversed(candidates):
                if operation.start > due.end:
                    continue
                next_state, result = model(state, operation.name, *operation.arguments)
                if operation.end < inf and result != operation.result:
                    continue
                contents = self._values.get_contents(next_state)
                if operation.end == inf and contents == self._values.get_contents(state):
                    continue
                # An order that reaches the same state with fewer unfinished operations can do all that this order can.
                rivals = seen.setdefault((next_placed, _try_hash(contents)), [])
                steps += len(rivals) // 8  # A comparison costs a fraction of a step.
                if all(rival & ~next_used or other != contents for rival, other in rivals):
                    rivals.append((next_used, contents))
                    stack.append((next_placed, next_used, next_state))
        return culprit

    def _explain(self, operations: Sequence[_Operation], culprit: _Operation) -> list[_Operation]:
        """Returns a few operations that conflict even if the outcomes of all the others were unknown.

        Deleting the other operations would be unsound: without its write, any read is a violation.
        """
        earlier = [each for each in operations if each.start < culprit.end]

        def is_conflict(kept: list[_Operation]) -> bool:
            weakened = [each if each in kept else replace(each, end=inf) for each in operations]
            try:
                return self._find_culprit(weakened, _STEP_LIMITS[0]) is not None
            except UndecidedError:
                return False

        finished = sorted((each for each in earlier if each.end <= culprit.end), key=lambda each: each.end)
        suffixes = (finished[-(4 << power) :] for power in range(len(finished).bit_length()))
        if (core := next(filter(is_conflict, suffixes), None)) is None:
            return earlier
        for operation in list(core):
            if is_conflict(smaller := [each for each in core if each is not operation]):
                core = smaller
        # The reader also needs the writes of the values that these operations have returned.
        results = [each.result for each in core if each.result is not None and not isinstance(each.result, bool)]
        sources = [next((each for each in reversed(earlier) if value in each.arguments), None) for value in results]
        return [each for each in operations if each in core or each in sources]


def _try_hash(value: Any) -> int | None:
    try:
        return hash(value)
    except TypeError:
        return None


def _format_call(name: str, arguments: Sequence[Any]) -> str:
    return f"{name}({', '.join(map(repr, arguments))})"


def _format_key(key: Hashable) -> str:
    return "" if key is None else f" on the key {key!r}"
