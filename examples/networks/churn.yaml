# Churn: nodes crash and restart without their state. Messages survive on the other nodes.
#
# A restarted node sends its empty version vector to its neighbors, which respond with the missing messages. The
# publishers are excluded from churn, because without storage a message is lost if its publisher crashes before sending
# it to a peer. Try these changes:
#
# - `--compare tree,mongering` shows the stable median, which leaves out the downtime of the receivers.
# - `memory: kept` under `churn` restarts nodes with their state.
# - `joins: { every: 500 ms, uptime: 4 s }` under `churn` simulates nodes that join and later leave for good.
name: churn
description: Random nodes crash and restart with empty state, then catch up from their neighbors.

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

timeout: 30 s
assert:
  - inOrder
  - noneLost
  - converged: { by: 15 s }
