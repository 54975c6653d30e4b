"""The clocks, the randomness and the network that the standard library shows to an asyncio application.

Invariant: the standard library's functions are replaced only while a handler of such an application runs. The test's
own code therefore always finds the originals, and can start and stop freezegun or time-machine in any order.

Each replacement is a ``_Redirect``, which chooses on every call between the original and the environment of the calling
thread. Other threads are therefore unaffected, and a ``_Redirect`` that the program has saved remains correct.
"""

import os
import random
import sys
import threading
import time
import uuid
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from types import BuiltinFunctionType, FunctionType, MethodType, ModuleType
from typing import Any

from peerster import _network_functions
from peerster._references import Place, find_function_references, find_references, read
from peerster._udp import Host

_REAL_PACKAGES = frozenset(
    "peerster pytest_peerster grpc logging threading concurrent multiprocessing subprocess tempfile "
    "_pytest pytest_timeout freezegun time_machine".split()
)
"""Packages that deal with the real world even if an application calls them."""
_FORWARDING_MODULES = frozenset({__name__, "random", "secrets", "uuid"})
"""Modules that act on behalf of their caller."""
_WRAPPED_MODULES = frozenset({"freezegun.api", "ifaddr._posix", "ifaddr._win32"})
"""Modules whose Python functions get a redirect. Any other Python function in a replaced place is a test's mock."""
_MAX_CLOCK_READS = 1_000_000
"""Number of clock reads in one handler that indicates a busy wait."""
_UUID_STATE = "_last_timestamp _last_timestamp_v6 _last_timestamp_v7 _last_counter_v7 _generate_time_safe".split()
"""The variables through which one time-based UUID affects the next, and the system's generator, which has real time."""


class Environment:
    """The state of one instance of an application.

    Args:
        main: The application's function, whose closure may refer to the standard library's functions.
        modules: The instance's private modules, which are not in ``sys.modules`` between its handlers.
        seed: The seed of the instance.
        clock: Returns the network time in nanoseconds.
        epoch: The node's Unix time at network time 0, in nanoseconds. None in real time, where the clocks and the
            randomness stay real.
        sleep: Blocks the caller for a number of seconds of network time.
        host: The instance's sockets and resolver.
    """

    def __init__(
        self,
        main: object,
        modules: Mapping[str, ModuleType],
        seed: str,
        clock: Callable[[], int],
        epoch: int | None,
        sleep: Callable[[float], object],
        host: Host,
    ) -> None:
        self._clock, self._epoch, self.sleep, self.host = clock, epoch or 0, sleep, host
        self.is_virtual = epoch is not None
        # The generators are separate, so that a program that calls random.seed(0) still gets unique IDs.
        self.random, self.entropy = random.Random(f"{seed}/random"), random.Random(f"{seed}/entropy")
        host_id = random.Random(f"{seed}/host").getrandbits(48) | 1 << 40  # See RFC 9562, section 6.10.
        self.uuid_state: dict[str, object] = dict.fromkeys(_UUID_STATE) | {"_node": host_id}
        self.read_count = 0
        with _lock:
            _patches.scan_modules()
            self.places = [*find_function_references(main, _patches.known)] if type(main) is FunctionType else []
            for name, module in modules.items():
                self.places += find_references(module, name, _patches.known)

    def monotonic_ns(self) -> int:
        self.read_count += 1
        if self.read_count > _MAX_CLOCK_READS:
            raise RuntimeError("virtual time does not advance while the program polls the clock: use asyncio.sleep")
        return self._clock()

    def time_ns(self) -> int:
        return self._epoch + self.monotonic_ns()

    def time(self) -> float:
        return self.time_ns() / 1e9


Replacement = Callable[..., Any]
"""Takes the environment, the original function and the arguments of the call."""


def _clock_gettime(*, is_ns: bool) -> Replacement:
    def get(environment: Environment, original: Any, clock: int) -> Any:
        if clock in (time.CLOCK_PROCESS_CPUTIME_ID, time.CLOCK_THREAD_CPUTIME_ID):
            return original(clock)
        now = environment.time_ns() if clock == time.CLOCK_REALTIME else environment.monotonic_ns()
        return now if is_ns else now / 1e9

    return get


