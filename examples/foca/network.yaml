name: Membership by SWIM
description: Three members join nine others, and then three crash. Each member prints whom it knows to be up or down, so the report says when all know it.
nodes: 9
topology: complete # a member talks with any other one
links: { delay: 10-30 ms }
programs:
  directory: .
  inPlace: true # what cargo has built stays for the next run
  build:
    - command -v cargo || { echo "this example needs cargo of Rust 1.88 or newer, from https://rustup.rs"; exit 1; }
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
  - { at: 5300 ms, crash: n5 } # not in step with the periods of the library, which are 1 s
  - { at: 5700 ms, crash: n8 }
end: 25 s
assert: noneLost
