#!/bin/sh
# Generates the Python packages peerster.v1 and peerster.v1alpha from proto/, and peerster.sync from peerster.aio.
# Requires the virtual environment that `make venv` creates.
set -eu
cd "$(dirname "$0")/../.."

PATH="$PWD/.cache/python/bin:$PATH"
out=clients/python/src
python -m grpc_tools.protoc -Iproto --python_out=$out --grpc_python_out=$out \
  --mypy_out=quiet:$out --mypy_grpc_out=quiet:$out peerster/v1/node.proto peerster/v1alpha/network.proto
# mypy-protobuf copies a detached comment into the docstring of the next message.
python - $out/peerster/v1/node_pb2.pyi <<'END'
import pathlib, re, sys

stub = pathlib.Path(sys.argv[1])
text = stub.read_text("utf-8")
stub.write_text(re.sub(r'(?s)(?<=""")Errors and conventions\n.*?(?=Request message for)', "", text), "utf-8")
END
python scripts/generate/unasync.py $out/peerster