def _convert_time(environment: Environment, original: Any, seconds: float | None = None) -> Any:
    return original(environment.time() if seconds is None else seconds)


def _seed(environment: Environment, original: Any, generator: random.Random, a: Any = None, version: int = 2) -> Any:
    return original(generator, environment.entropy.getrandbits(256) if a is None else a, version)


def _random_function(name: str) -> Replacement:
    return lambda environment, _, /, *args, **options: getattr(environment.random, name)(*args, **options)


_FUNCTIONS: dict[Place, Replacement] = {
    (time, "time"): lambda environment, _: environment.time(),
    (time, "time_ns"): lambda environment, _: environment.time_ns(),
    (time, "monotonic"): lambda environment, _: environment.monotonic_ns() / 1e9,
    (time, "monotonic_ns"): lambda environment, _: environment.monotonic_ns(),
    (time, "perf_counter"): lambda environment, _: environment.monotonic_ns() / 1e9,
    (time, "perf_counter_ns"): lambda environment, _: environment.monotonic_ns(),
    (time, "clock_gettime"): _clock_gettime(is_ns=False),
    (time, "clock_gettime_ns"): _clock_gettime(is_ns=True),
    (time, "gmtime"): _convert_time,
    (time, "localtime"): _convert_time,
    (time, "ctime"): _convert_time,
    (time, "asctime"): lambda _, original, moment=None: original(moment or time.localtime()),
    (time, "strftime"): lambda _, original, format, moment=None: original(format, moment or time.localtime()),
    (time, "sleep"): lambda environment, _, seconds: environment.sleep(seconds),
    (os, "urandom"): lambda environment, _, size: environment.entropy.randbytes(size),
    (random, "_urandom"): lambda environment, _, size: environment.entropy.randbytes(size),  # For SystemRandom.
    **{(random, name): _random_function(name) for name in random.__all__ if hasattr(random.Random, name)},
}
_FUNCTIONS = {place: replacement for place, replacement in _FUNCTIONS.items() if hasattr(*place)}
_FUNCTIONS |= _network_functions.FUNCTIONS
_METHODS: dict[Place, Replacement] = {(random.Random, "seed"): _seed, **_network_functions.METHODS}
_NETWORK_REPLACEMENTS = {*_network_functions.FUNCTIONS.values(), *_network_functions.METHODS.values()}
"""The replacements that apply on every engine and to every caller. They take the host instead of the environment."""


@dataclass(eq=False)
class _Redirect:
    """Replaces a function. Like a built-in function, it does not become a method when it is stored in a class."""

    original: Any
    replacement: Replacement

    def __call__(self, /, *args: Any, **options: Any) -> Any:
        if (environment := _thread.environment) is not None and self.replacement in _NETWORK_REPLACEMENTS:
            return self.replacement(environment.host, self.original, *args, **options)
        if environment is not None and environment.is_virtual:
            frame = sys._getframe().f_back
            while frame and frame.f_globals.get("__name__") in _FORWARDING_MODULES:
                frame = frame.f_back
            if not frame or str(frame.f_globals.get("__name__")).partition(".")[0] not in _REAL_PACKAGES:
                return self.replacement(environment, self.original, *args, **options)
        return self.original(*args, **options)

    def __getattr__(self, name: str) -> Any:
        return getattr(object.__getattribute__(self, "original"), name)


class _MethodRedirect(_Redirect):
    def __get__(self, instance: object, owner: object = None) -> Any:
        return self if instance is None else MethodType(self, instance)


