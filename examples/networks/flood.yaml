# A dissemination strategy in place of mongering: docs/strategies.md.
name: flood
description: Four lines that send each new rumor to every neighbor, once.

nodes: 20
topology: regular:4
strategy: ../strategies/flood.ts
settings: { antiEntropy: 0 }
links: { delay: 20-50 ms }

workload:
  from: n1
  once: 0

assert:
  - inOrder
  - noneLost
  - delivered: { within: 300 ms }
  - maxHops: { atMost: 10 }
