# Taxis relay messages whenever they pass each other. The trace provides the nodes and the duration.
mobility: { range: 100, move: { positions: taxis.movements } }
links: { delay: 5 ms }
workload: { every: 10 s, until: 2 min }