class _Patches:
    """The replacements in the whole process. All methods require ``_lock``."""

    def __init__(self) -> None:
        self.thread_count = 0
        """Number of threads that have an environment."""
        self.known: dict[int, _Redirect] = {}
        """The redirects, by their own ID and by the ID of their original."""
        self._modules: dict[str, tuple[ModuleType, int, list[Place]]] = {}
        """The scanned modules, with their size and their references."""
        self._module_count = 0
        self._places: list[Place] = []
        self._changes: list[tuple[Place, Any, Any]] = []
        self._real_uuid_state: dict[str, object] = dict.fromkeys([*_UUID_STATE, "_node"])
        self._uuid_state = self._real_uuid_state
        """The owner of the values that the module ``uuid`` has now."""
        self._learn_functions()

    def _learn_functions(self) -> None:
        """Creates redirects for the originals and for freezegun's fakes. A test's own mocks stay in effect."""
        for place, replacement in _FUNCTIONS.items():
            if id(function := read(place)) in self.known:
                continue
            is_original = type(function) is BuiltinFunctionType or isinstance(
                getattr(function, "__self__", None), random.Random
            )
            if is_original or getattr(function, "__module__", None) in _WRAPPED_MODULES:
                redirect = _Redirect(function, replacement)
                self.known[id(function)] = self.known[id(redirect)] = redirect

    def scan_modules(self) -> None:
        """Finds the references in new and changed modules. The standard library keeps those that time its locks."""
        self._learn_functions()
        previous, self._modules, self._module_count = self._modules, {}, len(sys.modules)
        for name, module in sys.modules.copy().items():
            package = name.partition(".")[0]
            # vars would load a lazy module, whose type is a subclass.
            if type(module) is ModuleType and package not in sys.stdlib_module_names and package not in _REAL_PACKAGES:
                entry = previous.get(name)
                if not entry or entry[:2] != (module, len(vars(module))):
                    entry = module, len(vars(module)), [*find_references(module, name, self.known)]
                self._modules[name] = entry
        self._places = [place for _, _, places in self._modules.values() for place in places]

    def install(self, places: list[Place]) -> None:
        if not self._changes:
            self._learn_functions()
            if len(sys.modules) != self._module_count:
                self.scan_modules()
            for place, replacement in _METHODS.items():
                self._change(place, _MethodRedirect(getattr(*place), replacement))
            places = [*_FUNCTIONS, *self._places, *places]
        for place in places:
            if (value := read(place)) is not None:
                self._change(place, _convert(place, value, lambda each: self.known.get(id(each), each)))

    def select_uuid_state(self, environment: Environment | None) -> None:
        """Gives each instance of an application the state of ``uuid`` that a process of its own would have."""
        self._uuid_state.update({name: getattr(uuid, name, None) for name in self._uuid_state})
        self._uuid_state = environment.uuid_state if environment else self._real_uuid_state
        vars(uuid).update(self._uuid_state)

    def _change(self, place: Place, value: Any) -> None:
        self._changes.append((place, read(place), value))
        setattr(*place, value)

    def restore(self) -> None:
        while self._changes:
            place, original, value = self._changes.pop()
            if read(place) is value:  # Otherwise, the program has assigned another value.
                delattr(*place) if original is None else setattr(*place, original)
        if len(sys.modules) != self._module_count:  # The modules that the program has imported have saved redirects.
            self.scan_modules()
            for place in self._places:
                if (value := read(place)) is not None:
                    setattr(*place, _convert(place, value, _unwrap))


def _unwrap(function: Any) -> Any:
    return function.original if type(function) is _Redirect else function


def _convert(place: Place, value: Any, convert: Callable[[Any], Any]) -> Any:
    """Converts the function in a place, or each of the default arguments in it."""
    if place[1] == "__defaults__":
        return tuple(map(convert, value))
    if place[1] == "__kwdefaults__":
        return {name: convert(each) for name, each in value.items()}
    return type(value)(convert(value.__func__)) if type(value) in (staticmethod, classmethod) else convert(value)


class _Thread(threading.local):
    environment: Environment | None = None


_thread, _lock, _patches = _Thread(), threading.RLock(), _Patches()


def switch_environment(environment: Environment | None) -> None:
    """Sets the environment of the current thread. None selects the real world."""
    if environment is not _thread.environment:
        with _lock:
            _patches.thread_count += (environment is not None) - (_thread.environment is not None)
            _thread.environment = environment
            _patches.select_uuid_state(environment if environment and environment.is_virtual else None)
            if environment is not None:
                environment.read_count = 0
                _patches.install(environment.places)
            elif not _patches.thread_count:
                _patches.restore()


@contextmanager
def use_environment(environment: Environment | None) -> Iterator[None]:
    """Sets the environment of the current thread for a block. The block may switch to another environment."""
    previous = _thread.environment
    try:
        switch_environment(environment)
        yield
    finally:
        switch_environment(previous)
