# Partition and heal: both sides continue without one another, and merge again.
name: partition
description: For five seconds two halves are cut off from one another. Both continue to publish. Then the partition heals.

nodes: 24
topology: small-world:4
links: { delay: 20-40 ms }

workload:
  every: 250 ms
  messages: 16

timeline:
  - at: 500 ms
    partition: [[n1, n2, n3, n4, n5, n6, n7, n8, n9, n10, n11, n12], "*"]
    id: cut
  - at: 5.5 s
    heal: cut

timeout: 30 s
assert:
  - inOrder
  - coverage: { at: 5 s, atMost: 70% } # only one side holds each message, except the first two
  - noneLost
  - converged: { by: 12 s }
