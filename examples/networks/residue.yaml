# Rumor mongering without anti-entropy: a rumor dies out before it reaches every node. Demers et al. (1987) measured the
# fraction of nodes that miss it.
#
# With a fair coin, about 20% of the nodes never receive the rumor, which matches the paper. docs/studies/theory.md
# covers other probabilities. Use `--set coin=0.8` to make nodes forward the rumor for longer, or `--set antiEntropy=1s`
# to see anti-entropy reach the remaining nodes.
name: residue
description: A complete graph with a fair coin, no anti-entropy and no packet loss. Demers et al. report a residue of 20% (table 2, k = 2).

nodes: 1000
topology: complete
strategy: mongering
settings: { antiEntropy: 0, earlyStatusDelay: 0 }
links: { delay: 20-40 ms }

workload:
  from: n1
  once: 0

end: 20 s
assert:
  - inOrder
  - residue: { atLeast: 14%, atMost: 27% } # the mean is 20.4%; the bounds allow for variation between runs
