name: SWIM membership
description: Three members join a cluster of nine, and then three members crash. The report shows how long each membership change takes to reach all members.
nodes: 9
topology: complete # SWIM requires a link between every pair of members.
links: { delay: 10-30 ms }
programs:
  directory: .
  inPlace: true # Reuse Cargo's build output across runs.
  build:
    - command -v cargo || { echo "this example requires Rust 1.100 or later; install it from https://rustup.rs"; exit 1; }
    - cargo build --release
  node: ./target/release/foca-node {gossip} {name} {seed} {peers}
  interface: stdio
  deliveryPattern: ^Member(?:Up|Down).*
  limits: { build: 5 min }
warmUp: 3 s
timeline:
  - { at: 1 s, add: { name: late1, neighbors: "*" } }
  - { at: 2 s, add: { name: late2, neighbors: "*" } }
  - { at: 3 s, add: { name: late3, neighbors: "*" } }
  - { at: 5 s, crash: n2 }
  - { at: 5300 ms, crash: n5 } # Deliberately not aligned with foca's 1 s protocol period.
  - { at: 5700 ms, crash: n8 }
end: 25 s
assert: noneLost
