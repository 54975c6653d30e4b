"""Implements `make verify CHECK=libraries`: tests real UDP libraries, and updates docs/studies/libraries.md.

The libraries are installed into their own environment, and run in a network namespace that has only loopback. The check
fails if a library passes no seed, or if a seed fails in a way that EXPLAINED does not list. The causes on the page are
written by hand, so read the library's source before you list a new failure.
"""

import argparse
import ctypes
import json
import os
import re
import resource
import subprocess
import sys
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
PAGE = ROOT / "docs/studies/libraries.md"
CACHE = ROOT / ".cache/libraries"
PROGRAM = ROOT / "dist/peerster.cjs"
VERSIONS = dict(line.split("==") for line in (HERE / "requirements.txt").read_text().split())
MAX_SHRINK_RUNS = 30
REPLAYED_SEEDS = 3
PR_SET_CHILD_SUBREAPER = 36
EXPLAINED = {
    "kademlia": {"max() iterable argument is empty": "Crash in `set`", "read an old value": "Stale read"},
    "swim-protocol": {"AssertionError: in ack_gossip": "Crash after a restart"},
}
"""For each library, a part of the message of each known failure, and the failure's name on the page."""


class Run(NamedTuple):
    seed: int
    digest: str
    failure: str


def install() -> None:
    uv = str(Path(sys.executable).with_name("uv"))
    subprocess.run([uv, "venv", "--quiet", "--allow-existing", "--python", sys.executable, CACHE], check=True)
    packages = ["--editable", str(ROOT / "clients/python"), "pytest", "--requirements", str(HERE / "requirements.txt")]
    subprocess.run([uv, "pip", "install", "--quiet", "--compile-bytecode", "--python", CACHE, *packages], check=True)


def execute(library: str, prefix: list[str], options: list[str], **variables: str) -> str:
    """Runs a library's test without access to the machine's network, and returns the output."""
    isolate = ["unshare", "--map-root-user", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "-"]
    test = [str(CACHE / "bin/pytest"), "-q", "-pno:cacheprovider", f"test_{library.replace('-', '_')}.py", *options]
    environment = os.environ | {"PEERSTER_PROGRAM": str(PROGRAM), "PYTHONHASHSEED": "0"} | variables
    with (path := CACHE / f"{library}.log").open("w") as log:
        subprocess.run([*isolate, *prefix, *test], cwd=HERE, env=environment, stdout=log, stderr=log)
    with suppress(ChildProcessError):  # Waits for the test's server, so that its CPU time is counted.
        while True:
            os.wait()
    return path.read_text()


def search(library: str, first_seed: int, count: int) -> list[Run]:
    (path := CACHE / "results.jsonl").write_text("")
    output = execute(
        library, [], [f"--peerster-runs={count}"], PEERSTER_DEFAULT_SEED=str(first_seed), STUDY_RESULTS=str(path)
    )
    runs = [Run(**json.loads(line)) for line in path.read_text().splitlines()]
    if len(runs) < count:
        sys.exit(f"{output}\nthe test of {library} did not run")
    return runs


def shrink(library: str, seed: int) -> str:
    """Returns the faults that a failing seed needs, as a table cell."""
    command = ["node", str(PROGRAM), "network", "shrink", f"--max-runs={MAX_SHRINK_RUNS}", "--"]
    output = execute(library, command, [f"--peerster-seed={seed}"])
    if (before := re.search(r"^before +(\d+) fault", output, re.M)) is None:
        sys.exit(f"{output}\ncannot shrink seed {seed} of {library}")
    faults = re.findall(r"^fault +(.*)", output, re.M)
    return f"Seed {seed}, {len(faults)} of {before[1]}: {'; '.join(faults)}"


def measure_cpu() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def study(library: str, seed_count: int) -> tuple[list[str], list[str]]:
    """Returns the library's rows in the table of results and in the table of failures."""
    start = measure_cpu()
    runs = search(library, 1, seed_count)
    seconds = (measure_cpu() - start) / seed_count
    failures: dict[str, list[int]] = {}
    for run in runs:
        if run.failure:
            names = [name for text, name in EXPLAINED.get(library, {}).items() if text in run.failure]
            if not names:
                sys.exit(f"seed {run.seed} of {library} fails with an unexplained error: {run.failure}")
            failures.setdefault(names[0], []).append(run.seed)
    if all(run.failure for run in runs):
        sys.exit(f"{library} passes no seed")
    expected = runs[-REPLAYED_SEEDS:]
    replays = "Yes" if search(library, expected[0].seed, len(expected)) == expected else "No"
    failed_count = sum(map(len, failures.values()))
    result = f"| {library} | {VERSIONS[library]} | Yes | {replays} | {seconds:.1f} s | {failed_count} of {seed_count} |"
    rows = [f"| {library} | {name} | {len(seeds)} | {shrink(library, seeds[0])} |" for name, seeds in failures.items()]
    print(result, *rows, sep="\n", flush=True)
    return [result], rows


def update_page(library: str, tables: tuple[list[str], list[str]]) -> None:
    """Replaces the rows of one library in both tables."""
    remaining = iter(tables)

    def replace(table: re.Match[str]) -> str:
        rows = [row for row in table[2].splitlines() if not row.startswith(f"| {library} |")] + next(remaining)
        return table[1] + "".join(f"{row}\n" for row in sorted(rows))

    PAGE.write_text(re.sub(r"(Do not edit\. -->\n\n\|.*\n\|.*\n)((?:\|.*\n)*)", replace, PAGE.read_text()))


def main() -> None:
    parser = argparse.ArgumentParser(prog="make verify CHECK=libraries")
    parser.add_argument("--seeds", type=int, default=20)
    parser.add_argument("libraries", nargs="*", choices=list(VERSIONS))
    arguments = parser.parse_args()
    if arguments.seeds < 1:
        parser.error(f"invalid --seeds value {arguments.seeds}: must be at least 1")
    install()
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1)
    for library in arguments.libraries or VERSIONS:
        update_page(library, study(library, arguments.seeds))


if __name__ == "__main__":
    main()
