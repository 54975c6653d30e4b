#!/bin/sh
# Builds Peerster if needed and installs one of its clients into the project in the current directory. The client then
# finds the program without environment variables. Nothing is installed outside the project and this clone, apart from
# an active Python virtual environment and the caches of the package managers.
set -eu

ROOT=$(CDPATH='' cd -- "$(dirname -- "$0")/.." && pwd)
USAGE="Usage: $0 python|typescript

Build Peerster and install a client into the project in the current directory.

  python      install the client and pytest into the active virtual environment, or into .venv (created if missing)
  typescript  add the peerster package to package.json (created if missing)"

fail() {
  echo "install.sh: $1" >&2
  exit 1
}

require() {
  command -v "$1" >/dev/null || fail "$1 is not on the PATH; install $2"
}

build_program() {
  require make 'GNU Make'
  make --silent --no-print-directory -C "$ROOT" build
}

install_python() {
  venv=${VIRTUAL_ENV:-.venv}
  if [ ! -x "$venv/bin/python" ]; then
    require python3 'Python 3.10 or later'
    # A failed attempt can leave an interpreter without pip, which the next attempt would accept.
    python3 -m venv "$venv" || {
      rm -f "$venv/bin/python"
      fail "cannot create $venv; on Debian and Ubuntu, install python3-venv"
    }
  fi
  build_program
  # Environments that uv creates do not contain pip.
  if [ ! -x "$venv/bin/pip" ] && command -v uv >/dev/null; then
    uv pip install --quiet --python "$venv/bin/python" --reinstall-package peerster "$ROOT/clients/python" pytest
  else
    "$venv/bin/python" -m pip install --quiet --disable-pip-version-check --no-compile "$ROOT/clients/python" pytest
  fi
  # The client looks in this directory even if the environment is not activated.
  ln -sf "$ROOT/dist/peerster.cjs" "$venv/bin/peerster"
  echo "Installed the Python client. Run your tests with: $venv/bin/pytest"
}

install_typescript() {
  require npm 'Node.js 20.19 or later'
  if [ ! -f package.json ]; then
    echo '{ "private": true, "type": "module" }' >package.json
  fi
  # Packing builds the program and the type declarations. A link to the clone would resolve the vitest peer dependency
  # in the clone instead of the project.
  tarball=$(npm pack --loglevel=error "$ROOT")
  npm install --no-audit --no-fund "./$(echo "$tarball" | tail -n 1)"
  echo "Installed the TypeScript client. Import it from 'peerster/testing' or 'peerster/client'."
  echo "Keep the .tgz file in this directory, because package.json depends on it."
}

case "$*" in
  python | typescript)
    case "$(pwd -P)/" in
      "$(cd "$ROOT" && pwd -P)"/*) fail "run this command in your own project's directory, not in the clone" ;;
    esac
    "install_$1"
    ;;
  -h | --help) echo "$USAGE" ;;
  *)
    echo "$USAGE" >&2
    exit 2
    ;;
esac
