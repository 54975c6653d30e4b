# Example of a custom dissemination strategy. See docs/guides/custom-strategies.md.
name: plumtree
description: A self-organizing broadcast tree. After the first few messages, duplicates are rare, and the tree repairs itself after packet loss.

nodes: 100
topology: regular:5
strategy: ../strategies/plumtree.ts
links: { delay: 20 ms }

workload:
  from: n1
  every: 1 s
  until: 20 s

assert:
  - inOrder
  - noneLost
  - delivered: { within: 500 ms }
