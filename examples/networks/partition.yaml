# Partition and heal: both sides keep running independently, then merge.
#
# Nodes are not notified when a partition heals. They discover the missing messages during the next anti-entropy
# exchange across a restored link, and then transfer them in batches. Use `--set antiEntropy=5s` to see how the interval
# affects the recovery. Replace `partition` with `oneWayPartition` to block traffic in only one direction.
name: partition
description: The network is split in half for five seconds. Both halves keep publishing, and then the partition heals.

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
  - coverage: { at: 5 s, atMost: 70% } # all but the first two messages reach only one side
  - noneLost
  - converged: { by: 12 s }
