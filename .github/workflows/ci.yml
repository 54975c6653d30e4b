name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    name: Node.js ${{ matrix.node }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        # The oldest and the newest version. Each job also runs the runtime-dependent tests on all other versions.
        node: [20, 26]
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          node-version: ${{ matrix.node }}
      - name: Run all checks and tests
        run: .ci/run

  wheel:
    name: Build the wheel
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
          cache: npm
      - run: python3 -m pip wheel --no-deps --wheel-dir release ./clients/python
      - uses: actions/upload-artifact@v6
        with:
          name: wheel
          path: release/*.whl
          if-no-files-found: error

  # Installs the wheel as a user would, then starts and stops nodes and emulated networks from Python and Go.
  smoke:
    name: Smoke test on ${{ matrix.os }}
    needs: wheel
    runs-on: ${{ matrix.os }}
    timeout-minutes: 20
    strategy:
      fail-fast: false
      matrix:
        os: [macos-15, windows-2025]
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache-dependency-path: "**/go.sum"
      - uses: actions/setup-python@v6
        with:
          python-version: "3.13"
      - uses: actions/download-artifact@v7
        with:
          name: wheel
          path: release
      - name: Install the wheel
        run: python -m pip install "$(ls release/*.whl)[node]"
      # The runner has its own Node.js, which the later steps use. Hide it here so that the `node` extra is tested too.
      - name: Run the demo network without Node.js on the PATH
        run: PATH="$(dirname "$(command -v peerster)")" peerster network up --once
      - name: Run the Python client's README example
        run: |
          awk '/^```python/ { inside = 1; next } inside && /^```/ { exit } inside' clients/python/README.md >"$RUNNER_TEMP/example.py"
          test -s "$RUNNER_TEMP/example.py"
          python "$RUNNER_TEMP/example.py"
      - name: Test the Go client
        working-directory: clients/go
        run: go test -run 'TestStartNode|TestAddAndRemoveNodesAndLinks|TestStartedNodeRestarts' .
      - name: Test the Go node library
        working-directory: clients/go/gossipnode
        run: go test -run 'TestCodec|TestDecode|TestStdio|TestNodeRespondsOverUDP' .
