# One rumor among a million emulated nodes: for `make figures FIGURE=million-nodes` and `make bench ARGS=--only=million`.
nodes: 1000000
topology: regular:8
links: { delay: 10-100 ms }
strategy: mongering
settings: { earlyStatusDelay: 0 } # mongering and anti-entropy alone, as the literature has them
warmUp: 300 ms
workload: { from: n1, once: 0 }
