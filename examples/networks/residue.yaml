# Mongering alone: a rumor stops spreading before all nodes hold it. The share that lacks it was published in 1987.
name: residue
description: A complete graph, a coin with probability 1/2, no anti-entropy, no loss. Demers et al. have 20 % (table 2, k = 2).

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
  - residue: { atLeast: 14%, atMost: 27% } # 0.204 on average; this is one run
