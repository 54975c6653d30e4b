name: HyParView and Plumtree
description: The protocol core of iroh-gossip. Its nodes choose their neighbors among all, and spread messages along trees.
nodes: 50
topology: complete # a node links itself with some of the others
links: { delay: 10-30 ms }
programs:
  directory: .
  inPlace: true # what cargo has built stays for the next run
  build:
    - command -v cargo || { echo "this example needs cargo of Rust 1.91 or newer, from https://rustup.rs"; exit 1; }
    - cargo build --release
  node: ./target/release/iroh-gossip-node
  interface: stdio
  deliveryPattern: ^HAVE (.*)
  limits: { build: 15 min }
warmUp: 5 s
workload: { every: 100 ms, messages: 200 }
assert: noneLost
