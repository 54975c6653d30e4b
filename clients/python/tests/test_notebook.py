"""Executes examples/lecture.ipynb in a Jupyter kernel."""

import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

NOTEBOOK = Path(__file__).parents[3] / "examples/lecture.ipynb"
REFRESH_HINT = "run `make figures FIGURE=notebook`"

# An additional cell, which checks the claims of the lecture and runs an application inside the kernel's asyncio loop.
CHECKS = """
import asyncio, socket, urllib.request

host, port = previous_address.split(":")
with socket.socket() as test_socket:
    assert test_socket.connect_ex((host, int(port))) != 0, "rerunning a cell has leaked a server"

assert runs["tree"].latency.max() < runs["mongering"].latency.max()
assert (during.time.count(), after.time.count()) == (len(graph) / 2, len(graph))
with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(network.web_url) as page:
    assert b"NetworkService" in page.read()

async def main(app):
    await asyncio.sleep(1)
    return app.node.send("from an application")

kernel_task = asyncio.current_task()
with peerster.EventLoop(network) as loop:
    tasks = loop.start(peerster.asyncio_application(main), "0")
    loop.run_for(2)
    assert tasks["0"].result().id == 2
assert asyncio.current_task() is kernel_task
network.close()
"""


def count_figures(cells: list[dict[str, Any]]) -> list[int]:
    return [sum("image/png" in output.get("data", {}) for output in cell.get("outputs", [])) for cell in cells]


def test_notebook_stores_its_figures_and_no_other_output() -> None:
    cells = json.loads(NOTEBOOK.read_bytes())["cells"]
    formats = [list(output.get("data", {})) for cell in cells for output in cell.get("outputs", [])]
    assert formats == [["image/png"]] * 4, REFRESH_HINT
    assert not any(cell.get("execution_count") or cell["metadata"] for cell in cells), REFRESH_HINT


@pytest.mark.slow
def test_notebook_runs_and_draws_its_figures(tmp_path: Path) -> None:
    notebook, copy = json.loads(NOTEBOOK.read_bytes()), tmp_path / NOTEBOOK.name
    saved = notebook["cells"].copy()
    partition = next(cell for cell in saved if ".partition(" in "".join(cell["source"]))
    notebook["cells"] += [
        {**partition, "id": "rerun", "source": ["previous_address = network.address\n", *partition["source"]]},
        {**partition, "id": "checks", "source": CHECKS},
    ]
    copy.write_text(json.dumps(notebook), encoding="utf-8")
    # Ignore the user's kernels and settings, which could select another Python or another plotting backend.
    environment = {**os.environ, "JUPYTER_DATA_DIR": str(tmp_path), "IPYTHONDIR": str(tmp_path), "MPLBACKEND": ""}
    command = [str(Path(sys.executable).with_name("jupyter-execute")), "--inplace", "--startup_timeout=300", str(copy)]
    subprocess.run(command, env=environment, check=True)
    executed = json.loads(copy.read_bytes())["cells"][: len(saved)]
    assert count_figures(executed) == count_figures(saved), REFRESH_HINT
