#!/bin/sh
# Runs tests on the oldest and on the newest version of each range that package.json, pyproject.toml and go.mod declare.
# All other tests use pinned versions. Requires the built program and the virtual environment that `make venv` creates.
#
#   sh test/long/version-ranges.sh [PART]...   runs the given parts, or else all parts
# cspell:ignore modfile cpython
set -eu
cd "$(dirname "$0")/../.."
unset PEERSTER_PROGRAM MAKEFLAGS MAKELEVEL
PARTS='node-newest vitest-oldest vitest-newest python-oldest python-newest go-oldest go-newest'
PYPROJECT=clients/python/pyproject.toml
uv=$PWD/.cache/python/bin/uv
work=$PWD/.cache/version-ranges

# Prints the version after ">=" in the entry $1 of package.json, for example 5.0.0 for ">=5".
npm_minimum() {
  npm pkg get "$1" | sed 's/[^0-9.]//g; s/$/.0.0/' | cut -d . -f 1-3
}

# Puts the release $1 of Node.js first on the PATH.
use_node() {
  npm install --loglevel=error --prefix "$work/node" "node@$1"
  PATH=$work/node/node_modules/node/bin:$PATH
  echo "Node.js $(node --version)"
}

# Tests the built program and library.
test_node() {
  use_node "$1"
  npx vitest run --tags-filter='not extended' test/e2e/node/node-process.test.ts test/e2e/cli/node-client.test.ts \
    test/clients/live/first-steps.test.ts test/clients/live/tls.test.ts
}

test_vitest() {
  tarball=$(npm pack --silent --pack-destination "$work")
  npm install --loglevel=error --prefix "$work/vitest" "vitest@$1" "$work/$tarball"
  "$work/vitest/node_modules/.bin/vitest" --version
  INSTALLED_MODULES=$work/vitest/node_modules npx vitest run test/clients/live/vitest.test.ts
}

# Creates an environment with the Python version $1, the client and its pinned test tools.
create_venv() {
  "$uv" venv --python "$1" "$work/venv"
  export VIRTUAL_ENV="$work/venv"
  "$uv" pip install --quiet --editable './clients/python[test]'
}

# Replaces the pinned packages that have a range, using uv's resolution strategy $2.
test_python() {
  create_venv "$1"
  "$uv" pip install --upgrade --resolution="$2" -r $PYPROJECT --extra node --extra pandas 'pytest>=9' \
    "$(sed -n 's/^requires = \["\(.*\)"\]$/\1/p' $PYPROJECT)"
  "$uv" pip check
  PATH=/nonexistent "$VIRTUAL_ENV/bin/peerster" network up --once >/dev/null # Runs Node.js from the `node` extra.
  "$VIRTUAL_ENV/bin/pytest" clients/python --quiet --numprocesses=2 --dist=loadgroup -m 'not extended'
}

# Tests the Go modules with a copy of go.mod, which `go get` first changes with the arguments.
test_go() {
  for module in clients/go clients/go/gossipnode; do
    cp $module/go.* "$work"
    [ $# = 0 ] || GOTOOLCHAIN=auto go get -C $module -modfile="$work/go.mod" "$@"
    toolchain=$(sed -n 's/^go /go/p' "$work/go.mod" | sed 's/^go1\.[0-9]*$/&.0/')
    echo "$module with $toolchain"
    GOTOOLCHAIN=$toolchain go test -C $module -modfile="$work/go.mod" -count=1 -vet=off -short ./...
  done
}

run_part() {
  oldest_python=$(sed -n 's/^requires-python = ">=\(.*\)"$/\1/p' $PYPROJECT)
  case $1 in
    node-newest) test_node latest ;;
    vitest-oldest) test_vitest "$(npm_minimum peerDependencies.vitest)" ;;
    vitest-newest) test_vitest latest ;;
    python-oldest) test_python "$oldest_python" lowest-direct ;;
    # uv lists the newest release first, and downloads it unless it is installed.
    python-newest) test_python "$("$uv" python list cpython | sed -n 's/^cpython-\(3\.[0-9]*\)\.[0-9]*-.*/\1/p' | head -n 1)" highest ;;
    go-oldest) test_go ;;
    go-newest) test_go -u go@latest ./... ;;
  esac
}

for part; do
  echo " $PARTS " | grep -qF " $part " || { echo "invalid PART value \"$part\": must be one of $PARTS" >&2; exit 2; }
done
failed=
for part in ${*:-$PARTS}; do
  echo "Testing $part"
  rm -rf "$work" && mkdir -p "$work"
  # A subshell that is tested with `||` would ignore `set -e`.
  set +e
  (set -e; run_part "$part")
  [ $? = 0 ] || failed="$failed $part"
  set -e
done
[ -z "$failed" ] || { echo "FAIL $failed"; exit 1; }
