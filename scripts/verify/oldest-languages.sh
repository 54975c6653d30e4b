#!/bin/sh
# Runs the CI tests of the clients on the oldest Go and Python versions that go.mod and pyproject.toml allow.
# The Python client also gets the oldest versions of its dependencies and of pytest, whose current release needs a newer pluggy.
# Requires the built program and the virtual environment that `make venv` creates.
set -eu
cd "$(dirname "$0")/../.."
status=0

version=$(sed -n 's/^requires-python = ">=\(.*\)"$/\1/p' clients/python/pyproject.toml)
venv=.cache/python-oldest
echo "Testing clients/python with Python $version"
.cache/python/bin/uv venv --quiet --clear --python "$version" $venv
.cache/python/bin/uv pip install --quiet --python $venv --editable './clients/python[test]'
.cache/python/bin/uv pip install --python $venv --upgrade --resolution=lowest-direct -r clients/python/pyproject.toml \
  --extra pandas 'pytest>=7'
.cache/python/bin/uv pip check --python $venv
$venv/bin/pytest clients/python --quiet --numprocesses=2 --dist=loadgroup -m 'not extended' || status=1

for module in clients/go clients/go/gossipnode; do
  version=$(sed -n 's/^go \(1\.[0-9]*\).*/\1.0/p' $module/go.mod)
  echo "Testing $module with Go $version"
  GOTOOLCHAIN="go$version" go test -C $module -count=1 -vet=off -short ./... || status=1
done
exit $status
