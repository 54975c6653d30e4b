# Example of a custom dissemination strategy. See docs/guides/custom-strategies.md.
name: flood
description: A minimal flooding strategy that sends each new rumor to every neighbor once.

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
