#!/bin/sh
# Gradescope runs this script once, when it builds the autograder's image.
set -eu
apt-get install -y python3-venv
python3 -m venv /autograder/venv
/autograder/venv/bin/pip install "$(echo /autograder/source/handout/peerster-*.whl)[node]" pytest pytest-timeout
