# The test of a course: ten nodes, links that lose a fifth of the datagrams, and a partition that heals.
name: grade
description: Does every message arrive at every node, in order, though links lose 20 % and the network is partitioned for a while?
engine: processes
profile: 2018

nodes: 10
topology: regular:3
links: { loss: 20% }

workload:
  every: 100 ms
  messages: 30

timeline:
  - at: 1 s
    partition: [[n1, n2, n3, n4, n5], "*"]
    id: cut
  - at: 3 s
    heal: cut

timeout: 60 s
assert:
  - inOrder
  - noneLost
