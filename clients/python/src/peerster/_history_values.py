"""Copies the values of a history, so that neither the program nor the model can change what has been recorded.

An object whose class does not define equality differs from its copy. If such an object occurs in an argument or a
result, it is therefore a *token*: it is never copied, not even as a part of a state, and a model must not modify it.
"""

from collections import deque
from collections.abc import Callable, Iterable
from copy import deepcopy
from types import FunctionType, ModuleType, NoneType
from typing import Any

type _Parts = dict[int, tuple[object, list[object]]]
"""Objects and their direct parts, by ID. The references keep the IDs from being reused."""

_ATOMS = NoneType, str, bytes, int, float, type, FunctionType, ModuleType


class Values:
    """The initial state and the tokens of one history."""

    def __init__(self, initial: object) -> None:
        self._originals = _map_parts([initial])
        # `deepcopy` replaces an object if its ID is in this memo. A plain object is a marker, such as EMPTY = object().
        self._memo: dict[int, Any] = {key: each for key, (each, _) in self._originals.items() if type(each) is object}
        self._initial_copies = dict(self._memo)
        self._initial = deepcopy(initial, self._initial_copies)
        self._tokens: dict[int, _Parts] = {}  # The contents of each token when it was first recorded.

    def copy_initial(self) -> Any:
        return self.copy(self._initial)

    def record(self, value: object) -> Any:
        """Returns a copy of an argument or a result, and registers its tokens."""
        for key, (each, _) in _map_parts([value], is_leaf=_is_compared_by_identity).items():
            if _is_compared_by_identity(each) and key not in self._tokens:
                self._tokens[key], self._memo[key] = _map_parts([each]), each
                if key in self._initial_copies:  # The initial state was copied before this object became a token.
                    self._memo[id(self._initial_copies[key])] = each
        return self.copy(value)

    def copy(self, value: Any) -> Any:
        if type(value) in (object, str, int):
            return value
        if type(value) is tuple:
            return tuple(map(self.copy, value))
        return deepcopy(value, dict(self._memo))

    def call(self, model: Callable[..., tuple[Any, Any]], *arguments: object) -> tuple[Any, Any]:
        """Calls a model with copies, and checks that it has not modified a token."""
        arguments = self.copy(arguments)
        reached = _map_parts(arguments, is_leaf=lambda each: id(each) in self._tokens) if self._tokens else {}
        tokens = {key: _map_parts([each]) for key, (each, _) in reached.items() if key in self._tokens}
        outcome = model(*arguments)
        _require_unchanged(tokens, "the model has modified {}")
        return outcome

    def require_unchanged_tokens(self) -> None:
        _require_unchanged(self._tokens, "no order explains the operations, but {} has changed since it was recorded")

    def get_contents(self, state: Any) -> Any:
        """Returns a value that is equal for copies of a state, so that the search does not visit them again."""
        if _is_compared_by_identity(state) and type(state) is not object and id(state) not in self._tokens:
            return state.__reduce_ex__(4)
        return state


def _require_unchanged(tokens: dict[int, _Parts], problem: str) -> None:
    for key, contents in tokens.items():
        if any(list(map(id, parts)) != list(map(id, _list_parts(each))) for each, parts in contents.values()):
            token = contents[key][0]
            raise ValueError(
                f"{problem.format(repr(token))}: an argument or a result cannot be copied if it is compared by identity; "
                f"define equality for {type(token).__name__}, for example with @dataclass, or record a name instead"
            )


def _is_compared_by_identity(value: object) -> bool:
    return not isinstance(value, _ATOMS) and type(value).__eq__ is object.__eq__


def _map_parts(roots: Iterable[object], is_leaf: Callable[[object], bool] = lambda _: False) -> _Parts:
    """Returns the roots and all objects within them, except for atoms and the parts of leaves."""
    found: _Parts = {}
    stack = list(roots)
    while stack:
        if not isinstance(value := stack.pop(), _ATOMS) and id(value) not in found:
            found[id(value)] = value, (parts := [] if is_leaf(value) else _list_parts(value))
            stack += parts
    return found


def _list_parts(value: object) -> list[object]:
    """Returns the elements and the attributes of an object."""
    if type(value).__module__.startswith("peerster."):  # A node or an application refers to the whole client.
        return []
    parts = list(value) if isinstance(value, list | tuple | set | frozenset | deque | bytearray) else []
    state = object.__getstate__(value)  # The attributes, or a pair of the attributes and the slots.
    for mapping in value, *(state if isinstance(state, tuple) else [state]):
        if isinstance(mapping, dict):
            parts += [*mapping, *mapping.values()]
    return parts
