#!/bin/sh
# Gradescope runs this script once, when it builds the autograder's image.
set -eu
apt-get install -y python3-venv
# The Python of the base image is too old for Peerster, so uv downloads a current release.
python3 -m venv /autograder/uv
/autograder/uv/bin/pip install uv
/autograder/uv/bin/uv venv --seed --python 3.15 /autograder/venv
/autograder/venv/bin/pip install "$(echo /autograder/source/handout/peerster-*.whl)[node]" pytest
