# Broadcast: every message reaches every node, although each node knows only its neighbors.
#
# Mongering is slower than the report's lower bound because a node forwards each rumor to one neighbor at a time. Try
# these options:
#
# - `--compare tree,mongering` shows how a broadcast tree reduces both latency and traffic.
# - `--set fanOut=4` forwards to all neighbors at once, which trades extra packets for lower latency.
# - `--set topology=ring` shows the effect of longer paths.
name: broadcast
description: Random nodes publish 30 messages in a network with four neighbors per node. Measures delivery latency and packet cost.

nodes: 30
topology: regular:4
strategy: mongering # each node sends a message to one random neighbor at a time
links: { delay: 20-40 ms }

workload:
  every: 100 ms # one message per interval, each from a random node
  messages: 30
  size: 20-60

timeout: 30 s
assert:
  - inOrder
  - noneLost
  - delivered: { fraction: 90%, within: 2 s }
  - delivered: { within: 6 s }
  - packetsPerDelivery: { atMost: 8 }
