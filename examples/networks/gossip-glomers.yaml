# The Efficient Broadcast challenge from Gossip Glomers: 25 nodes, 100 ms of link delay, and at most 60 packets per
# broadcast.
name: gossip-glomers
description: Checks that every message reaches every node within 600 ms, using fewer than 30 packets per operation when half of the operations are reads.

nodes:
  [n0, n1, n2, n3, n4, n5, n6, n7, n8, n9, n10, n11, n12, n13, n14, n15, n16, n17, n18, n19, n20, n21, n22, n23, n24]
topology: star
links: { delay: 100 ms }

workload:
  every: 20 ms
  messages: 250

timeout: 20 s
assert:
  - noneLost
  - delivered: { within: 600 ms }
  - packetsPerDelivery: { atMost: 2.5 }
