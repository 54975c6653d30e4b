"""Access to real time while a test fakes the clock, for example with freezegun or time-machine."""

import inspect
import sys
import time


def monotonic_ns() -> int:
    """Returns the real monotonic clock, in nanoseconds."""
    # A saved reference to time.monotonic_ns would not help, because freezegun replaces references in all modules.
    read_clock = getattr(sys.modules.get("freezegun.api"), "real_monotonic_ns", time.monotonic_ns)
    return read_clock()


def is_wall_clock_faked() -> bool:
    """Returns whether ``time.time`` is faked.

    gRPC computes a deadline from ``time.time`` and compares it with the real clock. Under a fake clock, a call would
    time out at once or never, so the client must enforce the timeout itself.
    """
    # time-machine modifies the built-in function in place. Other tools replace the function.
    time_machine = getattr(sys.modules.get("time_machine"), "escape_hatch", None)
    return not inspect.isbuiltin(time.time) or (time_machine is not None and time_machine.is_travelling())
