# Spreads one rumor among 100,000 emulated nodes: peerster network run bench/large-network.yaml
# The `emulated` benchmark uses this file with fewer nodes.
nodes: 100000
topology: regular:8
links: { delay: 10-100 ms }
strategy: mongering
settings: { earlyStatusDelay: 0 } # Use only mongering and anti-entropy, as in the literature.
warmUp: 300 ms
workload: { from: n1, once: 0 }
