# A dissemination strategy of one's own: docs/strategies.md.
name: push-pull
description: In each round every node calls a random one. Karp et al. 2000 need log3 n + O(ln ln n) rounds, here about 9.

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
