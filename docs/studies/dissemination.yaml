# 48 nodes with four links each, of which two publish ten texts a second together.
name: time and cost of spreading
nodes: 48
topology: torus:8
links: { delay: 40-60 ms }
workload: { from: [n1, n25], every: 200 ms, messages: 10 }
timeout: 60 s
