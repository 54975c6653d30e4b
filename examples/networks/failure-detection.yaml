# Failure detection: a self-organizing cluster under packet loss, in which nodes crash, pause and leave.
#
# Use `--set loss=50%` to see how packet loss affects the failure detector.
name: failure-detection
description: Twenty nodes join through one seed. Every member must notice each failure, and suspect no healthy node.

nodes: 20
join: n1
encrypted: true
tags: { role: worker }
links: { delay: 10-30 ms, loss: 10% }
warmUp: 15 s # The cluster forms during the warm-up.

workload: { from: [n2, n3], every: 2 s, messages: 15 }

timeline:
  - { at: 2 s, crash: n1 } # The seed node is needed only to join.
  - { at: 10 s, pause: n7 }
  - { at: 20 s, resume: n7 }
  - { at: 28 s, remove: n8 } # A removed node leaves gracefully.

timeout: 90 s
assert:
  - inOrder
  - noneLost
  - detected: { within: 6 s }
  - falseFailures: { atMost: 0 }
