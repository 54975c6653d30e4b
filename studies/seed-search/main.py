"""Implements `make figures FIGURE=seed-search`: replaces the tables in docs/studies/seed-search.md. Requires Linux.

The rest of that page is written by hand, so check its conclusions afterward.
"""

import ctypes
import os
import re
import resource
import subprocess
import sys
import tempfile
from contextlib import suppress
from multiprocessing import Pool
from pathlib import Path
from typing import NamedTuple

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
PAGE = ROOT / "docs/studies/seed-search.md"
RAFT_PROGRAM = ROOT / ".cache/raftkv.test"
FIRST_SEEDS = [1, 1001, 2001]
PR_SET_CHILD_SUBREAPER = 36


class Search(NamedTuple):
    """One row of a table. `test` is TestKV, TestQueue or paxos."""

    test: str
    bug: str
    flag: str = ""
    max_seeds: int = 300
    first_seeds: list[int] = FIRST_SEEDS


RAFT_BUGS = ["no-dedup", "early-reply", "hardstate", "stale-read", "vote"]
PAXOS_BUGS = ["volatile-accepted", "stale-reply", "first-accepted", "volatile-promise"]
TABLES = [
    [
        Search("TestKV", "none", first_seeds=[1]),
        Search("TestKV", "none", "-one-down", max_seeds=10, first_seeds=[1]),
        *(Search("TestKV", bug) for bug in RAFT_BUGS[:3]),
        Search("TestKV", "stale-read", "-only-partitions"),
        Search("TestKV", "vote", first_seeds=[1]),
    ],
    [Search("paxos", bug, first_seeds=[1]) for bug in ["none", *PAXOS_BUGS]],
    [Search("TestQueue", bug, max_seeds=5000, first_seeds=[1]) for bug in RAFT_BUGS],
]


def run(search: Search, first_seed: int) -> str:
    """Searches until a seed fails, and describes the result. The CPU time includes the server and all startup."""
    # Adopt the server when the test exits, so that its CPU time is counted.
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1)
    if search.test == "paxos":
        command = [sys.executable, "-m", "pytest", "-vx", "-pno:cacheprovider", f"--peerster-runs={search.max_seeds}"]
    else:
        command = [str(RAFT_PROGRAM), "-test.v", "-test.failfast", f"-test.run={search.test}", f"-bug={search.bug}"]
        command += [f"-test.count={search.max_seeds}", *search.flag.split()]
    variables = {"BUG": search.bug, "PEERSTER_DEFAULT_SEED": str(first_seed)}
    variables["PEERSTER_PROGRAM"] = str(ROOT / "dist/peerster.cjs")
    with tempfile.TemporaryFile("w+") as log:
        subprocess.run(command, cwd=HERE / "paxos", env=os.environ | variables, stdout=log, stderr=log)
        log.seek(0)
        output = log.read()
    with suppress(ChildProcessError):
        while True:
            os.wait()
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    verdicts = ["".join(each) for each in re.findall(r"^--- (PASS|FAIL)|\] (PASS|FAIL)ED ", output, re.M)]
    if not verdicts or verdicts[-1] == "PASS" and len(verdicts) < search.max_seeds:
        raise RuntimeError(f"{search} did not run:\n{output}")
    (ROOT / f".cache/seed-search-{search.test}-{search.bug}{search.flag}-{first_seed}.log").write_text(output)
    seeds = f"{len(verdicts):,}" if verdicts[-1] == "FAIL" else f"none in {len(verdicts):,}"
    result = f"{seeds} ({usage.ru_utime + usage.ru_stime:.1f} s)"
    print(f"{search.test} {search.bug} {search.flag} from seed {first_seed}: {result}", flush=True)
    return result


def format_table(searches: list[Search], results: dict) -> str:
    first_seeds = max((search.first_seeds for search in searches), key=len)
    rows = [["Bug", *(f"From seed {seed:,}" for seed in first_seeds)], ["---"] + ["--:"] * len(first_seeds)]
    for search in searches:
        label = f"`{search.bug}`" + (f", with `{search.flag}`" if search.flag else "")
        rows.append([label, *(results.get((search[:3], seed), "") for seed in first_seeds)])
    return "".join(f"| {' | '.join(row)} |\n" for row in rows)


def main() -> None:
    subprocess.run(["go", "test", "-c", "-o", RAFT_PROGRAM], cwd=HERE / "raftkv", check=True)
    jobs = [(search, seed) for table in TABLES for search in table for seed in search.first_seeds]
    # Each search has its own process, because the kernel sums up the CPU time of a process's children.
    with Pool(maxtasksperchild=1) as pool:
        outcomes = pool.starmap(run, jobs, chunksize=1)
    results = {(search[:3], seed): outcome for (search, seed), outcome in zip(jobs, outcomes, strict=True)}
    tables = iter(format_table(table, results) for table in TABLES)
    markers = r"(<!-- Results generated [^\n]* -->\n).*?(<!-- End of results\. -->)"
    PAGE.write_text(
        re.sub(markers, lambda match: f"{match[1]}\n{next(tables)}\n{match[2]}", PAGE.read_text(), flags=re.S)
    )
    print(f"Wrote {PAGE.relative_to(ROOT)}.")


if __name__ == "__main__":
    main()
