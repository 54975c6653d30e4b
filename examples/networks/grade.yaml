# A grading scenario for a course: ten nodes, 20% packet loss, and a partition that heals.
#
# The nodes run as real processes, so the testbed also checks their traffic for protocol violations. To test an external
# node, add `--directory ./submission`.
name: grade
description: Checks that every message reaches every node in order, despite 20% packet loss and a temporary partition.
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
