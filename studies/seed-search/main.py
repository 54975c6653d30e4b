"""Implements `make figures FIGURE=seed-search`: replaces the tables in docs/studies/seed-search.md. Requires Linux.

The rest of that page is written by hand, so check its conclusions afterward.
"""

import ctypes
import os
import re
import resource
import subprocess
import sys
from contextlib import suppress
from multiprocessing import Pool
from pathlib import Path
from typing import NamedTuple

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
PAGE = ROOT / "docs/studies/seed-search.md"
RAFT_PROGRAM = ROOT / ".cache/raftkv.test"
PROGRAM = ROOT / "dist/peerster.cjs"
MAX_SHRINK_RUNS = 60
FIRST_SEEDS = (1, 1001, 2001)
PR_SET_CHILD_SUBREAPER = 36


class Search(NamedTuple):
    """One row of a table. `test` is TestKV, TestQueue or paxos."""

    test: str
    bug: str
    flag: str = ""
    max_seeds: int = 300
    first_seeds: tuple[int, ...] = FIRST_SEEDS


class Outcome(NamedTuple):
    """The result of a search: its table cell, and the seed that has failed, if any."""

    text: str
    failed_seed: int | None


RAFT_BUGS = ["no-dedup", "early-reply", "hardstate", "stale-read", "vote"]
PAXOS_BUGS = ["volatile-accepted", "stale-reply", "first-accepted"]
TABLES = [
    [
        Search("TestKV", "none", first_seeds=(1,)),
        Search("TestKV", "none", "-one-down", max_seeds=10, first_seeds=(1,)),
        *(Search("TestKV", bug) for bug in RAFT_BUGS[:3]),
        Search("TestKV", "stale-read", "-only-partitions"),
        Search("TestKV", "vote", first_seeds=(1,)),
    ],
    [
        *(Search("paxos", bug, first_seeds=(1,)) for bug in ["none", *PAXOS_BUGS]),
        Search("paxos", "volatile-promise", max_seeds=600, first_seeds=(1,)),
    ],
    [Search("TestQueue", bug, max_seeds=5000, first_seeds=(1,)) for bug in RAFT_BUGS],
]


def build_command(search: Search, runs: int) -> list[str]:
    """Returns the command that runs consecutive seeds from PEERSTER_DEFAULT_SEED on, and stops at a failure."""
    if search.test == "paxos":
        return [sys.executable, "-m", "pytest", "-vx", "-pno:cacheprovider", f"--peerster-runs={runs}"]
    command = [str(RAFT_PROGRAM), "-test.v", "-test.failfast", f"-test.run={search.test}", f"-bug={search.bug}"]
    return [*command, f"-test.count={runs}", *search.flag.split()]


def execute(command: list[str], search: Search, seed: int, log_name: str) -> str:
    """Runs a command in the test's directory, saves its output in .cache, and returns the output."""
    variables = {"BUG": search.bug, "PEERSTER_DEFAULT_SEED": str(seed), "PEERSTER_PROGRAM": str(PROGRAM)}
    directory = HERE / ("paxos" if search.test == "paxos" else "raftkv")
    path = ROOT / f".cache/seed-search-{search.test}-{search.bug}{search.flag}-{log_name}.log"
    with path.open("w") as log:
        subprocess.run(command, cwd=directory, env=os.environ | variables, stdout=log, stderr=log)
    return path.read_text()


def run(search: Search, first_seed: int) -> Outcome:
    """Searches until a seed fails. The CPU time includes the server and all startup."""
    # Adopt the server when the test exits, so that its CPU time is counted.
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1)
    output = execute(build_command(search, search.max_seeds), search, first_seed, str(first_seed))
    with suppress(ChildProcessError):
        while True:
            os.wait()
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    verdicts = ["".join(each) for each in re.findall(r"^--- (PASS|FAIL)|\] (PASS|FAIL)ED ", output, re.M)]
    if not verdicts or verdicts[-1] == "PASS" and len(verdicts) < search.max_seeds:
        raise RuntimeError(f"{search} did not run:\n{output}")
    has_failed = verdicts[-1] == "FAIL"
    seconds = float(f"{usage.ru_utime + usage.ru_stime:.2g}")
    text = f"{'' if has_failed else 'none in '}{len(verdicts):,} ({seconds:,g} s)"
    print(f"{search.test} {search.bug} {search.flag} from seed {first_seed}: {text}", flush=True)
    return Outcome(text, first_seed + len(verdicts) - 1 if has_failed else None)


def shrink(search: Search, seed: int) -> str:
    """Shrinks the random faults of a failing seed, and describes the result."""
    command = ["node", str(PROGRAM), "network", "shrink", f"--max-runs={MAX_SHRINK_RUNS}", "--"]
    output = execute([*command, *build_command(search, 1)], search, seed, "shrink")
    counts = re.search(r"^before +(\d+) faults?\nafter +(\d+) faults? \(found in (\d+) runs\)", output, re.M)
    if counts is None:
        raise RuntimeError(f"cannot shrink seed {seed} of {search}:\n{output}")
    text = f"{counts[1]} → {counts[2]} ({counts[3]} runs)"
    print(f"{search.test} {search.bug} {search.flag} with seed {seed}: {text}", flush=True)
    return text


def format_table(searches: list[Search], outcomes: dict, shrunk: dict) -> str:
    first_seeds = max((search.first_seeds for search in searches), key=len)
    is_shrunk = any(search in shrunk for search in searches)
    header = ["Bug", *(f"From seed {seed:,}" for seed in first_seeds)] + ["Shrinking"] * is_shrunk
    rows = [header, ["---"] + ["--:"] * (len(header) - 1)]
    for search in searches:
        label = f"`{search.bug}`" + (f", with `{search.flag}`" if search.flag else "")
        cells = [outcomes[search, seed].text if seed in search.first_seeds else "" for seed in first_seeds]
        rows.append([label, *cells] + [shrunk.get(search, "")] * is_shrunk)
    return "".join(f"| {' | '.join(row)} |\n" for row in rows)


def main() -> None:
    subprocess.run(["go", "test", "-c", "-o", RAFT_PROGRAM], cwd=HERE / "raftkv", check=True)
    jobs = [(search, seed) for table in TABLES for search in table for seed in search.first_seeds]
    # Each search has its own process, because the kernel sums up the CPU time of a process's children.
    with Pool(maxtasksperchild=1) as pool:
        outcomes = dict(zip(jobs, pool.starmap(run, jobs, chunksize=1), strict=True))
        failures = {
            search: outcome.failed_seed
            for (search, first_seed), outcome in outcomes.items()
            if first_seed == FIRST_SEEDS[0] and outcome.failed_seed is not None and search.test != "TestQueue"
        }
        shrunk = dict(zip(failures, pool.starmap(shrink, failures.items(), chunksize=1), strict=True))
    write_page(outcomes, shrunk)


def write_page(outcomes: dict, shrunk: dict) -> None:
    tables = iter(format_table(table, outcomes, shrunk) for table in TABLES)
    markers = r"(<!-- Results generated [^\n]* -->\n).*?(<!-- End of results\. -->)"
    PAGE.write_text(
        re.sub(markers, lambda match: f"{match[1]}\n{next(tables)}\n{match[2]}", PAGE.read_text(), flags=re.S)
    )
    print(f"Wrote {PAGE.relative_to(ROOT)}.")


if __name__ == "__main__":
    main()
