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
    name: Linux
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          node-version: 26
      - name: Run all checks and tests
        run: .ci/run
      - uses: actions/upload-artifact@v7
        if: ${{ !success() }}
        with:
          name: reports
          path: .cache/reports
          include-hidden-files: true

  # Installs from the clone as a user would, then starts and stops nodes and emulated networks from Python and Go.
  platforms:
    name: ${{ matrix.os }}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 40
    strategy:
      fail-fast: false
      matrix:
        os: [macos-15, windows-2025]
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version: stable
          cache-dependency-path: "**/go.sum"
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          check-latest: true
          cache: npm
      - name: Install from the clone with pip
        run: python -m pip install './clients/python[node]'
      - name: Install from the clone with npm
        working-directory: ${{ runner.temp }}
        run: |
          echo '{}' >package.json
          npm pack "$GITHUB_WORKSPACE"
          npm install ./peerster-*.tgz
          node_modules/.bin/peerster network up --once
      # Hide the installed Node.js, so that the `node` extra is tested too.
      - name: Run the demo network without Node.js on the PATH
        run: PATH="$(dirname "$(command -v peerster)")" peerster network up --once
      - name: Run the Python client's README example
        run: |
          awk '/^```python/ { inside = 1; next } inside && /^```/ { exit } inside' clients/python/README.md >"$RUNNER_TEMP/example.py"
          test -s "$RUNNER_TEMP/example.py"
          python "$RUNNER_TEMP/example.py"
      - name: Test the Go client
        working-directory: clients/go
        run: go test -run 'TestWalkthrough|TestStartNode|TestAddAndRemoveNodesAndLinks|TestStartedNodeRestarts' .
      - name: Test the Go node library
        working-directory: clients/go/gossipnode
        run: go test -run 'TestCodec|TestDecode|TestStdio|TestNodeRespondsOverUDP' .
      - name: Run the main checks and the portable tests
        if: ${{ runner.os == 'macOS' }}
        run: make --keep-going test test-in-process test-python
