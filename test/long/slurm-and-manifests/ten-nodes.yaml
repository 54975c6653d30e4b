# Used by `make verify CHECK=cluster`. Partitions ten containerized nodes for three seconds.
name: ten-nodes

nodes: 10
topology: regular:4
links: { delay: 5-10 ms, loss: 5% }
settings: { antiEntropy: 500 ms }

workload:
  every: 250 ms
  messages: 20

timeline:
  - { at: 1 s, partition: [[n1, n2, n3, n4, n5], "*"], for: 3 s }

timeout: 30 s
assert:
  - inOrder
  - noneLost
  - coverage: { at: 3500 ms, atMost: 80% } # Confirms that the partition took effect.
