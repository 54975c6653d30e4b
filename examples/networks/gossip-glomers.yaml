# The network of the Efficient Broadcast challenges from Gossip Glomers: 25 nodes, Maelstrom's default grid, 100 ms of
# latency and 50 broadcasts per second. Like Maelstrom, it fails a run only if a message is lost. To enforce the
# targets of a challenge as well, see docs/guides/maelstrom.md.
name: gossip-glomers
description: Checks that every message reaches every node, and measures the latency and the traffic.

nodes:
  [n0, n1, n2, n3, n4, n5, n6, n7, n8, n9, n10, n11, n12, n13, n14, n15, n16, n17, n18, n19, n20, n21, n22, n23, n24]
topology: grid
links: { delay: 100 ms }

workload:
  every: 20 ms
  messages: 250

timeout: 20 s
assert: [noneLost]
