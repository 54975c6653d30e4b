# The efficient broadcast of Gossip Glomers: 25 nodes, 100 ms from one to the next, and 60 messages for each text at the most.
name: gossip-glomers
description: Does every text arrive at every node within 600 ms, for fewer than 30 messages for each operation, half of which are reads?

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
