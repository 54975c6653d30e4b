"""Finds the references that modules have saved to certain functions, for example with ``from time import time``."""

from collections.abc import Container, Iterator, Mapping
from types import CellType, FunctionType
from typing import Any

Place = tuple[Any, str]
"""An object and the name of one of its attributes."""


def find_references(namespace: Any, module_name: str, ids: Container[int]) -> Iterator[Place]:
    """Yields the places in a module or class that refer to one of the objects with the given IDs.

    The search includes the classes and functions that the module defines. It checks types with ``type``, because
    ``isinstance`` would evaluate lazy proxies.
    """
    for name, value in list(vars(namespace).items()):
        if type(value) in (staticmethod, classmethod):
            value = value.__func__
        if id(value) in ids:
            yield namespace, name
        elif type(value) is FunctionType and value.__module__ == module_name:
            yield from find_function_references(value, ids)
        elif issubclass(type(value), type) and vars(value).get("__module__") == module_name:
            if not isinstance(namespace, type) or value.__qualname__ == f"{namespace.__qualname__}.{name}":
                yield from find_references(value, module_name, ids)


def find_function_references(
    function: FunctionType, ids: Container[int], seen: set[FunctionType] | None = None
) -> Iterator[Place]:
    """Searches the default arguments and the closure.

    A closure contains the ``default_factory`` of a dataclass, or the function that a decorator has wrapped.
    """
    seen = seen or {function}
    if any(id(value) in ids for value in function.__defaults__ or ()):
        yield function, "__defaults__"
    if any(id(value) in ids for value in (function.__kwdefaults__ or {}).values()):
        yield function, "__kwdefaults__"
    for cell in function.__closure__ or ():
        if id(value := read((cell, "cell_contents"))) in ids:
            yield cell, "cell_contents"
        elif type(value) is FunctionType and value not in seen:
            seen.add(value)
            yield from find_function_references(value, ids, seen)


def read(place: Place) -> Any:
    """Returns the value in a place, or None if the place is empty. Ignores inherited attributes."""
    holder, name = place
    if type(holder) not in (CellType, FunctionType):
        attributes: Mapping[str, Any] = vars(holder)
        return attributes.get(name)
    try:
        return getattr(holder, name)
    except ValueError:
        return None
