"""Grades each directory, archive or Python file in SUBMISSIONS on all cores, and writes RESULTS/grades.csv."""

import argparse
import csv
import json
import os
import shutil
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

parser = argparse.ArgumentParser(description=__doc__)
for argument in "handout", "submissions", "results":
    parser.add_argument(argument, metavar=argument.upper(), type=Path)
options = parser.parse_args()
for directory in options.handout, options.submissions:
    if not directory.is_dir():
        parser.error(f"{directory} is not a directory")
starters = {each.name for each in options.handout.glob("*.py") if not each.name.startswith(("test_", "conftest"))}


def list_entries(directory: Path) -> list[Path]:
    return sorted(each for each in directory.iterdir() if not each.name.startswith((".", "__MACOSX")))


def grade(submission: Path) -> tuple[float | None, str]:
    """Returns the score, or None if there is none, and a summary."""
    results = options.results / submission.name
    suffix = None if submission.is_dir() else submission.suffix.lower()
    with tempfile.TemporaryDirectory() as unpacked:
        try:
            if suffix == ".py":
                if len(starters) != 1:
                    return None, f"needs review: it is a single file, but the handout has {len(starters)} starter files"
                shutil.copy(submission, Path(unpacked, *starters))
            elif suffix is not None:
                shutil.unpack_archive(submission, unpacked, "zip" if suffix == ".zip" else "tar")
            submission = submission if suffix is None else Path(unpacked)
            while len(entries := list_entries(submission)) == 1 and entries[0].is_dir():
                submission = entries[0]
            command = [Path(__file__).absolute().with_name("run_autograder"), options.handout, submission, results]
            if (process := subprocess.run(command, capture_output=True, text=True)).returncode:
                return None, f"needs review: {process.stderr}"
            result = json.loads((results / "results.json").read_text(encoding="utf-8"))
            if not result["score"] and suffix == ".py":
                return 0, "needs review: the file earns no points, and may be only a part of a submission"
            if not result["score"] and starters.isdisjoint(each.name for each in entries):
                return 0, "needs review: the starter file is missing, renamed or in a subdirectory"
            return result["score"], result["output"]
        except Exception as error:  # For example, the archive is damaged. The other submissions are still graded.
            return None, f"needs review: {error}"


submissions = list_entries(options.submissions)
options.results.mkdir(parents=True, exist_ok=True)
with (
    ThreadPoolExecutor(os.process_cpu_count()) as pool,
    (options.results / "grades.csv").open("w", encoding="utf-8-sig", newline="") as file,
):
    table = csv.writer(file)
    table.writerow(["submission", "score", "needs review", "summary"])
    for path, (score, text) in zip(submissions, pool.map(grade, submissions), strict=True):
        name = f"'{path.name}" if path.name[0] in "=+-@\t\r" else path.name  # A spreadsheet would run it as a formula.
        summary = text.partition("\n")[0]
        table.writerow([name, score, "yes" if "needs review" in summary else "no", summary])
        print(f"{path.name}: {summary}", flush=True)
