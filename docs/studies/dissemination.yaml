# 48 nodes with four links each. Two nodes publish a total of ten messages per second.
name: time and cost of spreading
nodes: 48
topology: torus:8
strategy: tree
links: { delay: 40-60 ms }
workload: { from: [n1, n25], every: 200 ms, messages: 10 }
timeout: 60 s
