# A dissemination strategy of one's own: docs/strategies.md.
name: plumtree
description: A tree that forms by itself. After the first texts hardly any comes twice, and losses mend the tree.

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
