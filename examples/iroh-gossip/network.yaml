name: HyParView and Plumtree
description: Runs the protocol core of iroh-gossip. Nodes select their neighbors with HyParView and broadcast messages with Plumtree.
nodes: 50
topology: complete # HyParView selects a subset of these links.
links: { delay: 10-30 ms }
programs:
  directory: .
  inPlace: true # Reuse Cargo's build output across runs.
  build:
    - command -v cargo || { echo "this example requires Rust 1.91 or later; install it from https://rustup.rs"; exit 1; }
    - cargo build --release
  node: ./target/release/iroh-gossip-node
  interface: stdio
  deliveryPattern: ^HAVE (.*)
  limits: { build: 15 min }
warmUp: 5 s
workload: { every: 100 ms, messages: 200 }
assert: noneLost
