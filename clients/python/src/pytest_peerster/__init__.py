"""pytest plugin that provides Peerster nodes and networks as fixtures (docs/guides/test-suites.md).

The fixtures are session-scoped factories, so tests and fixtures of every scope can use them. A node or network stops
together with the test, fixture or Hypothesis example that started it. A test fails if one of its nodes exits
unexpectedly or violates the protocol. The report of a failed test includes a timeline
of each network with the paths of its trace and diagram, the recent output of each standalone node, and a command that
reproduces the run. If the test has injected random faults, another command shrinks them. Hypothesis replays and
shrinks its own examples, so its tests get neither command.

To repeat a failure of Hypothesis on another machine, copy its arguments into ``@example``. A node that exits fails the
test even if Hypothesis discards the example. On a standalone node, a SIGKILL from another process in the last instant
before ``kill`` or ``restart`` can go unnoticed.

A replay command keeps the project's own options, so put any other option that a test needs in ``addopts``, and remove
an option that only another directory's ``conftest.py`` defines. After ``uv run --with``, put that prefix in front of
the command and remove the directories from the programs' names. A fixed seed overrides the seed that ``--lf`` has
stored. ``--junit-xml`` includes the timeline and the command, and the trace files are below ``--basetemp``.

The trace has the records that a handler logs on the loop's thread, whatever the logger's filters. On a standalone node,
the records go to the ordinary log. Handlers run in greenlets, so set ``concurrency = thread,greenlet`` in the ``[run]``
section of ``.coveragerc``, or coverage.py misses the lines after a call that waits.

``--peerster-runs`` sets up a shared fixture again with each seed, but pytest-repeat's ``--count`` does not. If a module
fixture returns a function that starts a network lazily, that network ends with the first test that calls it.
"""

pytest_plugins = ["pytest_peerster._plugin"]
