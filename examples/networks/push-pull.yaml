# Example of a custom dissemination strategy. See docs/guides/custom-strategies.md.
name: push-pull
description: In each round, every node contacts a random node. Karp et al. (2000) show that this takes log3 n + O(ln ln n) rounds, or about 9 for this network.

nodes: 1000
topology: complete
strategy:
  module: ../strategies/push-pull.ts
  parameters: { round: 1000, rounds: 16 }
settings: { antiEntropy: 0 }
links: { delay: 20 ms }

workload:
  from: n1
  once: 0

assert:
  - noneLost
  - delivered: { within: 14 s }
