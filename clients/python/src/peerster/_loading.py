"""Imports an application's modules separately for each instance, so that replicas share no global variables.

The copies keep their ordinary names, because a pickle that one node creates must find its classes on another node.
Invariant: ``sys.modules`` contains the copies of an instance only while the code of that instance runs.
"""

import importlib
import importlib.util
import os
import sys
import threading
from collections.abc import Callable, Mapping, Sequence
from functools import lru_cache
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from pathlib import Path
from types import CodeType, ModuleType
from typing import Any

_SHARED_NAMES = sys.stdlib_module_names | {"__main__", "peerster"}
"""Modules that a file of the application cannot replace, because the client depends on them."""

_lock = threading.RLock()
"""Held while an instance has its modules in ``sys.modules``, which the event loops of all threads share."""


def load_application(source: str | os.PathLike[str], name: str) -> Callable[..., Any]:
    """Returns a factory for ``EventLoop.start`` that imports the application again at each start of each node.

    Applications run in the test's interpreter. If the test imports an application itself, all nodes therefore share its
    global variables and class attributes, which also survive restarts. With this function, each instance has its own
    copy of the module, and of the modules and packages that it imports from the same directory. The standard library,
    other installed packages and files remain shared, so this function is not a sandbox.

    The copies are importable only in the instance's own handlers and timers, excluding the tasks that a handler of
    ``peerster.aio.EventLoop`` creates. If a method uses ``pickle`` or imports a module, call it with ``app.call_later``
    instead of directly from the test. An error during the import fails the start with HANDLER_FAILED.

    Args:
        source: Path of a ``.py`` file, or name of a module. Use a name such as ``"chat.replica"`` for a module with
            relative imports.
        name: Name of the class or function in that module that takes an ``Application``. The factory passes its
            further arguments on.

    Raises:
        FileNotFoundError: The file does not exist.
        ModuleNotFoundError: The module or its top-level package does not exist.
        ValueError: The source is not a Python file, or has a name that cannot be imported, such as ``queue.py``.

    Example:
        counters = loop.start(peerster.load_application("counter.py", "Counter"))
        start_store = peerster.load_application("store.py", "Store")
        stores = loop.start(lambda app: start_store(app, disks[app.name]))
        tasks = loop.start(peerster.asyncio_application(peerster.load_application("bank", "main")))
    """
    module_name, directory = _locate(source)
    package = module_name.partition(".")[0]
    is_installed = directory.name in ("site-packages", "dist-packages")
    directories = dict.fromkeys([package, *([] if is_installed else _list_modules(directory))], str(directory))

    def start(app: Any, /, *arguments: Any, **options: Any) -> Any:
        app._modules.claim(directories)
        try:
            module = importlib.import_module(module_name)
        except SystemExit as error:
            advice = 'move the code that starts the program under if __name__ == "__main__"'
            raise ImportError(f"{module_name} exited while it was being imported: {advice}") from error
        return getattr(module, name)(app, *arguments, **options)

    start.__qualname__ = name  # Names the application in error messages.
    return start


def _locate(source: str | os.PathLike[str]) -> tuple[str, Path]:
    """Returns the name of a module, and the directory that contains the module or its top-level package."""
    if isinstance(source, str) and not source.endswith(".py") and Path(source).name == source:
        package = source.partition(".")[0]
        spec = importlib.util.find_spec(package)
        location = spec and next(iter(spec.submodule_search_locations or ()), spec.origin)
        if not location:
            raise ModuleNotFoundError(f"no module named {package!r}: pass the path of its file instead", name=package)
        module_name, path = source, Path(location)
    else:
        path = Path(source).absolute()
        if path.suffix != ".py":
            raise ValueError(f"invalid source {os.fspath(source)!r}: must be a .py file or the name of a module")
        if not path.is_file():
            raise FileNotFoundError(f"cannot load the application: {path} does not exist")
        module_name = package = path.stem
    if package in _SHARED_NAMES or "." in package:
        raise ValueError(f"cannot import an application as {package!r}, which is reserved or has a dot: rename it")
    return module_name, path.parent


def _list_modules(directory: Path) -> list[str]:
    """Returns the names of the modules and packages that a script in the directory would import from there."""
    names = []
    for path in directory.iterdir():
        if not path.stem.isidentifier() or path.stem in _SHARED_NAMES:
            continue
        if path.suffix == ".py":
            names.append(path.stem)
        elif path.is_dir() and (spec := PathFinder.find_spec(path.stem, [str(directory), *sys.path])):
            # A directory without __init__.py does not hide an installed package with the same name.
            if {Path(each) for each in spec.submodule_search_locations or ()} == {path}:
                names.append(path.stem)
    return names


class _SourceLoader(SourceFileLoader):
    """Ignores ``__pycache__``, which returns old code if a file of the same size replaces another within a second."""

    def get_code(self, fullname: str) -> CodeType:
        return _compile(self.get_data(self.path), self.path)


@lru_cache(maxsize=1024)
def _compile(source: bytes, path: str) -> CodeType:
    return compile(source, path, "exec", dont_inherit=True)


class PrivateModules:
    """The modules of one instance. Inside a ``with`` block, they replace the process's modules with the same names."""

    def __init__(self) -> None:
        self._directories: Mapping[str, str] = {}  # By the name of a top-level module.
        self._inactive: dict[str, ModuleType] = {}  # The process's modules inside a block, otherwise the instance's.
        self._depth = 0

    def __enter__(self) -> None:
        self._depth += 1
        if self._depth == 1 and self._directories:
            self._activate()

    def __exit__(self, *error: object) -> None:
        self._depth -= 1
        if self._depth == 0 and self._directories:
            sys.meta_path.remove(self)
            self._swap()
            _lock.release()

    def claim(self, directories: Mapping[str, str]) -> None:
        """Makes modules private from now on. ``directories`` has the directory of each top-level module."""
        if not self._depth:
            raise RuntimeError("a loaded application must start in a handler: pass it to EventLoop.start")
        if not self._directories:
            self._directories = directories
            self._activate()
        elif directories != self._directories:
            raise ValueError("one instance cannot load applications from two directories: move them into one")

    def loaded(self) -> dict[str, ModuleType]:
        """Returns the entries of ``sys.modules`` that have a private name."""
        found = {name: sys.modules[name] for name in self._directories if name in sys.modules}
        if prefixes := tuple(f"{name}." for name, module in found.items() if hasattr(module, "__path__")):
            found |= {name: module for name, module in sys.modules.copy().items() if name.startswith(prefixes)}
        return found

    def find_spec(self, name: str, path: Sequence[str] | None = None, target: object = None) -> ModuleSpec | None:
        """Implements a finder for ``sys.meta_path``. For a submodule, ``path`` has the directories of its package."""
        directory = self._directories.get(name.partition(".")[0])
        spec = None if directory is None else PathFinder.find_spec(name, [directory] if path is None else path)
        if spec is not None and isinstance(spec.loader, SourceFileLoader):
            spec.loader = _SourceLoader(name, spec.loader.path)
        return spec

    def _activate(self) -> None:
        _lock.acquire()
        self._swap()
        sys.meta_path.insert(0, self)

    def _swap(self) -> None:
        removed = {name: sys.modules.pop(name) for name in self.loaded()}
        sys.modules.update(self._inactive)
        self._inactive = removed
