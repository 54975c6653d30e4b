"""Runs examples/lecture.ipynb and saves its figures in the notebook, so that readers see them without running it.

All other output is removed, because it can contain ports, paths and timestamps that differ between runs.
"""

import os
import tempfile

import nbclient
import nbformat

PATH = "examples/lecture.ipynb"

notebook = nbformat.read(PATH, as_version=4)
with tempfile.TemporaryDirectory() as directory:
    # Ignore the user's kernels and settings, which could select another Python or change the figures.
    os.environ.update(JUPYTER_DATA_DIR=directory, IPYTHONDIR=directory, MPLCONFIGDIR=directory, MPLBACKEND="")
    nbclient.execute(notebook)

notebook.metadata.language_info = {"name": "python"}  # The kernel adds its Python version.
for cell in notebook.cells:
    cell.metadata = {}
    if cell.cell_type == "code":
        images = [output.data["image/png"] for output in cell.outputs if "image/png" in output.get("data", {})]
        cell.outputs = [nbformat.v4.new_output("display_data", {"image/png": image}) for image in images]
        cell.execution_count = None
nbformat.write(notebook, PATH)
