# To compare iroh-gossip with Peerster's `tree` strategy, run this file with `--runs 10`, and then a copy that has
# `topology: regular:5` and no `programs`. Add `--set workload.from=n1` to both runs to use a single publisher.
#
# Plumtree shares one broadcast tree among all publishers, whereas Peerster builds a tree for each origin. The
# difference matters most when many nodes publish.
name: HyParView and Plumtree
description: Runs the protocol core of iroh-gossip. Nodes select their neighbors with HyParView and broadcast messages with Plumtree.
nodes: 50
topology: complete # HyParView selects a subset of these links.
links: { delay: 10-30 ms }
programs:
  directory: .
  inPlace: true # Reuse Cargo's build output across runs.
  build:
    - command -v cargo || { echo "this example requires Rust 1.100 or later; install it from https://rustup.rs"; exit 1; }
    - cargo build --release
  node: ./target/release/iroh-gossip-node
  interface: stdio
  deliveryPattern: ^HAVE (.*)
  limits: { build: 15 min }
warmUp: 5 s
workload: { every: 100 ms, messages: 200 }
assert: noneLost
