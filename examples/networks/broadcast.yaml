# A broadcast: each message reaches all nodes, though every node knows only its neighbors.
name: broadcast
description: Thirty messages from random nodes with four neighbors each. How soon do all nodes hold them, and at what cost?

nodes: 30
topology: regular:4
strategy: mongering # each node sends a message to one random neighbor at a time
links: { delay: 20-40 ms }

workload:
  every: 100 ms # one message, from a new random node each time
  messages: 30
  size: 20-60

timeout: 30 s
assert:
  - inOrder
  - noneLost
  - delivered: { fraction: 90%, within: 2 s }
  - delivered: { within: 6 s }
  - packetsPerDelivery: { atMost: 8 }
