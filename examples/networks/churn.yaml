# Churn: nodes crash, restart and have lost their memory. Messages survive in the others.
name: churn
description: Now and then a node crashes and comes back empty. It is brought up to date by its neighbors.

nodes: 30
topology: regular:4
links: { delay: 20-40 ms }
settings: { antiEntropy: 500 ms }

workload:
  - { from: [n1, n2, n3], every: 500 ms, messages: 16 }

churn:
  nodes: ["n1?", "n2?"] # n10 to n29: the publishing nodes stay up
  crashes: { every: 400 ms, downtime: { exponential: 1 s } }
  from: 500 ms
  until: 6 s
  memory: lost

timeout: 30 s
assert:
  - inOrder
  - noneLost
  - converged: { by: 15 s }
