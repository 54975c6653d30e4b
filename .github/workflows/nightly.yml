# Runs each long-running check in its own job. The list of checks comes from `make verify`, so a new
# check is scheduled automatically.
name: Nightly

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  list:
    name: List the checks
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      checks: ${{ steps.list.outputs.checks }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: List the checks
        id: list
        run: echo "checks=$(make verify | grep -x '[a-z][a-z0-9-]*' | jq -Rnc '[inputs]')" >>"$GITHUB_OUTPUT"

  verify:
    name: ${{ matrix.check }}
    needs: list
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        check: ${{ fromJSON(needs.list.outputs.checks) }}
        include:
          # These checks install system packages and start containers.
          - { check: containers, root: true }
          - { check: cluster, root: true }
          - { check: kubernetes, root: true }
    env:
      CHECK: ${{ matrix.check }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          # The upgrade check builds the last release. A depth of 0 fetches the whole history.
          fetch-depth: ${{ matrix.check == 'upgrade' && '0' || '1' }}
      - uses: ./.github/actions/setup
        with:
          node-version: 26
      # The runner image includes Firefox, geckodriver and Xvfb.
      - if: ${{ matrix.check == 'browsers' }}
        run: sudo apt-get install --yes --no-install-recommends libegl1 libgl1-mesa-dri
      - if: ${{ matrix.check == 'kubernetes' }}
        uses: mamba-org/setup-micromamba@v3
      - name: Run the check
        if: ${{ !matrix.root }}
        run: make verify CHECK="$CHECK"
      - name: Run the check as root
        if: ${{ matrix.root }}
        run: sudo env CI="$CI" PATH="$PATH" make verify CHECK="$CHECK"
