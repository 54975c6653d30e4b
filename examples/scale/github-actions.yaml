# Runs a sweep as 20 parallel jobs. Save this file as .github/workflows/sweep.yaml in your fork of Peerster.
on: workflow_dispatch
jobs:
  shard:
    runs-on: ubuntu-latest
    strategy: { matrix: { shard: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20] } }
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with: { node-version-file: .node-version, check-latest: true }
      - run: make build && npm install --global .
      - run: peerster network sweep examples/networks/bursts.yaml --vary fanOut=1,2,3 --vary coin=0.2,0.5,0.8 --runs 1000 --output-dir results --shard ${{ matrix.shard }}/20
      - uses: actions/upload-artifact@v7
        with: { name: "shard-${{ matrix.shard }}", path: results }
  merge:
    needs: shard
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with: { node-version-file: .node-version, check-latest: true }
      - run: make build && npm install --global .
      - uses: actions/download-artifact@v8
        with: { pattern: shard-*, merge-multiple: true, path: results }
      - run: peerster network sweep merge results
      - uses: actions/upload-artifact@v7
        with: { name: results, path: results }
