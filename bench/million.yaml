# Spreads one rumor among a million emulated nodes.
# Used by `make figures FIGURE=million-nodes` and, with fewer nodes, by the `emulated` benchmark.
nodes: 1000000
topology: regular:8
links: { delay: 10-100 ms }
strategy: mongering
settings: { earlyStatusDelay: 0 } # Use only mongering and anti-entropy, as in the literature.
warmUp: 300 ms
workload: { from: n1, once: 0 }
