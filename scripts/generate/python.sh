#!/bin/sh
# Generates the Python packages peerster.v1 and peerster.v1alpha from proto/, and peerster.sync from peerster.aio.
# Requires the virtual environment that `make venv` creates.
set -eu
cd "$(dirname "$0")/../.."
PATH="$PWD/.cache/python/bin:$PATH"
out=clients/python/src
python -m grpc_tools.protoc -Iproto --python_out=$out --grpc_python_out=$out --mypy_out=quiet:$out --mypy_grpc_out=quiet:$out \
  peerster/v1/node.proto peerster/v1alpha/network.proto
python scripts/generate/unasync.py $out/peerster
